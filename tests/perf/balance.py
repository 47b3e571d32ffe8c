#!/usr/bin/env python3
"""balance.py - produce latency at rest, during the balancer's moves, and during the same moves without a throttle.

    make perf-balance
    tests/perf/balance.py --smoke      a few seconds, to check the script

deploy/docs/performance.md describes the method.
"""
import argparse
import os
import signal
import sys
import time
from collections.abc import Callable

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
import method
import weir_bench
from lib.clients import producer
from lib.cluster import NEVER_FENCED, Cluster, Failed, expect, expect_eq, wait_for
from lib.wire import reassign, reassignments, set_config
from reassign import BROKER, replicas

MIB = 1 << 20
BROKERS, PARTITIONS, RECORD_BYTES = 4, 12, MIB // 4
SHARE = PARTITIONS * 3 // BROKERS    # replicas of each broker when the cluster is even
MOVE_SECONDS_MAX, POLL_SECONDS = 1200, 0.05
ROWS = ("at rest", "the balancer's moves", "the same moves without a throttle")

Assignment = dict[int, list[int]]
START: Assignment = {n: [(n + i) % 3 + 1 for i in range(3)] for n in range(PARTITIONS)}


def create_topics(c: Cluster, partition_bytes: int) -> None:
    """Retention bounds the forecast, and the disk use of the topic under load."""
    c.create("moved", list(START.values()), segment_bytes=16 * MIB, retention_bytes=2 * partition_bytes)
    c.create("live", [[(n + i) % BROKERS + 1 for i in range(3)] for n in range(BROKERS)], balancer_pinned="true",
             min_insync_replicas=2, segment_bytes=MIB, retention_bytes=MIB)
    p, value = producer(c, enable_idempotence=True), os.urandom(RECORD_BYTES)
    for partition in START:
        for _ in range(partition_bytes // RECORD_BYTES):
            p.produce("moved", value, partition=partition)
        expect_eq(p.flush(120), 0, "records that were not written")


def poll_until(condition: Callable[[], object], what: str) -> None:
    """At a fixed interval, because the time is part of the result."""
    deadline = time.monotonic() + MOVE_SECONDS_MAX
    while not condition():
        if time.monotonic() > deadline:
            raise Failed(f"not within {MOVE_SECONDS_MAX} s: {what}")
        time.sleep(POLL_SECONDS)


def run_balancer(c: Cluster) -> None:
    started: set[tuple[str, int]] = set()

    def is_even() -> bool:
        moving = reassignments(c)
        started.update(moving)
        return bool(started) and not moving and sum(BROKERS in ids for ids in replicas(c, "moved").values()) >= SHARE
    set_config(c, BROKER, "", balancer_mode="auto")
    poll_until(is_even, "the empty broker to get its share")
    set_config(c, BROKER, "", balancer_mode="off")


def run_reassignment(c: Cluster, target: Assignment) -> None:
    expect_eq(reassign(c, "moved", target), {}, "refusals")
    poll_until(lambda: not reassignments(c), "the end of the reassignments")


def measure_during(c: Cluster, load: weir_bench.Load, action: Callable[[], None]) -> dict[str, float]:
    """The load is measured from the start of the action to its end."""
    os.sync()    # the writes of the previous phase must not delay this one
    bench = load.start(c.bootstrap, "live")
    try:
        time.sleep(load.warmup)
        start = time.monotonic()
        action()
        seconds = time.monotonic() - start
    finally:
        bench.send_signal(signal.SIGINT)
        text, _ = bench.communicate()
    figures = weir_bench.parse_summary(text)
    expect_eq(figures["errors"], 0, "failed writes")
    expect("p99_us" in figures, f"no write was measured in {seconds:.2f} s: raise --mib or --rate")
    return {**figures, "seconds": seconds}


def run_round(c: Cluster, load: weir_bench.Load, options: argparse.Namespace) -> list[dict[str, float]]:
    """Returns the figures of each row."""
    at_rest = measure_during(c, load, lambda: time.sleep(options.rest))
    paced = measure_during(c, load, lambda: run_balancer(c))
    wait_for(lambda: not reassignments(c), MOVE_SECONDS_MAX, "the balancer's last move")
    target = replicas(c, "moved")
    run_reassignment(c, START)
    plain = measure_during(c, load, lambda: run_reassignment(c, target))
    run_reassignment(c, START)
    mib = sum(len(set(target[n]) - set(START[n])) for n in START) * options.mib
    return [{**at_rest, "mib": 0}, {**paced, "mib": mib}, {**plain, "mib": mib}]


def print_table(rounds: list[list[dict[str, float]]]) -> None:
    columns = (("produce p50, ms", "p50_us", 1000), ("p99, ms", "p99_us", 1000), ("requests", "requests", 1),
               ("copied, MiB", "mib", 1), ("time, s", "seconds", 1))
    print(f"| phase | {' | '.join(title for title, _, _ in columns)} |\n{'|---' * (len(columns) + 1)}|")
    for i, row in enumerate(ROWS):
        cells = [method.format_spread([figures[i][key] / unit for figures in rounds]) for _, key, unit in columns]
        print(f"| {row} | {' | '.join(cells)} |")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mib", type=int, default=64, help="size of each of the 12 partitions that may move")
    parser.add_argument("--rate", type=int, default=5000, help="records of 1 KiB per second")
    parser.add_argument("--rest", type=float, default=8, help="seconds of the phase at rest")
    parser.add_argument("--smoke", action="store_true", help="one small round; its figures mean nothing")
    options = parser.parse_args()
    if options.smoke:
        options.rounds, options.mib, options.rate, options.rest = 1, 8, 2000, 1
    return options


def main() -> None:
    options = parse_options()
    load = weir_bench.Load(rate=options.rate, batch_size=4500, seconds=2 * MOVE_SECONDS_MAX)
    conf = {"log.segment.delete.delay.ms": 100, "log.retention.check.interval.ms": 500}
    with Cluster(brokers=BROKERS, conf=conf, controller_conf=NEVER_FENCED) as c:
        set_config(c, BROKER, "", balancer_mode="off", balancer_interval_ms=200, balancer_settle_ms=0,
                   balancer_operator_hold_ms=0, balancer_tolerance_percent=2, balancer_min_bytes=options.mib * MIB // 2)
        create_topics(c, options.mib * MIB)
        print_table([run_round(c, load, options) for _ in range(options.rounds)])


if __name__ == "__main__":
    main()
