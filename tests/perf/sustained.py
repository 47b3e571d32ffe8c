#!/usr/bin/python3
"""sustained.py - what a long or heavy load leaves behind: `make perf-sustained`.

  produce  10 GB into a growing log: this version, the last release and a warmed Kafka, by turns; needs 35 GB of disk
  tail     what the brokers read from the disk while a consumer follows the producers
  memory   a broker's memory before a burst, and a minute after it
  stop     a clean stop after a write to 10,000 partitions, beside one syncfs of the same data and a new file for each log
"""
import argparse
import glob
import os
import re
import statistics
import subprocess
import time
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Self

from method import Figures, Plan, format_spread, run_rounds
from peers import PROMPT_DELETION, Cluster, Kafka, Peer, Weir, bind_rounds, run_peers, wait_for
from run import begin_all, line, other_version, rss_mb
from versus import Run, preload, run_load
from weir_bench import Load, wait_for_figures

SLICE = Load(seconds=4, warmup=0)


class Released(Weir):
    name = "the last release"

    def __enter__(self) -> Self:
        self.cluster = other_version("released")
        self.cluster.__enter__()
        self.dir, self.bootstrap = self.cluster.dir, self.cluster.bootstrap
        return self


def write_gigabytes(peer: Peer, gigabytes: float) -> Figures:
    peer.create_topic("growing", config={"file.delete.delay.ms": 0})
    peer.bench("produce", "growing", "-n", 600)    # until every leader is ready
    slices: list[Figures] = []
    while sum(s["total_bytes"] for s in slices) < gigabytes * 1e9:
        slices.append(run_load(peer, "growing", SLICE))
    peer.delete_topic("growing")
    wait_for(lambda: not glob.glob(f"{peer.dir}/**/growing-*/*.log", recursive=True), 300, "the files to be deleted")
    return {"mb_s": statistics.mean(s["mb_s"] for s in slices), "p999_ms": statistics.median(s["p999_us"] for s in slices) / 1000,
            "server_ns": sum(s["server_cpu_s"] for s in slices) * 1e9 / sum(s["total_bytes"] for s in slices)}


def compare_produce(o: argparse.Namespace) -> None:
    peers: list[Peer] = [Weir({**PROMPT_DELETION, **dict(s.split("=", 1) for s in o.config)})]
    peers += [] if o.alone else [Released(), Kafka(tuned=True, settings=PROMPT_DELETION)]
    with run_peers(peers):
        preload(Run([p for p in peers if isinstance(p, Kafka)], Plan(), 1))
        result = run_rounds(bind_rounds(peers, lambda peer: write_gigabytes(peer, o.gigabytes)), "mb_s", Plan(o.rounds, 0))
    for name, rounds in result.rounds.items():
        rate, cpu, slowest = (format_spread([r[key] for r in rounds]) for key in ("mb_s", "server_ns", "p999_ms"))
        line(f"produce {o.gigabytes:g} GB: {name}", f"{rate} MB/s; servers {cpu} ns/B; p99.9 {slowest} ms")


def count_disk_reads(c: Any) -> int:
    total = 0
    for broker in c.brokers.values():
        with open(f"/proc/{broker['pid']}/io") as f:
            total += int(re.findall(r"^read_bytes: (\d+)", f.read(), re.M)[0])
    return total


def measure_tail(_: argparse.Namespace) -> None:
    with Cluster() as c:
        c.create("t", partitions=6)
        Load(seconds=0.2, warmup=0).run(c.bootstrap, "t")
        before = count_disk_reads(c)
        command = ["kcat", "-b", c.bootstrap, "-Cq", "-t", "t", "-o", "end", "-f", ""]
        with subprocess.Popen(command) as consumer:
            written = Load(seconds=15, warmup=0, rate=200_000).run(c.bootstrap, "t")["total_bytes"]
            consumer.kill()
        line(f"a consumer follows {written / 1e9:.1f} GB: read from the disk", f"{(count_disk_reads(c) - before) / 1e6:.1f} MB")


def measure_memory(_: argparse.Namespace) -> None:
    with Cluster() as c:
        c.create("t", partitions=6)
        Load(seconds=0.2, warmup=0, rate=1000).run(c.bootstrap, "t")
        before = rss_mb(c)
        burst = Load(seconds=2, warmup=0, batch_size=1_000_000)
        for load in (burst, replace(burst, connections=300, batch_size=262144)):
            wait_for_figures(load.start(c.bootstrap, "t"))
        peak = rss_mb(c)
        time.sleep(60)
        line("the largest broker: before a burst, after it, a minute later", f"{before:.0f}, {peak:.0f}, {rss_mb(c):.0f} MB")


def time_after_write(c: Any, partitions: int, act: Callable[[], object]) -> float:
    os.sync()
    load = Load(record_size=100, batch_size=200, in_flight=100, seconds=0.2 + partitions / 5000, warmup=0)
    load.run(c.bootstrap, "turn")
    start = time.monotonic()
    act()
    return time.monotonic() - start


def add_file_to_each_log(c: Any) -> float:
    """A clean stop writes a producer snapshot beside each log."""
    folders = glob.glob(f"{c.dir}/*/data/turn-*")
    start = time.monotonic()
    for folder in folders:
        file = os.open(f"{folder}/floor", os.O_WRONLY | os.O_CREAT)
        os.write(file, bytes(10))
        os.close(file)
    subprocess.run(["sync", "-f", c.dir], check=True)
    return time.monotonic() - start


def measure_stop(o: argparse.Namespace) -> None:
    with Cluster() as c:
        c.weir("topics", "create", "turn", "-p", str(o.partitions), timeout=300)
        begin_all(c, o.partitions)
        floor = time_after_write(c, o.partitions, lambda: subprocess.run(["sync", "-f", c.dir], check=True))
        stop = time_after_write(c, o.partitions, lambda: c.weir("local", "down", timeout=300))
        line(f"3 x {o.partitions:,} written partitions: clean stop, one syncfs", f"{stop:.1f} s, {floor:.1f} s")
        line("a bare process adds one file to each log, and one syncfs", f"{add_file_to_each_log(c):.1f} s")


PARTS = {"produce": compare_produce, "tail": measure_tail, "memory": measure_memory, "stop": measure_stop}


def main() -> None:
    args = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    args.add_argument("--gigabytes", type=float, default=10)
    args.add_argument("--rounds", type=int, default=3)
    args.add_argument("--partitions", type=int, default=10000)
    args.add_argument("--alone", action="store_true", help="produce: only this version")
    args.add_argument("--config", action="append", default=[], metavar="KEY=VALUE", help="produce: an option of its brokers")
    args.add_argument("parts", nargs="*", metavar="PART")
    o = args.parse_args()
    if set(o.parts) - set(PARTS):
        args.error(f"the parts are {', '.join(PARTS)}")
    for part in o.parts or PARTS:
        PARTS[part](o)


if __name__ == "__main__":
    main()
