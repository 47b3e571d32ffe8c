#!/usr/bin/env python3
"""versus.py - Weir beside Apache Kafka, on this machine, with the same clients: `make perf-versus`.

The peers are those of peers.py and the method is that of method.py. The table goes to the standard
output row by row, every single round to the standard error. Topics have six partitions, three
replicas and min.insync.replicas 2; producers use acks=all. A full run needs 25 GB of disk.
"""
import argparse
import glob
import itertools
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from method import FLOOR, Figures, Plan, Row, compare, format_header
from peers import (
    BENCH,
    KAFKA_VERSION,
    KINDS,
    NODES,
    PROMPT_DELETION,
    Failed,
    Peer,
    Weir,
    bind_rounds,
    make_peers,
    parse_figures,
    run_peers,
    wait_for,
    wait_until_quiet,
)
from weir_bench import Load

SEGMENT_BYTES = 64 << 20
FILL_RECORDS = 1_200_000    # of 1 KiB: three segments in each partition
READ_RECORDS = 600_000
PRELOAD_S = 40
SYNCED_PRELOAD_S = 150      # at a few hundred requests a second, a JVM gains speed for two minutes
UNLIMITED = 10**9           # records: the round ends by time
HEAP = "each JVM has a heap of fixed size"


@dataclass
class Run:
    peers: Sequence[Peer]
    plan: Plan
    scale: float    # of the length of a round

    def compare(self, measure: Callable[[Peer], Figures], *rows: Row, warm_up: bool = True) -> None:
        compare(bind_rounds(self.peers, measure), rows, self.plan if warm_up else replace(self.plan, max_warmups=0))

    def create_topic(self, topic: str, partitions: int = 6, config: dict[str, object] | None = None) -> None:
        for peer in self.peers:
            peer.create_topic(topic, partitions, config)

    def delete_topic(self, topic: str) -> None:
        for peer in self.peers:
            peer.delete_topic(topic)
        wait_for(lambda: not any(glob.glob(f"{peer.dir}/**/{topic}-*/*.log", recursive=True) for peer in self.peers),
                 120, f"the files of {topic} to be deleted")


def add_cpu(got: Figures, megabytes: float) -> Figures:
    """client_cores near 1 means that the client limits the round, not the cluster."""
    return {**got, "server_ns": got["server_cpu_s"] * 1e3 / megabytes,
            "client_cores": got["client_ns_per_byte"] * got["mb_s"] / 1e3}


def transfer(peer: Peer, mode: str, topic: str, *args: object, tls: bool = False) -> Figures:
    if tls:
        args += ("-b", peer.tls_bootstrap, "-X", "security.protocol=ssl", "-X", f"ssl.ca.location={peer.ca_file}")
    got = peer.bench(mode, topic, *args)
    return add_cpu(got, got["mb_s"] * got["seconds"])


def run_load(peer: Peer, topic: str, load: Load) -> Figures:
    before = peer.cpu_s()
    got = load.run(peer.bootstrap, topic)
    return add_cpu({**got, "server_cpu_s": peer.cpu_s() - before}, got["total_bytes"] / 1e6)


def make_rows(label: str, key: str = "mb_s") -> tuple[Row, Row]:
    return Row(label, key, more_is_better=True), Row("servers' CPU, ns per byte", "server_ns")


def produce_for(peer: Peer, topic: str, seconds: float, *args: object, tls: bool = False) -> Figures:
    return transfer(peer, "produce", topic, "-n", UNLIMITED, "-d", seconds, *args, tls=tls)


def create_steady_topic(run: Run, topic: str) -> None:
    """Fills a topic until retention deletes as much as is written: disk use and page cache then stay level."""
    run.create_topic(topic, config={"segment.bytes": SEGMENT_BYTES, "retention.bytes": SEGMENT_BYTES})
    for peer in run.peers:
        peer.bench("produce", topic, "-n", int(FILL_RECORDS * run.scale))


def preload(run: Run) -> None:
    """A cold JVM gains speed so slowly that three rounds may agree long before it is warm."""
    create_steady_topic(run, "preload")
    for peer in run.peers:
        if not isinstance(peer, Weir):
            produce_for(peer, "preload", PRELOAD_S * run.scale)
    run.delete_topic("preload")


def compare_small_and_tls(run: Run) -> None:
    create_steady_topic(run, "small")
    run.compare(lambda peer: produce_for(peer, "small", 2 * run.scale, "-s", 100),
                *make_rows("produce 100 B, records/s", "records_s"))
    run.compare(lambda peer: produce_for(peer, "small", 2.5 * run.scale, tls=True), *make_rows("produce 1 KiB over TLS, MB/s"))
    run.delete_topic("small")


def compare_produce(run: Run) -> None:
    create_steady_topic(run, "steady")
    run.compare(lambda peer: produce_for(peer, "steady", 3 * run.scale), *make_rows("produce 1 KiB, MB/s"))
    run.delete_topic("steady")


def compare_latency(run: Run) -> None:
    run.create_topic("single", 1)
    for peer in run.peers:    # a JVM optimizes a method after thousands of calls, and large batches make few
        peer.bench("latency", "single", "-n", int(15000 * run.scale))
    run.compare(lambda peer: peer.bench("latency", "single", "-n", 10**6, "-d", 1.5 * run.scale),
                Row("1 KiB, one in flight, p50, us", "p50_us"), Row("the same, p99, us", "p99_us"))
    run.delete_topic("single")


def run_synced_floor(run: Run, load: Load) -> Figures:
    wait_until_quiet(run.peers)
    with tempfile.TemporaryDirectory(prefix="weir-floor-") as home:
        command = [os.path.join(os.path.dirname(BENCH), "floor_synced"), home, str(load.connections),
                   str(round(load.seconds * 1000)), "1"]
        return parse_figures(subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=600, check=True).stdout)


def compare_synced(run: Run) -> None:
    """One record in flight in each of 64 partitions, which librdkafka cannot be told to keep."""
    for peer in run.peers:
        peer.create_topic("synced", 64, {"flush.ack": "fsync"} if isinstance(peer, Weir) else {"flush.messages": 1})
        peer.bench("produce", "synced", "-n", 64 * 64, "-p", 64)    # until every leader is ready: a round must have no errors
    load = Load(connections=64, in_flight=1, batch_size=1100, warmup=0.3, seconds=1.2 * run.scale)
    for peer in run.peers:
        if not isinstance(peer, Weir):
            replace(load, seconds=SYNCED_PRELOAD_S * run.scale).run(peer.bootstrap, "synced")
    rounds = bind_rounds(run.peers, lambda peer: run_load(peer, "synced", load))
    compare({**rounds, FLOOR: lambda: run_synced_floor(run, load)},
            [Row("acks on disk, 64 x 1 KiB in flight, records/s", "records_s", more_is_better=True,
                 cause="Kafka syncs each partition's files for each append; Weir syncs one journal for all")], run.plan)
    run.delete_topic("synced")


def compare_growth_and_reads(run: Run) -> None:
    """Nothing is deleted, so every write needs new page cache; then the same log is read."""
    records = int(READ_RECORDS * run.scale)
    written = dict.fromkeys(run.peers, 0)

    def grow(peer: Peer) -> Figures:
        got = produce_for(peer, "growing", 2.5 * run.scale)
        written[peer] += int(got["records"])
        return got

    def consume(tls: bool) -> Callable[[Peer], Figures]:
        return lambda peer: transfer(peer, "consume", "growing", "-n", records, tls=tls)

    run.create_topic("growing")
    # The preload was the warm-up: another one would use up the free memory.
    run.compare(grow, *make_rows("produce 1 KiB into a growing log, MB/s"), warm_up=False)
    for peer in run.peers:
        if written[peer] < records:
            peer.bench("produce", "growing", "-n", records - written[peer])
    run.compare(consume(tls=False), *make_rows("consume 1 KiB, MB/s"))
    run.compare(consume(tls=True), *make_rows("consume 1 KiB over TLS, MB/s"))
    run.compare(lambda peer: run_load(peer, "growing", Load("consume", batch_size=1 << 20, warmup=0.2, seconds=run.scale)),
                *make_rows("fetch without decoding, 6 connections, MB/s"))
    run.delete_topic("growing")


def compare_memory(run: Run) -> None:
    compare(bind_rounds(run.peers, lambda peer: {"rss": peer.rss_mb(), "peak": peer.rss_mb("VmHWM")}),
            [Row("memory of all servers after these loads, MB", "rss", cause=HEAP),
             Row("the same, peak, MB", "peak", cause=HEAP)],
            Plan(rounds=1, max_warmups=0))


def kill_leader(peer: Peer, number: int) -> Figures:
    """The longest gap between acknowledgements of an idempotent producer; the broker is back on return."""
    topic = f"gap{number}"
    peer.create_topic(topic, len(NODES))    # a new topic has a leader on each broker
    leaders = sorted(set(peer.wait_in_sync(topic).values()) - {peer.find_active_controller()})
    victim = leaders[number % len(leaders)]
    command = [BENCH, "gap", "-b", peer.bootstrap, "-t", topic, "-p", str(len(NODES)), "-o", os.devnull, "-X", "log_level=0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as client:
        try:
            assert client.stdout
            client.stdout.readline()    # acknowledgements flow
            time.sleep(1)
            peer.kill(victim)
            time.sleep(1)    # no metadata requests of ours during a short gap
            admin = peer.admin()
            wait_for(lambda: all(victim not in p.isrs for p in admin.list_topics(timeout=30).topics[topic].partitions.values()),
                     60, f"{peer.name} to replace broker {victim}")
            client.terminate()    # it waits for the records in flight
            output = client.communicate(timeout=60)[0]
        finally:
            client.kill()
    if client.returncode:
        raise Failed(f"{peer.name}: records failed during the failover: {output}")
    peer.restart(victim)
    peer.wait_in_sync(topic)
    return parse_figures(output)


def compare_failover(run: Run) -> None:
    """Timers decide the gap, and each kill leaves a cold JVM behind: there is no warm-up."""
    numbers = {peer: itertools.count() for peer in run.peers}
    run.compare(lambda peer: kill_leader(peer, next(numbers[peer])),
                Row("gap after kill -9 of a leader, ms", "gap_ms",
                    cause="Kafka waits for `broker.session.timeout.ms`; Weir acts on the closed connection"), warm_up=False)


def start_cluster(kind: str) -> Figures:
    with make_peers([kind])[0] as peer:
        peer.create_topic("first", 1)
        peer.bench("produce", "first", "-n", 1, "-p", 1)
        start_ms = (time.monotonic() - peer.started) * 1000
        wait_until_quiet([peer])
        return {"start_ms": start_ms, "rss": peer.rss_mb()}


def compare_start(kinds: Sequence[str], rounds: int) -> None:
    """Each round starts a new cluster, alone on the machine."""
    compare({make_peers([kind])[0].name: lambda kind=kind: start_cluster(kind) for kind in kinds},
            [Row("exec to the first acknowledged record, ms", "start_ms", cause="three JVMs load and compile their classes"),
             Row("memory of all servers then, MB", "rss", cause="each JVM holds its classes, compiled code and heap")],
            Plan(rounds, max_warmups=0))


# Minutes lie between a large deletion and `growth`; the kills, which leave cold JVMs, come last.
PARTS = {"small": compare_small_and_tls, "latency": compare_latency, "synced": compare_synced,
         "growth": compare_growth_and_reads, "memory": compare_memory, "produce": compare_produce,
         "failover": compare_failover}


def main() -> None:
    names = [*PARTS, "start"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(names)}; default: all")
    parser.add_argument("--only", choices=KINDS, action="append", help="a peer; may be repeated")
    parser.add_argument("--rounds", type=int, default=Plan.rounds, help="counted rounds, and kills, of each peer")
    parser.add_argument("--warmups", type=int, default=Plan.max_warmups, help="the most warm-up rounds of each peer")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the length of every round")
    parser.add_argument("--tune", action="append", default=[], metavar="KEY=VALUE", help="one more setting of the tuned Kafka")
    options = parser.parse_args()
    parts = options.parts or names
    if set(parts) - set(names) or options.rounds < 1 or options.scale <= 0:
        parser.error(f"the parts are {', '.join(names)}; --rounds and --scale must be positive")
    print(format_header(KAFKA_VERSION), flush=True)
    if set(parts) & set(PARTS):
        tuning = dict(setting.split("=", 1) for setting in options.tune)
        with run_peers(make_peers(options.only, tuning, tls=True, settings=PROMPT_DELETION)) as peers:
            run = Run(peers, Plan(options.rounds, options.warmups), options.scale)
            preload(run)
            for name, compare_part in PARTS.items():
                if name in parts:
                    compare_part(run)
    if "start" in parts:
        compare_start(options.only or KINDS, min(options.rounds, 3))


if __name__ == "__main__":
    try:
        main()
    except Failed as why:
        sys.exit(f"versus: {why}")
