#!/usr/bin/env python3
"""scale.py - what partitions cost, by their number: `make perf-scale`.

    tests/perf/scale.py [--partitions N]... [--idle SECONDS] [--life SECONDS]

For each number a new cluster of three brokers, every partition on all of them, under `ulimit -n 4096`.
Printed are the times that an operator waits, and of the broker that needs most: memory and descriptors
when it is idle, the CPU that it uses then, and the CPU that creating took, per partition.  The machine is
never quiet: of the times the CPU is what can be compared.

  create      `weir topics create`, until every replica is in sync
  led         a broker is killed: until its partitions are led by others
  back        it is started: until it is in every ISR again
  delete      `weir topics delete`
  purge       `weir local purge` right after it: the topic's directories are all still there
  stop        `weir local down` of another cluster, each of whose partitions has just got its first record

With --life a topic with small segments and short retention, and a compacted one, are written for so long
instead: descriptors, memory and disk are printed every few seconds, and must be flat at the end, or the exit status is 1.
"""
import argparse
import json
import os
import random
import resource
import signal
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import Cluster, wait_for
from weir_bench import Load, wait_for_figures

FILES_MAX = 4096
TICK = os.sysconf("SC_CLK_TCK")
GROWTH_MAX = 1.5    # of the cost of one partition, from 1,000 to 10,000


def cpu_s(pid):
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICK


def rss_kb(pid):
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmRSS"))


def pids(c):
    return [b["pid"] for b in c.brokers.values()]


def worst(c, measure):
    return max(measure(pid) for pid in pids(c))


def n_files(pid):
    return len(os.listdir(f"/proc/{pid}/fd"))


def health(c):
    out = c.weir("cluster", "health", "-o", "json", check=False).stdout
    return json.loads(out) if out else {}


def took(act, until=None):
    began = time.monotonic()
    act()
    if until:
        wait_for(until, 300, "the cluster")
    return time.monotonic() - began


def is_whole(c, n):
    h = health(c)
    return h.get("partitions", 0) >= n and not (h["offline"] or h["under_replicated"] or h["fenced"])


def is_led(c):
    h = health(c)
    return h.get("fenced") == [2] and h["offline"] == 0


def stop_s(n):
    from confluent_kafka import Producer
    with Cluster() as c:
        c.weir("topics", "create", "big", "-p", str(n), timeout=300)
        p = Producer({"bootstrap.servers": c.bootstrap, "log_level": 0})
        for partition in range(n):
            p.produce("big", b"x", partition=partition)
        if p.flush(300):
            sys.exit("not everything was written")
        return took(lambda: c.weir("local", "down", timeout=300))


def measure(n, idle_s):
    with Cluster() as c:
        empty_kb, empty_s = worst(c, rss_kb), worst(c, cpu_s)
        row = {"partitions": n}
        row["create s"] = took(lambda: c.weir("topics", "create", "big", "-p", str(n), timeout=300), lambda: is_whole(c, n))
        row["create CPU us each"] = (worst(c, cpu_s) - empty_s) * 1e6 / n
        time.sleep(8)    # what was freed is given back
        before = {pid: cpu_s(pid) for pid in pids(c)}
        time.sleep(idle_s)
        row["idle CPU %"] = worst(c, lambda pid: cpu_s(pid) - before[pid]) * 100 / idle_s
        row["RSS MB"] = worst(c, rss_kb) / 1024
        row["KB each"] = (worst(c, rss_kb) - empty_kb) / n
        row["files"] = worst(c, n_files)
        row["led s"] = took(lambda: os.kill(c.nodes[2]["pid"], signal.SIGKILL), lambda: is_led(c))
        row["back s"] = took(lambda: c.weir("local", "up", timeout=300), lambda: is_whole(c, n))
        row["delete s"] = took(lambda: c.weir("topics", "delete", "big", "--yes", timeout=300))
        row["purge s"] = took(lambda: c.weir("local", "purge", "--yes", timeout=300))
    row["stop s"] = stop_s(n)
    return row


def show(rows):
    for name in rows[0]:
        print(f"{name:<22}" + "".join(f"{row[name]:>12,.{0 if isinstance(row[name], int) else 2}f}" for row in rows))
    by_n = {row["partitions"]: row for row in rows}
    if 1000 not in by_n or 10000 not in by_n:
        return True
    growth = {k: by_n[10000][k] / max(by_n[1000][k], 1e-9) for k in ("KB each", "create CPU us each")}
    print("cost of one partition, 10,000 against 1,000: " + ", ".join(f"{k} x{v:.2f}" for k, v in growth.items()))
    return max(growth.values()) <= GROWTH_MAX


def disk_kb(c):
    return int(subprocess.run(["du", "-sk", c.dir], stdout=subprocess.PIPE, text=True).stdout.split()[0])


def write_table(p, seconds):
    """500 KB a second to 1,000 keys; one record in ten is a tombstone."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for i in range(50):
            p.produce("table", bytes(1100) if i % 10 else None, key=str(random.randrange(1000)))
        time.sleep(0.1)
        p.poll(0)


def live(seconds):
    """Three days of a topic that keeps some hours: four rolls a second, twenty seconds' worth of segments."""
    from confluent_kafka import Producer
    with Cluster(conf={"log.retention.check.interval.ms": 1000, "log.cleaner.backoff.ms": 1000}) as c:
        c.create("life", partitions=20, **{"segment.bytes": 1 << 20, "retention.bytes": 4 << 20,
                                           "file.delete.delay.ms": 1000})
        c.create("table", cleanup_policy="compact", segment_bytes=1 << 20, delete_retention_ms=5000, file_delete_delay_ms=1000)
        p = Producer({"bootstrap.servers": c.bootstrap, "log_level": 0})
        load = Load(rate=4000, connections=20, batch_size=16384, seconds=seconds).start(c.bootstrap, "life")
        rows, end = [], time.monotonic() + seconds
        print(f"{'s':>6}{'files':>8}{'RSS MB':>9}{'disk MB':>9}")
        while time.monotonic() < end:
            write_table(p, seconds / 12)
            rows.append((worst(c, n_files), worst(c, rss_kb) / 1024, disk_kb(c) / 1024))
            print(f"{seconds - end + time.monotonic():>6.0f}{rows[-1][0]:>8}{rows[-1][1]:>9.1f}{rows[-1][2]:>9.0f}", flush=True)
        wait_for_figures(load)
        if p.flush(60):
            sys.exit("not everything was written")
        early, late = rows[2:6], rows[-4:]
        return all(max(r[i] for r in late) <= 1.2 * max(r[i] for r in early) + 8 for i in range(3))


def main():
    args = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    args.add_argument("--partitions", type=int, action="append")
    args.add_argument("--idle", type=float, default=10)
    args.add_argument("--life", type=float, default=0)
    args = args.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (FILES_MAX, FILES_MAX))
    if args.life:
        sys.exit(0 if live(args.life) else "not flat")
    sys.exit(0 if show([measure(n, args.idle) for n in args.partitions or [100, 1000, 10000]]) else 1)


if __name__ == "__main__":
    main()
