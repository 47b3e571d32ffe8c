#!/usr/bin/env python3
"""mirror_positions.py - every kind of group keeps its place across a switch, and skips no record."""
import socket

from lib import mirror
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.mirror_groups import commit, let_rounds_pass, read_commit, reset_share, wait_note, wait_offset, write
from lib.msg import call
from lib.share_consumer import GROUP_RESOURCE, SHARE_CONF, ShareConsumer, configure_group

GROUP_OVERRIDE = 8


def wait_start(c, group, topic, offset):
    def read():
        found = call(c, "DescribeShareGroupOffsets", 0, groups=[{"group_id": group, "topics": None}])["groups"][0]
        return [t["partitions"][0]["start_offset"] for t in found["topics"] if t["topic_name"] == topic]
    wait_for(lambda: read() == [offset], 60, f"{group} to start at {offset} in {topic}")


def read_configs(c, group):
    asked = [{"resource_type": GROUP_RESOURCE, "resource_name": group, "configuration_keys": None}]
    found = call(c, "DescribeConfigs", 4, resources=asked)["results"][0]
    return {row["name"]: row["value"] for row in found["configs"] if row["config_source"] == GROUP_OVERRIDE}


def process(c, group, topic, count):
    with ShareConsumer(c, group, topic) as consumer:
        taken = consumer.take(count)
        consumer.settle(taken)
    return sorted(r.offset for r in taken)


@test
def share_groups_and_their_configs_follow_there_and_back():
    with mirror.pair(source_conf=SHARE_CONF, copy_conf=SHARE_CONF) as (source, copy):
        source.create("jobs", rf=1)
        copy.create("dlq.own", rf=1)
        commit(copy, "taken", "dlq.own", 0)
        write(source, "jobs", 10)
        configure_group(source, "workers", share_auto_offset_reset="earliest", share_delivery_count_limit=3)
        configure_group(source, "early", errors_deadletterqueue_topic_name="dlq.own", share_delivery_count_limit=3)
        configure_group(copy, "early", share_delivery_count_limit=7)
        process(source, "workers", "jobs", 10)
        write(source, "jobs", 10)
        for group, offset in ("early", 15), ("taken", 1), ("beyond", 500):
            reset_share(source, group, "jobs", offset)
        mirror.create(copy, source, topics="jobs")
        for group, offset in ("workers", 10), ("early", 15), ("beyond", 20):
            wait_start(copy, group, "jobs", offset)

        expect_eq(process(copy, "early", "jobs", 5), list(range(15, 20)), "the records of a group that moves before its topic")
        reset_share(source, "beyond", "jobs", 2)
        configure_group(source, "workers", share_delivery_count_limit=4)
        source.weir("configs", "unset", "groups/workers", "share.auto.offset.reset")
        mirror.run(copy, "reverse", mirror.NAME, "--yes",
                   says=["share group taken is not copied", "group early keeps offsets", "dlq.own is this cluster's own",
                         "share.delivery.count.limit: it has another value here"])
        expect_eq([read_configs(copy, group) for group in ("workers", "early")],
                  [{"share.delivery.count.limit": limit} for limit in "47"], "the configs")
        wait_start(copy, "beyond", "jobs", 2)
        expect_eq(process(copy, "workers", "jobs", 10), list(range(10, 20)), "the backlog")
        for group in "workers", "early":
            wait_start(source, group, "jobs", 20)


@test
def a_group_that_stays_at_the_source_keeps_its_place_in_a_promoted_topic():
    with mirror.pair(source_conf=SHARE_CONF, copy_conf=SHARE_CONF) as (source, copy):
        for topic in "first", "second":
            source.create(topic, rf=1)
            write(source, topic, 100)
        for group in "late\n", "moved", "rewound", "beyond":
            commit(source, group, "first", 40)
        reset_share(source, "workers", "first", 40)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "first", "second")
        mirror.promote(copy, "first")
        write(copy, "first", 50)
        commit(copy, "moved", "first", 120)
        commit(copy, "rewound", "first", 0)
        copy.restart(1)
        wait_note(copy, "group rewound has read a promoted topic further")
        let_rounds_pass(copy, source, "second")

        for group, offset in ("late\n", 90), ("new", 70), ("moved", 50), ("beyond", 130):
            commit(source, group, "first", offset)
        reset_share(source, "workers", "first", 80)
        mirror.promote(copy)
        want = {"late\n": 90, "new": 70, "moved": 120, "rewound": 0, "beyond": 100}
        expect_eq({group: read_commit(copy, group, "first")[0] for group in want}, want, "the offsets")
        wait_start(copy, "workers", "first", 80)


@test
def offsets_of_other_records_are_not_applied_to_a_diverged_copy():
    with mirror.pair(source_brokers=2) as (source, copy):
        source.create("t", assignment=[[1, 2]], min_insync_replicas=1)
        write(source, "t", 2)
        source.kill(1)
        source.wait_isr("t", [2])
        write(source, "t", 8)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        copy.weir("mirror", "pause", mirror.NAME)
        source.kill(2)
        source.restart(1)
        wait_for(lambda: source.partition("t")["leader"] < 0, 60, "t-0 to have no leader")
        source.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss")
        source.restart(2)
        write(source, "t", 20)
        commit(source, "g", "t", 7)
        copy.weir("mirror", "resume", mirror.NAME)
        expect_eq(wait_for(lambda: max(read_commit(copy, "g", "t")[0], 0), 60, "an offset"), 2, "the first copied offset")
        copy.weir("configs", "set", "brokers/", "log.trash.retention.ms=0")
        mirror.run(copy, "resume", mirror.NAME, "--dry-run", says="deleted permanently")
        mirror.failover(copy)
        wait_offset(copy, "g", "t", 2)


@test
def a_failover_warns_if_offsets_may_not_have_been_copied():
    def warns():
        return "auto.offset.reset" in mirror.run(copy, "failover", mirror.NAME, "--dry-run")

    with mirror.pair() as (source, copy):
        for topic in "early", "late":
            source.create(topic, rf=1)
            write(source, topic, 5)
        commit(source, "g", "early", 3)
        mirror.create(copy, source)
        wait_offset(copy, "g", "early", 3)
        mirror.wait_caught_up(copy, source, "early", "late")
        wait_for(lambda: not warns(), 60, "the offsets of both topics to be copied")
        copy.weir("mirror", "pause", mirror.NAME, "late")
        source.kill(1)
        expect(not warns(), "the loss of the source alone gave the warning")
        copy.weir("mirror", "resume", mirror.NAME, "late", "--no-wait")
        wait_for(warns, 60, "the warning for a topic that began to follow")
        mirror.run(copy, "failover", mirror.NAME, "--yes", says="a topic began to follow after")

        source.restart(1)
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            mirror.run(copy, "reverse", mirror.NAME, "--yes", "--reverse-from", f"127.0.0.1:{closed.getsockname()[1]}")
            mirror.run(source, "failover", mirror.NAME, "--yes", says="unknown whether the groups' offsets were copied")


main()
