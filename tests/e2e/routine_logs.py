#!/usr/bin/python3
"""routine_logs.py - planned operations on a healthy cluster under load log no warning."""
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from confluent_kafka import Consumer, KafkaException, Producer

from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for

# True warnings about a machine that is too busy to run the processes in time.
OVERLOAD = re.compile("does not answer|controller does not respond|not on this broker's connection|was stalled|"
                      "why=.?timed? ?out")


def write_transactions(c: Cluster, stop: threading.Event) -> None:
    """Errors do not matter here: other tests check what clients see."""
    conf = {"bootstrap.servers": c.bootstrap, "log_level": 0}
    plain = Producer(conf)
    while not stop.is_set():
        try:
            p = Producer({**conf, "transactional.id": "writer"})
            p.init_transactions(10)
            while not stop.wait(0.02):
                p.begin_transaction()
                for n in range(6):
                    p.produce("t", b"x", partition=n)
                    plain.produce("t", b"y", partition=n)
                plain.poll(0)
                p.commit_transaction(10)
        except (KafkaException, BufferError):
            continue


def read_in_group(c: Cluster, stop: threading.Event) -> None:
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "auto.commit.interval.ms": 50, "log_level": 0})
    consumer.subscribe(["t"])
    while not stop.is_set():
        consumer.consume(1000, 0.1)
    consumer.close()


@contextmanager
def run_clients(c: Cluster) -> Iterator[None]:
    stop = threading.Event()
    threads = [threading.Thread(target=f, args=(c, stop)) for f in (write_transactions, read_in_group)]
    for thread in threads:
        thread.start()
    try:
        wait_for(lambda: '"g","t"' in c.weir("groups", "export", check=False).stdout, 60, "the group to commit")
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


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
            wait_for(lambda: c.weir("quorum", "transfer-leader", check=False).returncode == 0, 60, "a transfer")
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


main()
