#!/usr/bin/env python3
"""self_healing.py - with balancer.mode=auto, a cluster under load needs no operator.

Between the settings and the final checks, these tests only start and kill brokers, and observe.
"""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer
from lib.cluster import NEVER_FENCED, Cluster, expect, main, test, wait_for
from lib.disk import with_small_disk
from lib.history import Load
from lib.wire import reassignments, set_config

BROKER, MIB = 4, 1 << 20
BROKER_CONF = {"offsets.topic.num.partitions": 2, "log.segment.delete.delay.ms": 100,
               "log.dir.free.bytes.min": MIB}
SETTINGS = {"balancer.mode": "auto", "balancer.interval.ms": 200, "balancer.settle.ms": 200,
            "balancer.broker.lost.ms": 1000}
# Retention deletes nothing here.  It bounds the forecast, which must fit into the machine's disk.
TOPIC_CONF = {"min_insync_replicas": 2, "segment_bytes": MIB, "retention_bytes": 128 * MIB}
OLD_RECORDS = [3 + n * n // 8 for n in range(20)]    # of each partition: 30 to 480 kB
OLD_BYTES = 10_000


def make_old_value(partition, offset):
    return (b"%d.%d." % (partition, offset)).ljust(OLD_BYTES, b"x")


def write_old_topic(c):
    c.create("old", partitions=len(OLD_RECORDS), segment_bytes=MIB, retention_bytes=MIB)
    p = producer(c, enable_idempotence=True)
    for partition, count in enumerate(OLD_RECORDS):
        for offset in range(count):
            p.produce("old", make_old_value(partition, offset), partition=partition)
    wait_for(lambda: p.flush(1) == 0, 60, "the old records to be written")


def check_old_topic(c):
    reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "none", "enable.auto.commit": False,
                       "log_level": 2})
    missing = {(partition, offset) for partition, count in enumerate(OLD_RECORDS) for offset in range(count)}

    def read_more():
        for m in reader.consume(len(missing), 0.2):
            if not m.error():
                expect(m.value() == make_old_value(m.partition(), m.offset()),
                       f"old-{m.partition()} has another record at offset {m.offset()}")
                missing.discard((m.partition(), m.offset()))
        return not missing
    try:
        reader.assign([TopicPartition("old", n, 0) for n in range(len(OLD_RECORDS))])
        wait_for(read_more, 60, "all old records to be read")
    finally:
        reader.close()


def list_partitions(c, *topics):
    return c.json("partitions", "list", *topics)["items"]


def is_replicated_on(c, brokers):
    """Every partition has three replicas, all of them in sync and on these brokers."""
    return all(len(p["replicas"]) == len(p["isr"]) == 3 and set(p["replicas"]) <= set(brokers)
               for p in list_partitions(c))


def measure_bytes(c, broker):
    return sum(d["used_bytes"] for d in c.json("brokers", "logdirs", str(broker))["items"])


def wait_until_even(c, brokers):
    def is_even():
        if reassignments(c) or not is_replicated_on(c, brokers):
            return False
        sizes = [measure_bytes(c, b) for b in brokers]
        mean = sum(sizes) / len(sizes)
        return all(abs(size - mean) <= mean / 10 for size in sizes)
    wait_for(is_even, 120, f"brokers {brokers} to have all replicas, and bytes within 10 % of the mean")


def wait_until_balanced(c):
    wait_for(lambda: c.json("balancer", "status")["activity"] == "balanced", 120, "the balancer to come to rest")


def is_healthy_without(c, broker):
    health = c.json("cluster", "health", check=False)
    return health["fenced"] == [broker] and not any(
        health[key] for key in ("offline", "under_min_isr", "at_min_isr", "under_replicated"))


def check_load(c, load):
    """The balancer is switched off first, so that the replicas stay in place while they are compared."""
    set_config(c, BROKER, "", balancer_mode="off")
    wait_for(lambda: not reassignments(c), 60, "the end of the last moves")
    load.check(replicas=None)


def kill_after_checkpoint(c, broker):
    """Until its next checkpoint, a replica that has moved away looks lost to the final check of the files."""
    wait_until_balanced(c)
    wait_for(lambda: "directory is missing" not in c.weir("log", "verify", f"{c.nodes[broker]['dir']}/data", check=False).stdout,
             60, "a checkpoint without the moved replicas")
    c.kill(broker)


@test
def a_cluster_grows_to_five_brokers_and_loses_one():
    with Cluster(conf=BROKER_CONF, controller_conf=NEVER_FENCED) as c:
        set_config(c, BROKER, "", **SETTINGS, balancer_min_bytes=1000, balancer_tolerance_percent=7)
        write_old_topic(c)
        c.create("live", partitions=4, **TOPIC_CONF)
        with Load(c, "live", partitions=4, rate=50) as load:
            load.progress(20)
            c.weir("local", "up", "-n", "5", timeout=60)
            c.refresh()
            wait_until_even(c, [1, 2, 3, 4, 5])
            load.progress(20)
            kill_after_checkpoint(c, 2)
            wait_until_even(c, [1, 3, 4, 5])
            load.progress(20)
        wait_until_balanced(c)
        wait_for(lambda: is_healthy_without(c, 2), 60, "all partitions to be healthy")
        check_load(c, load)
        check_old_topic(c)
        c.weir("brokers", "unregister", "2", "--yes")    # only an operator can know that it never returns
        c.weir("cluster", "health", "--until-healthy", "60s", timeout=90)


@test
def replicas_leave_a_disk_that_is_too_small():
    """balancer.min.bytes keeps its default, so only the disk's limit is a reason to move."""
    small, mib = 4, 8

    def story(c, disk):
        set_config(c, BROKER, "", **SETTINGS)
        c.create("live", partitions=4, **TOPIC_CONF)
        placed = [p["partition"] for p in list_partitions(c, "live") if small in p["replicas"]]
        expect(placed, "the small disk got no replica")
        with Load(c, "live", partitions=4, rate=2000) as load:
            wait_for(lambda: sum(len(value) for n in placed for _, value in load.acked[n]) > mib * MIB, 120,
                     "more records in its partitions than the small disk can hold")
            wait_for(lambda: is_replicated_on(c, [1, 2, 3, small]), 120, "all replicas to be in sync")
            load.progress(100)
        wait_until_balanced(c)
        c.weir("cluster", "health", "--until-healthy", "120s", timeout=150)
        space = os.statvfs(disk.path)
        expect(space.f_bavail > space.f_blocks * 0.15, f"{space.f_bavail} of {space.f_blocks} blocks are free")
        check_load(c, load)
    with_small_disk(small, mib, story, brokers=4, conf=BROKER_CONF, controller_conf=NEVER_FENCED)


if __name__ == "__main__":
    main()
