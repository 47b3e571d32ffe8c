#!/usr/bin/env python3
"""txn_load.py - what transactional ids that are idle cost their coordinator: memory, and time to read them back.

    tests/perf/txn_load.py [--ids N]... [--times N]

One broker, one partition of __transaction_state.  Each id was used once and has no transaction.  The broker is killed
and started again, and says itself how long it read (`coordinator ready ... took_us=`); its memory is what it has more
than a broker without any id.  100,000 ids shall load in less than 200 ms, a million take at most 200 MB."""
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

INIT, VERSION, IN_FLIGHT, TIMEOUT_MS = 22, 1, 50, 60000
READY = re.compile(r"coordinator ready.*__transaction_state.* records=(\d+) took_us=(\d+)")


def question(name):
    body = struct.pack(">h", len(name)) + name.encode() + struct.pack(">i", TIMEOUT_MS)
    ask = struct.pack(">hhih", INIT, VERSION, 0, -1) + body
    return struct.pack(">i", len(ask)) + ask


def answer(s):
    reply = read_exactly(s, struct.unpack(">i", read_exactly(s, 4))[0])
    if struct.unpack_from(">h", reply, 8)[0]:
        raise Failed(f"InitProducerId was refused: {reply}")


def fill(c, n):
    host, port = c.brokers[1]["address"].rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=60) as s:
        for i in range(n):
            s.sendall(question(f"service-{i:08d}"))
            if i >= IN_FLIGHT:
                answer(s)
        for _ in range(min(n, IN_FLIGHT)):
            answer(s)


def rss_mb(c):
    with open(f"/proc/{c.brokers[1]['pid']}/status") as f:
        return next(int(x.split()[1]) for x in f if x.startswith("VmRSS")) / 1024


def load(c):
    """Records, microseconds, and the broker's memory afterwards."""
    before = len(READY.findall(c.log_text(1)))
    c.kill(1)
    c.restart(1)
    wait_for(lambda: len(READY.findall(c.log_text(1))) > before, 60, "the coordinator to have read its log")
    records, took = map(int, READY.findall(c.log_text(1))[-1])
    return took, records, rss_mb(c)


def measure(n, times):
    with Cluster(brokers=1, conf={"transaction.state.log.num.partitions": 1}) as c:
        call(c, "FindCoordinator", 4, key_type=1, coordinator_keys=["x"])
        c.wait_leader("__transaction_state")
        fill(c, 1)    # a coordinator that reads nothing says nothing
        empty = min(load(c)[2] for _ in range(2))
        fill(c, n)
        runs = [load(c) for _ in range(times)]
        print(f"{n:>9} ids: {min(runs)[0] / 1000:.1f} to {max(runs)[0] / 1000:.1f} ms, {min(runs)[1]} records; "
              f"{min(r[2] for r in runs) - empty:.0f} MB", flush=True)


def main():
    a = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    a.add_argument("--ids", type=int, action="append")
    a.add_argument("--times", type=int, default=5)
    args = a.parse_args()
    for n in args.ids or [100000, 1000000]:
        measure(n, args.times)


main()
