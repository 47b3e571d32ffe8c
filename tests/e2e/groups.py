#!/usr/bin/env python3
"""groups.py - consumer groups as applications use them: they share the work, go on where they stopped, and
survive their coordinator."""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from lib.clients import producer
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.members import Member, consumer, shares


def fill(c, topic, first, last, partitions):
    p = producer(c, enable_idempotence=True)    # a retry during a failover must not repeat records
    for i in range(first, last):
        p.produce(topic, str(i).encode(), partition=i % partitions)
    expect_eq(p.flush(30 * PATIENCE), 0, "records not acknowledged")


@test
def members_share_the_partitions_and_go_on_where_others_stopped():
    with Cluster() as c:
        c.create("t", partitions=6)
        fill(c, "t", 0, 3000, 6)
        seen = []
        members = [Member(c, "g", "t", seen) for _ in range(3)]
        wait_for(lambda: shares(members, 6), 30, "three members share six partitions")
        wait_for(lambda: len(set(seen)) == 3000, 60, "all records are read")
        members.pop().leave()
        wait_for(lambda: shares(members, 6), 30, "two members take over")
        fill(c, "t", 3000, 4000, 6)
        wait_for(lambda: len(set(seen)) == 4000, 60, "new records are read")
        for m in members:
            m.leave()
        before = len(seen)
        fill(c, "t", 4000, 4100, 6)
        last = Member(c, "g", "t", seen)
        wait_for(lambda: len(set(seen)) == 4100, 60, "a later member reads what is new")
        last.leave()
        expect_eq(len(seen) - before, 100, "records read after the others had committed theirs")


@test
def a_killed_coordinator_costs_no_offset_and_no_rebalance():
    with Cluster() as c:
        c.create("t", partitions=3)
        seen = []
        members = [Member(c, "g", "t", seen) for _ in range(2)]
        wait_for(lambda: all(m.owned for m in members), 30, "both have work")
        fill(c, "t", 0, 300, 3)
        wait_for(lambda: len(set(seen)) == 300, 60, "the first records")
        rebalances = [m.rebalances for m in members]
        for n in range(3):
            partition = partition_of("g")
            leader = c.partition("__consumer_offsets", partition)["leader"]
            c.kill(leader)
            fill(c, "t", 300 + 100 * n, 400 + 100 * n, 3)
            wait_for(lambda n=n: len(set(seen)) == 400 + 100 * n, 60, "what came after the kill")
            c.restart(leader)
        expect_eq([m.rebalances for m in members], rebalances, "rebalances")
        expect_eq(len(seen), 600, "records read, none of them twice")
        for m in members:
            m.leave()


def partition_of(group, partitions=50):
    h = 0
    for unit in group:
        h = (31 * h + ord(unit)) & 0xffffffff
    return (h & 0x7fffffff) % partitions


@test
def a_static_member_comes_back_to_its_partitions():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=4, rf=1)
        members = [Member(c, "g", "t", [], group_instance_id=f"i{n}") for n in range(2)]
        wait_for(lambda: shares(members, 4), 30, "both have work")
        owned, rebalances = members[0].owned, members[1].rebalances
        members[0].leave()
        members[0] = Member(c, "g", "t", [], group_instance_id="i0")
        wait_for(lambda: members[0].owned, 30, "it has work again")
        expect_eq(members[0].owned, owned, "partitions of the restarted member")
        expect_eq(members[1].rebalances, rebalances, "rebalances of the other one")
        for m in members:
            m.leave()


@test
def offsets_survive_a_restart_of_everything():
    with Cluster() as c:
        c.create("t", partitions=2)
        fill(c, "t", 0, 10, 2)
        one = consumer(c, "g")
        one.commit(offsets=[TopicPartition("t", 0, 3), TopicPartition("t", 1, 4)], asynchronous=False)
        one.close()
        c.weir("local", "down")
        c.weir("local", "up")
        again = consumer(c, "g")
        got = again.committed([TopicPartition("t", 0), TopicPartition("t", 1)], timeout=20 * PATIENCE)
        expect_eq([p.offset for p in got], [3, 4], "committed offsets")
        again.close()


@test
def the_log_of_offsets_stays_short_and_says_the_same():
    """Long names make a long log soon."""
    with Cluster() as c:
        topic, group = "t" * 240, "g" * 200
        c.create(topic, partitions=50)
        one, other = consumer(c, group), consumer(c, "other")   # at another coordinator
        other.commit(offsets=[TopicPartition(topic, 1, 5)], asynchronous=False)
        log = f"__consumer_offsets-{partition_of(group)}"

        def commit_until_cut():
            for n in range(50):
                one.commit(offsets=[TopicPartition(topic, p, n + p) for p in range(50)], asynchronous=False)
            return max(r["start"] for r in c.json("partitions", "offsets", log)["items"]) > 0
        wait_for(commit_until_cut, 120, "the log is cut")
        one.commit(offsets=[TopicPartition(topic, 0, 3)], asynchronous=False)
        c.kill(c.partition("__consumer_offsets", partition_of(group))["leader"])
        for who, want in ((group, [3, 50, 98]), ("other", [-1001, 5, -1001])):
            reader = consumer(c, who)
            got = reader.committed([TopicPartition(topic, p) for p in (0, 1, 49)], timeout=20 * PATIENCE)
            expect_eq([p.offset for p in got], want, "committed offsets")
            reader.close()
        one.close()
        other.close()


@test
def the_offsets_get_their_replicas_when_the_brokers_are_there():
    with Cluster() as c:
        c.create("t", rf=1, assignment=[[1]])
        c.kill(2)
        c.kill(3)
        # Until the controller knows it the topic gets three replicas, of which two must be there.
        wait_for(lambda: [b["state"] for b in c.json("brokers", "list")["items"]] == ["up", "fenced", "fenced"], 10,
                 "two brokers to be known as dead")
        one = consumer(c, "g")
        one.commit(offsets=[TopicPartition("t", 0, 7)], asynchronous=False)
        one.close()
        c.restart(2)
        c.restart(3)

        def is_wide():
            rows = c.json("partitions", "list", "__consumer_offsets")["items"]
            return all(len(r["replicas"]) == 3 == len(r["isr"]) for r in rows)
        wait_for(is_wide, 60, "three replicas of each partition")


@test
def nothing_is_cut_that_could_not_be_written_again():
    """The coordinator's followers are gone when its log is long enough to be rewritten."""
    with Cluster() as c:
        topic, group = "t" * 240, "g" * 200
        c.create(topic, partitions=50)
        one = consumer(c, group)
        for n in range(40):
            one.commit(offsets=[TopicPartition(topic, p, n + p) for p in range(50)], asynchronous=False)
        leader = c.partition("__consumer_offsets", partition_of(group))["leader"]
        others = [b for b in c.brokers if b != leader]
        for b in others:
            c.kill(b)
        for n in range(200):    # refused, or never committed
            one.commit(offsets=[TopicPartition(topic, p, 1000) for p in range(50)], asynchronous=True)
        time.sleep(2)
        for b in others:
            c.restart(b)
        c.wait_isr("__consumer_offsets", [1, 2, 3], partition_of(group))
        one.commit(offsets=[TopicPartition(topic, 0, 7)], asynchronous=False)
        c.kill(leader)
        reader = consumer(c, group)
        got = reader.committed([TopicPartition(topic, p) for p in range(50)], timeout=20 * PATIENCE)
        expect(got[0].offset == 7 and all(p.offset in (39 + i, 1000) for i, p in enumerate(got) if i),
               f"offsets after the takeover: {[p.offset for p in got]}")
        reader.close()
        one.close()


@test
def operators_see_lag_and_move_offsets():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        fill(c, "t", 0, 100, 2)
        member = Member(c, "g", "t", [])
        wait_for(lambda: len(member.seen) == 100, 60, "all are read")
        expect_eq([g["group"] for g in c.json("groups", "list")["items"]], ["g"], "groups")
        wait_for(lambda: c.json("groups", "lag")["items"][0]["lag"] == 0, 20, "no lag")
        expect_eq(c.weir("groups", "delete", "g", "--yes", check=False).returncode, 1, "a group at work is kept")
        for how in ("--yes", "--dry-run"):
            expect_eq(c.weir("groups", "reset-offsets", "g", "--to", "earliest", how, check=False).returncode, 6,
                      f"a group at work is not moved, with {how}")
        member.leave()
        fill(c, "t", 100, 110, 2)
        expect_eq(c.json("groups", "lag", "g")["items"][0]["lag"], 10, "lag of new records")
        c.weir("groups", "reset-offsets", "g", "t-0", "--shift", "-5", "--yes")
        expect_eq([r["committed"] for r in c.json("groups", "describe", "g")["items"]], [45, 50], "after the shift")
        c.weir("groups", "delete", "g", "--yes")
        expect_eq(c.json("groups", "list")["items"], [], "groups")


@test
def kcat_reads_in_a_group():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        fill(c, "t", 0, 100, 2)
        run = subprocess.run(["kcat", "-b", c.bootstrap, "-G", "g", "t", "-q", "-e", "-X", "auto.offset.reset=earliest"],
                             stdout=subprocess.PIPE, timeout=60 * PATIENCE)
        expect_eq(len(run.stdout.split()), 100, "records")


if __name__ == "__main__":
    main()
