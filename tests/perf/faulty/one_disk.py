"""The stories hung and slow: the disk of one leader is sick."""
import time

from faulty.clusters import list_partitions
from faulty.machine import FROZEN, SLOW, STALLED, inject_fault
from faulty.producers import is_blocked, run_producers
from lib.cluster import expect, wait_for
from method import format_number
from peers import NODES

KINDS = ("default", "durable")
GAP_TARGET_S, RECOVERY_TARGET_S = 5, 15
FAULT_MIN_S = 8    # a fault lasts longer only while producers suffer from it
WINDOW_S, STEP_S = 4, 0.5
REJOIN_MAX_S = 120


def find_p99(latencies, start, seconds):
    window = sorted(latency for at, latency in latencies if start <= at < start + seconds)
    return window[len(window) * 99 // 100] if window else float("inf")


def find_recovery(latencies, limit, start, end, window_s):
    """The seconds from `start` to the first window before `end` whose p99 is within the limit, or None."""
    offsets = (i * STEP_S for i in range(int((end - start - window_s) // STEP_S) + 1))
    return next((s for s in offsets if find_p99(latencies, start + s, window_s) <= limit), None)


def hold_fault(seconds, has_recovered):
    end = time.monotonic() + seconds
    time.sleep(min(seconds, FAULT_MIN_S))
    while time.monotonic() < end and not has_recovered():
        time.sleep(1)


class Stories:
    def __init__(self, report, cluster, producers):
        self.report, self.cluster, self.producers = report, cluster, producers
        self.victims = []

    def choose_victim(self):
        """A broker that leads for every producer. Brokers take turns, as a repeated fault has a longer quiet period."""
        topics = list_partitions(self.cluster, NODES[0])
        leaders = set(NODES).intersection(*({p["leader_id"] for p in topics[client.topic]}
                                            for client in self.producers.clients.values()))
        expect(leaders, "no broker leads a partition of every topic")
        self.victims.append(min(leaders, key=self.victims.count))
        return self.victims[-1]

    def is_in_sync(self, victim):
        topics = list_partitions(self.cluster, victim % len(NODES) + 1)
        return all(victim in p["isr_nodes"] for partitions in topics.values() for p in partitions)

    def measure_rejoin(self, label, victim, has_left):
        start = time.monotonic()
        wait_for(lambda: self.is_in_sync(victim), REJOIN_MAX_S, f"broker {victim} to rejoin")
        self.report.add_row(f"{label}: back in every ISR, s", time.monotonic() - start if has_left else "never left", "by itself")

    def hang_disk(self, label, fault, seconds):
        clients, victim = self.producers.clients, self.choose_victim()
        start = time.monotonic()
        with inject_fault(fault, self.cluster.disks[victim]):
            hold_fault(seconds, lambda: not any(map(is_blocked, clients.values())))
            blocked = {key for key, client in clients.items() if is_blocked(client)}
            has_left = not self.is_in_sync(victim)
        with self.report.catch_failure(f"{label}: rejoin"):
            self.measure_rejoin(label, victim, has_left)
        self.producers.wait_for_outcomes()
        for key, client in clients.items():
            gap = client.find_gap("acked", start)
            self.report.add_row("{}: longest gap, {} topic, {}, s".format(label, *key),
                                format_number(gap) + (" (until the fault ended)" if key in blocked else ""),
                                f"at most {GAP_TARGET_S}", gap <= GAP_TARGET_S and key not in blocked)

    def slow_down_disk(self, seconds):
        window_s, list_latencies = min(WINDOW_S, seconds / 2), self.producers.list_latencies
        time.sleep(window_s + 2 * STEP_S)
        victim = self.choose_victim()
        start = time.monotonic()
        normal = {kind: find_p99(list_latencies(kind), start - STEP_S - window_s, window_s) for kind in KINDS}

        def find_recoveries():
            end = time.monotonic() - STEP_S    # later records may still be in flight
            return {kind: find_recovery(list_latencies(kind), 2 * normal[kind], start, end, window_s) for kind in KINDS}
        with inject_fault(SLOW, self.cluster.disks[victim]):
            hold_fault(seconds, lambda: None not in find_recoveries().values())
            for kind, took in find_recoveries().items():
                p99s = [find_p99(list_latencies(kind), at, window_s) for at in (start, time.monotonic() - STEP_S - window_s)]
                self.report.add_row(f"slow device: p99 before; at first; at the end, {kind} topic, ms",
                                    "; ".join(format_number(1000 * p99) for p99 in (normal[kind], *p99s)))
                self.report.add_row(f"slow device: p99 within twice normal, {kind} topic, s",
                                    "not while it lasted" if took is None else took,
                                    f"at most {RECOVERY_TARGET_S}", took is not None and took <= RECOVERY_TARGET_S)
            has_left = not self.is_in_sync(victim)
        self.measure_rejoin("slow device", victim, has_left)


def run_stories(report, cluster, commands, seconds_by_story):
    with run_producers(report, cluster, commands, dict(zip(KINDS, ({}, cluster.durable)))) as producers:
        stories = Stories(report, cluster, producers)
        if "hung" in seconds_by_story:
            for label, fault in (("stalled device", STALLED), ("fsfreeze", FROZEN)):
                with report.catch_failure(label):
                    stories.hang_disk(label, fault, seconds_by_story["hung"])
        if "slow" in seconds_by_story:
            with report.catch_failure("slow device"):
                stories.slow_down_disk(seconds_by_story["slow"])
