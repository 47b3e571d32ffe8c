#!/usr/bin/env python3
"""storage.py - who fills the disk, and what becomes of what rots there."""
import os
import random
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.history import equal_replicas

KB = b"x" * 1000


def fill(c, topic, n, value=KB, **conf):
    p, errors = producer(c, **conf), []
    for i in range(n):
        p.produce(topic, value, partition=0, on_delivery=lambda error, _: error and errors.append(str(error)))
        if i % 1000 == 0:
            p.poll(0)
    expect_eq((p.flush(60 * PATIENCE), errors[:3]), (0, []), "records not acknowledged")


def usage(c, *args):
    return c.json("storage", "usage", *args)["items"]


@test
def the_disk_is_told_who_fills_it_and_until_when():
    with Cluster() as c:
        c.create("large", [[1, 2, 3]], retention_ms=3600 * 1000, **{"internal.segment.bytes": 1000000})
        c.create("small", [[1, 2]], retention_ms=-1)
        wait_for(lambda: usage(c), 10, "an answer")
        fill(c, "small", 100)
        fill(c, "large", 5000)
        wait_for(lambda: usage(c, "large")[0]["hourly_bytes"] > 0, 20, "the growth of large to be seen")
        rows = usage(c)
        expect_eq([r["topic"] for r in rows], ["large", "small"], "topics, the largest first")
        large, small = rows
        expect(large["bytes"] > 15e6 and large["replicas"] == 3 and large["share"] > 0.9, f"{large}")
        expect(3000e3 < large["next_in_ms"] <= 3600e3, f"the first segment goes within an hour: {large}")
        expect(large["day_bytes"] > 10e6, f"what retention frees within a day: {large}")
        expect_eq((small["replicas"], small["next_in_ms"], small["day_bytes"]), (2, None, 0), "a topic that is kept")
        expect_eq(small["older_bytes"], None, "what was not asked for")
        expect(usage(c, "large", "--older-than", "0s")[0]["older_bytes"] > 10e6, "closed segments older than 0 s")
        expect_eq(usage(c, "large", "--older-than", "1h")[0]["older_bytes"], 0, "bytes older than an hour")
        c.create("old", **{"internal.segment.bytes": 2000})
        p = producer(c)
        for _ in range(3):
            send_ok(p, "old", b"x" * 1500, timestamp=int((time.time() - 2 * 86400) * 1000))
        expect_eq([usage(c, "old", "--older-than", age)[0]["older_bytes"] > 0 for age in ("1d", "72h", "3d")],
                  [True, False, False], "of records that are two days old")
        # Written for ever at this rate, with nothing that goes: there is an end to every disk.
        c.weir("configs", "set", "topics/large", "retention.ms=-1")
        for r in wait_for(lambda: all(r["full_in_ms"] for r in usage(c, "--by", "dir")) and usage(c, "--by", "dir"), 20,
                          "a time when the disks are full"):
            expect(r["free_bytes"] < r["total_bytes"] and r["full_in_ms"] > 0, f"{r}")
        expect_eq(sorted(r["broker"] for r in usage(c, "--by", "broker")), [1, 2, 3], "brokers")
        expect_eq([r["partition"] for r in usage(c, "small", "--by", "partition")], ["small-0"], "partitions")
        text = c.weir("storage", "usage").stdout
        expect("broker 1" in text and " free, full in " in text, f"disks in words: {text}")


@test
def what_is_said_to_be_freed_is_what_retention_frees():
    with Cluster(brokers=1, conf={"log.retention.check.interval.ms": 3600000}) as c:
        c.create("table", [[1]], cleanup_policy="compact", **{"internal.segment.bytes": 2000})
        c.create("t", [[1]], retention_ms=-1, **{"internal.segment.bytes": 2000})
        p = producer(c)
        for topic in ("table", "t") * 3:
            send_ok(p, topic, b"x" * 1500, key=b"k", timestamp=int((time.time() - 86400) * 1000))
        expect_eq(usage(c, "table", "--older-than", "1h")[0]["older_bytes"], 0, "where age deletes nothing")
        row = wait_for(lambda: [r for r in usage(c, "t", "--older-than", "1h") if r["hourly_bytes"]], 30, "growth")[0]
        expect_eq(row["older_bytes"], row["bytes"], "what is too old, with the segment that is written to")
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        row = usage(c, "t")[0]
        expect_eq((row["next_in_ms"], row["day_bytes"]), (0, row["bytes"]), "what was trimmed")


@test
def a_trim_of_many_partitions_waits_for_no_long_poll():
    """Each leader has more of them than go into one request."""
    n = 410
    with Cluster(brokers=2, conf={"replica.fetch.wait.max.ms": 60000, "replica.lag.time.max.ms": 600000}) as c:
        c.create("t", partitions=n, rf=2)
        p, errors = producer(c), []
        for i in range(n):
            p.produce("t", b"x", partition=i, on_delivery=lambda error, _: error and errors.append(str(error)))
        expect_eq((p.flush(50 * PATIENCE), errors[:3]), (0, []), "records not acknowledged")
        rows = c.json("topics", "trim", "t", "--before", "latest", "--yes", "--timeout", "55s", check=False)["items"]
        expect_eq([r for r in rows if r["error"]][:3], [], "partitions that failed")
        expect_eq([(r["partition"], r["start"], r["result"]) for r in rows], [(f"t-{i}", 1, "deleted") for i in range(n)], "rows")


@test
def a_trim_follows_a_leader_that_moves():
    with Cluster(brokers=3) as c:
        c.create("t", [[2, 1, 3]])
        fill(c, "t", 10)
        c.pause(2)
        rows = c.json("topics", "trim", "t", "--before", "latest", "--yes", "-b", c.brokers[1]["address"])["items"]
        c.resume(2)
        expect_eq([(r["start"], r["result"]) for r in rows], [(10, "deleted")], "rows")


@test
def a_topic_that_was_trimmed_whole_gives_its_room_back():
    with Cluster(conf={"log.retention.check.interval.ms": 200}) as c:
        c.create("t", [[1, 2, 3]], retention_ms=-1)
        fill(c, "t", 10)
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        wait_for(lambda: usage(c, "t")[0]["bytes"] == 0, 20, "the active segments to go")
        send_ok(producer(c), "t", b"next")
        expect_eq(values(c, "t"), [b"next"], "records")


@test
def health_warns_of_a_disk_that_will_be_full_tomorrow():
    with Cluster(brokers=1) as c:
        c.create("t", [[1]], retention_ms=-1)
        free = os.statvfs(c.dir).f_bavail * os.statvfs(c.dir).f_frsize
        c.weir("configs", "set", "brokers/1", f"log.dir.free.bytes.min={free - (4 << 30)}")
        fill(c, "t", 50000)

        def warning():
            rows = c.json("cluster", "check", check=False)["items"]
            return [r for r in rows if r["check"] == "disks" and "will be full in" in r["detail"]]
        row = wait_for(warning, 20, "a warning")[0]
        expect(row["result"] == "warning" and "broker 1" in row["detail"], f"{row}")


FAST = {"log.scrub.interval.ms": 50, "log.scrub.bytes.per.second": 1 << 30}


def sealed(c, node, topic):
    """The files of all segments but the last."""
    d = c.log_dir(node, topic)
    logs = sorted(f for f in os.listdir(d) if f.endswith(".log"))
    return [os.path.join(d, name[:-3] + kind) for name in logs[:-1] for kind in ("log", "index", "timeindex")]


def content(paths):
    found = {}
    for p in paths:
        try:
            with open(p, "rb") as f:
                found[p] = f.read()
        except FileNotFoundError:    # it is just being exchanged
            found[p] = None
    return found


def flip(path, at, bit):
    with open(path, "r+b") as f:
        f.seek(at)
        byte = f.read(1)[0]
        f.seek(at)
        f.write(bytes([byte ^ (1 << bit)]))


@test
def bits_that_flip_anywhere_are_found_and_mended():
    """While producers and consumers go on: the files are then what they were."""
    rng = random.Random(int(os.environ.get("SEED", 1)))
    with Cluster(conf=FAST) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2, **{"internal.segment.bytes": 100000})
        for n in range(10):
            fill(c, "t", 100, value=os.urandom(600), linger_ms=1, batch_size=5000)
        wait_for(lambda: all(len(sealed(c, b, "t")) >= 15 for b in c.brokers), 10, "closed segments")
        for _ in range(15):
            node = rng.choice([1, 2, 3])
            before = content(sealed(c, node, "t")[:15])
            path = rng.choice([p for p in before if before[p]])
            at, bit = rng.randrange(len(before[path])), rng.randrange(8)
            flip(path, at, bit)
            wait_for(lambda: content(before) == before, 20, f"{path}: bit {bit} of byte {at} to be mended")
            expect(all(len(v) == 600 for v in values(c, "t")), "a consumer got something else")
        expect(sum("repairing it" in line for b in c.brokers for line in c.log_text(b).splitlines()) >= 15,
               "each is told in the log")
        equal_replicas(c, "t")
        wait_for(lambda: "has repaired" in c.weir("cluster", "check", check=False).stdout, 20,
                 "health to tell of it")


@test
def what_no_replica_has_is_named_and_the_rest_is_read():
    with Cluster(brokers=1, conf=FAST) as c:
        c.create("t", [[1]], **{"internal.segment.bytes": 20000})
        for i in range(100):
            fill(c, "t", 1, value=b"%03d" % i + KB)
        flip(sealed(c, 1, "t")[0], 5 * 1100 + 300, 3)
        row = wait_for(lambda: [r for r in c.json("cluster", "check", check=False)["items"]
                                if r["check"] == "rot" and r["result"] != "ok"], 20, "health to name it")[0]
        expect("t-0" in row["detail"] and "no replica has offset" in row["detail"], f"{row}")
        got = subprocess.run(["kcat", "-b", c.bootstrap, "-C", "-t", "t", "-o", "10", "-e", "-q"], capture_output=True,
                             text=True, timeout=30 * PATIENCE).stdout.split()
        expect_eq(len(got), 90, "records behind it")
        c.weir("local", "down")
        done = c.weir("log", "verify", os.path.dirname(c.log_dir(1, "t")), check=False)
        expect(done.returncode == 1 and "1 fault in" in done.stdout and "t-0" in done.stdout, done.stdout + done.stderr)
        c.check_files = lambda: None    # the damage stays


@test
def files_are_judged_wherever_one_points_and_what_holds_none_is_refused():
    with Cluster(brokers=2) as c:
        c.create("t", [[1, 2]])
        fill(c, "t", 100)
        log = c.log_dir(1, "t")
        homes = [os.path.dirname(c.log_dir(node, "t")) for node in (1, 2)]
        controller = next(base for base, _, files in os.walk(c.dir) if "quorum-state" in files)

        def verify(path):
            return c.weir("log", "verify", path, check=False)

        expect_eq([verify(path).returncode for path in (homes[0], log)], [6, 6], "a running broker's files")
        c.weir("local", "down")
        done = verify(c.dir)
        expect(done.returncode == 7 and all(home in done.stderr for home in homes), done.stdout + done.stderr)
        done = verify(controller)
        expect(done.returncode == 7 and "neither" in done.stderr, done.stdout + done.stderr)
        segment = os.path.join(log, "0" * 20 + ".log")
        done = verify(segment)
        expect(done.returncode == 1 and "is a file" in done.stderr, done.stderr)
        expect_eq([verify(path).returncode for path in (*homes, log, log + "/")], [0] * 4, "sound files")
        os.truncate(segment, os.path.getsize(segment) // 2)
        rows = [c.json("log", "verify", path, check=False)["items"] for path in (homes[0], log)]
        expect(rows[0] and rows[0] == rows[1], f"the whole and the partition alone: {rows}")
        shutil.rmtree(c.log_dir(2, "t"))
        done = verify(homes[1])
        expect(done.returncode == 1 and "t-0" in done.stdout and "the directory is missing" in done.stdout, f"{done}")
        for paths in ((controller, homes[0]), (homes[0], controller)):
            done = c.weir("log", "verify", *paths, check=False)
            expect(done.returncode == 1 and "1 fault in" in done.stdout and "neither" in done.stderr,
                   f"a refusal beside a fault: {done}")
        c.check_files = lambda: None    # the damage stays


if __name__ == "__main__":
    main()
