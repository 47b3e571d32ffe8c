#!/usr/bin/env python3
"""producers.py - an idempotent producer that was silent goes on, whoever leads now and however that one came to its
log.  It waits no longer than clients do for a new leader."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect_eq, main, test, wait_for
from share_leader import elect_unclean

SOON = 10 * PATIENCE   # far below the 30 s for which a leader may wait for one that is silent


@test
def its_records_are_deleted_and_the_partition_moves():
    with Cluster() as c:
        c.create("t", [[1]])
        p = producer(c, enable_idempotence=True)
        for value in b"a", b"b":
            send_ok(p, "t", value)
        c.weir("topics", "trim", "t-0", "--before", "2", "--yes")
        for to in 2, 3:
            c.weir("replicas", "reassign", "--topics", "t", "--to", str(to), "--wait", "20s")
            expect_eq(c.partition("t")["leader"], to, "the leader")
            expect_eq(send_ok(p, "t", b"to %d" % to, seconds=SOON), to, "its offset")
        expect_eq(values(c, "t"), [b"to 2", b"to 3"], "what is there")


def continue_after_a_loss(is_automatic):
    """Of one producer the new leader has some records, of the other none."""
    with Cluster(brokers=2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, unclean_leader_election_enable=str(is_automatic).lower())
        known, unknown = (producer(c, enable_idempotence=True) for _ in range(2))
        send_ok(known, "t", b"kept")
        c.wait_isr("t", [1, 2])
        c.kill(2)
        c.wait_isr("t", [1])
        for p in known, unknown:
            for i in range(3):
                send_ok(p, "t", b"lost %d" % i)
        c.kill(1)
        c.restart(2)
        wait_for(lambda: (c.partition("t")["leader"] if is_automatic else elect_unclean(c)) == 2, 20, "the unclean election")
        send_ok(known, "t", b"known", seconds=SOON)
        send_ok(unknown, "t", b"unknown", seconds=SOON)
        expect_eq(values(c, "t"), [b"kept", b"known", b"unknown"], "what is there")


@test
def an_unclean_election_loses_its_last_records():
    continue_after_a_loss(is_automatic=True)


@test
def producers_do_not_wait_for_records_that_an_operator_has_given_up():
    continue_after_a_loss(is_automatic=False)


if __name__ == "__main__":
    main()
