#!/usr/bin/env python3
"""app.py - keyed records from many producers to many partitions, while consumers follow: `make perf-app`.

Four systems take turns: this Weir with its defaults, commit 18147f7f, a tuned Kafka, and the floor
(floor_cluster.c). Unless a row says otherwise, a topic has 100 partitions, three replicas and four
consumers; producers are idempotent, linger 1 ms and send 1 KiB with acks=all. Each round has a new topic.
The table goes to the standard output row by row, every single round to the standard error.
A missed target does not change the exit code. Counting system calls and the part distance need root.
"""
import argparse
import resource
import signal
import subprocess
import sys
import time
from pathlib import Path

from peers import PROMPT_DELETION, Failed, Kafka, Peer, Weir, run_peers    # first: it makes the tests' library importable

from keyed import parts
from keyed.floor import Floor
from keyed.loads import build_franz_go
from keyed.report import HEADER, KAFKA, RELEASED
from method import log_progress

ROOT = Path(__file__).resolve().parents[2]
KINDS = ("weir", "released", "kafka", "floor")
# The parts that write gigabytes come late, because the disk stays slow for a while.
PARTS = {"cost": parts.compare_cost, "shapes": parts.compare_shapes, "partitions": parts.compare_partitions,
         "journal": parts.compare_journal, "chart": parts.write_chart, "rate": parts.compare_rate,
         "sustained": parts.compare_sustained, "bulk": parts.compare_bulk, "distance": parts.compare_distance}
# A saturated disk delays Kafka's controller for seconds, which must not move leaders.
NO_FAILOVER = {"broker.session.timeout.ms": 30000, "controller.quorum.fetch.timeout.ms": 10000}
PARTS_WITHOUT_KAFKA = {"partitions", "journal", "distance"}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; default: all")
    parser.add_argument("--only", nargs="+", action="extend", choices=KINDS, metavar="SYSTEM", help=", ".join(KINDS))
    parser.add_argument("--rounds", type=int, default=3, help="rounds of each system (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=1.5, help="measured time of a round (default: %(default)s)")
    parser.add_argument("--settle", type=float, default=180, metavar="SECONDS", help="Kafka's warm-up (default: %(default)s)")
    parser.add_argument("--bulk-rate", type=float, default=0, metavar="MB_PER_S", help="instead of Kafka's highest")
    parser.add_argument("--chart-file", type=Path, help="default: deploy/docs/latency.svg")
    options = parser.parse_args()
    options.parts, options.only = set(options.parts or PARTS), set(options.only or KINDS)
    if options.parts - set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if options.rounds < 1 or options.seconds < 0.2 or min(options.settle, options.bulk_rate) < 0:
        parser.error("--rounds must be at least 1, --seconds at least 0.2, and no number may be negative")
    if "bulk" in options.parts and "kafka" not in options.only and not options.bulk_rate:
        parser.error("without Kafka the part bulk needs --bulk-rate")
    if options.parts <= PARTS_WITHOUT_KAFKA:
        options.only.discard("kafka")
    return options


def make_peer(kind: str) -> Peer:
    if kind == "kafka":
        return Kafka(tuned=True, settings={**PROMPT_DELETION, **NO_FAILOVER, "log.initial.task.delay.ms": 0})
    if kind != "released":
        return Weir() if kind == "weir" else Floor()
    built = subprocess.run([ROOT / "tests/upgrade/released.sh", "release", RELEASED], stdout=subprocess.PIPE, text=True,
                           check=False)
    if built.returncode:
        raise Failed(built.stdout.strip())
    peer = Weir(programs=f"{built.stdout.strip()}/build/release")
    peer.name = RELEASED
    return peer


def run_part(run: parts.Run, name: str) -> bool:
    """A part that fails does not cost the results of the others."""
    start = time.monotonic()
    try:
        PARTS[name](run)
    except (Failed, subprocess.TimeoutExpired) as why:
        print(f"| **{name}** FAILED: {' '.join(str(why).split())} |", flush=True)
        return False
    log_progress(f"# {name} took {time.monotonic() - start:.0f} s")
    return True


def main() -> int:
    options = parse_options()
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))    # the floor has a file for each partition
    peers = [make_peer(kind) for kind in KINDS if kind in options.only]
    if "cost" in options.parts or "kafka" in options.only:
        build_franz_go()
    run = parts.Run({peer.name: peer for peer in peers}, options.rounds, options.seconds, options.bulk_rate,
                    options.chart_file or ROOT / "deploy/docs/latency.svg")
    with run_peers(peers):
        if KAFKA in run.peers:
            has_settled = options.settle > 0 and parts.settle_kafka(run, options.settle)
            print(f"Kafka {'settled' if has_settled else 'DID NOT SETTLE'} after {options.settle:g} s of load.\n")
        print(HEADER, flush=True)
        outcomes = [run_part(run, name) for name in PARTS if name in options.parts - {"distance"}]
    if "distance" in options.parts:    # it leaves the network namespace of the clusters above
        outcomes.append(run_part(run, "distance"))
    return int(not all(outcomes))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failed as why:
        sys.exit(f"app: {why}")
