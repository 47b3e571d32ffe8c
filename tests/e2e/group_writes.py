#!/usr/bin/env python3
"""group_writes.py - a group coordinator confirms only committed state, repeats the writes that failed, and lets no
group's size fail the writes of another."""
import contextlib
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from group_requests import RETRIABLE, SUBSCRIPTION, Transaction, list_errors, make_offsets, send_heartbeat
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import Line, call

HOME = "__consumer_offsets"
CONF = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
        "group.initial.rebalance.delay.ms": 0, "group.consumer.session.timeout.ms": 60000}
COORDINATOR_NOT_AVAILABLE, INVALID_COMMIT_OFFSET_SIZE, INVALID_REQUEST = 15, 28, 42
JOIN = {"session_timeout_ms": 600000, "rebalance_timeout_ms": 600000, "protocol_type": "consumer",
        "protocols": [{"name": "range", "metadata": SUBSCRIPTION}]}
BEAT = {"member_id": "m", "instance_id": "m", "rebalance_timeout_ms": 600000, "subscribed_topic_names": ["t"],
        "topic_partitions": []}


def make_commit(group, repeats=1):
    return {"group_id": group, "generation_id_or_member_epoch": -1,
            "topics": [{"name": "t", "partitions": make_offsets(1, *[0] * repeats)}]}


def make_offset_delete(group, repeats=1):
    return {"group_id": group, "topics": [{"name": "t", "partitions": [{"partition_index": 0}]}] * repeats}


def commit(c, broker, group):
    wait_for(lambda: list_errors(call(c, "OffsetCommit", 8, broker, **make_commit(group))) == [0], 30, "a commit")


def start_coordinator(c):
    c.create("t", rf=len(c.brokers))
    wait_for(lambda: call(c, "FindCoordinator", 3, key="x")["error_code"] == 0, 30, "the coordinators' topic")
    c.wait_isr(HOME, c.brokers)
    leader = c.wait_leader(HOME)
    commit(c, leader, "other")
    return leader


def join_and_sync(c, broker, group):
    """Returns the fields of the member's SyncGroup."""
    joined = call(c, "JoinGroup", 5, broker, group_id=group, group_instance_id="c", **JOIN)
    sync = {"group_id": group, "member_id": joined["member_id"], "generation_id": joined["generation_id"]}
    expect_eq(call(c, "SyncGroup", 3, broker, **sync)["error_code"], 0, "SyncGroup")
    return sync


def leave(c, broker, group):
    call(c, "LeaveGroup", 3, broker, group_id=group, members=[{"member_id": "", "group_instance_id": "c"}])


def receive_error(line, request):
    response = line.receive(*request[:2])
    return response.get("results", [response])[0]["error_code"]


def list_groups(c, broker):
    def attempt():
        response = call(c, "ListGroups", 4, broker)
        return not response["error_code"] and {g["group_id"]: g["group_state"] for g in response["groups"]}
    return wait_for(attempt, 30, "the groups")


@test
def a_takeover_confirms_nothing_before_its_log_is_committed():
    with Cluster(3, {**CONF, "replica.lag.time.max.ms": 600000}, NEVER_FENCED) as c, contextlib.ExitStack() as stack:
        def send(broker, api, version, fields):
            line = stack.enter_context(Line(c.brokers[broker]["address"]))
            line.send(api, version, **fields)
            return line

        leader = start_coordinator(c)
        sync = join_and_sync(c, leader, "classic")
        epoch = call(c, "ConsumerGroupHeartbeat", 1, leader, group_id="consumer", **BEAT)["member_epoch"]
        successor, paused = (b for b in c.partition(HOME)["replicas"] if b != leader)
        c.bootstrap = c.brokers[successor]["address"]
        c.pause(paused)
        stack.callback(c.resume, paused)
        for group in "deleted", "emptied":
            send(leader, "OffsetCommit", 8, make_commit(group))
            wait_for(lambda g=group: g.encode() in c.log_bytes(successor, HOME), 30, "the offset at the successor")
        c.kill(leader)
        expect_eq(c.wait_leader(HOME, other_than=leader), successor, "the new coordinator")
        list_groups(c, successor)
        requests = [("DeleteGroups", 2, {"groups_names": ["deleted"]}),
                    ("OffsetDelete", 0, make_offset_delete("emptied")),
                    ("SyncGroup", 3, sync),
                    ("ConsumerGroupHeartbeat", 1, {"group_id": "consumer", "member_epoch": epoch, **BEAT})]
        lines = [send(successor, *request) for request in requests]
        errors = {request[0]: receive_error(line, request) for line, request in zip(lines, requests)}
        expect(set(errors.values()) <= RETRIABLE, f"errors during the takeover: {errors}")
        lines = [send(successor, *request) for request in requests[:2]]
        list_groups(c, successor)    # gives the deletions time to arrive
        c.resume(paused)
        for line, request in zip(lines, requests):
            if receive_error(line, request) in RETRIABLE:    # a slow machine
                wait_for(lambda r=request: receive_error(send(successor, *r), r) not in RETRIABLE, 60, "a deletion")
        expect_eq(sorted(list_groups(c, successor)), ["classic", "consumer", "other"], "groups after the deletions")
        c.restart(leader)


@test
def failed_writes_of_groups_are_repeated():
    with Cluster(3, {**CONF, "offsets.retention.check.interval.ms": 200}) as c:
        leader = start_coordinator(c)
        followers = set(c.brokers) - {leader}
        commit(c, leader, "left")
        join_and_sync(c, leader, "left")
        for group in "downgraded", "upgraded":
            expect_eq(call(c, "ConsumerGroupHeartbeat", 1, leader, group_id=group, **BEAT)["error_code"], 0, "a join")
            call(c, "JoinGroup", 5, leader, group_id=group, group_instance_id="c", **JOIN)
        c.bootstrap = c.brokers[leader]["address"]
        for follower in followers:
            c.kill(follower)
        c.wait_isr(HOME, [leader])
        wait_for(lambda: list_errors(call(c, "OffsetCommit", 8, leader, **make_commit("other"))) != [0], 30, "a refusal")
        n_records = c.log_bytes(leader, HOME).count(b"left")
        leave(c, leader, "left")
        for group in "downgraded", "upgraded":
            left = call(c, "ConsumerGroupHeartbeat", 1, leader, group_id=group, member_epoch=-1, **BEAT)
            expect_eq(left["error_code"], COORDINATOR_NOT_AVAILABLE, "the leave that makes the group a classic group")
            leave(c, leader, group)
        successor = {**BEAT, "group_id": "upgraded", "member_id": "n", "instance_id": "n"}
        call(c, "ConsumerGroupHeartbeat", 1, leader, **successor)
        for follower in followers:
            c.restart(follower)
        c.wait_isr(HOME, c.brokers)
        wait_for(lambda: call(c, "ConsumerGroupHeartbeat", 1, leader, **successor)["error_code"] == 0, 30, "a join")
        wait_for(lambda: "downgraded" not in list_groups(c, leader), 30, "the expiry of a group without offsets")
        wait_for(lambda: c.log_bytes(leader, HOME).count(b"left") > n_records, 30, "the record of the empty group")
        commit(c, leader, "other")
        c.kill(leader)
        c.bootstrap = c.brokers[min(followers)]["address"]
        at = c.wait_leader(HOME, other_than=leader)
        commit(c, at, "other")
        expect_eq(list_groups(c, at), {"other": "Empty", "left": "Empty", "upgraded": "Stable"}, "groups after a failover")
        members = call(c, "ConsumerGroupDescribe", 1, at, group_ids=["upgraded"])["groups"][0]["members"]
        expect_eq([m["member_id"] for m in members], ["n"], "members of the new consumer group")
        c.restart(leader)


@test
def oversized_requests_are_refused_alone():
    with Cluster(1, CONF) as c:
        start_coordinator(c)
        group, repeats = "g" * 32000, 5000    # 160 MB of records
        oversized = make_commit(group, repeats)
        expect_eq(set(list_errors(call(c, "OffsetCommit", 8, **oversized))), {INVALID_COMMIT_OFFSET_SIZE}, "a commit")
        wait_for(lambda: call(c, "FindCoordinator", 3, key="x", key_type=1)["error_code"] == 0, 30, "its topic")
        response = Transaction(c, "txn").commit_offsets(5, group, oversized["topics"], generation_id=-1)
        expect_eq(set(list_errors(response)), {INVALID_COMMIT_OFFSET_SIZE}, "a transactional commit")
        commit(c, 1, group)
        response = call(c, "OffsetDelete", 0, **make_offset_delete(group, repeats))
        expect_eq((response["error_code"], set(list_errors(response))), (0, {0}), "a repeated deletion")

        names = [f"{i:0249}" for i in range(20000)]    # 5 MB

        def join(member):
            return send_heartbeat(c, "wide", member, instance_id=member, subscribed_topic_names=names)["error_code"]
        expect_eq([join(f"m{i}") for i in range(11)], [0] * 10 + [INVALID_REQUEST], "joins")
        send_heartbeat(c, "wide", "m0", -1)
        expect_eq(join("m10"), 0, "a join after a member has left")


if __name__ == "__main__":
    main()
