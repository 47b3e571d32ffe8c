#!/usr/bin/env python3
"""sustained.py - what a long or heavy load leaves behind: `make perf-sustained`.

  produce  10 GB into a growing log: this version, the last release, a warmed Kafka and the bare disk, by turns; needs 35 GB of disk
  paced    the same at one fixed rate for this version and the last release, so that their latencies are comparable
  tail     what the brokers read from the disk while a consumer follows the producers
  memory   a broker's memory before a burst, and a minute after it
  stop     a clean stop after a write to 10,000 partitions, beside one syncfs of the same data and a new file for each log
"""
import argparse
import contextlib
import fcntl
import glob
import json
import mmap
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import IO, Any, Self

from method import Figures, Plan, format_spread, run_rounds
from peers import NODES, PROMPT_DELETION, Cluster, Failed, Kafka, Peer, Weir, bind_rounds, run_peers, wait_for
from run import begin_all, line, other_version, rss_mb
from versus import Run, preload
from weir_bench import Load, parse_summary, wait_for_figures

PARTITIONS = 6
CHUNK_BYTES = 2 << 20
COLUMNS = {"mb_s": "{} MB/s", "on_disk_mb_s": "{} MB/s until all is on the disk", "server_ns": "servers {} ns/B",
           "p99_ms": "p99 {} ms", "p999_ms": "p99.9 {} ms", "cache_gb": "{} GB cached", "errors": "{} errors"}


class Released(Weir):
    name = "the last release"

    def __enter__(self) -> Self:
        self.cluster = other_version("released")
        self.cluster.__enter__()
        self.dir, self.bootstrap = self.cluster.dir, self.cluster.bootstrap
        return self


def read_cache_gb() -> float:
    with open("/proc/meminfo") as f:
        return int(re.findall(r"^Cached: +(\d+)", f.read(), re.M)[0]) * 1024 / 1e9


def write_gigabytes(peer: Peer, gigabytes: float, rate: int | str = "max") -> Figures:
    """A saturated disk can stall a broker until it loses its leaderships.  That is a result, so errors are counted."""
    peer.create_topic("growing", PARTITIONS, config={"file.delete.delay.ms": 0})
    peer.bench("produce", "growing", "-n", 600)    # until every leader is ready
    cpu_s, cache_gb, start = peer.cpu_s(), read_cache_gb(), time.monotonic()
    client = Load(seconds=3600, warmup=0, rate=rate).start(peer.bootstrap, "growing", f"--max-bytes={int(gigabytes * 1e9)}")
    summary = client.communicate()[0]
    got = parse_summary(summary)
    if got["errors"]:
        line(f"{peer.name}: errors", str(json.loads(summary)["errors_by_name"]))
        if isinstance(peer, Weir):
            print(peer.cluster.weir("events").stdout, flush=True)
    if got["total_bytes"] < 0.99 * gigabytes * 1e9:
        raise Failed(f"{peer.name}: the load ended early: {got}")
    os.sync()
    figures = {"mb_s": got["mb_s"], "on_disk_mb_s": got["total_bytes"] / 1e6 / (time.monotonic() - start),
               "p99_ms": got["p99_us"] / 1000, "p999_ms": got["p999_us"] / 1000,
               "server_ns": (peer.cpu_s() - cpu_s) * 1e9 / got["total_bytes"],
               "cache_gb": read_cache_gb() - cache_gb, "errors": got["errors"]}
    peer.delete_topic("growing")
    wait_for(lambda: not glob.glob(f"{peer.dir}/**/growing-*/*.log*", recursive=True), 300, "the files to be deleted")
    return figures


def write_bare_files(gigabytes: float, is_direct: bool) -> Figures:
    """The floor: a thread for each replica fills a preallocated file and syncs it once.  There is no network and no checksum."""
    size = int(gigabytes * 1e9 / PARTITIONS)

    def write_file(file: IO[bytes]) -> None:
        with mmap.mmap(-1, CHUNK_BYTES, flags=mmap.MAP_PRIVATE) as chunk:
            chunk.madvise(mmap.MADV_HUGEPAGE)    # a virtual disk takes scattered pages much more slowly
            chunk.write(os.urandom(CHUNK_BYTES))
            os.posix_fallocate(file.fileno(), 0, size)
            fcntl.fcntl(file, fcntl.F_SETFL, os.O_DIRECT if is_direct else 0)
            for _ in range(0, size, CHUNK_BYTES):
                os.write(file.fileno(), chunk)
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)    # starts the write-back, and frees pages
        os.fdatasync(file)

    os.sync()
    with contextlib.ExitStack() as opened, ThreadPoolExecutor(PARTITIONS * len(NODES)) as threads:
        files = [opened.enter_context(tempfile.TemporaryFile()) for _ in range(PARTITIONS * len(NODES))]
        start = time.monotonic()
        list(threads.map(write_file, files))
        return {"on_disk_mb_s": gigabytes * 1e3 / (time.monotonic() - start)}


def make_weir(o: argparse.Namespace) -> Weir:
    return Weir({**PROMPT_DELETION, **dict(s.split("=", 1) for s in o.config)})


def print_rounds(title: str, rounds_by_name: dict[str, list[Figures]]) -> None:
    for name, rounds in rounds_by_name.items():
        line(f"{title}: {name}",
             "; ".join(text.format(format_spread([r[key] for r in rounds])) for key, text in COLUMNS.items() if key in rounds[0]))


def compare_produce(o: argparse.Namespace) -> None:
    peers: list[Peer] = [make_weir(o)]
    peers += [] if o.alone else [Released(), Kafka(tuned=True, settings=PROMPT_DELETION)]
    with run_peers(peers):
        preload(Run([p for p in peers if isinstance(p, Kafka)], Plan(), 1))
        players = bind_rounds(peers, lambda peer: write_gigabytes(peer, o.gigabytes))
        if not o.alone:
            players["bare files, page cache"] = lambda: write_bare_files(o.gigabytes, is_direct=False)
            players["bare files, direct I/O"] = lambda: write_bare_files(o.gigabytes, is_direct=True)
        result = run_rounds(players, "mb_s", Plan(o.rounds, 0))
    print_rounds(f"produce {o.gigabytes:g} GB", result.rounds)


def compare_paced(o: argparse.Namespace) -> None:
    with run_peers([make_weir(o), *([] if o.alone else [Released()])]) as peers:
        players = bind_rounds(peers, lambda peer: write_gigabytes(peer, o.gigabytes, o.rate))
        result = run_rounds(players, "p999_ms", Plan(o.rounds, 0))
    print_rounds(f"{o.gigabytes:g} GB at {o.rate:,} records/s", result.rounds)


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
            try:
                written = Load(seconds=30, warmup=0, rate=100_000).run(c.bootstrap, "t")["total_bytes"]
            finally:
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
        line("largest broker: before a burst, after, a minute later", f"{before:.0f}, {peak:.0f}, {rss_mb(c):.0f} MB")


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


def time_stop(partitions: int) -> dict[str, float]:
    with Cluster() as c:
        c.weir("topics", "create", "turn", "-p", str(partitions), timeout=300)
        begin_all(c, partitions)
        return {"one syncfs": time_after_write(c, partitions, lambda: subprocess.run(["sync", "-f", c.dir], check=True)),
                "clean stop": time_after_write(c, partitions, lambda: c.weir("local", "down", timeout=300)),
                "a file for each, and syncfs": add_file_to_each_log(c)}


def measure_stop(o: argparse.Namespace) -> None:
    rounds = [time_stop(o.partitions) for _ in range(o.rounds)]
    for name in rounds[0]:
        line(f"3 x {o.partitions:,} written logs: {name}", f"{format_spread([r[name] for r in rounds])} s")


PARTS = {"produce": compare_produce, "paced": compare_paced, "tail": measure_tail, "memory": measure_memory,
         "stop": measure_stop}


def main() -> None:
    args = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    args.add_argument("--gigabytes", type=float, default=10)
    args.add_argument("--rounds", type=int, default=3)
    args.add_argument("--partitions", type=int, default=10000)
    args.add_argument("--rate", type=int, default=120_000, help="paced: records of 1 KiB per second")
    args.add_argument("--alone", action="store_true", help="produce, paced: only this version")
    args.add_argument("--config", action="append", default=[], metavar="KEY=VALUE", help="produce, paced: an option of its brokers")
    args.add_argument("parts", nargs="*", metavar="PART")
    o = args.parse_args()
    if set(o.parts) - set(PARTS):
        args.error(f"the parts are {', '.join(PARTS)}")
    for part in o.parts or PARTS:
        PARTS[part](o)


if __name__ == "__main__":
    main()
