#!/usr/bin/env python3
"""mirror_manager.py - topics, configs, offsets, ACLs and quotas follow the source, and switches survive kills."""
import os
import re
import uuid

from lib import mirror, records
from lib.clients import producer, send_ok
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.member import Member
from lib.mirror_groups import commit, let_rounds_pass, read_commit, read_expiry, read_overrides, wait_note, wait_offset, write
from lib.msg import call
from lib.old_source import OldSource
from lib.secure import NAMES, Secure

MONTH_MS = str(30 * 86400000)
CLUSTER_AUTHORIZATION_FAILED, INVALID_UPDATE_VERSION = 31, 95


def count_topic_records(c):
    """Of the metadata log; the cluster writes others by itself."""
    return len(re.findall(r"config|mirror", c.weir("metadata", "log", "dump").stdout, re.I))


@test
def topics_partitions_and_configs_follow():
    with mirror.pair(source_conf={"log.retention.ms": MONTH_MS, "log.cleanup.policy": "compact,delete"},
                     copy_conf={"message.max.bytes": 100000}) as (source, copy):
        source.create("a", rf=1, segment_ms=60000, min_insync_replicas=1)
        for topic in ("taken", "skipped", "gone", "again"):
            source.create(topic, rf=1)
        copy.create("taken", rf=1)
        mirror.create(copy, source, "--exclude-topics", "skip.*")
        mirror.wait_caught_up(copy, source, "a", "gone", "again")
        configs = read_overrides(copy, "a")
        expect_eq([configs.get(name) for name in ("retention.ms", "cleanup.policy", "segment.ms", "max.message.bytes",
                                                  "min.insync.replicas", "segment.bytes")],
                  [MONTH_MS, "compact,delete", "60000", "1048588", None, None], "the configs of the copy")
        wait_note(copy, "min.insync.replicas=1")
        wait_note(copy, "topic taken is not copied")

        source.create("app-store-changelog", rf=1)
        call(source, "CreatePartitions", 3, topics=[{"name": "a", "count": 3, "assignments": None}], timeout_ms=30000)
        changes = [{"name": "retention.ms", "config_operation": 0, "value": "-1"},
                   {"name": "segment.ms", "config_operation": 1, "value": None}]
        call(source, "IncrementalAlterConfigs", 1, resources=[{"resource_type": 2, "resource_name": "a", "configs": changes}])
        mirror.wait_caught_up(copy, source, "a", "app-store-changelog")
        wait_for(lambda: read_overrides(copy, "a")["retention.ms"] == "-1", 60, "the new retention")
        expect("segment.ms" not in read_overrides(copy, "a"), "a removed config stays")
        expect_eq(mirror.describe_topic(copy, "skipped"), None, "the excluded topic")

        call(source, "DeleteTopics", 5, topic_names=["gone", "again"], timeout_ms=30000)
        source.create("again", rf=1, retention_ms=1)
        expect("deleted at" in mirror.wait_topic_state(copy, "gone", "detached")["reason"], "the reason for gone")
        expect("recreated" in mirror.wait_topic_state(copy, "again", "detached")["reason"], "the reason for again")
        expect_eq(read_overrides(copy, "again")["retention.ms"], MONTH_MS, "the retention of the old copy")

        copy.weir("mirror", "alter", mirror.NAME, "--follow-deletions")
        call(source, "DeleteTopics", 5, topic_names=["app-store-changelog"], timeout_ms=30000)
        wait_for(lambda: not mirror.describe_topic(copy, "app-store-changelog"), 60, "the copy to be deleted")
        expect(mirror.describe_topic(copy, "gone"), "a copy that was detached earlier is deleted")


@test
def offsets_follow_clamped_and_respect_local_groups():
    with mirror.pair(copy_conf={"offsets.topic.num.partitions": 3}) as (source, copy):
        source.create("t", rf=1)
        write(source, "t", 10)
        commit(source, "g", "t", 4, epoch=0, metadata="note")
        commit(source, "ahead", "t", 15, epoch=0)
        commit(source, "far-epoch", "t", 3, epoch=5000)
        commit(source, "other", "t", 3)
        member = Member(source, "modern", ["t"])
        wait_for(member.partitions, 30, "an assignment")
        commit(source, "modern", "t", 7, member=member)
        mirror.create(copy, source, groups="g|ahead|far-epoch|modern|probe")
        wait_for(lambda: mirror.find_leaders(copy, "__consumer_offsets"), 60, "the manager to create the offsets topic")
        for group, offset in (("g", 4), ("ahead", 10), ("far-epoch", 3), ("modern", 7)):
            wait_offset(copy, group, "t", offset)
        member.leave()
        expect_eq(read_commit(copy, "g", "t")[2], "note", "the metadata")
        expect_eq([read_commit(copy, group, "t")[1] for group in ("ahead", "far-epoch")], [-1, -1], "unusable epochs")
        expect_eq(read_commit(copy, "other", "t")[0], -1, "a group that does not match")

        write(source, "t", 10)
        wait_offset(copy, "ahead", "t", 15)
        commit(source, "g", "t", 2)
        wait_offset(copy, "g", "t", 2)

        expect_eq(read_expiry(copy, "ahead"), None, "the expiry of a copied offset")
        call(source, "DeleteGroups", 2, groups_names=["ahead"])
        wait_for(lambda: read_expiry(copy, "ahead"), 60, "the offset of a deleted group to get an expiry")

        # A group moves here before its topic.  Its progress outlasts its members, and the manager's memory.
        member = Member(copy, "g", ["t"])
        wait_for(member.partitions, 30, "an assignment")
        commit(copy, "g", "t", 18, member=member)
        commit(source, "g", "t", 3)
        wait_note(copy, "group g are not copied")
        let_rounds_pass(copy, source, "t")
        member.leave()
        copy.restart(1)
        let_rounds_pass(copy, source, "t")
        expect_eq(read_commit(copy, "g", "t")[0], 18, "the offset that was committed here")

        before = sum(mirror.read_offsets(copy, "__consumer_offsets")), count_topic_records(copy)
        let_rounds_pass(copy, source, "t")
        after = sum(mirror.read_offsets(copy, "__consumer_offsets")), count_topic_records(copy)
        expect_eq(after, (before[0] + 3, before[1]), "the records of offsets and metadata")
        commit(source, "g", "t", 5)
        wait_offset(copy, "g", "t", 5)

        # A manager that has not heard of the promotion changes nothing.
        row = call(copy, "WeirMirrorStatus", 0, mirror=None, topics=None)["topics"][0]
        mirror.promote(copy)
        offset = {"topic_id": row["topic_id"], "generation": row["generation"], "offset": 1, "has_moved": True}
        late = call(copy, "WeirMirrorOffsets", 0, mirror=mirror.NAME, manager=1, partition=ord("g") % 3,
                    groups=[{"group_id": "g", "offsets": [offset]}])
        expect_eq((late["groups"][0]["error_code"], read_commit(copy, "g", "t")[0]), (INVALID_UPDATE_VERSION, 5), "a late request")


@test
def a_switch_topic_by_topic_keeps_offsets_and_warns_of_what_clients_may_miss():
    with mirror.pair(copy_conf={"offsets.topic.num.partitions": 3}) as (source, copy):
        for topic in ("first", "second", "taken"):
            source.create(topic, rf=1)
            write(source, topic, 100)
            commit(source, "app", topic, 10)
        commit(source, "tested", "second", 10)
        copy.create("taken", rf=1)
        mirror.create(copy, source)
        wait_for(lambda: mirror.find_leaders(copy, "__consumer_offsets"), 60, "the manager to create the offsets topic")
        wait_offset(copy, "tested", "second", 10)
        mirror.promote(copy, "first")
        member = Member(copy, "app", ["first"])
        wait_for(member.partitions, 30, "an assignment")
        commit(source, "app", "second", 60)
        commit(copy, "tested", "second", 50)

        wait_note(copy, "topic taken is not copied")
        mirror.run(copy, "promote", mirror.NAME, code=6, says="warning: topic taken is not copied")
        mirror.run(copy, "promote", mirror.NAME, "second", says="warning: group tested keeps offsets")
        member.leave()
        expect_eq([read_commit(copy, group, "second")[0] for group in ("app", "tested")], [60, 50], "the offsets")

        write(copy, "first", 5)
        mirror.run(copy, "verify", mirror.NAME, "first", "second")
        for topic in ("first", "second"):  # with and without records of its own at that offset
            records.produce(source, topic, "--partition", 0, data=b"late\n")
            mirror.run(copy, "verify", mirror.NAME, topic, code=1, says="after the promotion")


@test
def a_promotion_waits_and_survives_its_manager():
    with mirror.pair(copy_brokers=3) as (source, copy):
        source.create("t", partitions=3, rf=1)
        write(source, "t", 10)
        mirror.create(copy, source, "-r", "3")
        commit(source, "g", "t", 5)
        wait_offset(copy, "g", "t", 5)
        copy.wait_isr("__consumer_offsets", [1, 2, 3])
        p = producer(source, transactional_id=str(uuid.uuid4()), transaction_timeout_ms=600000)
        p.init_transactions(60)
        p.begin_transaction()
        send_ok(p, "t", b"open", 1)

        done = copy.weir("mirror", "promote", mirror.NAME, "--wait", "1s", check=False)
        expect(done.returncode, "a promotion with an open transaction succeeds")
        expect("timed out" in mirror.wait_topic_state(copy, "t", "active")["reason"], "the reason for giving up")

        mirror.promote(copy, "--no-wait", "--wait", "30m")
        wait_note(copy, "a transaction is open at the source in partition 1")
        manager = mirror.describe(copy)["manager"]
        commit(source, "g", "t", 10)
        copy.kill(manager)
        p.commit_transaction(60)
        wait_for(lambda: '"promoted"' in copy.weir("mirror", "describe", mirror.NAME, "-o", "json", check=False).stdout,
                 120, "the promotion")
        expect_eq(read_commit(copy, "g", "t")[0], 10, "the last offset")
        mirror.expect_same_batches(copy, source, "t")
        expect_eq(send_ok(producer(copy), "t", b"here"), 10, "the offset of the first write")


@test
def a_failover_leaves_offsets_within_the_log():
    with mirror.pair() as (source, copy), OldSource(source.bootstrap) as old:
        source.create("t", rf=1)
        write(source, "t", 10)
        commit(source, "g", "t", 1000)
        mirror.create(copy, old)
        wait_offset(copy, "g", "t", 10)
        commit(copy, "stray", "t", 500)
        source.kill(1)
        copy.weir("mirror", "pause", mirror.NAME)
        mirror.failover(copy, "t")
        expect_eq([read_commit(copy, group, "t")[0] for group in ("g", "stray")], [10, 10], "the offsets")


class SecureCopy(Secure):
    """Only its own commands get its credentials."""

    def __enter__(self):
        super().__enter__()
        self.variables = {name: os.environ.pop(name) for name in NAMES}
        return self

    def weir(self, *args, **more):
        variables = getattr(self, "variables", {})
        os.environ.update(variables)
        try:
            return super().weir(*args, **more)
        finally:
            for name in variables:
                del os.environ[name]


@test
def acls_and_quotas_follow_and_a_lost_permission_is_no_deletion():
    conf = {**mirror.CONF, "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"}
    with Cluster(1, conf) as source, SecureCopy(1, mirror.CONF) as copy:
        for topic in ("t", "hidden", "gone", "own"):
            source.create(topic, rf=1)
        write(source, "t", 10)
        commit(source, "g", "t", 6)
        source.weir("acls", "allow", "User:*", "all", "cluster")
        source.weir("acls", "deny", "User:admin", "alter", "cluster")
        source.weir("acls", "allow", "User:alice", "read", "topics/future")
        source.weir("acls", "allow", "User:*", "all", "topics/own")
        quota = {"entity": [{"entity_type": "user", "entity_name": "alice"}], "ops": [{"key": "producer_byte_rate", "value": 12345.0}]}
        call(source, "AlterClientQuotas", 1, entries=[quota])
        copy.weir("topics", "create", "own")
        copy.weir("acls", "allow", "User:local", "read", "topics/t")
        mirror.create(copy, source, "--acls", "--quotas", "--follow-deletions")
        wait_for(lambda: "User:alice" in copy.weir("acls", "list").stdout, 60, "the ACL")
        wait_for(lambda: "12345" in copy.weir("quotas", "list", "-o", "json").stdout, 60, "the quota")
        acls = copy.weir("acls", "list").stdout
        expect("User:local" in acls and "deny" not in acls.lower() and "own" not in acls, acls)
        wait_note(copy, "would decide who administers")
        wait_for(lambda: '"g"' in copy.weir("groups", "list", "-o", "json").stdout, 60, "the group")

        for topic in ("hidden", "gone"):
            mirror.wait_topic_state(copy, topic, "active")
        source.weir("acls", "deny", "User:ANONYMOUS", "all", "topics/hidden")
        wait_note(copy, "denies DESCRIBE on topic hidden")
        call(source, "DeleteTopics", 5, topic_names=["gone"], timeout_ms=30000)
        wait_for(lambda: not mirror.describe_topic(copy, "gone"), 60, "the deletion to follow")
        expect_eq(mirror.describe_topic(copy, "hidden")["state"], "active", "the topic that the source hides")
        mirror.promote(copy, "t")

        source.weir("acls", "deny", "User:ANONYMOUS", "cluster-action", "cluster")
        expect_eq(call(source, "WeirMirrorOffsets", 0, mirror="m")["error_code"], CLUSTER_AUTHORIZATION_FAILED, "a client's request")


if __name__ == "__main__":
    main()
