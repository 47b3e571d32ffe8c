#!/usr/bin/env python3
"""share_members.py - the group coordinator's part of share groups, over the raw wire: membership, the initialization of
share partitions, the requests of administrators, and the records in __consumer_offsets."""
import contextlib
import glob
import itertools
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.kafka_dump import DUMP, kafka_tools
from lib.member import NOT_HERE, coordinator
from lib.msg import Line, call, call_at
from lib.records import number_lines, produce

OFFSETS, STATE = "__consumer_offsets", "__share_group_state"
# Sessions never time out here, so a member that disappears was removed for another reason.
CONF = {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
        "group.share.session.timeout.ms": 1800000, "group.share.max.session.timeout.ms": 1800000,
        "group.share.max.heartbeat.interval.ms": 60000}
NO_STATE = (-1, False)
CONSUMER = {"member_id": "m", "rebalance_timeout_ms": 60000, "subscribed_topic_names": ["t"], "topic_partitions": []}


def error_codes(message):
    """Every error code in a response, in its order."""
    if isinstance(message, list):
        return [code for part in message for code in error_codes(part)]
    if not isinstance(message, dict):
        return []
    return [code for key, value in message.items() for code in ([value] if key == "error_code" else error_codes(value))]


def retry(send, what):
    """Repeats a request while its coordinator is missing, moving or loading."""
    def attempt():
        with contextlib.suppress(OSError, Failed):
            response = send()
            return not NOT_HERE & set(error_codes(response)) and response
    return wait_for(attempt, 60, what)


def request(c, api, version, **fields):
    return retry(lambda: call_at(coordinator(c, "g") or c.brokers[1]["address"], api, version, **fields), api)


def create_topic(c, name, partitions):
    """Returns its id, once every broker knows it."""
    c.create(name, partitions=partitions, rf=c.n)
    for broker in c.brokers:
        topic = wait_for(lambda b=broker: find_topic(c, name, b), 30, f"broker {broker} to know {name}")
    return topic["topic_id"]


def find_topic(c, name, broker=1):
    topic = call(c, "Metadata", 12, broker, topics=[{"name": name}], allow_auto_topic_creation=False)["topics"][0]
    return topic["error_code"] == 0 and topic


def delete_topic(c, name):
    c.weir("topics", "delete", name, "--yes")
    wait_for(lambda: not find_topic(c, name), 30, f"{name} to be gone")


class Member:
    """Sends a heartbeat only when the test does; its connections stay open."""

    def __init__(self, c, name, *topics, group="g"):
        self.c, self.name, self.topics, self.group = c, name, list(topics), group
        self.epoch, self.assigned, self.line, self.lines = 0, set(), None, []
        self.first = self.beat()

    def fields(self, **other):
        return {"group_id": self.group, "member_id": self.name, "member_epoch": self.epoch,
                "subscribed_topic_names": self.topics, **other}

    def send(self, is_hurried=False, **other):
        """With is_hurried another request follows, which ends the wait of the heartbeat."""
        def attempt():
            line, self.line = self.line or Line(coordinator(self.c, self.group) or self.c.brokers[1]["address"]), None
            self.lines.append(line)
            line.send("ShareGroupHeartbeat", 1, **self.fields(**other))
            if is_hurried:
                line.send("ApiVersions", 0)
            response = line.receive("ShareGroupHeartbeat", 1)
            if is_hurried:
                line.receive("ApiVersions", 0)
            self.line = None if response["error_code"] in NOT_HERE else line
            return response
        return retry(attempt, f"a heartbeat of {self.name}")

    def take(self, response):
        expect_eq(response["error_code"], 0, f"heartbeat of {self.name}: {response['error_message']}")
        self.epoch = response["member_epoch"]
        if response["assignment"] is not None:
            self.assigned = {(t["topic_id"], p) for t in response["assignment"]["topic_partitions"] for p in t["partitions"]}
        return self.assigned

    def beat(self):
        return self.take(self.send())

    def wait_assigned(self, topic, n):
        wait_for(lambda: self.beat() == {(topic, p) for p in range(n)}, 60, f"{self.name} to get {n} partitions")
        return self

    def leave(self):
        response = self.send(member_epoch=-1, subscribed_topic_names=None)
        expect((response["error_code"], response["member_epoch"]) in ((0, -1), (25, 0)), f"leaving: {response}")    # 25: a retry


def describe(c, group="g"):
    return request(c, "ShareGroupDescribe", 1, group_ids=[group])["groups"][0]


def list_groups(c, **filters):
    return sorted((g["group_id"], g["group_type"], g["protocol_type"], g["group_state"])
                  for g in request(c, "ListGroups", 5, **filters)["groups"])


def alter_offsets(c, topic, offsets, group="g"):
    partitions = [{"partition_index": p, "start_offset": offset} for p, offset in offsets]
    return request(c, "AlterShareGroupOffsets", 0, group_id=group, topics=[{"topic_name": topic, "partitions": partitions}])


def delete_offsets(c, *topics, group="g"):
    return request(c, "DeleteShareGroupOffsets", 0, group_id=group, topics=[{"topic_name": t} for t in topics])


def delete_group(c, group="g"):
    return error_codes(request(c, "DeleteGroups", 2, groups_names=[group]))


def call_share_coordinator(c, api, version, topic, partitions, group="g"):
    def send():
        return call(c, api, version, c.partition(STATE)["leader"] if c.n > 1 else 1, group_id=group,
                    topics=[{"topic_id": topic, "partitions": partitions}])
    results = [p for t in retry(send, api)["results"] for p in t["partitions"]]
    expect_eq(set(error_codes(results)), {0}, api)
    return sorted(results, key=lambda p: p["partition"])


def read_states(c, topic, n, group="g"):
    """(start offset, whether there is state) of the first n partitions."""
    results = call_share_coordinator(c, "ReadShareGroupStateSummary", 1, topic, [{"partition": p} for p in range(n)], group)
    return [(p["start_offset"], p["state_epoch"] > 0) for p in results]


def record_progress(c, topic, start_offset):
    """As the leader of partition 0 does when records were accepted."""
    state = call_share_coordinator(c, "ReadShareGroupState", 0, topic, [{"partition": 0, "leader_epoch": 100}])[0]
    call_share_coordinator(c, "WriteShareGroupState", 1, topic, [
        {"partition": 0, "state_epoch": state["state_epoch"], "leader_epoch": 100, "start_offset": start_offset}])


@test
def members_share_partitions_and_hear_of_changes_without_another_heartbeat():
    with Cluster(1, conf={**CONF, "group.share.max.size": 4}) as c:
        t, names = create_topic(c, "t", 3), (f"first-{i}" for i in itertools.count())
        wait_for(lambda: Member(c, "a", "t", group=next(names)).first, 60, "a first heartbeat with an assignment")
        got = request(c, "IncrementalAlterConfigs", 1, resources=[{"resource_type": 32, "resource_name": "g", "configs": [
            {"name": "share.heartbeat.interval.ms", "value": "60000"}]}])
        expect_eq(error_codes(got), [0], str(got))
        a = Member(c, "a", "t").wait_assigned(t, 3)
        wait_for(lambda: a.send()["heartbeat_interval_ms"] == 60000, 30, "the group's own interval")
        a.line.send("ShareGroupHeartbeat", 1, **a.fields(subscribed_topic_names=None))
        members = [a, Member(c, "b", "t")]
        expect_eq((len(a.take(a.line.receive("ShareGroupHeartbeat", 1))), len(members[1].first)), (2, 1), "the shares of two")
        members += [Member(c, name, "t") for name in "cd"]
        held = sorted(p for m in members for _, p in m.beat())
        expect_eq(held, [0, 0, 1, 1, 2, 2], "four members on three partitions")
        group = describe(c)
        expect_eq((group["group_state"], group["assignor_name"], group["assignment_epoch"]), ("Stable", "simple", a.epoch), "group")
        expect_eq({m["member_id"]: {(x["topic_id"], p) for x in m["assignment"]["topic_partitions"] for p in x["partitions"]}
                   for m in group["members"]}, {m.name: m.assigned for m in members}, "described assignments")
        for code, words, fields in ((81, "group.share.max.size", {"member_id": "e", "member_epoch": 0}),
                                    (25, "epoch 0", {"member_id": "e"}), (110, "epoch 0", {"member_epoch": 1000}),
                                    (69, "not found", {"group_id": "none"}), (42, "36", {"member_id": "e" * 37}),
                                    (42, "static", {"member_epoch": -2}), (42, "RackId", {"rack_id": ""}),
                                    (42, "group.id", {"group_id": ""}),
                                    (42, "topic", {"member_epoch": 0, "subscribed_topic_names": []})):
            got = request(c, "ShareGroupHeartbeat", 1, **{**a.fields(), "member_id": "a", **fields})
            expect(got["error_code"] == code and words in got["error_message"], f"{fields}: {got}")
        for m in members:
            m.leave()
        expect_eq(list_groups(c, states_filter=["empty"], types_filter=["Share"])[-1], ("g", "share", "share", "Empty"), "listed")
        Member(c, "a", "t", group="lost").line.socket.close()
        wait_for(lambda: describe(c, "lost")["group_state"] == "Empty", 60, "a member without a connection to be removed")


@test
def share_partitions_follow_their_topics():
    with Cluster(1, conf=CONF) as c:
        a = Member(c, "a", "t")
        expect_eq(a.first, set(), "the assignment before the topic exists")
        t = create_topic(c, "t", 2)
        a.wait_assigned(t, 2)
        produce(c, "t", "--partition", 0, data=number_lines(0, 7))    # an undelete lowers progress to the end
        record_progress(c, t, 7)
        request(c, "CreatePartitions", 3, topics=[{"name": "t", "count": 3, "assignments": None}], timeout_ms=30000)
        a.wait_assigned(t, 3)
        states = [(7, True), (-1, True), (0, True)]
        expect_eq(read_states(c, t, 3), states, "an added partition starts at 0")
        delete_topic(c, "t")
        a.wait_assigned(t, 0)
        recreated = create_topic(c, "t", 1)
        a.wait_assigned(recreated, 1)
        expect_eq(read_states(c, recreated, 1), [(-1, True)], "a recreated topic")
        wait_for(lambda: c.weir("topics", "undelete", "t", "--as", "old", check=False).returncode == 0, 60, "the undelete")
        a.topics = ["old"]
        a.wait_assigned(t, 3)
        expect_eq(read_states(c, t, 1), states[:1], "the progress in a restored topic")
        expect_eq(read_states(c, t, 3), states, "all of its partitions")


@test
def a_partition_that_was_added_before_an_undelete_starts_at_zero():
    with Cluster(1, conf=CONF) as c:
        t, other = create_topic(c, "t", 1), create_topic(c, "other", 1)
        a = Member(c, "a", "t").wait_assigned(t, 1)
        produce(c, "t", data=number_lines(0, 7))
        record_progress(c, t, 7)
        a.topics = ["other"]
        a.wait_assigned(other, 1)
        request(c, "CreatePartitions", 3, topics=[{"name": "t", "count": 2, "assignments": None}], timeout_ms=30000)
        delete_topic(c, "t")
        a.topics = ["t"]
        a.wait_assigned(t, 0)
        wait_for(lambda: c.weir("topics", "undelete", "t", check=False).returncode == 0, 60, "the undelete")
        a.wait_assigned(t, 2)
        expect_eq(read_states(c, t, 2), [(7, True), (0, True)], "the start offsets")


@test
def state_that_is_created_again_never_repeats_an_epoch():
    with Cluster(1, conf=CONF) as c:
        t, epochs = create_topic(c, "t", 1), []
        for restarts in (False, True, False):
            member = Member(c, "a", "t")
            wait_for(member.beat, 60, "the partition")
            epochs += [call_share_coordinator(c, "ReadShareGroupStateSummary", 1, t, [{"partition": 0}])[0]["state_epoch"]]
            member.leave()
            expect_eq(delete_group(c), [0], "deleting the group")
            if restarts:
                c.restart(1)
        expect_eq(epochs, sorted(set(epochs)), "the state epochs of three groups with one name")


@test
def administrators_reset_and_delete_only_empty_groups():
    with Cluster(1, conf={**CONF, "offsets.retention.check.interval.ms": 50}) as c:
        t, u = create_topic(c, "t", 3), create_topic(c, "u", 1)
        expect_eq(error_codes(delete_offsets(c, "t")), [69], "deleting the offsets of no group")
        expect_eq((error_codes(alter_offsets(c, "none", [(0, 1)])), list_groups(c)), ([0, 3], []), "resetting no topic")
        got = alter_offsets(c, "t", [(0, 5), (1, 6), (1, 9), (2, -2), (3, 0)])
        expect_eq((error_codes(got), got["responses"][0]["topic_id"]), ([0, 0, 0, 42, 42, 3], t), "a reset that creates the group")
        expect_eq(read_states(c, t, 3), [(5, True), (6, True), NO_STATE], "after the reset")
        a = Member(c, "a", "t", "u")
        wait_for(lambda: len(a.beat()) == 4, 60, "all partitions")
        expect_eq(read_states(c, t, 2), [(5, True), (6, True)], "after a join")
        expect_eq([error_codes(alter_offsets(c, "t", [(0, 1)])), error_codes(delete_offsets(c, "t")), delete_group(c)],
                  [[68]] * 3, "changes while the group has a member")
        a.leave()
        call_share_coordinator(c, "InitializeShareGroupState", 0, t, [{"partition": 0, "state_epoch": 500, "start_offset": 9}])
        expect_eq(error_codes(alter_offsets(c, "t", [(0, 2)])), [0, 0], "a reset of state with a higher epoch")
        expect_eq(read_states(c, t, 2), [(2, True), (6, True)], "after the second reset")
        expect_eq(error_codes(delete_offsets(c, "t", "t", "none")), [0, 0, 42, 3], "deleting offsets")
        expect_eq((read_states(c, t, 3), read_states(c, u, 1)), ([NO_STATE] * 3, [(-1, True)]), "after the deletion")
        expect_eq(error_codes(delete_offsets(c, "t")), [0, 3], "deleting them again")
        c.restart(1)
        for epoch in (0, -1):
            request(c, "ConsumerGroupHeartbeat", 1, group_id="expires", member_epoch=epoch, **CONSUMER)
        wait_for(lambda: len(list_groups(c)) < 2, 60, "an empty consumer group to expire")
        expect_eq((describe(c)["group_state"], delete_group(c), read_states(c, u, 1)), ("Empty", [0], [NO_STATE]), "DeleteGroups")
        expect_eq(error_codes(commit_offset(c, "g")), [0], "a consumer takes the id")
        c.restart(1)
        expect_eq(list_groups(c), [("g", "classic", "", "Empty")], "after a restart")
        expect_eq(delete_group(c), [0], "deleting the classic group")
        Member(c, "a", "u").wait_assigned(u, 1)


def commit_offset(c, group):
    return request(c, "OffsetCommit", 8, group_id=group, generation_id_or_member_epoch=-1,
                   topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 0}]}])


def commit_in_transaction(c, group):
    call(c, "FindCoordinator", 4, key_type=1, coordinator_keys=["x"])
    producer = request(c, "InitProducerId", 4, transactional_id="x", transaction_timeout_ms=600000, producer_id=-1,
                       producer_epoch=-1)
    return request(c, "TxnOffsetCommit", 5, transactional_id="x", group_id=group, producer_id=producer["producer_id"],
                   producer_epoch=producer["producer_epoch"], generation_id=-1,
                   topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 0}]}])


@test
def a_group_id_belongs_to_one_kind_of_group():
    with Cluster(1, conf={**CONF, "transaction.state.log.num.partitions": 1}) as c:
        a = Member(c, "a", "t").wait_assigned(create_topic(c, "t", 1), 1)
        for codes, api, version, fields in (
                ([23], "JoinGroup", 5, {"session_timeout_ms": 30000, "protocol_type": "consumer", "protocols": [{"name": "range"}]}),
                ([25], "SyncGroup", 3, {"member_id": "a"}), ([25], "Heartbeat", 3, {"member_id": "a"}),
                ([0, 25], "LeaveGroup", 4, {"members": [{"member_id": "a"}]}), ([69], "ConsumerGroupHeartbeat", 1, CONSUMER),
                ([69], "OffsetDelete", 0, {}), ([0], "OffsetFetch", 7, {"topics": None})):
            expect_eq(error_codes(request(c, api, version, group_id="g", **fields)), codes, api)
        expect_eq(error_codes([commit_offset(c, "g"), commit_in_transaction(c, "g"), request(c, "DescribeGroups", 6, groups=["g"]),
                               request(c, "ConsumerGroupDescribe", 1, group_ids=["g"])]), [69] * 4, "commits and descriptions")
        expect("a consumer uses the id of a share group" in c.log_text(1), "the broker's log explains it")
        expect_eq(error_codes([commit_offset(c, "classic"), request(c, "ConsumerGroupHeartbeat", 1, group_id="consumer", **CONSUMER)]),
                  [0, 0], "other groups")
        for kind in ("classic", "consumer"):
            for got in (request(c, "ShareGroupHeartbeat", 1, **a.fields(group_id=kind, member_epoch=0)), describe(c, kind),
                        alter_offsets(c, "t", [(0, 0)], kind), delete_offsets(c, "t", group=kind)):
                expect(got["error_code"] == 69 and f"It is a {kind} group" in got["error_message"], str(got))
        expect_eq(list_groups(c, types_filter=["share"]), [("g", "share", "share", "Stable")], "share groups")
        expect(a.beat(), "the member is undisturbed")
        c.weir("cluster", "features", "downgrade", "share.version=0", "--yes")
        wait_for(lambda: a.send()["error_code"], 30, "the broker to follow")
        for got in (a.send(), describe(c), alter_offsets(c, "t", [(0, 0)]), delete_offsets(c, "t")):
            expect(got["error_code"] == 35 and "features upgrade share.version" in got["error_message"], str(got))


@test
def acls_guard_groups_and_topics():
    with Cluster(1, conf={**CONF, "authorizer.class.name": "weir", "allow.everyone.if.no.acl.found": "true"}) as c:
        def allow_only(operation, resource):
            c.weir("acls", "allow", "User:ANONYMOUS", operation, resource)
        t = create_topic(c, "t", 1)
        create_topic(c, "secret", 1)
        a = Member(c, "a", "t", "secret")
        wait_for(lambda: len(a.beat()) == 2, 60, "both topics")
        allow_only("describe", "groups/watched")
        allow_only("read", "groups/idle")
        c.weir("acls", "allow", "User:other", "read", "topics/secret")
        wait_for(lambda: a.send()["error_code"] == 29, 30, "a subscription to a hidden topic to be refused")
        got = describe(c)
        expect_eq((got["error_code"], got["members"]), (29, []), "a group that reads a hidden topic")
        a.leave()
        expect_eq(error_codes([request(c, "ShareGroupHeartbeat", 1, **a.fields(group_id="watched", member_epoch=0)),
                               alter_offsets(c, "t", [(0, 0)], "watched"), delete_offsets(c, "t", group="idle")]),
                  [30] * 3, "without READ, and without DELETE")
        got = request(c, "AlterShareGroupOffsets", 0, group_id="idle", topics=[
            {"topic_name": name, "partitions": [{"partition_index": 0, "start_offset": 4}]} for name in ("secret", "t")])
        expect_eq({r["topic_name"]: error_codes(r) for r in got["responses"]}, {"secret": [29], "t": [0]}, "a reset of two topics")
        expect_eq(read_states(c, t, 1, "idle"), [(4, True)], "the permitted topic")
        expect_eq(error_codes(delete_offsets(c, "secret")), [0, 29], "deleting the offsets of a hidden topic")
        got = request(c, "ShareGroupDescribe", 1, group_ids=["idle"], include_authorized_operations=True)["groups"][0]
        expect_eq(got["authorized_operations"], 1 << 3 | 1 << 8, "READ and DESCRIBE")


@test
def the_next_coordinator_keeps_the_members_and_resumes_an_initialization():
    conf = {**CONF, "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1}
    with Cluster(conf=conf) as c:
        t = create_topic(c, "t", 2)
        members = [Member(c, "a", "t").wait_assigned(t, 2), Member(c, "b", "t")]
        before = [(m.beat(), m.epoch) for m in members]
        record_progress(c, t, 7)
        c.wait_isr(OFFSETS, c.brokers)
        leader = c.partition(OFFSETS)["leader"]
        c.kill(leader)
        expect_eq([(m.beat(), m.epoch) for m in members], before, "assignments and epochs after the failover")
        c.restart(leader)
        c.wait_isr(OFFSETS, c.brokers)
        u = create_topic(c, "u", 2)
        share_coordinator = c.wait_leader(STATE)
        c.kill(share_coordinator)
        members.pop().leave()
        a = members[0]
        expect_eq(a.take(a.send(is_hurried=True, subscribed_topic_names=["t", "u"])), {(t, 0), (t, 1)}, "only initialized partitions")
        a.leave()
        leader = c.wait_leader(OFFSETS, other_than=share_coordinator)
        c.kill(leader)
        c.restart(leader)
        c.restart(share_coordinator)
        wait_for(lambda: read_states(c, u, 2) == [(-1, True)] * 2, 60, "the initialization, without a member")
        expect_eq(read_states(c, t, 2), [(7, True), (-1, True)], "the progress")


@test
def groups_survive_a_rewrite_of_the_log_and_kafka_reads_their_records():
    with Cluster(1, conf={**CONF, "offsets.topic.segment.bytes": 1 << 20}) as c:
        t = create_topic(c, "t", 2)
        a = Member(c, "a", "t").wait_assigned(t, 2)
        expect_eq(error_codes([alter_offsets(c, "t", [(0, 3)], group) for group in ("idle", "deleted")]), [0] * 4, "resets")
        for i in range(3):
            Member(c, "b", *(f"{i}-{k:0200}" for k in range(500))).leave()
        wait_for(lambda: "offsets log rewritten" in c.log_text(1), 60, "the rewrite")
        expect_eq(delete_group(c, "deleted"), [0], "DeleteGroups")
        a.beat()
        before = describe(c)
        c.kill(1)
        c.restart(1)
        expect_eq(describe(c), before, "the group after a restart")
        expect_eq([g[0] for g in list_groups(c)], ["g", "idle"], "groups")
        expect_eq(error_codes(delete_offsets(c, "t", group="idle")), [0, 0], "the idle group still knows its topic")
        logs = ",".join(sorted(glob.glob(os.path.join(c.log_dir(1, OFFSETS), "*.log"))))
        c.weir("local", "down")
        text = subprocess.run([*kafka_tools(), DUMP, "--offsets-decoder", "--files", logs], stdout=subprocess.PIPE, text=True,
                              check=True).stdout
        expect_eq(set(re.findall(r'key: {"type":"(\d+)"', text)), {str(n) for n in range(10, 16)}, "record types")
        expect('"topicName":"t","partitions":[0,1]' in text and not re.search("Unknown|Could not decode|Error at", text), text[-2000:])


if __name__ == "__main__":
    main()
