#!/usr/bin/env python3
"""stalls.py - where the slowest hundred writes of a run waited: `make perf-stalls`.

The load is the first of run.py.  `perf record` notes each call with which a broker's shard changes a
file, and where in the kernel that thread stood whenever it left the processor.  A call is put down
to what took most of its time.  Needs perf, and root for its tracepoints.

    tests/perf/stalls.py [--seconds 10] [--beside released | build/of/another/version]
"""
import argparse
import collections
import os
import re
import shutil
import statistics
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import Cluster, Failed
from run import other_version
from weir_bench import Load, parse_summary

CALLS = ("pwritev", "fallocate", "ftruncate", "openat", "fdatasync")
SLOWEST = 100
# The first that the stack of a sleeper matches; it is read from the inside.
PLACES = (("write-back throttling", r"balance_dirty_pages|wbt_wait"),
          ("the journal", r"jbd2|xlog_"),
          ("a map of free blocks to be read", r"block_bitmap|ext4_mb_load_buddy"),
          ("the block map", r"rwsem_down.* (ext4_\w*(map_|get_)block|xfs_ilock)"),
          ("a page or an inode that is being written", r"folio_wait|lock_buffer|wait_on_buffer"),
          ("free memory", r"try_to_free_pages|try_to_compact"))
PREEMPTED, RUNNING = "the processor", "nothing: it ran"
EVENT = re.compile(r"\s*(\d+)\s+(\d+\.\d+):\s+(.*)")


def shard_threads(c):
    for broker in c.brokers.values():
        for tid in os.listdir(f"/proc/{broker['pid']}/task"):
            with open(f"/proc/{broker['pid']}/task/{tid}/comm") as f:
                if not f.read().startswith("io"):
                    yield tid


def perf(*args):
    done = subprocess.run(["perf", *args], capture_output=True, text=True, timeout=600)
    has_summary = done.stdout.startswith("{")    # also after a stall that outlasted the load: all the more to see
    if done.returncode and not has_summary:
        raise Failed(f"perf {args[0]}: {done.stderr.strip()}")
    return done.stdout


def events(text):
    """Thread, milliseconds, what, and the functions of its stack."""
    for one in re.split(r"\n(?![\t\n])", text):
        head, *stack = one.strip("\n").split("\n")
        if m := EVENT.match(head):
            yield m[1], float(m[2]) * 1000, m[3], [frame.split()[-1] for frame in stack if frame.strip()]


def place_of(stack):
    return next((name for name, sign in PLACES if re.search(sign, " ".join(stack))), " < ".join(stack[2:7]))


def calls(text):
    """Of each: its milliseconds, its name, and where most of them went."""
    began, waits, stacks, left = {}, {}, {}, {}
    for tid, ms, what, stack in events(text):
        if "sys_enter_" in what:
            began[tid], waits[tid] = ms, collections.Counter()
        elif tid not in began:
            continue
        elif "context-switches" in what:
            stacks[tid] = stack
        elif "SWITCH OUT" in what:
            left[tid] = ms, PREEMPTED if "preempt" in what else place_of(stacks.get(tid, []))
        elif "SWITCH IN" in what and tid in left:
            since, place = left.pop(tid)
            waits[tid][place] += ms - since
        elif m := re.search(r"sys_exit_(\w+)", what):
            took = ms - began.pop(tid)
            waits[tid][RUNNING] = took - sum(waits[tid].values())
            yield took, m[1], waits[tid].most_common(1)[0][0]


def trace(name, c, seconds):
    data = os.path.join(c.dir, "perf.data")
    c.create("t", partitions=6, min_insync_replicas=2)
    os.sync()
    said = perf("record", "-o", data, "-m", "16M", "-B", "-N", "-t", ",".join(shard_threads(c)), "--switch-events",
                "-g", "--kernel-callchains", "-e", "context-switches/period=1/",
                *(f"-esyscalls:sys_{end}_{call}/max-stack=1/" for call in CALLS for end in ("enter", "exit")),
                "--", *Load(seconds=seconds, warmup=0).build_command(c.bootstrap, "t"))
    said = " ".join(f"{key}={value:.10g}" for key, value in parse_summary(said).items())
    c.weir("topics", "delete", "t", "--yes")
    every = sorted(calls(perf("script", "-i", data, "--show-switch-events", "-F", "tid,time,event,ip,sym")))
    if not every:
        raise Failed("perf saw no write")
    print(f"{name}: {said}; {len(every):,} calls\n"
          f"| call | waited for | of the slowest {SLOWEST} | median, ms | longest, ms |\n|---|---|---|---|---|")
    kinds = collections.defaultdict(list)
    for took, call, place in reversed(every[-SLOWEST:]):
        kinds[call, place].append(took)
    for (call, place), v in kinds.items():
        print(f"| {call} | {place} | {len(v)} | {statistics.median(v):.1f} | {v[0]:.1f} |", flush=True)


def main():
    args = argparse.ArgumentParser()
    args.add_argument("--seconds", type=float, default=10)
    args.add_argument("--beside", help="`released`, or the folder of another version's programs")
    o = args.parse_args()
    if not shutil.which("perf"):
        raise Failed("perf is not installed: apt install linux-perf")
    with Cluster() as c:
        trace("Weir", c, o.seconds)
    if o.beside:
        with other_version(o.beside) as c:
            trace("the other one", c, o.seconds)


if __name__ == "__main__":
    try:
        main()
    except Failed as why:
        sys.exit(f"stalls: {why}")
