#!/usr/bin/env python3
"""routine_logs.py - planned operations on a healthy cluster under load log no warning."""
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from confluent_kafka import Consumer, KafkaException, Producer

from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call

ROUNDS = 200_000    # of a client's loop: far more than the test takes
# True warnings about a machine that is too busy to run the processes in time.
OVERLOAD = re.compile("does not answer|controller does not respond|not on this broker's connection|was stalled|"
                      "why=.?timed? ?out")


def write_records(bootstrap: str) -> None:
    p = Producer({"bootstrap.servers": bootstrap, "log_level": 0})
    for n in range(ROUNDS):
        with suppress(KafkaException, BufferError):
            p.produce("t", b"y", partition=n % 6)
        p.poll(0.004)


def write_transactions(bootstrap: str) -> None:
    """Errors do not matter here: other tests check what clients see."""
    p = Producer({"bootstrap.servers": bootstrap, "log_level": 0, "transactional.id": "writer"})
    with suppress(KafkaException, BufferError):
        p.init_transactions(10)
        for _ in range(ROUNDS):
            p.begin_transaction()
            for n in range(6):
                p.produce("t", b"x", partition=n)
            p.commit_transaction(10)
            time.sleep(0.02)
    # A transaction that spans the recreation of its topic is fatal to a producer, and librdkafka may then hang in its destructor.
    os.execv(sys.executable, [sys.executable, *sys.argv])


def read_in_group(bootstrap: str) -> None:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "g", "auto.commit.interval.ms": 50, "log_level": 0})
    consumer.subscribe(["t"])
    for _ in range(ROUNDS):
        consumer.consume(1000, 0.1)


CLIENTS = {f.__name__: f for f in (write_records, write_transactions, read_in_group)}


@contextmanager
def run_clients(c: Cluster) -> Iterator[None]:
    """Each client is a process, so that one that hangs cannot keep the test from ending."""
    clients = [subprocess.Popen([sys.executable, __file__, "--client", name, c.bootstrap]) for name in CLIENTS]
    try:
        wait_for(lambda: '"g","t"' in c.weir("groups", "export", check=False).stdout, 60, "the group to commit")
        yield
    finally:
        for client in clients:
            client.kill()
            client.wait()


def count_records(c: Cluster) -> int:
    return sum(p["hw"] or 0 for p in c.json("partitions", "offsets", "t", check=False)["items"] if p["role"] == "leader")


def expect_no_warning(c: Cluster, operation: str) -> None:
    wait_for(lambda: all(len(p["isr"]) == len(p["replicas"]) for p in c.json("partitions", "list")["items"]), 120,
             f"all replicas to be in sync after {operation}")
    before = count_records(c)
    wait_for(lambda: count_records(c) > before, 120, f"more records after {operation}")
    lines = [line for node in c.nodes for line in c.log_text(node).splitlines() if line.split()[1:2] in (["WARN"], ["ERROR"])]
    expect_eq([line for line in lines if not OVERLOAD.search(line)], [], f"warnings after {operation}")


@test
def planned_operations_log_no_warning() -> None:
    conf = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3,
            "group.initial.rebalance.delay.ms": 0, "auto.create.topics.enable": "false"}
    with Cluster(brokers=4, controllers=3, conf=conf, controller_conf={"broker.session.timeout.ms": 60000}) as c:
        c.create("t", [[1, 2, 3], [2, 3, 1], [3, 1, 2]] * 2)
        with run_clients(c):
            expect_no_warning(c, "the start")
            for broker in sorted(c.brokers):
                c.restart(broker)
                expect_no_warning(c, f"a restart of broker {broker}")
                c.weir("leaders", "balance")
                expect_no_warning(c, "preferred elections")
            for controller in sorted(c.nodes.keys() - c.brokers.keys()):
                c.restart(controller)
                expect_no_warning(c, f"a restart of controller {controller}")
            c.weir("quorum", "transfer-leader")
            expect_no_warning(c, "a transfer of the quorum's leadership")
            c.weir("topics", "trim", "t", "--before", "1", "--yes")
            c.weir("replicas", "reassign", "--topics", "t", "--to", "2,3,4", timeout=130)
            expect_no_warning(c, "a reassignment")
            c.weir("topics", "delete", "t", "--yes")
            c.create("t", partitions=6)
            expect_no_warning(c, "deleting and recreating a topic")
        c.kill(1)
        controllers = c.nodes.keys() - c.brokers.keys()
        wait_for(lambda: any(re.search("WARN .* broker fenced broker=1 ", c.log_text(n)) for n in controllers), 90,
                 "a crash to be logged as a warning")
        expect("no longer the active controller" in "".join(map(c.log_text, controllers)), "no controller has handed over")


@test
def a_request_that_finds_no_controller_logs_no_warning() -> None:
    """As in the last moment of a broker's shutdown, or between two active controllers."""
    with Cluster(brokers=1) as c:
        c.kill(101)
        wait_for(lambda: "no active controller" in c.log_text(1), 30, "the broker to notice")
        call(c, "FindCoordinator", 3, key="x", key_type=1)
        call(c, "InitProducerId", 1, transactional_id=None)
        for message in ("internal topic cannot be created", "did not allocate producer ids"):
            expect_eq({line.split()[1] for line in c.log_text(1).splitlines() if message in line}, {"INFO"}, f"levels of {message!r}")
        wait_for(lambda: re.search("WARN .* no active controller", c.log_text(1)), 60, "a lasting outage to be logged as a warning")


if sys.argv[1:2] == ["--client"]:
    CLIENTS[sys.argv[2]](sys.argv[3])
else:
    main()
