#!/usr/bin/env python3
"""offsets.py - committed offsets belong to a topic id, the later commit wins, retention counts from when a group
became empty, and the topics that hold this state refuse changes that would lose it."""
import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from groups import fill
from lib import member
from lib.clients import producer
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.members import Member, consumer
from lib.msg import call

HOME = "__consumer_offsets"
ONE_PARTITION = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
NONE = -1001    # librdkafka's "no offset"
WAIT = 60 * PATIENCE


def committed(c, group, topic="t"):
    one = consumer(c, group)
    try:
        return one.committed([TopicPartition(topic, 0)], timeout=WAIT)[0].offset
    finally:
        one.close()


def commit(c, group, offset, topic="t"):
    one = consumer(c, group)
    one.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    one.close()


def begin_with_offset(c, group, offset):
    """Returns the producer of an open transaction that holds the offset."""
    one, p = consumer(c, group), producer(c, **{"transactional.id": group, "enable.idempotence": True})
    p.init_transactions(WAIT)
    p.begin_transaction()
    p.send_offsets_to_transaction([TopicPartition("t", 0, offset)], one.consumer_group_metadata(), WAIT)
    one.close()
    return p


def groups(c):
    return sorted(g["group"] for g in c.json("groups", "list")["items"])


@test
def a_recreated_topic_inherits_no_offsets_wherever_the_coordinator_was():
    with Cluster(conf=ONE_PARTITION) as c:
        c.create("t")
        c.create("kept")
        commit(c, "plain", 100)
        commit(c, "plain", 3, "kept")
        begin_with_offset(c, "txn", 100).commit_transaction(WAIT)
        expect_eq(committed(c, "txn"), 100, "the transaction's offset")
        c.wait_isr(HOME, [1, 2, 3])
        away = c.wait_leader(HOME)
        c.pause(away)
        c.bootstrap = c.brokers[away % 3 + 1]["address"]
        c.weir("topics", "delete", "t", "--yes", "--no-wait")
        c.wait_leader(HOME, other_than=away, seconds=60)
        c.resume(away)
        c.refresh()
        wait_for(lambda: c.weir("topics", "create", "t", "-p", "1", check=False).returncode == 0, 60, "the new topic")
        fill(c, "t", 0, 150, 1)
        expect_eq([committed(c, g) for g in ("plain", "txn")], [NONE, NONE], "offsets of the new topic")
        expect_eq(groups(c), ["plain"], "groups that have an offset")
        expect_eq([(r["topic"], r["committed"]) for r in c.json("groups", "describe", "plain")["items"]],
                  [("kept", 3)], "offsets that describe shows")
        reader = Member(c, "plain", "t", [])
        wait_for(lambda: 149 in reader.seen, 60, "the last record")
        reader.leave()
        expect_eq(sorted(set(reader.seen)), list(range(150)), "records read")


@test
def hidden_offsets_are_out_of_every_requests_reach():
    with Cluster(brokers=1, conf=ONE_PARTITION) as c:
        c.create("t", rf=1)
        commit(c, "g", 7)
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: b"deleted:" in c.log_bytes(1, HOME), 30, "the record that hides the offset")
        log = c.log_bytes(1, HOME)
        key = log[log.index(b"deleted:"):][:len("deleted:") + 22].decode()
        for _ in range(2):
            expect_eq([committed(c, "g", name) for name in ("t", key)], [NONE, NONE], "offsets")
            expect_eq(call(c, "OffsetFetch", 7, group_id="g", topics=None)["topics"], [], "all offsets")
            expect_eq(groups(c), [], "groups")
            expect_eq(call(c, "DescribeGroups", 5, groups=["g"])["groups"][0]["group_state"], "Dead", "its state")
            expect_eq(call(c, "DeleteGroups", 2, groups_names=["g"])["results"][0]["error_code"], 69, "DeleteGroups")
            c.restart(1)


@test
def the_later_commit_wins_before_and_after_compaction_and_a_restart():
    with Cluster(brokers=1, conf=ONE_PARTITION) as c:
        c.create("t", rf=1)
        older = begin_with_offset(c, "g", 10)
        commit(c, "g", 20)
        older.commit_transaction(WAIT)
        commit(c, "h", 20)
        begin_with_offset(c, "h", 10).commit_transaction(WAIT)
        expect_eq([committed(c, "g"), committed(c, "h")], [20, 10], "offsets")
        c.weir("topics", "compact", HOME, timeout=60)
        c.restart(1)
        expect_eq([committed(c, "g"), committed(c, "h")], [20, 10], "offsets after compaction and a restart")


@test
def retention_counts_from_when_the_group_became_empty():
    """A group that never had a member shows when a round of expiry has passed."""
    with Cluster(brokers=1, conf={**ONE_PARTITION, "offsets.retention.check.interval.ms": 200}) as c:
        def commit_long_ago(group, member_id="", generation=-1):
            old = {"partition_index": 0, "committed_offset": 5, "committed_metadata": "",
                   "commit_timestamp": int(time.time() - 8 * 86400) * 1000}
            return call(c, "OffsetCommit", 1, group_id=group, member_id=member_id,
                        generation_id_or_member_epoch=generation,
                        topics=[{"name": "t", "partitions": [old]}])["topics"][0]["partitions"][0]["error_code"] == 0

        c.create("t", rf=1)
        commit(c, "classic", 1)
        commit(c, "consumer", 1)
        classic, modern = Member(c, "classic", "t", []), member.Member(c, "consumer", ["t"])
        wait_for(lambda: classic.owned and modern.owned, 60, "both members have the partition")
        classic.leave()
        modern.leave()
        for group in ("classic", "consumer"):
            wait_for(lambda g=group: commit_long_ago(g), 60, "an old commit")
        for _ in range(2):
            wait_for(lambda: commit_long_ago("never-joined"), 60, "an old commit")
            wait_for(lambda: "never-joined" not in groups(c), 60, "a round of expiry")
            expect_eq([committed(c, "classic"), committed(c, "consumer")], [5, 5], "offsets")
            c.restart(1)


@test
def internal_topics_refuse_changes_that_lose_their_state():
    with Cluster(brokers=1, conf=ONE_PARTITION) as c:
        def refused(why, *args):
            done = c.weir(*args, check=False)
            expect(done.returncode != 0 and why in done.stderr + done.stdout, f"{args}: {done}")

        c.create("t", rf=1)
        refused("cleanup.policy=compact", "topics", "create", HOME, "--config", "cleanup.policy=delete")
        c.weir("topics", "create", HOME, "-p", "1")    # by hand, and compacted all the same
        begin_with_offset(c, "g", 10).commit_transaction(WAIT)
        for topic in (HOME, "__transaction_state"):
            refused("would no longer be found", "topics", "alter", topic, "-p", "7")
            for operation, value in ((0, "delete"), (1, None), (2, "delete"), (3, "compact")):
                change = {"name": "cleanup.policy", "config_operation": operation, "value": value}
                got = call(c, "IncrementalAlterConfigs", 1,
                           resources=[{"resource_type": 2, "resource_name": topic, "configs": [change]}])
                expect_eq(got["responses"][0]["error_code"], 40, f"operation {operation} on the policy")
            got = call(c, "AlterConfigs", 2, resources=[
                {"resource_type": 2, "resource_name": topic, "configs": [{"name": "segment.ms", "value": "600000"}]}])
            expect("cleanup.policy=compact" in got["responses"][0]["error_message"], f"replacing all configs: {got}")
            other = {"name": "segment.ms", "config_operation": 0, "value": "600000"}
            got = call(c, "IncrementalAlterConfigs", 1,
                       resources=[{"resource_type": 2, "resource_name": topic, "configs": [other]}])
            expect_eq(got["responses"][0]["error_code"], 0, "another config")
            got = call(c, "DeleteRecords", 2, timeout_ms=1000,
                       topics=[{"name": topic, "partitions": [{"partition_index": 0, "offset": -1}]}])
            expect(got["topics"][0]["partitions"][0]["error_code"] != 0, f"DeleteRecords: {got}")
        expect_eq(committed(c, "g"), 10, "the offset")


if __name__ == "__main__":
    main()
