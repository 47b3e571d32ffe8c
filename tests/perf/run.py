#!/usr/bin/python3
"""run.py - Weir against the machine it runs on: `make perf`.

A cluster of one controller and three brokers on loopback, replication factor 3,
min.insync.replicas 2, acks=all, six partitions; the load generator (tests/perf/load.c) and the
servers share the machine.

The machine is never quiet, and a disk remembers what was written before.  So Weir and the floor
(tests/perf/floor.c) take turns in one run, each turn with new files, which are on the disk and gone
before the next one begins.  Medians count, the range stands beside them.

    tests/perf/run.py [--rounds 5] [--beside build/of/another/version]
"""
import argparse
import os
import shutil
import statistics
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import BUILD, Cluster, Failed, wait_for

TICK = os.sysconf("SC_CLK_TCK")


def figures(*cmd):
    run = subprocess.run([os.path.join(BUILD, "tests/perf", cmd[0]), *map(str, cmd[1:])],
                         stdout=subprocess.PIPE, text=True, timeout=120)
    if run.returncode:
        raise Failed(f"{' '.join(map(str, cmd))}: exit {run.returncode}")
    return {k: float(v) for k, v in (f.split("=") for f in run.stdout.split())}


def server_cpu_s(c):
    total = 0
    for node in c.nodes.values():
        with open(f"/proc/{node['pid']}/stat") as f:
            fields = f.read().rsplit(")", 1)[1].split()
        total += int(fields[11]) + int(fields[12])
    return total / TICK


def load(c, topic, mode, *args):
    before = server_cpu_s(c)
    got = figures("load", mode, "-b", c.bootstrap.split(",")[0], "-t", topic, *args)
    got["server_ns"] = (server_cpu_s(c) - before) * 1e9 / max(1, got["total_bytes"])
    return got


def rss_mb(c):
    worst = 0
    for node in c.brokers.values():
        with open(f"/proc/{node['pid']}/status") as f:
            worst = max(worst, next(int(x.split()[1]) for x in f if x.startswith("VmRSS")))
    return worst / 1024


def line(what, value):
    print(f"{what:<58}{value}", flush=True)


# ---- turns ------------------------------------------------------------------------------------

def floor_turn(c, *args):
    home = os.path.join(c.dir, "floor")
    os.mkdir(home)
    got = figures("floor", "-d", home, *args)
    os.sync()
    shutil.rmtree(home)
    return got


def has_files(c, topic):
    return any(d.startswith(f"{topic}-") for _, dirs, _ in os.walk(c.dir) for d in dirs)


def sync_turn(c):
    """One file, a kilobyte and an fdatasync at a time: the middle one, in microseconds."""
    path, us = os.path.join(c.dir, "synced"), []
    fd = os.open(path, os.O_WRONLY | os.O_CREAT)
    end = time.monotonic() + 2
    while time.monotonic() < end:
        t = time.monotonic()
        os.write(fd, b"x" * 1100)
        os.fdatasync(fd)
        us.append((time.monotonic() - t) * 1e6)
    os.close(fd)
    os.unlink(path)
    return {"p50_us": statistics.median(us)}


def weir_turn(c, *args, partitions=6, **conf):
    c.create("turn", partitions=partitions, min_insync_replicas=2, file_delete_delay_ms=0, **conf)
    got = load(c, "turn", "produce", *args)
    os.sync()
    c.weir("topics", "delete", "turn", "--yes")
    wait_for(lambda: not has_files(c, "turn"), 30, "the topic's files to be gone")
    return got


def take_turns(rounds, players):
    """Name -> one dict of figures per round."""
    got = {name: [] for name in players}
    for _ in range(rounds):
        for name, play in players.items():
            got[name].append(play())
    return got


def middle(runs, key, digits=0):
    v = sorted(r[key] for r in runs)
    return f"{statistics.median(v):.{digits}f} ({v[0]:.{digits}f} to {v[-1]:.{digits}f})"


def share(runs, of, key):
    return statistics.median(r[key] / f[key] for r, f in zip(runs, of))


def against_the_floor(clusters, rounds):
    """Flat out, and one record under way."""
    players = {"the floor": lambda: floor_turn(clusters["Weir"], "-w", 30, "-s", 4)}    # as load: 6 x 5
    players |= {name: lambda c=c: weir_turn(c, "-d", 3, "-W", 1) for name, c in clusters.items()}
    got = take_turns(rounds, players)
    for name, runs in got.items():
        ns = "cpu_ns_per_byte" if name == "the floor" else "server_ns"
        line(f"1 KiB in 64 KiB batches, 6 connections x 5: {name}",
             f"{middle(runs, 'mb_s')} MB/s, {100 * share(runs, got['the floor'], 'mb_s'):.0f} % of the floor; "
             f"{middle(runs, ns, 2)} ns/B; p99.9 {middle(runs, 'p999_us')} us")
    players = {"the floor": lambda: floor_turn(clusters["Weir"], "-b", 1100, "-w", 1, "-s", 2)}
    players |= {name: lambda c=c: weir_turn(c, "-c", 1, "-w", 1, "-B", 1100, "-d", 2, "-W", 0.5)
                for name, c in clusters.items()}
    got = take_turns(rounds, players)
    for name, runs in got.items():
        line(f"1 KiB, one in flight: {name}",
             f"p50 {middle(runs, 'p50_us')}, {share(runs, got['the floor'], 'p50_us'):.1f} times the floor's; "
             f"p99 {middle(runs, 'p99_us')} us")


def on_disk(c, rounds):
    """Acknowledged when it is on three disks, which here are one."""
    players = {"one fdatasync": lambda: sync_turn(c)}
    for n in (1, 64):
        players[f"{n} x 1 KiB, flush.ack=fsync"] = lambda n=n: weir_turn(
            c, "-c", n, "-w", 1, "-B", 1100, "-d", 2, "-W", 0.5, partitions=n, flush_ack="fsync")
    for name, runs in take_turns(rounds, players).items():
        line(name, f"p50 {middle(runs, 'p50_us')} us")


def one_by_one(c):
    c.create("t", partitions=6, min_insync_replicas=2)
    rate = load(c, "t", "produce", "-r", 15000, "-B", 16384, "-c", 6)
    line("15,000 records/s of 1 KiB, scheduled",
         f"p50 {rate['p50_us']:.0f} p99 {rate['p99_us']:.0f} p99.9 {rate['p999_us']:.0f} us")
    small = load(c, "t", "produce", "-s", 100)
    line("produce 100 B in 64 KiB batches", f"{small['records_s'] / 1e6:.2f} M records/s, {small['mb_s']:.0f} MB/s")
    fetch = load(c, "t", "fetch", "-B", 1048576)
    line("fetch from page cache, 6 connections", f"{fetch['mb_s']:.0f} MB/s; servers {fetch['server_ns']:.2f} ns/B")
    line("broker RSS after load", f"{rss_mb(c):.1f} MB")


def first_record(c, ready_ms):
    t = time.monotonic()
    c.weir("topics", "create", "first", "-p", "1", "-r", "3")
    created = (time.monotonic() - t) * 1000
    first = load(c, "first", "produce", "-c", 1, "-w", 1, "-B", 1100, "-d", 0.05, "-W", 0)["first_us"] / 1000
    line("exec to first record acknowledged by three replicas",
         f"{ready_ms + created + first:.0f} ms: {ready_ms:.0f} until four processes are ready, "
         f"{created:.0f} for the topic, {first:.0f} for a new client's first record")
    time.sleep(1)
    line("idle broker RSS", f"{rss_mb(c):.1f} MB")


def main():
    args = argparse.ArgumentParser()
    args.add_argument("--rounds", type=int, default=5)
    args.add_argument("--beside", help="the folder of another version's programs: it takes its turns, too")
    o = args.parse_args()
    t = time.monotonic()
    with Cluster() as c:
        first_record(c, (time.monotonic() - t) * 1000)
        if o.beside:
            other = Cluster()
            other.program = os.path.join(os.path.abspath(o.beside), "weir")
            with other:
                against_the_floor({"Weir": c, "the other one": other}, o.rounds)
        else:
            against_the_floor({"Weir": c}, o.rounds)
        on_disk(c, o.rounds)
        one_by_one(c)


if __name__ == "__main__":
    try:
        main()
    except Failed as why:
        sys.exit(f"perf: {why}")
