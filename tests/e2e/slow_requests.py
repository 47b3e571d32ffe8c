#!/usr/bin/env python3
"""slow_requests.py - `weir requests slow` names the cause of a delay."""
import contextlib
import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from disks import tampered
from lib.clients import producer, send_ok
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, require_tools, test, wait_for
from lib.msg import Line, call
from lib.secure import Secure
from metrics import CONF, metrics

PARTS = ("queue", "local", "disk", "remote", "throttle", "response_queue", "send")


def list_slow(c, *flags):
    return c.json("requests", "slow", "--limit", "1000", *flags)["items"]


def provoke_row(c, delay, part, *flags):
    """Calls delay(seconds) with ever more seconds, because a loaded machine has slower requests that take the room."""
    for seconds in (0.3, 1, 3, 9, 18):
        delay(seconds)
        rows = [row for row in list_slow(c, *flags) if row[f"{part}_ms"] > row["total_ms"] / 2]
        if rows:
            break
    expect(rows, f"no request with {part} time for {flags}: {list_slow(c)}")
    expect(abs(sum(rows[0][f"{name}_ms"] for name in PARTS) - rows[0]["total_ms"]) < 0.001, f"the sum of {rows[0]}")
    return rows[0]


@contextlib.contextmanager
def pause_broker(c, broker, seconds):
    c.pause(broker)
    yield
    time.sleep(seconds)
    c.resume(broker)


def check_paused_follower(c):
    p = producer(c, client_id="007")
    send_ok(p, "t", b"first")

    def delay(seconds):
        with pause_broker(c, 2, seconds):
            p.produce("t", b"late")
        wait_for(lambda: p.flush(0.1) == 0, 60, "the acknowledgement")
    row = provoke_row(c, delay, "remote", "--topic", "t", "--client-id", "007")
    expect_eq([row[key] for key in ("broker", "api", "client_id", "partition", "follower")], [1, "Produce", "007", 0, 2], "the row")
    expect(list_slow(c, "--around", row["time"]), "requests around that time")
    expect_eq(list_slow(c, "--until", "1d"), [], "yesterday's requests")


def check_abandoned_commit(c):
    commit = {"group_id": "g", "topics": [{"name": "t", "partitions": [{"committed_offset": 1}]}]}
    leader = wait_for(lambda: max(call(c, "FindCoordinator", 1, key="g")["node_id"], 0), 60, "a coordinator")

    def is_committed():
        return call(c, "OffsetCommit", 2, leader, **commit)["topics"][0]["partitions"][0]["error_code"] == 0

    def delay(seconds):
        with pause_broker(c, 3 - leader, seconds), Line(c.brokers[leader]["address"], "impatient") as line:
            line.send("OffsetCommit", 2, **commit)
        wait_for(is_committed, 60, "a later commit")
    wait_for(is_committed, 60, "the first commit")
    row = provoke_row(c, delay, "remote", "--client-id", "impatient")
    expect_eq((row["topic"], row["follower"], row["closed"]), ("__consumer_offsets", 3 - leader, True), "the commit")


def provoke_slow_sync(c, p):
    def delay(seconds):
        with tampered(c.nodes[1]["pid"], "fdatasync", f"delay_enter={seconds * 1000:.0f}ms"):
            send_ok(p, "synced", b"late")
    c.weir("topics", "create", "synced", "-p", "1", "-r", "1", "--config", "flush.ack=fsync")
    send_ok(p, "synced", b"first")
    return provoke_row(c, delay, "disk", "--topic", "synced")


@test
def a_paused_follower_is_named():
    conf = {**CONF, "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 2}
    with Cluster(brokers=2, conf=conf, controller_conf=NEVER_FENCED) as c:
        c.create("t", [[1, 2]])
        check_paused_follower(c)
        m = metrics(c, 1)
        total, remote, *others = (m[f"kafka_network_requestmetrics_{part}timems_sum", (("request", "Produce"),)] for part in (
            "total", "remote", "requestqueue", "local", "throttle", "responsequeue", "responsesend"))
        expect(remote > 0 and abs(total - remote - sum(others)) < 0.001, f"the metrics: {total}, {remote}, {others}")
        check_abandoned_commit(c)
        c.kill(2)
        partial = c.weir("requests", "slow", check=False)
        expect_eq(partial.returncode, 4, "exit code without broker 2")
        expect("broker 1 has records since" in partial.stderr and "broker 2 does not respond" in partial.stderr, partial.stderr)


@test
def a_slow_sync_is_disk_time_and_acls_hide_its_topic():
    require_tools("strace")
    with Secure(brokers=1) as c:
        c.add_user("alice", "a long password")
        with open(c.path("client.properties")) as f, open(c.path("alice.properties"), "w") as to:
            to.write(f.read().replace('"admin"', '"alice"').replace(c.client()["sasl.password"], "a long password"))
        alice = ("--command-config", to.name)
        expect_eq(c.weir("requests", "slow", *alice, check=False).returncode, 5, "exit code without the permission")
        c.weir("acls", "allow", "alice", "describe", "cluster")
        row = provoke_slow_sync(c, producer(c, **c.client()))
        expect_eq((row["principal"], row["follower"]), ("User:admin", None), "the row")
        expect_eq({r["topic"] for r in list_slow(c, *alice)}, {None}, "the topics that alice sees")


if __name__ == "__main__":
    main()
