#!/usr/bin/env python3
"""full_disks.py - the reserve of a full disk, and file systems that refuse more than appends."""
import contextlib
import glob
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, KafkaError, TopicPartition
from lib.clients import producer, send, send_ok, values
from lib.cluster import Cluster, Skipped, expect, expect_eq, main, test, wait_for
from lib.disk import with_small_disk
from lib.history import equal_replicas
from lib.mirror_groups import commit
from lib.msg import call
from lib.records import produce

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


def wait_for_full_events(c, n):
    wait_for(lambda: c.weir("events", "--type", "broker", "--last", "0").stdout.count("disk full") == n, 30, "the events")


@test
def leadership_avoids_a_full_replica_in_the_isr():
    with Cluster(controllers=3) as c:
        c.create("t", [[3, 1, 2], [3, 1, 2]], min_insync_replicas=2)
        fill_to_the_reserve(c, 1)
        wait_for_full_events(c, 1)
        c.weir("quorum", "transfer-leader")
        done = wait_for(lambda: (d := c.weir("cluster", "can-restart", "3", check=False)).returncode != 3 and d, 30, "a verdict")
        expect(done.returncode == 6 and "full disk of broker 1" in done.stdout, f"can-restart: {done.stdout}")
        c.weir("cluster", "can-restart", "1")
        c.create("new", [[1, 2, 3]])
        expect_eq(c.partition("new")["leader"], 2, "the new topic's leader")
        for words in (["balance"], ["elect", "new-0"], ["elect", "--all"], ["elect", "new-0", "--to", "1"]):
            for flags in (["--dry-run"], []):
                done = c.weir("leaders", *words, *flags, check=False)
                expect(done.returncode == 1 and "on a full disk" in done.stderr, f"{words} {flags}: {done.returncode} {done.stderr}")
        c.kill(3)
        expect_eq(c.wait_leader("t", other_than=3), 2, "the leader after a failure")
        c.restart(3)
        for topic, number in ("t", 0), ("t", 1), ("new", 0):
            c.wait_isr(topic, [1, 2, 3], number)
        c.weir("leaders", "move", "--from", "3")
        expect_eq(c.partition("t", 1)["replicas"][0], 2, "the preferred leader after a move")
        c.weir("leaders", "move", "--from", "2")
        expect_eq(c.partition("new")["leader"], 3, "the successor of a leader that was not preferred")
        c.create("last", [[1, 2, 3]])
        give_space(c, 1)
        wait_for(lambda: c.weir("leaders", "balance", check=False).returncode == 0, 30, "a balancing")
        expect_eq(c.partition("last")["leader"], 1, "the leader with space again")


@test
def brokers_that_are_all_full_can_be_restarted():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        fill_to_the_reserve(c, 1, 2, 3)
        wait_for_full_events(c, 3)
        c.weir("cluster", "can-restart", "1")
        c.weir("leaders", "move", "--from", "1")
        expect(c.partition("t")["leader"] != 1, "the leader has not moved")


def write_keyed_and_fill(c, disk, n_keys):
    """20 MB in one segment, and 8 MiB free."""
    c.create("t", [[1]], min_insync_replicas=1, cleanup_policy="compact")
    produce(c, "t", "-K", ":", data=b"".join(b"%d:%d-%s\n" % (i % n_keys, i, b"x" * 1000) for i in range(20000)))
    disk.fill(leave=8 << 20)
    wait_for(lambda: re.search(r"fullest 8\d%", c.weir("cluster", "check", check=False).stdout), 30, "the broker to measure its disk")


@test
def compaction_needs_space_only_for_its_result():
    def compaction_needs_space_only_for_its_result(c, disk):
        write_keyed_and_fill(c, disk, 100)
        c.weir("topics", "compact", "t")
        expect_eq([int(v.split(b"-")[0]) for v in values(c, "t")], list(range(19900, 20000)), "the records")
    with_small_disk(1, 48, compaction_needs_space_only_for_its_result, brokers=1, conf={RESERVE: 2 << 20})


@test
def compaction_without_space_is_reported_and_resumes():
    def compaction_without_space_is_reported_and_resumes(c, disk):
        write_keyed_and_fill(c, disk, 15000)
        done = c.weir("topics", "compact", "t", check=False)
        expect(done.returncode and "too little space" in done.stdout + done.stderr, f"exit code {done.returncode}: {done.stdout}")
        wait_for(lambda: "too little space" in c.weir("cluster", "check", check=False).stdout, 30, "the problem in health")
        expect("is nearly full" not in c.log_text(1), "the compaction filled the disk")
        expect_eq(len(values(c, "t")), 20000, "records after the failure")
        disk.free()
        wait_for(lambda: len(values(c, "t")) == 15000, 40, "a compaction before the backoff of a minute ends")
    with_small_disk(1, 48, compaction_without_space_is_reported_and_resumes, brokers=1,
                    conf={RESERVE: 2 << 20, "log.cleaner.backoff.ms": 200})


@test
def commits_go_on_after_they_have_written_more_than_the_reserve():
    def commits_go_on_after_they_have_written_more_than_the_reserve(c, disk):
        c.create("t", partitions=200, rf=1)
        disk.fill(leave=6 << 20)
        wait_for(lambda: count_full(c), 30, "a full disk")
        group = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})
        try:
            for offset in range(1, 901):    # 9 MB
                group.commit(offsets=[TopicPartition("t", n, offset) for n in range(200)], asynchronous=False)
                wait_for(lambda: shutil.disk_usage(disk.path).free > 3 << 20, 20, "compaction to free the reserve")
            expect_eq(group.committed([TopicPartition("t", 0)], 30)[0].offset, 900, "the committed offset")
        finally:
            group.close()
    with_small_disk(1, 32, commits_go_on_after_they_have_written_more_than_the_reserve, brokers=1,
                    conf={RESERVE: 8 << 20, "log.cleaner.backoff.ms": 600_000, **SMALL_INTERNAL_TOPICS})


@test
def commits_count_as_failed_while_no_client_retries():
    def commits_count_as_failed_while_no_client_retries(c, disk):
        def get_verdict():
            return c.json("cluster", "health", check=False)["commits"]

        def is_refused():
            topics = [{"name": "t", "partitions": [{"partition_index": 0, "committed_metadata": "x" * 4000}]}]
            response = call(c, "OffsetCommit", 8, group_id="g", generation_id_or_member_epoch=-1, topics=topics)
            return response["topics"][0]["partitions"][0]["error_code"]
        c.create("t", rf=1)
        commit(c, "g", "t", 0)
        disk.fill()
        wait_for(is_refused, 60, "a commit to fail")
        wait_for(lambda: get_verdict() == "failed", 30, "health to report the one failure")
        disk.free()
        wait_for(lambda: get_verdict() == "ok", 30, "health to recover without a commit")
    with_small_disk(1, 32, commits_count_as_failed_while_no_client_retries, brokers=1,
                    conf={RESERVE: 2 << 20, **SMALL_INTERNAL_TOPICS})


@test
def health_names_a_lack_of_inodes():
    def health_names_a_lack_of_inodes(c, disk):
        with contextlib.suppress(OSError):
            for i in range(os.statvfs(disk.path).f_ffree + 1):
                os.close(os.open(f"{disk.path}/file{i}", os.O_CREAT))
        wait_for(lambda: "out of inodes" in c.weir("cluster", "health", check=False).stdout, 30, "the cause in health")
        expect_eq(c.weir("cluster", "health", check=False).returncode, 1, "the exit code")
    with_small_disk(1, 32, health_names_a_lack_of_inodes, "ext4", brokers=1, conf={RESERVE: 2 << 20})


@test
def health_warns_before_a_controllers_disk_is_full():
    def health_warns_before_a_controllers_disk_is_full(c, disk):
        def is_reported():
            return "controller 102: the disk" in c.weir("cluster", "check", check=False).stdout
        disk.fill(leave=1 << 20)
        wait_for(is_reported, 30, "the warning")
        disk.free()
        wait_for(lambda: not is_reported(), 30, "the warning to end")
    with_small_disk(102, 32, health_warns_before_a_controllers_disk_is_full, brokers=1, controllers=3)


@test
def commands_report_a_target_without_space():
    def commands_report_a_target_without_space(c, disk):
        for topic, n in (("small", 1), ("large", 40)):
            c.create(topic, [[2]], min_insync_replicas=1)
            produce(c, topic, data=(b"x" * 500_000 + b"\n") * n)

        def plan_move(topic):
            return c.weir("replicas", "reassign", "--topics", topic, "--to", "1", "--dry-run").stderr
        wait_for(lambda: "broker 1 is to receive 20.0 MB" in plan_move("large"), 30, "a warning")
        expect_eq(plan_move("small"), "", "warnings for a move that fits")
        expect_eq(c.weir("replicas", "cancel", "large", check=False).returncode, 2, "cancel without a partition")
        disk.fill()
        done = c.weir("debug", "bundle", f"{disk.path}/bundle", check=False)
        expect(done.returncode == 1 and "could not be written" in done.stderr, f"exit code {done.returncode}: {done.stderr}")
        shutil.rmtree(f"{disk.path}/bundle")
    with_small_disk(1, 16, commands_report_a_target_without_space, brokers=2, conf={RESERVE: 2 << 20})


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
