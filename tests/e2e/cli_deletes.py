#!/usr/bin/env python3
"""cli_deletes.py - units in configs, and what `weir` says and asks before a change deletes records."""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.terminal import run_on_terminal

DAY_MS = 86400000


def write(c, topic, ages_in_days, partition=0):
    """Ten records of 1000 bytes for each age, one batch each."""
    p, now_ms = producer(c), int(time.time() * 1000)
    for age in ages_in_days:
        for _ in range(10):
            send_ok(p, topic, bytes(1000), partition, key=b"k", timestamp=now_ms - age * DAY_MS)


def overrides(c, resource):
    return {i["key"]: i["value"] for i in c.json("configs", "get", resource)["items"]}


def dry_run(c, *words):
    """{topic: records that would be deleted}"""
    return {t["topic"]: t["records"] for t in c.json("configs", *words, "--dry-run")["items"][0]["deletes"]}


def on_terminal(c, reply, *args):
    return run_on_terminal([c.program, *args, "-b", c.bootstrap], reply)


@test
def configs_take_units_but_not_in_kafkas_commands():
    with Cluster(brokers=1, conf={"log.roll.ms": "2h"}) as c:
        c.weir("topics", "create", "t", "-c", "retention.ms=7d", "-c", "segment.bytes=64MiB")
        c.weir("configs", "set", "topics/t", "retention.bytes=10GB", "flush.ms=30min", "delete.retention.ms=5")
        want = {"retention.ms": "604800000", "segment.bytes": "67108864", "retention.bytes": "10000000000",
                "flush.ms": "1800000", "delete.retention.ms": "5"}
        expect_eq(overrides(c, "topics/t"), want, "configs")
        expect_eq(c.json("configs", "get", "topics/t", "segment.ms")["items"][0]["value"], "7200000", "of local up")
        for bad, hint in ("retention.ms=7days", "as in 7d"), ("retention.bytes=10G", "as in 10GB"):
            done = c.weir("configs", "set", "topics/t", bad, check=False)
            expect(done.returncode and hint in done.stderr, f"{bad}: {done.stderr}")
        tool = os.path.join(c.dir, "kafka-configs.sh")
        os.symlink(os.path.abspath(c.program), tool)
        for value, is_taken in ("1d", False), ("604800000", True):
            done = subprocess.run([tool, "--bootstrap-server", c.bootstrap, "--alter", "--topic", "t", "--add-config",
                                   f"retention.ms={value}"], capture_output=True, timeout=45 * PATIENCE, check=False)
            expect_eq(done.returncode == 0, is_taken, f"kafka-configs.sh took {value}")
        expect_eq(overrides(c, "topics/t"), want, "configs after the refusals")


@test
def a_shorter_compaction_lag_counts_as_a_deletion():
    with Cluster(brokers=1) as c:
        c.create("table", rf=1, cleanup_policy="compact", min_compaction_lag_ms=30 * DAY_MS)
        c.create("plain", rf=1, min_compaction_lag_ms=30 * DAY_MS)
        for topic in "table", "plain":
            write(c, topic, (3, 0))
        for words, want in (("set topics/table min.compaction.lag.ms=1d", {"table": 10}),
                            ("set topics/table min.compaction.lag.ms=5d", {}),
                            ("unset topics/table min.compaction.lag.ms", {"table": 20}),
                            ("set topics/plain min.compaction.lag.ms=1d", {})):
            expect_eq(dry_run(c, *words.split()), want, words)


@test
def a_dry_run_counts_the_records_that_a_change_would_delete():
    with Cluster(brokers=2, conf={"log.retention.hours": 240}) as c:
        c.create("t", assignment=[[1], [2]])
        c.create("long", assignment=[[1]], retention_ms=-1)
        c.create("table", assignment=[[2]], cleanup_policy="compact")
        for topic, partition, ages in ("t", 0, (8, 3, 0)), ("t", 1, (3, 0)), ("long", 0, (20, 8)), ("table", 0, (20, 0)):
            write(c, topic, ages, partition)
        for words, want in (("set topics/t retention.ms=2d", {"t": 30}), ("set topics/t retention.ms=0", {"t": 50}),
                            ("set topics/t retention.ms=9d", {}), ("set topics/t retention.ms=-1", {}),
                            ("set topics/t retention.bytes=10700", {"t": 30}), ("set topics/t retention.bytes=1GB", {}),
                            ("set topics/t cleanup.policy=compact", {"t": 50}), ("set topics/t flush.ms=1", {}),
                            ("unset topics/long retention.ms", {"long": 10}),    # the file's 10 days, not the usual 7
                            ("set topics/table retention.ms=1", {}), ("unset topics/table cleanup.policy", {"table": 10}),
                            ("set brokers/ log.retention.ms=2d", {"t": 30}),
                            ("set brokers/2 log.retention.ms=2d", {}),    # broker 1 keeps more, and that counts
                            ("set brokers/ log.cleanup.policy=compact", {"long": 20, "t": 50})):
            expect_eq(dry_run(c, *words.split()), want, words)
        done = c.weir("configs", "set", "topics/t", "retention.ms=2d", "--dry-run")
        expect("t: up to 30 of 50 records (32" in done.stderr and "would be deleted" in done.stderr, done.stderr)
        expect_eq(overrides(c, "topics/t"), {}, "configs after dry runs")
        c.weir("configs", "set", "brokers/", "log.retention.ms=30d")
        c.weir("configs", "unset", "topics/long", "retention.ms")
        expect_eq(dry_run(c, "unset", "brokers/", "log.retention.ms"), {"long": 10}, "without the cluster's default")
        c.kill(2)
        c.bootstrap = c.brokers[1]["address"]
        done = c.weir("configs", "set", "topics/t", "retention.ms=2d", "--dry-run")
        expect("up to 20 of 30" in done.stderr and "1 partition that could not be checked" in done.stderr, done.stderr)


@test
def offsets_that_compaction_emptied_do_not_count_as_records_to_delete():
    with Cluster(brokers=1) as c:
        for topic, want in ("young", {}), ("old", {"old": 1}):
            c.create(topic, rf=1, cleanup_policy="compact")
            write(c, topic, [20])
            send_ok(producer(c), topic, b"v", 0, key=b"k" if topic == "young" else b"other")
            c.weir("topics", "compact", topic)
            expect_eq(dry_run(c, "set", f"topics/{topic}", "cleanup.policy=delete"), want, topic)


@test
def a_terminal_is_asked_and_a_script_is_warned():
    with Cluster(brokers=1, conf={"log.retention.check.interval.ms": 200}) as c:
        for topic in "asked", "yes", "script":
            c.create(topic, rf=1)
            write(c, topic, [1])
        code, said = on_terminal(c, "no", "configs", "set", "topics/asked", "retention.ms=7")
        expect(code == 6 and "10 of 10 records" in said and "nothing was changed" in said, said)
        expect_eq((overrides(c, "topics/asked"), len(values(c, "asked"))), ({}, 10), "after the refusal")
        for words, works in ("retention.ms=2d", True), ("retention.ms=7 --dry-run", True), ("retention.ms=7 no=1", False):
            code, said = on_terminal(c, "no", "configs", "set", "topics/asked", *words.split())
            expect((code == 0) == works and "name to confirm" not in said, said)
        expect_eq(on_terminal(c, "asked", "configs", "set", "topics/asked", "retention.ms=7")[0], 0, "confirmed")
        code, said = on_terminal(c, "no", "configs", "set", "topics/yes", "retention.ms=7", "--yes")
        expect(code == 0 and "will be deleted" in said, said)
        done = c.weir("configs", "set", "topics/script", "retention.ms=7")
        expect_eq(done.stdout, "topics/script   retention.ms (default) -> 7\n", "stdout")
        expect("warning: script: up to 10 of 10 records" in done.stderr, done.stderr)
        expect_eq(c.weir("configs", "set", "topics/script", "flush.ms=1", "-o", "csv").stdout.splitlines()[0].count(","),
                  4, "commas of the CSV header")
        wait_for(lambda: [c.json("partitions", "offsets", t)["items"][0]["start"] for t in ("asked", "yes", "script")] == [10] * 3,
                 60, "the records to be deleted")


@test
def a_deletes_dry_run_names_readers_and_open_transactions():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=2, rf=1)
        c.create("other", rf=1)
        write(c, "t", [0], 0)
        write(c, "t", [0], 1)
        for group, topic, offset in ("billing", "t", 4), ("elsewhere", "other", 0):
            reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group})
            reader.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
            reader.close()
        writer = producer(c, transactional_id="pay", transaction_timeout_ms=600000)
        writer.init_transactions(60 * PATIENCE)
        writer.begin_transaction()
        send_ok(writer, "t", b"open")
        t, other = c.json("topics", "delete", "t", "other", "--dry-run")["items"]
        expect_eq((t["result"], t["records"], t["readers"], [x["transactional_id"] for x in t["open_transactions"]]),
                  ("would be deleted", 21, [{"group": "billing", "members": 0, "unread": 17}], ["pay"]), "t")
        expect_eq(([r["group"] for r in other["readers"]], other["open_transactions"]), (["elsewhere"], []), "other")
        said = c.weir("topics", "delete", "t", "--dry-run").stdout
        expect("group billing: 0 members, unread records: 17" in said and "open transaction of pay" in said, said)
        expect_eq(c.weir("topics", "delete", "none", "--dry-run", check=False).returncode, 7, "exit code for no topic")
        writer.commit_transaction(60 * PATIENCE)
        expect_eq(c.json("topics", "delete", "t", "--dry-run")["items"][0]["open_transactions"], [], "after the commit")
        expect_eq(c.json("topics", "delete", "t", "--yes")["items"][0]["readers"], None, "readers of a real delete")


if __name__ == "__main__":
    main()
