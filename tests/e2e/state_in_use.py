#!/usr/bin/env python3
"""state_in_use.py - state that groups or producers may still need is not deleted by accident."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.mirror import CONF
from lib.msg import call
from lib.share_consumer import SHARE_CONF, ShareConsumer, configure_group

POLICY_VIOLATION, GROUP_SUBSCRIBED_TO_TOPIC = 44, 86
OFFSETS, SHARES, TRANSACTIONS = "__consumer_offsets", "__share_group_state", "__transaction_state"


def delete_topics(c, *names, broker=1):
    response = call(c, "DeleteTopics", 5, broker, topic_names=list(names), timeout_ms=30000)
    return [result["error_code"] for result in response["responses"]]


@test
def internal_topics_are_deleted_only_when_unused():
    with Cluster(2, {**CONF, **SHARE_CONF}) as c:
        c.create("t", rf=1)
        c.create("other", rf=1)
        producer(c, transactional_id="tx").init_transactions(60)
        with ShareConsumer(c, "workers", "t"):
            pass
        for broker in c.brokers:
            expect_eq(delete_topics(c, OFFSETS, SHARES, TRANSACTIONS, broker=broker), [POLICY_VIOLATION] * 3, "errors")
        expect_eq(delete_topics(c, OFFSETS, "other"), [POLICY_VIOLATION, 0], "errors beside an ordinary topic")
        done = c.weir("topics", "delete", OFFSETS, "--yes", check=False)
        expect(done.returncode and "--force" in done.stderr, done.stderr)
        c.weir("topics", "delete", TRANSACTIONS, "--yes", "--force")
        wait_for(lambda: not c.weir("groups", "delete", "workers", "--yes", check=False).returncode, 30, "no group")
        for topic in SHARES, OFFSETS:
            wait_for(lambda topic=topic: delete_topics(c, topic) == [0], 30, f"the deletion of {topic}")


@test
def an_absent_coordinator_counts_as_use():
    with Cluster(2) as c:
        c.create(OFFSETS, [[2]])
        c.kill(2)
        wait_for(lambda: c.partition(OFFSETS)["leader"] != 2, 30, "the loss of the leader")
        expect_eq(delete_topics(c, OFFSETS), [POLICY_VIOLATION], "errors")


@test
def an_unreadable_subscription_protects_all_offsets():
    with Cluster(1, CONF) as c:
        c.create("t", rf=1)
        c.weir("groups", "reset-offsets", "g", "t", "--to", "earliest", "--yes")
        joined = call(c, "JoinGroup", 0, group_id="g", session_timeout_ms=600000, protocol_type="consumer",
                      protocols=[{"name": "p", "metadata": b""}])
        expect_eq(joined["error_code"], 0, "JoinGroup")
        response = call(c, "OffsetDelete", 0, group_id="g", topics=[{"name": "t", "partitions": [{"partition_index": 0}]}])
        expect_eq(response["topics"][0]["partitions"][0]["error_code"], GROUP_SUBSCRIBED_TO_TOPIC, "OffsetDelete")


@test
def a_dry_run_names_the_groups_of_a_dead_letter_topic():
    with Cluster(1, SHARE_CONF) as c:
        c.create("t", rf=1)
        c.create("dlq.t", rf=1)
        configure_group(c, "workers", errors_deadletterqueue_topic_name="dlq.t")
        items = c.json("topics", "delete", "t", "dlq.t", "--dry-run")["items"]
        expect_eq([item["dead_letter_groups"] for item in items], [[], ["workers"]], "groups")
        expect("share group workers" in c.weir("topics", "delete", "dlq.t", "--dry-run").stdout, "the text lacks the group")


if __name__ == "__main__":
    main()
