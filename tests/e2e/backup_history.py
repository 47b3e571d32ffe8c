#!/usr/bin/env python3
"""backup_history.py - the generations of a backup: none is deleted unasked, and --until takes offsets from the right one."""
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import shape
from lib.clients import producer, values
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.records import SMALL, consume, number_lines, produce, start

CONF = {**SMALL["conf"], "share.coordinator.state.topic.num.partitions": 1}
EPOCH_S = 1_700_000_000


def backup(c, verb, *args, code=0, says=""):
    done = c.weir("backup", verb, f"{c.dir}/backup", *map(str, args), "-o", "json", check=False)
    expect(done.returncode == code and says in done.stderr, f"{verb} {args}: exit code {done.returncode}: {done.stderr}")
    return done.stdout and json.loads(done.stdout)


def list_generations(c):
    return [row["generation"] for row in backup(c, "list")["items"]]


def damage_newest_byte(top):
    log = max(top.glob("data/**/*.log"), key=lambda log: log.stat().st_mtime_ns)
    log.write_bytes(log.read_bytes()[:-1] + b"?")


def set_offset(c, group, offset, *flags):
    c.weir("groups", "reset-offsets", group, "t", "--to", str(offset), "--yes", *flags)


def restore_offsets(c, name, groups, *flags, says=""):
    backup(c, "restore", "t", "--as", name, *flags, says=says)
    return [row["offset"] for row in c.json("groups", "export", *groups)["items"] if row["topic"] == name]


@test
def only_a_policy_and_a_complete_run_delete_generations():
    with Cluster(**SMALL) as c:
        top = Path(c.dir, "backup")
        backup(c, "prune", "--keep", 1, code=7)
        expect(not top.exists(), "prune has created the directory")
        c.create("t", rf=1)
        produce(c, "t", data=b"x\n")
        for _ in range(9):
            backup(c, "create")
        backup(c, "prune")
        plan = backup(c, "prune", "--keep", 2, "--dry-run")
        shape.check(plan, c.weir("reference").stdout.split("## weir backup prune\n")[1].split("`-o json`: `")[1].split("`")[0])
        expect_eq([row["result"] for row in plan["items"]], ["would be deleted"] * 7 + ["kept"] * 2, "the plan")
        (top / "manifest.new").mkdir()
        backup(c, "create", "--keep", 1, code=1, says="cannot write")
        (top / "manifest.new").rmdir()
        backup(c, "create")
        expect_eq(list_generations(c), list(range(1, 11)), "generations without a policy")

        backup(c, "prune", "--keep", 4, says="deleted generation 6 of")
        backup(c, "create", "--keep-monthly", 1, says="(--keep 4 --keep-monthly 1)")
        c.create("half", rf=1, internal_restore="running: test")
        backup(c, "create", "--keep", 2, code=4)
        expect_eq(list_generations(c), [8, 9, 10, 11, 12], "generations after a partial run")
        c.weir("topics", "delete", "half", "--yes")
        backup(c, "create", "--full")
        expect_eq(list_generations(c), [11, 12, 13], "two complete generations, and the partial one")
        next(top.glob("data/13/*/*")).unlink()
        backup(c, "prune", "--keep", 1, code=6, says="lacks records of t-0")
        backup(c, "create", "--keep-all")
        backup(c, "create")
        expect_eq(list_generations(c), [11, 12, 13, 14, 15], "generations after --keep-all")
        backup(c, "prune", "--keep", 1, says="that no generation uses")
        expect_eq([log.parts[-3] for log in top.glob("data/*/*/*")], ["14"], "the remaining data")


@test
def verification_names_the_damaged_generations():
    def verify(code):
        return [g["intact"] for g in backup(c, "verify", "--all", code=code)["generations"]]
    with Cluster(**SMALL) as c:
        c.create("t", rf=1)
        for _ in range(3):
            produce(c, "t", data=b"x\n")
            backup(c, "create")
        expect_eq(backup(c, "verify", "--all")["records"], 3, "records")
        backup(c, "create", "--full")
        expect_eq(verify(0), [True] * 4, "intact generations")
        log = next(Path(c.dir).glob("backup/data/1/*/*"))
        log.write_bytes(log.read_bytes()[:-1] + b"?")
        Path(c.dir, "backup/manifest.1").write_text("damaged")
        expect_eq(verify(1), [False, True, False, True], "intact generations")
        backup(c, "verify")
        backup(c, "prune", "--keep", 1, code=6, says="manifest.1")
        newest = Path(c.dir, "backup/manifest")
        intact = newest.read_bytes()
        newest.write_text("damaged")
        expect_eq(verify(1), [False, True, False], "intact generations before a damaged newest manifest")
        newest.write_bytes(intact)
        Path(c.dir, "backup/manifest.1").unlink()
        log = next(Path(c.dir).glob("backup/data/4/*/*"))
        log.write_bytes(log.read_bytes()[:-1] + b"?")
        backup(c, "prune", "--keep", 1, code=6, says="the newest generation is damaged")


@test
def no_run_deletes_the_last_intact_generation():
    def run(*flags, code=0, says=""):
        produce(c, "t", data=b"x\n")
        done = c.weir("backup", "create", place, *flags, check=False)
        expect(done.returncode == code and says in done.stderr, f"{place} {flags}: exit code {done.returncode}: {done.stderr}")
        return [row["generation"] for row in c.json("backup", "list", place)["items"]]
    with Cluster(**SMALL) as c:
        c.create("t", rf=1)
        for scheme, name in ("", "plain"), ("file://", "bucket"):
            top = Path(c.dir, name)
            top.mkdir()
            place = f"{scheme}{top}"
            for first, flags in (1, ()), (7, ("--full",)):
                run("--keep", "2")
                run(*flags)
                damage_newest_byte(top)
                for last in 2, 3:
                    expect_eq(run(code=4, says="--full"), list(range(first, first + last + 1)), f"{name} {flags}: generations")
                c.weir("backup", "restore", place, "t", "--as", f"{name}{first}", "--generation", str(first))
                c.weir("topics", "delete", f"{name}{first}", "--yes")
                expect_eq(run("--full", says=f"generation {first + 3} is damaged"), list(range(first, first + 5)), "generations after --full")
                expect_eq(run(), [first + 4, first + 5], "generations after the next run")
                c.weir("backup", "verify", place, "--all")


@test
def a_generation_that_lacks_a_topic_does_not_replace_its_last_intact_copy():
    with Cluster(**SMALL) as c:
        c.create("t", rf=1)
        for _ in range(2):
            produce(c, "t", data=b"x\n")
            backup(c, "create", "--keep", 2)
        damage_newest_byte(Path(c.dir, "backup"))
        c.weir("topics", "delete", "t", "--yes")
        c.create("half", rf=1, internal_restore="running: test")
        backup(c, "create", code=4)
        expect_eq([row["partial"] for row in backup(c, "list")["items"]], [False, False, True], "partial generations")
        for flags in ("--dry-run",), ():
            plan = backup(c, "prune", "--keep", 1, *flags, says="generation 2 is damaged")["items"]
            expect_eq([row["rules"] for row in plan], ["fallback", "last", "last"], f"the rules with {flags}")
        c.weir("topics", "delete", "half", "--yes")
        backup(c, "create", "--keep", 2, says="generation 2 is damaged")
        expect_eq(backup(c, "restore", "t", "--generation", 1)["items"][0]["records"], 1, "restored records")
        backup(c, "create")
        expect_eq(list_generations(c), [4, 5], "generations after the damaged one has expired")


@test
def a_run_that_carries_over_a_missing_file_is_not_complete():
    with Cluster(**SMALL) as c:
        for topic in "t", "other":
            c.create(topic, rf=1)
            produce(c, topic, data=b"x\n")
        backup(c, "create")
        next(Path(c.dir).glob("backup/data/1/t-0/*")).unlink()
        done = c.weir("backup", "create", f"{c.dir}/backup", "other", check=False)
        expect(done.returncode == 4 and "lacks records of t-0" in done.stderr and "complete" not in done.stdout, str(done))
        backup(c, "create")
        backup(c, "verify")


@test
def a_restore_to_a_time_names_the_generation_with_deleted_records():
    with Cluster(**SMALL) as c:
        c.create("t", rf=1)
        produce(c, "t", data=b"x\n")
        backup(c, "create")
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        backup(c, "create")
        time = backup(c, "list")["items"][0]["time"]
        backup(c, "restore", "t", "--as", "back", "--until", time, says="--generation 1 has them")
        backup(c, "restore", "t", "--as", "earlier", "--until", "1h", says="--generation 1 has them")


@test
def trimmed_records_of_a_saved_batch_neither_stop_a_restore_nor_reach_its_trash():
    with Cluster(**SMALL) as c:
        c.create("t", rf=1, retention_ms=-1)
        p = producer(c, linger_ms=1000)
        for batch in ((1, 50, 2), (3, 60)):
            for second in batch:
                p.produce("t", b"%d" % second, partition=0, timestamp=(EPOCH_S + second) * 1000)
            p.flush()
        c.weir("topics", "trim", "t", "--before", "2", "--purge", "--yes")
        backup(c, "create")
        backup(c, "restore", "t", "--as", "back", "--until", f"@{(EPOCH_S + 10) * 1000}")
        expect_eq(values(c, "back"), [b"2", b"3"], "the records")
        expect_eq(c.json("trash", "list")["items"], [], "the trash")


@test
def no_group_is_restored_beyond_its_position_at_that_time():
    groups = ("early", "late", "queue")
    with Cluster(1, CONF, NEVER_FENCED) as c:
        c.create("t", rf=1)
        produce(c, "t", "--timestamp", "2020-01-01", data=number_lines(0, 10))
        c.weir("topics", "trim", "t", "--before", "1", "--yes")
        set_offset(c, "early", 3)
        set_offset(c, "queue", 4, "--share")
        backup(c, "create")
        time = backup(c, "list")["items"][0]["time"]
        for group in groups:
            set_offset(c, group, 9)
        for name, flags in ("shared", ()), ("copied", ("--full",)):
            backup(c, "create", "t", *flags)
            expect_eq(restore_offsets(c, name, groups, "--until", time, says="(generation 1)"), [3, 1, 4], f"offsets with {name} files")
        expect_eq(restore_offsets(c, "before", groups, "--until", "2021-01-01", says="3 of 3"), [1, 1, 1], "offsets before any backup")
        c.weir("groups", "delete", "queue", "--yes")
        expect_eq(restore_offsets(c, "whole", groups), [9, 9, 9], "offsets without --until")
        expect_eq(consume(c, "whole", "--share", "-g", "queue", "-f", "-n", 1), b"9\n", "the share group's next record")

        c.weir("topics", "delete", "t", "--yes")
        with start(c, "consume", "whole", "-g", "late", "-f") as member:
            wait_for(lambda: c.json("groups", "members", "late")["items"], 60, "the member")
            backup(c, "restore", "t", "--until", "1h", code=4, says="has members")
            member.terminate()
            wait_for(lambda: not c.json("groups", "members", "late")["items"], 60, "the member to leave")
        backup(c, "restore", "t", "--until", "2h", code=6)
        backup(c, "restore", "t", "--until", "1h", says="as in the interrupted restore")


@test
def a_share_group_that_cannot_be_restored_makes_the_restore_partial():
    with Cluster(1, CONF, NEVER_FENCED) as c:
        c.create("t", rf=1)
        c.create("other", rf=1)
        produce(c, "t", data=number_lines(0, 10))
        set_offset(c, "queue", 4, "--share")
        backup(c, "create", "t")
        c.weir("groups", "delete", "queue", "--yes")
        c.weir("groups", "reset-offsets", "queue", "other", "--to", "0", "--yes")    # a consumer group takes the name
        backup(c, "restore", "t", "--as", "back", code=4, says="share group queue is not restored")
        c.weir("groups", "delete", "queue", "--yes")
        expect_eq(restore_offsets(c, "back", ["queue"]), [4], "the offset after a second run")


@test
def offsets_of_a_truncated_log_are_not_used():
    with Cluster(2, CONF) as c:
        c.create("t", [[1, 2]])
        produce(c, "t", "--timestamp", "2020-01-01", data=b"both\n")
        set_offset(c, "g", 1)
        for topic in "t", "__consumer_offsets":
            c.weir("configs", "set", f"topics/{topic}", "min.insync.replicas=1", "unclean.leader.election.enable=true")
        c.kill(2)
        for topic in "t", "__consumer_offsets":
            c.wait_isr(topic, [1])
        produce(c, "t", data=number_lines(0, 3))
        set_offset(c, "g", 4)
        backup(c, "create")
        c.kill(1)
        c.restart(2)
        for topic in "t", "__consumer_offsets":
            c.wait_leader(topic, other_than=1, seconds=60)
        produce(c, "t", "--timestamp", "2020-01-01", data=number_lines(10, 15))
        set_offset(c, "g", 6)
        backup(c, "create")
        expect_eq(restore_offsets(c, "copy", ["g"], "--until", backup(c, "list")["items"][0]["time"]), [0], "the offset")


if __name__ == "__main__":
    main()
