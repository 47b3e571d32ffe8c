#!/usr/bin/env python3
"""trims.py - trims are durable and cheap, leave the rest of the trash alone, and a purge names the files that stay."""
import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import values
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.disk import with_small_disk
from logdirs import move, two_dirs, where
from trash import MIB, OFTEN, PARTLY, delete, entries, items, reasons, restart_all, write

NO_CHECKPOINTS = {"replica.high.watermark.checkpoint.interval.ms": 3600000}


def trim(c, before, *flags, check=True):
    return c.weir("topics", "trim", "t", "--before", str(before), "--yes", *flags, check=check)


def find_files(c, value):
    found = subprocess.run(["grep", "-rlsF", value, c.dir], capture_output=True, text=True, check=False)
    return set(found.stdout.splitlines())


def crash_all(c):
    for node in c.brokers:
        c.kill(node)
    for node in c.brokers:
        c.restart(node)


@test
def a_trim_survives_a_crash_of_all_replicas_also_after_a_move():
    with Cluster(2, conf=NO_CHECKPOINTS) as c:
        dirs = two_dirs(c)
        c.create("t", [[1, 2]])
        written = write(c, "t", 10)
        trim(c, 3)
        crash_all(c)
        c.wait_isr("t", [1, 2])
        expect_eq(values(c, "t"), written[3:], "records")
        for node, paths in dirs.items():
            [target] = set(paths) - set(where(c, node, "t").values())
            expect_eq(move(c, node, target, "t", [0]), {0: 0}, "errors")
            wait_for(lambda n=node, to=target: where(c, n, "t") == {("t", 0, False): to}, 30, "the move")
        crash_all(c)
        c.wait_isr("t", [1, 2])
        expect_eq(values(c, "t"), written[3:], "records after a move")


@test
def a_trim_on_a_disk_without_a_free_block_survives_a_crash():
    def check_trim(c, disk):
        c.create("t", [[1]])
        written = write(c, "t", 10)
        disk.fill()
        trim(c, 3)
        crash_all(c)
        disk.free()
        expect_eq(values(c, "t"), written[3:], "records")
    with_small_disk(1, 16, check_trim, brokers=1, conf=NO_CHECKPOINTS | {"log.dir.free.bytes.min": MIB})


@test
def repeated_trims_share_one_entry():
    with Cluster(2, conf=OFTEN) as c:
        c.create("t", [[1, 2]], segment_bytes=MIB)
        written = write(c, "t", 30, size=100000)
        trim(c, 2)
        expect("about 8.2 kB more" in c.weir("storage", "usage").stderr, "a segment of the log is counted as trash")
        for before in (4, 10, 15, 25):
            trim(c, before)
        expect_eq([len(entries(c, node)) for node in (1, 2)], [1, 1], "directories")
        wait_for(lambda: c.weir("storage", "usage").stderr.count("about 2.0 MB more") == 2, 30, "two whole segments")
        crash_all(c)
        c.weir("trash", "restore", "t", "--as", "back")
        expect_eq(values(c, "back"), written[:25], "restored records")


@test
def repeated_trims_give_way_to_a_deleted_topic():
    def check_space(c, _):
        for topic in ("orders", "t"):
            c.create(topic, [[1]], segment_bytes=MIB)
        written = write(c, "orders", 5)
        delete(c, "orders")
        for _ in range(3):
            write(c, "t", 40, size=100000)
            trim(c, "latest")
            wait_for(lambda: c.log_bytes(1, "t") == b"", 30, "the segments to leave the log")
        write(c, "t", 250, size=100000)
        wait_for(lambda: "the disk is short of space" in c.log_text(1), 30, "an entry to give way")
        c.weir("topics", "undelete", "orders")
        expect_eq(values(c, "orders"), written, "records")
    with_small_disk(1, 48, check_space, brokers=1, conf=OFTEN | {"log.dir.free.bytes.min": 4 * MIB})


@test
def a_raised_retention_applies_to_entries_without_a_delete_delay():
    with Cluster(1) as c:
        for topic, configs in (("t", {}), ("delayed", {"file_delete_delay_ms": 3600000})):
            c.create(topic, [[1]], **configs)
            delete(c, topic)
        expect_eq(len(reasons(c)), 2, "entries")
        c.weir("configs", "set", "brokers/", "log.trash.retention.ms=7d")

        def is_applied():
            return {i["topic"]: i["expires_in_ms"] > 86400000 for i in items(c)} == {"t": True, "delayed": False}
        wait_for(is_applied, 30, "the new retention")
        restart_all(c)
        expect(is_applied(), "a restart has undone it")


@test
def a_purge_names_every_file_that_still_has_the_records():
    with Cluster(2, conf={"log.journal.bytes": MIB}) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, flush_ack="fsync")
        secret = "0-0" + "." * 20
        wait_for(lambda: write(c, "t", 3, size=20) and sum("journal" in f for f in find_files(c, secret)) == 2, 30,
                 "records in the journals")
        Path(c.log_dir(1, "t"), f"{0:020}.log.corrupt").write_text(secret)

        def expect_named(done, n):
            named = {line.strip() for line in done.stderr.splitlines() if line.startswith("  /")}
            expect(find_files(c, secret) <= named, f"files are not named: {done.stderr}")
            wait_for(lambda: len(find_files(c, secret)) == n, 30, f"{n} files")
        expect_named(trim(c, 1, "--purge"), 5)
        expect_named(trim(c, "latest", "--purge"), 3)
        c.weir("local", "kill", "2")
        done = c.weir("topics", "delete", "t", "--yes", "--purge", check=False)
        expect(done.returncode == PARTLY and "broker 2: purged records of t may remain" in done.stderr, done.stderr)
        restart_all(c)
        wait_for(lambda: items(c), 30, "the replica of broker 2 to be set aside")
        expect_named(c.weir("trash", "purge", "t", "--yes"), 0)


@test
def the_dry_run_of_a_purge_fails_if_the_purge_would():
    with Cluster(2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1)
        write(c, "t", 3)
        commands = (("topics", "trim", "t", "--before", "1", "--dry-run"), ("topics", "delete", "t", "--dry-run"))
        for command in commands:
            c.weir(*command, "--purge")
        c.kill(2)
        c.wait_isr("t", [1])
        for command in commands:
            c.weir(*command)
            done = c.weir(*command, "--purge", check=False)
            expect(done.returncode == PARTLY and "would not be purged on every broker" in done.stderr, done.stderr)
        expect_eq(items(c), [], "the trash after dry runs")


if __name__ == "__main__":
    main()
