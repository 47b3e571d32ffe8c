#!/usr/bin/env python3
"""gone.py - directories and files that somebody takes away under programs that run, or between two runs:
nothing is begun anew in their place, and what was acknowledged is there when they are back."""
import glob
import json
import os
import shutil
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.history import equal_replicas


def leader(c, topic):
    return c.partition(topic)["leader"]


def is_healthy(c):
    return c.weir("cluster", "health", check=False).stdout.startswith("HEALTHY")


def start(c):
    """What is down; it may refuse."""
    done = c.weir("local", "up", check=False, timeout=60)
    c.refresh()
    return done.returncode == 0


@test
def the_only_replica_is_not_begun_anew():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", b"acknowledged")
        data, away = os.path.join(c.nodes[1]["dir"], "data"), os.path.join(c.dir, "away")
        os.rename(data, away)
        wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 20, "a broker without directories to end")
        expect(not os.path.exists(data), "the directory was made anew")
        for _ in range(2):      # with an empty disk, and once more
            expect(start(c), "the broker does not start with an empty disk")
            wait_for(lambda: "records may be missing" in c.log_text(1), 10, "the broker to say what it lacks")
            expect(leader(c, "t") < 0 and not is_healthy(c), "an empty log leads")
            c.kill(1)
        shutil.rmtree(data)
        os.rename(away, data)
        expect(start(c), "the broker does not start with its disk")
        c.wait_leader("t")
        expect_eq(values(c, "t"), [b"acknowledged"], "records")


@test
def a_replaced_disk_is_filled_by_the_others():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"before")
        c.kill(1)
        shutil.rmtree(os.path.join(c.nodes[1]["dir"], "data"))
        expect(start(c), "the broker does not start")
        c.wait_isr("t", [1, 2, 3])
        send_ok(producer(c), "t", b"after")
        expect_eq(values(c, "t"), [b"before", b"after"], "records")
        equal_replicas(c, "t")


@test
def a_partition_or_a_segment_is_removed_by_hand():
    with Cluster() as c:
        for topic, what in (("t", ""), ("u", "00000000000000000000.log")):
            c.create(topic, [[1, 2, 3]], min_insync_replicas=2)
            c.create(topic + "-beside", [[1, 2, 3]], min_insync_replicas=2)
            send_ok(producer(c), topic, b"before")
            # In one step, as the broker may be writing beside it.
            os.rename(os.path.join(c.log_dir(1, topic), what), os.path.join(c.dir, "removed-" + topic))
            c.wait_leader(topic, other_than=1)
            expect_eq(leader(c, topic + "-beside"), 1, "leader of what lies beside it")
            send_ok(producer(c), topic, b"after")
            c.restart(1)
            c.wait_isr(topic, [1, 2, 3])
            expect_eq(values(c, topic), [b"before", b"after"], "records")
            equal_replicas(c, topic)


def metadata_dir(c):
    return os.path.dirname(glob.glob(os.path.join(c.nodes[101]["dir"], "**", "quorum-state"), recursive=True)[0])


@test
def the_controllers_directory_is_taken_away():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", b"one")
        home, away = metadata_dir(c), os.path.join(c.dir, "away")
        os.rename(home, away)
        expect(c.weir("topics", "create", "u", "--timeout", "3", check=False).returncode, "a decision was taken that is nowhere")
        wait_for(lambda: not is_alive(c.nodes[101]["pid"]), 10, "the controller to end")
        expect(not os.path.exists(home), "the directory was made anew")
        os.rename(away, home)
        expect(start(c), "the controller does not start again")
        expect_eq(values(c, "t"), [b"one"], "records")


@test
def a_metadata_log_that_is_gone_is_refused():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", b"one")
        c.kill(101)
        home, away = metadata_dir(c), os.path.join(c.dir, "away")
        os.mkdir(away)
        for f in glob.glob(os.path.join(home, "*.log")) + glob.glob(os.path.join(home, "*.snapshot")):
            os.rename(f, os.path.join(away, os.path.basename(f)))
        expect(not start(c), "a controller began without its metadata")
        expect("the metadata log is empty" in c.log_text(101), "no sentence about it")
        for f in os.listdir(away):
            os.rename(os.path.join(away, f), os.path.join(home, f))
        expect(start(c), "it does not start with it")
        expect_eq(values(c, "t"), [b"one"], "records")


@test
def what_a_deleted_topic_left_is_told():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"x" * 1000)
        c.kill(3)
        c.weir("topics", "delete", "t", "--yes")
        expect(start(c), "the broker does not start")
        wait_for(lambda: glob.glob(os.path.join(c.nodes[3]["dir"], "data", "t-0.*-stray")), 10, "it to be put aside")
        told = c.weir("brokers", "logdirs", "-o", "json")
        rows = {r["broker"]: r for r in json.loads(told.stdout)["items"]}
        expect("-stray has" in told.stderr and "broker 3" in told.stderr, f"nobody tells: {told.stderr}")
        told = c.weir("storage", "usage").stderr
        expect("broker 3: " in told and "-stray has at least" in told and told.count("-stray") == 1, f"among what fills the disk: {told}")
        expect(rows[3]["used_bytes"] > 1000 and rows[3]["partitions"] == 0 and rows[1]["used_bytes"] == 0, f"{rows}")


if __name__ == "__main__":
    main()
