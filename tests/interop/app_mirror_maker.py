#!/usr/bin/env python3
"""app_mirror_maker.py - Weir beside Apache Kafka: MirrorMaker 2 in both directions, a mirror, and `weir` pointed at Kafka."""
import re
import subprocess
from typing import Any

from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from apps.fetch import java
from apps.jvm import LOG4J, VERSION, Program, properties
from apps.kafka_server import SMALL_JVM, KafkaServer
from apps.story import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib import mirror
from lib.clients import producer, send_ok, values
from lib.cluster import WEIR
from lib.moved import committed, positions
from lib.msg import call_at

# Not the defaults of either server.
CONFIGS = {"cleanup.policy": "compact", "retention.ms": "-1", "max.decompressed.message.bytes": "2000000",
           "errors.deadletterqueue.group.enable": "true", "remote.copy.lag.ms": "5", "remote.copy.lag.bytes": "7",
           "retention.bytes": "-2"}
WEIR_ONLY = {"flush.ack": "fsync", "internal.restore": "done"}
NOT_MIRRORED = {"follower.replication.throttled.replicas", "leader.replication.throttled.replicas",
                "message.timestamp.type", "min.insync.replicas", "unclean.leader.election.enable"}
SOURCE_TOPIC = 1
# On a loaded machine Kafka may miss the short timeouts of `weir`.
TOO_SLOW = re.compile("timed out|responds in time|no broker responds")


class MirrorMaker(Program):
    # Like the examples, connect-mirror is published later than the servers.
    java = [*java(f"mirror-{VERSION}", f"org.apache.kafka:connect-mirror:{VERSION}",
                  f"org.apache.kafka:connect-runtime:{VERSION}", *LOG4J), *SMALL_JVM]

    def __init__(self, c: Cluster) -> None:
        options: dict[str, Any] = {
            "clusters": "kafka,weir", "kafka.bootstrap.servers": kafka.bootstrap, "weir.bootstrap.servers": c.bootstrap,
            "kafka->weir.enabled": "true", "weir->kafka.enabled": "true", "topics": "table", "replication.factor": 1,
            "emit.heartbeats.enabled": "false", "emit.checkpoints.enabled": "false", "sync.topic.acls.enabled": "false",
            "offset-syncs.topic.replication.factor": 1, "sync.topic.configs.interval.seconds": 2,
            "refresh.topics.interval.seconds": 5, "offset.storage.partitions": 1, "status.storage.partitions": 1,
            **{f"{topic}.storage.replication.factor": 1 for topic in ("config", "offset", "status")},
            **{f"{cluster}.plugin.discovery": "service_load" for cluster in ("kafka", "weir")}}
        super().__init__(c, "mirror-maker", "org.apache.kafka.connect.mirror.MirrorMaker",
                         properties(c, "mirror-maker.properties", **options))


def connect_admin(cluster: Any) -> AdminClient:
    return AdminClient({"bootstrap.servers": cluster.bootstrap})


def create_topic(cluster: Any, topic: str, configs: dict[str, str]) -> None:
    admin = connect_admin(cluster)
    admin.create_topics([NewTopic(topic, 1, 1, config=configs)], operation_timeout=120)[topic].result()
    wait_for(lambda: describe_configs(cluster, topic), 120, f"topic {topic}")


def describe_configs(cluster: Any, topic: str) -> dict[str, Any]:
    """Empty if the topic does not exist."""
    response = call_at(cluster.bootstrap, "DescribeConfigs", 4, resources=[{"resource_type": 2, "resource_name": topic,
                                                                            "configuration_keys": None}])
    return {entry["name"]: entry for entry in response["results"][0]["configs"]}


def read_overrides(cluster: Any, topic: str) -> dict[str, str]:
    return {name: e["value"] for name, e in describe_configs(cluster, topic).items() if e["config_source"] == SOURCE_TOPIC}


def read_values(cluster: Any, topic: str) -> list[bytes]:
    try:
        return list(values(cluster, topic, seconds=120))
    except KafkaException:
        return []


def compare_defaults(c: Cluster) -> dict[str, str]:
    """Returns the defaults of all of Kafka's topic configs."""
    for cluster in (kafka, c):
        create_topic(cluster, "plain", {})
    theirs, ours = ({name: (e["value"], e["config_type"]) for name, e in describe_configs(cluster, "plain").items()
                     if not e["read_only"]} for cluster in (kafka, c))
    expect_eq(sorted(ours.items() ^ theirs.items()), [], "names, defaults and types that differ from Kafka's")
    return {name: value for name, (value, _) in theirs.items()}


@test
def mirror_maker_keeps_topic_configs_in_both_directions() -> None:
    with Cluster(brokers=1, conf={"log.index.size.max.bytes": 120000}) as c:
        configs = {**compare_defaults(c), **CONFIGS}
        want = {name: value for name, value in configs.items() if name not in NOT_MIRRORED}
        create_topic(kafka, "table", configs)
        create_topic(c, "table", {**configs, **WEIR_ONLY})
        copies = [(kafka, c, "kafka.table"), (c, kafka, "weir.table")]
        for source, _, copy in copies:
            send_ok(producer(source), "table", copy.encode(), key=b"k", seconds=120)
        with MirrorMaker(c) as maker:
            for _, target, copy in copies:
                wait_for(lambda t=target, n=copy: maker.is_up() and read_overrides(t, n), 600, f"the configs of {copy}")
                expect_eq(read_overrides(target, copy), want, f"the configs of {copy}")
                expect_eq(wait_for(lambda t=target, n=copy: read_values(t, n), 600, f"records in {copy}")[0], copy.encode(),
                          f"the first record of {copy}")

            c.weir("configs", "set", "topics/kafka.table", "flush.ack=fsync")
            c.weir("configs", "set", "topics/table", "segment.ms=1234567")
            changed = ConfigResource("topic", "table", set_config={**configs, "segment.ms": "1234567"})
            admin = connect_admin(kafka)
            admin.alter_configs([changed])[changed].result()
            for _, target, copy in copies:
                wait_for(lambda t=target, n=copy: read_overrides(t, n)["segment.ms"] == "1234567", 300, f"a change in {copy}")
            expect_eq(read_overrides(c, "kafka.table")["flush.ack"], "fsync", "Weir's own config of a copy")


def pay(cluster: Any, *payments: bytes) -> None:
    """Each in a transaction, which also commits an offset of the group "payer"."""
    p = producer(cluster, transactional_id="payer", transaction_timeout_ms=600000, message_timeout_ms=600000)
    group = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "payer"})
    p.init_transactions(300)
    for payment in payments:
        p.begin_transaction()
        offset = send_ok(p, "paid", payment, seconds=300)
        p.send_offsets_to_transaction([TopicPartition("paid", 0, offset)], group.consumer_group_metadata(), 300)
        (p.abort_transaction if payment == b"aborted" else p.commit_transaction)(300)
    group.close()


def try_verify(c: Cluster) -> Any:
    """None if a side could not be read."""
    done = c.weir("mirror", "verify", mirror.NAME, check=False, timeout=120)
    return done if done.returncode in (0, 1) else None


@test
def a_mirror_of_kafka_is_verified_and_promoted() -> None:
    """apps/mirror_cases.py has the long cases."""
    create_topic(kafka, "paid", {"retention.ms": "987654321"})
    pay(kafka, b"first", b"second", b"aborted")
    wait_for(lambda: mirror.read_offsets(kafka, "paid") == [6], 120, "the last marker")
    with Cluster(1, mirror.CONF) as c:
        create = ("mirror", "create", mirror.NAME, "--from", kafka.bootstrap, "--topics", "paid", "--acls")
        wait_for(lambda: c.weir(*create, check=False).returncode == 0, 120, "the mirror to be created")
        mirror.wait_caught_up(c, kafka, "paid", seconds=120)
        expect_eq(mirror.expect_same_batches(c, kafka, "paid"), 6, "batches")
        expect_eq(read_overrides(c, "paid")["retention.ms"], "987654321", "the copy's retention")
        wait_for(lambda: "ACLs are not enforced" in mirror.run(c, "describe", mirror.NAME), 60, "the note about the authorizer")
        verified = wait_for(lambda: try_verify(c), 300, "Kafka to respond in time")
        expect_eq(verified.returncode, 0, f"the exit code of verify ({verified.stdout})")
        mirror.promote(c)
        expect_eq(positions(c, "payer", "paid", 1), [2], "the group's offset")
        pay(c, b"third")
        wait_for(lambda: [m.value() for m in committed(c, "paid", 1)[0]] == [b"first", b"second", b"third"], 60, "the payments")


def run_tool(line: str, address: str = "") -> tuple[int, str]:
    """Runs `weir`, or `weir` under the name of one of Kafka's tools."""
    name, *args = line.split()
    if address:
        args += ["--controller", address]
    else:
        args += ["-b" if name == "weir" else "--bootstrap-server", kafka.bootstrap]
    for _ in range(20):
        done = subprocess.run([name, *args], executable=WEIR, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=120 * PATIENCE)
        if not TOO_SLOW.search(done.stdout):
            break
    expect("is Apache Kafka" in done.stdout and "controller" not in done.stdout, f"{line}: {done.stdout}")
    return done.returncode, done.stdout


@test
def weir_works_through_kafkas_protocol_or_says_that_this_is_kafka() -> None:
    create_topic(kafka, "seen", {"retention.ms": "987654321"})
    send_ok(producer(kafka), "seen", b"x", seconds=120)
    wait_for(lambda: run_tool("weir groups reset-offsets g seen --to 1 --yes")[0] == 0, 120, "Kafka's coordinator")
    for line, want in {"weir topics describe seen": "retention.ms=987654321",
                       "weir brokers list": kafka.bootstrap,
                       "weir configs get topics/seen": "987654321",
                       "weir groups export g": '"g","seen",0,1',
                       "kafka-topics.sh --list": "\nseen\n",
                       "kafka-configs.sh --describe --topic seen": "retention.ms=987654321",
                       "kafka-get-offsets.sh --topic seen": "seen:0:1",
                       "kafka-consumer-groups.sh --describe --group g": " seen "}.items():
        code, output = run_tool(line)
        expect(code == 0 and want in output, f"{line}: exit code {code}: {output}")
    for line in ("weir cluster health", "weir cluster check", "weir cluster info", "weir doctor", "weir cluster features",
                 "weir quorum status", "weir topics create new", "weir configs set topics/seen retention.ms=-1",
                 "weir configs list", "weir replicas status", "weir acls list", "weir storage usage",
                 "kafka-topics.sh --create --topic new", "kafka-acls.sh --list", "kafka-reassign-partitions.sh --list",
                 "kafka-configs.sh --describe --entity-type users", "kafka-metadata-quorum.sh describe --status"):
        code, output = run_tool(line)
        expect(code == 1 and "needs a Weir cluster" in output, f"{line}: exit code {code}: {output}")
    expect_eq(run_tool("weir quorum status", kafka.controller)[0], 1, "the exit code with Kafka's controller")


with KafkaServer() as kafka:
    main()
