#!/usr/bin/env python3
"""outage.py - how long Java, librdkafka and franz-go wait for a leader that is paused or cut off.

    make perf-outage     or     tests/perf/outage.py [--fault pause|cut]... [--rounds N] [--partitions N] [--kafka]

Three brokers, three replicas, min.insync.replicas 2. Each client runs twice at the same time: with
its defaults, and with the settings that deploy/docs/failures.md recommends, which are read from
that page. For 20 s one leader is stopped (SIGSTOP), or its packets to and from the controller and
the other brokers are dropped, which needs root. Every round has new clients and new topics.

A gap is the longest time between two acknowledgements, or two consumed records, of one partition.
All consumers read the topic of a reference producer with very short timeouts, so its gap is their
lower bound. The exit status is 1 if a record fails, is lost or duplicated, or is not consumed.

A client is `PROGRAM SERVERS NAME FEED [SETTING=VALUE]...`. It produces each line of its input,
"PARTITION NUMBER", to the topic NAME and prints "acked LINE" or "failed ERROR". In the group NAME
it consumes the topic FEED and prints "read LINE". Java and librdkafka only produce if FEED is empty.
"""
import argparse
import collections
import contextlib
import itertools
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path += [os.path.join(TOP, "tests", folder) for folder in ("e2e", "interop")]
import cuts
from apps import fetch
from confluent_kafka.admin import AdminClient, NewTopic
from lib.clients import values
from lib.cluster import Failed, Skipped, expect, expect_eq, wait_for
from method import format_spread, log_progress
from peers import KAFKA_VERSION, Kafka, Peer, Weir, kafka_jars

PAGE = os.path.join(TOP, "deploy/docs/failures.md")
FAULT_S = 20
SEND_EVERY_S = 0.05    # to each partition
REFERENCE = "reference"
REFERENCE_SETTINGS = ("socket.timeout.ms=500", "fetch.wait.max.ms=100", "topic.metadata.refresh.interval.ms=200",
                      "retry.backoff.max.ms=100")

Commands = Mapping[str, Sequence[str]]
Fault = Callable[[Any, int], contextlib.AbstractContextManager[None]]


def read_settings(client: str) -> list[str]:
    """The client's row in the page's table of settings."""
    with open(PAGE) as f:
        row = re.search(rf"^\| {client} \| (`.*)", f.read(), re.MULTILINE)
    if not row:
        raise Failed(f"{PAGE} has no settings for {client}")
    return re.findall(r"`([\w.]+=\w+)`", row[1])


def build_java_and_librdkafka(folder: str) -> Commands:
    fetch.need("java", "javac")
    jars = f"{kafka_jars()}/*"
    subprocess.run(["javac", "-proc:none", "-cp", jars, "-d", folder, f"{fetch.APPS}/Steady.java"], check=True)
    return {"Java": ["java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{jars}:{folder}", "Steady"],
            "librdkafka": fetch.python("confluent-kafka", "steady.py")}


def build_clients(folder: str) -> Commands:
    """Compiles the clients into `folder`."""
    return {**build_java_and_librdkafka(folder),
            "franz-go": [shutil.copy(fetch.go_program(fetch.franz_go(), "steady.go", "conf.go"), folder)]}


class Client:
    """A client process and the times of its reports."""

    def __init__(self, topic: str, command: Sequence[str], log: str) -> None:
        self.topic = topic
        self.events: dict[str, list[tuple[float, str]]] = {"acked": [], "read": [], "failed": []}
        with open(log, "w") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors,
                                            text=True, bufsize=1)
        threading.Thread(target=self.collect_events, daemon=True).start()

    def collect_events(self) -> None:
        for line in self.process.stdout or ():
            event, _, text = line.strip().partition(" ")
            self.events.setdefault(event, []).append((time.monotonic(), text))

    def send_records(self, records: Sequence[str]) -> None:
        print(*records, sep="\n", file=self.process.stdin)

    def has_handled(self, records: Sequence[str]) -> bool:
        """Whether all of them are acknowledged and consumed."""
        expect(self.process.poll() is None, f"the client of {self.topic} has exited")
        expect_eq(self.events["failed"][:1], [], f"failed records of {self.topic}")
        return all({text for _, text in self.events[event]}.issuperset(records) for event in ("acked", "read"))

    def find_gap(self, event: str, since: float) -> float:
        times = collections.defaultdict(list)
        for at, text in self.events[event]:
            times[text.split()[0]].append(at)
        return max(b - a for one in times.values() for a, b in itertools.pairwise(one) if b > since)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Load:
    """Sends the same records to all clients."""

    def __init__(self, clients: Sequence[Client], partitions: int) -> None:
        self.clients, self.partitions = clients, partitions
        self.sent: list[str] = []

    def send_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            records = [f"{partition} {len(self.sent)}" for partition in range(self.partitions)]
            self.sent += records
            for client in self.clients:
                client.send_records(records)
            time.sleep(SEND_EVERY_S)

    def wait_until_handled(self) -> None:
        wait_for(lambda: all(client.has_handled(self.sent) for client in self.clients), 120,
                 "all records to be acknowledged and consumed")

    def check_logs(self, cluster: Any) -> None:
        for client, partition in itertools.product(self.clients, range(self.partitions)):
            stored = [value.decode() for value in values(cluster, client.topic, partition)]
            expect(stored == self.sent[partition::self.partitions],
                   f"{client.topic}-{partition}: acknowledged records are lost, duplicated or out of order")


class DefaultSplit(cuts.Split):
    """The cluster in network namespaces, without the short timeouts of the tests."""
    controller_options: Mapping[str, int] = {}
    broker_options: Mapping[str, int] = {}


@contextlib.contextmanager
def pause_broker(peer: Peer, broker: int) -> Iterator[None]:
    os.kill(peer.pids()[broker], signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(peer.pids()[broker], signal.SIGCONT)


@contextlib.contextmanager
def cut_off_broker(cluster: DefaultSplit, broker: int) -> Iterator[None]:
    for node in cluster.nodes.keys() - {broker}:
        cluster.cut(broker, node)
    yield
    cluster.heal()


def create_topics(cluster: Any, topics: Sequence[str], partitions: int, first_leader: int) -> None:
    """Waits for all three brokers first: the previous round's leader may still be fenced."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    wait_for(lambda: len(admin.list_topics(timeout=30).brokers) == 3, 120, "three brokers")
    replicas = [[(first_leader - 1 + p + r) % 3 + 1 for r in range(3)] for p in range(partitions)]
    new = [NewTopic(t, partitions, replica_assignment=replicas, config={"min.insync.replicas": "2"}) for t in topics]
    for created in admin.create_topics(new, request_timeout=60).values():
        created.result()


def run_round(cluster: Any, fault: Fault, commands: Commands, number: int, partitions: int) -> dict[str, list[float]]:
    """The producer's and the consumer's gap of each row."""
    rows = {REFERENCE: (commands["librdkafka"], list(REFERENCE_SETTINGS))}
    for name, command in commands.items():
        rows |= {f"{name}, defaults": (command, []), f"{name}, recommended": (command, read_settings(name))}
    topics = {row: f"{row.replace(', ', '-')}-{number}" for row in rows}
    leader = number % 3 + 1
    create_topics(cluster, list(topics.values()), partitions, leader)
    with contextlib.ExitStack() as running:
        clients = {}
        for row, (command, settings) in rows.items():
            clients[row] = Client(topics[row], [*command, cluster.bootstrap, topics[row], topics[REFERENCE], *settings],
                                  f"{cluster.dir}/{topics[row]}.err")
            running.callback(clients[row].kill)
        load = Load(list(clients.values()), partitions)
        load.send_for(SEND_EVERY_S)
        load.wait_until_handled()
        load.send_for(6)    # franz-go delays a metadata request for 5 s after its first one
        start = time.monotonic()
        with fault(cluster, leader):
            load.send_for(FAULT_S)
        load.send_for(1)
        load.wait_until_handled()
    load.check_logs(cluster)
    return {row: [client.find_gap(event, start) for event in ("acked", "read")] for row, client in clients.items()}


def measure_fault(title: str, cluster: Any, fault: Fault, commands: Commands, options: argparse.Namespace) -> None:
    rounds = []
    with cluster:
        for number in range(options.rounds):
            rounds.append(run_round(cluster, fault, commands, number, options.partitions))
            log_progress("; ".join(f"{row} {gaps[0]:.1f} {gaps[1]:.1f}" for row, gaps in rounds[-1].items()))
    print(f"\n{title} for {FAULT_S} s, {options.rounds} rounds: no record failed, was lost or duplicated\n\n"
          "| client | producer's gap, s | consumer's gap, s |\n|---|---|---|")
    for row in rounds[0]:
        print("|", row, "|", *(format_spread([one[row][i] for one in rounds]) + " |" for i in (0, 1)), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--fault", action="append", choices=("pause", "cut"))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=3)
    parser.add_argument("--kafka", action="store_true", help="pause Apache Kafka, with its defaults, instead of Weir")
    options = parser.parse_args()
    if options.kafka and options.fault:
        parser.error("--kafka takes no --fault: it always pauses")
    faults = options.fault or (["pause"] if options.kafka else ["pause", "cut"])
    with tempfile.TemporaryDirectory() as folder:
        commands = build_clients(folder)    # also fetches: the namespace has no route to a registry
        if "pause" in faults:
            name, peer = (f"Apache Kafka {KAFKA_VERSION}", Kafka()) if options.kafka else ("Weir", Weir())
            measure_fault(f"{name}, leader paused", peer, pause_broker, commands, options)
    if "cut" in faults:
        # enter_namespace executes sys.argv again.
        sys.argv[1:] = ["--fault=cut", f"--rounds={options.rounds}", f"--partitions={options.partitions}"]
        cuts.enter_namespace()
        with tempfile.TemporaryDirectory() as folder:
            measure_fault("Weir, leader cut off", DefaultSplit(), cut_off_broker, build_clients(folder), options)


if __name__ == "__main__":
    try:
        main()
    except (Failed, Skipped) as why:
        sys.exit(f"outage: {why}")
