#!/usr/bin/python3
"""full_disks.py - the reserve of a full disk, and file systems that refuse more than appends."""
import glob
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, KafkaError, TopicPartition
from lib.clients import producer, send, send_ok, values
from lib.cluster import Cluster, Skipped, expect, expect_eq, main, test, wait_for
from lib.disk import with_small_disk
from lib.history import equal_replicas

RESERVE = "log.dir.free.bytes.min"
SMALL_INTERNAL_TOPICS = {"offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3}


def count_full(c):
    return c.weir("cluster", "health", check=False).stdout.count("is full")


def fill_to_the_reserve(c, *brokers):
    """No disk has that much space."""
    before = count_full(c)
    for n in brokers:
        c.weir("configs", "set", f"brokers/{n}", f"{RESERVE}={1 << 60}")
    wait_for(lambda: count_full(c) == before + len(brokers), 30, "health to name the full disks")


def give_space(c, *brokers):
    for n in brokers:
        c.weir("configs", "unset", f"brokers/{n}", RESERVE)


def consume(c, group, n):
    """Joins, reads n committed records, and commits."""
    reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                       "enable.auto.commit": False, "isolation.level": "read_committed"})
    got = []

    def has_all():
        got.extend(m.value() for m in reader.consume(100, 0.2) if not m.error())
        return len(got) >= n
    try:
        reader.subscribe(["t"])
        wait_for(has_all, 60, f"group {group} to read {n} records")
        reader.commit(asynchronous=False)
        return got, reader.committed([TopicPartition("t", 0)], 30)[0].offset
    finally:
        reader.close()


def wait_rejected(c, acks):
    """Returns how many records were taken until the leader had heard of the full disks."""
    p = producer(c, acks=acks, retries=0)
    errors = []

    def is_rejected():
        errors.append(send(p, "t", b"filler").error)
        return errors[-1]
    wait_for(is_rejected, 30, "a record to be rejected")
    expect_eq(errors[-1].code(), KafkaError.KAFKA_STORAGE_ERROR, "the error")
    return len(errors) - 1


def log_bytes_on_disk(c, node):
    total = 0
    for path in glob.glob(os.path.join(c.nodes[node]["dir"], "data", "**", "*.log*"), recursive=True):
        try:
            total += os.path.getsize(path)
        except FileNotFoundError:
            pass
    return total


@test
def groups_begin_and_commit_with_all_disks_at_the_reserve():
    with Cluster(conf=SMALL_INTERNAL_TOPICS) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"one")
        fill_to_the_reserve(c, 1, 2, 3)
        expect_eq(consume(c, "first", 1), ([b"one"], 1), "records and committed offset")
        c.kill(3)
        expect_eq(consume(c, "second", 1), ([b"one"], 1), "the same without broker 3")
        c.restart(3)
        for n in range(3):
            c.wait_isr("__consumer_offsets", [1, 2, 3], n)


def end_transactions(*full):
    """Broker 3 lacks the transactions' records when the disks fill up, and is needed."""
    with Cluster(conf=SMALL_INTERNAL_TOPICS) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        writers = [producer(c, transactional_id=name, transaction_timeout_ms=300000) for name in ("a", "b")]
        fill_to_the_reserve(c, 3)
        for p, value in zip(writers, (b"aborted", b"committed")):
            p.init_transactions(60)
            p.begin_transaction()
            send_ok(p, "t", value)
        c.wait_isr("t", [1, 2])
        fill_to_the_reserve(c, *full)
        c.wait_isr("t", [1, 2, 3])
        writers[0].abort_transaction(60)
        writers[1].commit_transaction(60)
        expect_eq(consume(c, "g", 1)[0], [b"committed"], "committed records")
        equal_replicas(c, "t")


@test
def transactions_end_with_all_disks_at_the_reserve():
    end_transactions(1, 2)


@test
def transactions_end_with_the_followers_at_the_reserve():
    end_transactions(2)


@test
def producers_are_rejected_while_only_followers_are_full():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        fill_to_the_reserve(c, 2, 3)
        taken = wait_rejected(c, "all") + wait_rejected(c, 1)
        give_space(c, 2)
        send_ok(producer(c), "t", b"after")
        expect_eq(values(c, "t"), [b"filler"] * taken + [b"after"], "records")
        c.wait_isr("t", [1, 2])
        expect("has a full disk" in c.weir("events", "t", "--type", "isr", "--last", "0").stdout, "no cause is named")


@test
def a_trim_frees_full_followers_in_and_out_of_the_isr():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        p = producer(c)
        for _ in range(10):
            send_ok(p, "t", os.urandom(200000))
        fill_to_the_reserve(c, 3)
        wait_for(lambda: send_ok(p, "t", b"more") and c.partition("t")["isr"] == [1, 2], 30, "broker 3 to leave")
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        wait_for(lambda: log_bytes_on_disk(c, 3) < 100000, 20, "broker 3 to free its disk")
        for _ in range(10):
            send_ok(p, "t", os.urandom(200000))
        fill_to_the_reserve(c, 1, 2)
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        wait_for(lambda: all(log_bytes_on_disk(c, n) < 100000 for n in (1, 2, 3)), 20, "all to free their disks")


@test
def fast_producers_leave_the_reserve():
    def fast_producers_leave_the_reserve(c, disk):
        c.create("t", [[1]], min_insync_replicas=1)
        p = producer(c, retries=0)
        errors = []
        for _ in range(400):
            p.produce("t", value=bytes(100000), partition=0, on_delivery=lambda e, _: errors.append(e))
        p.flush(60)
        expect(any(errors), "a disk of 32 MiB took 40 MB")
        st = os.statvfs(disk.path)
        expect(st.f_bavail * st.f_frsize > 4 << 20, f"{st.f_bavail * st.f_frsize} bytes of a reserve of 8 MiB are left")
    with_small_disk(1, 32, fast_producers_leave_the_reserve, brokers=1, conf={RESERVE: 8 << 20})


@test
def writes_resume_after_a_trim_of_a_disk_without_a_free_byte():
    def writes_resume_after_a_trim_of_a_disk_without_a_free_byte(c, disk):
        c.create("t", [[1]], min_insync_replicas=1)
        p = producer(c)
        for _ in range(50):
            send_ok(p, "t", bytes(200000))
        disk.fill()
        wait_rejected(c, "all")
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        send_ok(p, "t", b"after", seconds=20)
        expect_eq(values(c, "t"), [b"after"], "records")
    with_small_disk(1, 32, writes_resume_after_a_trim_of_a_disk_without_a_free_byte, brokers=1, conf={RESERVE: 2 << 20})


@test
def a_full_btrfs_is_served_after_a_stop_and_after_a_kill():
    def a_full_btrfs_is_served_after_a_stop_and_after_a_kill(c, disk):
        c.create("t", [[1]], min_insync_replicas=1)
        records = [os.urandom(100000) for _ in range(200)]
        p = producer(c)
        for value in records:
            send_ok(p, "t", value)
        for _ in range(3):  # a sync gives back what was only promised
            subprocess.run("head -c 300m /dev/zero >>ballast; sync -f .", shell=True, cwd=disk.path,
                           stderr=subprocess.DEVNULL, check=False)
        for kills in (False, True):
            if kills:
                c.kill(1)
            c.restart(1)
            expect(values(c, "t") == records, "the records differ")
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: log_bytes_on_disk(c, 1) == 0, 90, "the topic's files to go")
        disk.free()
        c.create("u", [[1]], min_insync_replicas=1)
        send_ok(producer(c), "u", b"after")
        expect("offline" not in c.log_text(1), "a full disk is no failed disk")
    with_small_disk(1, 300, a_full_btrfs_is_served_after_a_stop_and_after_a_kill, "btrfs", brokers=1,
                    conf={"log.segment.delete.delay.ms": 500})


@test
def partitions_in_a_lower_layer_of_overlayfs_are_written_and_deleted():
    with Cluster(brokers=1) as c:
        for topic in ("gone", "empty"):
            c.create(topic, [[1]], min_insync_replicas=1, file_delete_delay_ms=500)
        send_ok(producer(c), "gone", b"before")
        c.weir("local", "kill", "1")
        data = os.path.join(c.nodes[1]["dir"], "data")
        os.rename(data, data + ".lower")
        for path in (data, data + ".upper", data + ".work"):
            os.mkdir(path)
        options = f"lowerdir={data}.lower,upperdir={data}.upper,workdir={data}.work,redirect_dir=nofollow"
        mounted = subprocess.run(["mount", "-t", "overlay", "-o", options, "weir-test", data],
                                 capture_output=True, text=True, check=False)
        if mounted.returncode:
            raise Skipped(f"cannot mount overlayfs: {mounted.stderr.strip().splitlines()[0]}")
        try:
            c.restart(1)
            send_ok(producer(c), "empty", b"first")
            c.weir("topics", "delete", "gone", "--yes")
            wait_for(lambda: not glob.glob(data + "/gone-0*"), 30, "the directory to go")
            send_ok(producer(c), "empty", b"second")
            expect_eq(values(c, "empty"), [b"first", b"second"], "records")
            expect("offline" not in c.log_text(1), "something went offline")
        finally:
            c.weir("local", "down", check=False, timeout=60)
            subprocess.run(["umount", "-l", data], check=False)


if __name__ == "__main__":
    main()
