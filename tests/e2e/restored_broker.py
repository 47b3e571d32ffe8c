#!/usr/bin/env python3
"""restored_broker.py - a broker comes back from a file-level backup; the other replicas keep what it lacks."""
import glob
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import shape
from lib.clients import producer, read_all, send_ok, values
from lib.cluster import WEIR, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.terminal import run_on_terminal

CHECKPOINT_OFTEN = {"replica.high.watermark.checkpoint.interval.ms": 100}


def data_dir(c, broker):
    return os.path.join(c.nodes[broker]["dir"], "data")


def back_up(c, broker):
    """Paused, so that no file vanishes under cp."""
    c.pause(broker)
    subprocess.run(["cp", "-a", data_dir(c, broker), c.dir + "/backup"], check=True)
    c.resume(broker)


def restore(c, broker, replace):
    if replace:
        shutil.rmtree(data_dir(c, broker))
    subprocess.run(["cp", "-a", c.dir + "/backup/.", data_dir(c, broker)], check=True)


def stop(c, *brokers):
    for broker in brokers:
        pid = c.nodes[broker]["pid"]
        os.kill(pid, signal.SIGTERM)
        wait_for(lambda pid=pid: not is_alive(pid), 30, f"broker {broker} to stop")


def write(c, *records, **conf):
    p = producer(c, **conf)
    for record in records:
        send_ok(p, "t", record)


def wait_checkpointed(c, offset, *brokers):
    def has_it(broker):
        path = data_dir(c, broker) + "/replication-offset-checkpoint"
        if not os.path.exists(path):
            return False
        with open(path) as f:
            return f"t 0 {offset}\n" in f.read()
    wait_for(lambda: all(map(has_it, brokers)), 30, f"high watermark {offset} on {brokers}")


def write_around_a_backup(c, min_isr, **configs):
    c.create("t", [[1, 2, 3]], min_insync_replicas=min_isr, **configs)
    write(c, b"old")
    back_up(c, 1)
    c.wait_isr("t", [1, 2, 3])
    write(c, b"new 1", b"new 2")
    wait_checkpointed(c, 3, 1, 2, 3)


def expect_everywhere(c, want):
    c.wait_isr("t", [1, 2, 3])
    wait_for(lambda: values(c, "t") == want, 30, f"{want} to be served")
    wait_for(lambda: len({c.log_bytes(n, "t") for n in (1, 2, 3)}) == 1, 30, "equal logs")


@test
def a_restored_last_leader_never_costs_the_others_records():
    for min_isr, replace in ((2, False), (2, True), (1, False), (1, True)):
        with Cluster(conf=CHECKPOINT_OFTEN) as c:
            write_around_a_backup(c, min_isr)
            stop(c, 3, 2, 1)
            restore(c, 1, replace)
            for broker in (1, 2, 3):
                c.restart(broker)
            expect_everywhere(c, [b"old", b"new 1", b"new 2"])


@test
def a_copy_without_hidden_files_is_recognised():
    with Cluster(conf=CHECKPOINT_OFTEN) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        write(c, b"old")
        stop(c, 1)
        subprocess.run(["cp", "-a", data_dir(c, 1), c.dir + "/backup"], check=True)
        c.restart(1)
        c.wait_isr("t", [1, 2, 3])
        write(c, b"new")
        stop(c, 3, 2, 1)
        subprocess.run(["cp", "-a", *glob.glob(c.dir + "/backup/*"), data_dir(c, 1)], check=True)
        c.restart(1)
        expect("files copied from" in c.log_text(1), "the broker to report the copy")
        c.restart(2)
        c.restart(3)
        expect_everywhere(c, [b"old", b"new"])


@test
def segments_that_a_copy_leaves_behind_are_not_trusted():
    """The copy shortens the first segment, and the later ones stay."""
    with Cluster(conf=CHECKPOINT_OFTEN) as c:
        c.create("t", [[1, 2, 3]], segment_bytes=1 << 20)
        write(c, b"old")
        stop(c, 3)
        subprocess.run(["cp", "-a", data_dir(c, 3), c.dir + "/backup"], check=True)
        c.restart(3)
        large = [bytes([65 + i]) * 400000 for i in range(6)]
        write(c, *large)
        wait_checkpointed(c, 7, 3)
        stop(c, 3)
        restore(c, 3, replace=False)
        c.restart(3)
        expect_everywhere(c, [b"old", *large])


@test
def two_logs_with_acknowledged_records_wait_for_the_operator():
    for keep, want in (("follower", [b"old", b"new 1", b"new 2"]), ("leader", [b"old", b"other"])):
        with Cluster(conf=CHECKPOINT_OFTEN) as c:
            write_around_a_backup(c, 1)
            stop(c, 3, 2, 1)
            restore(c, 1, replace=True)
            c.restart(1)
            write(c, b"other")
            c.restart(2)
            c.restart(3)
            found = wait_for(lambda: c.json("partitions", "resolve")["items"], 30, "the conflict")
            section = c.weir("reference").stdout.split("## weir partitions resolve\n")[1]
            shape.check(c.json("partitions", "resolve"), section.split("`-o json`: `")[1].split("`")[0])
            expect_eq((found[0]["topic"], found[0]["leader"]), ("t", 1), "the conflict")
            expect(b"new 2" in c.log_bytes(2, "t") and b"new 2" in c.log_bytes(3, "t"), "the followers keep theirs")
            health = c.weir("cluster", "health", check=False)
            expect(health.returncode == 1 and "partitions resolve" in health.stdout, health.stdout)
            expect("has committed 2 records" in c.weir("events").stdout, "events has the counts")
            expect_eq(c.weir("partitions", "resolve", "--keep", "both", check=False).returncode, 2, "a wrong side")
            expect_eq(c.weir("partitions", "resolve", "--keep", keep, check=False).returncode, 6, "without --yes")
            other = "leader" if keep == "follower" else "follower"
            code, output = run_on_terminal([WEIR, "partitions", "resolve", "--keep", other, "-b", c.nodes[1]["address"]], other,
                                           lambda c=c, keep=keep: c.weir("partitions", "resolve", "t-0", "--keep", keep, "--yes"))
            expect(code == 6 and "in conflict" in output and "t-0 changed" in output, f"a stale prompt: {code}, {output}")
            expect_everywhere(c, want)
            expect_eq(c.json("partitions", "resolve")["items"], [], "conflicts afterwards")


@test
def a_replica_older_than_removed_tombstones_is_fetched_anew():
    with Cluster(conf={**CHECKPOINT_OFTEN, "log.cleaner.backoff.ms": 100}) as c:
        c.create("t", [[1, 2, 3]], cleanup_policy="compact", delete_retention_ms=1)
        p = producer(c)
        send_ok(p, "t", b"secret", key=b"gone")
        wait_checkpointed(c, 1, 3)
        back_up(c, 3)
        c.wait_isr("t", [1, 2, 3])
        send_ok(p, "t", None, key=b"gone")

        def is_forgotten():
            send_ok(p, "t", b"value", key=b"kept")
            c.weir("topics", "compact", "t")
            return {m.key() for m in read_all(c, "t")} == {b"kept"}
        wait_for(is_forgotten, 60, "the tombstone to be removed")
        stop(c, 3)
        restore(c, 3, replace=True)
        c.restart(3)
        c.wait_isr("t", [1, 2, 3])
        expect(b"secret" not in c.log_bytes(3, "t"), "the deleted value is back on the restored replica")
        expect(b"kept" in c.log_bytes(3, "t"), "the restored replica has the current value")


if __name__ == "__main__":
    main()
