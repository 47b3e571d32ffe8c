#!/usr/bin/env python3
"""share_failures.py - share consumers of three brokers, while leaders move, brokers are killed and disks are full."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from full_disks import fill_to_the_reserve
from lib.cluster import expect, expect_eq, main, test
from lib.share_consumer import ACCEPT, RELEASE, ShareConsumer, find_leaders, make_acks
from lib.share_queue import expect_nothing, queue_of, start_poll, take
from lib.wire import reassign

NOT_LEADER = 6


@test
def a_former_leader_names_the_new_one():
    with queue_of(assignment=[[1, 2]]) as q:
        s, p = q.open(), q.first
        q.write(1)
        acks = make_acks(take(s).records, ACCEPT)
        start_poll(s)
        expect_eq(reassign(q.c, "t", {0: [2, 3]}), {}, "errors of the reassignment")
        expect_eq(s.finish().errors, {p: NOT_LEADER}, "errors of the waiting fetch")
        new = q.c.partition("t")
        for got in s.fetch(acks=acks), s.acknowledge(acks):
            expect_eq((got.errors, got.ack_errors), ({p: NOT_LEADER},) * 2, "errors")
            expect_eq(got.partitions[p]["current_leader"]["leader_id"], new["leader"], "the new leader")
            expect_eq([f"{e['host']}:{e['port']}" for e in got.fields["node_endpoints"]],
                      [q.c.brokers[new["leader"]]["address"]], "its address")
        s = q.open(broker=new["leader"], member=s.member)
        expect(s.acknowledge(acks).errors, "the new leader accepts a record that it has not delivered")
        expect_eq(take(s).ranges(p), [(0, 0, 1)], "the record at the new leader")


@test
def confirmed_acknowledgements_survive_killed_leaders_and_coordinators():
    with queue_of(assignment=[[1, 2, 3], [2, 3, 1], [3, 1, 2]], share_delivery_count_limit=10) as q:
        accepted, n_written = set(), 0
        for topic in "t", "__share_group_state", "__consumer_offsets":
            for n in range(3):
                q.write(10, n)
            n_written += 30
            with ShareConsumer(q.c, "g", "t") as consumer:
                held = consumer.take(30)
                consumer.settle(held[::2])
                accepted |= {r[:2] for r in held[::2]}
                victim = next(iter(find_leaders(q.c, topic).values()))
                q.c.kill(victim)
                held = held[1::2]
                while True:
                    expect_eq({r[:2] for r in held} & accepted, set(), "records that came again after a confirmed accept")
                    accepted |= {r[:2] for r in set(held) - consumer.acknowledge(held, ACCEPT)}
                    if len(accepted) == n_written:
                        break
                    held = consumer.take(1)
            q.c.restart(victim)
            q.c.wait_isr("__share_group_state", [1, 2, 3])
        for at, leader in find_leaders(q.c, "t").items():
            s = q.connect(leader)
            s.fetch([at], max_records=0)
            expect_nothing(s)


@test
def a_queue_drains_with_all_disks_at_the_reserve():
    with queue_of(assignment=[[1, 2, 3]]) as q:
        q.write(10)
        fill_to_the_reserve(q.c, 1, 2, 3)
        with ShareConsumer(q.c, "g", "t") as consumer:
            held = consumer.take(10)
            consumer.settle(held[:9])
            consumer.settle(held[9:], RELEASE)
        q.c.kill(1)
        with ShareConsumer(q.c, "g", "t") as consumer:
            held = consumer.take(1)
            expect_eq([r[1:3] for r in held], [(9, 2)], "offsets and delivery counts at the next leader")
            consumer.settle(held)


main()
