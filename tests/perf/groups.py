#!/usr/bin/env python3
"""groups.py - consumer groups beside Apache Kafka, with the Java client, librdkafka and franz-go.

Measures one offset commit, and the time from a member's join, leave or death until every partition has one owner again
and the shares are even. Rows go to standard output as they are ready, single rounds to standard error.

Commits follow method.py. The other rows mostly wait for heartbeats, so the clusters run them side by side.
"""
import argparse
import contextlib
import functools
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import method
import peers
import txn
from drivers import Driver, parse_options, preheat_kafka, wait_for_drivers
from lib.cluster import Failed

PROTOCOLS = ("consumer", "classic")
MEMBERS, PARTITIONS = 100, 300
SURVIVORS, FEW_PARTITIONS = 2, 3    # of the groups in which a member dies
# Changes are spread over this time: a whole number of heartbeat intervals of Weir and of the tuned Kafka.
SPREAD_S = {"consumer": 2, "classic": 3}
CHANGE_ROUNDS = 40    # joins and leaves go on for this many times --seconds

# Shorter waits that an operator can set. In the classic protocol, heartbeats and sessions are the client's settings.
TUNING = {
    "group.consumer.heartbeat.interval.ms": 500,
    "group.consumer.min.heartbeat.interval.ms": 500,
    "group.consumer.session.timeout.ms": 6000,
    "group.consumer.min.session.timeout.ms": 6000,
    "group.consumer.assignment.interval.ms": 0,
    "group.initial.rebalance.delay.ms": 0,
    "group.coordinator.append.linger.ms": 0,
    "broker.session.timeout.ms": 9000,    # the default: starting hundreds of clients must not fence a broker
}


class Group:
    """One consumer group on one cluster. Its members may live in several drivers."""

    def __init__(self, peer, name, protocol, topic, partitions):
        self.peer, self.protocol, self.topic, self.partitions = peer, protocol, topic, partitions
        self.name = f"{peer.name}-{protocol}-{name}".replace(" ", "-")
        self.members = {}    # the driver of each, oldest first
        self.n_joined = 0

    def add_member(self, driver):
        self.n_joined += 1
        member = f"{self.name}/{self.n_joined}"
        self.members[member] = driver
        driver.send("join", member, self.peer.bootstrap, self.topic, self.name, self.protocol)
        return member

    def find_settled_time(self):
        """The time of the last assignment if each partition has one owner and the shares are even, else None."""
        states = [driver.members[member] for member, driver in self.members.items()]
        shares = [len(state.partitions) for state in states]
        if sum(shares) != self.partitions or max(shares) - min(shares) > 1 or min(shares) == 0:
            return None
        if len(set().union(*(state.partitions for state in states))) != self.partitions:
            return None
        return max(state.times["assigned"] for state in states)

    def wait_settled(self):
        return wait_for_drivers(set(self.members.values()), self.find_settled_time, f"{self.name} to settle")

    def time_join(self, driver):
        member = self.add_member(driver)
        return self.wait_settled() - driver.members[member].times["joining"]

    def time_leave(self, driver):
        member = next(iter(self.members))
        del self.members[member]
        driver.send("leave", member)
        return self.wait_settled() - driver.members[member].times["leaving"]


def measure_commits(clusters, client, options):
    with Driver(options.commands[client]) as driver:
        rounds = peers.bind_rounds(clusters, lambda peer: driver.repeat("commit", peer, "few", 1, options.seconds))
        method.compare(rounds, [method.Row(f"one commit, {client}, p50, ms", "p50_ms")], options.plan)


def pause_before_change(protocol, n):
    """A rebalance aligns the members' heartbeats. These pauses spread the changes evenly over the interval."""
    time.sleep(0.6 + n * 0.618 % 1 * SPREAD_S[protocol])


def measure_changes(clusters, client, protocol, options):
    """A member joins, then the oldest one leaves. Every cluster repeats that for the same length of time."""
    result = method.Result({peer.name: [] for peer in clusters})

    def run_rounds(driver, group):
        rounds = result.rounds[group.peer.name]
        end = time.monotonic() + CHANGE_ROUNDS * options.seconds
        while time.monotonic() < end:
            n = len(rounds)
            pause_before_change(protocol, n)
            join = group.time_join(driver)
            pause_before_change(protocol, n + 0.8)
            leave = group.time_leave(driver)
            rounds.append({"join": join * 1000, "leave": leave * 1000})
            method.log_progress(f"{group.name}, round {n + 1}: join={join * 1000:.0f} leave={leave * 1000:.0f}")

    groups = [Group(peer, client, protocol, "many", PARTITIONS) for peer in clusters]
    with ThreadPoolExecutor(len(groups)) as threads, Driver(options.commands[client]) as driver:
        for _ in range(MEMBERS):
            for group in groups:
                group.add_member(driver)
            time.sleep(SPREAD_S[protocol] / MEMBERS)    # spreads their heartbeats over the interval
        for group in groups:
            group.wait_settled()
        list(threads.map(functools.partial(run_rounds, driver), groups))
    for change in ("join", "leave"):
        row = method.Row(f"{change}, `{protocol}`, {client}, ms", change, cause="Kafka waits for the next heartbeat")
        print(method.format_row(row, result), flush=True)


def measure_deaths(clusters, options):
    """Each round is a small group of its own. One SIGKILL for each client ends one member of each of its groups."""
    with contextlib.ExitStack() as stack:
        survivors, victims = ({client: stack.enter_context(Driver(command)) for client, command in options.commands.items()}
                              for _ in range(2))
        groups = {(client, protocol): [Group(peer, f"{client}-death-{n}", protocol, "few", FEW_PARTITIONS)
                                       for peer in clusters for n in range(options.plan.rounds)]
                  for client in options.commands for protocol in PROTOCOLS}
        everyone = [(client, group) for (client, _), some in groups.items() for group in some]
        for client, group in everyone:
            for driver in [survivors[client]] * SURVIVORS + [victims[client]]:
                group.add_member(driver)
        for _, group in everyone:
            group.wait_settled()
        time.sleep(max(SPREAD_S.values()))
        killed = time.time()
        for driver in victims.values():
            driver.process.kill()
        for _, group in everyone:
            group.members.popitem()
        for (client, protocol), some in groups.items():
            result = method.Result({peer.name: [] for peer in clusters})
            for group in some:
                seconds = group.wait_settled() - killed
                result.rounds[group.peer.name].append({"death": seconds * 1000})
                method.log_progress(f"{group.name}: death={seconds * 1000:.0f}")
            print(method.format_row(method.Row(f"death, `{protocol}`, {client}, ms", "death"), result), flush=True)


def measure_all(clusters, options):
    for peer in clusters:
        peer.create_topic("few", FEW_PARTITIONS)
    preheat_kafka(clusters, options, "commit", "few", 1, 20 * options.seconds)
    print(method.format_header(peers.KAFKA_VERSION), flush=True)
    for client in options.commands:
        measure_commits(clusters, client, options)
    for peer in clusters:
        peer.create_topic("many", PARTITIONS)
    measure_deaths(clusters, options)
    for protocol in PROTOCOLS:
        for client in options.commands:
            measure_changes(clusters, client, protocol, options)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--after-txn", action="store_true",
                        help="run txn.py's rows first on the same clusters, which leaves Kafka warmer")
    options = parse_options(parser)
    with peers.run_peers(peers.make_peers(options.only, {**txn.TUNING, **TUNING})) as clusters:
        if options.after_txn:
            txn.measure_all(clusters, options)
        measure_all(clusters, options)


if __name__ == "__main__":
    try:
        main()
    except Failed as error:
        sys.exit(f"groups: {error}")
