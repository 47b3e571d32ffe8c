#!/usr/bin/env python3
"""abort_index.py - read_committed stays right after a kill in the middle of an update of a .txnindex.

Each test kills the broker, and then changes its files as the first steps of the update would have."""
import os
import struct
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from lib.clients import producer, send_ok
from lib.cluster import Cluster, expect_eq, main, test, wait_for

SEGMENT_BYTES = 1 << 20
LARGE = 700_000    # two such records do not fit one segment
CONF = {"transaction.state.log.num.partitions": 1, "offsets.topic.num.partitions": 1}


def start_producer(c):
    p = producer(c, **{"transactional.id": "writer"})
    p.init_transactions(60)
    return p


def write_transaction(p, name, commits, size=0):
    p.begin_transaction()
    send_ok(p, "t", name.encode().ljust(size), key=name.encode())
    (p.commit_transaction if commits else p.abort_transaction)(60)


def roll_segment(c, p, name):
    """Returns when the roll has written its producer snapshot."""
    directory = Path(c.log_dir(1, "t"))
    n = len(list(directory.glob("*.log")))
    write_transaction(p, name, True, LARGE)
    segments = sorted(directory.glob("*.log"))
    expect_eq(len(segments), n + 1, "the number of segments")
    wait_for(segments[-1].with_suffix(".snapshot").exists, 30, "the snapshot of the roll")
    return segments[-1]


def read_committed(c):
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "reader", "enable.auto.commit": False,
                         "enable.partition.eof": True, "isolation.level": "read_committed"})
    names = []

    def read_to_end():
        message = consumer.poll(1)
        if message is not None and not message.error():
            names.append(message.value().decode().strip())
        return message is not None and message.error() and message.error().code() == KafkaError._PARTITION_EOF
    try:
        consumer.assign([TopicPartition("t", 0, OFFSET_BEGINNING)])
        wait_for(read_to_end, 60, "the end of the partition")
    finally:
        consumer.close()
    return names


def restart_after_kill(c):
    c.kill(1)
    c.restart(1)
    c.wait_leader("t")


@test
def an_interrupted_exchange_keeps_aborted_records_hidden():
    with Cluster(1, CONF) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES)
        p = start_producer(c)
        write_transaction(p, "first", True, LARGE)
        write_transaction(p, "aborted", False)
        roll_segment(c, p, "second")
        wait_for(lambda: "second" in read_committed(c), 30, "the last marker")
        c.kill(1)
        for suffix in ".log", ".index", ".timeindex", ".txnindex":
            path = Path(c.log_dir(1, "t"), "0" * 20 + suffix)
            path.rename(f"{path}.swap")
        c.restart(1)
        expect_eq(read_committed(c), ["first", "second"], "the committed records")


@test
def an_interrupted_exchange_keeps_no_abort_whose_marker_it_removed():
    """A consumer that is told of that abort skips the producer's committed records."""
    with Cluster(1, CONF) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES, cleanup_policy="compact", min_cleanable_dirty_ratio=1, delete_retention_ms=0)
        directory = Path(c.log_dir(1, "t"))
        index = directory / ("0" * 20 + ".txnindex")
        p = start_producer(c)
        write_transaction(p, "first", True, LARGE)
        write_transaction(p, "aborted", False)
        write_transaction(p, "second", True)
        roll_segment(c, p, "third")
        rows = index.read_bytes()

        def remove_marker():
            write_transaction(p, "last", True)
            c.weir("topics", "compact", "t", timeout=60)
            return not index.read_bytes()
        wait_for(remove_marker, 60, "the removal of the marker")
        expect_eq(read_committed(c)[:3], ["first", "second", "third"], "the committed records")
        c.kill(1)
        for suffix in ".log", ".index", ".timeindex", ".txnindex":
            index.with_suffix(suffix).rename(index.with_suffix(suffix + ".swap"))
        index.with_suffix(".log").touch()    # in the place of the old segment
        index.write_bytes(rows)
        c.restart(1)
        c.wait_leader("t")
        expect_eq(read_committed(c)[:3], ["first", "second", "third"], "the committed records after the start")


@test
def an_interrupted_truncation_aborts_no_later_records():
    with Cluster(1, CONF) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES)
        p = start_producer(c)
        write_transaction(p, "first", True, LARGE)
        wait_for(lambda: read_committed(c) == ["first"], 30, "the marker")
        c.kill(1)
        segment = Path(c.log_dir(1, "t"), "0" * 20 + ".log")
        producer_id, = struct.unpack_from(">q", segment.read_bytes(), 43)
        # The row of a truncated transaction, with a record at offset 2 and its marker at 3.
        segment.with_suffix(".txnindex").write_bytes(struct.pack(">hqqqq", 0, producer_id, 2, 3, 4))
        c.restart(1)
        write_transaction(p, "in its place", True)
        roll_segment(c, p, "second")
        wait_for(lambda: "second" in read_committed(c), 30, "the last marker")
        restart_after_kill(c)
        expect_eq(read_committed(c), ["first", "in its place", "second"], "the committed records")


@test
def trimmed_records_that_return_are_still_aborted():
    with Cluster(1, CONF) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES)
        p = start_producer(c)
        write_transaction(p, "aborted", False)
        write_transaction(p, "first", True, LARGE)
        c.weir("topics", "trim", "t", "--before", "2", "--yes")
        roll_segment(c, p, "second")
        wait_for(lambda: "second" in read_committed(c), 30, "the last marker")
        c.kill(1)
        directory = Path(c.log_dir(1, "t"))
        for path in directory.parent / "log-start-offset-checkpoint", *directory.glob("*.start"):
            path.unlink(missing_ok=True)
        c.restart(1)
        c.wait_leader("t")
        expect_eq(read_committed(c), ["first", "second"], "the committed records")


if __name__ == "__main__":
    main()
