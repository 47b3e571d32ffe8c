#!/usr/bin/env python3
"""many.py - more partitions than file descriptors: each is written and read, changes its leader, and goes."""
import contextlib
import os
import resource
import select
import socket
import struct
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, TopicPartition

from lib.clients import Outcome, producer, send_ok
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import Line
from lib.share_consumer import SHARE_CONF, Session, ShareConsumer, configure_group

LIMIT, PARTITIONS = 128, 150
API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)


def limit_files(c, n=LIMIT):
    for node in c.brokers.values():
        resource.prlimit(node["pid"], resource.RLIMIT_NOFILE, (n, n))


def start_with_limit(c):
    """Starts the nodes that are down."""
    subprocess.run(["sh", "-c", f"ulimit -n {LIMIT}; exec \"$@\"", "sh", WEIR, "local", "up", "--dir", c.dir],
                   check=True, stdout=subprocess.DEVNULL, timeout=120)
    c.refresh()
    c.weir("cluster", "health", "--until-healthy", "60s", timeout=70)


def write_each(c, value):
    """One record to each partition, all acknowledged by every replica."""
    p, outs = producer(c), [Outcome() for _ in range(PARTITIONS)]
    for i, out in enumerate(outs):
        p.produce("many", value=value, partition=i, on_delivery=out)
    p.flush(60)
    expect_eq([i for i, out in enumerate(outs) if not out.done or out.error], [], "partitions that did not take it")


def read_each(c, n):
    """So many records from each partition, by one consumer."""
    r = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "none", "enable.auto.commit": False})
    got = [0] * PARTITIONS
    try:
        r.assign([TopicPartition("many", i, 0) for i in range(PARTITIONS)])

        def is_read():
            for m in r.consume(500, 0.2):
                expect(not m.error(), f"{m.error()}")
                got[m.partition()] += 1
            return min(got) >= n
        wait_for(is_read, 60, f"{n} records from each partition")
    finally:
        r.close()
    expect_eq(max(got), n, "records of a partition")


def open_files(c):
    return max(len(os.listdir(f"/proc/{b['pid']}/fd")) for b in c.brokers.values())


@test
def more_partitions_than_descriptors():
    with Cluster() as c:
        limit_files(c)
        c.weir("topics", "create", "many", "-p", str(PARTITIONS))
        expect(open_files(c) < 60, f"idle partitions hold descriptors: {open_files(c)}")
        for turn in (1, 2):
            write_each(c, b"%d" % turn)
            read_each(c, turn)
        c.kill(2)
        write_each(c, b"3")
        start_with_limit(c)
        write_each(c, b"4")
        read_each(c, 4)
        c.weir("topics", "delete", "many", "--yes")
        c.weir("topics", "create", "many", "-p", str(PARTITIONS))
        write_each(c, b"5")
        read_each(c, 1)


def count_open_segments(c, marker):
    """Broker 1's descriptors of segments whose path contains the marker."""
    n, fds = 0, f"/proc/{c.brokers[1]['pid']}/fd"
    for fd in os.listdir(fds):
        with contextlib.suppress(FileNotFoundError):
            path = os.readlink(f"{fds}/{fd}")
            n += marker in path and ".log" in path
    return n


def send_fetch(line, n_partitions, **fields):
    partitions = [{"partition": i, "partition_max_bytes": 1 << 20} for i in range(n_partitions)]
    line.send("Fetch", 12, topics=[{"topic": "many", "partitions": partitions}], **fields)


def receive_records(line):
    """{partition: its batches}"""
    partitions = line.receive("Fetch", 12)["responses"][0]["partitions"]
    return {p["partition_index"]: p["records"] for p in partitions if p["records"]}


def wait_for_response(line):
    wait_for(lambda: select.select([line.socket], [], [], 0)[0], 30, "the first bytes of a response")


@test
def responses_that_wait_or_are_not_read_keep_few_files_open():
    value = os.urandom(200000)    # the responses exceed the sockets' buffers
    with Cluster(brokers=1, conf={"num.network.threads": 1, **SHARE_CONF}) as c:
        c.kill(1)
        start_with_limit(c)
        address = c.brokers[1]["address"]
        c.create("many", partitions=PARTITIONS, rf=1)
        configure_group(c, "g", share_auto_offset_reset="earliest")
        with (ShareConsumer(c, "g", "many") as member, Session(address, "g", member.member) as shared,
              Line(address) as waiting, Line(address) as unread):
            wait_for(lambda: len(member.assigned) == PARTITIONS, 30, "the whole assignment")
            shared.fetch(member.assigned, max_wait_ms=500)
            send_fetch(waiting, PARTITIONS, min_bytes=1 << 30, max_wait_ms=600000)
            write_each(c, value)
            send_fetch(unread, PARTITIONS, min_bytes=1, max_wait_ms=600000)
            wait_for_response(unread)
            shared.start_fetch(max_wait_ms=600000)
            wait_for_response(shared)
            read_each(c, 1)
            stored = [c.log_bytes(1, "many", i) for i in range(PARTITIONS)]

            c.weir("topics", "delete", "many", "--yes")
            wait_for(lambda: count_open_segments(c, "/many-") <= LIMIT // 6, 10, "the deleted segments to close")
            c.create("many", partitions=PARTITIONS, rf=1)
            write_each(c, value)
            read_each(c, 1)
            for line in (waiting, unread):
                got = receive_records(line)
                expect(got and all(records == stored[i] for i, records in got.items()), "the records of a late response")
            expect_eq({r.value for r in shared.finish().records}, {value}, "the records of a late share response")
            send_fetch(unread, PARTITIONS, min_bytes=1, max_wait_ms=600000)    # it leaves without this response
            wait_for_response(unread)

        def is_response_complete():
            send_fetch(line, 24, min_bytes=1, max_wait_ms=500)
            return len(receive_records(line)) == 24    # needs every pin, and the copies
        with Line(address) as line:
            for whose in ("closed connections", "the last response"):
                wait_for(is_response_complete, 30, f"the files of {whose} to be released")


@test
def idle_logs_give_their_descriptors_to_rejected_clients():
    with Cluster(brokers=1) as c:
        limit_files(c)
        c.create("many", partitions=PARTITIONS, rf=1)
        write_each(c, b"not flushed")
        address, clients = ("127.0.0.1", c.brokers[1]["port"]), []

        def is_accepted():
            client = socket.create_connection(address, 10)
            try:
                client.sendall(API_VERSIONS)
                if client.recv(1):
                    clients.append(client)
            except ConnectionError:
                pass
            return client in clients
        while len(clients) < LIMIT // 2:    # more than the logs leave
            wait_for(is_accepted, 20, f"connection {len(clients) + 1}")
        for s in clients:
            s.close()
        read_each(c, 1)


@test
def among_many_that_sleep_one_that_is_written_is_flushed():
    with Cluster(brokers=1, conf={"num.network.threads": 1, "replica.high.watermark.checkpoint.interval.ms": 100}) as c:
        c.create("many", partitions=300, rf=1, flush_ms=500)
        points = os.path.join(os.path.dirname(c.log_dir(1, "many")), "recovery-point-offset-checkpoint")
        for n in (1, 2):
            send_ok(producer(c), "many", b"x", partition=7)
            wait_for(lambda n=n: os.path.exists(points) and f"many 7 {n}\n" in open(points).read(), 30, "the flush")


@test
def a_new_leader_writes_its_epoch_only_with_the_first_record():
    with Cluster(brokers=2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1)

        def epoch_starts():
            with open(os.path.join(c.log_dir(2, "t"), "leader-epoch-checkpoint")) as f:
                return [int(row.split()[1]) for row in f.readlines()[2:]]

        send_ok(producer(c), "t", b"old")
        c.kill(1)
        c.wait_leader("t", other_than=1)
        wait_for(lambda: "partition leader partition=t-0" in c.log_text(2), 10, "broker 2 to lead")
        c.restart(2)
        expect_eq(epoch_starts(), [0], "the epochs of an idle partition after a clean stop")
        send_ok(producer(c), "t", b"new")
        wait_for(lambda: epoch_starts() == [0, 1], 10, "the epoch of the new record")


@test
def health_warns_of_few_descriptors_whichever_numbers_are_free():
    with Cluster(brokers=1) as c:
        limit_files(c)

        def read_finding():
            found = c.json("cluster", "health", check=False)["findings"]
            return next((f["detail"] for f in found if f["check"] == "connections"), "")

        def is_reported():
            return f"will soon reject connections, {open_files(c) + 1} of" in read_finding()    # with the command's own
        expect_eq(read_finding(), "", "the finding on connections")
        clients = [socket.create_connection(("127.0.0.1", c.brokers[1]["port"])) for _ in range(LIMIT - 20 - open_files(c))]
        wait_for(is_reported, 10, "the warning")
        for s in clients[:2]:
            s.shutdown(socket.SHUT_WR)
            s.settimeout(60)
            expect_eq(s.recv(1), b"", "the end of the connection")
        wait_for(is_reported, 10, "the warning after the oldest connections have closed")
        for s in clients:
            s.close()
        wait_for(lambda: not read_finding(), 10, "the warning to end")
        expect_eq(c.log_text(1).count("few file descriptors are left"), 1, "warnings")
        expect("file descriptors are free again" in c.log_text(1), "the log does not say that it is over")


@test
def a_purge_takes_every_partition_and_nothing_that_a_link_leads_to():
    with Cluster(brokers=2) as c, tempfile.TemporaryDirectory() as other:
        os.makedirs(os.path.join(other, "kept", "kept"))
        os.symlink(other, os.path.join(c.nodes[1]["dir"], "link"))
        os.symlink(other, os.path.join(c.nodes[1]["dir"], "data", "link"))
        c.weir("topics", "create", "many", "-p", str(PARTITIONS))
        c.weir("local", "purge", "--yes")
        expect_eq((os.listdir(c.dir), os.listdir(c.nodes[1]["dir"])), (["broker-1"], ["link"]), "what is left: the user's")
        expect(os.path.exists(os.path.join(other, "kept", "kept")), "what a link leads to is gone")


if __name__ == "__main__":
    main()
