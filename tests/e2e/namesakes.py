#!/usr/bin/env python3
"""namesakes.py - a topic is deleted and made again: what the first has left on the disks is never taken for the second's."""
import glob
import os
import shutil
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from logdirs import move, two_dirs


def written(c, value):
    c.create("t", [[1]])
    send_ok(producer(c), "t", value)


def moved(c, to):
    wait_for(lambda: move(c, 1, to, "t", [0]) == {0: 0}, 30, "the move to be taken")
    wait_for(lambda: os.path.isdir(to + "/t-0"), 30, "the move")


def deleted(c, *homes):
    c.weir("topics", "delete", "t", "--yes")
    wait_for(lambda: not any(os.path.exists(home + "/t-0") for home in homes), 30, "its directory to be renamed")


def down(c):
    c.weir("local", "down")


def up(c):
    c.weir("local", "up")
    c.refresh()


@test
def of_two_topics_in_two_log_directories_the_one_of_now_is_served():
    for old in (1, 0):    # in the first it has been moved, and says that it was placed later than any other
        with Cluster(brokers=1) as c:
            homes = two_dirs(c)[1]
            written(c, b"old")
            moved(c, homes[old])
            down(c)
            shutil.copytree(homes[old] + "/t-0", c.dir + "/kept")
            up(c)
            deleted(c, *homes)
            c.restart(1)    # or it would be placed where the old one was found
            written(c, b"new")
            moved(c, homes[1 - old])
            down(c)
            shutil.move(c.dir + "/kept", homes[old] + "/t-0")    # as a disk that was away has kept it
            up(c)
            expect_eq(values(c, "t"), [b"new"], "records")
            wait_for(lambda: glob.glob(homes[old] + "/t-0.*-stray"), 30, "the old one to be put aside")


@test
def a_checkpoint_of_the_deleted_one_does_not_make_the_new_one_a_loss():
    with Cluster(brokers=1) as c:
        home = c.nodes[1]["dir"] + "/data"
        points = home + "/replication-offset-checkpoint"
        written(c, b"old")
        c.restart(1)
        shutil.copy(points, c.dir + "/kept")
        deleted(c, home)
        c.create("t", [[1]])
        c.kill(1)
        shutil.rmtree(home + "/t-0", ignore_errors=True)    # as if the kill had come a moment sooner
        shutil.move(c.dir + "/kept", points)
        up(c)
        send_ok(producer(c), "t", b"new")
        expect_eq(values(c, "t"), [b"new"], "records")


@test
def what_was_on_its_way_for_another_topic_is_removed():
    with Cluster(brokers=1) as c:
        homes = two_dirs(c)[1]
        written(c, b"old")
        down(c)
        shutil.copytree(homes[0] + "/t-0", c.dir + "/kept")
        up(c)
        deleted(c, *homes)
        written(c, b"new")
        down(c)
        for name in ("t-0", "gone-0"):
            shutil.copytree(c.dir + "/kept", f"{homes[1]}/{name}.{'a' * 32}-future")
        shutil.rmtree(c.dir + "/kept")
        up(c)
        wait_for(lambda: not glob.glob(homes[1] + "/*-future"), 30, "both to go")
        expect_eq(values(c, "t"), [b"new"], "records")
        expect_eq([line for line in c.log_text(1).splitlines() if " ERROR " in line], [], "errors")


@test
def undelete_takes_the_later_topic_although_a_paused_broker_removed_the_earlier_one_last():
    with Cluster(brokers=2) as c:
        c.bootstrap = c.brokers[2]["address"]
        written(c, b"earlier")
        c.pause(1)
        try:
            c.weir("topics", "delete", "t", "--yes")
            c.create("t", [[2]])
            send_ok(producer(c), "t", b"later")
            c.weir("topics", "delete", "t", "--yes")
        finally:
            c.resume(1)
        wait_for(lambda: len(c.json("trash", "list", check=False)["items"]) == 2, 60, "both topics in the trash")
        c.weir("topics", "undelete", "t")
        expect_eq(values(c, "t"), [b"later"], "the restored records")


@test
def undelete_warns_if_it_cannot_tell_which_topic_is_the_later_one():
    with Cluster(brokers=2) as c:
        c.bootstrap = c.brokers[1]["address"]
        written(c, b"earlier")
        c.weir("topics", "delete", "t", "--yes")
        c.create("t", [[2]])
        send_ok(producer(c), "t", b"later")
        c.kill(2)
        c.weir("topics", "delete", "t", "--yes")
        said = c.weir("topics", "undelete", "t", "--dry-run").stderr
        expect("does not respond may have a later topic" in said, said)
        c.restart(2)
        stray, = wait_for(lambda: [i["id"] for i in c.json("trash", "list")["items"] if i["reason"] == "stray"], 60, "the stray")
        said = c.weir("topics", "undelete", "t", "--dry-run").stderr
        expect(f"{stray} may be a later topic" in said and "does not respond" not in said, said)


if __name__ == "__main__":
    main()
