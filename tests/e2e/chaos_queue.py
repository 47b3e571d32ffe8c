#!/usr/bin/env python3
"""chaos_queue.py - the queue workload of `weir chaos run`: under kills, and where it cannot run."""
import os
import re
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from chaos_run import QUICK, SMALL, SMALL_NODES, Run, await_topics, get_fault_types, weir
from lib import shape
from lib.cluster import Cluster, expect, expect_eq, main, test

QUEUE = QUICK.replace("rate=50", "rate=200") + "workloads=queue\n"
STATE_PARTITIONS = "share.coordinator.state.topic.num.partitions"
# A member that has vanished keeps its partitions until its session ends.
SHORT_SESSIONS = {"group.share.min.heartbeat.interval.ms": 500, "group.share.heartbeat.interval.ms": 500,
                  "group.share.min.session.timeout.ms": 3000, "group.share.session.timeout.ms": 3000}


@test
def every_record_of_the_queue_ends_despite_kills():
    plan = SMALL + QUEUE + (f"node.{STATE_PARTITIONS}=3\ncontrollers=1\nduration=1h\nrounds=3\n"
                            "faults=kill@leader\nfault.duration=700ms\n")
    with Run(plan) as run:
        verdict = run.finish(0, "passed")
        shape.check(verdict, re.search(r"-o json: (.*)", weir("help", "chaos", "run").stdout).group(1))
        expect_eq(get_fault_types(verdict), ["kill"] * 3, "the faults")
        expect(verdict["queue"]["accepted"] > 0, verdict)
        expect("dead letters" in run.read("run/report.html"), "the report lacks the queue")


@test
def an_existing_cluster_is_left_clean_or_the_queue_is_skipped():
    with Cluster(brokers=1, conf={**SMALL_NODES, **SHORT_SESSIONS, STATE_PARTITIONS: 1}) as c:
        flags = ("-b", c.bootstrap, "--yes", "--for", "300ms")
        with Run(QUEUE, *flags) as run:
            expect(run.finish(0, "passed")["queue"]["accepted"] > 0, "no record was accepted")
            group = re.search(r"^queue .* name=(.*)", run.read("run/history"), re.M).group(1)
        await_topics(c, set())
        expect_eq(c.json("groups", "list")["items"], [], "the groups that are left")
        expect_eq(c.json("configs", "list", f"groups/{group}")["items"], [], "the group's configs that are left")
        c.weir("cluster", "features", "downgrade", "share.version=0")
        for plan, code, result in ((QUEUE, 4, "inconclusive"), (QUEUE.replace("=queue", "=queue,idempotent"), 0, "passed")):
            with Run(plan, *flags) as run:
                verdict = run.finish(code, result)
                expect(verdict["queue"] is None and verdict["info"]["queue"].startswith("skipped: "), verdict)


if __name__ == "__main__":
    main()
