#!/usr/bin/env python3
"""group_requests.py - responses about groups and offsets that must equal Kafka's, on one broker."""
import os
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.member import Member
from lib.msg import call

RETRIABLE = {14, 15, 16, 51}
UNKNOWN_ID = bytes(range(1, 17))
SUBSCRIPTION = struct.pack(">hih1si", 0, 1, 1, b"t", -1)    # version 0, the topic "t"


def call_until_ready(c, api, version, **fields):
    def attempt():
        response = call(c, api, version, **fields)
        return None if response["error_code"] in RETRIABLE else response
    return wait_for(attempt, 30, f"a coordinator for {api}")


def list_errors(response):
    return [p["error_code"] for t in response["topics"] for p in t["partitions"]]


def make_offsets(offset, *partitions):
    return [{"partition_index": p, "committed_offset": offset, "committed_metadata": ""} for p in partitions]


def commit_offsets(c, group, offset, *partitions, **member):
    def attempt():
        errors = list_errors(call(c, "OffsetCommit", 8, group_id=group, **member,
                                  topics=[{"name": "t", "partitions": make_offsets(offset, *partitions)}]))
        return None if errors[0] in RETRIABLE else errors
    return wait_for(attempt, 30, "a coordinator for OffsetCommit")


def fetch_offsets(c, group, topics, require_stable=True):
    found, = call(c, "OffsetFetch", 8, groups=[{"group_id": group, "topics": topics}],
                  require_stable=require_stable)["groups"]
    expect_eq(found["error_code"], 0, "the group's error")
    return sorted((p["partition_index"], p["committed_offset"], p["error_code"])
                  for t in found["topics"] for p in t["partitions"])


def join_classic(c, group, instance=None):
    return call_until_ready(c, "JoinGroup", 5 if instance else 3, group_id=group, session_timeout_ms=600000,
                            rebalance_timeout_ms=600000, group_instance_id=instance, protocol_type="consumer",
                            protocols=[{"name": "range", "metadata": SUBSCRIPTION}])


def send_heartbeat(c, group, member, epoch=0, **fields):
    fields = {"subscribed_topic_names": ["t"], "topic_partitions": [], **fields}
    return call_until_ready(c, "ConsumerGroupHeartbeat", 1, group_id=group, member_id=member, member_epoch=epoch,
                            rebalance_timeout_ms=600000, **fields)


def describe_members(c, group):
    members = call(c, "ConsumerGroupDescribe", 1, group_ids=[group])["groups"][0]["members"]
    return {m["member_id"]: m for m in members}


def list_partitions(assignment):
    return [p for t in assignment["topic_partitions"] for p in t["partitions"]]


class Transaction:
    def __init__(self, c, name):
        producer = call_until_ready(c, "InitProducerId", 4, transactional_id=name, transaction_timeout_ms=600000)
        self.c = c
        self.ids = {"transactional_id": name, "producer_id": producer["producer_id"],
                    "producer_epoch": producer["producer_epoch"]}

    def commit_offsets(self, version, group, topics, **member):
        def attempt():
            response = call(self.c, "TxnOffsetCommit", version, group_id=group, topics=topics, **self.ids, **member)
            return None if list_errors(response)[0] in RETRIABLE else response
        return wait_for(attempt, 30, "a coordinator for TxnOffsetCommit")

    def commit(self):
        expect_eq(call_until_ready(self.c, "EndTxn", 5, committed=True, **self.ids)["error_code"], 0, "EndTxn")


def check_commits_while_assigning(c):
    joined = join_classic(c, "assigning")
    member, generation = joined["member_id"], joined["generation_id"]
    expect_eq(commit_offsets(c, "assigning", 5, 0, member_id=member, generation_id_or_member_epoch=generation),
              [27], "a plain commit")
    txn, topics = Transaction(c, "assigning"), [{"name": "t", "partitions": make_offsets(5, 0)}]
    for offered, want in ((generation + 1, 22), (generation, 0)):
        got = txn.commit_offsets(5, "assigning", topics, member_id=member, generation_id=offered)
        expect_eq(list_errors(got), [want], f"a transactional commit in generation {offered}")


def check_unstable_partitions(c):
    expect_eq(commit_offsets(c, "stable", 3, 0, 1), [0, 0], "the first commit")
    txn, both = Transaction(c, "stable"), [{"name": "t", "partition_indexes": [0, 1]}]
    txn.commit_offsets(5, "stable", [{"name": "t", "partitions": make_offsets(9, 1)}])
    for topics in (both, None):
        expect_eq(fetch_offsets(c, "stable", topics), [(0, 3, 0), (1, -1, 88)], f"stable offsets of {topics}")
    old = call(c, "OffsetFetch", 7, group_id="stable", topics=both, require_stable=True)
    expect_eq((old["error_code"], list_errors(old)), (0, [0, 88]), "version 7")
    expect_eq(fetch_offsets(c, "stable", both, False), [(0, 3, 0), (1, 3, 0)], "without require_stable")
    txn.commit()
    wait_for(lambda: fetch_offsets(c, "stable", both) == [(0, 3, 0), (1, 9, 0)], 30, "the transaction's offset")


def check_many_unstable_entries(c):
    """A scan of the transaction for each requested partition would outlast the request's timeout."""
    n, txn = 200000, Transaction(c, "many")
    for _ in range(n // 5000):
        got = txn.commit_offsets(5, "many", [{"name": "t", "partitions": make_offsets(9, *[1] * 5000)}])
        expect_eq(set(list_errors(got)), {0}, "errors of the commit")
    wanted = [{"name": "t", "partition_indexes": [*range(2, n), 0, 1]}]
    expect_eq([p for p, _, error in fetch_offsets(c, "many", wanted) if error], [1], "unstable partitions")
    txn.commit_offsets(5, "many", [{"name": "t", "partitions": make_offsets(9, 0)}])
    both = [{"name": "t", "partition_indexes": [0, 1]}]
    expect_eq(fetch_offsets(c, "many", both), [(0, -1, 88), (1, -1, 88)], "offsets after a second commit")
    got = call(c, "OffsetDelete", 0, group_id="many", topics=[{"name": "t", "partitions": [{"partition_index": 1}]}])
    expect_eq((got["error_code"], list_errors(got)), (0, [0]), "errors of a deletion, which cancels every entry")
    txn.commit()
    wait_for(lambda: fetch_offsets(c, "many", both) == [(0, 9, 0), (1, -1, 0)], 30, "the transaction's offsets")


def check_commits_by_topic_id(c):
    joined = send_heartbeat(c, "ids", "m", instance_id="m")
    topic_id, epoch = joined["assignment"]["topic_partitions"][0]["topic_id"], joined["member_epoch"]
    txn = Transaction(c, "ids")
    topics = [{"topic_id": topic_id, "partitions": make_offsets(7, 0, 2)},
              {"topic_id": UNKNOWN_ID, "partitions": make_offsets(7, 0)}]
    for group, offered, want in (("nowhere", 1, 69), ("ids", epoch + 1, 113)):
        got = txn.commit_offsets(6, group, topics, member_id="m", generation_id=offered)
        expect_eq(list_errors(got)[0], want, f"epoch {offered} in the group {group}")
    got = txn.commit_offsets(6, "ids", topics, member_id="m", generation_id=epoch)
    expect_eq([t["topic_id"] for t in got["topics"]], [topic_id, UNKNOWN_ID], "topic ids")
    expect_eq(list_errors(got), [0, 3, 100], "errors")
    txn.commit()
    wait_for(lambda: fetch_offsets(c, "ids", None) == [(0, 7, 0)], 30, "the offset")
    c.weir("acls", "deny", "ANONYMOUS", "all", "topics/t")
    wait_for(lambda: call(c, "Metadata", 12, topics=[{"name": "t"}])["topics"][0]["error_code"] == 29, 30, "the ACL")
    denied, = Transaction(c, "denied").commit_offsets(6, "ids", topics[:1])["topics"]
    expect_eq((denied["topic_id"], denied["partitions"][0]["error_code"]), (topic_id, 29), "a denied topic")


def check_offset_delete(c):
    commit_offsets(c, "deleting", 3, 0, 1)
    got = call(c, "OffsetDelete", 0, group_id="deleting", topics=[
        {"name": "t", "partitions": [{"partition_index": p} for p in (0, 2, -1)]},
        {"name": "missing", "partitions": [{"partition_index": 0}]}])
    expect_eq((got["error_code"], list_errors(got)), (0, [0, 3, 3, 3]), "errors")
    expect_eq(fetch_offsets(c, "deleting", None), [(1, 3, 0)], "the offsets that are left")


def check_revocation(c):
    """The members are static, because a dynamic one is removed soon after its connection closes."""
    first = send_heartbeat(c, "revoking", "a", instance_id="a")
    second = send_heartbeat(c, "revoking", "b", instance_id="b")
    expect(second["heartbeat_interval_ms"] < first["heartbeat_interval_ms"], "a waiting member is not called back early")
    told = send_heartbeat(c, "revoking", "a", first["member_epoch"],
                          topic_partitions=first["assignment"]["topic_partitions"])
    expect_eq(list_partitions(told["assignment"]), [0], "what the first member keeps")
    described = describe_members(c, "revoking")["a"]
    expect_eq((list_partitions(described["assignment"]), list_partitions(described["target_assignment"])),
              ([0, 1], [0]), "its described assignment and target")


def check_static_member_changes_protocol(c):
    send_heartbeat(c, "static", "other", instance_id="j", subscribed_topic_names=[])
    crashed = send_heartbeat(c, "static", "first", instance_id="i", subscribed_topic_regex="orders-.*")
    expect_eq(send_heartbeat(c, "static", "twin", instance_id="i")["error_code"], 111, "under the same protocol")
    classic = join_classic(c, "static", "i")
    expect_eq(classic["error_code"], 0, "under the classic protocol")
    described = describe_members(c, "static")[classic["member_id"]]
    expect_eq([t["topic_name"] for t in described["assignment"]["topic_partitions"]], ["t"],
              "its topics, without those of the old pattern")
    expect_eq(send_heartbeat(c, "static", "first", crashed["member_epoch"], instance_id="i")["error_code"], 82,
              "the replaced process")
    expect_eq(list_partitions(send_heartbeat(c, "static", "third", instance_id="i")["assignment"]), [0, 1],
              "under the consumer protocol again")
    send_heartbeat(c, "alone", "first", instance_id="i")
    expect_eq(join_classic(c, "alone", "i")["error_code"], 0, "the only member under the classic protocol")


def check_pattern_follows_acls(c):
    member = Member(c, "pattern", pattern=r"orders[\w-.]*")
    wait_for(lambda: len(member.partitions()) == 3, 30, "both topics")
    c.weir("acls", "deny", "ANONYMOUS", "all", "topics/orders-secret")
    wait_for(lambda: len(member.partitions()) == 1, 30, "the allowed topic alone")
    member.leave()


def check_acls_give_true_errors(c):
    member = Member(c, "hidden", pattern="orders-eu")
    wait_for(lambda: len(member.partitions()) == 1, 30, "an assignment")
    c.weir("acls", "allow", "somebody", "describe", "topics/*")
    c.weir("acls", "allow", "somebody", "describe", "groups/private")
    topic, = call(c, "Metadata", 12, topics=[{"name": "", "topic_id": UNKNOWN_ID}])["topics"]
    expect_eq(topic["error_code"], 100, "the error for an unknown id beside an empty name")
    for group in ("hidden", "private"):
        done = c.weir("groups", "describe", group, check=False)
        expect(done.returncode == 5 and "AUTHORIZATION_FAILED" in done.stderr, f"{group}: {done}")
    c.weir("acls", "remove", "somebody", "describe", "topics/*")


@test
def group_and_offset_requests_behave_as_in_kafka():
    with Cluster(brokers=1, conf={"authorizer.class.name": "weir", "allow.everyone.if.no.acl.found": "true",
                                  "group.consumer.session.timeout.ms": 60000}) as c:
        for name, partitions in (("t", 2), ("orders-eu", 1), ("orders-secret", 2)):
            c.create(name, partitions=partitions, rf=1)
        for key_type in (0, 1):
            wait_for(lambda kind=key_type: call(c, "FindCoordinator", 3, key="x", key_type=kind)["error_code"] == 0,
                     30, "the coordinators' topic")
        check_commits_while_assigning(c)
        check_unstable_partitions(c)
        check_many_unstable_entries(c)
        check_offset_delete(c)
        check_revocation(c)
        check_static_member_changes_protocol(c)
        check_pattern_follows_acls(c)
        check_acls_give_true_errors(c)
        check_commits_by_topic_id(c)    # last: it denies the topic


if __name__ == "__main__":
    main()
