#!/usr/bin/env python3
"""dry_runs.py - a dry run is refused if the change would be."""
from pathlib import Path

from lib.clients import producer, send_ok
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from login import Guarded

DENIED = 5
AUTHORIZER = "authorizer.class.name=weir\nsuper.users=User:ANONYMOUS\n"
CONF = {"offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1, "auto.leader.rebalance.enable": "false"}


def add_viewer(c):
    """Returns the flags of a user that may describe everything, and change nothing."""
    c.add("viewer", "a long password")
    path = Path(c.dir, "viewer.properties")
    path.write_text("security.protocol=SASL_PLAINTEXT\nsasl.username=viewer\nsasl.password=a long password\n")
    path.chmod(0o600)
    for resource in ("cluster", "topics/*", "groups/*"):
        c.weir("acls", "allow", "viewer", "describe,describe-configs", resource)
    c.weir("acls", "allow", "viewer", "describe", "transactions/*")
    return "-b", c.outside, "--command-config", str(path)


def expect_denied_until(c, login, commands, *grants):
    """Every grant is needed, and only the dry runs are made once they are allowed."""
    for grant in grants:
        for command, confirms in commands:
            dry = c.weir(*command.split(), "--dry-run", *login, check=False)
            real = c.weir(*command.split(), *(["--yes"] if confirms else []), *login, check=False)
            expect_eq((dry.returncode, real.returncode), (DENIED, DENIED), f"{command}: {dry.stderr}{real.stderr}")
            expect(dry.stdout and "weir acls allow" in dry.stderr, f"the plan and the way out of {command}: {dry.stderr}")
        c.weir("acls", "allow", "viewer", *grant.split())
    for command, _ in commands:
        done = c.weir(*command.split(), "--dry-run", *login)
        expect("permissions" not in done.stderr, f"{command}: {done.stderr}")
    for grant in grants:
        c.weir("acls", "remove", "viewer", *grant.split(), "--yes")


@test
def changes_of_the_cluster_need_their_permission():
    with Guarded(AUTHORIZER, brokers=3, conf=CONF) as c:
        login = add_viewer(c)
        c.create("t", [[1, 2]], min_insync_replicas=1)
        c.weir("leaders", "elect", "t-0", "--to", "2")
        c.weir("replicas", "reassign", "--topics", "t", "--to", "1,2")
        c.create("u", [[1, 2]], min_insync_replicas=1)
        c.restart(1)
        c.wait_isr("u", [1, 2])
        c.wait_isr("t", [1, 2])
        commands = ["leaders elect u-0", "leaders elect u-0 --to 1", "leaders balance", "leaders move --from 2",
                    "replicas reassign --topics t --to 2,3", "replicas set-factor t 3", "replicas rebalance",
                    "brokers drain 1", "brokers fence 3"]
        expect_denied_until(c, login, [(command, False) for command in commands], "alter cluster")

        c.create("moving", [[2]])
        p = producer(c)
        for _ in range(8):
            send_ok(p, "moving", bytes(500000))
        c.weir("replicas", "reassign", "--topics", "moving", "--to", "3", "--throttle", "1KB/s", "--no-wait")
        c.kill(1)
        unregister = "brokers unregister 1 --keep-replicas"
        wait_for(lambda: not c.weir(*unregister.split(), "--dry-run", check=False).returncode, 30, "the fencing")
        expect_denied_until(c, login, [("replicas cancel", False), (unregister, True)], "alter cluster")


@test
def deletions_that_the_controller_refuses_are_predicted():
    def expect_refused(c, topic, reason):
        for flag in ("--dry-run", "--yes"):
            done = c.weir("topics", "delete", topic, flag, check=False)
            expect(done.returncode == 1 and reason in done.stderr, f"{topic} {flag}: {done.stdout}{done.stderr}")

    with Cluster(brokers=1, controller_conf={"delete.topic.enable": "false"}) as c:
        c.create("t", rf=1)
        expect_refused(c, "t", "delete.topic.enable")
    with Cluster(brokers=1, conf=CONF) as c:
        c.create("t", rf=1)
        wait_for(lambda: not c.weir("groups", "reset-offsets", "g", "t", "--to", "0", "--yes", check=False).returncode,
                 60, "the coordinator")
        expect_refused(c, "__consumer_offsets", "--force")
        c.weir("topics", "delete", "t", "__consumer_offsets", "--force", "--dry-run")
        c.weir("topics", "describe", "t", "__consumer_offsets")


@test
def changes_of_records_and_offsets_need_their_permissions():
    with Guarded(AUTHORIZER, conf=CONF) as c:
        login = add_viewer(c)
        for topic in ("t", "gone"):
            c.create(topic, rf=1)
            send_ok(producer(c), topic, b"record")
        c.weir("topics", "delete", "gone", "--yes")
        wait_for(lambda: c.json("trash", "list")["items"], 30, "the topic to be in the trash")
        offsets = Path(c.dir, "offsets.csv")
        offsets.write_text("group,topic,partition,offset\ng,t,0,0\n")
        wait_for(lambda: not c.weir("groups", "import", str(offsets), "--yes", check=False).returncode, 60, "the coordinator")

        deletions = [("topics delete t", True), ("trash purge gone", True)]
        expect_denied_until(c, login, deletions, "all cluster")
        expect_denied_until(c, login, [*deletions, ("topics trim t --before latest", True)], "delete topics/*")
        commits = [("groups reset-offsets g t --to latest", True), (f"groups import {offsets}", True)]
        expect_denied_until(c, login, commits, "read groups/g", "read topics/t")
        expect_denied_until(c, login, commits, "read topics/t", "read groups/g")
        c.weir("acls", "allow", "viewer", "delete", "groups/g")
        for flag in ("--dry-run", "--yes"):
            done = c.weir("groups", "delete-offsets", "g", "t", flag, *login, check=False)
            expect_eq(done.returncode, DENIED, f"delete-offsets without Read on the topic: {done.stderr}")


@test
def no_restore_fills_an_internal_topic_with_other_records():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", b"record")
        backup = str(Path(c.dir, "backup"))
        c.weir("backup", "create", backup)
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: c.json("trash", "list")["items"], 30, "the topic to be in the trash")
        for restore in (("backup", "restore", backup, "t"), ("trash", "restore", "t")):
            for flags in (("--as", "__transaction_state"), ("--as", "__share_group_state", "--dry-run")):
                done = c.weir(*restore, *flags, check=False)
                expect(done.returncode == 2 and "internal topic" in done.stderr, f"{restore} {flags}: {done.stderr}")
        expect_eq(c.weir("topics", "describe", "__transaction_state", check=False).returncode, 7,
                  "the exit code for a missing topic")


if __name__ == "__main__":
    main()
