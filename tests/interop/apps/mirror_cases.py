"""mirror_cases.py - what a mirror of Apache Kafka must do, whichever version that is.  The cases share one Kafka cluster."""
import contextlib
import itertools
import os
import subprocess
from collections.abc import Callable
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewPartitions

from .kafka_cluster import BROKERS, KafkaCluster
from .mirror_way_back import mirror_maker_takes_the_clients_back
from .mirror_workload import (CHANGELOGS, COMPACTED, COUNTS, LIMIT_S, PARTITIONS, REPARTITION, TOPIC_PATTERN, Workload, configure,
                              create_topic, retry)
from .story import Cluster, expect, expect_eq, main, test, wait_for

# isort: split
from lib import mirror
from lib.moved import committed
from lib.msg import call_at

KAFKA_DEFAULTS = {"log.retention.hours": 1000, "message.max.bytes": 3000000}
TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, BROKER = 2, 3, 4, 5, 4
READ, WRITE, DESCRIBE, DESCRIBE_CONFIGS = 3, 4, 8, 10
ANY, DENY, ALLOW, LITERAL, PREFIXED = 1, 2, 3, 3, 4


def send(c: Any, topic: str, values: list[str], **options: Any) -> None:
    p, errors = Producer(configure(c, enable_idempotence=True, linger_ms=100, **options)), []
    for value in values:
        p.produce(topic, value, partition=0, on_delivery=lambda error, _: errors.append(error))
    expect_eq((p.flush(LIMIT_S), errors), (0, [None] * len(values)), f"the results of writing to {topic}")


def read_values(c: Any, topic: str) -> list[str]:
    return [m.value().decode() for m in committed(c, topic, 1)[0]]


def expect_verified(weir: Cluster, *args: str) -> None:
    items = weir.json("mirror", "verify", mirror.NAME, *args, check=False)["items"]
    expect(items, "verify has compared nothing")
    expect_eq([i for i in items if i["result"] != "same" and (i["topic"], i["result"]) != (REPARTITION, "skipped")], [],
              "the findings of verify")


def is_compacted(c: Any) -> bool:
    end = (mirror.read_offsets(c, "table") or [0])[0]
    return sum(m.offset() < end for m in committed(c, "table", 1, enough=end)[0]) < end // 2


def compare_logs(weir: Cluster, kafka: KafkaCluster) -> None:
    whole = ("orders", "payments", *COUNTS, *CHANGELOGS)
    mirror.wait_caught_up(weir, kafka, *whole, "table", REPARTITION, seconds=LIMIT_S)
    expect_verified(weir)
    print(f"    {mirror.expect_same_batches(weir, kafka, *whole)} batches are equal")
    for topic in whole:
        for partition in range(PARTITIONS):
            wait_for(lambda t=topic, p=partition: len({weir.log_bytes(b, t, p) for b in weir.brokers}) == 1, 60,
                     f"the replicas of {topic}-{partition} to be equal")
    ours, theirs = ({m.offset(): (m.key(), m.value(), m.timestamp()) for m in committed(c, "table", 1)[0]} for c in (weir, kafka))
    expect_eq([offset for offset in ours.keys() & theirs.keys() if ours[offset] != theirs[offset]], [], "differences in the table")
    expect_eq(*({record[0]: record for record in side.values()} for side in (ours, theirs)), "the latest records of the table")


def kill_brokers(weir: Cluster, kafka: KafkaCluster, load: Workload) -> None:
    for node in BROKERS:
        kafka.kill(node)
        weir.kill(node)
        load.wait_writes()
        kafka.wait_brokers(*(n for n in BROKERS if n != node))
        kafka.start(node)
        weir.restart(node)
        kafka.wait_in_sync()
        wait_for(lambda: all(len(p["isr"]) == len(p["replicas"]) for p in weir.json("partitions", "list")["items"]), LIMIT_S,
                 "Weir's replicas to be in sync")


def skip_purged_records(weir: Cluster, kafka: KafkaCluster, load: Workload) -> None:
    """Streams trims its repartition topic every half minute, and so overtakes a mirror that is away."""
    def is_overtaken() -> bool:
        starts, ends = mirror.read_offsets(kafka, REPARTITION, -2), mirror.read_offsets(weir, REPARTITION)
        return bool(starts and ends) and all(start > end for start, end in zip(starts, ends, strict=True))
    mirror.run(weir, "pause", mirror.NAME, REPARTITION)
    load.wait(is_overtaken, "Streams to trim")
    mirror.run(weir, "resume", mirror.NAME, REPARTITION, "--yes")
    for partition in range(PARTITIONS):
        mirror.wait_partition_state(weir, REPARTITION, "gap", partition)
    mirror.run(weir, "resume", mirror.NAME, REPARTITION, "--yes")


def expect_clients_are_named(weir: Cluster, load: Workload) -> None:
    source = weir.json("mirror", "promote", mirror.NAME, "--dry-run", check=False)["source"]
    expect_eq((source["problem"], source["quiet"]), (None, False), "the source in the dry run")
    expect_eq({g["group"] for g in source["groups"]}, {*load.groups, "counter"}, "the active groups")
    written = {partition for producer in source["producers"] for partition in producer["partitions"]}
    expect({"orders-0", "payments-0", "counts-disk-0"} <= written, f"the active producers: {source['producers']}")


def expect_java_is_refused(weir: Cluster, load: Workload) -> None:
    said = subprocess.run([*load.java, weir.bootstrap, "write", "orders"], capture_output=True, text=True, timeout=LIMIT_S)
    refusals = [line for line in said.stdout.splitlines() if line.startswith("refused ")]
    expect(said.returncode == 0 and len(refusals) == 2 and all("read-only" in line for line in refusals), said.stdout + said.stderr)


def clients_continue_after_kills_and_a_promotion(kafka: KafkaCluster) -> None:
    with Cluster(3, mirror.CONF) as weir, contextlib.ExitStack() as stack:
        load = Workload(kafka, weir.dir)
        with load.produce_to(kafka):
            with load.consume_from(kafka):
                load.wait_writes()
                load.wait_reads(kafka)
                load.wait(lambda: is_compacted(kafka), "Kafka to compact")
                mirror.create(weir, kafka, topics=TOPIC_PATTERN)
                mirror.wait_topic_state(weir, "payments", "active")
                stack.enter_context(load.watch(weir))
                kill_brokers(weir, kafka, load)
                skip_purged_records(weir, kafka, load)
                load.wait_reads(kafka)
                expect_clients_are_named(weir, load)
            load.wait_writes()    # the groups switch with a backlog
        compare_logs(weir, kafka)
        expect_java_is_refused(weir, load)
        mirror.promote(weir)
        load.run_on(weir)
        load.expect_exactly_once(weir)
        expect_verified(weir, "orders", "payments", "table", *COUNTS, *CHANGELOGS)


def make_acl(user: str, operation: int, kind: int, name: str, pattern: int = LITERAL, permission: int = ALLOW) -> dict[str, Any]:
    return {"resource_type": kind, "resource_name": name, "resource_pattern_type": pattern, "principal": f"User:{user}",
            "host": "*", "operation": operation, "permission_type": permission}


def create_acls(kafka: KafkaCluster, acls: list[dict[str, Any]]) -> None:
    expect_eq({r["error_code"] for r in kafka.call("CreateAcls", 2, creations=acls)["results"]}, {0}, "the errors of CreateAcls")
    for node in BROKERS:
        wait_for(lambda n=node: all(acl in list_acls(kafka.address(n)) for acl in acls), 60, "Kafka to apply the ACLs")


def list_acls(address: str) -> list[dict[str, Any]]:
    response = call_at(address, "DescribeAcls", 2, resource_type_filter=ANY, resource_name_filter=None, pattern_type_filter=ANY,
                       principal_filter=None, host_filter=None, operation=ANY, permission_type=ANY)
    return [{"resource_type": r["resource_type"], "resource_name": r["resource_name"], "resource_pattern_type": r["pattern_type"], **acl}
            for r in response["resources"] for acl in r["acls"]]


def list_quotas(address: str) -> dict[Any, float]:
    entries = call_at(address, "DescribeClientQuotas", 1, components=[], strict=False)["entries"]
    return {(frozenset((part["entity_type"], part["entity_name"]) for part in e["entity"]), v["key"]): v["value"]
            for e in entries for v in e["values"]}


def set_quota(kafka: KafkaCluster, key: str, value: float, **entity: str | None) -> None:
    parts = [{"entity_type": kind.replace("_", "-"), "entity_name": name} for kind, name in entity.items()]
    response = kafka.call("AlterClientQuotas", 1, entries=[{"entity": parts, "ops": [{"key": key, "value": value}]}])
    expect_eq(response["entries"][0]["error_code"], 0, "the error of AlterClientQuotas")


def commit_offset(kafka: KafkaCluster, group: str, topic: str, offset: int) -> None:
    def commit() -> bool:
        topics = [{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": offset}]}]
        kafka.call("FindCoordinator", 1, key=group)
        return any(call_at(kafka.address(n), "OffsetCommit", 7, group_id=group, topics=topics)["topics"][0]["partitions"][0]["error_code"]
                   == 0 for n in BROKERS)
    wait_for(commit, LIMIT_S, f"a commit of {group}")


def the_listed_rights_suffice_over_sasl_ssl(kafka: KafkaCluster) -> None:
    config = kafka.add_user("mirror")
    for topic in ("secured", "secured-from-the-mirror"):
        create_topic(kafka, topic)
    send(kafka, "secured", ["a", "b", "c"])
    for group in ("billing", "hidden"):
        commit_offset(kafka, group, "secured", 2)
    create_acls(kafka, [make_acl("mirror", READ, TOPIC, "secured"), make_acl("mirror", DESCRIBE_CONFIGS, TOPIC, "secured"),
                        make_acl("mirror", DESCRIBE, GROUP, "billing")])
    with Cluster(1, {**mirror.CONF, "authorizer.class.name": "weir", "super.users": "User:ANONYMOUS"}) as weir:
        address = weir.bootstrap
        weir.weir("mirror", "create", mirror.NAME, "--from", kafka.secure, "--source-config", config, "--topics", "secured.*")
        mirror.wait_caught_up(weir, kafka, "secured")
        wait_for(lambda: '"billing","secured",0,2' in weir.weir("groups", "export", "billing", check=False).stdout, 60, "the offset")
        expect_verified(weir, "--source-config", config)
        expect_eq([t["topic"] for t in mirror.describe(weir)["topics"]], ["secured"], "the copies")

        copied = [make_acl("alice", WRITE, TOPIC, "secured"), make_acl("alice", READ, GROUP, "bill", PREFIXED),
                  make_acl("alice", WRITE, TRANSACTIONAL_ID, "payer"), make_acl("eve", READ, TOPIC, "secured", permission=DENY)]
        wildcard = make_acl("eve", READ, TOPIC, "*", permission=DENY)
        foreign = make_acl("alice", READ, TOPIC, "elsewhere")
        create_acls(kafka, [*copied[:-1], wildcard, foreign,
                            *(make_acl("mirror", op, CLUSTER, "kafka-cluster") for op in (DESCRIBE, DESCRIBE_CONFIGS))])
        set_quota(kafka, "producer_byte_rate", 123456, user="alice")
        set_quota(kafka, "consumer_byte_rate", 1e9, user=None)
        set_quota(kafka, "request_percentage", 12.5, user="CN=bob,O=a b", client_id="app/1")
        weir.weir("mirror", "alter", mirror.NAME, "--acls", "--quotas")
        wait_for(lambda: all(acl in list_acls(address) for acl in copied), 60, "the ACLs")
        expect(not any(acl in list_acls(address) for acl in (foreign, wildcard)), "an ACL of another topic was copied")
        wait_for(lambda: len(list_quotas(address)) == 3 and list_quotas(address) == list_quotas(kafka.address(1)), 60, "the quotas")

        # With DESCRIBE on the cluster Kafka lists every group, also those whose offsets it denies.
        mirror.run(weir, "promote", mirror.NAME, "--wait", "10s", code=6, says=["denies DESCRIBE on group", "--groups"])
        weir.weir("mirror", "alter", mirror.NAME, "--groups", "billing")
        source = weir.json("mirror", "promote", mirror.NAME, "--dry-run", "--source-config", config)["source"]
        expect_eq((source["problem"], source["quiet"]), (None, True), "the source in the dry run")
        mirror.promote(weir)


def read_configs(address: str, topic: str) -> dict[str, str]:
    response = call_at(address, "DescribeConfigs", 4, resources=[{"resource_type": TOPIC, "resource_name": topic, "configuration_keys": None}])
    return {entry["name"]: entry["value"] for entry in response["results"][0]["configs"]}


def set_config(kafka: KafkaCluster, kind: int, resource: str, name: str, value: str | None) -> None:
    configs = [{"name": name, "config_operation": int(value is None), "value": value}]
    response = kafka.call("IncrementalAlterConfigs", 1, resources=[{"resource_type": kind, "resource_name": resource, "configs": configs}])
    expect_eq(response["responses"][0]["error_code"], 0, f"the error for {name}")


def broker_defaults_arrive_as_topic_configs(kafka: KafkaCluster) -> None:
    create_topic(kafka, "configured", config={"segment.ms": "7654321"})
    with Cluster(1, {**mirror.CONF, "log.retention.bytes": 1000000}) as weir:
        def wait_configs(want: dict[str, str]) -> None:
            wait_for(lambda: want.items() <= read_configs(weir.bootstrap, "configured").items(), 60, f"the configs {want}")
        mirror.create(weir, kafka, topics="configured")
        wait_configs({"retention.ms": "3600000000", "max.message.bytes": "3000000", "segment.ms": "7654321", "retention.bytes": "-1"})
        set_config(kafka, BROKER, "", "log.cleaner.delete.retention.ms", "99999999")
        set_config(kafka, TOPIC, "configured", "segment.ms", None)
        wait_configs({"delete.retention.ms": "99999999", "segment.ms": "604800000"})
        set_config(kafka, BROKER, "", "log.cleaner.delete.retention.ms", None)
        wait_configs({"delete.retention.ms": "86400000"})
        expect_verified(weir)


def a_recreated_topic_detaches_its_copy(kafka: KafkaCluster) -> None:
    create_topic(kafka, "recreated")
    send(kafka, "recreated", ["old"] * 3)
    with Cluster(1, mirror.CONF) as weir:
        mirror.create(weir, kafka, topics="recreated")
        mirror.wait_caught_up(weir, kafka, "recreated")
        weir.pause(1)    # it misses the deletion, and finds a longer log with the same epoch
        kafka.delete_topics("recreated")
        create_topic(kafka, "recreated")
        for _ in range(3):
            send(kafka, "recreated", ["new"] * 3)
        weir.resume(1)
        mirror.wait_topic_state(weir, "recreated", "detached")
        expect_eq(read_values(weir, "recreated"), ["old"] * 3, "the detached copy")
        weir.weir("topics", "delete", "recreated", "--yes")
        mirror.wait_caught_up(weir, kafka, "recreated")
        mirror.expect_same_batches(weir, kafka, "recreated")


def an_unclean_election_stops_the_partition(kafka: KafkaCluster) -> None:
    create_topic(kafka, "unclean", replica_assignment=[[1, 2]], config={"unclean.leader.election.enable": "true"})
    send(kafka, "unclean", ["kept"] * 3)
    with Cluster(1, mirror.CONF) as weir:
        mirror.create(weir, kafka, topics="unclean")
        kafka.kill(2)
        send(kafka, "unclean", ["lost"] * 3)
        kafka.wait_brokers(1, 3)
        mirror.wait_caught_up(weir, kafka, "unclean")
        kafka.kill(1)
        kafka.start(2)
        kafka.wait_brokers(2, 3)
        send(kafka, "unclean", ["new"] * 5)
        kafka.start(1)
        mirror.wait_partition_state(weir, "unclean", "diverged", seconds=LIMIT_S)
        expect_eq(read_values(weir, "unclean"), ["kept"] * 3 + ["lost"] * 3, "the stopped copy")
        kafka.wait_in_sync()
        mirror.run(weir, "verify", mirror.NAME, code=1)
        mirror.run(weir, "resume", mirror.NAME, "--yes")
        mirror.wait_caught_up(weir, kafka, "unclean")
        mirror.expect_same_batches(weir, kafka, "unclean")
        expect_eq(read_values(weir, "unclean"), ["kept"] * 3 + ["new"] * 5, "the resumed copy")


def unusual_logs_are_copied(kafka: KafkaCluster) -> None:
    """Every codec, a batch above the topic's present limit, a log start inside a batch, and a partition that is added later."""
    create_topic(kafka, "unusual", config={"message.timestamp.type": "LogAppendTime"})
    send(kafka, "unusual", ["trimmed", "trimmed", "first"])
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        send(kafka, "unusual", [codec * 100] * 10, compression_type=codec)
    send(kafka, "unusual", [os.urandom(1400000).hex()], message_max_bytes=3000000)
    set_config(kafka, TOPIC, "unusual", "max.message.bytes", "10000")
    trim = [{"name": "unusual", "partitions": [{"partition_index": 0, "offset": 2}]}]
    call_at(mirror.find_leaders(kafka, "unusual")[0], "DeleteRecords", 1, topics=trim, timeout_ms=20000)
    expect_eq(mirror.read_offsets(kafka, "unusual", -2), [2], "Kafka's log start")
    with Cluster(3, mirror.CONF) as weir:
        mirror.create(weir, kafka, topics="unusual")
        mirror.wait_caught_up(weir, kafka, "unusual")
        admin = AdminClient(configure(kafka))
        admin.create_partitions([NewPartitions("unusual", 2)], operation_timeout=60)["unusual"].result()
        wait_for(lambda: len(mirror.read_offsets(weir, "unusual") or []) == 2, 60, "the added partition")
        mirror.wait_caught_up(weir, kafka, "unusual")
        expect_eq(mirror.read_offsets(weir, "unusual", -2), [2, 0], "the copy's log starts")
        mirror.expect_same_batches(weir, kafka, "unusual")
        expect_verified(weir)


def a_log_without_its_old_markers_is_copied(kafka: KafkaCluster) -> None:
    """Kafka's cleaner removes aborted records, then empties and removes markers and tombstones."""
    # Before 3.1 a marker's age is that of its segment, which must therefore not be merged with new ones.
    small = {"segment.bytes": "2000"} if kafka.has_zookeeper else {}
    create_topic(kafka, "cleaned", config={**COMPACTED, **small, "segment.ms": "500", "delete.retention.ms": "1000"})
    p, numbers = Producer(configure(kafka, transactional_id="cleaned", transaction_timeout_ms=600000)), itertools.count()
    retry(p.init_transactions)

    def write_and_look() -> bool:
        n = next(numbers)
        p.begin_transaction()
        p.produce("cleaned", None if n % 4 == 0 else str(n), str(n % 5))
        p.produce("cleaned", str(n), "once" if n == 1 else "often")
        p.flush(LIMIT_S)
        retry(p.abort_transaction if n % 3 == 2 else p.commit_transaction)
        return n > 30 and len(mirror.read_batches(kafka, "cleaned")) < n // 2
    wait_for(write_and_look, LIMIT_S, "Kafka to remove markers")
    set_config(kafka, TOPIC, "cleaned", "delete.retention.ms", None)
    p.begin_transaction()
    p.produce("cleaned", "open", "open")
    p.flush(LIMIT_S)
    with Cluster(1, mirror.CONF) as weir:
        mirror.create(weir, kafka, topics="cleaned")
        mirror.wait_caught_up(weir, kafka, "cleaned")
        expect_verified(weir)
        mirror.run(weir, "promote", mirror.NAME, "--wait", "10s", code=6, says="transaction")
        retry(p.commit_transaction)
        mirror.promote(weir)
        ours, theirs = ({m.key(): m.value() for m in committed(c, "cleaned", 1)[0]} for c in (weir, kafka))
        expect_eq(*({key: value for key, value in side.items() if value} for side in (ours, theirs)), "the latest values")
        expect_eq((ours[b"once"], ours[b"open"]), (b"1", b"open"), "the first and the last transaction")


CASES = (unusual_logs_are_copied, a_log_without_its_old_markers_is_copied,
         broker_defaults_arrive_as_topic_configs, the_listed_rights_suffice_over_sasl_ssl, a_recreated_topic_detaches_its_copy,
         an_unclean_election_stops_the_partition, clients_continue_after_kills_and_a_promotion, mirror_maker_takes_the_clients_back)


def run_cases(version: str) -> None:
    """Runs the cases, or those that the command line names."""
    def add_test(case: Callable[[KafkaCluster], None]) -> None:
        def run() -> None:
            kafka.reset()
            case(kafka)
        run.__name__, run.__module__ = case.__name__, "__main__"    # test() ignores the functions of imported modules
        test(run)
    with KafkaCluster(version, KAFKA_DEFAULTS) as kafka:
        for case in CASES:
            add_test(case)
        main()
