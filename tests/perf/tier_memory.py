#!/usr/bin/env python3
"""tier_memory.py [SEGMENTS...] - what remote segments add to the peak memory of a real broker.

The broker receives the snapshot twice, so the peak includes two images and the transfer."""
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from lib.cluster import BUILD, expect
from lib.tier import Tiered, write_records

BYTES_PER_SEGMENT_MAX = 200
RECORDS_PER_SEGMENT = 250000    # as in fill_remote_log.c


def read_memory(c, field):
    status = pathlib.Path(f"/proc/{c.nodes[1]['pid']}/status").read_text()
    return int(re.search(rf"{field}:\s+(\d+)", status)[1]) * 1024


def fill(c, n):
    c.kill(101)
    directory = min(pathlib.Path(c.nodes[101]["dir"]).rglob("meta.properties"), key=lambda path: len(path.parts)).parent
    costs = subprocess.check_output([f"{BUILD}/tests/perf/fill_remote_log", directory, str(n)], text=True)
    c.restart(101)
    c.wait_uploaded("t", (n - 1) * RECORDS_PER_SEGMENT)
    return costs.strip()


def measure(n):
    with Tiered(1) as c:
        c.create_tiered("t", retention_ms=-1)
        write_records(c, "t", [0])
        c.wait_uploaded("t", 1)
        before = read_memory(c, "VmRSS")
        costs = fill(c, n - 1)
        fill(c, n)
        added = read_memory(c, "VmHWM") - before
    print(f"{n:,} segments: {added / 1e6:.1f} MB at the peak, {added // n} bytes each; {costs}", flush=True)
    expect(added <= n * BYTES_PER_SEGMENT_MAX, f"more than {BYTES_PER_SEGMENT_MAX} bytes per segment")


for count in sys.argv[1:] or (100_000, 1_000_000):
    measure(int(count))
