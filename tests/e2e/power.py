#!/usr/bin/env python3
"""power.py - the power of all machines fails at once: with flush.ack=fsync nothing acknowledged is lost.

All nodes lie on a file system of their own, which is shut down as it stands: what no sync has brought to
its device is gone, as is the page cache."""
import ctypes
import fcntl
import glob
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from lib import live
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, Cluster, Skipped, end_process, expect, expect_eq, is_alive, main, test, wait_for
from lib.disk import Small, with_small_disk
from lib.history import Load, equal_replicas
from lib.members import consumer

EXT4_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587d, 2
CLONE_NEWNS = 0x20000
TIMES = int(os.environ.get("TIMES", 20))
WAIT = 60 * PATIENCE
CONF = {"log.journal.bytes": 1 << 20, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


def hide_mounts():
    """Another test's new mount namespace would keep a copy of ours, and with it the file system that was shut down."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0:
        subprocess.run(["mount", "--make-rslave", "/"], check=False)


class OnItsOwnDisk(Cluster):
    def __init__(self, **conf):
        super().__init__(**conf)
        try:
            self.disk = Small(self.dir, 1024, "ext4")
        except Skipped:
            os.rmdir(self.dir)
            raise

    def __exit__(self, *why):
        try:
            super().__exit__(*why)
        finally:
            self.disk.unmount()
            os.rmdir(self.dir)

    def lose_power(self):
        home = os.open(self.dir, os.O_RDONLY)
        try:
            fcntl.ioctl(home, EXT4_IOC_SHUTDOWN, NOLOGFLUSH.to_bytes(4, "little"))
        finally:
            os.close(home)
        for node in self.nodes.values():
            end_process(node["pid"])
        wait_for(lambda: not any(is_alive(n["pid"]) for n in self.nodes.values()), 20, "the processes to be gone")
        self.disk.mount_again()
        # A new kernel would void these.  Under the old one they say that only the process ended, and a torn batch is damage.
        for marker in glob.glob(f"{self.dir}/*/*/.weir_running"):
            os.unlink(marker)

    def start_all(self):
        for node in self.nodes:
            self.restart(node)
        os.sync()   # what `weir local` wrote down; a user's cluster has its units elsewhere


def find_journal_files(c):
    return glob.glob(f"{c.dir}/*/*/.weir*_journal") + glob.glob(f"{c.dir}/*/*/*/journal-id")


def count_replayed_bytes(c):
    return sum(int(n) for node in c.brokers for n in re.findall(r"journal replayed.* bytes=(\d+)", c.log_text(node)))


@test
def all_lose_their_power():
    with OnItsOwnDisk(conf=CONF | {"log.flush.ack": "fsync"}) as c:
        c.create("t", partitions=3, min_insync_replicas=2)
        os.sync()
        with Load(c, "t", partitions=3, read=False) as load:
            for _ in range(TIMES):
                wait_for(lambda: len(find_journal_files(c)) == 3 * (2 + 3), WAIT, "every replica to use its journal")
                load.progress(300)
                c.lose_power()
                c.start_all()
            load.progress(300)
        load.check()
        expect(count_replayed_bytes(c) > 0, "no journal was replayed")
        for node in c.brokers.values():
            os.kill(node["pid"], signal.SIGTERM)
        wait_for(lambda: not any(is_alive(n["pid"]) for n in c.brokers.values()), WAIT, "the brokers to stop")
        expect_eq(find_journal_files(c), [], "files of the journal after a clean stop")


@test
def followers_that_linger_lose_nothing_and_hold_no_record_back():
    """One shard, so that responses have many partitions.  An ordinary fetch would wait longer than the last producer."""
    slow_polls = {"replica.fetch.wait.max.ms": 60000, "replica.lag.time.max.ms": 200000}
    with OnItsOwnDisk(conf=CONF | slow_polls | {"log.flush.ack": "fsync", "num.network.threads": 1}) as c:
        c.create("t", partitions=48, min_insync_replicas=2)
        c.create("bursts", partitions=48, min_insync_replicas=3)
        writer, errors = producer(c), []
        for n_partitions in (48, 1) * 10:
            for partition in range(n_partitions):
                writer.produce("bursts", b"x", partition=partition, on_delivery=lambda error, _: errors.append(error))
            expect_eq(writer.flush(50), 0, "records without a response")
        expect_eq(set(errors), {None}, "errors")
        os.sync()
        with Load(c, "t", partitions=48, read=False, linger_ms=20) as load:
            for _ in range(3):
                load.progress(3000)
                c.lose_power()
                c.start_all()
            load.progress(300)
        load.check()
        expect(count_replayed_bytes(c) > 0, "no journal was replayed")


def count_missing_from_files(c, records):
    stored = b"".join(live.content(path) for path in glob.glob(f"{c.nodes[1]['dir']}/*/t-0/*.log"))
    return sum(record not in stored for record in records)


def write_until_buffered(c, sent):
    """Appends to `sent`, and leaves broker 1 paused with acknowledged records that its segment lacks."""
    writer = producer(c, linger_ms=0)

    def is_buffered():
        os.kill(c.nodes[1]["pid"], signal.SIGCONT)
        for _ in range(20):
            sent.append(b"record %06d" % len(sent))
            send_ok(writer, "t", sent[-1])
        os.kill(c.nodes[1]["pid"], signal.SIGSTOP)
        return count_missing_from_files(c, sent[-20:]) > 0
    wait_for(is_buffered, WAIT, "buffered records")


@test
def buffered_records_survive_a_kill_a_stop_a_full_disk_and_a_deletion():
    def check_events(c, disk):
        c.create("t", rf=1, flush_ack="fsync")
        sent = []
        for stop, is_full in (signal.SIGKILL, False), (signal.SIGTERM, False), (signal.SIGKILL, True), (signal.SIGTERM, True):
            write_until_buffered(c, sent)
            if is_full:
                disk.fill()
            if stop == signal.SIGTERM:
                os.kill(c.nodes[1]["pid"], signal.SIGCONT)
            os.kill(c.nodes[1]["pid"], stop)
            wait_for(lambda: not is_alive(c.nodes[1]["pid"]), WAIT, "the broker to exit")
            c.restart(1)
            expect_eq(count_missing_from_files(c, sent), 0, f"records lost by {stop!r}, full: {is_full}")
            if is_full:
                disk.free()
                c.restart(1)    # it may have had no space for a journal
        write_until_buffered(c, sent)
        os.kill(c.nodes[1]["pid"], signal.SIGCONT)
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: c.weir("topics", "undelete", "t", check=False).returncode == 0, WAIT, "the undelete")
        expect_eq(values(c, "t"), sent, "records")
    with_small_disk(1, 64, check_events, "ext4", brokers=1, conf=CONF | {"log.dir.free.bytes.min": 1 << 20})


@test
def a_crashed_broker_with_a_damaged_journal_does_not_lead():
    with OnItsOwnDisk(conf=CONF) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=3, flush_ack="fsync")
        data, sent = f"{c.nodes[1]['dir']}/data", []

        def zero_last_frame(path):
            with open(path, "r+b") as journal:
                journal.seek(journal.read().index(sent[-1]) // 4096 * 4096)
                journal.write(bytes(4096))
        for damage, words, n in ((zero_last_frame, "damaged", 1), (os.unlink, "missing or truncated", 1),
                                 (lambda path: os.truncate(path, 4096), "missing or truncated", 2)):
            write_until_buffered(c, sent)
            for node in c.brokers:
                c.kill(node)
            damage(f"{data}/.weir_journal")
            got = subprocess.run([c.program, "log", "verify", data], capture_output=True, text=True, check=False)
            expect(got.returncode == 1 and words in got.stdout, got.stdout)
            c.restart(1)
            expect_eq(c.log_text(1).count(f"the journal is {words}"), n, "errors in the log")
            expect(c.partition("t")["leader"] != 1, "broker 1 leads without its newest records")
            c.restart(2)
            c.restart(3)
            c.wait_isr("t", [1, 2, 3])
            wait_for(lambda: values(c, "t") == sent, WAIT, "all acknowledged records")


def write_journaled(c, value):
    """Writes small records until broker 1 has some in its journal.  Returns them."""
    writer, sent = producer(c), []

    def is_journaled():
        send_ok(writer, "t", value)
        sent.append(value)
        return any(value in live.content(path) for path in glob.glob(f"{c.nodes[1]['dir']}/*/.weir_journal"))
    wait_for(is_journaled, WAIT, "a record in the journal")
    return sent


def expect_after_power_loss(c, records):
    """A stale entry would land in the large record, which is not journaled."""
    large = b"x" * 100_000
    send_ok(producer(c), "t", large)
    equal_replicas(c, "t", replicas=(1, 2))
    c.lose_power()
    c.start_all()
    c.wait_isr("t", [1, 2])
    send_ok(producer(c), "t", b"last")
    expect(values(c, "t") == [*records, large, b"last"], "the records differ after the power failure")
    equal_replicas(c, "t", replicas=(1, 2))
    expect(re.search(r"journal replayed.* logs=0 ", c.log_text(1)), "broker 1 replayed stale entries")


@test
def truncated_records_do_not_come_back():
    with OnItsOwnDisk(brokers=2, conf=CONF, controller_conf={"unclean.leader.election.interval.ms": 200}) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, flush_ack="fsync")
        kept = write_journaled(c, b"kept record")
        equal_replicas(c, "t", replicas=(1, 2))
        c.kill(2)
        c.wait_isr("t", [1])
        write_journaled(c, b"truncated record")
        c.weir("configs", "set", "topics/t", "unclean.leader.election.enable=true", "--yes")
        c.pause(1)    # a restart would empty its journal
        c.restart(2)
        wait_for(lambda: "partition leader partition=t-0" in c.log_text(2), WAIT, "broker 2 to lead")
        c.resume(1)
        c.wait_isr("t", [1, 2])
        os.sync()
        expect_after_power_loss(c, kept)


@test
def records_of_a_deleted_topic_do_not_come_back():
    with OnItsOwnDisk(brokers=2, conf=CONF) as c:
        os.sync()
        c.create("t", [[1, 2]], flush_ack="fsync")
        write_journaled(c, b"deleted record")
        c.weir("topics", "delete", "t", "--yes")
        c.create("t", [[1, 2]], flush_ack="fsync")
        expect_after_power_loss(c, [])


@test
def one_setting_covers_offsets_and_transactions():
    with OnItsOwnDisk(conf=CONF) as c:
        c.create("t", min_insync_replicas=2)
        writer = producer(c, **{"transactional.id": "w", "enable.idempotence": True})
        writer.init_transactions(WAIT)
        expect_eq(find_journal_files(c), [], "files of the journal without flush.ack=fsync")
        c.weir("configs", "set", "brokers/", "log.flush.ack=fsync")
        os.sync()
        group = consumer(c, "g")
        for i in range(10):
            writer.begin_transaction()
            writer.produce("t", str(i).encode(), partition=0)
            writer.flush(WAIT)
            (writer.commit_transaction if i % 2 else writer.abort_transaction)(WAIT)
            group.commit(offsets=[TopicPartition("t", 0, i)], asynchronous=False)
        group.close()
        for topic in "t", "__consumer_offsets", "__transaction_state":
            expect(any(f"/{topic}-0/" in path for path in find_journal_files(c)), f"{topic} does not use the journal")
        c.lose_power()
        c.start_all()
        reader, values = consumer(c, "g", **{"isolation.level": "read_committed"}), []

        def has_read_all():
            values.extend(int(m.value()) for m in reader.consume(10, 0.1) if not m.error())
            return 9 in values
        reader.assign([TopicPartition("t", 0, 0)])
        wait_for(has_read_all, WAIT, "the last transaction")
        expect_eq(values, [1, 3, 5, 7, 9], "committed records")
        expect_eq(reader.committed([TopicPartition("t", 0)], timeout=WAIT)[0].offset, 9, "the committed offset")
        reader.close()
        writer.begin_transaction()  # the coordinator still knows this producer and its epoch
        writer.produce("t", b"10", partition=0)
        writer.commit_transaction(WAIT)


if __name__ == "__main__":
    main(hide_mounts)
