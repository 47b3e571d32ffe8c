#!/usr/bin/env python3
"""missing_dirs.py - log directories that are added, go missing, are read-only, and return."""
import os
import re
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.disk import Small


def home(c):
    return Path(c.nodes[1]["dir"])


def restart_with(c, *names):
    conf = home(c) / "broker.properties"
    paths = ",".join(str(home(c) / name) for name in names)
    conf.write_text(re.sub(r"(?m)^log\.dirs=.*", f"log.dirs={paths}", conf.read_text()))
    c.restart(1)


def stop_cleanly(c):
    os.kill(c.nodes[1]["pid"], signal.SIGTERM)
    wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 60, "broker 1 to stop")


def fill_two_dirs(c, replicas=(1,)):
    """Broker 1 has the topic `beside` in data, and `t` in more."""
    c.create("beside", [[1]])
    send_ok(producer(c), "beside", b"beside")
    restart_with(c, "data", "more")
    c.create("t", [list(replicas)], min_insync_replicas=1)
    for value in (b"old 1", b"old 2"):
        send_ok(producer(c), "t", value)
    expect((home(c) / "more/t-0").is_dir(), "t-0 is not in the new directory")


def health(c):
    return c.weir("cluster", "health", check=False).stdout


def expect_missing(c):
    wait_for(lambda: "t-0 its log directory on broker 1 is missing" in health(c), 20, "health to name t-0")
    expect("are in a missing log directory" in health(c), health(c))
    expect_eq(c.partition("t")["leader"], -1, "leader")


def expect_values(c, topic, want):
    c.wait_leader(topic)
    expect_eq(values(c, topic), want, f"records of {topic}")


@test
def a_missing_directory_is_offline_until_it_returns():
    with Cluster(1) as c:
        fill_two_dirs(c)
        for names in (["data"], ["data", "empty"]):
            restart_with(c, *names)
            expect_missing(c)
            expect_eq(len(list(home(c).glob("*/t-0"))), 1, "copies")
        restart_with(c, "data", "empty", "more")
        expect_values(c, "t", [b"old 1", b"old 2"])
        expect_values(c, "beside", [b"beside"])
        unclean = [line for line in c.weir("events").stdout.splitlines() if "unclean" in line]
        expect(len(unclean) == 1 and " t-0" in unclean[0], f"unclean elections: {unclean}")


@test
def an_old_disk_goes_to_the_trash_and_newer_records_stay():
    with Cluster(1) as c:
        fill_two_dirs(c)
        restart_with(c, "data")
        expect_missing(c)
        done = c.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss")
        expect("gives up the records" in done.stderr, done.stderr)
        send_ok(producer(c), "t", b"new")
        restart_with(c, "more")
        expect_missing(c)    # the outdated copy is not served
        restart_with(c, "data")
        expect_values(c, "t", [b"new"])
        restart_with(c, "more", "data")
        expect_values(c, "t", [b"new"])
        wait_for(lambda: list(home(c).glob("more/*-delete")), 20, "the old copy in the trash")
        c.weir("trash", "restore", "t", "--as", "old")
        expect_values(c, "old", [b"old 1", b"old 2"])


@test
def an_empty_copy_does_not_hide_a_whole_one():
    with Cluster(1) as c:
        fill_two_dirs(c)
        restart_with(c, "data")
        c.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss")
        wait_for((home(c) / "data/t-0").is_dir, 20, "an empty copy")
        restart_with(c, "data", "more")
        expect_values(c, "t", [b"old 1", b"old 2"])


@test
def a_replica_that_was_moved_by_hand_is_served():
    with Cluster(1) as c:
        fill_two_dirs(c)
        stop_cleanly(c)
        (home(c) / "more/t-0").rename(home(c) / "data/t-0")
        (home(c) / "more/meta.properties").unlink()
        restart_with(c, "data")
        expect_values(c, "t", [b"old 1", b"old 2"])


@test
def a_broker_starts_with_a_read_only_directory():
    with Cluster(2, conf={"log.dir.free.bytes.min": 0}) as c:
        (home(c) / "more").mkdir()
        disk = Small(str(home(c) / "more"), 64)
        try:
            fill_two_dirs(c, (1, 2))
            c.wait_isr("t", [1, 2])
            stop_cleanly(c)
            subprocess.run(["mount", "-o", "remount,ro", disk.path], check=True)
            c.restart(1)
            expect_values(c, "beside", [b"beside"])
            wait_for(lambda: f"{disk.path} failed" in health(c), 20, "health to name the directory")
            wait_for(lambda: "failed directories {1}" in c.weir("partitions", "describe", "t-0").stdout, 20,
                     "the replica to be offline")
            expect(not (home(c) / "data/t-0").exists(), "the replica was rebuilt")
            restart_with(c, "data")
            c.wait_isr("t", [1, 2])
        finally:
            c.weir("local", "down", check=False, timeout=60)
            disk.unmount()


if __name__ == "__main__":
    main()
