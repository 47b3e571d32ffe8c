#!/usr/bin/env python3
"""tier.py - tiered storage on MinIO, with 30 ms added to each request: each figure beside its floor and its target.

    transfer   a replay's rate; produce latency and the broker's memory during uploads and a replay
    replica    the time until a new replica is in sync
    memory     memory per remote segment

The partition has segments of a fortieth of --replica-mb, and keeps one or two of them locally.
"""
import argparse
import contextlib
import http.client
import math
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
import method
import weir_bench
from balance import measure_during, poll_until
from delay_proxy import run_proxy
from lib.cluster import NEVER_FENCED, expect, expect_eq
from lib.s3 import BUCKET, Minio, make_headers
from lib.tier import LATEST_TIERED, Tiered, get_offset
from lib.wire import reassign, reassignments
from peers import BENCH, PROMPT_DELETION, parse_figures

DELAY_S, RECORD_BYTES = 0.03, 100_000
DOWNLOADS, RANGE_BYTES = 10, 4 << 20    # a broker's defaults
STARTED_BYTES = 20 * 10**6    # more than LOAD writes while a consumer connects
LOAD = weir_bench.Load(rate=5000, batch_size=4500, seconds=3600)


class Testbed(contextlib.ExitStack):
    """A store and three brokers.  Broker 1 has the topic "history", which is not tiered yet."""

    def start(self, mb, options):
        self.records, self.segment_bytes = mb * 10**6 // RECORD_BYTES, options.replica_mb * 10**6 // 40
        self.s3 = self.enter_context(Minio())
        self.proxy = self.enter_context(run_proxy(self.s3.port, DELAY_S, options.link_mb_s))
        store = self.s3.make_options() | {"remote.storage.s3.endpoint": f"http://{self.proxy}"}
        conf = {**PROMPT_DELETION, "remote.log.manager.task.interval.ms": 1000}
        self.c = self.enter_context(Tiered(3, conf, store, controller_conf=NEVER_FENCED))
        self.c.create("history", [[1]], segment_bytes=self.segment_bytes, balancer_pinned="true")
        self.run_client("produce", "-s", RECORD_BYTES)

    def run_client(self, mode, *more):
        command = [BENCH, mode, "-b", self.c.bootstrap, "-t", "history", "-p", 1, "-n", self.records, *more]
        figures = parse_figures(subprocess.check_output(list(map(str, command)), text=True))
        expect_eq(figures["records"], self.records, f"records to {mode}")
        return figures

    def replay_history(self):
        return self.run_client("consume")["mb_s"]

    def upload_history(self):
        self.c.weir("configs", "set", "topics/history", "remote.storage.enable=true", "remote.copy.interval.ms=1000")
        poll_until(lambda: get_offset(self.c, "history", LATEST_TIERED) == self.records - 1, "the uploads")

    def limit_local_bytes(self, limit):
        self.c.weir("configs", "set", "topics/history", f"local.retention.bytes={limit}")
        self.c.wait_only_remote("history", self.records - (limit + self.segment_bytes) // RECORD_BYTES - 1)

    def download_ranges(self, ranges, is_cached):
        buffer, total = memoryview(bytearray(1 << 18)), 0
        with contextlib.closing(http.client.HTTPConnection(self.proxy, timeout=60)) as connection:
            for target, at in ranges:
                connection.request("GET", target, headers={**make_headers("GET", self.proxy, target),
                                                           "range": f"bytes={at}-{at + RANGE_BYTES - 1}"})
                response = connection.getresponse()
                with tempfile.TemporaryFile(dir=self.c.nodes[1]["dir"]) if is_cached else contextlib.nullcontext() as file:
                    while n := response.readinto(buffer):
                        total += file.write(buffer[:n]) if file else n
        return total

    def download_history(self, is_cached=False):
        """The rate of plain parallel downloads, in MB/s."""
        sizes = {key: size for key, size in self.s3.list_objects().items() if key.endswith(".log")}
        ranges = iter([(f"/{BUCKET}/{key}", at) for key, size in sizes.items() for at in range(0, size, RANGE_BYTES)])
        start = time.monotonic()
        with ThreadPoolExecutor(DOWNLOADS) as pool:
            total = sum(pool.map(self.download_ranges, [ranges] * DOWNLOADS, [is_cached] * DOWNLOADS))
        expect_eq(total, sum(sizes.values()), "downloaded bytes")
        return total / 1e6 / (time.monotonic() - start)

    def upload_files(self):
        """Plain uploads of the local segments, one at a time."""
        paths = sorted(Path(self.c.nodes[1]["dir"]).glob("*/history-0/*.log"))
        expect(paths, "broker 1 has no segments")
        with contextlib.closing(http.client.HTTPConnection(self.proxy, timeout=60, blocksize=1 << 18)) as connection:
            for path in paths:
                target = f"/{BUCKET}/plain/{path.stem}"
                with path.open("rb") as file:
                    connection.request("PUT", target, file, {**make_headers("PUT", self.proxy, target),
                                                             "content-length": path.stat().st_size})
                response = connection.getresponse()
                expect_eq((response.status, response.read()), (200, b""), "the response to an upload")

    def read_sent_bytes(self):
        return int(re.search(r"wchar: (\d+)", Path(f"/proc/{self.c.nodes[1]['pid']}/io").read_text())[1])

    def download_beside_replay(self, is_cached=False):
        """The work that any replay needs.  The records must still be local."""
        start = self.read_sent_bytes()
        with ThreadPoolExecutor(1) as pool:
            replay = pool.submit(self.replay_history)
            poll_until(lambda: self.read_sent_bytes() > start + STARTED_BYTES, "the replay's start")
            return min(self.download_history(is_cached), replay.result())

    def measure_p99_ms(self, action):
        return measure_during(self.c, LOAD, action)["p99_us"] / 1000

    def read_memory_mb(self, field):
        status = Path(f"/proc/{self.c.nodes[1]['pid']}/status").read_text()
        return int(re.search(rf"{field}:\s+(\d+)", status)[1]) * 1024 / 1e6

    def time_new_replica(self):
        def move_to(brokers):
            expect_eq(reassign(self.c, "history", {0: brokers}), {}, "refusals")
            poll_until(lambda: not reassignments(self.c), "the reassignment")
        os.sync()
        start = time.monotonic()
        move_to([1, 2])
        seconds = time.monotonic() - start
        move_to([1])
        poll_until(lambda: not any(Path(self.c.nodes[2]["dir"]).glob("*/history-0*")), "the replica's removal")
        return seconds


def print_row(label, values, floor_label, floors, target, is_met):
    value, floor = statistics.median(values), statistics.median(floors)
    print(f"| {label} | {method.format_spread(values)} | {floor_label}: {method.format_spread(floors)} | {value / floor:.2f}x "
          f"| {target} | {'met' if is_met(value, floor) else 'MISSED'} |", flush=True)


def run_transfer_round(options):
    with Testbed() as t:
        t.start(options.mb, options)
        t.c.restart(1)    # the buffers of the fill would hide the growth of its memory
        t.c.wait_leader("history")
        t.c.create("live", [[1, 2, 3], [2, 3, 1], [3, 1, 2]], balancer_pinned="true")
        figures = {"local_mb_s": t.replay_history(), "rest_ms": t.measure_p99_ms(lambda: time.sleep(options.rest)),
                   "local_replay_ms": t.measure_p99_ms(t.replay_history), "before_mb": t.read_memory_mb("VmRSS"),
                   "plain_upload_ms": t.measure_p99_ms(t.upload_files), "upload_ms": t.measure_p99_ms(t.upload_history),
                   "both_ms": t.measure_p99_ms(t.download_beside_replay), "both_mb_s": t.download_beside_replay(),
                   "cached_mb_s": t.download_beside_replay(is_cached=True)}
        t.limit_local_bytes(0)
        figures |= {"replay_ms": t.measure_p99_ms(t.replay_history), "download_ms": t.measure_p99_ms(t.download_history),
                    "peak_mb": t.read_memory_mb("VmHWM")}
        t.c.restart(1)    # empties its cache
        t.c.wait_leader("history")
        os.sync()
        return figures | {"download_mb_s": t.download_history(), "replay_mb_s": t.replay_history()}


def measure_transfer(options):
    result = method.run_rounds({method.WEIR: lambda: run_transfer_round(options)}, "", method.Plan(options.rounds, 0))
    rounds = result.rounds[method.WEIR]
    got = {key: [figures[key] for figures in rounds] for key in rounds[0]}
    print_row("replay, MB/s", got["replay_mb_s"], f"{DOWNLOADS} parallel downloads", got["download_mb_s"], "at least 0.8x",
              lambda value, floor: value >= 0.8 * floor)
    for phase, key in (("uploads", "upload_ms"), ("a replay", "replay_ms")):
        print_row(f"produce p99 during {phase}, ms", got[key], "at rest", got["rest_ms"], "at most 2x",
                  lambda value, floor: value <= 2 * floor)
    # The store and the consumer compete with the brokers for this machine's cores.
    for label, key in (("replay without tiering, MB/s", "local_mb_s"), ("produce p99 during that, ms", "local_replay_ms"),
                       ("produce p99 during plain downloads, ms", "download_ms"),
                       ("both at once, the slower one, MB/s", "both_mb_s"), ("produce p99 during both, ms", "both_ms"),
                       ("both, with each download written to a file, MB/s", "cached_mb_s"),
                       ("produce p99 during plain uploads, ms", "plain_upload_ms")):
        print(f"| {label} | {method.format_spread(got[key])} | | | | for comparison |")
    print_row("the broker's peak memory, MB", got["peak_mb"], "before tiering", got["before_mb"], "at most 64 more",
              lambda value, floor: value <= floor + 64)


def measure_replica(options):
    with Testbed() as t:
        t.start(options.replica_mb, options)
        whole = [t.time_new_replica() for _ in range(options.rounds)]
        t.upload_history()
        t.limit_local_bytes(t.segment_bytes)
        tail = [t.time_new_replica() for _ in range(options.rounds)]
        local_mb = len(t.c.log_bytes(1, "history")) // 10**6
    print_row(f"new replica of {options.replica_mb} MB, {local_mb} MB local, s", tail, "without tiering", whole,
              "at most 0.1x", lambda value, floor: value <= floor / 10)


def measure_memory(options):
    print("\nThe target is at most 200 bytes per remote segment.", flush=True)
    subprocess.run([Path(__file__).with_name("tier_memory.py"), *["100000"] * options.smoke], check=True)


def main():
    parts = {"transfer": measure_transfer, "replica": measure_replica, "memory": measure_memory}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mb", type=int, default=1500, help="size of the partition that is replayed")
    parser.add_argument("--replica-mb", type=int, default=5000, help="size of the partition that gets a new replica")
    parser.add_argument("--link-mb-s", type=float, default=math.inf, help="bandwidth to the store (default: no limit)")
    parser.add_argument("--rest", type=float, default=4, help="seconds of the phase at rest")
    parser.add_argument("--smoke", action="store_true", help="one small round; its figures mean nothing")
    options = parser.parse_args()
    if options.smoke:
        options.rounds, options.mb, options.replica_mb, options.rest = 1, 150, 160, 1
    print("| measure | Weir | floor | ratio | target | result |\n|---|---|---|---|---|---|", flush=True)
    for part in options.only:
        parts[part](options)


if __name__ == "__main__":
    main()
