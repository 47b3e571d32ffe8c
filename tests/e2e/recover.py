#!/usr/bin/env python3
"""recover.py - controllers lose their disks for good; a new quorum begins from one disk, from the brokers, from a file."""
import glob
import json
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Producer

from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, require_tools, test, wait_for
from lib.secure import Secure


def controllers(c):
    return [i for i, n in c.nodes.items() if n["role"] == "controller"]


def data(c, node):
    return os.path.join(c.nodes[node]["dir"], "data")


def roles(c):
    """Empty while nobody answers."""
    text = c.weir("quorum", "describe", "-o", "json", check=False).stdout
    return {m["id"]: m["role"] for m in json.loads(text)["items"]} if text else {}


def start(c, node):
    """weir local restart complains while most controllers are down."""
    c.weir("local", "restart", str(node), check=False)
    c.refresh()


def lead_alone(c, node):
    start(c, node)
    wait_for(lambda: roles(c) == {node: "leader"}, 20, "the one that is left to lead alone")

    def are_back():
        """As the controller says: without one, brokers would answer."""
        health = c.json("cluster", "health", check=False)
        return (health["controller"], health["brokers_up"]) == (node, 3)
    wait_for(are_back, 20, "the brokers to be back")


def caught_up(c):
    members = c.json("quorum", "describe")["items"]
    return len(members) == 3 and all(m["lag"] == 0 for m in members)


def send(c, topic, n):
    failed = []
    p = Producer({"bootstrap.servers": c.bootstrap, "acks": "all", "log_level": 0})
    for i in range(n):
        p.produce(topic, str(i), on_delivery=lambda e, _: failed.append(e) if e else None)
    expect_eq((p.flush(30), failed), (0, []), f"records of {topic} that are not acknowledged")


def records(c, topic):
    return sum(r["hw"] for r in c.json("partitions", "offsets", topic)["items"] if r["role"] == "leader")


def lose_two(c):
    """Who stays is a follower, as the leader is not always the one that is left."""
    lead = next(i for i, role in roles(c).items() if role == "leader")
    stays = next(i for i in controllers(c) if i != lead)
    for i in controllers(c):
        c.kill(i)
        if i != stays:
            shutil.rmtree(data(c, i))
    return stays


@test
def one_disk_is_enough_to_go_on():
    with Cluster(controllers=3) as c:
        for i in range(20):
            c.weir("topics", "create", f"t{i}", "-p", "3", "--config", "min.insync.replicas=2")
        send(c, "t0", 100)
        wait_for(lambda: caught_up(c), 10, "all controllers to have the whole log")
        before = c.json("topics", "list")["items"]
        cluster = c.json("cluster", "info")["cluster_id"]
        pids = {i: b["pid"] for i, b in c.brokers.items()}
        stays = lose_two(c)
        send(c, "t0", 100)

        asked = c.weir("quorum", "recover", data(c, stays), check=False)
        expect_eq(asked.returncode, 6, f"without --yes: {asked.stdout}{asked.stderr}")
        expect("topics: 20, brokers: 3" in asked.stdout and "--yes" in asked.stderr, asked.stdout + asked.stderr)
        expect_eq(glob.glob(data(c, stays) + "/**/before-recovery*", recursive=True), [], "changed without --yes")
        told = c.json("quorum", "recover", data(c, stays), "--yes")
        expect_eq((told["controller"], told["cluster_id"], told["topics"], told["brokers_asked"]), (stays, cluster, 20, 3), "what is told")
        expect(os.path.exists(os.path.join(told["copy"], "quorum-state")), "there is no copy")

        lead_alone(c, stays)
        expect_eq(c.json("topics", "list")["items"], before, "topics")
        expect_eq(c.json("cluster", "info")["cluster_id"], cluster, "cluster")
        c.weir("topics", "create", "new")
        send(c, "new", 10)
        send(c, "t0", 100)
        expect_eq(records(c, "t0"), 300, "records")

        for i in controllers(c):
            if i != stays:
                start(c, i)
                wait_for(lambda i=i: roles(c).get(i) == "observer", 20, f"controller {i} to follow")
                c.weir("quorum", "add-voter", str(i))
        c.kill(stays)
        c.weir("topics", "create", "without-it")
        c.restart(stays)
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 30, "all to be well")
        expect_eq({i: b["pid"] for i, b in c.brokers.items()}, pids, "brokers that never stopped")


@test
def who_is_not_lost_is_not_recovered():
    with Cluster(controllers=3) as c:
        first, second, third = controllers(c)
        wait_for(lambda: caught_up(c), 10, "all controllers to have the whole log")

        def refused(node, code, words):
            got = c.weir("quorum", "recover", data(c, node), "--yes", check=False)
            expect_eq(got.returncode, code, got.stdout + got.stderr)
            expect(words in got.stderr, got.stderr)
        refused(first, 6, "stop the controller")
        c.kill(first)
        refused(first, 6, f"{second},{third}")
        got = c.weir("quorum", "recover", c.dir, "--yes", check=False)
        expect_eq(got.returncode, 7, got.stderr)
        # The one that was away has not heard of this topic; its brokers have.
        c.weir("topics", "create", "unheard")
        c.kill(second)
        c.kill(third)
        refused(first, 6, "unheard")
        for i in (second, third, first):
            start(c, i)
        wait_for(lambda: "unheard" in [t["topic"] for t in c.json("topics", "list")["items"]], 20, "the old quorum")


@test
def one_that_was_behind_goes_on_if_the_loss_is_accepted():
    """Leaders and ISRs of since then are unknown to it, and so is a topic: what it knows lives on."""
    with Cluster(controllers=3) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        first, second, third = controllers(c)
        wait_for(lambda: caught_up(c), 10, "all controllers to have the whole log")
        c.kill(first)
        c.weir("topics", "create", "unheard")
        for node in (1, 2):
            c.kill(node)
            c.wait_leader("t", other_than=node)
            c.restart(node)
            c.wait_isr("t", [1, 2, 3])
        c.kill(second)
        c.kill(third)
        c.weir("quorum", "recover", data(c, first), "--yes", "--accept-loss")
        lead_alone(c, first)
        c.wait_isr("t", [1, 2, 3])
        send(c, "t", 10)
        expect_eq([t["topic"] for t in c.json("topics", "list")["items"]], ["t"], "topics")


def lose_all(c):
    """The command that fills the directory of the first one again."""
    for i in controllers(c):
        c.kill(i)
        shutil.rmtree(data(c, i))
    return ["quorum", "recover", data(c, 101) + "/weir-controller", "--id", "101"]


def is_refused(c, words, *args):
    got = c.weir(*args, check=False)
    expect(got.returncode == 6 and words in got.stdout + got.stderr, f"exit {got.returncode}: {got.stdout}{got.stderr}")


@test
def without_any_disk_the_brokers_know_it():
    with Cluster(controllers=3) as c:
        c.create("t", retention_ms=999999999)
        c.weir("metadata", "snapshot", "save", c.dir + "/saved")
        for i in range(40):    # more than one piece
            c.create(f"wide{i}", rf=1, leader_replication_throttled_replicas=",".join(["0:9"] * 7000))
        send(c, "t", 100)
        before = c.json("topics", "list")["items"]
        is_refused(c, "101,102,103", "quorum", "recover", c.dir + "/new", "--id", "101", "--from-brokers", "--yes")
        recover = lose_all(c)
        is_refused(c, "wide0", *recover, "--saved", c.dir + "/saved", "--yes")
        is_refused(c, "topics: 41", *recover, "--from-brokers")
        expect(not os.path.exists(data(c, 101)), "written without --yes")
        c.weir(*recover, "--from-brokers", "--yes")
        is_refused(c, "not empty", *recover, "--from-brokers", "--yes")
        lead_alone(c, 101)
        expect_eq(c.json("topics", "list")["items"], before, "topics")
        expect("999999999" in c.weir("metadata", "snapshot", "show", "-o", "jsonl").stdout, "a config is gone")
        start(c, 102)
        wait_for(lambda: roles(c).get(102) == "observer", 20, "another controller to follow")
        c.weir("quorum", "add-voter", "102")
        c.kill(c.partition("t")["leader"])
        send(c, "t", 100)
        expect_eq(records(c, "t"), 200, "records")


def kill_at_rename(c, n, *args):
    """Returns False if the command ends before its n-th rename."""
    done = subprocess.run(["strace", "-o", os.devnull, "-e", "trace=/^rename", "-e", f"inject=/^rename:signal=KILL:when={n}",
                           WEIR, *args, "-b", c.bootstrap], capture_output=True, timeout=45 * PATIENCE, check=False)
    return done.returncode == -signal.SIGKILL


@test
def a_killed_recovery_starts_no_controller_and_can_be_repeated():
    require_tools("strace")
    with Cluster() as c:
        c.create("t")
        send(c, "t", 100)
        c.weir("metadata", "snapshot", "save", c.dir + "/saved")
        recover = [*lose_all(c), "--yes"]
        start(c, 101)
        wait_for(lambda: "began a new cluster" in c.log_text(101), 20, "a new cluster")
        c.kill(101)
        shutil.move(data(c, 101), c.dir + "/begun")
        from_brokers, saved = ["--from-brokers"], ["--saved", c.dir + "/saved"]
        for has_begun, source, n_renames in ((True, from_brokers, 2), (False, saved, 3), (False, from_brokers, 3)):
            for n in range(1, n_renames + 1):
                shutil.rmtree(data(c, 101), ignore_errors=True)
                if has_begun:
                    shutil.copytree(c.dir + "/begun", data(c, 101))
                expect(kill_at_rename(c, n, *recover, *source), f"no rename {n}")
                if n == n_renames:    # the metadata is there, but not its cluster id
                    n_refusals = c.log_text(101).count("was interrupted")
                    start(c, 101)
                    expect_eq(c.log_text(101).count("was interrupted"), n_refusals + 1, "the controller's refusals")
                    is_refused(c, "was interrupted", *recover[:3], "--yes")
                c.weir(*recover, *source)
        lead_alone(c, 101)
        send(c, "t", 100)
        expect_eq(records(c, "t"), 200, "records")


@test
def rights_come_back_from_the_brokers_and_passwords_do_not():
    with Secure() as c:
        c.weir("acls", "allow", "User:alice", "read", "topics/t")
        before = c.json("acls", "list")["items"]
        expect_eq(c.json(*lose_all(c), "--from-brokers", "--yes")["users_lost"], 1, "users that are lost")
        lead_alone(c, 101)
        expect_eq(c.json("acls", "list")["items"], before, "ACLs, as the first user sees them")


@test
def when_nothing_runs_a_saved_file_is_left():
    with Cluster() as c:
        c.create("t", partitions=3)
        c.create("deleted", [[2, 1]])
        c.kill(1)
        c.wait_isr("deleted", [2])
        c.weir("configs", "set", "topics/deleted", "min.insync.replicas=1")
        c.weir("topics", "delete", "deleted", "--yes")    # the snapshot now has a no-op that names the complete replicas
        c.weir("metadata", "snapshot", "save", c.dir + "/saved")
        c.restart(1)
        c.weir("cluster", "health", "--until-healthy", "30s")
        send(c, "t", 100)
        recover = [*lose_all(c), "--saved", c.dir + "/saved", "--yes"]
        for i in c.brokers:
            c.kill(i)
        is_refused(c, "no broker responds", *recover)
        c.weir(*recover, "--accept-loss")
        c.weir("local", "up")
        c.refresh()
        send(c, "t", 100)
        wait_for(lambda: records(c, "t") == 200, 20, "all records")


if __name__ == "__main__":
    main()
