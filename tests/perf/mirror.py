#!/usr/bin/env python3
"""mirror.py - Weir's mirroring beside MirrorMaker 2, in one run: `make perf-mirror`.

Both copy topics of six partitions from the same three-node Apache Kafka to the same three-broker Weir.
The method is that of method.py: each is warmed up, and then they take turns.

  cost   Records of 1 KiB are produced as fast as the source takes them. The CPU time is that of the whole
         destination cluster, plus the MirrorMaker process in its rounds, until the last record is committed there.
  lag    The time from a producer at the source to a consumer at the destination, at a steady rate.
  idle   A broker that mirrors 1,000 idle partitions, beside one that follows them as an ordinary replica.
"""
import argparse
import contextlib
import functools
import os
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path += [os.path.join(TOP, "tests", folder) for folder in ("e2e", "interop")]
from apps import fetch
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import NewTopic
from lib.cluster import Cluster, Failed, Skipped, wait_for
from lib.msg import call
from method import WEIR, Figures, Plan, Result, Row, compare
from peers import PROMPT_DELETION, Kafka, Peer, Weir, run_peers, wait_until_quiet

MIRROR_MAKER = "MirrorMaker 2"
MIRROR_MAKER_VERSION = "4.4.0"
PARTITIONS = 6
RECORD_BYTES = 1024
ROUND_RECORDS = 300_000
PRELOAD_ROUNDS = 8
RATE = 1000    # records per second
LINGER_MS = 5    # the Java producer's default
LAG_S = 10
IDLE_PARTITIONS = 1000
IDLE_S = 30
# A round fits into the source's retention, so that the slower copier misses nothing.
RETENTION = {"segment.bytes": 64 << 20, "retention.bytes": 128 << 20}
TOPICS = {(copier, replicas): f"{prefix}-{replicas}" for copier, prefix in ((MIRROR_MAKER, "maker"), (WEIR, "weir"))
          for replicas in (1, 3)}
# Tuned for both measures: large batches where there is a backlog, and no waiting where there is none.
MIRROR_MAKER_SETTINGS = {
    "clusters": "kafka,weir", "kafka->weir.enabled": "true", "topics": "maker-.*", "tasks.max": 2,
    "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "emit.heartbeats.enabled": "false", "emit.checkpoints.enabled": "false", "sync.topic.acls.enabled": "false",
    "sync.topic.configs.enabled": "false", "offset.storage.partitions": 1, "status.storage.partitions": 1,
    "kafka.consumer.max.poll.records": 5000, "kafka.consumer.receive.buffer.bytes": -1,
    "weir.producer.batch.size": 512 << 10, "weir.producer.linger.ms": 0, "weir.producer.send.buffer.bytes": -1,
    "kafka.plugin.discovery": "service_load", "weir.plugin.discovery": "service_load",
}
MIRROR_MAKER_JVM = ("-Xms1g", "-Xmx1g", "-XX:+UseParallelGC")


def read_cpu_s(pid: int) -> float:
    return time.clock_gettime(~pid << 3 | 2)    # clock_getcpuclockid(3)


def connect_consumer(peer: Peer) -> Consumer:
    return Consumer({"bootstrap.servers": peer.bootstrap, "group.id": "none", "enable.auto.commit": False,
                     "socket.nagle.disable": True, "log_level": 0})


def sum_ends(consumer: Consumer, topic: str) -> int:
    return sum(consumer.get_watermark_offsets(TopicPartition(topic, p), timeout=30)[1] for p in range(PARTITIONS))


@contextlib.contextmanager
def run_mirror_maker(source: Peer, destination: Peer) -> Iterator[int]:
    """Gives the process id."""
    logging = [f"org.apache.logging.log4j:{a}:2.26.1" for a in ("log4j-api", "log4j-core", "log4j-slf4j-impl")]
    class_path = fetch.java(f"mirror-{MIRROR_MAKER_VERSION}", f"org.apache.kafka:connect-mirror:{MIRROR_MAKER_VERSION}",
                            f"org.apache.kafka:connect-runtime:{MIRROR_MAKER_VERSION}", *logging)[-1]
    settings = {**MIRROR_MAKER_SETTINGS, "kafka.bootstrap.servers": source.bootstrap,
                "weir.bootstrap.servers": destination.bootstrap}
    path = os.path.join(source.dir, "mirror-maker")
    with open(f"{path}.properties", "w") as f:
        f.writelines(f"{key}={value}\n" for key, value in settings.items())
    command = ["java", *MIRROR_MAKER_JVM, "-cp", class_path, "org.apache.kafka.connect.mirror.MirrorMaker", f"{path}.properties"]
    with open(f"{path}.out", "w") as out, subprocess.Popen(command, stdout=out, stderr=subprocess.STDOUT) as process:
        try:
            yield process.pid
        finally:
            process.kill()


@dataclass
class Run:
    source: Peer
    destination: Weir
    mirror_maker_pid: int
    plan: Plan
    scale: float

    def read_cpu_s(self, copier: str) -> float:
        return self.destination.cpu_s() + (read_cpu_s(self.mirror_maker_pid) if copier == MIRROR_MAKER else 0)

    def copy_records(self, copier: str, topic: str) -> Figures:
        records = max(PARTITIONS, int(ROUND_RECORDS * self.scale))
        with contextlib.closing(connect_consumer(self.destination)) as watcher:
            end = sum_ends(watcher, topic) + records
            wait_until_quiet([self.source, self.destination])
            cpu_s, source_cpu_s = self.read_cpu_s(copier), self.source.cpu_s()
            self.source.bench("produce", topic, "-n", records, "-s", RECORD_BYTES, "-p", PARTITIONS)
            wait_for(lambda: sum_ends(watcher, topic) >= end, 600, f"{copier} to copy {topic}")
            megabytes = records * RECORD_BYTES / 1e6
            return {"mb_per_cpu_s": megabytes / (self.read_cpu_s(copier) - cpu_s),
                    "source_ns_per_byte": (self.source.cpu_s() - source_cpu_s) * 1e3 / megabytes}

    def measure_lag(self, copier: str, topic: str) -> Figures:
        """The first second, in which the clients connect, does not count."""
        total = RATE + max(100, int(RATE * LAG_S * self.scale))
        lags_ms: list[float] = []
        acks_ms: list[float] = []
        producer = Producer({"bootstrap.servers": self.source.bootstrap, "linger.ms": LINGER_MS, "socket.nagle.disable": True,
                             "on_delivery": lambda _, message: acks_ms.append(message.latency() * 1e3)})
        with contextlib.closing(connect_consumer(self.destination)) as consumer:
            consumer.assign([TopicPartition(topic, p, consumer.get_watermark_offsets(TopicPartition(topic, p), timeout=30)[1])
                             for p in range(PARTITIONS)])
            wait_until_quiet([self.source, self.destination])
            start, sent = time.monotonic(), 0
            while len(lags_ms) < total:
                now = time.monotonic()
                if now - start > total / RATE + 120:
                    raise Failed(f"{copier} has copied {len(lags_ms)} of {total} records")
                while sent < min(total, (now - start) * RATE):
                    producer.produce(topic, struct.pack("d", now).ljust(RECORD_BYTES), partition=sent % PARTITIONS)
                    sent += 1
                producer.poll(0)
                message = consumer.poll(0.001)
                if message is not None and not message.error():
                    lags_ms.append((time.monotonic() - struct.unpack_from("d", message.value())[0]) * 1e3)
        producer.flush()
        percentiles = statistics.quantiles(lags_ms[RATE:], n=100)
        return {"p50_ms": percentiles[49], "p99_ms": percentiles[98],
                "source_p99_ms": statistics.quantiles(acks_ms[RATE:], n=100)[98]}

    def compare(self, measure: Callable[[str, str], Figures], replicas: int, *rows: Row) -> Result:
        return compare({copier: functools.partial(measure, copier, TOPICS[copier, replicas]) for copier in (MIRROR_MAKER, WEIR)},
                       rows, self.plan)


def create_topics(source: Peer, destination: Weir) -> None:
    admin = destination.admin()
    for (copier, replicas), topic in TOPICS.items():
        source.create_topic(topic, PARTITIONS, RETENTION)
        if copier == WEIR:
            destination.cluster.weir("mirror", "create", topic, "--from", source.bootstrap, "--topics", topic,
                                     "--replication-factor", str(replicas))
        else:
            admin.create_topics([NewTopic(topic, PARTITIONS, replicas, config=dict(RETENTION))])[topic].result()
        destination.wait_in_sync(topic)


def compute_ratio(result: Result, key: str) -> float:
    """Weir's median over MirrorMaker's."""
    weir, other = (statistics.median(figures[key] for figures in result.rounds[name]) for name in (WEIR, MIRROR_MAKER))
    return weir / other


def compare_copiers(parts: Sequence[str], plan: Plan, scale: float) -> dict[str, bool]:
    goals = {}
    source, destination = Kafka(tuned=True, settings=PROMPT_DELETION), Weir(PROMPT_DELETION)
    with run_peers([source, destination]):
        create_topics(source, destination)
        with run_mirror_maker(source, destination) as pid:
            run = Run(source, destination, pid, plan, scale)
            for _ in range(PRELOAD_ROUNDS if plan.max_warmups else 1):    # cold JVMs gain speed slowly
                run.copy_records(MIRROR_MAKER, TOPICS[MIRROR_MAKER, 1])
            print(f"| measure | {MIRROR_MAKER}, {MIRROR_MAKER_VERSION} | beside | Weir | ratio | note |\n|---|---|---|---|---|---|")
            for replicas in (1, 3) if "cost" in parts else ():
                result = run.compare(run.copy_records, replicas,
                                     Row(f"MB per CPU second, replication factor {replicas}", "mb_per_cpu_s", more_is_better=True,
                                         cause="MirrorMaker decodes and produces each record; Weir stores the batches"),
                                     Row("the source's CPU with the producer's share, ns per byte", "source_ns_per_byte"))
                goals[f"5 times the bytes per CPU second, replication factor {replicas}"] = compute_ratio(result, "mb_per_cpu_s") >= 5
            if "lag" in parts:
                result = run.compare(run.measure_lag, 3, Row(f"lag at {RATE:,} records/s, p50, ms", "p50_ms"),
                                     Row("the same, p99, ms", "p99_ms"),
                                     Row("of that, until the source's acknowledgement, p99, ms", "source_p99_ms"))
                goals["a lower p99 lag"] = compute_ratio(result, "p99_ms") < 1
    return goals


def compare_idle(rounds: int, scale: float) -> dict[str, bool]:
    """Both brokers hold nothing else, and are measured in the same seconds. The mirroring one is also the manager."""
    with Cluster(brokers=2) as source, Cluster(brokers=1) as destination:
        source.create("idle", assignment=[[1, 2]] * IDLE_PARTITIONS)
        destination.weir("mirror", "create", "idle", "--from", source.bootstrap, "--topics", "idle")
        wait_for(lambda: count_copying(destination) == IDLE_PARTITIONS, 120, "all partitions to be copying")
        pids = (source.brokers[2]["pid"], destination.brokers[1]["pid"])
        costs = []
        for _ in range(rounds + 1):    # the first round still sees the end of the creation
            before = [read_cpu_s(pid) for pid in pids]
            time.sleep(IDLE_S * scale)
            costs.append([(read_cpu_s(pid) - was) * 1e3 / (IDLE_S * scale) for pid, was in zip(pids, before, strict=True)])
    follower, mirror = (statistics.median(column) for column in zip(*costs[1:], strict=True))
    print(f"\n{IDLE_PARTITIONS:,} idle partitions, CPU ms per second: a follower {follower:.2f}, a mirror {mirror:.2f}", flush=True)
    return {"idle partitions cost at most twice a follower's": mirror <= 2 * follower}


def count_copying(cluster: Cluster) -> int:
    topics = call(cluster, "WeirMirrorStatus", 0, mirror=None, topics=None)["topics"]
    return sum(p["state"] == 0 for topic in topics for p in topic["partitions"])


def main() -> None:
    names = ["cost", "lag", "idle"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(names)}; default: all")
    parser.add_argument("--rounds", type=int, default=Plan.rounds, help="counted rounds of each copier")
    parser.add_argument("--warmups", type=int, default=Plan.max_warmups, help="the most warm-up rounds of each")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the length of every round")
    options = parser.parse_args()
    parts = options.parts or names
    if set(parts) - set(names) or options.rounds < 1 or not 0 < options.scale <= 2:
        parser.error(f"the parts are {', '.join(names)}; --rounds must be positive, and --scale between 0 and 2")
    goals = compare_copiers(parts, Plan(options.rounds, options.warmups), options.scale) if {"cost", "lag"} & set(parts) else {}
    if "idle" in parts:
        goals |= compare_idle(options.rounds, options.scale)
    for goal, is_met in goals.items():
        print(f"{'met' if is_met else 'MISSED'}: {goal}")


if __name__ == "__main__":
    try:
        main()
    except (Failed, Skipped) as why:
        sys.exit(f"mirror: {why}")
