#!/usr/bin/env python3
"""tier_recover.py - weir quorum recover keeps the remote records, or says that it would not."""
import json
from pathlib import Path

from history import back_up, start
from lib import mirror
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.tier import EARLIEST, LATEST, Tiered, get_offset, make_value, read_records, write_records
from recover import data, is_refused, lose_all
from tier_control import wait_finding
from tier_mirror import start_tiered_copy


def offload(c, topic, first, end):
    write_records(c, topic, range(first, end))
    c.wait_uploaded(topic, end)
    c.wait_only_remote(topic, end - 30)


def expect_records(c, topic, n):
    got = read_records(c, topic)
    expect(got == [(i, make_value(i)) for i in range(n)], f"the {len(got)} records of {topic} are not the {n} written")


def save_metadata(c):
    c.weir("metadata", "snapshot", "save", f"{c.dir}/saved")
    return "--saved", f"{c.dir}/saved"


@test
def a_saved_file_keeps_the_remote_log():
    with Tiered(1) as c:
        c.create_tiered("t")
        offload(c, "t", 0, 100)
        saved = save_metadata(c)
        c.weir(*lose_all(c), "--yes", *saved)
        start(c, 101)
        offload(c, "t", 100, 200)
        expect_records(c, "t", 200)
        c.weir("tier", "verify")


@test
def forgetting_uploads_needs_consent():
    with Tiered(1) as c:
        c.create_tiered("orders")
        offload(c, "orders", 0, 50)
        saved = save_metadata(c)
        c.kill(101)
        back_up(c, 101)
        c.restart(101)
        offload(c, "orders", 50, 150)
        recover = [*lose_all(c), "--yes"]
        is_refused(c, "for orders", *recover, *saved)
        is_refused(c, "for orders", "quorum", "recover", f"{c.dir}/backup-101", "--yes")
        c.weir(*recover, "--from-brokers")
        start(c, 101)
        offload(c, "orders", 150, 200)
        expect_records(c, "orders", 200)


@test
def forgotten_uploads_are_reported_and_stay_restorable():
    """The recovered metadata has an empty remote log for one topic, and none for the other."""
    topics = ("empty", "absent")

    def enable_tiering():
        c.weir("configs", "set", "topics/absent", "remote.storage.enable=true", "--timeout", "60s")

    with Tiered(1) as c:
        c.create_tiered("empty")
        c.create_tiered("absent", remote_storage_enable=None)
        wait_for(c.list_objects, 30, "a checkpoint")
        saved = save_metadata(c)
        enable_tiering()
        for topic in topics:
            offload(c, topic, 0, 300)
        plan = c.weir(*lose_all(c), "--yes", *saved, "--accept-loss").stdout
        start(c, 101)
        enable_tiering()
        for topic in topics:
            offload(c, topic, 300, 350)
            c.weir("tier", "restore", topic, "--trimmed", "--as", f"{topic}-copy")
            expect_records(c, f"{topic}-copy", 350)
            done = c.weir("tier", "verify", topic, "-o", "json", check=False)
            expect_eq((done.returncode, "--unowned" in done.stdout), (1, True), done.stdout)
            for key in json.loads(done.stdout)["unowned"]:
                Path(c.store_dir, key).unlink()
            c.weir("tier", "verify", topic)
        expect("weir tier verify" in plan, plan)


def recover_with_loss(c, saved):
    c.weir(*lose_all(c), "--yes", *saved, "--accept-loss")
    start(c, 101)
    wait_for(lambda: "no object is deleted" in c.log_text(1), 30, "the broker to get the recovered metadata")


@test
def a_forgotten_deletion_or_undelete_loses_no_upload():
    with Tiered(1) as c:
        for topic in ("deleted", "undeleted"):
            c.create_tiered(topic)
            offload(c, topic, 0, 50)
        c.weir("topics", "delete", "undeleted", "--yes")
        saved = save_metadata(c)
        wait_for(lambda: c.json("trash", "list")["items"][0]["brokers"], 30, "the entry in the trash")
        c.weir("topics", "undelete", "undeleted")
        for topic in ("deleted", "undeleted"):
            offload(c, topic, 50, 150)
        c.weir("topics", "delete", "deleted", "--yes")
        recover_with_loss(c, saved)
        c.weir("configs", "set", "brokers/1", "log.trash.retention.ms=1")
        before = set(c.list_objects(".log"))
        c.create_tiered("witness")
        offload(c, "witness", 0, 50)
        c.weir("topics", "delete", "witness", "--yes")
        wait_for(lambda: set(c.list_objects(".log")) <= before, 30, "the trash's time to pass")
        for topic in ("deleted", "undeleted"):
            c.weir("tier", "restore", topic, "--unowned", "--as", f"{topic}-copy")
            expect_records(c, f"{topic}-copy", 150)
        c.weir("topics", "undelete", "undeleted", "--accept-loss")
        expect_eq(get_offset(c, "undeleted", LATEST), 150, "the end, from the stray replica")


@test
def a_forgotten_trim_skips_no_record():
    with Tiered(1) as c:
        c.create_tiered("t")
        offload(c, "t", 0, 50)
        saved = save_metadata(c)
        offload(c, "t", 50, 200)
        c.weir("topics", "trim", "t", "--before", "70", "--yes")
        recover_with_loss(c, saved)
        wait_finding(c, "t-0 lacks offsets 50 to")
        expect_eq(get_offset(c, "t", EARLIEST), 0, "the start")


@test
def a_restore_of_unowned_segments_hides_no_loss():
    with Tiered(1) as c:
        saved = save_metadata(c)
        c.create_tiered("t")
        offload(c, "t", 0, 100)
        logs = [Path(path) for path in c.list_objects(".log")]
        c.weir(*lose_all(c), "--yes", *saved, "--accept-loss")
        start(c, 101)
        wait_for(lambda: list(Path(data(c, 1)).glob("t-0.*-stray")), 30, "the broker to give the topic up")
        wait_for(lambda: c.weir("topics", "create", "probe", "-r", "1", check=False).returncode == 0, 30, "an active broker")
        c.create_tiered("t")    # of the same name, without unowned segments
        offload(c, "t", 0, 50)
        restore = ("tier", "restore", "t", "--unowned", "--as", "copy")
        for path in (logs[0].with_suffix(".index"), logs[-1].with_suffix(".index"), logs[-1]):
            path.rename(f"{c.dir}/away")
            is_refused(c, path.name, *restore)
            Path(c.dir, "away").rename(path)
        c.weir(*restore)
        expect_records(c, "copy", 100)
        expect_eq([i["reason"] for i in c.json("trash", "list", "t")["items"]], ["stray"], "the trash after local retention")


def forget_a_switch_off(c, source):
    write_records(source, "t", range(50))
    c.wait_uploaded("t", 50)
    saved = save_metadata(c)
    c.weir("configs", "set", "brokers/", "log.trash.retention.ms=0", "--yes")
    c.weir("configs", "set", "topics/t", "remote.storage.enable=false", "remote.log.delete.on.disable=true", "--yes")
    wait_for(lambda: not c.list_objects(".log"), 30, "the objects to go")
    write_records(source, "t", range(50, 300))
    wait_for(lambda: get_offset(c, "t", LATEST) == 300, 30, "all records")
    recover_with_loss(c, saved)
    c.wait_only_remote("t", 50)
    c.weir("trash", "restore", "t", "--as", "back")
    expect_eq(read_records(c, "back")[:50], [(i, make_value(i)) for i in range(50)], "the records without an object")


@test
def a_forgotten_switch_off_keeps_local_records_in_the_trash():
    with Tiered(1) as c:
        c.create_tiered("t", local_retention_bytes=100000)
        forget_a_switch_off(c, c)


@test
def a_forgotten_switch_off_keeps_a_mirrors_local_records_in_the_trash():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as c:
        source.create("t", rf=1)
        start_tiered_copy(c, source)
        c.weir("configs", "set", "topics/t", "local.retention.bytes=100000")
        forget_a_switch_off(c, source)


@test
def a_copy_with_forgotten_uploads_stops_and_is_copied_again():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as c:
        source.create("t", rf=1)
        start_tiered_copy(c, source)
        write_records(source, "t", range(50))
        c.wait_uploaded("t", 50)
        saved = save_metadata(c)
        for end in (100, 150):
            write_records(source, "t", range(end - 50, end))
            c.wait_uploaded("t", end)
        c.wait_only_remote("t", 80)
        recover_with_loss(c, saved)
        c.weir("mirror", "alter", "m", "--source-config", "/dev/null")
        c.weir("mirror", "resume", "m")
        reason = mirror.wait_partition_state(c, "t", "diverged")["reason"]
        expect("lacks offsets 50 to" in reason, reason)
        is_refused(c, "lacks offsets 50 to", "mirror", "promote", "m", "--wait", "5s")
        c.weir("mirror", "resume", "m", "--yes")
        mirror.promote(c)
        expect_records(c, "t", 150)


main()
