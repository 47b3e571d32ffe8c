#!/usr/bin/env python3
"""share.py - share groups beside Apache Kafka, with the same Java clients: `make perf-share`.

The peers are those of peers.py and the method is that of method.py. A topic has four partitions and records of 100 bytes.

  cost      Consumers drain a backlog that was produced before. The servers' CPU time is that of the drain alone,
            and a record counts when the broker has confirmed its acknowledgement.
  latency   The time from produce to delivery, at a steady rate.
  hold      One consumer holds one record. Meanwhile its group and a group without a held record drain backlogs in turns.
"""
import argparse
import contextlib
import itertools
import os
import resource
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from drivers import HERE, Driver, build_command, wait_for_drivers
from method import WEIR, Figures, Plan, Result, Row, compare, format_header, format_row, log_progress, run_rounds
from peers import KAFKA_VERSION, KINDS, Failed, Peer, Settings, bind_rounds, make_peers, run_peers, wait_until_quiet

PARTITIONS = 4
CONSUMERS = (1, 10, 100)
HOLD_CONSUMERS = 10
BACKLOG_RECORDS = 200_000
LATENCY_S = 1.5
PREHEAT_S = 40
PREHEAT_RATE = 2000    # a JVM optimizes a method after thousands of calls, and single records make many
LOCK_MS = 3_600_000

# For all peers. No lock expires, and 25 consumers of a partition seldom wait for locks: both values are Kafka's highest.
SETTINGS: Settings = {
    "group.share.record.lock.duration.ms": LOCK_MS,
    "group.share.max.record.lock.duration.ms": LOCK_MS,
    "group.share.partition.max.record.locks": 10_000,
    "group.share.max.partition.max.record.locks": 10_000,
}
TUNING: Settings = {
    "group.share.assignment.interval.ms": 0,
    "share.coordinator.state.topic.num.partitions": PARTITIONS,    # each idle partition slows every replica fetch
    "offsets.topic.num.partitions": PARTITIONS,
    "broker.session.timeout.ms": 9000,    # the default: starting a hundred clients must not fence a broker
}


@dataclass
class Queue:
    """A topic and its share group on one cluster."""
    driver: Driver
    peer: Peer
    name: str

    def execute(self, command: str, *args: object) -> list[int]:
        self.driver.send(command, self.name, *args)
        return list(wait_for_drivers([self.driver], lambda: self.driver.results and self.driver.results.pop(),
                                     f"{self.peer.name}: {command} {self.name}"))

    def drain_backlog(self, records: int) -> Figures:
        self.execute("fill", records)
        wait_until_quiet([self.peer])
        before = self.peer.cpu_s()
        elapsed_us, delivered, acknowledged, failed, *each = self.execute("drain")
        return {"per_cpu_s": acknowledged / (self.peer.cpu_s() - before), "per_s": delivered * 1e6 / elapsed_us,
                "failed": failed, **{f"per_s_{i}": n * 1e6 / elapsed_us for i, n in enumerate(each)}}

    def measure_latency(self, rate: float, seconds: float) -> Figures:
        elapsed_us, *latencies = self.execute("pace", rate, seconds)
        latencies.sort()
        return {"p50_ms": latencies[len(latencies) // 2] / 1000, "p99_ms": latencies[len(latencies) * 99 // 100] / 1000,
                "per_s": len(latencies) * 1e6 / elapsed_us}


@dataclass
class Run:
    driver: Driver
    peers: Sequence[Peer]
    plan: Plan
    scale: float    # of the length of a round

    @property
    def backlog(self) -> int:
        return int(BACKLOG_RECORDS * self.scale)

    @contextlib.contextmanager
    def open_queues(self, peers: Sequence[Peer], consumers: int, extras: Sequence[str] = ("none",),
                    name: str = "queue") -> Iterator[dict[tuple[Peer, str], Queue]]:
        """One queue for each peer and kind of extra consumer. Their consumers join side by side."""
        queues = {(peer, extra): Queue(self.driver, peer, f"{name}-{consumers}-{extra}-{peer.name}".replace(" ", "-"))
                  for peer in peers for extra in extras}
        for (peer, extra), queue in queues.items():
            peer.create_topic(queue.name, PARTITIONS)
            queue.execute("open", peer.bootstrap, consumers, extra)
        for queue in queues.values():
            queue.execute("settle")
        yield queues
        for queue in queues.values():
            queue.execute("close")


def preheat_kafka(run: Run) -> None:
    """A cold JVM gains speed so slowly that three rounds may agree long before it is warm."""
    kafkas = [peer for peer in run.peers if peer.name != WEIR]
    with run.open_queues(kafkas, HOLD_CONSUMERS, name="preheat") as queues:
        for queue in queues.values():
            end = time.monotonic() + PREHEAT_S * run.scale
            while time.monotonic() < end:
                cost = queue.drain_backlog(run.backlog)["per_cpu_s"]
                queue.execute("empty")
                p99_ms = queue.measure_latency(PREHEAT_RATE, 3 * run.scale)["p99_ms"]
                log_progress(f"{queue.peer.name}, preheating: per_cpu_s={cost:.6g} p99_ms={p99_ms:.6g}")


def compare_consumers(run: Run, consumers: int, rate: float) -> None:
    label = f"{consumers} consumer{'s' if consumers > 1 else ''}"
    with run.open_queues(run.peers, consumers) as queues:
        compare(bind_rounds(run.peers, lambda peer: queues[peer, "none"].drain_backlog(run.backlog)),
                [Row(f"{label}, acknowledged records per CPU second", "per_cpu_s", more_is_better=True),
                 Row("the same, records/s", "per_s", more_is_better=True)], run.plan)
        for queue in queues.values():
            queue.execute("empty")
        compare(bind_rounds(run.peers, lambda peer: queues[peer, "none"].measure_latency(rate, LATENCY_S * run.scale)),
                [Row(f"{label}, {rate:g} records/s, produce to delivery, p50, ms", "p50_ms"),
                 Row("the same, p99, ms", "p99_ms"),
                 Row("the same, delivered records/s", "per_s", more_is_better=True)], run.plan)


def compare_hold(run: Run, seconds: float) -> None:
    """Both groups have the extra consumer, so that their assignments are alike. The rounds before were the warm-up."""
    with run.open_queues(run.peers, HOLD_CONSUMERS, ("accept", "hold")) as queues:
        for queue in queues.values():
            queue.execute("fill", run.backlog)
        partitions = {key: queue.execute("taken")[0] for key, queue in queues.items()}
        orders = {peer: itertools.cycle((("accept", "hold"), ("hold", "accept"))) for peer in run.peers}

        def measure(peer: Peer) -> Figures:
            got = {extra: queues[peer, extra].drain_backlog(run.backlog) for extra in next(orders[peer])}
            own = {extra: figures[f"per_s_{partitions[peer, extra]}"] for extra, figures in got.items()}
            return {"topic": 100 * got["hold"]["per_s"] / got["accept"]["per_s"],
                    "partition": 100 * own["hold"] / max(own["accept"], 1),
                    "held_per_s": got["hold"]["per_s"], "free_per_s": got["accept"]["per_s"]}

        log_progress(f"# one record held for {seconds:g} s")
        result, end = Result(), time.monotonic() + seconds
        while not result.rounds or time.monotonic() < end:
            for name, rounds in run_rounds(bind_rounds(run.peers, measure), "topic", Plan(1, 0)).rounds.items():
                result.rounds.setdefault(name, []).extend(rounds)
    # Only now, because closing has shown that each record was still held.
    for row in (Row(f"one record held for {seconds:g} s, % of the rate without", "topic", more_is_better=True),
                Row("the same, in the held record's partition", "partition", more_is_better=True,
                    cause="Kafka's limit on locks counts the finished records behind the held one")):
        print(format_row(row, result), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=KINDS, action="append", help="a peer; may be repeated; default: tuned and weir")
    parser.add_argument("--consumers", type=int, action="append", help="may be repeated; default: 1, 10 and 100")
    parser.add_argument("--rate", type=float, default=500, help="records per second while latency is measured")
    parser.add_argument("--hold", type=float, default=60, help="seconds for which the record is held; 0 leaves that part out")
    parser.add_argument("--rounds", type=int, default=3, help="counted rounds of each peer")
    parser.add_argument("--warmups", type=int, default=3, help="the most warm-up rounds of each peer")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the length of every round, and of Kafka's preheating")
    parser.add_argument("--smoke", action="store_true", help="check that the benchmark works; the figures mean nothing")
    options = parser.parse_args()
    if options.smoke:
        options.rounds, options.warmups, options.scale, options.hold = 1, 0, 0.2, min(options.hold, 1)
    consumers = sorted(set(options.consumers or ((10,) if options.smoke else CONSUMERS)))
    if min(*consumers, options.rounds, options.rate) < 1 or options.scale < 0.2 or not 0 <= options.hold <= LOCK_MS / 2000:
        parser.error(f"--consumers, --rounds and --rate must be at least 1, --scale at least 0.2, and --hold 0 to {LOCK_MS // 2000}")
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    command = [*build_command("Java")[:-1], os.path.join(HERE, "ShareDriver.java")]
    print(format_header(KAFKA_VERSION), flush=True)
    with run_peers(make_peers(options.only or ("tuned", "weir"), TUNING, settings=SETTINGS)) as peers, Driver(command) as driver:
        run = Run(driver, peers, Plan(options.rounds, options.warmups), options.scale)
        if not options.smoke:
            preheat_kafka(run)
        for count in consumers:
            compare_consumers(run, count, options.rate)
        if options.hold:
            compare_hold(run, options.hold)


if __name__ == "__main__":
    try:
        main()
    except Failed as why:
        sys.exit(f"share: {why}")
