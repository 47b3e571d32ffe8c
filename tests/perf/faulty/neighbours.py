"""The story neighbours: a quiet topic beside a writer, a cold reader, and the floors of both."""
import collections
import contextlib
import functools
import glob
import os
import re
import subprocess
import time
from dataclasses import dataclass, replace
from pathlib import Path

from faulty.loads import run_bench, start_bench, use_cpu
from faulty.machine import inject_fault, repeat_in_background
from lib import live
from lib.cluster import expect
from machine_cpu import read_busy_cpu_s
from method import WEIR, format_number
from peers import NODES
from weir_bench import Load

QUIET = Load(mode="latency", connections=3, record_size=100, batch_size=200, rate=200, warmup=0.5)
CAPACITY_BYTES = 1_000_000_000
COLD_DELAY = "delay 2"    # without it the device is as fast as memory
SAMPLE_EVERY_S = 0.004
RATIO_TARGET, WAIT_TARGET_PERCENT = 4, 0.1


@functools.cache
def load_call_names():
    macros = subprocess.check_output(["gcc", "-E", "-dM", "-include", "sys/syscall.h", "-xc", os.devnull], text=True)
    return {number: name for name, number in re.findall(r"__NR\w*?_(\w+) (\d+)", macros)} | {"-1": "a page fault"}


def list_shards(cluster):
    """The folders in /proc of the brokers' event loops."""
    pids = [cluster.pids()[node] for node in NODES] if cluster.name == WEIR else []
    return [f"/proc/{pid}/task/{tid}" for pid in pids
            for tid, name, *_ in map(str.split, filter(None, live.of_threads(pid, "stat")))
            if int(tid) == pid or name.startswith("(actor-")]


@contextlib.contextmanager
def sample_shards(cluster):
    """Counts the samples in state D by system call and kernel function, and all others under None."""
    samples, names = collections.Counter(), load_call_names()

    def find_wait(task, stat):
        if b") D " not in os.pread(stat.fileno(), 64, 0):
            return None
        call, place = Path(task, "syscall").read_text().split()[0], Path(task, "wchan").read_text()
        return f"{names[call]} in {place}" if call in names and place != "0" else "too short to name"
    with contextlib.ExitStack() as opened:
        stats = {task: opened.enter_context(open(f"{task}/stat", "rb")) for task in list_shards(cluster)}
        with repeat_in_background(lambda: samples.update(map(find_wait, stats, stats.values())), SAMPLE_EVERY_S):
            yield samples


def count_disk_reads(cluster):
    return sum(int(re.search(r"read_bytes: (\d+)", Path(f"/proc/{cluster.pids()[node]}/io").read_text())[1]) for node in NODES)


def flush_segments(cluster, evicts=False):
    for disk in cluster.disks.values():
        for path in glob.glob(f"{disk.path}/data/busy-*/0*"):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as f:
                os.fdatasync(f)
                if evicts:
                    os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure_capacity(cluster, seconds):
    """Bytes per second until all are on the disks: a short burst alone would measure the page cache."""
    start = time.monotonic()
    written = run_bench(cluster, "busy", Load(seconds=seconds, warmup=0), f"--max-bytes={CAPACITY_BYTES}")["total_bytes"]
    flush_segments(cluster)
    return written / (time.monotonic() - start)


@dataclass
class Phase:
    p99_ms: float
    cores: float    # busy, in the whole machine
    samples: collections.Counter


def measure_quiet_topic(cluster, seconds):
    with sample_shards(cluster) as samples:
        start, cpu_s = time.monotonic(), read_busy_cpu_s()
        figures = run_bench(cluster, "quiet", replace(QUIET, seconds=seconds))
    expect("p99_us" in figures, "no record of the quiet topic arrived")
    return Phase(figures["p99_us"] / 1000, (read_busy_cpu_s() - cpu_s) / (time.monotonic() - start), samples)


def measure_beside(cluster, load, seconds):
    """The quiet topic's phase, and the neighbour's figures."""
    with start_bench(cluster, "busy", replace(load, seconds=seconds, warmup=QUIET.warmup)) as wait_for_figures:
        return measure_quiet_topic(cluster, seconds), wait_for_figures()


def measure_beside_bare_io(cluster, action, bytes_per_s, seconds):
    """A floor: other processes do the neighbour's I/O on each disk, and the brokers serve only the quiet topic."""
    program = Path(__file__).with_name("bare_io.py")
    with contextlib.ExitStack() as running:
        children = [running.enter_context(subprocess.Popen([program, action, f"{disk.path}/bare", str(bytes_per_s),
                                                            str(seconds + QUIET.warmup)])) for disk in cluster.disks.values()]
        phase = measure_quiet_topic(cluster, seconds)
    expect(not any(child.returncode for child in children), f"bare_io.py {action} has failed")
    return phase


def delay_disks(cluster):
    return inject_fault(COLD_DELAY, *(disk for disk in cluster.disks.values() if disk.owner))


def report_io_floors(report, cluster, rest, bytes_per_s, seconds):
    """Each replica is written, but only the leader is read."""
    floor = measure_beside_bare_io(cluster, "write", bytes_per_s, seconds)
    report.add_row("writer: quiet p99 beside the same I/O of bare processes, ms", format_phase(floor, rest))
    with delay_disks(cluster):
        floor = measure_beside_bare_io(cluster, "read", bytes_per_s / len(NODES), seconds)
    report.add_row("cold reader: quiet p99 beside the same I/O of bare processes, ms", format_phase(floor, rest))
    for disk in cluster.disks.values():
        os.unlink(f"{disk.path}/bare")


def format_phase(phase, rest):
    return f"{format_number(phase.p99_ms)} ({phase.p99_ms / rest.p99_ms:.1f}x; {phase.cores:.1f} cores busy)"


def report_phase(report, cluster, label, phase, rest, seconds):
    report.add_row(f"{label}: quiet p99, ms", format_phase(phase, rest), f"at most {RATIO_TARGET}x",
                   phase.p99_ms <= RATIO_TARGET * rest.p99_ms)
    if cluster.name != WEIR:
        return
    total = phase.samples.total()
    percent = 100 * (total - phase.samples[None]) / total
    places = [f"{n} {place}" for place, n in phase.samples.most_common(6) if place]
    report.add_row(f"{label}: shards in state D, % of samples", "; ".join([f"{percent:.2f} of {total:,}", *places]),
                   f"under {WAIT_TARGET_PERCENT}", percent < WAIT_TARGET_PERCENT)
    with use_cpu(max(0, phase.cores - rest.cores)):
        floor = measure_quiet_topic(cluster, seconds)
    report.add_row(f"{label}: quiet p99 beside as much pure CPU load, ms", format_phase(floor, rest))


def run_story(report, cluster, seconds):
    cluster.create_topic("quiet", 3)
    cluster.create_topic("busy", 6)
    warmup_s = 0.5 if cluster.name == WEIR else min(seconds, 5)
    with start_bench(cluster, "busy", Load(seconds=warmup_s, warmup=0, rate=10_000)) as wait_for_figures:
        run_bench(cluster, "quiet", replace(QUIET, seconds=warmup_s, rate=1000, warmup=0))
        wait_for_figures()
    capacity = measure_capacity(cluster, seconds)
    rate = max(1, int(capacity / 2 / Load.record_size))
    rest = measure_quiet_topic(cluster, seconds)
    report.add_row("at rest: quiet p99, ms", format_phase(rest, rest))

    phase, writer = measure_beside(cluster, Load(rate=rate), seconds)
    flush_segments(cluster, evicts=True)
    report.add_row("writer: capacity; its rate, MB/s; its errors", f"{capacity / 1e6:.0f}; {writer['mb_s']:.0f}; {writer['errors']}")
    report_phase(report, cluster, "writer", phase, rest, seconds)

    # At the writer's rate it never reaches the end of the logs, and so reads nothing twice.
    before = count_disk_reads(cluster)
    with delay_disks(cluster):
        phase, reader = measure_beside(cluster, Load(mode="consume", batch_size=1 << 20, rate=rate), seconds)
    cold = count_disk_reads(cluster) - before
    report.add_row("cold reader: fetched; read from the disks, MB", f"{reader['total_bytes'] / 1e6:.0f}; {cold / 1e6:.0f}",
                   "mostly cold", cold > reader["total_bytes"] / 2 > 0)
    report_phase(report, cluster, "cold reader", phase, rest, seconds)
    if cluster.name == WEIR:
        report_io_floors(report, cluster, rest, rate * Load.record_size, seconds)
