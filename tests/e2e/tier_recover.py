#!/usr/bin/python3
"""tier_recover.py - weir quorum recover keeps the remote records, or says that it would not."""
import json
from pathlib import Path

from history import back_up, start
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.tier import Tiered, make_value, read_records, write_records
from recover import is_refused, lose_all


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
            expect_eq((done.returncode, "--trimmed" in done.stdout), (1, True), done.stdout)
            for key in json.loads(done.stdout)["unowned"]:
                Path(c.store_dir, key).unlink()
            c.weir("tier", "verify", topic)
        expect("weir tier verify" in plan, plan)


main()
