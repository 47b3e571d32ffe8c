#!/usr/bin/env python3
"""run.py - Weir against the machine it runs on: `make perf`.

A cluster of one controller and three brokers on loopback, replication factor 3,
min.insync.replicas 2, acks=all, six partitions; the load generator (`weir bench`) and the
servers share the machine.

The machine is never quiet, and a disk remembers what was written before.  So Weir and the floor
(tests/perf/floor.c) take turns in one run, each turn with new files, which are on the disk and gone
before the next one begins.  Medians count, the range stands beside them.

    tests/perf/run.py [--rounds 5] [--beside released | build/of/another/version] [PART...]
"""
import argparse
import concurrent.futures
import contextlib
import functools
import glob
import itertools
import os
import shutil
import statistics
import subprocess
import sys
import time
from dataclasses import replace

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.audit import DATA, enable_audit
from lib.cluster import BUILD, Cluster, Failed, wait_for
from machine_cpu import read_busy_cpu_s
from weir_bench import ONE_IN_FLIGHT, Load

TICK = os.sysconf("SC_CLK_TCK")
SYNCERS = 3 * 8     # num.io.threads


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


def load(c, topic, how):
    before = server_cpu_s(c)
    got = how.run(c.bootstrap, topic)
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

def floor_turn(c, *args, program=("floor", "-d")):
    home = os.path.join(c.dir, "floor")
    os.mkdir(home)
    got = figures(*program, home, *args)
    os.sync()
    shutil.rmtree(home)
    return got


def count_files(c, name=""):
    """In the replicas of this turn's topic."""
    return sum(len(glob.glob(os.path.join(b["dir"], "*", "turn-*", name))) for b in c.brokers.values())


def sync_turn(c, n_files):
    """A kilobyte and an fdatasync for each file, by as many threads as three brokers have for it."""
    paths, us = [os.path.join(c.dir, f"synced-{i}") for i in range(n_files)], []
    fds = [os.open(path, os.O_WRONLY | os.O_CREAT) for path in paths]

    def sync(some):
        for fd in some:
            os.fdatasync(fd)
    with concurrent.futures.ThreadPoolExecutor(SYNCERS) as pool:
        end = time.monotonic() + 1
        while time.monotonic() < end:
            t = time.monotonic()
            for fd in fds:
                os.write(fd, b"x" * 1100)
            if n_files == 1:
                sync(fds)
            else:
                list(pool.map(sync, (fds[i::SYNCERS] for i in range(SYNCERS))))
            us.append((time.monotonic() - t) * 1e6)
    for fd, path in zip(fds, paths):
        os.close(fd)
        os.unlink(path)
    return {"p50_us": statistics.median(us)}


def begin_all(c, partitions):
    """A partition's first record makes files and syncs them: that is no cost per byte."""
    def have_begun():
        load(c, "turn", Load(record_size=100, batch_size=200, in_flight=100, seconds=0.1 + partitions / 3000, warmup=0))
        return count_files(c, "leader-epoch-checkpoint") == 3 * partitions
    wait_for(lambda: count_files(c, f"{0:020}.log") == 3 * partitions, 120, "every log")
    wait_for(have_begun, 120, "a record in every partition")
    os.sync()


def weir_turn(c, how, partitions=6, begins_all=False, **conf):
    c.create("turn", partitions=partitions, min_insync_replicas=2, file_delete_delay_ms=0, **conf)
    if begins_all:
        begin_all(c, partitions)
    before = read_busy_cpu_s()
    got = load(c, "turn", how)
    os.sync()
    got["machine_ns"] = (read_busy_cpu_s() - before) * 1e9 / max(1, got["total_bytes"])
    c.weir("topics", "delete", "turn", "--yes")
    wait_for(lambda: not count_files(c), 120, "the topic's files to be gone")
    return got


def take_turns(rounds, players):
    """Name -> one dict of figures per round.  The order changes: each inherits memory and disk from the one before."""
    got, orders = {name: [] for name in players}, itertools.cycle(itertools.permutations(players))
    for _ in range(rounds):
        for name in next(orders):
            got[name].append(players[name]())
    return got


def middle(runs, key, digits=0):
    v = sorted(r[key] for r in runs)
    return f"{statistics.median(v):.{digits}f} ({v[0]:.{digits}f} to {v[-1]:.{digits}f})"


def share(runs, of, key):
    return statistics.median(r[key] / f[key] for r, f in zip(runs, of))


def flat_out(clusters, rounds):
    players = {"the floor": lambda: floor_turn(clusters["Weir"], "-w", 30, "-s", 4)}    # as load: 6 x 5
    players |= {name: lambda c=c: weir_turn(c, Load(seconds=3)) for name, c in clusters.items()}
    got = take_turns(rounds, players)
    for name, runs in got.items():
        ns = "cpu_ns_per_byte" if name == "the floor" else "server_ns"
        line(f"1 KiB in 64 KiB batches, 6 connections x 5: {name}",
             f"{middle(runs, 'mb_s')} MB/s, {100 * share(runs, got['the floor'], 'mb_s'):.0f} % of the floor; "
             f"{middle(runs, ns, 2)} ns/B; p99.9 {middle(runs, 'p999_us')} us")
        if "machine_ns" in runs[0]:
            line("  the whole machine, until all is on the disk", f"{middle(runs, 'machine_ns', 2)} ns/B")


def one_in_flight(clusters, rounds):
    players = {"the floor": lambda: floor_turn(clusters["Weir"], "-b", 1100, "-w", 1, "-s", 2)}
    players |= {name: lambda c=c: weir_turn(c, replace(ONE_IN_FLIGHT, seconds=2, warmup=0.5))
                for name, c in clusters.items()}
    got = take_turns(rounds, players)
    for name, runs in got.items():
        line(f"1 KiB, one in flight: {name}",
             f"p50 {middle(runs, 'p50_us')}, {share(runs, got['the floor'], 'p50_us'):.2f} times the floor's; "
             f"p99 {middle(runs, 'p99_us')} us")


def on_disk(clusters, rounds):
    """Acknowledged when it is on three disks, which here are one."""
    c = clusters["Weir"]
    players = {"one fdatasync": lambda: sync_turn(c, 1), "3 x 64 files, an fdatasync each": lambda: sync_turn(c, 192)}
    for syncs, how in enumerate(("without a sync", "with a journal")):
        players[f"64 x 1 KiB in flight, {how}: the floor"] = \
            functools.partial(floor_turn, c, 64, 1000, syncs, program=("floor_synced",))
    loads = [(f"{n} x 1 KiB in flight", n, ack, Load(connections=n, in_flight=1, batch_size=1100, seconds=1, warmup=0.5))
             for n, ack in ((1, "fsync"), (64, "fsync"), (64, "none"))]
    loads.append(("6 x 5 batches of 64 KiB", 6, "fsync", Load(seconds=2, warmup=0.5)))
    for (what, n, ack, how), (name, cluster) in itertools.product(loads, clusters.items()):
        players[f"{what}, flush.ack={ack}: {name}"] = functools.partial(weir_turn, cluster, how, partitions=n, flush_ack=ack)
    got = take_turns(rounds, players)
    for name, runs in got.items():
        rate = f"; {middle(runs, 'mb_s', 1)} MB/s" if "mb_s" in runs[0] else ""
        line(name, f"p50 {middle(runs, 'p50_us')} us{rate}")
    for synced, unsynced in (("with a journal: the floor", "without a sync: the floor"),
                             ("flush.ack=fsync: Weir", "flush.ack=none: Weir")):
        pairs = zip(got[f"64 x 1 KiB in flight, {synced}"], got[f"64 x 1 KiB in flight, {unsynced}"])
        ratios = [{"ratio": a["p50_us"] / b["p50_us"]} for a, b in pairs]
        line(f"64 x 1 KiB in flight, {synced}", f"{middle(ratios, 'ratio', 2)} times its p50 without a sync")


def compare_waits(clusters, rounds):
    """What the buffer and the waits of flush.ack=fsync gain when producers wait for each ack, and cost at a fixed rate."""
    no_linger = {"replica.fetch.linger.ms": 0}
    closed = Load(connections=64, in_flight=1, batch_size=1100, seconds=0.5, warmup=0.1)
    loads = {"64 x 1 KiB in flight": closed, "3,000 records/s, scheduled": replace(closed, in_flight=5, rate=3000)}
    no_wait = no_linger | {"log.journal.sync.interval.us": 0}
    with Cluster(conf=no_wait | {"log.journal.buffer.bytes": 0}) as plain, Cluster(conf=no_wait) as buffered, \
            Cluster(conf=no_linger) as journal:
        setups = {"plain": plain, "appends are buffered": buffered, "the journal waits too": journal,
                  "followers linger too": clusters["Weir"]}
        for c in setups.values():   # one topic for all rounds: the first syncs of 192 new logs can take a second
            c.create("waits", partitions=64, min_insync_replicas=2, flush_ack="fsync")
            load(c, "waits", replace(closed, warmup=2))
        for what, how in loads.items():
            got = take_turns(rounds, {name: functools.partial(load, c, "waits", how) for name, c in setups.items()})
            for name, runs in got.items():
                line(f"{what}: {name}", "; ".join(f"{key} {middle(runs, key)}, {share(runs, got['plain'], key):.2f} times"
                                                  for key in ("p50_us", "p99_us", "records_s")))
    clusters["Weir"].weir("topics", "delete", "waits", "--yes")


def costs(rounds, players):
    got = take_turns(rounds, players)
    first = next(iter(got.values()))
    for name, runs in got.items():
        line(name, f"{middle(runs, 'mb_s')} MB/s; {middle(runs, 'server_ns', 2)} ns/B, "
                   f"{share(runs, first, 'server_ns'):.2f} times the first")


def compare_audit(_, rounds):
    """A second cluster without an audit log shows the noise."""
    with Cluster() as off, Cluster() as again, enable_audit(Cluster()) as on, enable_audit(Cluster(conf=DATA)) as data:
        setups = {"off": off, "off again": again, "on": on, "with reads and writes": data}
        for what, how in {"64 KiB batches": Load(), "1 KiB, one in flight": ONE_IN_FLIGHT}.items():
            turn = replace(how, seconds=1.5, warmup=0.3)
            got = take_turns(rounds, {name: functools.partial(weir_turn, c, turn) for name, c in setups.items()})
            for name, runs in got.items():
                line(f"{what}: audit {name}", "; ".join(f"{key} {middle(runs, key, 2)}, {100 * share(runs, got['off'], key) - 100:+.1f} %"
                                                        for key in ("mb_s", "server_ns")))


def by_connections(clusters, rounds):
    costs(rounds, {f"64 KiB batches, connections x 5: {n:,}":
                   lambda n=n: weir_turn(clusters["Weir"], Load(connections=n, partitions=min(n, 6), seconds=1.5, warmup=0.5))
                   for n in (1, 10, 100, 1000)})


def by_partitions(clusters, rounds):
    costs(rounds, {f"64 KiB batches, partitions in turn: {n:,}":
                   lambda n=n: weir_turn(clusters["Weir"], Load(seconds=2.5, warmup=0.5), partitions=n, begins_all=True)
                   for n in (6, 600, 6000)})


def one_by_one(clusters, _):
    c = clusters["Weir"]
    c.create("t", partitions=6, min_insync_replicas=2)
    rate = load(c, "t", Load(rate=15000, batch_size=16384))
    line("15,000 records/s of 1 KiB, scheduled",
         f"p50 {rate['p50_us']:.0f} p99 {rate['p99_us']:.0f} p99.9 {rate['p999_us']:.0f} us")
    small = load(c, "t", Load(record_size=100))
    line("produce 100 B in 64 KiB batches", f"{small['records_s'] / 1e6:.2f} M records/s, {small['mb_s']:.0f} MB/s")
    fetch = load(c, "t", Load("consume", batch_size=1 << 20))
    line("fetch from page cache, 6 connections", f"{fetch['mb_s']:.0f} MB/s; servers {fetch['server_ns']:.2f} ns/B")
    line("broker RSS after load", f"{rss_mb(c):.1f} MB")


def first_record(c, ready_ms):
    t = time.monotonic()
    c.weir("topics", "create", "first", "-p", "1", "-r", "3")
    created = (time.monotonic() - t) * 1000
    first = load(c, "first", replace(ONE_IN_FLIGHT, seconds=0.05, warmup=0))["first_us"] / 1000
    line("exec to first record acknowledged by three replicas",
         f"{ready_ms + created + first:.0f} ms: {ready_ms:.0f} until four processes are ready, "
         f"{created:.0f} for the topic, {first:.0f} for a new client's first record")
    time.sleep(1)
    line("idle broker RSS", f"{rss_mb(c):.1f} MB")


def other_version(where):
    if where == "released":
        built = subprocess.run([os.path.join(os.path.dirname(__file__), "../upgrade/released.sh"), "release"],
                               stdout=subprocess.PIPE, text=True)
        if built.returncode:
            raise Failed(built.stdout.strip())
        where = os.path.join(built.stdout.strip(), "build/release")
    other = Cluster()
    other.program = os.path.join(os.path.abspath(where), "weir")
    return other


PARTS = {"flat": flat_out, "one": one_in_flight, "disk": on_disk, "waits": compare_waits, "rest": one_by_one,
         "connections": by_connections, "partitions": by_partitions, "audit": compare_audit}


def main():
    args = argparse.ArgumentParser()
    args.add_argument("--rounds", type=int, default=5)
    args.add_argument("--beside", help="`released`, or the folder of another version's programs: it takes its turns, too")
    args.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; without any: all")
    o = args.parse_args()
    if set(o.parts) - set(PARTS):
        args.error(f"the parts are {', '.join(PARTS)}")
    with contextlib.ExitStack() as running:
        t = time.monotonic()
        clusters = {"Weir": running.enter_context(Cluster())}
        first_record(clusters["Weir"], (time.monotonic() - t) * 1000)
        if o.beside:
            clusters["the other one"] = running.enter_context(other_version(o.beside))
        for part in o.parts or PARTS:
            PARTS[part](clusters, o.rounds)


if __name__ == "__main__":
    try:
        main()
    except Failed as why:
        sys.exit(f"perf: {why}")
