#!/usr/bin/env python3
"""nextgen.py - consumer groups with group.protocol=consumer (KIP-848): nobody stops for a rebalance, a coordinator's
death costs nothing, and clients of both protocols share a group while an application is upgraded."""
import glob
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.kafka_dump import DUMP, kafka_tools
from lib.member import Member, coordinator, is_shared
from lib.msg import call, call_at

CONSOLE = "org.apache.kafka.tools.consumer.ConsoleConsumer"
GROUPS = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"


def kafka(c, tool, *args, stdout=subprocess.PIPE):
    return subprocess.Popen([*kafka_tools(), tool, "--bootstrap-server", c.bootstrap, *args], stdout=stdout,
                            stderr=subprocess.STDOUT, text=True)


def partition_of(group, partitions=50):
    h = 0
    for unit in group:
        h = (31 * h + ord(unit)) & 0xffffffff
    return (h & 0x7fffffff) % partitions


def state(c, group):
    got = call_at(coordinator(c, group), "ConsumerGroupDescribe", 1, group_ids=[group])["groups"][0]
    return got["group_state"] if not got["error_code"] else got["error_code"]


@test
def members_share_the_partitions_and_only_those_that_move_stop():
    with Cluster() as c:
        c.create("t", partitions=12)
        members = [Member(c, "g", ["t"]) for _ in range(3)]
        wait_for(lambda: is_shared(members, 12), 30, "three members share twelve partitions")
        taken = [m.taken for m in members]
        members.append(Member(c, "g", ["t"]))
        wait_for(lambda: is_shared(members, 12), 30, "a fourth has its share")
        expect_eq(sum(m.taken for m in members) - sum(taken), 3, "partitions that changed hands")
        wait_for(lambda: state(c, "g") == "Stable", 10, "the group is stable")
        members.pop().leave()
        wait_for(lambda: is_shared(members, 12), 30, "the others take over")
        for m in members:
            m.leave()
        wait_for(lambda: state(c, "g") == "Empty", 10, "the group is empty")


@test
def a_killed_coordinator_costs_no_partition():
    with Cluster() as c:
        c.create("t", partitions=12)
        members = [Member(c, "g", ["t"]) for _ in range(3)]
        wait_for(lambda: is_shared(members, 12) and state(c, "g") == "Stable", 30, "they share")
        before = [(m.partitions(), m.epoch, m.taken) for m in members]
        for _ in range(3):
            leader = c.partition("__consumer_offsets", partition_of("g"))["leader"]
            c.kill(leader)
            wait_for(lambda: coordinator(c, "g") and state(c, "g") == "Stable", 30, "the next coordinator knows them")
            c.restart(leader)
        expect_eq([(m.partitions(), m.epoch, m.taken) for m in members], before, "partitions, epochs, what was taken")
        expect_eq([m.fenced for m in members], [0, 0, 0], "members that had to begin anew")
        for m in members:
            m.leave()


@test
def who_joins_while_the_coordinator_dies_gets_its_share():
    with Cluster() as c:
        c.create("t", partitions=20)
        members = [Member(c, "g", ["t"]) for _ in range(2)]
        wait_for(lambda: is_shared(members, 20), 30, "two share")
        for _ in range(3):
            leader = c.partition("__consumer_offsets", partition_of("g"))["leader"]
            members.append(Member(c, "g", ["t"]))
            c.kill(leader)
            wait_for(lambda: is_shared(members, 20), 60, f"{len(members)} share")
            c.restart(leader)
        for m in members:
            m.leave()


@test
def a_static_member_comes_back_to_its_partitions():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=4, rf=1)
        members = [Member(c, "g", ["t"], instance=f"i{n}") for n in range(2)]
        wait_for(lambda: is_shared(members, 4), 30, "both have work")
        owned, taken = members[0].partitions(), members[1].taken
        members[0].leave(-2)
        members[0] = Member(c, "g", ["t"], instance="i0")
        wait_for(lambda: members[0].partitions(), 30, "it has work again")
        expect_eq(members[0].partitions(), owned, "partitions of the restarted member")
        expect_eq((members[1].taken, members[1].given), (taken, 2 + taken), "what the other one noticed")
        for m in members:
            m.leave()


@test
def a_pattern_finds_topics_that_come_later():
    with Cluster(brokers=1) as c:
        c.create("orders-a", partitions=2, rf=1)
        c.create("other", partitions=2, rf=1)
        m = Member(c, "g", pattern="orders-.*")
        wait_for(lambda: len(m.partitions()) == 2, 30, "one topic")
        c.create("orders-b", partitions=3, rf=1)
        wait_for(lambda: len(m.partitions()) == 5, 30, "two topics")
        c.weir("topics", "delete", "orders-a", "--yes")
        wait_for(lambda: len(m.partitions()) == 3, 30, "one is left")
        m.leave()
        bad = call_at(coordinator(c, "g"), "ConsumerGroupHeartbeat", 1, group_id="g", member_id="m", member_epoch=0,
                      rebalance_timeout_ms=1000, subscribed_topic_regex="(a", topic_partitions=[])
        expect_eq(bad["error_code"], 128, "INVALID_REGULAR_EXPRESSION")
        expect("missing )" in bad["error_message"], bad["error_message"])


def commit_in_transaction(c, m, epoch):
    who = call_later(c, "InitProducerId", 4, transactional_id="tx", transaction_timeout_ms=60000)
    got = call(c, "TxnOffsetCommit", 5, transactional_id="tx", group_id=m.group, producer_id=who["producer_id"],
               producer_epoch=who["producer_epoch"], generation_id=epoch, member_id=m.id,
               topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 0,
                                                    "committed_metadata": ""}]}])
    return got["topics"][0]["partitions"][0]["error_code"]


def call_later(c, api, version, **fields):
    """The coordinator of transactions is made with the first question for it."""
    call(c, "FindCoordinator", 4, key_type=1, coordinator_keys=["tx"])
    return wait_for(lambda: (lambda got: got if got["error_code"] == 0 else None)(call(c, api, version, **fields)), 30,
                    f"an answer to {api}")


@test
def a_commit_needs_the_epoch_of_its_member():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=1, rf=1)
        m = Member(c, "g", ["t"])
        wait_for(m.partitions, 30, "it has work")

        def commit(epoch, member, version=9):
            got = call(c, "OffsetCommit", version, group_id="g", generation_id_or_member_epoch=epoch, member_id=member,
                       topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 0,
                                                            "committed_metadata": ""}]}])
            return got["topics"][0]["partitions"][0]["error_code"]
        expect_eq(commit(m.epoch, m.id), 0, "a member's commit")
        expect_eq(commit(m.epoch + 1, m.id), 113, "STALE_MEMBER_EPOCH")
        expect_eq(commit(m.epoch, "nobody"), 25, "UNKNOWN_MEMBER_ID")
        expect_eq(commit(-1, ""), 25, "nobody in particular, while there are members")
        expect_eq(commit(m.epoch, m.id, 8), 35, "UNSUPPORTED_VERSION")

        def fetch(epoch):
            return call(c, "OffsetFetch", 9, groups=[{"group_id": "g", "member_id": m.id, "member_epoch": epoch,
                                                      "topics": None}])["groups"][0]["error_code"]
        expect_eq((fetch(m.epoch), fetch(m.epoch + 1)), (0, 113), "fetches")
        expect_eq([commit_in_transaction(c, m, epoch) for epoch in (m.epoch, m.epoch + 1)], [0, 22],
                  "commits in a transaction")
        m.leave()
        expect_eq(commit(-1, ""), 0, "an operator's commit to an empty group")


@test
def a_group_has_configs_of_its_own():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        c.weir("configs", "set", "groups/g", "consumer.session.timeout.ms=2000", "consumer.heartbeat.interval.ms=300")
        members = [Member(c, "g", ["t"], instance=f"i{n}") for n in range(2)]
        wait_for(lambda: is_shared(members, 2), 30, "both have work")
        got = call_at(coordinator(c, "g"), "ConsumerGroupHeartbeat", 1, group_id="other", member_id="m", member_epoch=0,
                      rebalance_timeout_ms=1000, subscribed_topic_names=["t"], topic_partitions=[])
        expect(got["heartbeat_interval_ms"] != 300, "another group's interval is not its own")
        members.pop().leave(0)
        wait_for(lambda: is_shared(members, 2), 10, "after two seconds the silent one is out")
        members.pop().leave()
        got = call(c, "ListConfigResources", 1, resource_types=[32])["config_resources"]
        expect_eq(got, [{"resource_name": "g", "resource_type": 32}], "groups with configs")
        refused = c.weir("configs", "set", "groups/g", "consumer.session.timeout.ms=5", check=False)
        expect(refused.returncode and "between" in refused.stderr, refused.stderr)


@test
def a_group_changes_its_protocol_while_its_members_live():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=4, rf=1)
        old = subprocess.Popen(["kcat", "-b", c.bootstrap, "-G", "g", "t", "-X", "heartbeat.interval.ms=200", "-X",
                                "partition.assignment.strategy=cooperative-sticky"],
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            def types():
                got = call(c, "ListGroups", 5)["groups"]
                return [(g["group_type"], g["group_state"]) for g in got]
            wait_for(lambda: types() == [("classic", "Stable")], 30, "a classic group")
            new = Member(c, "g", ["t"])
            wait_for(lambda: len(new.partitions()) == 2, 30, "half of the work is the new member's")
            wait_for(lambda: types() == [("consumer", "Stable")], 30, "a group of the new protocol")
            described = call(c, "ConsumerGroupDescribe", 1, group_ids=["g"])["groups"][0]["members"]
            expect_eq(sorted(m["member_type"] for m in described), [0, 1], "one of each kind")
            new.leave()
            wait_for(lambda: types() == [("classic", "Stable")], 30, "a classic group again")
        finally:
            old.terminate()
            old.wait(10)


def records(c, text):
    subprocess.run(["kcat", "-b", c.bootstrap, "-P", "-t", "t", "-X", "enable.idempotence=true"], input=text, text=True,
                   check=True)


@test
def kafkas_console_consumer_reads_and_its_tools_describe_it():
    with Cluster() as c:
        c.create("t", partitions=4)
        records(c, "\n".join(map(str, range(1000))))
        # A consumer writes a value and its line end separately, so two of them cannot share a file.
        files, readers = [pathlib.Path(c.dir, f"read-{i}.txt") for i in range(2)], []
        for file in files:
            with file.open("w") as out:
                readers.append(kafka(c, CONSOLE, "--topic", "t", "--group", "g", "--from-beginning", "--command-property",
                                     "group.protocol=consumer", stdout=out))

        def read_numbers():
            return sorted(int(n) for file in files for n in re.findall(r"^(\d+)\n", file.read_text(), re.M))
        try:
            wait_for(lambda: coordinator(c, "g") and state(c, "g") == "Stable" and
                     len(call_at(coordinator(c, "g"), "ConsumerGroupDescribe", 1,
                                 group_ids=["g"])["groups"][0]["members"]) == 2, 60, "two consumers")
            text = kafka(c, GROUPS, "--describe", "--group", "g", "--members", "--verbose").communicate()[0]
            expect_eq(len(re.findall(r"console-consumer +2 ", text)), 2, f"members with two partitions in {text}")
            c.kill(c.partition("__consumer_offsets", partition_of("g"))["leader"])
            records(c, "\n".join(map(str, range(1000, 2000))))
            wait_for(lambda: set(read_numbers()) == set(range(2000)), 90, "every record to be read")
        finally:
            for r in readers:
                r.kill()
                r.wait()
        expect_eq(len(read_numbers()), 2000, "records read, duplicates included")


@test
def kafkas_dump_tool_reads_the_groups_records():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=4, rf=1)
        members = [Member(c, "g", ["t"]), Member(c, "g", pattern="t.*", instance="i")]
        wait_for(lambda: is_shared(members, 4), 30, "both have work")
        members[0].leave()
        members[1].leave(-2)
        log = glob.glob(os.path.join(c.log_dir(1, "__consumer_offsets", partition_of("g")), "*.log"))[0]
        c.weir("local", "down")
        text = subprocess.run([*kafka_tools(), DUMP, "--offsets-decoder", "--files", log],
                              stdout=subprocess.PIPE, text=True, check=True).stdout
        types = set(re.findall(r'key: {"type":"(\d+)"', text))
        expect(types >= {"3", "5", "6", "7", "8", "16"}, f"types {types}")
        expect("Unknown" not in text and "Could not decode" not in text, text[-2000:])


if __name__ == "__main__":
    main()
