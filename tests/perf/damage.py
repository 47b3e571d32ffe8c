#!/usr/bin/env python3
"""damage.py - what verified reads cost, and how long a repair blocks a consumer: `make perf-damage`.

    tests/perf/damage.py [--rounds 5] [--mb 256] [--only reads|repair]

Reads: kcat consumes a backlog from the page cache of a restarted broker, in turns with verification and without.
Repair: one bit is flipped in the middle of a leader's only segment, and kcat requests that record.
The floor is a synced copy of the same file.
"""
import argparse
import glob
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from compact import cpu_s
from lib.cluster import Cluster, expect, expect_eq, require_tools
from run import line, middle, take_turns
from weir_bench import Load

BATCHES = {"64 KiB": Load(batch_size=65536), "1 KiB": Load(batch_size=1100)}
# The default, 500 ms, is longer than a repair and would be all that is measured.
SHORT_BACKOFF = ("-X", "fetch.error.backoff.ms=10")


def fill_topic(c: Cluster, load: Load, brokers: list[int], mb: int) -> str:
    """Returns the path of the first broker's segment."""
    c.create("t", [brokers], min_insync_replicas=len(brokers))
    subprocess.run(load.build_command(c.bootstrap, "t", f"--max-bytes={mb}MB"), check=True, stdout=subprocess.DEVNULL)
    [segment] = glob.glob(c.log_dir(1, "t") + "/*.log")
    return segment


def restart_cluster(c: Cluster, while_down: Callable[[], None] = lambda: None) -> None:
    """A broker trusts the records that it has just written or verified."""
    c.weir("local", "down")
    while_down()
    c.weir("local", "up")
    c.refresh()
    c.wait_isr("t", list(c.brokers))
    c.weir("leaders", "elect", "t-0", "--to", "1")


def consume_offsets(c: Cluster, *more: str) -> list[bytes]:
    command = ["kcat", "-b", c.bootstrap, "-C", "-t", "t", "-e", "-q", "-f", r"%o\n", *more]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, timeout=600).stdout.split()


def measure_reads(name: str, load: Load, mb: int, rounds: int) -> None:
    def read_backlog(scrub_rate: int) -> dict[str, float]:
        c.weir("configs", "set", "brokers/1", f"log.scrub.bytes.per.second={scrub_rate}")
        restart_cluster(c)
        before = cpu_s(c.brokers[1]["pid"])
        expect(consume_offsets(c, "-o", "beginning"), "no records")
        return {"cpu": (cpu_s(c.brokers[1]["pid"]) - before) / os.path.getsize(segment) * 1e9}

    with Cluster(brokers=1) as c:
        segment = fill_topic(c, load, [1], mb)
        got = take_turns(rounds, {"verified": lambda: read_backlog(2 << 20), "not verified": lambda: read_backlog(0)})
    for kind, runs in got.items():
        line(f"batches of {name}, {kind}: CPU s per GB", middle(runs, "cpu", 2))


def find_middle_batch(segment: str) -> tuple[int, int]:
    """Its last offset and its position."""
    with open(segment.removesuffix(".log") + ".index", "rb") as f:
        f.seek(os.fstat(f.fileno()).st_size // 16 * 8)
        return int.from_bytes(f.read(4), "big"), int.from_bytes(f.read(4), "big")


def measure_repair(name: str, load: Load, mb: int, rounds: int) -> None:
    def flip_bit() -> None:
        with open(segment, "r+b") as f:
            position = find_middle_batch(segment)[1] + 200
            os.pwrite(f.fileno(), bytes([os.pread(f.fileno(), 1, position)[0] ^ 1]), position)

    def read_damaged_record() -> dict[str, float]:
        restart_cluster(c, flip_bit)
        offset, repairs = find_middle_batch(segment)[0], c.log_text(1).count("segment was repaired")
        began = time.monotonic()
        expect_eq(consume_offsets(c, "-o", str(offset), "-c", "1", *SHORT_BACKOFF), [b"%d" % offset], "the damaged record's offset")
        seconds = time.monotonic() - began
        expect_eq(c.log_text(1).count("segment was repaired"), repairs + 1, "repairs")
        return {"s": seconds / os.path.getsize(segment) * 1e9}

    def copy_segment() -> dict[str, float]:
        began = time.monotonic()
        with open(segment, "rb") as old, open(c.dir + "/copy", "wb") as new:
            shutil.copyfileobj(old, new)
            new.flush()
            os.fdatasync(new.fileno())
        seconds = time.monotonic() - began
        os.unlink(c.dir + "/copy")
        return {"s": seconds / os.path.getsize(segment) * 1e9}

    with Cluster(brokers=2) as c:
        segment = fill_topic(c, load, [1, 2], mb)
        os.sync()
        got = take_turns(rounds, {"the consumer waits": read_damaged_record, "a copy takes": copy_segment})
    for kind, runs in got.items():
        line(f"batches of {name}: {kind}, s per GB", middle(runs, "s", 1))


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--mb", type=int, default=256, help="of the log, at most one segment")
    parser.add_argument("--only", choices=("reads", "repair"))
    args = parser.parse_args()
    require_tools("kcat")
    for kind, measure in (("reads", measure_reads), ("repair", measure_repair)):
        for name, load in BATCHES.items() if args.only in (None, kind) else ():
            measure(name, load, args.mb, args.rounds)


if __name__ == "__main__":
    main()
