#!/usr/bin/env python3
"""rolling.py - clusters of the released programs, taken over by those in $BUILD.

RELEASED is the folder of the released source, built; run.sh makes it.  `weir local restart` starts the
servers that lie beside it, so the `weir` that restarts a node decides which version it becomes.
"""
import json
import os
import re
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.clients import producer, read_all, send_ok
from lib.cluster import BUILD, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.history import Load
from lib.msg import call

RELEASED = os.path.join(os.environ["RELEASED"], "build/debug")
IS_BEFORE_0_3 = os.path.basename(os.environ["RELEASED"]) in ("f73277c", "b62d9f9")


class Old(Cluster):
    """Starts as the released version; `upgrade` brings one node to the new one."""
    program = os.path.join(RELEASED, "weir")

    def upgrade(self, node, *how):
        self.program = WEIR
        self.weir("local", "restart", str(node), *how, timeout=60)
        self.refresh()
        running = os.readlink(f"/proc/{self.nodes[node]['pid']}/exe")
        expect_eq(os.path.dirname(running), os.path.dirname(WEIR), f"the program of node {node}")


# ---- both versions beside each other ------------------------------------------------------------

def administer(c, step):
    """What an operator may do in the middle of it, with the old command and the new, at one broker or another."""
    for i, program in enumerate((Old.program, WEIR)):
        broker = c.brokers[1 + (step + i) % 3]

        def weir(*args, program=program, broker=broker):
            done = subprocess.run([program, "-b", broker["address"], *args], stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, timeout=60)
            expect_eq(done.returncode, 0, f"{program} {' '.join(args)} at {broker['id']}: {done.stdout}")
        weir("topics", "create", "brief", "-p", "3")
        weir("topics", "alter", "brief", "-p", "4")
        weir("configs", "set", "topics/brief", f"retention.ms={1000 + step}")
        weir("topics", "delete", "brief", "--yes")


def enable_share_groups(c):
    """An upgraded cluster has them only when its operator says so."""
    def find_coordinator():
        key = "g:AAAAAAAAAAAAAAAAAAAAAQ:0"
        return call(c, "FindCoordinator", 6, key_type=2, coordinator_keys=[key])["coordinators"][0]

    expect("share.version" in (find_coordinator()["error_message"] or ""), "share groups are enabled by the upgrade alone")
    # A broker that an older controller registered repeats its registration.
    wait_for(lambda: not c.weir("cluster", "features", "upgrade", "share.version", check=False).returncode, 30, "share.version")
    wait_for(lambda: not find_coordinator()["error_code"], 30, "a share coordinator")


def roll(c, steps, partitions=3):
    """One node after the other, under load; each is back in sync before the next one goes."""
    c.create("t", partitions=partitions, min_insync_replicas=2)
    with Load(c, "t", partitions=partitions) as load:
        load.progress(500)
        for i, (node, *how) in enumerate(steps):
            c.upgrade(node, *how)
            for n in range(partitions):
                c.wait_isr("t", [1, 2, 3], n)
            administer(c, i)
            load.progress(100)
    print(f"    longest gap between acknowledgements {load.longest_gap * 1000:.0f} ms")
    # What is new, now that all know it.
    c.weir("cluster", "features", "upgrade", "group.version", "transaction.version")
    load.check()
    if IS_BEFORE_0_3:
        enable_share_groups(c)
    causes = [e["cause"] for e in c.json("events", "--type", "leader", "-n", "1000")["items"]]
    expect(not [x for x in causes if x and "unclean" in x], f"elections: {causes}")


@test
def brokers_before_their_controller():
    with Old() as c:
        roll(c, [(1,), (2, "--kill"), (3,), (101,)])


@test
def three_controllers_and_brokers_in_turns():
    """So that old and new brokers meet old and new controllers, active and standby."""
    with Old(controllers=3) as c:
        active = c.json("cluster", "health", check=False)["controller"]
        standbys = [n for n in (101, 102, 103) if n != active]
        roll(c, [(standbys[0],), (1,), (active, "--kill"), (2, "--kill"), (3,), (standbys[1],)])


@test
def old_brokers_tolerate_a_client_metrics_subscription():
    with Old() as c:
        c.upgrade(101)
        c.upgrade(1)
        c.weir("configs", "set", "client-metrics/all", "metrics=*")
        administer(c, 0)
        expect_eq(c.weir("clients", "metrics", check=False).returncode, 4 if IS_BEFORE_0_3 else 0, "exit code with old brokers")
        c.upgrade(2)
        c.weir("clients", "metrics", "--broker", "2")
        expect("client-metrics/all" in c.weir("configs", "list", "-b", c.brokers[2]["address"]).stdout, "the subscription is gone")
        c.create("t")
        c.wait_isr("t", [1, 2, 3])


# ---- old directories ----------------------------------------------------------------------------

def fill(c):
    """Segments, codecs, headers, a log that begins later, configs of all kinds, what was deleted."""
    c.weir("topics", "create", "t", "-p", "2", "--config", "internal.segment.bytes=30000")
    c.weir("topics", "create", "gone")
    refused = []
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        p = producer(c, compression_type=codec, enable_idempotence=True, linger_ms=5, batch_num_messages=50)
        for i in range(400):
            p.produce("t", key=b"k%d" % i, value=b"%s %d " % (codec.encode(), i) + b"x" * (i % 200),
                      partition=i % 2, headers={"n": str(i)}, on_delivery=lambda e, _: e and refused.append(str(e)))
        expect_eq((p.flush(60), refused), (0, []), "records without an answer, and refused")
    c.weir("topics", "create", "table", "--config", "cleanup.policy=compact")
    for i in range(600):
        p.produce("table", key=b"%d" % (i % 50), value=b"%d" % i, partition=0)
    expect_eq(p.flush(60), 0, "records without an answer")
    c.weir("topics", "trim", "t-1", "--before", "100", "--yes")
    c.weir("topics", "delete", "gone", "--yes")
    c.weir("configs", "set", "topics/t", "retention.ms=-1")
    c.weir("configs", "set", "brokers/1", "message.max.bytes=900000")
    c.weir("configs", "set", "brokers/", "log.retention.ms=86400000")
    c.weir("brokers", "fence", "3")
    c.weir("brokers", "unfence", "3")
    for n in (0, 1):
        c.wait_isr("t", [1, 2, 3], n)


def records(c):
    return [[(m.offset(), m.key(), m.value(), m.headers(), m.timestamp()) for m in read_all(c, "t", n)]
            for n in (0, 1)]


def logs(c):
    return {(node, n): c.log_bytes(node, "t", n) for node in c.brokers for n in (0, 1)}


def state(c, *where):
    """What the metadata says for good: not who leads at the moment, nor which process serves."""
    told = json.loads(c.weir("metadata", "cat", "-o", "json", *where).stdout)["items"]
    return [(i["path"], i["key"], i["value"]) for i in told if re.match(r"/(topics/t|configs)", i["path"]) and
            i["key"] not in ("leader", "isr", "leader_epoch", "partition_epoch", "elr", "last_known_leader")]


def same(got, want, what):
    """Says where two long lists part, instead of printing both."""
    for i, (a, b) in enumerate(zip(got, want)):
        expect(a == b, f"{what}: at {i} {str(a)[:200]}, want {str(b)[:200]}")
    expect_eq(len(got), len(want), f"{what}: how many")


def begins_later(c, node):
    """Up to 0.3.0, a kill forgets what was trimmed since the last checkpoint."""
    with open(os.path.join(c.log_dir(node, "t"), "..", "log-start-offset-checkpoint"), encoding="utf-8") as f:
        return "t 1 100\n" in f.read()


def old_directory(stop):
    """Everything is there again that the released programs wrote; and what comes next is added to it."""
    with Old(conf={"replica.high.watermark.checkpoint.interval.ms": 200},
             controller_conf={"metadata.log.max.record.bytes.between.snapshots": 2000}) as c:
        fill(c)
        wait_for(lambda: all(begins_later(c, node) for node in c.brokers), 20, "checkpoints of where t-1 begins")
        saved = os.path.join(c.dir, "saved.weir")
        c.weir("metadata", "snapshot", "save", saved)
        before = records(c), logs(c), state(c)
        expect(any(f.endswith((".snapshot", ".checkpoint")) for _, _, files in os.walk(c.nodes[101]["dir"])
                   for f in files), "the controller wrote no snapshot")
        stop(c)
        c.program = WEIR
        c.weir("local", "up", timeout=60)
        c.refresh()
        for n in (0, 1):
            c.wait_isr("t", [1, 2, 3], n)
        for n, got in enumerate(records(c)):
            same(got, before[0][n], f"records of t-{n}")
        expect(logs(c) == before[1], "the logs are other bytes than before")
        same(state(c), before[2], "metadata")
        same(state(c, "--saved", saved), before[2], "metadata in a saved file")
        expect_eq(len(read_all(c, "table")), 600, "records of a table that was never compacted")
        c.weir("topics", "compact", "table")
        expect_eq(sorted(m.value() for m in read_all(c, "table")), [b"%d" % i for i in range(550, 600)],
                  "the last record of each key")
        offset = send_ok(producer(c, enable_idempotence=True), "t", b"next", 0)
        expect_eq(offset, before[0][0][-1][0] + 1, "the next offset")


@test
def directories_after_a_clean_stop():
    old_directory(lambda c: c.weir("local", "down", timeout=60))


@test
def directories_after_a_kill():
    def kill_all(c):
        for node in sorted(c.nodes):
            c.kill(node)
    old_directory(kill_all)


# ---- old files of options -----------------------------------------------------------------------

# auto.create.topics.enable: Kafka's clients expect topics to come when they ask.  log.retention.minutes has no
# value by itself, and log.retention.hours says the same.
OTHER_DEFAULTS = {"auto.create.topics.enable", "log.retention.minutes"}


@test
def every_option_is_still_known():
    """What the released programs print as their options, the new ones read without a word."""
    for program, conf in (("weir-broker", "broker"), ("weir-controller", "controller")):
        path = os.path.join(os.environ["RELEASED"], "deploy/configs", f"{conf}.properties")
        old = subprocess.run([os.path.join(RELEASED, program), path, "--print-config"], stdout=subprocess.PIPE,
                             text=True, check=True).stdout
        now = subprocess.run([os.path.join(BUILD, program), path, "--print-config"], stdout=subprocess.PIPE,
                             text=True, check=True).stdout

        def options(text):
            return dict(re.findall(r"^#?([a-z][\w.]+)=(.*)$", text, re.M))
        expect(len(options(old)) > 20, f"{program}: {old}")
        for name, value in options(old).items():
            expect(name in options(now), f"{program} knows {name} no more")
            if name not in OTHER_DEFAULTS:
                expect_eq(options(now)[name], value, f"{program}: {name}")
        for file in (path, "/dev/stdin"):
            done = subprocess.run([os.path.join(BUILD, program), file, "--check-config"], input=old, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            expect_eq(done.returncode, 0, f"{program} with the released {file}: {done.stdout}")


if __name__ == "__main__":
    main()
