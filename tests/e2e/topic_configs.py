#!/usr/bin/env python3
"""topic_configs.py - topic configs that Kafka has and Weir lacked, and those that only Weir has."""
import functools
from typing import Any

from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient, ConfigResource

from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for


def describe_topic(c: Cluster, topic: str) -> dict[str, Any]:
    admin = AdminClient({"bootstrap.servers": c.bootstrap})
    resource = ConfigResource("topic", topic)
    return dict(admin.describe_configs([resource])[resource].result())


def produce_record(c: Cluster, topic: str, codec: str, size: int) -> int:
    """Returns the error code of the delivery report."""
    codes: list[int] = []
    producer = Producer({"bootstrap.servers": c.bootstrap, "compression.type": codec})
    producer.produce(topic, b"x" * size, on_delivery=lambda error, _: codes.append(error.code() if error else 0))
    expect_eq(producer.flush(60 * PATIENCE), 0, "records without a delivery report")
    return codes[0]


@test
def the_decompressed_size_of_a_record_is_limited() -> None:
    with Cluster(brokers=1, conf={"max.decompressed.message.bytes": 5000}) as c:
        c.create("t", rf=1)
        produce = functools.partial(produce_record, c, "t")
        # As in Kafka, seven bytes of this record's framing count.
        expect_eq(produce("zstd", 4993), 0, "a record at the broker's limit")
        expect_eq(produce("zstd", 4994), KafkaError.INVALID_RECORD, "a record above it")
        expect_eq(produce("none", 5100), 0, "an uncompressed record above it")
        c.weir("configs", "set", "topics/t", "max.decompressed.message.bytes=6000")
        expect_eq(produce("gzip", 5100), 0, "a record below the topic's limit")
        expect_eq(produce("gzip", 6100), KafkaError.INVALID_RECORD, "a record above it")


@test
def idle_configs_draw_a_warning_and_extensions_are_marked_read_only() -> None:
    with Cluster(brokers=1) as c:
        created = c.weir("topics", "create", "t", "--config", "remote.copy.lag.ms=5", "--config", "flush.ack=fsync")
        for output in (created.stdout + created.stderr, c.weir("configs", "get", "topics/t").stderr):
            expect("remote.copy.lag.ms is kept, but has no effect" in output, f"no warning in {output!r}")
        expect("topic config has no effect topic=t name=remote.copy.lag.ms" in c.log_text(101), "no warning in the log")

        entries = describe_topic(c, "t")
        expect_eq({name: e.value for name, e in entries.items() if e.is_read_only}, {"flush.ack": "fsync"}, "read-only")
        shown = c.json("configs", "describe", "topics/t", "flush.ack")["items"][0]
        expect_eq((shown["value"], shown["source"], shown["dynamic"]), ("fsync", "topic", True), "flush.ack in weir")
        c.weir("configs", "unset", "topics/t", "flush.ack")
        expect_eq(describe_topic(c, "t")["flush.ack"].value, "none", "flush.ack after it was unset")


@test
def tiered_storage_is_refused_but_a_topic_that_has_it_is_restored() -> None:
    tiered = "remote.storage.enable=true"
    with Cluster(brokers=1) as c:
        refused = c.weir("topics", "create", "t", "--config", tiered, check=False)
        expect(refused.returncode != 0 and "no tiered storage" in refused.stderr, refused.stderr)
        # A restore's mark gives the topic that an earlier release would have created.
        c.weir("topics", "create", "t", "--config", tiered, "--config", "internal.restore=done")
        c.weir("configs", "unset", "topics/t", "internal.restore")
        c.weir("topics", "create", "t", "--config", tiered, "--if-not-exists")
        expect_eq(produce_record(c, "t", "none", 10), 0, "a record")
        backup = f"{c.dir}/backup"
        c.weir("backup", "create", backup)
        for restore in (("topics", "undelete", "t"), ("backup", "restore", backup)):
            c.weir("topics", "delete", "t", "--yes")
            wait_for(lambda restore=restore: c.weir(*restore, check=False).returncode == 0, 60, f"{restore} to succeed")
            expect_eq(describe_topic(c, "t")["remote.storage.enable"].value, "true", f"the config after {restore}")


main()
