#!/usr/bin/env python3
"""cpu.py - where the brokers' CPU time goes under `weir bench produce`: `make perf-cpu`.

Samples the three brokers with perf, and attributes each sample to its system call or to user space. Needs perf and root.
"""
import collections
import itertools
import re
import shutil
import sys
from dataclasses import replace
from typing import Any

from run import Cluster, Failed
from stalls import perf
from weir_bench import Load, parse_summary

BATCH_OVERHEAD = 76    # bytes, with one record
USER, REST = "user space", "other kernel"
CALLS = {"file writes": "pwritev", "write-back, eviction": "sync_file_range|fadvise64", "sending": "send", "receiving": "recv|readv"}


def classify_sample(stack: str) -> str:
    if "[kernel" not in stack:
        return USER
    return next((name for name, calls in CALLS.items() if re.search(f"(_sys|vfs)_({calls})", stack)), REST)


def profile_load(c: Any, load: Load) -> list[str]:
    """The rate, the share of each class of samples, and the costliest function in user space."""
    data, pids = f"{c.dir}/perf.data", ",".join(str(b["pid"]) for b in c.brokers.values())
    c.create("t", partitions=6, min_insync_replicas=2)
    replace(load, seconds=1).run(c.bootstrap, "t")
    got = parse_summary(perf("record", "-qg", "-F", "2000", "-o", data, "-p", pids, "--", *load.build_command(c.bootstrap, "t")))
    stacks = perf("script", "-i", data, "-F", "ip,sym,dso").strip().split("\n\n")
    classes = collections.Counter(map(classify_sample, stacks))
    functions = collections.Counter(stack.split()[1] for stack in stacks if stack.strip() and classify_sample(stack) == USER)
    top, n_top = functions.most_common(1)[0]
    return [f"{got['records_s']:,.0f}", *(f"{100 * classes[name] / len(stacks):.0f}" for name in (*CALLS, REST, USER)),
            f"{top} {100 * n_top / len(stacks):.0f}"]


def main() -> None:
    if not shutil.which("perf"):
        sys.exit("cpu: perf is not installed: apt install linux-perf")
    print("| record | batch | connections | records/s |", " | ".join((*CALLS, REST, USER)), "| its top function |")
    for is_batched, size, connections in itertools.product((False, True), (100, 1024), (1, 1000)):
        load = Load(connections=connections, partitions=min(connections, 6), record_size=size, seconds=2, warmup=0,
                    batch_size=65536 if is_batched else size + BATCH_OVERHEAD)
        with Cluster() as c:
            cells = [f"{size:,} B", "64 KiB" if is_batched else "1 record", f"{connections:,}", *profile_load(c, load)]
        print("|", " | ".join(cells), "|", flush=True)


if __name__ == "__main__":
    try:
        main()
    except Failed as why:
        sys.exit(f"cpu: {why}")
