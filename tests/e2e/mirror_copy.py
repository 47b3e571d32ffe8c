#!/usr/bin/env python3
"""A partition that is a mirror's copy: refusals, leader epochs, producer ids, the source's log start,
truncation orders and sealing, between two Weir clusters."""
import contextlib
import os
import struct
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from adopt import crc32c
from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from lib import mirror, records
from lib.clients import producer, send, send_ok
from lib.cluster import PATIENCE, Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.disk import with_small_disk
from lib.msg import call
from lib.wire import uvarint

POLICY_VIOLATION = 44
RETRIABLE = (3, 5, 6, 19, 20, 78)


def start_mirror(source, c, *flags):
    mirror.create(c, source, *flags)
    wait_for(lambda: mirror.find_leaders(c, "t"), 60, "the copy of t")


@contextlib.contextmanager
def start_reverse(c):
    with subprocess.Popen([c.program, "mirror", "reverse", "m", "--yes", "-b", c.bootstrap], stdout=subprocess.DEVNULL) as child:
        try:
            yield child
        finally:
            child.kill()


def make_batch(values, producer_id=-1, epoch=-1, sequence=-1, offset=0):
    now_ms, data = int(time.time() * 1000), b""
    for i, value in enumerate(values):
        record = b"\0\0" + uvarint(2 * i) + b"\1" + uvarint(2 * len(value)) + value + b"\0"
        data += uvarint(2 * len(record)) + record
    body = struct.pack(">hiqqqhii", 0, len(values) - 1, now_ms, now_ms, producer_id, epoch, sequence, len(values))
    return struct.pack(">qiibI", offset, len(body + data) + 9, 0, 2, crc32c(body + data)) + body + data


def ask_leader(c, topic, api, version, pick, **fields):
    """The partition's part of the response, once a leader gives one that is not retriable."""
    def ask():
        for broker in c.brokers:
            with contextlib.suppress(OSError, Failed):
                got = pick(call(c, api, version, broker, **fields))
                if got["error_code"] not in RETRIABLE:
                    return got
        return None
    return wait_for(ask, 60, f"a response to {api} for {topic}")


def produce(c, batch, topic="t"):
    return ask_leader(c, topic, "Produce", 9, lambda r: r["responses"][0]["partition_responses"][0], acks=-1,
                      timeout_ms=30000, topic_data=[{"name": topic, "partition_data": [{"records": batch}]}])


def append(c, batch, topic="t"):
    got = produce(c, batch, topic)
    expect_eq(got["error_code"], 0, f"a produce ({got['error_message']})")
    return got["base_offset"]


def list_offset(c, timestamp, topic="t", isolation_level=0):
    return ask_leader(c, topic, "ListOffsets", 7, lambda r: r["topics"][0]["partitions"][0], replica_id=-1,
                      isolation_level=isolation_level, topics=[{"name": topic, "partitions": [{"timestamp": timestamp}]}])


def get_range(c, topic="t"):
    return list_offset(c, -2, topic)["offset"], list_offset(c, -1, topic)["offset"]


def wait_range(c, start, end, topic="t"):
    wait_for(lambda: get_range(c, topic) == (start, end), 60, f"{topic} to have offsets {start} to {end}")


def find_epoch_end(c, epoch):
    got = ask_leader(c, "t", "OffsetForLeaderEpoch", 4, lambda r: r["topics"][0]["partitions"][0], replica_id=-1,
                     topics=[{"topic": "t", "partitions": [{"leader_epoch": epoch}]}])
    return got["leader_epoch"], got["end_offset"]


def delete_records(c, offset, topic="t"):
    return ask_leader(c, topic, "DeleteRecords", 2, lambda r: r["topics"][0]["partitions"][0], timeout_ms=30000,
                      topics=[{"name": topic, "partitions": [{"offset": offset}]}])["error_code"]


def make_consumer(c, group="reader", **conf):
    return contextlib.closing(Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "enable.auto.commit": False,
                                        "auto.offset.reset": "error", "fetch.wait.max.ms": 50, **conf}))


def poll_values(consumer, last):
    """The values up to `last`; a truncation or an offset out of range fails the test."""
    got = []

    def has_last():
        for m in consumer.consume(100, 0.05):
            expect(not m.error() or m.error().code() not in (KafkaError._AUTO_OFFSET_RESET, KafkaError._LOG_TRUNCATION),
                   f"the consumer: {m.error()}")
            got.extend([] if m.error() else [m.value()])
        return last in got
    wait_for(has_last, 60, f"the value {last!r}")
    return got


def read_committed(c, last, topic="t"):
    with make_consumer(c) as consumer:
        consumer.assign([TopicPartition(topic, 0, get_range(c, topic)[0])])
        return poll_values(consumer, last)


def begin_transaction(c, name, value, topic="t"):
    p = producer(c, transactional_id=name, transaction_timeout_ms=600000)
    p.init_transactions(60)
    p.begin_transaction()
    send_ok(p, topic, value)
    return p


def kill_leader(c):
    leader = c.wait_leader("t")
    c.kill(leader)
    c.wait_leader("t", other_than=leader, seconds=30)
    return leader


def bring_back(c, broker):
    c.restart(broker)
    c.wait_isr("t", list(c.brokers), seconds=60)


def wait_equal_logs(c, expected, topic="t"):
    wait_for(lambda: all(c.log_bytes(b, topic) == expected for b in c.brokers), 60, "equal replicas")


def fail_over_early(old, new):
    """The old source has three records that were never copied, and the new one another at their offset."""
    append(old, make_batch([b"shared"]))
    start_mirror(old, new)
    wait_range(new, 0, 1)
    mirror.failover(new)
    append(old, make_batch([b"never copied"] * 3))
    append(new, make_batch([b"new"]))


@test
def local_producers_may_have_the_ids_of_the_sources():
    with mirror.pair(1, 3) as (source, c):
        source.create("t", rf=1)
        for producer_id, epoch in (7, 0), (8, 5), (9, 0), (10, 0):
            append(source, make_batch([b"theirs"], producer_id, epoch, 0))
        start_mirror(source, c, "-r", "3")
        wait_range(c, 0, 4)
        ours = {n: make_batch([b"ours"], n, 0, 0) for n in (7, 8, 9, 10)}
        expect_eq(produce(c, ours[7])["error_code"], POLICY_VIOLATION, "a batch that looks like a retry")
        away = next(b for b in c.brokers if b != c.wait_leader("t"))
        c.kill(away)
        mirror.promote(c)
        expect_eq([append(c, ours[n]) for n in (7, 8, 7)], [4, 5, 4], "offsets after the switch")
        bring_back(c, away)
        for _ in range(2):
            bring_back(c, kill_leader(c))
        expect_eq([append(c, ours[n]) for n in (7, 8, 9)], [4, 5, 6], "offsets under a later leader")
        for broker in c.brokers:
            c.restart(broker)
        expect_eq([append(c, ours[n]) for n in (7, 9, 10)], [4, 6, 7], "offsets after restarts")


@test
def a_copy_refuses_every_write_until_a_failover_has_aborted_its_transactions():
    with mirror.pair() as (source, c):
        source.create("t", rf=1)
        begin_transaction(source, "done", b"committed").commit_transaction(60)
        wait_range(source, 0, 2)
        undecided = begin_transaction(source, "open", b"undecided")
        send_ok(producer(source), "t", b"plain")
        start_mirror(source, c)
        wait_range(c, 0, 4)
        said = produce(c, make_batch([b"x"]))
        expect("read-only" in said["error_message"] and "mirror promote m" in said["error_message"], f"{said}")
        for conf in {}, {"enable_idempotence": True}:
            expect_eq(send(producer(c, **conf), "t", b"x").error.code(), POLICY_VIOLATION, f"librdkafka with {conf}")
        local = producer(c, transactional_id="local")
        local.init_transactions(60)
        local.begin_transaction()
        local.produce("t", b"x", partition=0)
        try:
            local.commit_transaction(60)
            expect(False, "a transaction was committed to a copy")
        except KafkaException as why:
            expect(why.args[0].txn_requires_abort(), f"{why}")
        local.abort_transaction(60)
        records.produce(c, "t", data=b"x\n", code=1, says="read-only")
        expect_eq(delete_records(c, 1), POLICY_VIOLATION, "DeleteRecords")
        expect("read-only" in c.weir("topics", "trim", "t", "--before", "1", "--yes", check=False).stderr, "weir topics trim")
        said = call(c, "WeirAppend", 0, topics=[{"name": "t", "partitions": [{"expected_end": 4, "records": make_batch([b"x"])}]}])
        expect("read-only" in said["topics"][0]["partitions"][0]["error_message"], f"WeirAppend: {said}")
        said = call(c, "DescribeProducers", 0, topics=[{"name": "t", "partition_indexes": [0]}])
        theirs = next(p for p in said["topics"][0]["partitions"][0]["active_producers"] if p["current_txn_start_offset"] == 2)
        said = call(c, "WriteTxnMarkers", 1, markers=[{"producer_id": theirs["producer_id"], "producer_epoch": theirs["producer_epoch"],
                                                       "topics": [{"name": "t", "partition_indexes": [0]}]}])
        expect_eq(said["markers"][0]["topics"][0]["partitions"][0]["error_code"], POLICY_VIOLATION, "a marker")
        hanging = subprocess.run(["kafka-transactions.sh", "--bootstrap-server", c.bootstrap, "find-hanging", "--topic", "t",
                                  "--max-transaction-timeout", "0"], executable=c.program, check=True, stdout=subprocess.PIPE, text=True)
        expect_eq(hanging.stdout.splitlines()[1:], [], "hanging transactions")
        expect_eq((get_range(c), list_offset(c, -1, isolation_level=1)["offset"]), ((0, 4), 2), "the copy after the refusals")

        mirror.failover(c)
        local.begin_transaction()
        expect_eq(send_ok(local, "t", b"local"), 5, "the offset behind the abort marker")
        local.commit_transaction(60)
        c.kill(1)
        c.restart(1)
        expect_eq(read_committed(c, b"local"), [b"committed", b"plain", b"local"], "committed values")
        undecided.abort_transaction(60)


@test
def the_sources_leader_epochs_hold_across_local_elections():
    with mirror.pair(1, 3) as (source, c):
        source.create("t", rf=1)
        start_mirror(source, c, "-r", "3")
        expect_eq(find_epoch_end(c, 3), (3, 0), "an epoch in an empty copy")
        append(source, make_batch([b"0", b"1"]))
        source.restart(1)
        append(source, make_batch([b"2", b"3"]))
        epoch = source.partition("t")["leader_epoch"]
        committed = [{"name": "t", "partitions": [{"committed_offset": 3, "committed_leader_epoch": epoch}]}]
        call(source, "FindCoordinator", 3, key="moved")
        wait_for(lambda: call(source, "OffsetCommit", 8, group_id="moved", topics=committed)[
            "topics"][0]["partitions"][0]["error_code"] == 0, 60, "a commit at the source")
        wait_range(c, 0, 4)
        own = c.partition("t")["leader_epoch"]
        expect_eq([find_epoch_end(c, e) for e in (0, epoch, own)], [(0, 2), (epoch, 4), (epoch, 4)], "ends of epochs")
        expect_eq(list_offset(c, -1)["leader_epoch"], epoch, "the epoch of the latest offset")
        with make_consumer(c, "moved") as consumer:
            wait_for(lambda: consumer.committed([TopicPartition("t", 0)], 30)[0].offset == 3, 60, "the copied offset")
            consumer.assign([TopicPartition("t", 0)])
            got, n = poll_values(consumer, b"3"), 4
            for _ in range(2):
                writer = producer(source, enable_idempotence=True)
                for i in range(n, n + 200):
                    writer.produce("t", b"%d" % i, partition=0)
                n += 200
                killed = kill_leader(c)
                expect_eq(writer.flush(60), 0, "unsent records")
                source.restart(1)
                bring_back(c, killed)
            wait_equal_logs(c, source.log_bytes(1, "t"))
            mirror.promote(c)
            expect_eq(append(c, make_batch([b"%d" % n])), n, "the first own offset")
            expect_eq(find_epoch_end(c, epoch), find_epoch_end(source, epoch), "the end of the committed epoch")
            expect_eq(got + poll_values(consumer, b"%d" % n), [b"%d" % i for i in range(3, n + 1)], "consumed values")


@test
def a_copy_starts_and_is_trimmed_where_the_source_is_even_inside_a_batch():
    with mirror.pair(1, 3) as (source, c):
        source.create("t", rf=1)
        for first in 0, 10, 20:
            append(source, make_batch([b"%d" % i for i in range(first, first + 10)]))
        expect_eq(delete_records(source, 15), 0, "DeleteRecords")
        start_mirror(source, c, "-r", "3", "--follow-deletions")
        wait_range(c, 15, 30)
        wait_for(lambda: all(source.log_bytes(1, "t").endswith(c.log_bytes(b, "t") or b"-") for b in c.brokers), 60, "the replicas")
        killed = kill_leader(c)
        wait_range(c, 15, 30)
        expect_eq(delete_records(source, 25), 0, "DeleteRecords")
        wait_range(c, 25, 30)
        bring_back(c, killed)
        expect_eq(read_committed(c, b"29"), [b"%d" % i for i in range(25, 30)], "values")
        expect(any(e["topic"] == "t" for e in c.json("trash", "list")["items"]), "no entry in the trash")


@test
def a_transaction_whose_end_lies_in_an_accepted_gap_is_aborted():
    with mirror.pair(1, 2) as (source, c):
        lost = {}
        for topic in "t", "t-empty":
            source.create(topic, rf=1)
            append(source, make_batch([b"first"]), topic)
            lost[topic] = begin_transaction(source, topic, b"aborted", topic)
        start_mirror(source, c, "-r", "2")
        for topic in lost:
            wait_range(c, 0, 2, topic)
        c.weir("mirror", "pause", "m")
        for topic, start in ("t", 5), ("t-empty", 7):
            lost[topic].abort_transaction(60)
            wait_range(source, 0, 3, topic)
            append(source, make_batch([b"3", b"4", b"5", b"6"]), topic)
            expect_eq(delete_records(source, start, topic), 0, "DeleteRecords")

        def has_continued():
            c.weir("mirror", "resume", "m", "--yes", check=False)
            return all(list_offset(c, -1, topic, isolation_level=1)["offset"] == 7 for topic in lost)
        wait_for(has_continued, 60, "the copies to continue behind their gaps")
        append(source, make_batch([b"7"]), "t-empty")
        for broker in c.brokers:
            c.restart(broker)
        expect_eq(read_committed(c, b"6"), [b"first", b"3", b"4", b"5", b"6"], "values around a gap")
        expect_eq(read_committed(c, b"7", "t-empty"), [b"first", b"7"], "values around a gap at the end")
        for topic in lost:
            wait_equal_logs(c, c.log_bytes(c.wait_leader(topic), topic), topic)


@test
def a_gap_with_fewer_offsets_than_open_transactions_leaves_none_open():
    """The gap has one offset: the last marker of one of two producers."""
    topics = {"t": [b"more"], "t-empty": []}
    for flags in (), ("--follow-deletions",):
        with mirror.pair(1, 1) as (source, c):
            for topic in topics:
                source.create(topic, rf=1)
                append(source, make_batch([b"first"]), topic)
            writers = [begin_transaction(source, name, b"aborted") for name in ("x", "y")]
            for writer in writers:
                send_ok(writer, "t-empty", b"aborted")
            start_mirror(source, c, *flags)
            for topic in topics:
                wait_range(c, 0, 3, topic)
            c.weir("mirror", "pause", "m")
            writers[1].abort_transaction(60)
            for topic, more in topics.items():
                wait_range(source, 0, 4, topic)
                if more:
                    append(source, make_batch(more), topic)
                expect_eq(delete_records(source, 4, topic), 0, "DeleteRecords")
            plans = []

            def has_continued(plans=plans):
                plans.append(c.weir("mirror", "resume", "m", "--yes", "--no-wait", check=False).stdout)
                return all(get_range(c, topic)[1] == 4 + len(more) for topic, more in topics.items())
            wait_for(has_continued, 60, "the copies to continue behind their gaps")
            writers[0].abort_transaction(60)
            for topic, more in topics.items():
                wait_range(source, 4, 5 + len(more), topic)
                append(source, make_batch([b"last"]), topic)
                wait_for(lambda t=topic, more=more: list_offset(c, -1, t, isolation_level=1)["offset"] == 6 + len(more),
                         60, f"no open transaction in {topic}")
                expect_eq([v for v in read_committed(c, b"last", topic) if v != b"first"], more + [b"last"], topic)
            expect(flags or "moved to the trash" in "".join(plans), f"resume names the records that make room: {plans}")


@test
def every_replica_of_an_old_source_sets_its_last_records_aside_once():
    with mirror.pair(3, 1) as (old, new):
        old.create("t", rf=3)
        fail_over_early(old, new)
        away = next(b for b in old.brokers if b != old.wait_leader("t"))
        old.kill(away)
        new.weir("mirror", "reverse", "m", "--yes")
        append(new, make_batch([b"later"] * 5))
        wait_range(old, 0, 7)
        bring_back(old, away)
        wait_equal_logs(old, new.log_bytes(1, "t"))
        for broker in old.brokers:
            old.restart(broker)
            expect_eq(old.log_text(broker).count("set aside to follow the source"), 1, f"truncations of broker {broker}")
        entries = {(e["reason"], e["records"], broker) for e in old.json("trash", "list")["items"] for broker in e["brokers"]}
        expect_eq(entries, {("truncated", 3, broker) for broker in old.brokers}, "the trash")


@test
def a_sealed_topic_ends_its_transactions_and_recognizes_retries():
    with mirror.pair() as (old, new):
        old.create("t", rf=1)
        written = make_batch([b"written"], 1 << 20, 0, 0)
        append(old, written)
        in_flight = begin_transaction(old, "in flight", b"committed")
        start_mirror(old, new)
        wait_range(new, 0, 2)
        with start_reverse(new) as reverse:
            probe = make_batch([b"probe"], 1 << 20, 0, 5)    # out of sequence, so it is never written
            wait_for(lambda: produce(old, probe)["error_code"] == POLICY_VIOLATION, 60, "the seal")
            expect_eq(append(old, written), 0, "the offset of a retry")
            in_flight.commit_transaction(60)
            expect_eq(reverse.wait(120 * PATIENCE), 0, "weir mirror reverse")
        expect_eq(append(new, make_batch([b"new"])), 3, "the first offset at the new source")
        expect_eq(read_committed(old, b"new"), [b"written", b"committed", b"new"], "values at the old source")
        expect_eq(produce(old, written)["error_code"], POLICY_VIOLATION, "a retry in a copy")


@test
def wide_gaps_large_batches_and_compaction_survive_a_kill():
    far = 5_000_000_000
    with mirror.pair(1, 2) as (source, c):
        source.create("t", rf=1, internal_restore="running: test", max_message_bytes=8 << 20)
        batches = b"".join(make_batch([b"%d" % offset], offset=offset) for offset in (far, far + 2, 2 * far))
        wait_for(lambda: call(source, "WeirAppend", 0, timeout_ms=30000, topics=[{"name": "t", "partitions": [{"records": batches}]}])[
            "topics"][0]["partitions"][0]["log_end"] == 2 * far + 1, 60, "batches with gaps")
        source.weir("configs", "set", "topics/t", "internal.restore=done: test")
        large = os.urandom(3 << 20)
        send_ok(producer(source, message_max_bytes=8 << 20), "t", large)
        source.create("table", rf=1, cleanup_policy="compact")
        writer = producer(source, enable_idempotence=True)
        for i in range(12):
            send_ok(writer, "table", b"%d" % i, key=b"%d" % (i % 3))
            if i == 7:
                source.weir("topics", "compact", "table")
        start_mirror(source, c, "-r", "2")
        mirror.wait_caught_up(c, source, "t", "table")
        mirror.expect_same_batches(c, source, "t", "table")
        c.weir("topics", "compact", "table")
        for broker in c.brokers:
            c.kill(broker)
            bring_back(c, broker)
        wait_equal_logs(c, source.log_bytes(1, "t"))
        expect(read_committed(c, large) == [b"%d" % offset for offset in (far, far + 2, 2 * far)] + [large], "values behind gaps")
        expect_eq(read_committed(c, b"11", "table"), [b"9", b"10", b"11"], "compacted values")


@test
def a_copy_that_is_restored_from_the_trash_forgets_the_sources_producers():
    with mirror.pair() as (source, c):
        source.create("t", rf=1)
        append(source, make_batch([b"theirs"], 7, 0, 0))
        start_mirror(source, c)
        wait_range(c, 0, 1)
        c.weir("mirror", "pause", "m")
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: c.weir("topics", "undelete", "t", check=False).returncode == 0, 60, "the topic to be restored")
        expect_eq(append(c, make_batch([b"ours"], 7, 0, 0)), 1, "the offset of a local producer's first batch")


@test
def a_full_disk_delays_an_order_and_the_copy_but_loses_nothing():
    def set_full(old, disk, is_full):
        if is_full:
            disk.fill(leave=512 << 10)
        else:
            disk.free()
        wait_for(lambda: (produce(old, make_batch([b"x"]), "local")["error_code"] != 0) == is_full, 60, "the disk's new state")

    def story(old, disk):
        with Cluster(1, mirror.CONF) as new:
            old.create("t", rf=1)
            fail_over_early(old, new)
            old.create("local", rf=1)
            set_full(old, disk, True)
            with start_reverse(new):
                wait_for(lambda: "waits until it can move records" in old.log_text(1), 60, "the order to wait")
            expect(b"never copied" in old.log_bytes(1, "t"), "records are gone without an entry in the trash")
            set_full(old, disk, False)
            wait_equal_logs(old, new.log_bytes(1, "t"))
            expect_eq([e["records"] for e in old.json("trash", "list")["items"]], [3], "records in the trash")
            set_full(old, disk, True)
            append(new, make_batch([b"later"]))
            mirror.wait_partition_state(old, "t", "waiting")
            expect_eq(get_range(old), (0, 2), "offsets on the full disk")
            set_full(old, disk, False)
            wait_equal_logs(old, new.log_bytes(1, "t"))
    with_small_disk(1, 32, story, brokers=1, conf={**mirror.CONF, "log.dir.free.bytes.min": 1 << 20})


@test
def a_move_between_log_directories_does_not_repeat_an_order():
    with tempfile.TemporaryDirectory() as d, mirror.pair(source_conf={"log.dirs": f"{d}/a,{d}/b"}) as (old, new):
        old.create("t", rf=1)
        fail_over_early(old, new)
        new.weir("mirror", "reverse", "m", "--yes")
        wait_range(old, 0, 2)
        to = f"{d}/b" if os.path.exists(f"{d}/a/t-0") else f"{d}/a"
        call(old, "AlterReplicaLogDirs", 2, dirs=[{"path": to, "topics": [{"name": "t", "partitions": [0]}]}])
        wait_for(lambda: os.path.exists(f"{to}/t-0/mirror-order"), 60, "the move")
        old.restart(1)
        expect_eq(read_committed(old, b"new"), [b"shared", b"new"], "values")
        expect_eq(old.log_text(1).count("set aside to follow the source"), 1, "truncations")


@test
def a_damaged_order_file_neither_repeats_nor_skips_an_order():
    with mirror.pair() as (old, new):
        old.create("t", rf=1)
        fail_over_early(old, new)
        new.weir("mirror", "reverse", "m", "--yes")
        wait_range(old, 0, 2)
        with open(old.log_dir(1, "t") + "/mirror-order", "r+b") as f:
            f.write(b"99\n")
        old.restart(1)
        expect_eq(read_committed(old, b"new"), [b"shared", b"new"], "values")
        expect_eq(old.log_text(1).count("set aside to follow the source"), 1, "truncations")
        mirror.failover(old)
        old.weir("mirror", "reverse", "m", "--yes")
        mirror.failover(new)
        append(old, make_batch([b"never copied"] * 3))
        append(new, make_batch([b"newer"]))
        new.weir("mirror", "reverse", "m", "--yes")
        wait_range(old, 0, 3)
        expect_eq(read_committed(old, b"newer"), [b"shared", b"new", b"newer"], "values after the second order")


if __name__ == "__main__":
    main()
