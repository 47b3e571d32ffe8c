#!/usr/bin/env python3
"""coord_members.py - what groups at rest cost their coordinator.

    tests/perf/coord_members.py [--groups N] [--members N] [--seconds N] [--only classic|floor|consumer]

One broker; every member has a connection of its own, as real ones have.  With the classic protocol it sends a
heartbeat every BEAT_S, which is the clients' default; with the consumer protocol as often as the broker asks.
Printed: the broker's CPU and memory while they only beat, and the floor: the CPU of a process that gives the classic
heartbeats a fixed answer (floor_answers.c).
1,000 groups of 10 members shall take less than 5 % of a core and 64 MB."""
import argparse
import os
import resource
import select
import socket
import struct
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import BUILD, Cluster, Failed
from lib.msg import APIS, Codec, call
from lib.wire import Reader, read_exactly

BEAT_S, AT_ONCE = 3, 50    # AT_ONCE: groups that are made together
JOIN, SYNC, BEAT = ("JoinGroup", 2), ("SyncGroup", 1), ("Heartbeat", 1)
NEXT = ("ConsumerGroupHeartbeat", 1)


class Line:
    """A member's connection to the coordinator."""

    def __init__(self, address, group):
        host, port = address.rsplit(":", 1)
        self.s = socket.create_connection((host, int(port)), timeout=60)
        self.s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.group, self.due = group, 0

    def ask(self, what, **fields):
        sides, key, flexible = APIS[what[0]]
        codec = Codec(what[1], flexible)
        frame = struct.pack(">hhih", key, what[1], 0, 1) + b"m" + b"\0" * codec.compact + codec.put(sides["request"], fields)
        self.s.sendall(struct.pack(">i", len(frame)) + frame)
        self.sent = time.monotonic()

    def answer(self, what):
        sides, _, flexible = APIS[what[0]]
        r = Reader(read_exactly(self.s, struct.unpack(">i", read_exactly(self.s, 4))[0]))
        codec = Codec(what[1], flexible)
        r.take("i")
        if codec.compact:
            r.skip()
        out = codec.take(r, sides["response"])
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
    """All of them once in BEAT_S, evenly.  How many."""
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
    return n * len(lines) // 100


def join_next(lines):
    """Every member will have one partition."""
    for n, m in enumerate(lines):
        m.beat = {"group_id": m.group, "member_id": f"member-{n}", "member_epoch": 0}
        m.ask(NEXT, **m.beat, rebalance_timeout_ms=60000, subscribed_topic_names=["t"], topic_partitions=[])


def beat_next(lines, seconds):
    """As clients do: the next one an interval after the last has left, and at once when there is news.  How many."""
    end, n, at = time.monotonic() + seconds, 0, {m.s.fileno(): m for m in lines}
    with select.epoll() as answers:
        for fd in at:
            answers.register(fd, select.EPOLLIN)
        while time.monotonic() < end:
            time.sleep(BEAT_S / 100)
            for fd, _ in answers.poll(0, len(at)):
                m = at[fd]
                got = m.answer(NEXT)
                m.beat["member_epoch"], m.owns = got["member_epoch"], (got["assignment"] or {}).get("topic_partitions")
                m.due = 1 if m.owns is not None else m.sent + got["heartbeat_interval_ms"] / 1000
            now = time.monotonic()
            for m in [m for m in lines if 0 < m.due <= now]:
                m.ask(NEXT, **m.beat, topic_partitions=m.owns)
                m.due, n = 0, n + 1
    return n


def cpu_s(pid):
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def rss_mb(pid):
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmRSS")) / 1024


def cost(pid, beats, lines, seconds):
    began, used = time.monotonic(), cpu_s(pid)
    n = beats(lines, seconds)
    took, used = time.monotonic() - began, cpu_s(pid) - used
    for m in lines:
        m.s.close()
    return f"{100 * used / took:.1f} % of a core for {n / took:.0f} heartbeats/s"


def of_weir(protocol, joins, beats, args):
    with Cluster(brokers=1) as c:
        c.create("t", partitions=args.members, rf=1)
        call(c, "FindCoordinator", 4, key_type=0, coordinator_keys=["g0"])
        c.wait_leader("__consumer_offsets", 49)
        pid, lines = c.brokers[1]["pid"], []
        for first in range(0, args.groups, AT_ONCE):
            some = [Line(c.brokers[1]["address"], f"g{g}")
                    for g in range(first, min(first + AT_ONCE, args.groups)) for _ in range(args.members)]
            joins(some)
            lines += some
        beats(lines, 9 * (BEAT_S if beats is beat else 5))     # connections have found their threads
        memory = rss_mb(pid)
        print(f"{args.groups} groups of {args.members}, {protocol}: {cost(pid, beats, lines, args.seconds)}; {memory:.0f} MB")


def of_floor(args):
    with subprocess.Popen([os.path.join(BUILD, "tests/perf/floor_answers")], stdout=subprocess.PIPE, text=True) as floor:
        try:
            address = floor.stdout.readline().strip()
            lines = [Line(address, "g") for _ in range(args.groups * args.members)]
            for m in lines:
                m.beat = {"group_id": m.group, "generation_id": 1, "member_id": "m" * 24}
            beat(lines, BEAT_S)
            print(f"the floor: {cost(floor.pid, beat, lines, args.seconds)}")
        finally:
            floor.kill()


PARTS = {"classic": lambda args: of_weir("classic", join, beat, args), "floor": of_floor,
         "consumer": lambda args: of_weir("consumer", join_next, beat_next, args)}


def main():
    a = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    a.add_argument("--groups", type=int, default=1000)
    a.add_argument("--members", type=int, default=10)
    a.add_argument("--seconds", type=int, default=30)
    a.add_argument("--only", choices=PARTS)
    args = a.parse_args()
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))    # the broker inherits it
    for part in [args.only] if args.only else PARTS:
        PARTS[part](args)


main()
