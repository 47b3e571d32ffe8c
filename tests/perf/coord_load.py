#!/usr/bin/env python3
"""coord_load.py - how long a coordinator takes to read its groups back.

    tests/perf/coord_load.py [--offsets N]... [--times N]

One broker, one partition of __consumer_offsets: all that is committed loads at once.  Each group has
PARTITIONS offsets.  The broker is killed and started again, and says itself how long it read
(`coordinator ready ... took_us=`).  Printed: the shortest and the longest of --times, and what a
record of the log costs.  100,000 offsets shall load in less than 100 ms, a million in less than a
second."""
import argparse
import os
import re
import socket
import struct
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import Cluster, Failed, wait_for
from lib.msg import call
from lib.wire import read_exactly

PARTITIONS = 100
COMMIT, VERSION, IN_FLIGHT = 8, 7, 50
READY = re.compile(r"coordinator ready.* groups=(\d+) records=(\d+) took_us=(\d+)")


def text(s):
    return struct.pack(">h", len(s)) + s.encode()


def commit(group):
    """OffsetCommit of who is no member: record i of partition i."""
    rows = b"".join(struct.pack(">iqih", i, i, -1, -1) for i in range(PARTITIONS))
    body = text(group) + struct.pack(">i", -1) + text("") + struct.pack(">hi", -1, 1) + text("t") + \
        struct.pack(">i", PARTITIONS) + rows
    ask = struct.pack(">hhih", COMMIT, VERSION, 0, -1) + body
    return struct.pack(">i", len(ask)) + ask


def answer(s):
    reply = read_exactly(s, struct.unpack(">i", read_exactly(s, 4))[0])
    rows = reply[-6 * PARTITIONS:]
    if any(rows[4::6]) or any(rows[5::6]):
        raise Failed("a commit was refused")


def fill(c, n_groups):
    host, port = c.brokers[1]["address"].rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=60) as s:
        for i in range(n_groups):
            s.sendall(commit(f"g{i}"))
            if i >= IN_FLIGHT:
                answer(s)
        for _ in range(min(n_groups, IN_FLIGHT)):
            answer(s)


def cpu_s(pid):
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def load(c):
    """Microseconds, records, groups, and the CPU time of the broker since it began."""
    before = len(READY.findall(c.log_text(1)))
    c.kill(1)
    c.restart(1)
    wait_for(lambda: len(READY.findall(c.log_text(1))) > before, 60, "the coordinator to have read its log")
    groups, records, took = map(int, READY.findall(c.log_text(1))[-1])
    return took, records, groups, cpu_s(c.brokers[1]["pid"])


def measure(n_offsets, times):
    with Cluster(brokers=1, conf={"offsets.topic.num.partitions": 1}) as c:
        c.create("t", partitions=PARTITIONS, rf=1)
        call(c, "FindCoordinator", 4, key_type=0, coordinator_keys=["g0"])
        c.wait_leader("__consumer_offsets")
        fill(c, n_offsets // PARTITIONS)
        runs = [load(c) for _ in range(times)]
        if any(groups != n_offsets // PARTITIONS for _, _, groups, _ in runs):
            raise Failed(f"groups that were read back: {[g for _, _, g, _ in runs]}")
        took, records, _, _ = min(runs)
        print(f"{n_offsets:>9} offsets in {n_offsets // PARTITIONS} groups: {took / 1000:.1f} to "
              f"{max(runs)[0] / 1000:.1f} ms; {records} records, {1000 * took / records:.0f} ns each; CPU of the whole start "
              f"{min(r[3] for r in runs) * 1000:.0f} ms", flush=True)


def main():
    a = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    a.add_argument("--offsets", type=int, action="append")
    a.add_argument("--times", type=int, default=5)
    args = a.parse_args()
    for n in args.offsets or [100000, 1000000]:
        measure(n, args.times)


if __name__ == "__main__":
    main()
