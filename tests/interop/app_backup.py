#!/usr/bin/env python3
"""app_backup.py - backup, destroy the cluster, restore: Java consumer groups read exactly the records that they had not read."""
import os
import subprocess
import tempfile

from apps.fetch import APPS, java, need
from apps.story import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from confluent_kafka import Producer

need("javac")
*JAVA, JARS = java("kafka-tools-4.4.0", "org.apache.kafka:kafka-tools:4.4.0")
CLASSES = tempfile.TemporaryDirectory()
subprocess.run(["javac", "-proc:none", "-cp", JARS, "-d", CLASSES.name, os.path.join(APPS, "Resume.java")], check=True, timeout=600)
CONF = {"log.cleaner.backoff.ms": 100, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3}
PROTOCOLS = ("classic", "consumer")
EVERYTHING = 1000000


def run(c, *args):
    """The records that it has read, sorted: partition, offset, timestamp, key, value."""
    done = subprocess.run([*JAVA, f"{JARS}:{CLASSES.name}", "Resume", c.bootstrap, *map(str, args)], capture_output=True, text=True,
                          timeout=180 * PATIENCE, check=False)
    expect_eq(done.returncode, 0, f"{args}: {done.stderr[-1500:]}")
    rows = [line.split()[1:] for line in done.stdout.splitlines() if line.startswith("read ")]
    return sorted((partition, int(offset), *rest) for partition, offset, *rest in rows)


def is_settled(c):
    return all(r["lso"] == r["hw"] for r in c.json("partitions", "offsets", "events", "table")["items"] if r["role"] == "leader")


def write(c, first, end):
    run(c, "write", first, end)
    wait_for(lambda: is_settled(c), 30, "the last markers")


@test
def java_groups_resume_after_the_cluster_is_restored():
    with tempfile.TemporaryDirectory() as d:
        with Cluster(3, CONF) as c:
            c.create("events", partitions=3)
            c.create("table", cleanup_policy="compact", **{"internal.segment.bytes": 2000})
            write(c, 0, 30)
            c.weir("backup", "create", d)
            c.kill(1)    # committed offsets then carry leader epochs that the new cluster has not reached
            c.restart(1)
            write(c, 30, 60)
            c.weir("topics", "compact", "table")
            c.weir("configs", "set", "topics/table", "min.compaction.lag.ms=86400000")    # the records stay as they are now
            everything = run(c, "read", "witness", "classic", EVERYTHING)
            expect_eq(sum(r[0].startswith("events") for r in everything), 40 * 6, "committed events")
            expect(40 <= sum(r[0] == "table-0" for r in everything) < 40 * 6, "the table is not compacted")
            read = {protocol: run(c, "read", protocol, protocol, 25) for protocol in PROTOCOLS}
            hanging = Producer({"bootstrap.servers": c.bootstrap, "transactional.id": "open", "log_level": 0})
            hanging.init_transactions(60)
            hanging.begin_transaction()
            for topic in "events", "table":
                hanging.produce(topic, "open", key="k1", partition=0)
            expect_eq(hanging.flush(60), 0, "records not acknowledged")
            c.weir("backup", "create", d)
        expect(not os.path.exists(c.dir) or os.environ.get("KEEP"), "the cluster's disks are still there")
        with Cluster(3, CONF) as c:
            c.weir("backup", "verify", d)
            c.weir("backup", "restore", d)
            for protocol in PROTOCOLS:
                expect_eq(len(read[protocol]), 4 * 25, "records read before the backup")
                unread = [r for r in everything if r not in read[protocol]]
                expect_eq(run(c, "read", protocol, protocol, EVERYTHING), unread, f"records of the {protocol} group")
            write(c, 60, 63)
            expect_eq(sorted(r[-1] for r in run(c, "read", "classic", "classic", EVERYTHING)),
                      ["committed-60"] * 12 + ["committed-61"] * 12, "records written after the restore")


main()
