#!/usr/bin/env python3
"""tier_upload.py - what leaders write to a directory store, and when they delete it."""
import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from history import back_up, start
from lib.clients import producer
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.tier import EARLIEST, LATEST_TIERED, Tiered, get_offset, make_value, read_records, write_records
from recover import data

SHORT_TRASH = {"log.trash.retention.ms": 500, "remote.log.abandoned.upload.ms": 500}


def join_files(paths):
    return b"".join(Path(path).read_bytes() for path in paths)


def list_segments(c, broker, topic):
    return sorted(Path(c.log_dir(broker, topic)).glob("*.log"))


def expect_records(c, topic, numbers, size=1000):
    expect(read_records(c, topic) == [(n, make_value(n, size)) for n in numbers], f"{topic} is not {numbers}")


def wait_start(c, topic, offset):
    wait_for(lambda: get_offset(c, topic, EARLIEST) >= offset, 30, f"{topic} to start at {offset}")
    return get_offset(c, topic, EARLIEST)


def wait_log(c, text):
    wait_for(lambda: text in c.log_text(1), 30, f"the broker to log '{text}'")


@test
def successive_leaders_store_each_byte_once():
    with Tiered(conf=SHORT_TRASH) as c:
        c.create_tiered("t", local_retention_bytes=None, flush_ack="fsync")
        write_records(c, "t", range(300))
        first = c.wait_leader("t")
        c.kill(first)
        second = c.wait_leader("t", other_than=first)
        write_records(c, "t", range(300, 400))
        c.wait_uploaded("t", 400)

        def is_same():
            try:
                return join_files(c.list_objects(".log")) == join_files(list_segments(c, second, "t"))
            except FileNotFoundError:    # an abandoned upload was deleted meanwhile
                return False
        wait_for(is_same, 30, "the store to equal the log")
        c.create_tiered("many", partitions=12, rf=1)
        wait_for(lambda: len({os.path.dirname(o) for o in c.list_objects()}) == 13, 30, "an index of each partition")
        for topic in ("t", "many"):
            c.weir("topics", "delete", topic, "--yes")
        wait_for(lambda: not c.list_objects(), 30, "the objects of the deleted topics to go")


@test
def an_open_transaction_holds_uploads_back():
    with Tiered(1) as c:
        c.create_tiered("t")
        write_records(c, "t", range(5))
        p = producer(c, transactional_id="x")
        p.init_transactions(30)
        p.begin_transaction()
        p.produce("t", b"aborted", partition=0)
        p.flush(30)
        write_records(c, "t", range(6, 100))
        c.wait_uploaded("t", 5)
        expect_eq(get_offset(c, "t", LATEST_TIERED), 4, "the last uploaded offset")
        p.abort_transaction(30)
        c.wait_only_remote("t", 50)
        expect_records(c, "t", [n for n in range(100) if n != 5])


@test
def retention_and_trims_go_on_during_an_outage():
    with Tiered(1, SHORT_TRASH) as c:
        c.create_tiered("t", retention_bytes=100000, local_retention_bytes=None)
        write_records(c, "t", range(90))
        c.wait_uploaded("t", 90)
        expect_eq(get_offset(c, "t", EARLIEST), 0, "the start, with every record in both tiers")
        old = set(c.list_objects())
        with c.store_outage():
            write_records(c, "t", range(90, 400))
            expect(wait_start(c, "t", 280) <= 304, "retained records were deleted")
            c.weir("topics", "trim", "t", "--before", "350", "--yes")
        c.wait_uploaded("t", 400)
        wait_for(lambda: old.isdisjoint(c.list_objects()), 30, "the expired objects to go")
        c.weir("configs", "set", "topics/t", "local.retention.bytes=1", "--yes")
        c.wait_only_remote("t", 370)
        expect_records(c, "t", range(350, 400))
        c.weir("configs", "set", "topics/t", "retention.ms=1", "--yes")
        wait_for(lambda: len(c.list_objects()) == 1, 30, "only a checkpoint to be left")


@test
def copying_pauses_and_tiering_goes_off_and_on():
    with Tiered(1, SHORT_TRASH) as c:
        for topic in ("t", "other"):
            c.create_tiered(topic, local_retention_bytes=None)
        write_records(c, "t", range(50))
        c.wait_uploaded("t", 50)
        old = set(c.list_objects(".log"))
        c.weir("configs", "set", "topics/t", "remote.log.copy.disable=true")
        write_records(c, "t", range(50, 100))
        write_records(c, "other", range(100))
        c.wait_uploaded("other", 100)
        expect_eq(get_offset(c, "t", LATEST_TIERED), 49, "the last uploaded offset")
        c.weir("configs", "set", "topics/t", "remote.storage.enable=false", "remote.log.delete.on.disable=true", "--yes")
        wait_for(lambda: old.isdisjoint(c.list_objects()), 30, "the objects to go")
        c.weir("configs", "set", "topics/t", "remote.storage.enable=true", "remote.log.copy.disable=false",
               "local.retention.bytes=1", "--yes")
        c.wait_only_remote("t", 70)
        expect_records(c, "t", range(100))


@test
def a_damaged_segment_is_not_uploaded():
    with Tiered(1) as c:
        c.create("t", rf=1, segment_bytes=6 << 20, remote_copy_interval_ms=200)
        write_records(c, "t", range(30), size=500000)
        c.restart(1)    # its files are closed, so the lookups need a job
        first, second, third = list_segments(c, 1, "t")
        with open(second, "r+b") as f:
            f.seek(300000)
            f.write(b"damage")
        c.weir("configs", "set", "topics/t", "remote.storage.enable=true")
        wait_log(c, "is damaged or unreadable")
        expect(join_files(c.list_objects(".log")) == first.read_bytes(), "the store is not the intact segment")
        wait_log(c, "no replica has an intact copy")
        wait_for(lambda: "has damaged" in c.weir("cluster", "check", check=False).stdout, 30, "health to report the damage")
        c.weir("topics", "trim", "t", "--before", str(int(third.stem)), "--yes")
        c.wait_uploaded("t", 30)
        wait_for(lambda: not second.exists(), 30, "the damaged segment to go")
        expect("segment was repaired" not in c.log_text(1), "a segment without an intact copy counts as repaired")
        wait_for(lambda: "has damaged" not in c.weir("cluster", "check", check=False).stdout, 30, "health to see the trim")
        expect("has repaired" not in c.weir("cluster", "check", check=False).stdout, "health counts a repair")


@test
def an_upload_to_an_unmounted_share_does_not_count():
    with Tiered(1, {"remote.log.manager.task.interval.ms": 300}) as c:
        c.create_tiered("t")
        write_records(c, "t", range(5))
        c.wait_uploaded("t", 5)
        with c.store_outage():
            os.mkdir(c.store_dir)
            write_records(c, "t", range(5, 100))
            wait_log(c, "is not the cluster's store")
            expect_eq(get_offset(c, "t", LATEST_TIERED), 4, "the last uploaded offset")
            shutil.rmtree(c.store_dir)
        c.wait_only_remote("t", 70)
        expect_records(c, "t", range(100))


@test
def recovered_metadata_deletes_no_object():
    with Tiered(1) as c:
        c.create_tiered("t", file_delete_delay_ms=0)
        write_records(c, "t", range(50))
        c.wait_uploaded("t", 50)
        c.kill(101)
        back_up(c, 101)
        c.restart(101)
        write_records(c, "t", range(50, 200))
        c.wait_uploaded("t", 200)
        c.wait_only_remote("t", 150)
        objects = set(c.list_objects(".log"))
        c.kill(101)
        shutil.rmtree(data(c, 101))
        shutil.copytree(f"{c.dir}/backup-101", data(c, 101))
        c.weir("quorum", "recover", data(c, 101), "--accept-loss", "--yes")
        start(c, 101)
        wait_log(c, "no object is deleted")
        get_offset(c, "t", EARLIEST)    # waits for a leader
        c.weir("topics", "trim", "t", "--before", "200", "--yes")
        for n in range(200, 206):    # each takes a copy interval, so the garbage becomes due
            write_records(c, "t", [n])
            c.wait_uploaded("t", n + 1)
        expect(objects <= set(c.list_objects()), "objects were deleted")
        c.weir("configs", "set", "brokers/1", "log.trash.retention.ms=1")
        wait_for(lambda: min(objects) not in c.list_objects(), 30, "the trimmed objects to go")


if __name__ == "__main__":
    main()
