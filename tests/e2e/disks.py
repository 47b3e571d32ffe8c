#!/usr/bin/env python3
"""disks.py - full, read-only and failing disks: errors for clients, never a crash, and a way back."""
import contextlib
import fcntl
import glob
import os
import shutil
import signal
import struct
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import live
from lib.clients import producer, send, send_ok, values
from lib.cluster import Cluster, Skipped, expect, expect_eq, main, require_tools, test, wait_for
from lib.disk import Small, with_small_disk
from lib.history import equal_replicas
from lib.kafka_dump import check_with_kafka
from lib.mirror import read_offsets


def fill_by_producing(c, topic, n=400, size=50000):
    p = producer(c, acks="all", message_timeout_ms=8000)
    out = []
    for i in range(n):
        p.produce(topic, value=os.urandom(size), partition=0, on_delivery=lambda e, m: out.append(e))
        p.poll(0)
    p.flush(30)
    return out


def a_full_disk_refuses(reserve):
    def a_full_disk_refuses_records_and_comes_back(c, disk):
        c.create("t", [[1]], min_insync_replicas=1, file_delete_delay_ms=500)
        send_ok(producer(c), "t", b"before")
        out = fill_by_producing(c, "t")
        errors = [e for e in out if e]
        good = len(out) - len(errors)
        expect(errors, "20 MB were taken by a disk of 8 MB")
        got = values(c, "t")
        expect(len(got) >= good + 1 and got[0] == b"before", f"{good} were acknowledged, {len(got)} are read")
        expect("full" in c.log_text(1) and disk.path in c.log_text(1), "the log does not name the disk")
        c.weir("topics", "delete", "t", "--yes")
        c.create("u", [[1]], min_insync_replicas=1)
        wait_for(lambda: not send(producer(c, message_timeout_ms=3000), "u", b"after").error, 90,
                 "records after the disk was freed")
        expect(set(values(c, "u")) == {b"after"}, "records after the disk was freed")
        expect("offline" not in c.log_text(1), "a full disk is no failed disk")
    with_small_disk(1, 8, a_full_disk_refuses_records_and_comes_back,
                    conf={"log.dir.free.bytes.min": reserve})


@test
def a_preallocated_topic_leaves_room_for_others():
    def a_preallocated_topic_leaves_room_for_others(c, disk):
        c.create("wide", [[1]] * 16, preallocate="true", segment_bytes=1 << 20)
        c.create("huge", [[1]], preallocate="true")
        c.create("plain", [[1]])
        p = producer(c)
        for topic, partition in [("wide", i) for i in range(16)] + [("huge", 0), ("plain", 0)]:
            send_ok(p, topic, b"one", partition)
        free = shutil.disk_usage(disk.path).free
        expect(8 << 20 < free < 15 << 20, f"{free} bytes of 16 MiB are free")
    with_small_disk(1, 16, a_preallocated_topic_leaves_room_for_others, conf={"log.dir.free.bytes.min": 4 << 20})


@test
def a_kill_within_reserved_blocks_leaves_a_whole_log():
    def a_kill_within_reserved_blocks_leaves_a_whole_log(c, _):
        c.create("t", [[1, 2, 3]], preallocate="true", segment_bytes=8 << 20)
        expect_eq(fill_by_producing(c, "t", n=20), [None] * 20, "what the producer was told")
        c.kill(1)
        segment = os.path.join(c.log_dir(1, "t"), f"{0:020}.log")
        before = os.stat(segment)
        expect(before.st_blocks * 512 >= 8 << 20, "no blocks were reserved")
        c.restart(1)
        wait_for(lambda: os.stat(segment).st_blocks * 512 < 2 << 20, 30, "the blocks to go back")
        c.wait_isr("t", [1, 2, 3])
        expect_eq(os.stat(segment).st_size, before.st_size, "the segment's size")
        expect(c.log_bytes(1, "t") == c.log_bytes(2, "t"), "the replicas differ")
        check_with_kafka(c, "t")
    with_small_disk(1, 64, a_kill_within_reserved_blocks_leaves_a_whole_log, "ext4", conf={"log.dir.free.bytes.min": 0})


@test
def a_disk_filled_to_its_end_refuses_records_and_comes_back():
    a_full_disk_refuses(0)


@test
def a_disk_filled_to_the_reserve_refuses_records_and_comes_back():
    a_full_disk_refuses(1 << 20)


def a_full_disk_is_freed_by_hand(kind):
    def a_full_disk_is_freed(c, disk):
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"before")
        disk.fill()
        out = send(producer(c, message_timeout_ms=3000), "t", os.urandom(200000))
        expect(out.error, "a full disk took a record")
        expect_eq(values(c, "t"), [b"before"], "records while the leader's disk is full")
        c.kill(1)
        c.restart(1)
        send_ok(producer(c), "t", b"meanwhile")
        disk.free()
        c.wait_isr("t", [1, 2, 3])
        c.weir("leaders", "elect", "t", "--partition", "0", check=False)
        wait_for(lambda: not send(producer(c, message_timeout_ms=3000), "t", b"after").error, 20, "records again")
        equal_replicas(c, "t")
        expect("offline" not in c.log_text(1), "a full disk is no failed disk")
    with_small_disk(1, 16, a_full_disk_is_freed, kind, conf={"replica.lag.time.max.ms": 2000, "log.dir.free.bytes.min": 4096})


@test
def a_full_tmpfs_is_freed_by_hand():
    a_full_disk_is_freed_by_hand("tmpfs")


@test
def a_full_ext4_is_freed_by_hand():
    a_full_disk_is_freed_by_hand("ext4")


@test
def a_follower_with_a_full_disk_leaves_the_isr():
    def story(c, disk):
        c.create("t", [[2, 1, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"before")
        disk.fill()
        p = producer(c)
        for _ in range(10):
            send_ok(p, "t", os.urandom(20000))
        c.wait_isr("t", [2, 3])
        disk.free()
        c.wait_isr("t", [1, 2, 3])
        equal_replicas(c, "t")
        expect("offline" not in c.log_text(1), "a full disk is no failed disk")
    with_small_disk(1, 16, story, conf={"replica.lag.time.max.ms": 2000, "log.dir.free.bytes.min": 4096})


EXT4_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


@test
def a_dead_disk_takes_the_directory_offline():
    def story(c, disk):
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        c.create("alone", [[1]], min_insync_replicas=1)
        send_ok(producer(c), "t", b"before")
        send_ok(producer(c), "alone", b"before")
        fd = os.open(disk.path, os.O_RDONLY)
        try:
            fcntl.ioctl(fd, EXT4_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        except OSError as why:
            raise Skipped(f"ext4 cannot be shut down here: {why}") from why
        finally:
            os.close(fd)
        send_ok(producer(c), "t", b"after")
        expect(c.wait_leader("t") != 1, "a broker leads from a directory it cannot write to")
        out = send(producer(c, message_timeout_ms=3000), "alone", b"nowhere to go", seconds=10)
        expect(out.error, "a record was acknowledged by a dead disk")
        expect_eq(values(c, "t"), [b"before", b"after"], "records")
        expect("offline" in c.log_text(1), "broker 1 does not say that its directory is offline")
    with_small_disk(1, 16, story, "ext4", conf={"log.dir.free.bytes.min": 0})


@test
def one_of_two_directories_fails():
    with Cluster(conf={"log.dir.free.bytes.min": 0}) as c:
        more = os.path.join(c.nodes[1]["dir"], "more")
        conf = glob.glob(os.path.join(c.nodes[1]["dir"], "*.properties"))[0]
        with open(conf) as f:
            text = f.read()
        with open(conf, "w") as f:
            f.write(text.replace("/data", "/data," + more, 1))
        os.mkdir(more)
        disk = Small(more, 16, "ext4")
        try:
            c.restart(1)
            c.create("t", [[1, 2, 3]] * 6, min_insync_replicas=2)
            wait_for(lambda: len(glob.glob(os.path.join(c.nodes[1]["dir"], "*", "t-?"))) == 6, 20, "six directories")
            there = [n for n in range(6) if os.path.isdir(os.path.join(more, f"t-{n}"))]
            expect(0 < len(there) < 6, f"of six partitions {there} are in the new directory")
            for n in range(6):
                send_ok(producer(c), "t", b"before", partition=n)
            fd = os.open(more, os.O_RDONLY)
            try:
                fcntl.ioctl(fd, EXT4_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
            except OSError as why:
                raise Skipped(f"ext4 cannot be shut down here: {why}") from why
            finally:
                os.close(fd)
            send_ok(producer(c), "t", b"after", partition=there[0])
            for n in there:
                wait_for(lambda n=n: c.partition("t", n)["leader"] not in (1, -1), 15, f"t-{n} is led by another")
                expect(1 not in c.partition("t", n)["isr"], f"t-{n}: broker 1 is in sync")
            for n in set(range(6)) - set(there):
                expect_eq(c.partition("t", n)["leader"], 1, f"leader of t-{n}")
            expect_eq(c.json("brokers", "list")["items"][0]["state"], "up", "broker 1")
        finally:
            c.weir("local", "down", check=False, timeout=60)
            disk.unmount()


def is_traced(pid):
    """Every thread is."""
    return not any("TracerPid:\t0\n" in status for status in live.of_threads(pid, "status"))


@contextlib.contextmanager
def tampered(pid, calls, how):
    """strace does this to these system calls of the process."""
    tracer = subprocess.Popen(["strace", "-f", "-qq", "-p", str(pid), "-e", f"trace={calls}", "-e", f"inject={calls}:{how}",
                               "-o", "/dev/null"], stderr=subprocess.DEVNULL)
    try:
        wait_for(lambda: tracer.poll() is not None or is_traced(pid), 20, "strace to hold it")
        expect(tracer.poll() is None, f"strace: {tracer.poll()}")
        yield
    finally:
        tracer.terminate()
        tracer.wait()


@test
def a_leader_whose_writes_hang_sends_its_clients_away():
    require_tools("strace")
    with Cluster() as c:
        c.create("t", [[1, 2, 3]])
        p = producer(c, enable_idempotence=True, socket_timeout_ms=300000, request_timeout_ms=300000,
                     message_timeout_ms=300000)
        send_ok(p, "t", b"before")
        c.bootstrap = c.brokers[2]["address"]
        with tampered(c.nodes[1]["pid"], "pwritev", "delay_enter=600s"):
            p.produce("t", b"during", partition=0)
            wait_for(lambda: p.flush(0.1) == 0, 60, "another leader to acknowledge")
            wait_for(lambda: "broker-1/data has not responded" in c.weir("events", "--type", "broker").stdout, 60,
                     "an event that names the disk")
        wait_for(lambda: c.weir("topics", "list", "-b", c.brokers[1]["address"], check=False).returncode == 0, 60,
                 "broker 1 to accept clients")
        expect_eq(values(c, "t"), [b"before", b"during"], "records")


@test
def a_blocked_broker_reports_its_disk_and_obeys_sigterm():
    require_tools("strace")
    with Cluster(conf={"num.network.threads": 1, "controlled.shutdown.timeout.ms": 1000}) as c:
        c.create("t", [[1, 2, 3]])
        p = producer(c, message_timeout_ms=300000)
        send_ok(p, "t", b"before")
        c.bootstrap = c.brokers[2]["address"]
        with tampered(c.nodes[1]["pid"], "pwritev", "delay_enter=600s"):
            p.produce("t", b"during", partition=0)
            for line in ("a shard is blocked", "the disk does not respond"):
                wait_for(lambda line=line: line in c.log_text(1), 60, line)
            wait_for(lambda: p.flush(0.1) == 0, 60, "another leader to acknowledge")
            os.kill(c.nodes[1]["pid"], signal.SIGTERM)
            wait_for(lambda: "the shutdown timed out" in c.log_text(1), 200, "the broker to give up")


@test
def health_names_a_leader_that_cannot_leave_its_hung_disk():
    require_tools("strace")
    with Cluster() as c:
        c.create("single", [[1]])
        c.bootstrap = c.brokers[2]["address"]
        with tampered(c.nodes[1]["pid"], "fdatasync", "delay_enter=600s"):
            send_ok(producer(c), "single", b"starts the probes")
            wait_for(lambda: "single-0 waits for a hung disk" in c.weir("cluster", "health", check=False).stdout, 60, "the finding")
            expect("writes blocked: yes" in c.weir("cluster", "health", check=False).stdout, "the verdict")


@test
def a_requested_compaction_waits_for_a_slow_transaction_index():
    require_tools("strace")
    with Cluster(1) as c:
        c.create("t", [[1]], cleanup_policy="compact")
        p = producer(c, transactional_id="writer")
        p.init_transactions(60)
        for end in (p.abort_transaction, p.commit_transaction, p.commit_transaction):
            p.begin_transaction()
            p.produce("t", b"value", b"key", partition=0)
            expect_eq(p.flush(60), 0, "unsent records")
            end(60)
        wait_for(lambda: read_offsets(c, "t") == [6], 30, "the last marker")
        with tampered(c.nodes[1]["pid"], "/^rename", "delay_enter=300ms"):
            result = c.json("topics", "compact", "t")["items"][0]
        expect_eq((result["result"], result["records_gone"]), ("compacted", 2), "the result")


@test
def topics_of_one_name_never_share_a_directory():
    """One is deleted while its directories are made, and the next is there before they have gone."""
    require_tools("strace")
    with Cluster(brokers=1, conf={"num.io.threads": 16}) as c:
        with tampered(c.nodes[1]["pid"], "/^mkdir", "delay_exit=1s"):
            c.weir("topics", "create", "t", "-p", "3", "--no-wait")
            wait_for(lambda: glob.glob(c.nodes[1]["dir"] + "/data/t-?"), 20, "a directory of the first")
            c.weir("topics", "delete", "t", "--yes", "--no-wait")
            c.weir("topics", "create", "t", "-p", "3", "--timeout", "60s", timeout=70)
        p = producer(c)
        for n in range(3):
            send_ok(p, "t", b"kept", partition=n)
        c.weir("local", "restart", "1")
        c.refresh()
        expect_eq([values(c, "t", n) for n in range(3)], [[b"kept"]] * 3, "records")
        expect_eq([line for line in c.log_text(1).splitlines() if " ERROR " in line or "put aside" in line], [], "its log")


@test
def a_failed_write_fences_the_directory():
    require_tools("strace")
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"before")
        with tampered(c.nodes[1]["pid"], "pwritev,pwrite64,fdatasync,fsync", "error=EIO"):
            send_ok(producer(c), "t", b"after")
            expect(c.wait_leader("t", other_than=1) != 1, "still led by a broker that cannot write")
        expect_eq(values(c, "t"), [b"before", b"after"], "records")
        c.restart(1)
        c.wait_isr("t", [1, 2, 3])
        equal_replicas(c, "t")


def log_of(c, node):
    """Its newest segment: bytes, and bytes on the device beyond them."""
    d = c.log_dir(node, "t")
    st = os.stat(os.path.join(d, max(f for f in os.listdir(d) if f.endswith(".log"))))
    return st.st_size, st.st_blocks * 512 - st.st_size


@test
def blocks_ahead_go_back_after_a_kill():
    """A log that grows fast has blocks before it needs them; its size is what was written."""
    with Cluster(brokers=1) as c:
        c.create("t", [[1]], min_insync_replicas=1)
        if subprocess.run(["fallocate", "--keep-size", "--length", "1M", f"{c.nodes[1]['dir']}/broker.properties"],
                          stderr=subprocess.DEVNULL).returncode:
            raise Skipped("this file system preallocates no blocks")
        results = []
        for n in (400, *[50] * 20):    # a round may end with its preallocated blocks nearly used up
            results += fill_by_producing(c, "t", n=n, size=100000)
            size, spare = log_of(c, 1)
            if spare >= 1 << 20:
                break
        expect_eq([e for e in results if e], [], "refused records")
        expect(spare >= 1 << 20, f"only {spare} bytes are preallocated")
        expect_eq(size, len(c.log_bytes(1, "t")), "the file's size")
        c.kill(1)
        c.restart(1)
        wait_for(lambda: log_of(c, 1)[1] < 1 << 16, 20, "the room to go back")
        expect_eq(log_of(c, 1)[0], size, "the log's size after the kill")
        expect_eq(len(values(c, "t")), len(results), "records")


@test
def the_controllers_disk_is_full():
    def story(c, disk):
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        disk.fill()
        for i in range(300):
            # Less than what this waits for: without a controller a request waits as long as it may.
            done = c.weir("topics", "create", f"n{i}", "-p", "50", "--timeout", "5", check=False)
            if done.returncode:
                break
        expect(done.returncode, "a full disk took 300 topics")
        send_ok(producer(c), "t", b"records go on")
        disk.free()
        c.restart(101)
        wait_for(lambda: c.weir("topics", "create", "again", "--timeout", "5", check=False).returncode == 0, 30, "the controller to work again")
        send_ok(producer(c), "t", b"and on")
        expect_eq(values(c, "t"), [b"records go on", b"and on"], "records")
    with_small_disk(101, 4, story)


if __name__ == "__main__":
    main()
