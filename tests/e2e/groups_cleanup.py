#!/usr/bin/env python3
"""groups_cleanup.py - `weir groups delete-offsets` and `remove-member`; many groups on few connections."""
import os
import subprocess
import sys
import uuid

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.secure import Secure

SESSION_MS = 1800000    # no member expires during a test
CONF = {"offsets.topic.num.partitions": 2, "group.initial.rebalance.delay.ms": 0, "group.max.session.timeout.ms": SESSION_MS,
        "group.consumer.max.session.timeout.ms": SESSION_MS, "group.consumer.session.timeout.ms": SESSION_MS}
READS_A = b"\0\0" + b"\0\0\0\1" + b"\0\1a"    # the start of a consumer's subscription and of its assignment
NO_USER_DATA = b"\xff" * 4


def import_offsets(c, rows):
    path = os.path.join(c.dir, "offsets.csv")
    with open(path, "w") as f:
        f.write("group,topic,partition,offset\n" + "".join(f"{g},{t},{p},0\n" for g, t, p in rows))
    wait_for(lambda: c.weir("groups", "import", path, "--yes", check=False).returncode == 0, 60, "the coordinator")
    return path


def list_offsets(c, group):
    return [(r["topic"], r["partition"]) for r in c.json("groups", "export", group)["items"]]


def join_classic(c, group, instance):
    """A member that reads topic a, and then hangs."""
    fields = {"group_id": group, "group_instance_id": instance}
    join = {"session_timeout_ms": SESSION_MS, "rebalance_timeout_ms": SESSION_MS, "protocol_type": "consumer",
            "protocols": [{"name": "range", "metadata": READS_A + NO_USER_DATA}], **fields}
    got = call(c, "JoinGroup", 5, member_id="", **join)
    if got["error_code"]:    # MEMBER_ID_REQUIRED
        got = call(c, "JoinGroup", 5, member_id=got["member_id"], **join)
    expect_eq(got["error_code"], 0, "JoinGroup")
    assignment = {"member_id": got["member_id"], "assignment": READS_A + b"\0\0\0\1\0\0\0\0" + NO_USER_DATA}
    expect_eq(call(c, "SyncGroup", 3, generation_id=got["generation_id"], member_id=got["member_id"],
                   assignments=[assignment], **fields)["error_code"], 0, "SyncGroup")
    return got["member_id"]


def send_heartbeat(c, group, member, epoch, **fields):
    return call(c, "ConsumerGroupHeartbeat", 1, group_id=group, member_id=member, member_epoch=epoch, **fields)


def join_consumer(c, group, instance):
    member = str(uuid.uuid4())
    got = send_heartbeat(c, group, member, 0, instance_id=instance, rebalance_timeout_ms=SESSION_MS,
                         subscribed_topic_names=["a"], topic_partitions=[])
    expect_eq(got["error_code"], 0, "ConsumerGroupHeartbeat")
    return member


def list_members(c, group):
    return {m["member"]: m["partitions"] for m in c.json("groups", "members", group)["items"]}


def expect_exit(c, code, *args):
    done = c.weir("groups", *args, check=False)
    expect_eq(done.returncode, code, f"exit code of {args} ({done.stdout}{done.stderr})")
    return done.stdout + done.stderr


@test
def offsets_of_topics_that_nobody_reads_are_deleted():
    with Cluster(brokers=1, conf=CONF) as c:
        c.weir("topics", "create", "a", "b", "c", "never", "-p", "2")
        rows = [(t, p) for t in "abc" for p in (0, 1)]
        import_offsets(c, [("g", *row) for row in rows])
        join_classic(c, "g", None)
        expect("would be deleted" in expect_exit(c, 0, "delete-offsets", "g", "b", "--dry-run"), "the dry run")
        expect("--yes" in expect_exit(c, 6, "delete-offsets", "g", "b"), "the confirmation")
        expect("reads topic a" in expect_exit(c, 6, "delete-offsets", "g", "b", "a-1", "--yes"), "a topic in use")
        for group, topic in (("g", "never"), ("g", "missing"), ("g", "b-2"), ("nobody", "b")):
            expect_exit(c, 7, "delete-offsets", group, topic, "--yes")
        expect_eq(list_offsets(c, "g"), rows, "offsets after the refusals")
        done = c.json("groups", "delete-offsets", "g", "b-1", "c-0", "b", "--yes")["items"]
        expect_eq([(r["topic"], r["partition"], r["result"]) for r in done],
                  [("b", 1, "deleted"), ("c", 0, "deleted"), ("b", 0, "deleted")], "rows")
        c.restart(1)
        wait_for(lambda: c.weir("groups", "export", "g", check=False).returncode == 0, 60, "the coordinator")
        expect_eq(list_offsets(c, "g"), [("a", 0), ("a", 1), ("c", 1)], "offsets after a restart")

        tool = os.path.join(c.dir, "kafka-consumer-groups.sh")
        os.symlink(WEIR, tool)
        said = subprocess.run([tool, "--bootstrap-server", c.bootstrap, "--delete-offsets", "--group", "g", "--topic", "a",
                               "--topic", "c:1"], capture_output=True, text=True, timeout=240).stdout
        expect(said.count("GroupSubscribedToTopicException") == 2 and said.count("Successful") == 1, said)
        expect_eq(list_offsets(c, "g"), [("a", 0), ("a", 1)], "offsets after Kafka's tool")


@test
def hung_members_of_every_kind_are_removed():
    with Cluster(brokers=1, conf=CONF) as c:
        c.weir("topics", "create", "a", "-p", "1")
        kinds = {f"{join.__name__}-{instance}": (join, instance)
                 for join in (join_classic, join_consumer) for instance in (None, "worker-1")}
        import_offsets(c, [(group, "a", 0) for group in (*kinds, "pair")])
        for group, (join, instance) in kinds.items():
            member = join(c, group, instance)
            name = instance or member
            expect("would be removed" in expect_exit(c, 0, "remove-member", group, name, "--dry-run"), "the dry run")
            expect_exit(c, 6, "remove-member", group, name)
            expect_exit(c, 7, "remove-member", group, name, "stranger", "--yes")
            expect_eq(list(list_members(c, group)), [member], f"members of {group} after the refusals")
            done = c.json("groups", "remove-member", group, name, "--yes")["items"]
            expect_eq([(r["member"], r["instance"], r["result"]) for r in done], [(member, instance, "removed")], group)
            expect_eq(list_members(c, group), {}, f"members of {group}")
            expect_eq(list_offsets(c, group), [("a", 0)], "its offsets")

        hung, healthy = (join_consumer(c, "pair", name) for name in ("hung", None))
        expect_exit(c, 2, "remove-member", "pair", "--yes")
        expect_exit(c, 0, "remove-member", "pair", "hung", "--yes")
        expect_eq(send_heartbeat(c, "pair", hung, 1)["error_code"], 25, "the removed member's heartbeat")
        expect_eq(list(list_members(c, "pair")), [healthy], "the member that stays")
        join_consumer(c, "pair", None)
        expect_eq(len(c.json("groups", "remove-member", "pair", "--all", "--yes")["items"]), 2, "members of --all")
        expect_eq(list_members(c, "pair"), {}, "members afterwards")


@test
def many_groups_share_their_connections():
    """Each group takes three requests or more, and each of those used to authenticate."""
    with Secure(brokers=1, conf=CONF) as c:
        c.weir("topics", "create", "a", "-p", "1")
        path = import_offsets(c, [(f"g{i}", "a", 0) for i in range(40)])
        for args in (("export",), ("import", path, "--yes")):
            done = c.weir("groups", *args, "--explain")
            logins = sum(line.startswith("->") and "SaslHandshake" in line for line in done.stderr.splitlines())
            expect(0 < logins < 40 and len(done.stdout.splitlines()) == 41, f"{args}: {logins} logins: {done.stdout}")


if __name__ == "__main__":
    main()
