#!/usr/bin/env python3
"""metadata.py - what one more metadata change costs among few and among many: `make perf-metadata`.

Two clusters of one broker and one controller take turns; one has a hundred times the rows of the other. The figure is the
CPU time of both servers for one change that is sent alone. Exits with 1 if a ratio is above 3.
"""
import argparse
import contextlib
import itertools
import statistics
import struct
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from peers import Cluster, wait_for
from run import line, take_turns

from lib import wire  # isort: skip (peers.py has put it on the path)

GROWTH_MAX = 3
CHANGES = 200    # in a round
AT_ONCE = 500    # rows in a request that fills a cluster
SETTINGS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
TOPIC, GROUP = 2, 32    # Kafka's types of resources
NO_TAGS = b"\0"


def encode_text(text: str) -> bytes:
    return bytes(wire.compact(text.encode()))


def send_rows(c: Any, api: int, version: int, rows: Sequence[bytes], end: bytes = b"") -> None:
    wire.ask(c, api, version, wire.array([row + NO_TAGS for row in rows]) + end + NO_TAGS)


def add_acls(c: Any, numbers: range) -> None:
    literal, read, allow = b"\3", b"\3", b"\3"
    send_rows(c, 30, 2, [bytes([TOPIC]) + encode_text(f"t{n}") + literal + encode_text(f"User:u{n}") + encode_text("*") + read
                         + allow for n in numbers])


def add_quotas(c: Any, numbers: range) -> None:
    rate = wire.array([encode_text("producer_byte_rate") + struct.pack(">d?", 1e6, False) + NO_TAGS])
    send_rows(c, 49, 1, [wire.array([encode_text("user") + encode_text(f"u{n}") + NO_TAGS]) + rate for n in numbers], b"\0")


def add_users(c: Any, numbers: range) -> None:
    credential = struct.pack(">bi", 1, 4096) + encode_text("s" * 16) + encode_text("p" * 32) + NO_TAGS
    wire.ask(c, 51, 0, wire.array([]) + wire.array([encode_text(f"u{n}") + credential for n in numbers]) + NO_TAGS)


def set_configs(c: Any, kind: int, names: Sequence[str], key: str, value: int) -> None:
    config = wire.array([encode_text(key) + b"\0" + encode_text(str(value)) + NO_TAGS])
    send_rows(c, 44, 1, [bytes([kind]) + encode_text(name) + config for name in names], b"\0")


def add_groups(c: Any, numbers: range) -> None:
    set_configs(c, GROUP, [f"g{n}" for n in numbers], "consumer.session.timeout.ms", 50000)


def add_topics(c: Any, numbers: range) -> None:
    one_replica = struct.pack(">ih", 1, 1) + wire.array([]) + wire.array([])
    send_rows(c, 19, 5, [encode_text(f"shop.orders_{n}") + one_replica for n in numbers], struct.pack(">i?", 30000, False))


def change_topic(c: Any, numbers: range) -> None:
    set_configs(c, TOPIC, ["shop.orders_0"], "max.message.bytes", 10**6 + numbers[0])


def grow_topic(c: Any, numbers: range) -> None:
    if numbers[0] == 0:
        c.create("wide", rf=1)
    send_rows(c, 37, 2, [encode_text("wide") + struct.pack(">i", numbers[-1] + 2) + b"\0"], struct.pack(">i?", 30000, False))


@dataclass(frozen=True)
class Kind:
    many: int
    add: Callable[[Any, range], None]
    change: Callable[[Any, range], None] | None = None    # None: one more row


KINDS = {"acl": Kind(100_000, add_acls), "user": Kind(100_000, add_users), "quota": Kind(100_000, add_quotas),
         "group-config": Kind(9000, add_groups), "topic": Kind(20_000, add_topics),
         "topic-config": Kind(20_000, add_topics, change_topic),
         "partition": Kind(10_000, grow_topic)}


def read_cpu_s(c: Any) -> float:
    return sum(time.clock_gettime(~node["pid"] << 3 | 2) for node in c.nodes.values())    # clock_getcpuclockid(3)


def read_offset(c: Any) -> int:
    return int(c.json("quorum", "status")["high_watermark"])


def fill_cluster(c: Any, kind: Kind, n: int) -> None:
    def is_quiet() -> bool:
        before = read_cpu_s(c)
        time.sleep(0.2)
        return read_cpu_s(c) - before < 0.02

    for first in range(0, n, AT_ONCE):
        kind.add(c, range(first, min(first + AT_ONCE, n)))
    if read_offset(c) < n:
        sys.exit("metadata: the cluster refused the rows")
    wait_for(is_quiet, 120, "the servers to become idle")


def make_round(c: Any, kind: Kind, n: int) -> Callable[[], dict[str, float]]:
    numbers = itertools.count(n)

    def run_round() -> dict[str, float]:
        offset, before = read_offset(c), read_cpu_s(c)
        for number in itertools.islice(numbers, CHANGES):
            (kind.change or kind.add)(c, range(number, number + 1))
        cpu_s = read_cpu_s(c) - before
        if read_offset(c) < offset + CHANGES:
            sys.exit("metadata: the cluster refused the changes")
        return {"ms": cpu_s * 1000 / CHANGES}
    fill_cluster(c, kind, n)
    return run_round


def compare_sizes(name: str, rounds: int) -> float:
    kind = KINDS[name]
    sizes = (kind.many // 100, kind.many)
    with contextlib.ExitStack() as running:
        got = take_turns(rounds, {n: make_round(running.enter_context(Cluster(1, SETTINGS)), kind, n) for n in sizes})
    few, many = (statistics.median(r["ms"] for r in got[n]) for n in sizes)
    line(f"{name}, among {sizes[0]:,} and among {sizes[1]:,}", f"{few:.2f} and {many:.2f} ms of CPU: {many / few:.2f} times")
    return float(many / few)


def main() -> None:
    args = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    args.add_argument("--rounds", type=int, default=3)
    args.add_argument("kinds", nargs="*", metavar="KIND", help=f"{', '.join(KINDS)}; default: all")
    o = args.parse_args()
    if set(o.kinds) - set(KINDS):
        args.error(f"the kinds are {', '.join(KINDS)}")
    ratios = [compare_sizes(name, o.rounds) for name in o.kinds or KINDS]
    sys.exit(max(ratios) > GROWTH_MAX)


if __name__ == "__main__":
    main()
