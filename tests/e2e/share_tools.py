#!/usr/bin/env python3
"""share_tools.py - share groups as operators see them: `weir groups`, DescribeShareGroupOffsets, HTTP and metrics."""
import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import web
from lib.clients import producer
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.member import coordinator
from lib.msg import call_at
from lib.share_consumer import REJECT, RELEASE, SHARE_CONF, ShareConsumer
from metrics import metrics, parse

USAGE, UNSAFE, MISSING = 2, 6, 7    # exit codes
HOUR_MS = 3600000
COUNTS = ("lag", "in_flight", "accepted", "rejected", "redelivered", "dead_letters")


def fill(c, topic, partitions, n):
    p = producer(c)
    for i in range(partitions * n):
        p.produce(topic, b"x", partition=i % partitions, timestamp=int(time.time() * 1000) - HOUR_MS)
    expect_eq(p.flush(60), 0, "unsent records")


def reset(c, group, *args):
    """The first attempts may find no coordinator."""
    wait_for(lambda: c.weir("groups", "reset-offsets", group, *args, "--yes", check=False).returncode == 0, 60, "the reset")


def wait_rows(c, args, keys, want):
    """A slow leader is reported as unknown, so the figures are polled."""
    got = []

    def is_wanted():
        got[:] = [tuple(row[key] for key in keys) for row in c.json("groups", *args, check=False)["items"]]
        return got == want
    wait_for(is_wanted, 60, got)


def expect_refusal(c, args, code, phrase):
    done = c.weir(*args, check=False)
    expect(done.returncode == code and phrase in done.stderr, f"{args}: exit {done.returncode}: {done.stderr}")


def describe_offsets(c, group, topics=None):
    got = call_at(coordinator(c, group), "DescribeShareGroupOffsets", 1, groups=[{"group_id": group, "topics": topics}])["groups"][0]
    return got["error_code"] or [(t["topic_name"], p["partition_index"], p["start_offset"], p["lag"], p["error_code"])
                                 for t in got["topics"] for p in t["partitions"]]


def check_http(c):
    def get_counts():
        return [web.get_json(c, 1, "/v1/group?group=g").get(key) for key in COUNTS]
    wait_for(lambda: get_counts() == [3, 3, 15, 2, 3, 2], 60, "the counts of /v1/group")
    group = web.get_json(c, 2, "/v1/group?group=g")
    expect_eq((group["share"], group["protocol"], len(group["member_list"])), (True, "share", 1), "the group over HTTP")
    expect_eq([g["share"] for g in web.get_json(c, 1, "/v1/groups")["groups"]], [True], "the list over HTTP")
    labels = (("group", "g"), ("topic", "t"))
    names = ("backlog", "in_flight", "accepted_total", "rejected_total", "redelivered_total", "dead_letters_total")
    node = group["coordinator"]

    def get_samples():
        m = metrics(c, node)
        return [m.get((f"weir_sharegroup_{name}", labels)) for name in names]
    wait_for(lambda: get_samples() == [3, 3, 15, 2, 3, 2], 60, "the metrics")
    expect(metrics(c, node)["weir_sharegroup_oldest_seconds", labels] >= 3600, "the age of the oldest record")
    expect_eq([name for name, _ in metrics(c, node) if "consumergroup" in name], [], "metrics of consumer groups")
    detail = parse(web.get(c, node, "/metrics/detail")[2])
    expect_eq(sorted(n for (name, _), n in detail.items() if name == "weir_sharegroup_start_offset"), [0, 10], "start offsets")


@test
def progress_is_shown_with_and_without_consumers():
    conf = {**SHARE_CONF, **web.CONF, "http.actions.enable": "true"}
    with Cluster(brokers=2, conf=conf, controller_conf=NEVER_FENCED) as c:
        c.create("t", [[1], [2]])
        c.create("dlq.t", [[1]], errors_deadletterqueue_group_enable="true")
        c.weir("configs", "set", "groups/g", "errors.deadletterqueue.topic.name=dlq.t", "share.record.lock.duration.ms=1h")
        fill(c, "t", 2, 10)
        reset(c, "g", "t", "--to", "earliest", "--share")
        wait_rows(c, ["list"], ("group", "type", "state"), [("g", "share", "Empty")])
        wait_rows(c, ["describe", "g"], ("committed", "end", "lag", "in_flight", "status"), [(0, 10, 10, 0, "stopped")] * 2)

        with ShareConsumer(c, "g", "t") as consumer:
            records = sorted(consumer.take(20))
            consumer.settle(records[3:5], REJECT)
            consumer.settle(records[5:])
            consumer.settle(records[:3], RELEASE)
            expect_eq(len(consumer.take(3)), 3, "redelivered records")
            wait_rows(c, ["describe", "g"], ("committed", *COUNTS), [(0, 3, 3, 5, 2, 3, 2), (10, 0, 0, 10, 0, 0, 0)])
            wait_for(lambda: describe_offsets(c, "g") == [("t", 0, 0, 3, 0), ("t", 1, 10, 0, 0)], 60, "the lag for Kafka's clients")
            wait_for(lambda: "lagging: 3 records in the backlog, 3 in flight, the oldest is 1h" in
                     c.weir("groups", "describe", "g").stdout, 60, "the summary")
            wait_rows(c, ["members", "g"], ("member", "partitions"), [(consumer.member, 2)])
            check_http(c)
            expect_refusal(c, ["groups", "reset-offsets", "g", "--to", "latest", "--yes"], UNSAFE, "has members")
            expect_refusal(c, ["groups", "delete-offsets", "g", "t", "--yes"], UNSAFE, "has members")
            expect_refusal(c, ["groups", "remove-member", "g", "--all", "--yes"], USAGE, "is a share group")
        wait_rows(c, ["lag"], (*COUNTS, "status"), [(3, 0, 15, 2, 3, 2, "stopped")])

        with ShareConsumer(c, "g", "t") as consumer:
            expect_eq([r.deliveries for r in consumer.take(3)], [3] * 3, "deliveries after the group was observed")
        reset(c, "g", "--shift", "-4")
        wait_rows(c, ["describe", "g"], ("committed", "lag", "accepted"), [(0, 10, 0), (6, 4, 0)])
        wait_for(lambda: web.get(c, 1, "/v1/actions/reset-offsets?group=g&offset=7", "POST", headers={"X-Weir-Action": "1"})[0] == 200,
                 60, "the reset over HTTP")
        wait_rows(c, ["lag", "g"], ("lag",), [(6,)])
        c.weir("topics", "trim", "t-0", "--before", "latest", "--yes")
        wait_for(lambda: "3 records were deleted before group g read them" in c.weir("cluster", "health", check=False).stdout,
                 60, "the finding")


@test
def offsets_are_filtered_exported_and_deleted():
    conf = {**SHARE_CONF, "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"}
    with Cluster(brokers=1, conf=conf) as c:
        for topic in ("open", "other", "secret"):
            c.create(topic, rf=1)
            fill(c, topic, 1, 5)
        reset(c, "g", "open", "other", "secret", "--to", "2", "--share")
        reset(c, "classic", "open", "--to", "1")
        expect_refusal(c, ["groups", "reset-offsets", "classic", "--to", "0", "--share", "--yes"], USAGE, "not a share group")
        expect("IN FLIGHT" not in c.weir("groups", "describe", "classic", "-o", "wide").stdout, "a consumer group has new columns")
        wait_rows(c, ["export"], ("group", "offset"), [("classic", 1)])
        wait_rows(c, ["export", "g"], ("topic", "offset"), [("open", 2), ("other", 2), ("secret", 2)])
        expect_refusal(c, ["groups", "delete-offsets", "g", "other-0", "--yes"], MISSING, "whole topics")
        c.weir("groups", "delete-offsets", "g", "other", "--yes")

        c.weir("acls", "deny", "User:ANONYMOUS", "describe", "topics/secret")
        wait_for(lambda: describe_offsets(c, "g") == [("open", 0, 2, 3, 0)], 60, "the visible topics")
        wait_rows(c, ["lag", "g"], ("partitions", "lag"), [(1, 3)])
        named = [{"topic_name": topic, "partitions": [0, 9]} for topic in ("secret", "other", "missing")]
        expect_eq(describe_offsets(c, "g", named), [(t["topic_name"], n, -1, -1, 29 if t is named[0] else 0) for t in named for n in (0, 9)],
                  "partitions that are denied or have no state")
        expect_eq(describe_offsets(c, "g", [{"topic_name": "open", "partitions": [0] * 200000}]), 42, "too many partitions")
        c.weir("groups", "delete", "g", "--yes")
        expect_eq(describe_offsets(c, "g"), [], "offsets of a deleted group")
        expect_refusal(c, ["groups", "describe", "g"], MISSING, "there is no group")


if __name__ == "__main__":
    main()
