#!/usr/bin/env python3
"""tier_commands.py - commands that are older than tiered storage, on topics with remote records."""
import json
import subprocess
from pathlib import Path

from backup import Stepped
from lib.cluster import WEIR, expect, expect_eq, main, test, wait_for
from lib.mirror_groups import commit
from lib.tier import LATEST, Tiered, get_offset, make_value, read_records, write_records
from tier_control import wait_finding

UNREACHABLE, PARTLY, UNSAFE, MISSING = 3, 4, 6, 7
READING_VERBS = {"list", "describe", "status", "show", "dump", "ls", "usage", "health", "check", "events", "doctor"}


def fill(c, topic, partitions=1):
    c.create_tiered(topic, partitions=partitions)
    for p in range(partitions):
        write_records(c, topic, range(100), p)
        c.wait_uploaded(topic, 100, p)
        c.wait_only_remote(topic, 80, p)


def expect_result(c, command, code, phrase):
    done = c.weir(*command.split(), check=False)
    expect(done.returncode == code and phrase in " ".join((done.stdout + done.stderr).split()), f"{command}: {done}")


def list_reading_commands():
    reference = subprocess.check_output([WEIR, "reference"], text=True)
    commands = [line.split()[2:] for line in reference.splitlines() if line.startswith("## weir ")]
    return [words for words in commands if words[-1] in READING_VERBS and words[0] not in ("node", "local", "profile")]


@test
def metadata_with_remote_logs_is_printed():
    with Tiered(1) as c:
        fill(c, "t")
        c.weir("topics", "trim", "t", "--before", "30", "--yes")
        commands = list_reading_commands()
        expect(["metadata", "log", "dump"] in commands, commands)
        for words in commands:
            for form in ("table", "json"):
                done = c.weir(*words, "-o", form, check=False)
                expect(done.returncode >= 0, f"{words} crashed: {done.stderr}")
        lines = map(json.loads, c.weir("metadata", "log", "dump", "-o", "jsonl").stdout.splitlines())
        records = [line["record"] for line in lines if line["type"] == "remote_log"]
        expect_eq([i for r in records for i in r["segment_ids"]], [Path(p).stem for p in c.list_objects(".log")], "the ids")
        expect_eq(records[0]["trash_ms"], -1, "a signed field")
        expect_result(c, "metadata cat topics/t/0", 0, "remote_start 30")
        expect_result(c, f"partitions verify t --dir {c.dir}", 0, "weir tier verify")
        expect_result(c, f"debug bundle {c.dir}/bundle", 0, "tier.json")


@test
def a_state_before_the_metadata_log_is_refused():
    with Tiered(1, controller_conf={"metadata.log.max.record.bytes.between.snapshots": 65536}) as c:
        c.create("t", rf=1)
        for i in range(30):
            c.weir("configs", "set", "topics/t", "leader.replication.throttled.replicas=" + ",".join([f"0:{i % 10}"] * 7000))
        wait_for(lambda: c.weir("metadata", "ls", "--at", "1", check=False).returncode == MISSING, 30, "the log to roll")
        c.create("later", rf=1)    # the log is not empty
        expect_result(c, "metadata diff 1", MISSING, "the log starts at")


@test
def without_a_controller_the_store_is_unknown_and_not_empty():
    with Tiered(1) as c:
        for topic in ("kept", "gone"):
            fill(c, topic)
        c.weir("topics", "trim", "kept", "--before", "30", "--yes")
        c.weir("topics", "delete", "gone", "--yes")
        c.kill(101)
        expect_result(c, "tier status", UNREACHABLE, "--store")
        for command in ("trash list", "trash purge gone --yes", "trash purge kept --yes"):
            expect_result(c, command, PARTLY, "neither listed nor purged")
        c.restart(101)
        wait_for(lambda: c.weir("trash", "purge", "gone", "--yes", check=False).returncode == 0, 30, "the purge")
        expect_result(c, "topics undelete gone --accept-loss", MISSING, "gone")


@test
def a_purge_by_id_spares_other_partitions():
    with Tiered(1) as c:
        fill(c, "t", partitions=2)
        c.weir("configs", "set", "topics/t", "local.retention.bytes=-2")
        write_records(c, "t", range(100, 150))
        c.weir("topics", "trim", "t-1", "--before", "50", "--yes")
        c.weir("topics", "trim", "t-0", "--before", "150", "--yes")
        [item] = wait_for(lambda: c.json("trash", "list")["items"], 30, "the entry in the trash")
        expect_result(c, f"trash purge {item['id']} --yes", UNSAFE, "t-1")
        expect_result(c, "trash purge t --dry-run", 0, "trimmed segments")
        c.weir("tier", "restore", "t", "--trimmed", "--as", "u")
        expect_eq(len(read_records(c, "u", 1)), 100, "the other partition's records")


@test
def failed_lookups_by_time_name_their_cause():
    with Tiered(1) as c:
        fill(c, "t")
        commit(c, "g", "t", 90)
        with c.store_outage():
            for command in ("partitions offsets t --time 2d", "topics trim t --before 2d --dry-run",
                            "groups reset-offsets g t --to 2d --dry-run"):
                done = c.weir(*command.split(), check=False)
                expect(done.returncode and "KAFKA_STORAGE_ERROR" in done.stdout + done.stderr, done)


@test
def a_default_of_compaction_reaches_no_restored_topic():
    with Tiered(1) as c:
        fill(c, "t")
        c.weir("configs", "set", "brokers/", "log.cleanup.policy=compact")
        wait_finding(c, "t-0 is tiered, so it ignores the compaction")
        c.weir("backup", "create", f"{c.dir}/backup", "t")
        c.weir("backup", "restore", f"{c.dir}/backup", "t", "--as", "restored")
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: c.json("trash", "list", "t")["items"][0]["brokers"], 30, "the entry in the trash")
        c.weir("topics", "undelete", "t")
        for topic in ("restored", "t"):
            write_records(c, topic, [100])    # a compacted topic would refuse a record without a key
            c.wait_uploaded(topic, 101)
            expect(read_records(c, topic) == [(n, make_value(n)) for n in range(101)], f"the records of {topic}")


@test
def an_interrupted_restore_resumes_after_local_retention():
    with Tiered(1) as c:
        c.create_tiered("t", local_retention_ms=1, internal_segment_bytes=None)
        for n in range(8):
            write_records(c, "t", [n], size=900000)
        c.weir("backup", "create", f"{c.dir}/backup", "t")
        restore = ("restore", f"{c.dir}/backup", "t", "--as", "back")
        with Stepped(c, "WeirAppend", 3, *restore):
            pass
        end = get_offset(c, "back", LATEST)
        expect(0 < end < 8, f"the killed restore has written {end} records")
        c.wait_uploaded("back", end)
        c.create_tiered("witness", local_retention_ms=1)
        write_records(c, "witness", [0])
        c.wait_only_remote("witness", 1)
        c.weir("backup", *restore)
        expect(read_records(c, "back") == [(n, make_value(n, 900000)) for n in range(8)], "the restored records differ")


main()
