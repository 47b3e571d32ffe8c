"""Runs the benchmark drivers: one program each for the Java client, librdkafka and franz-go.

A driver leaves its client's settings at their defaults, but for those that the workload needs. It reads commands from
standard input, one a line, and exits at the first error or at the end of the input.

    join MEMBER BOOTSTRAP TOPIC GROUP classic|consumer     starts a consumer that polls until it is told to leave
    leave MEMBER                                           closes that consumer
    commit BOOTSTRAP TOPIC CLIENTS SECONDS                 each client commits one offset after the other
    transact BOOTSTRAP TOPIC CLIENTS SECONDS               each client commits one transaction after the other:
                                                           a record of 100 bytes to each of three partitions

The clients of commit and transact stay open for the next such command. Times are microseconds. The output is:

    joining|leaving|assigned|revoked MEMBER WALL_CLOCK PARTITION...
    done ELAPSED DURATION...                               after commit and transact, a duration for each operation
"""
import os
import resource
import subprocess
import sys
import threading
from collections import defaultdict
from dataclasses import dataclass, field

import method
import peers
from lib.cluster import Failed

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.join(HERE, "..", "..", "interop"))
from apps import fetch

CLIENTS = ("Java", "librdkafka", "franz-go")
TIMEOUT_S = 120

changed = threading.Condition()    # guards the state of all drivers


def parse_options(parser):
    """Adds the options that groups.py and txn.py share, and parses the command line."""
    parser.add_argument("--only", action="append", choices=peers.KINDS, help="only this cluster; may be repeated")
    parser.add_argument("--client", action="append", choices=CLIENTS, help="only this client; may be repeated")
    parser.add_argument("--seconds", type=float, default=0.75, help="length of the shortest round; all others scale with it")
    parser.add_argument("--smoke", action="store_true", help="check that the benchmark works; the figures mean nothing")
    options = parser.parse_args()
    options.plan = method.Plan(max_warmups=6)
    if options.smoke:
        options.plan, options.seconds = method.Plan(rounds=1, max_warmups=1), 0.2
    options.commands = {client: build_command(client) for client in options.client or CLIENTS}
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))    # one driver has hundreds of clients
    return options


def build_command(client):
    """Fetches the client if need be, and returns the command that runs its driver."""
    if client == "Java":    # without the optimizing compiler, which would compete with the brokers for minutes
        return ["java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                "-cp", peers.kafka_jars() + "/*", os.path.join(HERE, "Driver.java")]
    if client == "librdkafka":
        return fetch.python("confluent-kafka", os.path.join(HERE, "driver.py"))
    return [fetch.go_program(fetch.franz_go(), os.path.join(HERE, "driver.go"))]


@dataclass
class Member:
    """A consumer as its driver reported it. Times are seconds on the wall clock."""
    partitions: set[int] = field(default_factory=set)
    times: dict[str, float] = field(default_factory=dict)    # of the last event of each kind


class Driver:
    """One driver process, inside a `with` block."""

    def __init__(self, command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.members = defaultdict(Member)
        self.results = []
        self.has_exited = False
        threading.Thread(target=self.read_output, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.process.kill()
        self.process.wait()

    def read_output(self):
        try:
            for event, *words in map(str.split, self.process.stdout):
                with changed:
                    self.apply_event(event, words)
                    changed.notify_all()
        finally:
            with changed:
                self.has_exited = True
                changed.notify_all()

    def apply_event(self, event, words):
        if event == "done":
            self.results.append([int(word) for word in words])
            return
        member, partitions = self.members[words[0]], set(map(int, words[2:]))
        if event in ("joining", "leaving") or partitions:
            member.times[event] = int(words[1]) / 1e6
        member.partitions = member.partitions | partitions if event == "assigned" else member.partitions - partitions

    def send(self, *words):
        os.write(self.process.stdin.fileno(), " ".join(map(str, words)).encode() + b"\n")    # atomic among threads

    def repeat(self, operation, peer, topic, clients, seconds):
        """One round of commits or transactions."""
        cpu_before = peer.cpu_s()
        self.send(operation, peer.bootstrap, topic, clients, seconds)
        elapsed, *durations = wait_for_drivers([self], lambda: self.results and self.results.pop(),
                                               f"{peer.name}: {operation}", seconds + TIMEOUT_S)
        durations.sort()
        return {"p50_ms": durations[len(durations) // 2] / 1000, "per_s": len(durations) * 1e6 / elapsed,
                "server_cpu_ms": (peer.cpu_s() - cpu_before) * 1000 / len(durations)}


def preheat_kafka(clusters, options, operation, topic, clients, seconds):
    """Loads each Kafka with the first client. Short rounds alone can agree while its JVMs still compile."""
    with Driver(next(iter(options.commands.values()))) as driver:
        for peer in clusters:
            if peer.name != method.WEIR:
                figures = driver.repeat(operation, peer, topic, clients, seconds)
                method.log_progress(f"{peer.name}, preheated: {figures}")


def wait_for_drivers(drivers, condition, what, timeout=TIMEOUT_S):
    """Returns the first true value of condition(), which is called after each event."""
    with changed:
        value = changed.wait_for(lambda: any(driver.has_exited for driver in drivers) or condition(), timeout)
        if any(driver.has_exited for driver in drivers):
            raise Failed(f"a driver exited while waiting for {what}")
        if not value:
            raise Failed(f"timed out waiting for {what}")
        return value
