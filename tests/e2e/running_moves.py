#!/usr/bin/python3
"""running_moves.py - throttles hold up no writes, and commands tell a running move from a fault."""
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.history import Load
from lib.wire import reassignments, set_config
from metrics import metrics
from reassign import BROKER, TOPIC

LAG_FOR_EVER = {"replica.lag.time.max.ms": 3600000}


def fill(c, topic):
    p = producer(c)
    for _ in range(20):
        send_ok(p, topic, os.urandom(50000))


def start_endless_move(c):
    c.create("t", [[1, 2]], min_insync_replicas=1)
    fill(c, "t")
    c.weir("replicas", "set-factor", "t", "3", "--throttle", "1kB/s", "--no-wait")


def read_under_replicated(c):
    return metrics(c, 1)["kafka_server_replicamanager_underreplicatedpartitions", ()]


def read_health(c, *flags):
    return c.weir("cluster", "health", *flags, check=False).stdout


def verify(c, *names):
    return c.weir("partitions", "verify", *names, "--dir", c.dir, check=False)


@test
def no_throttle_holds_back_a_follower_that_writes_wait_for():
    """A fenced follower keeps fetching. The high watermark waits for it as soon as it may join."""
    for side in ("leader", "follower"):
        with Cluster(2, LAG_FOR_EVER) as c:
            c.create("t", [[1, 2]], min_insync_replicas=1)
            set_config(c, BROKER, "", **{f"{side}.replication.throttled.rate": 1})
            set_config(c, TOPIC, "t", **{f"{side}.replication.throttled.replicas": "*"})
            c.weir("brokers", "fence", "2")
            c.wait_isr("t", [1])
            p = producer(c)
            records = [b"first" * 1000, b"second", b"third"]
            send_ok(p, "t", records[0])
            wait_for(lambda c=c: b"first" in c.log_bytes(2, "t"), 30, "the record that uses up the rate")
            send_ok(p, "t", records[1])
            c.weir("brokers", "unfence", "2")
            send_ok(p, "t", records[2])
            c.wait_isr("t", [1, 2])
            expect_eq(values(c, "t"), records, f"the records, with the {side}'s throttle")


@test
def the_throttle_of_a_move_does_not_slow_a_restarted_follower():
    with Cluster() as c:
        start_endless_move(c)
        c.kill(2)
        c.wait_isr("t", [1])
        fill(c, "t")
        c.restart(2)
        c.wait_isr("t", [1, 2])
        expect(reassignments(c), "the move is still throttled")


@test
def a_replica_that_is_being_copied_is_not_reported_as_a_fault():
    with Cluster() as c:
        start_endless_move(c)
        done = verify(c, "t")
        expect(done.returncode == 0 and "still being copied to broker 3" in done.stderr, f"verify: {done}")
        expect("replicas status" in read_health(c), read_health(c))
        expect("1 only because of a move" in read_health(c, "-o", "json"), read_health(c, "-o", "json"))
        expect_eq(read_under_replicated(c), 0, "the gauge during a move")
        c.kill(2)
        wait_for(lambda: read_under_replicated(c) == 1, 30, "the gauge to count a failed follower")
        expect("because of a move" not in read_health(c, "-o", "json"), "a failure passes for a move")


@test
def the_throttle_of_a_move_is_not_cloned_or_replaced_silently():
    with Cluster() as c:
        start_endless_move(c)
        c.weir("topics", "clone", "t", "u")
        configs = c.weir("configs", "get", "topics/u").stdout
        expect("throttled" not in configs and "min.insync.replicas" in configs, configs)
        c.create("v", [[1]])
        for rate, is_replaced in (("1kB/s", False), ("1MB/s", True)):
            said = c.weir("replicas", "set-factor", "v", "2", "--throttle", rate, "--dry-run").stderr
            expect_eq("share one rate" in said, is_replaced, f"the note for {rate}: {said}")


@test
def replicas_on_drained_or_absent_brokers_are_named():
    with Cluster() as c:
        c.create("gone", [[1, 3]])
        c.create("t", [[1]])
        send_ok(producer(c), "gone", b"a")
        c.weir("topics", "delete", "gone", "--yes")
        c.weir("brokers", "drain", "3")
        warning = "broker 3 is drained, but gets 1 replica"
        wait_for(lambda: warning in c.weir("topics", "undelete", "gone", "--dry-run", check=False).stderr, 30, "the warning")
        plan = Path(c.dir, "plan.json")
        plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": [3]}]}))
        expect(warning in c.weir("replicas", "reassign", "--plan", str(plan), "--dry-run").stderr, "a plan's warning")
        c.weir("brokers", "fence", "2")
        expect("broker 2 is out of service" in c.weir("brokers", "undrain", "3").stderr, "the note of an undrain")


@test
def misspelt_names_are_not_ignored_silently():
    with Cluster(1) as c:
        c.create("t", [[1]])
        for unknown in ("nope", "t-7", "t-00"):
            done = verify(c, "t-0", unknown)
            expect(done.returncode == 7 and unknown in done.stderr, f"verify: {done}")
        for key, is_unknown in (("retention.mss", True), ("retention.ms", False)):
            expect_eq("not a topic config" in c.weir("configs", "unset", "topics/t", key).stderr, is_unknown, key)
        plan = Path(c.dir, "plan.json")
        for key, is_unknown in (("logdirs", True), ("log_dirs", False)):
            plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": [1], key: ["any"]}]}))
            said = c.weir("replicas", "reassign", "--plan", str(plan), "--dry-run").stderr
            expect_eq(f'"{key}" is ignored' in said, is_unknown, f"the warning for {key}: {said}")


@test
def buffered_appends_are_no_difference_between_replicas():
    with Cluster() as c:
        c.create("t", partitions=4, flush_ack="fsync")
        with Load(c, "t", 4, rate=400, read=False) as load:
            for _ in range(3):
                load.progress(100)
                done = verify(c, "t")
                expect_eq(done.returncode, 0, f"verify under load: {done.stderr}")


if __name__ == "__main__":
    main()
