#!/usr/bin/env python3
"""lag.py - how far behind groups are, as the brokers tell it; who is stuck, for whom a rebalance waits; offsets out
to files and back."""
import itertools
import json
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.member import Member, coordinator
from lib.msg import call, call_at


def consumer(c, group, **conf):
    base = {"bootstrap.servers": c.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
            "enable.auto.commit": False, "session.timeout.ms": 20000, "heartbeat.interval.ms": 200, "log_level": 0}
    base.update({k.replace("_", "."): v for k, v in conf.items()})
    return Consumer(base)


def fill(c, topic, n, partitions, timestamp=0):
    p = producer(c)
    for i in range(n):
        p.produce(topic, b"x" * 100, partition=i % partitions, timestamp=timestamp)
    expect_eq(p.flush(30 * PATIENCE), 0, "records not acknowledged")


def commit(c, group, offsets):
    """As somebody who is no member."""
    one = consumer(c, group)
    one.commit(offsets=[TopicPartition("t", p, at) for p, at in enumerate(offsets)], asynchronous=False)
    one.close()


def owns(member):
    member.poll(0.05)
    return member.assignment()


def lag_of(c, group):
    return next((g for g in c.json("groups", "lag", check=False)["items"] if g["group"] == group), None)


def rows(c, *args):
    return c.json("groups", *args)["items"]


@test
def lag_is_told_in_records_bytes_and_seconds():
    """Each partition is led by another broker: the coordinator asks them."""
    with Cluster() as c:
        c.create("t", assignment=[[1, 2], [2, 3], [3, 1]])
        fill(c, "t", 300, 3, timestamp=int(time.time() * 1000) - 3600000)
        commit(c, "g", [100, 90, 0])
        one = lag_of(c, "g")
        expect_eq((one["lag"], one["partitions"], one["unread"]), (110, 3, 3), "records, partitions, without a reader")
        expect(11000 < one["bytes"] < 30000, f"{one['bytes']} bytes of 110 records of 100 bytes")
        expect(3600 <= one["age_ms"] / 1000 < 3900, f"the next record was made an hour ago: {one['age_ms']} ms")
        said = rows(c, "describe", "g")
        expect_eq([(r["committed"], r["end"], r["lag"]) for r in said], [(100, 100, 0), (90, 100, 10), (0, 100, 100)],
                  "committed, end, lag")
        expect_eq([r["status"] for r in said][0], "current", "who has read everything")
        expect_eq(rows(c, "lag", "g")[0]["lag"], 110, "asked for by name")


@test
def lag_is_incomplete_only_while_a_coordinator_has_no_successor():
    with Cluster(conf={"offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1}) as c:
        c.create("t")
        commit(c, "g", [0])
        owner = c.partition("__consumer_offsets")["leader"]
        other = owner % 3 + 1
        c.kill(other)
        wait_for(lambda: c.weir("groups", "lag", check=False).returncode == 0, 30, "a fenced broker hides no group")
        expect(lag_of(c, "g"), "the group is not listed")
        c.kill(owner)
        wait_for(lambda: c.partition("__consumer_offsets")["leader"] != owner, 30, "the coordinator is fenced")
        result = c.weir("groups", "lag", check=False)
        expect_eq(result.returncode, 4, "the exit code of an incomplete list")
        expect(f"broker {owner} does not respond" in result.stderr, result.stderr)


@test
def what_a_silent_leader_knows_is_missing_and_nothing_else():
    with Cluster(controller_conf={"broker.session.timeout.ms": 60000, "broker.stall.max.ms": 60000}) as c:
        c.create("t", assignment=[[1, 2], [2, 3], [3, 1]])
        fill(c, "t", 300, 3)
        commit(c, "g", [50, 50, 50])
        coordinator = rows(c, "list")[0]["coordinator"]
        silent = coordinator % 3 + 1
        c.pause(silent)
        try:
            args = ["groups", "lag", "g", "-b", c.brokers[coordinator]["address"]]
            text = subprocess.run([WEIR, *args, "-o", "json"], stdout=subprocess.PIPE, text=True, timeout=60).stdout
        finally:
            c.resume(silent)
        expect('"lag":100,' in text, f"two of three partitions are known: {text}")


@test
def a_group_that_stands_still_is_stuck_and_named():
    with Cluster(brokers=1, conf={"group.stuck.ms": 1500}) as c:
        c.create("t", partitions=1, rf=1)
        fill(c, "t", 100, 1)
        member = consumer(c, "g", client_id="billing")
        member.subscribe(["t"])
        first = wait_for(lambda: member.poll(0.1), 30, "a record")
        member.commit(first, asynchronous=False)
        wait_for(lambda: lag_of(c, "g")["status"] == "stuck", 20, "the group to be stuck")
        health, check = c.weir("cluster", "health"), c.weir("cluster", "check", check=False)
        expect("group g is stuck" in health.stdout, f"health: {health.stdout}")
        expect_eq(check.returncode, 1, "exit code of check")
        expect("group g is stuck" in check.stdout, f"check: {check.stdout}")
        member.commit(offsets=[TopicPartition("t", 0, 100)], asynchronous=False)
        expect_eq(lag_of(c, "g")["status"], "current", "once it has moved on")
        expect_eq(c.weir("cluster", "check", check=False).returncode, 0, "check, then")
        member.close()
        fill(c, "t", 10, 1)
        expect_eq(lag_of(c, "g")["status"], "stopped", "without members")


@test
def who_holds_up_a_rebalance_is_named():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        sleeper = consumer(c, "g", client_id="sleeper")
        sleeper.subscribe(["t"], on_revoke=lambda *_: None)
        wait_for(lambda: owns(sleeper), 30, "the first has work")
        late = consumer(c, "g", client_id="late")
        late.subscribe(["t"])
        wait_for(lambda: owns(late) or "waits for members" in c.log_text(1), 20, "a line in the log")
        line = next(r for r in c.log_text(1).splitlines() if "waits for members" in r)
        expect("sleeper (/127.0.0.1)" in line and "late" not in line, line)
        said = c.weir("groups", "describe", "g").stdout
        expect("for sleeper (/127.0.0.1)" in said, said)
        wait_for(lambda: "rebalance of group g has waited" in c.weir("cluster", "health").stdout, 20, "health to say so")
        wait_for(lambda: owns(sleeper) and owns(late), 30, "both have work")
        expect("waited" not in c.weir("cluster", "health").stdout, "it is over")
        sleeper.close()
        late.close()


@test
def members_of_the_new_protocol_are_awaited_by_name():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        fill(c, "t", 20, 2)

        def beat(member, epoch, **fields):
            out = call_at(c.bootstrap, "ConsumerGroupHeartbeat", 1, client_id=member, group_id="g", member_id=member,
                          member_epoch=epoch, instance_id=None, rack_id=None, subscribed_topic_regex=None,
                          server_assignor=None, **fields)
            expect_eq(out["error_code"], 0, f"heartbeat of {member}: {out['error_message']}")
            return out["member_epoch"]
        joins = {"rebalance_timeout_ms": 60000, "subscribed_topic_names": ["t"], "topic_partitions": []}
        says_nothing = {"rebalance_timeout_ms": -1, "subscribed_topic_names": None, "topic_partitions": None}
        find = {"key_type": 0, "coordinator_keys": ["g"]}
        wait_for(lambda: not call_at(c.bootstrap, "FindCoordinator", 4, **find)["coordinators"][0]["error_code"], 20,
                 "a coordinator")
        epoch = beat("holder", 0, **joins)
        wait_for(lambda: sum(r["member"] == "holder" for r in rows(c, "describe", "g")) == 2, 20, "all is the holder's")
        expect_eq([(g["state"], g["members"], g["unread"]) for g in rows(c, "lag")], [("Stable", 1, 0)], "one member")
        beat("late", 0, **joins)
        beat("holder", epoch, **says_nothing)   # and lets go of nothing
        wait_for(lambda: "waits for members to revoke" in c.log_text(1), 20, "a line in the log")
        said = c.weir("groups", "describe", "g").stdout
        expect("for holder (/127.0.0.1)" in said, said)


@test
def offsets_about_to_expire_are_a_warning():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=1, rf=1)
        commit(c, "keeps", [0])
        one = {"partition_index": 0, "committed_offset": 0, "committed_metadata": ""}
        call_at(c.bootstrap, "OffsetCommit", 3, group_id="soon", generation_id_or_member_epoch=-1, member_id="",
                retention_time_ms=3600000, topics=[{"name": "t", "partitions": [one]}])
        done = c.weir("cluster", "check", check=False)
        expect_eq(done.returncode, 1, "exit code")
        expect("group soon expire in 59m" in done.stdout and "keeps" not in done.stdout, done.stdout)
        expect_eq(c.weir("cluster", "health").returncode, 0, "nothing is wrong yet")


@test
def offsets_go_to_files_and_back():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=3, rf=1)
        fill(c, "t", 300, 3)
        commit(c, "a", [10, 20, 30])
        commit(c, "b", [40, 50, 60])
        path = os.path.join(c.dir, "offsets.csv")
        with open(path, "w", encoding="utf-16") as f:   # as a spreadsheet of Windows saves it
            f.write(c.weir("groups", "export").stdout.replace(",", ";").replace("\n", "\r\n"))
        commit(c, "a", [1, 2, 3])
        expect_eq([r["old"] for r in c.json("groups", "import", path, "--dry-run")["items"]], [1, 2, 3, 40, 50, 60], "old")
        expect_eq(c.weir("groups", "import", path, check=False).returncode, 6, "without consent")
        expect_eq([r["committed"] for r in rows(c, "describe", "a")], [1, 2, 3], "nothing was written so far")
        c.weir("groups", "import", path, "--yes")
        expect_eq([r["committed"] for r in rows(c, "describe", "a")], [10, 20, 30], "as exported")
        c.weir("groups", "reset-offsets", "b", "--to", "earliest", "--yes")
        c.weir("groups", "reset-offsets", "b", "--file", path, "--yes")
        expect_eq([r["committed"] for r in rows(c, "describe", "b")], [40, 50, 60], "of its own group")
        with open(path, "w") as f:
            f.write("t,0,5\nelsewhere,0,5\n")
        done = c.weir("groups", "import", path, "--group", "a", "--yes", check=False)
        expect_eq(done.returncode, 7, "exit code for a topic that is not there")
        expect("line 2" in done.stderr and "elsewhere-0" in done.stderr, done.stderr)
        expect_eq([r["committed"] for r in rows(c, "describe", "a")], [10, 20, 30], "after that")
        for odd in ("a ", "a\r"):
            commit(c, odd, [7, 8, 9])
            done = c.weir("groups", "export", odd, check=False)
            expect(done.returncode == 1 and not done.stdout and "-o json" in done.stderr, f"{odd!r} as CSV: {done}")
        far = c.json("groups", "reset-offsets", "a", "--shift", str(2**63 - 1), "--dry-run")["items"]
        expect_eq(far, c.json("groups", "reset-offsets", "a", "--to", "latest", "--dry-run")["items"], "the largest shift")


@test
def a_file_of_offsets_is_read_as_meant_or_refused():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        fill(c, "t", 20, 2)
        path, head = os.path.join(c.dir, "f"), "group,topic,partition,offset"

        def read(text):
            with open(path, "w") as f:
                f.write(text)
            done = c.weir("groups", "import", path, "--dry-run", "-o", "json", check=False)
            return done.stderr if done.returncode else [r["new"] for r in json.loads(done.stdout)["items"]]
        for text, says in ((f'{head},metadata\ng,t,0,5,"x\ng,t,1,5,\n', "line 2: a quote is opened"),
                           (f"{head}\ng,t,0,1,234\n", "line 2: 5 cells for 4"),
                           (f"{head},metadata\ng,t,0,1,234,\n", "line 2: 6 cells for 5"), ("g,t,0,1,234\n", "5 cells for 4")):
            expect(says in read(text), f"{text!r}: {read(text)}")
        for text in (f"{head}\ng,t,0,5,\n", f"{head}\ng,t,0,5,# as of Monday\n", f'{head},metadata\ng,t,0,5,"x"',
                     '# saved\n[{"group":"g","topic":"t","partition":0,"offset":5}]'):
            expect_eq(read(text), [5], repr(text))


@test
def any_number_may_be_committed_as_an_offset_or_a_time():
    """Sums and differences of these overflow, which the sanitizers tell."""
    ends = (-2**63, -1, 1, 2**63 - 1)
    with Cluster(brokers=1) as c:
        c.create("t", partitions=1, rf=1)
        fill(c, "t", 3, 1)
        commit(c, "g", [0])
        for version, ms, offset in itertools.product((1, 2), ends, (*ends, -2**63, 2**63 - 1)):
            call(c, "OffsetCommit", version, group_id="g", generation_id_or_member_epoch=-1, member_id="", retention_time_ms=ms,
                 topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": offset, "commit_timestamp": ms}]}])
            expect_eq(c.weir("groups", "describe", "g", "-o", "wide", check=False).stderr, "", f"describe at {offset}, {ms}")
        c.restart(1)
        commit(c, "g", [1])
        expect_eq([r["lag"] for r in rows(c, "describe", "g")], [2], "lag in the end")


@test
def odd_names_of_groups_are_told_and_spoil_nothing_else():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        done = c.weir("groups", "reset-offsets", "g", "t", "t-0", "--to", "0", "--yes", "-o", "json")
        expect("there is no group g yet" in done.stderr and len(json.loads(done.stdout)["items"]) == 2, str(done))
        for name in ("", "g\0h", "x" * 1000):
            call(c, "OffsetCommit", 8, group_id=name, generation_id_or_member_epoch=-1, member_id="",
                 topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 0}]}])
        done = c.weir("groups", "export", "-o", "json", check=False)
        expect_eq((done.returncode, done.stderr.count("is left out")), (4, 2), done.stderr)
        expect_eq(sorted(len(r["group"]) for r in json.loads(done.stdout)["items"]), [1, 1, 1000], "groups in the file")
        expect_eq(sum(len(row) > 200 for row in c.weir("groups", "list").stdout.splitlines()), 1, "long rows")
        expect_eq(c.weir("groups", "delete", "nobody", "--yes", check=False).returncode, 7, "exit code of delete")
        expect("40000 bytes" in c.weir("groups", "describe", "x" * 40000, check=False).stderr, "a name that is too long")


@test
def a_group_at_work_is_not_moved_by_a_file():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=1, rf=1)
        member = consumer(c, "g")
        member.subscribe(["t"])
        wait_for(lambda: owns(member), 30, "it has work")
        path = os.path.join(c.dir, "f.csv")
        with open(path, "w") as f:
            f.write("t,0,0\n")
        done = c.weir("groups", "import", path, "--group", "g", "--yes", check=False)
        expect_eq(done.returncode, 6, "exit code")
        expect("stop them first" in done.stderr, done.stderr)
        member.close()


@test
def who_may_not_join_is_told_why():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=1, rf=1)
        hasty = consumer(c, "g", session_timeout_ms=1000, client_id="hasty")
        hasty.subscribe(["t"])
        wait_for(lambda: hasty.poll(0.1) and "session.timeout.ms is 1000" in c.log_text(1), 20, "the sentence")
        hasty.close()
        member = consumer(c, "g", partition_assignment_strategy="range")
        member.subscribe(["t"])
        wait_for(lambda: owns(member), 30, "it has work")
        other = consumer(c, "g", partition_assignment_strategy="roundrobin")
        other.subscribe(["t"])
        wait_for(lambda: (other.poll(0.1), "has nothing in common" in c.log_text(1))[1], 20, "the sentence")
        member.close()
        other.close()


@test
def refusals_by_a_group_at_work_say_the_way_out():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=1, rf=1)
        m = Member(c, "g", ["t"], instance="i")
        wait_for(m.partitions, 30, "it has work")
        at = coordinator(c, "g")
        gone = call_at(at, "DeleteGroups", 3, groups_names=["g"])["results"][0]
        expect("stop them first" in gone["error_message"], gone)
        twin = call_at(at, "ConsumerGroupHeartbeat", 1, group_id="g", member_id="m", instance_id="i", member_epoch=0,
                       rebalance_timeout_ms=1000, subscribed_topic_names=["t"], topic_partitions=[])
        expect("holds this group.instance.id: stop it" in twin["error_message"], twin)
        worker = call_at(at, "JoinGroup", 2, group_id="g", session_timeout_ms=10000, rebalance_timeout_ms=10000,
                         member_id="", protocol_type="connect", protocols=[{"name": "default", "metadata": b""}])
        expect_eq(worker["error_code"], 23, "INCONSISTENT_GROUP_PROTOCOL")
        expect("give it a group.id of its own" in c.log_text(1), "the broker's log has no way out")
        m.leave()


if __name__ == "__main__":
    main()
