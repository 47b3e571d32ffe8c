#!/usr/bin/env python3
"""Deleting, restoring and purging the records of a tiered topic."""
import shutil
from pathlib import Path

from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.mirror_groups import commit, wait_offset
from lib.tier import EARLIEST, Tiered, get_offset, make_value, read_records, write_records

RECORDS = [(n, make_value(n)) for n in range(100)]


def fill(c, topic, **configs):
    """Leaves the local log empty."""
    c.create_tiered(topic, local_retention_ms=1, **configs)
    write_records(c, topic, range(100))
    c.wait_only_remote(topic, 100)


def expect_says(c, command, phrase, succeeds=True):
    done = c.weir(*command.split(), check=False)
    expect((done.returncode == 0) == succeeds and phrase in " ".join(done.stderr.split()), f"{command}: {done}")


def is_stored(c, number):
    return any(make_value(number) in Path(path).read_bytes() for path in c.list_objects(".log"))


@test
def undelete_brings_remote_records_back():
    with Tiered(1) as c:
        fill(c, "t")
        commit(c, "g", "t", 90)
        expect_says(c, "topics delete t --dry-run", "100 records")
        c.weir("topics", "delete", "t", "--yes")
        expect_eq([i["records"] for i in c.json("trash", "list")["items"]], [100], "the records in the trash")
        row = c.json("topics", "undelete", "t", "--as", "u")["items"][0]
        expect_eq((row["start"], row["end"]), (0, 100), "the restored range")
        expect_eq(read_records(c, "u"), RECORDS, "the records")

        logs = Path(c.log_dir(1, "u")).parent
        c.weir("topics", "delete", "u", "--yes")
        entries = wait_for(lambda: list(logs.glob("u-0.*-delete")), 30, "the entry in the trash")
        c.kill(1)
        shutil.rmtree(entries[0])
        c.restart(1)
        expect_says(c, "topics undelete u", "is in the object store, but", succeeds=False)
        c.weir("topics", "undelete", "u", "--as", "t", "--accept-loss")
        write_records(c, "t", [100])
        expect_eq(read_records(c, "t"), [*RECORDS, (100, make_value(100))], "the records without a local log")
        wait_offset(c, "g", "t", 90)


@test
def undelete_refuses_when_the_remote_records_are_gone():
    with Tiered(2) as c:
        fill(c, "t", assignment=[[2]])
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: c.json("trash", "list")["items"][0]["brokers"] == [2], 30, "the entry in the trash")
        c.kill(2)
        c.weir("trash", "purge", "t", "--yes", check=False)
        c.restart(2)
        expect_says(c, "topics undelete t", "below offset 100 are no longer in the object store", succeeds=False)
        expect_says(c, "topics undelete t --accept-loss", "below offset 100")
        expect_eq(get_offset(c, "t", EARLIEST), 100, "the start")


@test
def a_lowered_retention_spares_topics_that_are_already_deleted():
    with Tiered(1) as c:
        fill(c, "t")
        objects = set(c.list_objects(".log"))
        c.weir("topics", "delete", "t", "--yes")
        fill(c, "witness")
        c.weir("configs", "set", "brokers/1", "log.trash.retention.ms=1")
        c.kill(1)
        c.restart(1)
        c.weir("topics", "delete", "witness", "--yes")
        wait_for(lambda: set(c.list_objects(".log")) <= objects, 60, "the objects of a later deletion to go")
        c.weir("topics", "undelete", "t")
        expect_eq(read_records(c, "t"), RECORDS, "the records")


@test
def purges_reach_the_store():
    with Tiered(1) as c:
        fill(c, "t")
        c.weir("topics", "trim", "t", "--before", "30", "--yes")
        expect_says(c, "trash restore t --as back", "weir tier restore --trimmed", succeeds=False)
        expect_says(c, "trash purge t --dry-run", "in the object store")
        expect(is_stored(c, 0), "a trimmed segment went before its time")
        c.weir("trash", "purge", "t", "--yes")
        expect(not is_stored(c, 0), "trash purge left a segment")
        expect_says(c, "topics trim t --before 70 --yes --purge", "a segment that also has later records")
        expect(not is_stored(c, 40), "trim --purge left a segment")
        expect_eq(read_records(c, "t"), RECORDS[70:], "the records that were kept")
        with c.store_outage():
            expect_says(c, "topics delete t --yes --purge --timeout 3s", "have not deleted yet")
        wait_for(lambda: not c.list_objects(".log"), 60, "the segments to go")
        expect_eq(c.json("trash", "list")["items"], [], "the trash")


@test
def changes_of_configs_count_remote_records():
    with Tiered(1) as c:
        fill(c, "t")
        expect_says(c, "configs set topics/t retention.bytes=1 --dry-run", "up to 100 of 100 records")
        expect_says(c, "configs set topics/t remote.storage.enable=false remote.log.delete.on.disable=true",
                    "up to 100 of 100 records")
        write_records(c, "t", range(100, 200))
        wait_for(lambda: get_offset(c, "t", EARLIEST) == 100, 30, "the remote log to close")
        c.create("witness", rf=1, retention_ms=1)
        write_records(c, "witness", [0])
        wait_for(lambda: get_offset(c, "witness", EARLIEST) == 1, 30, "a round of retention")
        expect_eq(len(read_records(c, "t")), 100, "records that local.retention.ms must leave alone")


main()
