#!/usr/bin/env python3
"""history.py - controllers come back with old metadata or none: brokers refuse them, delete nothing,
and the command that health names repairs the cluster."""
import glob
import json
import os
import re
import shutil
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.secure import Secure
from recover import caught_up, controllers, data, lead_alone, records, roles, send

FAST_DELETE = {"log.segment.delete.delay.ms": 100}


def start(c, node):
    """Does not wait until it is ready: it may never be."""
    c.weir("local", "restart", str(node), "--timeout", "1s", check=False)
    c.refresh()


def back_up(c, *nodes):
    for i in nodes:
        shutil.copytree(data(c, i), f"{c.dir}/backup-{i}")


def restore(c, *nodes):
    """Of controllers that are down; it starts them."""
    for i in nodes:
        shutil.rmtree(data(c, i))
        shutil.copytree(f"{c.dir}/backup-{i}", data(c, i))
    for i in nodes:
        start(c, i)


def kill(c, *nodes):
    for i in nodes:
        c.kill(i)


def advice(c, flag, *where, command="health"):
    """Waits until the recovery is named; gives the controller and the command's arguments."""
    def named():
        got = c.weir("cluster", command, *where, check=False)
        found = re.search(rf"for controller (\d+): weir (quorum recover \S+ {flag})", got.stdout + got.stderr)
        return got.returncode != 0 and found
    found = wait_for(named, 40, f"weir cluster {command} to advise {flag}")
    return int(found[1]), found[2].split()


def topics(c):
    return sorted(t["topic"] for t in c.json("topics", "list")["items"])


def strays(c, node):
    return sorted(os.path.basename(d).split(".")[0] for d in glob.glob(data(c, node) + "/*-stray"))


def wait_healthy(c):
    wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 60, "a healthy cluster")


def change_metadata(c):
    """A topic, and a leader, that the backup does not have."""
    c.create("new", [[1, 2, 3]])
    send(c, "new", 10)
    c.kill(1)
    c.wait_leader("old", other_than=1)
    c.restart(1)
    wait_healthy(c)


def is_refused_and_recovered(n_controllers):
    with Cluster(controllers=n_controllers, conf=FAST_DELETE) as c:
        c.create("old", [[1, 2, 3]])
        back_up(c, *controllers(c))
        change_metadata(c)
        epoch = c.partition("old")["leader_epoch"]
        kill(c, *controllers(c))
        restore(c, *controllers(c))
        node, command = advice(c, "--from-brokers")
        advice(c, "--from-brokers", command="check")
        for i in controllers(c):
            advice(c, "--from-brokers", "-b", c.nodes[i]["address"])
        wait_for(lambda: re.search("ERROR.*--from-brokers", c.log_text(2)), 20, "the broker's log to say it")
        send(c, "new", 10)
        expect(c.weir("topics", "create", "meanwhile", "--timeout", "1s", check=False).returncode != 0, "old metadata is changed")

        kill(c, *controllers(c))
        lossy = c.weir(*command[:-1], "--yes", check=False)
        expect(lossy.returncode == 6 and "--from-brokers" in lossy.stderr, lossy.stderr)
        c.weir(*command, "--yes")
        for other in set(controllers(c)) - {node}:
            second = c.weir("quorum", "recover", data(c, other), "--from-brokers", "--yes", check=False)
            expect(second.returncode == 6 and f"controller {node} has already been recovered" in second.stderr, second.stderr)
        lead_alone(c, node)
        expect_eq(topics(c), ["new", "old"], "topics")
        expect(c.partition("old")["leader_epoch"] > epoch, "a leader epoch is used again")
        send(c, "new", 10)
        expect_eq(records(c, "new"), 30, "records")
        expect_eq([strays(c, i) for i in c.brokers], [[], [], []], "replicas that were put aside")


@test
def a_restored_controller_is_refused_and_recovered():
    is_refused_and_recovered(1)


@test
def a_restored_quorum_is_refused_and_recovered():
    is_refused_and_recovered(3)


@test
def one_restored_controller_catches_up_and_never_helps_to_elect_an_outdated_one():
    with Cluster(controllers=3, conf=FAST_DELETE) as c:
        wait_for(lambda: caught_up(c), 20, "all controllers to have the whole log")
        leads = next(i for i, role in roles(c).items() if role == "leader")
        restored, lags = (i for i in controllers(c) if i != leads)
        back_up(c, restored)
        c.create("first")
        c.kill(restored)
        restore(c, restored)
        c.kill(lags)
        c.create("second")  # which needs the restored one for a majority
        send(c, "second", 10)

        kill(c, leads, restored)
        restore(c, restored)
        start(c, lags)
        advice(c, "--from-brokers")
        start(c, leads)
        wait_healthy(c)
        expect_eq((topics(c), records(c, "second")), (["first", "second"], 10), "topics and records")


def grow_and_move(c):
    """The backup lacks a topic and a partition, and has a replica on another broker."""
    c.create("moved", [[1]])
    c.create("grown", [[2, 3]])
    back_up(c, 101)
    c.create("new", [[2]])
    c.weir("topics", "alter", "grown", "-p", "2")
    c.weir("replicas", "reassign", "--topics", "moved", "--to", "2")
    wait_for(lambda: c.partition("moved")["replicas"] == [2], 30, "the replica to have moved")
    for topic in ("new", "moved"):
        send(c, topic, 10)
    return next(i for i in c.partition("grown", 1)["replicas"] if i != 2)


def accept_loss(c, command, has_grown):
    expect_eq(c.weir(*command[:-1], "--yes", check=False).returncode, 6, "exit code without --accept-loss")
    c.weir(*command, "--yes")
    lead_alone(c, 101)
    expect_eq(topics(c), ["grown", "moved"], "topics")
    wait_for(lambda: {"moved-0", "new-0"} <= set(strays(c, 2)) and "grown-1" in strays(c, has_grown), 20,
             "the replicas to be put aside")
    for name in ("moved-0", "new-0"):
        expect(any(os.path.getsize(f) for f in glob.glob(f"{data(c, 2)}/{name}.*-stray/*.log")), f"{name} is empty")
    send(c, "grown", 10)


@test
def running_brokers_delete_nothing_that_an_accepted_loss_lacks():
    with Cluster(conf=FAST_DELETE) as c:
        has_grown = grow_and_move(c)
        c.kill(101)
        shutil.rmtree(data(c, 101))
        shutil.copytree(f"{c.dir}/backup-101", data(c, 101))
        accept_loss(c, ["quorum", "recover", data(c, 101), "--accept-loss"], has_grown)


@test
def restarted_brokers_refuse_old_metadata_and_delete_nothing():
    with Cluster(conf=FAST_DELETE) as c:
        has_grown = grow_and_move(c)
        kill(c, 101, *c.brokers)
        restore(c, 101)
        c.weir("local", "up", "--timeout", "2s", check=False)
        c.refresh()
        _, command = advice(c, "--accept-loss")
        expect_eq((strays(c, 2), os.path.isdir(data(c, 2) + "/moved-0")), ([], True), "the refusing broker's disk")
        c.kill(101)
        accept_loss(c, command, has_grown)


@test
def a_replica_that_moved_while_its_broker_was_down_is_deleted_only_with_proof():
    with Cluster(conf=FAST_DELETE) as c:
        for topic, node in (("proven", 1), ("unproven", 2)):
            c.create(topic, [[node, 3]], min_insync_replicas=1)
            send(c, topic, 10)
            c.kill(node)
            with open(c.dir + "/plan", "w") as f:
                json.dump({"version": 1, "partitions": [{"topic": topic, "partition": 0, "replicas": [3]}]}, f)
            c.weir("replicas", "reassign", "--plan", f.name)
            wait_for(lambda t=topic: c.partition(t)["replicas"] == [3], 30, "the replica to be given up")
            if topic == "unproven":
                with open(data(c, node) + "/.weir_metadata_position", "r+b") as f:
                    f.write(b"damaged")
            c.restart(node)
            wait_for(lambda t=topic, n=node: not os.path.exists(f"{data(c, n)}/{t}-0"), 20, "its directory to go")
        expect_eq((strays(c, 1), strays(c, 2)), ([], ["unproven-0"]), "replicas that were put aside")


def empty_disks_are_filled_from_brokers(n_controllers):
    with Cluster(controllers=n_controllers) as c:
        c.create("t")
        send(c, "t", 10)
        kill(c, *controllers(c))
        for i in controllers(c):
            shutil.rmtree(data(c, i))
        for i in controllers(c):
            start(c, i)
        node, command = advice(c, "--from-brokers")
        wait_for(lambda: "--from-brokers" in c.log_text(1) and "--from-brokers" in c.log_text(node), 20,
                 "the logs to name the command")
        expect("empty log" not in c.log_text(1), "the log advises to empty the log directories")
        kill(c, *controllers(c))
        c.weir(*command, "--yes")
        lead_alone(c, node)
        send(c, "t", 10)
        expect_eq(records(c, "t"), 20, "records")


@test
def an_empty_controller_is_filled_from_brokers():
    empty_disks_are_filled_from_brokers(1)


@test
def an_empty_quorum_is_filled_from_brokers():
    empty_disks_are_filled_from_brokers(3)


@test
def passwords_come_from_the_backup_and_deleted_users_stay_deleted():
    with Secure() as c:
        c.add_user("stays", "a long password")
        c.add_user("goes", "a long password")
        back_up(c, 101)
        c.weir("users", "remove", "goes", "--yes")
        c.add_user("newer", "a long password")
        c.weir("acls", "allow", "User:stays", "read", "topics/t")
        acls = c.json("acls", "list")["items"]
        c.kill(101)
        restore(c, 101)
        _, command = advice(c, "--from-brokers")
        c.kill(101)
        expect_eq(c.json(*command, "--yes")["users_lost"], 1, "users that are lost")
        lead_alone(c, 101)
        users = {u["user"] for u in c.json("users", "list")["items"]}
        expect("stays" in users and not {"goes", "newer"} & users, f"users: {users}")
        expect_eq(c.json("acls", "list")["items"], acls, "ACLs")


if __name__ == "__main__":
    main()
