#!/usr/bin/env python3
"""cli_balancer.py - weir balancer, and weir replicas rebalance --by-load."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from cli_table import sections, shape_in
from lib import shape
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for

VALUE = b"x" * 50000
PARTITIONS = 6


def fill_one_broker(c):
    c.weir("configs", "set", "brokers/", "balancer.min.bytes=1kB", "balancer.interval.ms=200", "balancer.settle.ms=500")
    c.create("orders", [[1]] * PARTITIONS)
    p = producer(c)
    for number in range(PARTITIONS):
        send_ok(p, "orders", VALUE, partition=number)

    def is_measured():
        plan = c.json("balancer", "plan")["plan"]
        return plan["total_moves"] == 4 and plan["brokers"][0]["before"]["bytes"] >= PARTITIONS * len(VALUE)
    wait_for(is_measured, 60, "a plan for all records")


def balancer(c, verb, *args):
    state = c.json("balancer", verb, *args)
    shape.check(state, shape_in(sections()[f"balancer {verb}"]))
    return state


def count_replicas(c):
    placed = [broker for p in c.json("partitions", "list", "orders")["items"] for broker in p["replicas"]]
    return [placed.count(broker) for broker in c.brokers]


def planned_replicas(state):
    return {b["id"]: b["after"]["replicas"] for b in state["plan"]["brokers"]}


def expect_refusal(c, code, phrase, *args):
    got = c.weir(*args, check=False)
    expect(got.returncode == code and phrase in got.stderr, f"{args}: exit {got.returncode}: {got.stderr}")


@test
def a_plan_is_shown_and_applied():
    with Cluster() as c:
        fill_one_broker(c)
        expect_eq(planned_replicas(balancer(c, "plan")), {1: 2, 2: 2, 3: 2}, "replicas after the plan")
        shown = c.weir("balancer", "plan", "--moves", "1", "--sort-by", "partition")
        for phrase in ("6 -> 2", "orders-", "broker 1 uses", "4 moves", "weir balancer apply"):
            expect(phrase in shown.stdout, f"no {phrase!r} in {shown.stdout}")
        expect("the first 1 of 4 moves" in shown.stderr, shown.stderr)
        expect_eq(len(c.weir("balancer", "plan", "-o", "csv").stdout.splitlines()), 5, "lines of CSV")

        grown = balancer(c, "plan", "--add-broker", "7", "--add-broker", "--rack", "a", "--rack", "b", "--capacity", "2TB")
        added = [b for b in grown["plan"]["brokers"] if b["state"] == "added"]
        expect_eq(sorted((b["id"] == 7, b["rack"], b["capacity_bytes"]) for b in added),
                  [(False, "b", 2 * 10**12), (True, "a", 2 * 10**12)], "the added brokers")
        expect(all(b["after"]["replicas"] > 0 for b in added), f"an added broker stays empty: {added}")
        expect_eq(planned_replicas(balancer(c, "plan", "--remove-broker", "1")), {1: 0, 2: 3, 3: 3}, "replicas without broker 1")
        expect_refusal(c, 2, "at most 255 bytes", "balancer", "plan", "--add-broker", "--rack", "r" * 300)

        wait_for(lambda: balancer(c, "status")["activity"] == "advising", 60, "advice")
        expect_eq(balancer(c, "apply", "--dry-run")["plan"]["total_moves"], 4, "moves of a dry run")
        expect_refusal(c, 6, "--yes", "balancer", "apply")
        expect(balancer(c, "pause")["paused"], "not paused")
        expect_refusal(c, 6, "weir balancer resume", "balancer", "apply", "--yes")
        resumed = balancer(c, "resume")
        expect_eq((resumed["paused"], resumed["applying"], count_replicas(c)), (False, False, [6, 0, 0]), "before the apply")

        c.weir("configs", "set", "brokers/", "balancer.settle.ms=1h")
        expect_refusal(c, 3, "weir balancer cancel", "balancer", "apply", "--yes", "--wait", "300ms")
        expect(balancer(c, "status")["waits_for"], "no reason for the wait")
        expect(not balancer(c, "cancel")["applying"], "still applying")
        c.weir("configs", "set", "brokers/", "balancer.settle.ms=500")

        expect_eq(balancer(c, "apply", "--yes")["done_moves"], 4, "finished moves")
        expect_eq(count_replicas(c), [2, 2, 2], "replicas after the apply")
        expect("no moves" in c.weir("balancer", "apply").stdout, "a second apply has moves")


@test
def rebalance_by_load_works_while_the_balancer_is_off():
    with Cluster() as c:
        fill_one_broker(c)
        c.weir("configs", "set", "brokers/", "balancer.mode=off")
        wait_for(lambda: balancer(c, "status")["plan"] is None, 60, "the balancer to drop its plan")
        expect_refusal(c, 6, "balancer.mode=advise", "balancer", "apply", "--yes")
        expect_eq(len(c.json("replicas", "rebalance", "--by-load", "--dry-run")["items"]), 4, "moves of a dry run")
        expect_eq(count_replicas(c), [6, 0, 0], "replicas after a dry run")
        moved = c.json("replicas", "rebalance", "--by-load", "--throttle", "50MB/s")["items"]
        expect_eq(count_replicas(c), [2, 2, 2], "replicas after the moves")
        expect_eq(values(c, "orders", int(moved[0]["partition"].removeprefix("orders-"))), [VALUE], "records of a moved partition")


if __name__ == "__main__":
    main()
