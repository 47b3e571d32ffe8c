#!/usr/bin/python3
"""coord_members.py - what groups at rest cost their coordinator.

    tests/perf/coord_members.py [--groups N] [--members N] [--seconds N]

One broker; every member has a connection of its own, as real ones have, and sends a heartbeat every
BEAT_S.  Printed: the broker's CPU and memory before there are groups and while they only beat.
1,000 groups of 10 members shall take less than 5 % of a core and 64 MB."""
import argparse
import os
import resource
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import Cluster, Failed
from lib.msg import APIS, Codec, call
from lib.wire import Reader, read_exactly

BEAT_S, AT_ONCE = 3, 50    # AT_ONCE: groups that are made together
JOIN, SYNC, BEAT = ("JoinGroup", 2), ("SyncGroup", 1), ("Heartbeat", 1)


class Line:
    """A member's connection to the coordinator."""

    def __init__(self, address, group):
        host, port = address.rsplit(":", 1)
        self.s = socket.create_connection((host, int(port)), timeout=60)
        self.s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.group = group

    def ask(self, what, **fields):
        sides, key, flexible = APIS[what[0]]
        body = Codec(what[1], flexible).put(sides["request"], fields)
        frame = struct.pack(">hhih", key, what[1], 0, 1) + b"m" + body
        self.s.sendall(struct.pack(">i", len(frame)) + frame)

    def answer(self, what):
        sides, _, flexible = APIS[what[0]]
        r = Reader(read_exactly(self.s, struct.unpack(">i", read_exactly(self.s, 4))[0]))
        r.take("i")
        out = Codec(what[1], flexible).take(r, sides["response"])
        if out["error_code"]:
            raise Failed(f"{what[0]} of {self.group}: error {out['error_code']}")
        return out


def join(lines):
    for m in lines:
        m.ask(JOIN, group_id=m.group, session_timeout_ms=45000, rebalance_timeout_ms=60000, member_id="",
              protocol_type="consumer", protocols=[{"name": "range", "metadata": b"\0\0\0\0\0\0\0\0\0\0"}])
    for m in lines:
        m.joined = m.answer(JOIN)
        m.beat = {"group_id": m.group, "generation_id": m.joined["generation_id"], "member_id": m.joined["member_id"]}
    for m in lines:
        m.ask(SYNC, **m.beat, assignments=[{"member_id": o["member_id"], "assignment": b"\0" * 20}
                                           for o in m.joined["members"]])
    for m in lines:
        m.answer(SYNC)


def beat(lines, seconds):
    """All of them once in BEAT_S, evenly."""
    end, n = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        due = time.monotonic() + BEAT_S / 100
        some = lines[n % 100::100]
        for m in some:
            m.ask(BEAT, **m.beat)
        for m in some:
            m.answer(BEAT)
        n += 1
        time.sleep(max(0, due - time.monotonic()))


def cpu_s(pid):
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def rss_mb(pid):
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmRSS")) / 1024


def main():
    a = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    a.add_argument("--groups", type=int, default=1000)
    a.add_argument("--members", type=int, default=10)
    a.add_argument("--seconds", type=int, default=30)
    args = a.parse_args()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))    # the broker inherits it
    with Cluster(brokers=1) as c:
        call(c, "FindCoordinator", 4, key_type=0, coordinator_keys=["g0"])
        c.wait_leader("__consumer_offsets", 49)
        pid, before = c.brokers[1]["pid"], rss_mb(c.brokers[1]["pid"])
        lines = []
        for first in range(0, args.groups, AT_ONCE):
            some = [Line(c.brokers[1]["address"], f"g{g}")
                    for g in range(first, min(first + AT_ONCE, args.groups)) for _ in range(args.members)]
            join(some)
            lines += some
        beat(lines, 9 * BEAT_S)     # connections have found their threads
        began, used = time.monotonic(), cpu_s(pid)
        beat(lines, args.seconds)
        took = time.monotonic() - began
        print(f"{args.groups} groups of {args.members}: {100 * (cpu_s(pid) - used) / took:.1f} % of a core for "
              f"{len(lines) / BEAT_S:.0f} heartbeats/s; memory {before:.1f} MB before, {rss_mb(pid):.1f} MB now")


main()
