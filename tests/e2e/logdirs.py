#!/usr/bin/env python3
"""logdirs.py - replicas move between the log directories of a broker (KIP-113)."""
import contextlib
import glob
import json
import os
import resource
import shutil
import struct
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.disk import Small
from lib.history import Load, equal_replicas
from lib.msg import call
from lib.records import consume, produce
from lib.wire import Reader, array, ask, compact, set_config

STORAGE_ERROR, DIR_NOT_FOUND, NOT_AVAILABLE = 56, 57, 9
BROKER = 4


def two_dirs(c):
    """Gives every broker a second directory; {broker: (first, second)}."""
    out = {}
    for n, node in c.brokers.items():
        first, second = os.path.join(node["dir"], "data"), os.path.join(node["dir"], "more")
        conf = glob.glob(os.path.join(node["dir"], "*.properties"))[0]
        with open(conf) as f:
            text = f.read()
        with open(conf, "w") as f:
            f.write(text.replace(f"log.dirs={first}", f"log.dirs={first},{second}"))
        c.restart(n)
        out[n] = first, second
    return out


def move(c, broker, path, topic, partitions):
    """{partition: error} of the answer."""
    topics = array([compact(topic.encode()) + array([struct.pack(">i", n) for n in partitions]) + b"\0"])
    r = Reader(ask(c, 34, 2, array([compact(path.encode()) + topics + b"\0"]) + b"\0", broker))
    r.take("i")
    rows = r.array(lambda: (r.text(), r.skip(r.array(lambda: r.skip(r.take("ih"))))))
    return dict(rows[0][1])


def where(c, broker, only=None):
    """{(topic, partition, is it future): directory}; only: of that topic."""
    r = Reader(ask(c, 35, 4, array(None) + b"\0", broker))
    expect_eq(r.take("ih")[1], 0, "error")
    out = {}

    def one_dir():
        error, path = r.take("h"), r.text().decode()
        expect_eq(error, 0, f"error of {path}")
        for topic, parts in r.array(lambda: (r.text().decode(), r.skip(r.array(lambda: r.skip(r.take("iqqB")))))):
            for n, _, _, is_future in parts:
                out[topic, n, bool(is_future)] = path
        total, usable = r.take("qq")
        expect(0 < usable <= total, f"{usable} of {total} bytes")
        r.skip()
    r.array(one_dir)
    return {key: path for key, path in out.items() if only in (None, key[0])}


def hosted(c, broker, path, topic, n):
    return os.path.isdir(os.path.join(path, f"{topic}-{n}"))


@test
def a_replica_moves_while_it_is_written_and_read():
    with Cluster() as c:
        dirs = two_dirs(c)
        c.create("t", partitions=4, min_insync_replicas=2, segment_bytes=1048576)
        with Load(c, "t", 4, rate=4000) as load:
            load.progress(8000)
            for b in c.brokers:
                now = where(c, b, "t")
                for n in range(4):
                    there = now["t", n, False]
                    expect_eq(move(c, b, dirs[b][there == dirs[b][0]], "t", [n]), {n: 0}, "errors")
                wait_for(lambda: len(where(c, b, "t")) == 4 and all(where(c, b)["t", n, False] != now["t", n, False]
                                                                   for n in range(4)), 60, "four moves")
            load.progress(4000)
        load.check()
        for b in c.brokers:
            now = where(c, b)
            for n in range(4):
                here = now["t", n, False]
                expect(hosted(c, b, here, "t", n), f"{here} lacks t-{n}")
                expect(not hosted(c, b, dirs[b][here == dirs[b][0]], "t", n), f"t-{n} lies twice on {b}")
            c.restart(b)
        send_ok(producer(c), "t", b"0.999999.")
        for n in range(4):
            c.wait_isr("t", [1, 2, 3], n)
            equal_replicas(c, "t", n)


@test
def a_slow_move_survives_a_kill_and_can_be_cancelled():
    with Cluster() as c:
        dirs = two_dirs(c)
        c.create("t", [[1, 2, 3]])
        p = producer(c, linger_ms=5)
        for _ in range(200):
            p.produce("t", value=os.urandom(50000), partition=0)
        expect_eq(p.flush(60), 0, "records not written")
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=10000)
        there = where(c, 1)["t", 0, False]
        other = dirs[1][there == dirs[1][0]]
        expect_eq(move(c, 1, other, "t", [0]), {0: 0}, "errors")
        wait_for(lambda: where(c, 1).get(("t", 0, True)) == other, 10, "a future replica")
        time.sleep(1)
        c.kill(1)
        c.restart(1)
        wait_for(lambda: where(c, 1).get(("t", 0, True)) == other, 10, "a future replica after the start")
        expect_eq(move(c, 1, there, "t", [0]), {0: 0}, "errors")
        wait_for(lambda: where(c, 1) == {("t", 0, False): there}, 10, "the end of the move")
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=10000000)
        expect_eq(move(c, 1, other, "t", [0]), {0: 0}, "errors")
        wait_for(lambda: where(c, 1) == {("t", 0, False): other}, 60, "the throttled move")
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=None)
        expect_eq(move(c, 1, there, "t", [0]), {0: 0}, "errors")
        wait_for(lambda: where(c, 1) == {("t", 0, False): there}, 30, "the move back")
        c.wait_isr("t", [1, 2, 3])
        equal_replicas(c, "t")
        expect_eq(len(values(c, "t")), 200, "records")


@test
def a_move_waits_for_file_descriptors():
    def limit(n):
        pid = c.nodes[1]["pid"]
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (n, resource.prlimit(pid, resource.RLIMIT_NOFILE)[1]))

    with Cluster() as c:
        dirs = two_dirs(c)
        c.create("t", [[1, 2, 3]], segment_bytes=1048576)
        p = producer(c, linger_ms=5)
        for _ in range(100):
            p.produce("t", value=os.urandom(50000), partition=0)
        expect_eq(p.flush(60), 0, "records not written")
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=1000000)
        there = where(c, 1)["t", 0, False]
        other = dirs[1][there == dirs[1][0]]
        expect_eq(move(c, 1, other, "t", [0]), {0: 0}, "errors")
        wait_for(lambda: where(c, 1).get(("t", 0, True)) == other, 10, "a future replica")
        limit(len(os.listdir(f"/proc/{c.nodes[1]['pid']}/fd")))
        wait_for(lambda: "waits for a free file descriptor" in c.log_text(1), 20, "the move to be put off")
        limit(1000)
        wait_for(lambda: where(c, 1) == {("t", 0, False): other}, 30, "the move")
        expect("offline" not in c.log_text(1), "something went offline")
        c.wait_isr("t", [1, 2, 3])
        equal_replicas(c, "t")
        expect_eq(len(values(c, "t")), 100, "records")


@test
def what_cannot_be_moved_is_refused():
    with Cluster() as c:
        dirs = two_dirs(c)
        c.create("t", [[1, 2]], min_insync_replicas=1)
        expect_eq(move(c, 1, "/nowhere", "t", [0]), {0: DIR_NOT_FOUND}, "errors")
        expect_eq(move(c, 3, dirs[3][1], "t", [0]), {0: NOT_AVAILABLE}, "errors")
        expect_eq(move(c, 1, dirs[1][1], "t", [7]), {7: 3}, "errors")
        wishes = [{"path": path, "topics": [{"name": name, "partitions": [7 + n]} for name in ("t", "")]}
                  for n, path in enumerate((dirs[1][1], "/nowhere"))]
        expect_eq([(r["topic_name"], [(p["partition_index"], p["error_code"]) for p in r["partitions"]])
                   for r in call(c, "AlterReplicaLogDirs", 2, dirs=wishes)["results"]],
                  [("t", [(7, 3), (8, DIR_NOT_FOUND)]), ("", [(7, 3), (8, DIR_NOT_FOUND)])], "one result for each topic")
        move(c, 1, dirs[1][1], "coming", range(4))
        c.create("coming", [[1]] * 4)
        wait_for(lambda: all(hosted(c, 1, dirs[1][1], "coming", n) for n in range(4)), 20, "replicas where asked for")


def write_plan(c, path):
    """For t-0 on broker 1."""
    name = os.path.join(c.dir, "plan.json")
    with open(name, "w") as f:
        json.dump({"partitions": [{"topic": "t", "partition": 0, "replicas": [1], "log_dirs": [path]}]}, f)
    return name


def run_kafka_tool(c, plan, action):
    return subprocess.run(["kafka-reassign-partitions.sh", "--bootstrap-server", c.bootstrap, "--reassignment-json-file", plan, action],
                          executable=WEIR, capture_output=True, text=True, timeout=60, check=True)


def find_other_dir(c, dirs):
    return dirs[where(c, 1)["t", 0, False] == dirs[0]]


@test
def an_old_copy_brings_no_deleted_key_back():
    """A failed disk keeps the copy of an aborted move, and the next start resumes that move."""
    with Cluster(1, {"log.cleaner.backoff.ms": 100}) as c:
        dirs = two_dirs(c)[1]
        c.create("t", [[1]], min_insync_replicas=1, cleanup_policy="compact", segment_ms=100, delete_retention_ms=1,
                 min_cleanable_dirty_ratio=0)
        p = producer(c)
        for n in range(20):
            p.produce("t", key=f"k{n}", value=b"deleted" * 10000, partition=0)
            expect_eq(p.flush(60), 0, "records not written")
        there, other = where(c, 1)["t", 0, False], find_other_dir(c, dirs)
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=10000)
        move(c, 1, other, "t", [0])
        segment = wait_for(lambda: [f for f in Path(other).glob("*-future/*.log") if b"deleted" in f.read_bytes()], 30, "a copy")[0]
        copy, kept = segment.parent, os.path.join(c.dir, "kept")
        c.kill(1)
        shutil.move(copy, kept)
        c.restart(1)
        for n in range(20):
            p.produce("t", key=f"k{n}", value=None, partition=0)

        def has_only_marks():
            produce(c, "t", "-K", ":", data=b"mark:mark\n")
            return set(values(c, "t")) == {b"mark"}
        expect_eq(p.flush(60), 0, "tombstones not written")
        wait_for(has_only_marks, 60, "the values and their tombstones to go")
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=None)
        expect_eq(where(c, 1, "t"), {("t", 0, False): there}, "the replica")
        c.kill(1)
        shutil.move(kept, copy)
        c.restart(1)
        wait_for(lambda: where(c, 1, "t") == {("t", 0, False): other}, 30, "the resumed move")
        expect_eq(set(values(c, "t")), {b"mark"}, "values")


@test
def commands_wait_for_list_and_cancel_a_move():
    with Cluster(1) as c:
        dirs = two_dirs(c)[1]
        c.create("t", [[1]], min_insync_replicas=1)
        for _ in range(10):
            produce(c, "t", data=b"x" * 200000 + b"\n")
        there, other = where(c, 1)["t", 0, False], find_other_dir(c, dirs)
        plan = write_plan(c, other + "/")
        c.create("idle", [[1]], min_insync_replicas=1)
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=1000)
        for cancel in ("replicas", "cancel"), ("replicas", "cancel", "t-0", "-o", "json"), None:
            done = c.weir("replicas", "reassign", "--plan", plan, "--wait", "300ms", check=False)
            expect(done.returncode == 3 and "done" not in done.stdout, done.stdout + done.stderr)
            c.weir("replicas", "cancel", "--dry-run")
            c.weir("replicas", "cancel", "idle-0")
            expect(f"moving t-0 on broker 1 from {there} to {other}" in c.weir("replicas", "status").stdout, "the status")
            expect("replica t-0-1 is still in progress" in run_kafka_tool(c, plan, "--verify").stdout, "the verdict")
            done = c.weir(*cancel) if cancel else run_kafka_tool(c, plan, "--cancel")
            expect("cancelled the move of" in done.stdout + done.stderr, done.stdout + done.stderr)
            expect_eq(where(c, 1, "t"), {("t", 0, False): there}, f"the replica after {cancel}")
        expect("is not being moved" in run_kafka_tool(c, plan, "--verify").stdout, "the verdict after the cancellation")
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=2000000)
        c.weir("replicas", "reassign", "--plan", plan)
        expect_eq(where(c, 1, "t"), {("t", 0, False): other}, "the replica when the command has ended")
        expect("replica t-0-1 completed successfully" in run_kafka_tool(c, plan, "--verify").stdout, "the last verdict")
        expect_eq(c.weir("replicas", "status").stdout, "no reassignment is in progress\n", "the last status")


@test
def commands_report_a_move_that_is_overtaken_or_out_of_reach():
    with Cluster(2) as c, ThreadPoolExecutor(1) as pool:
        dirs = two_dirs(c)[1]
        set_config(c, BROKER, "1", replica_alter_log_dirs_io_max_bytes_per_second=1000)

        def begin_move():
            c.create("t", [[1]], min_insync_replicas=1)
            for _ in range(10):
                produce(c, "t", data=b"x" * 200000 + b"\n")
            command = pool.submit(c.weir, "replicas", "reassign", "--plan", write_plan(c, find_other_dir(c, dirs)),
                                  "--throttle", "1MB/s", check=False, timeout=120)
            wait_for(lambda: ("t", 0, True) in where(c, 1), 30, "the move to begin")
            return command

        command = begin_move()
        c.weir("topics", "delete", "t", "--yes")
        said = command.result().stderr
        expect("were deleted before" in said and "--throttle does not limit" in said, said)
        command = begin_move()
        c.kill(1)
        wait_for(lambda: c.json("brokers", "describe", "1", check=False)["state"] == "fenced", 30, "broker 1 to be fenced")
        for verb in "status", "cancel":
            said = c.weir("replicas", verb).stderr
            expect("broker 1 may have moves" in said, f"{verb}: {said}")
        c.restart(1)
        c.restart(1)    # a clean stop, while the command reads the metadata through this broker
        c.weir("replicas", "reassign", "--topics", "t", "--to", "2")
        done = command.result()
        expect(done.returncode == 1 and "done" not in done.stdout, done.stdout + done.stderr)


@contextlib.contextmanager
def start_with_small_dir():
    """Yields a cluster whose topic t is on the large one of two disks, and the small disk."""
    with Cluster(1, {"log.dir.free.bytes.min": 4 << 20}) as c:
        c.create("t", [[1]], min_insync_replicas=1)
        path = os.path.join(c.nodes[1]["dir"], "more")
        os.mkdir(path)
        disk = Small(path, 16)
        try:
            two_dirs(c)
            yield c, disk
        finally:
            c.weir("local", "down", check=False, timeout=60)
            disk.unmount()


@test
def a_move_leaves_the_reserve_of_its_target():
    with start_with_small_dir() as (c, disk):
        def plan_move(to):
            return c.weir("replicas", "reassign", "--plan", write_plan(c, to), "--dry-run").stderr
        expect_eq(plan_move(disk.path), "", "warnings for a move that fits")
        produce(c, "t", data=(b"x" * 99999 + b"\n") * 140)
        before = where(c, 1, "t")
        wait_for(lambda: f"{disk.path} of broker 1 is to receive 14.0 MB" in plan_move(disk.path + "/"), 30, "a warning")
        done = c.weir("replicas", "reassign", "--plan", write_plan(c, disk.path), check=False)
        expect(done.returncode == 1 and f"is not moving to {disk.path}" in done.stderr, done.stdout + done.stderr)
        expect_eq(where(c, 1, "t"), before, "the replica")
        expect("lacks the space" in c.log_text(1) and "produce requests are refused" not in c.log_text(1), "the log")
        expect_eq(len(consume(c, "t").splitlines()), 140, "records")


@test
def new_replicas_avoid_a_full_directory():
    with start_with_small_dir() as (c, disk):
        disk.fill(leave=1 << 20)
        wait_for(lambda: "is full" in c.weir("cluster", "health", check=False).stdout, 30, "a full disk")
        c.create("new", [[1]] * 4, min_insync_replicas=1)
        produce(c, "new", "-K", ":", data=b"".join(b"%d:x\n" % n for n in range(40)))
        expect(disk.path not in where(c, 1, "new").values(), "a replica is on the full disk")


@test
def files_are_found_in_every_directory():
    with Cluster() as c:
        dirs = two_dirs(c)
        c.create("t", partitions=4)
        expect_eq(set(where(c, 1).values()), set(dirs[1]), "directories of broker 1 that hold replicas")
        verdicts = {i["verdict"] for i in c.json("partitions", "verify", "t", "--dir", c.dir)["items"]}
        expect_eq(verdicts, {"equal"}, "verdicts")
        for n in range(4):
            c.weir("log", "segments", f"t-{n}", "--broker", "1", "--dir", c.dir)


if __name__ == "__main__":
    main()
