#!/usr/bin/env python3
"""share_leader.py - share partitions whose log is truncated, deleted or mirrored."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import mirror
from lib.clients import producer, read_all, send_ok
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.share_consumer import ACCEPT, REJECT, SHARE_CONF, ShareConsumer, configure_group
from lib.share_queue import queue_of, start_poll, take

UNKNOWN_TOPIC = 3


def settle_all(c, n):
    """Returns the offsets of the next n records, once all of them are accepted."""
    with ShareConsumer(c, "g", "t") as consumer:
        held = consumer.take(n)
        wait_for(lambda: not consumer.acknowledge(held, ACCEPT), 60, "a confirmed accept")
    return sorted(r.offset for r in held)


def elect_unclean(c):
    """Returns the leader."""
    c.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss", check=False)
    return c.partition("t")["leader"]


@test
def records_that_replace_those_lost_in_an_unclean_election_are_delivered():
    with queue_of(assignment=[[1, 2]], topic={"min_insync_replicas": 1}) as q:
        q.write(2)
        q.c.kill(2)
        q.c.wait_isr("t", [1])
        q.write(3)
        expect_eq(settle_all(q.c, 5), list(range(5)), "offsets at the first leader")
        q.c.kill(1)
        q.c.restart(2)
        wait_for(lambda: elect_unclean(q.c) == 2, 30, "the unclean election")
        q.write(6)    # the log is longer than before when the group returns
        expect_eq(settle_all(q.c, 6), list(range(2, 8)), "offsets after the election")
        expect("the share group is ahead of the log" in q.c.log_text(2), "the leader did not log the rewind")


@test
def deleting_the_topic_ends_a_waiting_fetch():
    with queue_of() as q:
        s = q.open()
        q.write(1)
        take(s)
        start_poll(s)
        q.c.weir("topics", "delete", "t", "--yes")
        expect_eq(s.finish().errors, {q.first: UNKNOWN_TOPIC}, "errors of the waiting fetch")


@test
def a_mirrored_topic_is_a_queue_before_and_after_a_failover():
    with mirror.pair(copy_conf=SHARE_CONF) as (source, copy):
        source.create("t", rf=1)
        send_ok(producer(source), "t", b"mirrored")
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        copy.create("dlq.t", rf=1, errors_deadletterqueue_group_enable="true")
        configure_group(copy, "g", share_auto_offset_reset="earliest", errors_deadletterqueue_topic_name="dlq.t",
                        errors_deadletterqueue_copy_record_enable="true")
        with ShareConsumer(copy, "g", "t") as consumer:
            consumer.settle(consumer.take(1), REJECT)
            wait_for(lambda: mirror.read_offsets(copy, "dlq.t") == [1], 30, "the dead letter")
            expect_eq([m.value() for m in read_all(copy, "dlq.t")], [b"mirrored"], "dead letters")
            mirror.failover(copy)
            send_ok(producer(copy), "t", b"own")
            expect_eq([r.value for r in consumer.take(1)], [b"own"], "records after the failover")


if __name__ == "__main__":
    main()
