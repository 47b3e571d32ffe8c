#!/usr/bin/env python3
"""`weir mirror verify`: it raises no false alarm, and finds damaged copies."""
import contextlib
import glob
import json
import os
import struct

from adopt import crc32c
from confluent_kafka import Producer
from lib import mirror
from lib.cluster import PATIENCE, expect, expect_eq, main, test, wait_for
from lib.mirror_groups import read_overrides
from lib.records import number_lines, produce


def verify(copy, *args, code=0):
    """Returns the rows by topic and partition."""
    done = copy.weir("mirror", "verify", mirror.NAME, *args, "-o", "json", check=False, timeout=90)
    expect_eq(done.returncode, code, f"exit code of verify {args} ({done.stdout} {done.stderr})")
    return {(row["topic"], row["partition"]): row for row in json.loads(done.stdout)["items"]}


def expect_difference(copy, topic, offset, says):
    row = verify(copy, topic, code=1)[topic, 0]
    expect_eq((row["result"], row["first_difference"]), ("different", offset), f"the verdict ({row})")
    expect(says in row["note"], f"the note does not say {says!r}: {row}")


def start_transaction(source, name, topic, pairs):
    producer = Producer({"bootstrap.servers": source.bootstrap, "transactional.id": name, "transaction.timeout.ms": 600000,
                         "log_level": 0})
    producer.init_transactions(60 * PATIENCE)
    producer.begin_transaction()
    for key, value in pairs:
        producer.produce(topic, value, key, partition=0)
    expect_eq(producer.flush(60 * PATIENCE), 0, "unsent records")
    return producer


@contextlib.contextmanager
def damaged(copy, topic, needle, change):
    """Meanwhile the stored batch that contains `needle` is what change(batch) makes of it.  Yields its base offset."""
    path, = glob.glob(os.path.join(copy.log_dir(1, topic), "*.log"))
    with open(path, "r+b", buffering=0) as f:
        data, at = f.read(), 0
        while (end := at + 12 + struct.unpack_from(">i", data, at + 8)[0]) <= data.index(needle):
            at = end
        os.pwrite(f.fileno(), change(data[at:end]), at)
        try:
            yield struct.unpack_from(">q", data, at)[0]
        finally:
            os.pwrite(f.fileno(), data[at:end], at)


def reseal(batch):
    return batch[:17] + struct.pack(">I", crc32c(batch[21:])) + batch[21:]


@test
def damage_in_a_copy_is_found_at_its_offset():
    conf = {"log.scrub.bytes.per.second": 0}    # or the brokers might refuse the damaged batches themselves
    with mirror.pair(source_conf=conf, copy_conf=conf) as (source, copy):
        source.weir("topics", "create", "t", "-p", "2")
        for first in range(0, 300, 100):
            produce(source, "t", "-p", 0, data=b"".join(b"record-%03d\n" % i for i in range(first, first + 100)))
        for _ in range(3):    # more than one fetch
            produce(source, "t", "-p", 1, data=(b"x" * 9999 + b"\n") * 300)
        produce(source, "t", "-p", 1, "-z", "zstd", data=number_lines(0, 1000))
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        rows = verify(copy)
        expect_eq([(r["result"], r["start"], r["end"], r["records"], r["lag"]) for r in rows.values()],
                  [("same", 0, 300, 300, 0), ("same", 0, 1900, 1900, 0)], "an intact copy")
        expect("no difference in 2 partitions (2200 records" in copy.weir("mirror", "verify", "m").stderr, "the summary")

        def alter_value(batch):
            return batch.replace(b"record-142", b"recOrd-142")
        with damaged(copy, "t", b"record-142", alter_value) as base:
            expect_difference(copy, "t", base, "the copy's batch is damaged")
        with damaged(copy, "t", b"record-142", lambda batch: reseal(alter_value(batch))):
            expect_difference(copy, "t", 142, "value differs")
        with damaged(copy, "t", b"record-242", lambda batch: batch[:15] + b"\x07" + batch[16:]) as base:
            expect_difference(copy, "t", base, "leader epoch")
        with damaged(copy, "t", b"record-242", lambda batch: batch[:16] + b"\x09" + batch[17:]) as base:
            expect_difference(copy, "t", base, "the copy's batch is damaged")
        with damaged(source, "t", b"record-142", alter_value) as base:
            expect_difference(copy, "t", base, "the source's batch is damaged")

        copy.weir("mirror", "pause", "m")
        mirror.wait_partition_state(copy, "t", "idle")
        source.weir("topics", "trim", "t-0", "--before", "150", "--yes")
        row = verify(copy)["t", 0]
        expect_eq((row["result"], row["start"], row["end"]), ("same", 150, 300), "after a trim at the source")

        source.weir("configs", "set", "topics/t", "retention.ms=987654321")
        source.weir("topics", "alter", "t", "-p", "3")
        note = verify(copy, code=1)["t", None]["note"]
        expect("has 3 partitions and the copy 2" in note and "retention.ms is 987654321 at the source" in note, note)

        for args, code, says in ((["nothing"], 7, "no mirror nothing"), (["m", "u"], 7, "has no topic u"),
                                 (["m", "--rate", "fast"], 2, "not a rate"),
                                 (["m", "--from", copy.bootstrap], 6, "not the mirror's source")):
            done = copy.weir("mirror", "verify", *args, check=False)
            expect(done.returncode == code and says in done.stderr, f"{args}: exit {done.returncode}: {done.stderr}")
        source.weir("local", "down")

        def reports_lost_source():    # the short timeout also applies to the copy
            done = copy.weir("mirror", "verify", "m", "--timeout", "1s", check=False)
            return done.returncode == 3 and "the source does not respond" in done.stderr
        wait_for(reports_lost_source, 60, "verify to say that the source is gone")


@test
def compaction_and_a_failover_raise_no_alarm_but_a_missed_tombstone_does():
    def write_keys(source, topic, keys, value):
        produce(source, topic, "-K", ":", "--null", "-", "-z", "lz4", data=b"".join(b"%d:%s\n" % (k, value) for k in keys))

    def count_records(c, topic):
        return sum(struct.unpack_from(">i", batch, 57)[0] for batch in mirror.read_batches(c, topic))

    with mirror.pair() as (source, copy):
        source.weir("topics", "create", "table", "-p", "1", "-c", "cleanup.policy=compact")
        source.weir("topics", "create", "stale", "-p", "1", "-c", "cleanup.policy=compact", "-c", "delete.retention.ms=1")
        write_keys(source, "stale", range(10), b"old")
        write_keys(source, "table", range(100), b"a")
        write_keys(source, "table", range(0, 100, 2), b"b")
        start_transaction(source, "aborts", "table", [("1", "aborted")]).abort_transaction(60 * PATIENCE)
        start_transaction(source, "commits", "table", [("3", "committed"), ("5", None)]).commit_transaction(60 * PATIENCE)
        wait_for(lambda: mirror.read_offsets(source, "table") == [155], 30, "both markers")
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "table", "stale")
        source.weir("topics", "compact", "table")
        expect(count_records(source, "table") < count_records(copy, "table"), "the source has not compacted")
        expect_eq(verify(copy)["table", 0]["end"], 155, "the end")

        hanging = start_transaction(source, "hangs", "table", [("7", "open")])
        mirror.wait_caught_up(copy, source, "table")
        copy.weir("topics", "compact", "table")
        expect_eq(verify(copy)["table", 0]["end"], 156, "the end, with an open transaction")

        mirror.failover(copy, "table")
        write_keys(copy, "table", range(20, 60), b"new")
        copy.weir("topics", "compact", "table")
        hanging.abort_transaction(60 * PATIENCE)
        write_keys(source, "table", range(50, 90), b"late")
        source.weir("topics", "compact", "table")
        expect(verify(copy)["table", 0]["end"] in (155, 156), "the end, with or without the aborted record")

        copy.weir("mirror", "pause", "m", "stale")
        mirror.wait_partition_state(copy, "stale", "idle")
        write_keys(source, "stale", [4], b"-")
        expect_eq(verify(copy)["stale", 0]["lag"], 1, "the lag")

        def has_dropped_tombstone():
            write_keys(source, "stale", [9], b"newer")
            source.weir("topics", "compact", "stale")
            return count_records(source, "stale") == 9
        wait_for(has_dropped_tombstone, 60, "the source to remove the tombstone")
        expect_difference(copy, "stale", 4, "a key that has none at the source")


@test
def compaction_under_an_earlier_policy_raises_no_alarm():
    with mirror.pair() as (source, copy):
        sides = {"there": source, "here": copy}
        for topic in sides:
            source.weir("topics", "create", topic, "-p", "1", "-c", "cleanup.policy=compact")
            for lines in b"a:1\n", b"a:2\nb:1\n", b"b:2\n":
                produce(source, topic, "-K", ":", data=lines)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, *sides)
        for topic, side in sides.items():
            side.weir("topics", "compact", topic)
            source.weir("configs", "set", f"topics/{topic}", "cleanup.policy=delete")
        for topic in sides:
            wait_for(lambda topic=topic: read_overrides(copy, topic)["cleanup.policy"] == "delete", 60, "the policy to follow")
        expect_eq([(row["result"], row["end"]) for row in verify(copy).values()], [("same", 4)] * 2, "the verdicts")


if __name__ == "__main__":
    main()
