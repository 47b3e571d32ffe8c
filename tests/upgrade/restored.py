#!/usr/bin/env python3
"""restored.py - a controller is restored from a backup while released and new programs run side by side."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from history import FAST_DELETE, back_up, restore, strays, topics
from lib.cluster import WEIR, expect_eq, main, test, wait_for
from recover import data, lead_alone, records, send
from rolling import Old


def is_refused_and_recovered(upgraded):
    with Old(conf=FAST_DELETE) as c:
        for node in upgraded:
            c.upgrade(node)
        c.weir("cluster", "health", "--until-healthy", "30s")
        back_up(c, 101)
        c.create("new")
        send(c, "new", 10)
        c.kill(101)
        c.program = WEIR if 101 in upgraded else Old.program
        restore(c, 101)
        c.program = WEIR
        wait_for(lambda: "--from-brokers" in c.weir("cluster", "health", check=False).stdout, 30,
                 "health to name the recovery")
        send(c, "new", 10)
        c.kill(101)
        c.weir("quorum", "recover", data(c, 101), "--from-brokers", "--yes")
        lead_alone(c, 101)
        send(c, "new", 10)
        expect_eq((topics(c), records(c, "new")), (["new"], 30), "topics and records")
        expect_eq([strays(c, i) for i in c.brokers], [[], [], []], "replicas that were put aside")


@test
def new_brokers_refuse_a_restored_controller_of_the_release():
    is_refused_and_recovered([1, 2, 3])


@test
def a_new_controller_protects_brokers_of_the_release():
    """One broker is new, to hand out its metadata."""
    is_refused_and_recovered([101, 3])


if __name__ == "__main__":
    main()
