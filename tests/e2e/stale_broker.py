#!/usr/bin/env python3
"""stale_broker.py - nothing takes the word of a deposed leader that has not noticed its cut.

Broker 1 is the only unfenced broker when it is cut off, so it keeps serving and lists only itself.  Brokers 2 and 3
return, and one of them takes new records.  Broker 1 is the first address of every command and mirror.
"""
import contextlib
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from cuts import BOSS, Split, enter_namespace, sh
from lib import mirror
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect_eq, main, test, wait_for
from lib.msg import call_at


@contextlib.contextmanager
def mirrored():
    with Split() as source, Cluster(1, mirror.CONF) as copy:
        source.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(source), "t", b"before")
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        yield source, copy


def leave_alone(c):
    for node, isr in ((2, [1, 3]), (3, [1])):
        c.kill(node)
        c.wait_isr("t", isr)
    wait_for(lambda: len(call_at(c.nodes[1]["address"], "Metadata", 9, topics=[])["brokers"]) == 1, 30, "broker 1 to be alone")


def depose(c):
    """From now on the cluster's methods use the other brokers."""
    for node in (2, 3, BOSS):
        c.cut(1, node)
    for node in (2, 3):
        c.restart(node)
    c.bootstrap = ",".join(c.nodes[node]["address"] for node in (2, 3))
    wait_for(lambda: c.weir("topics", "list", check=False).returncode == 0, 30, "a broker to return")
    c.wait_isr("t", [2, 3])
    send_ok(producer(c), "t", b"after")


@test
def a_mirror_leaves_a_stale_broker():
    with mirrored() as (source, copy):
        leave_alone(source)
        copy.restart(1)    # it forgets the brokers that were listed earlier
        mirror.wait_partition_state(copy, "t", "copying")
        depose(source)
        source.create("new", [[2, 3]])
        mirror.wait_caught_up(copy, source, "t", "new")
        mirror.promote(copy, "--wait", "60s")
        expect_eq(values(copy, "t"), [b"before", b"after"], "records")


@test
def verdicts_on_a_source_do_not_come_from_a_stale_broker():
    with mirrored() as (source, copy):
        mirror.promote(copy)
        leave_alone(source)
        mirror.run(copy, "can-stop-source", "m")
        depose(source)
        mirror.run(copy, "can-stop-source", "m", code=6)
        mirror.run(copy, "verify", "m", code=1)
        mirror.run(copy, "verify", "m", "t", code=1)


@test
def a_source_with_silent_brokers_is_promoted():
    with mirrored() as (source, copy):
        leave_alone(source)
        try:
            for node in (2, 3):
                sh(f"ip neigh replace 10.99.0.{node} lladdr 02:00:00:00:00:99 dev br0 nud permanent")
            mirror.run(copy, "verify", "m")
            mirror.promote(copy)
        finally:
            sh("ip neigh flush dev br0 nud permanent")
        expect_eq(values(copy, "t"), [b"before"], "records")


if __name__ == "__main__":
    main(setup=enter_namespace)
