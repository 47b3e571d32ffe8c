#!/usr/bin/env python3
"""app_schemas.py - random schemas and values pass between confluent-kafka's serializers and `weir`, in both directions.

SEED= is the first seed, and SEEDS= the number of schemas per format.  apps/schemas has the generators.
"""
import json
import os
import random

from apps.schemas.install import restart_with_serializers

restart_with_serializers()

from apps.schemas import random_avro, random_json, random_protobuf
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.serialization import MessageField, SerializationContext
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test
from lib.records import LIMIT_S, SMALL, consume_json, produce
from lib.schema_registry import SchemaRegistry

FIRST_SEED, SEEDS = int(os.environ.get("SEED", 1)), int(os.environ.get("SEEDS", 60))


def check_decoding(c, registry, writer, case):
    """Returns the values as weir shows them."""
    for value in case.values:
        context = SerializationContext("in", MessageField.VALUE, [])
        writer.produce("in", case.serialize(value, context), headers=context.headers)
    expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")
    records = consume_json(c, "in", "--schema-registry", registry.url, "--from", -len(case.values))
    for record, value in zip(records, case.values, strict=True):
        expect("error" not in record["value_schema"], f"not decoded: {record}")
        case.check_json(record["value"], value)
    return [record["value"] for record in records]


def check_encoding(c, registry, reader, case, subject, shown):
    args = ("out", "--schema-registry", registry.url, "--value-schema", subject, *case.produce_flags)
    for value in case.invalid:
        produce(c, *args, data=json.dumps(value).encode(), code=1, says="cannot encode")
    produce(c, *args, data="\n".join(map(json.dumps, shown)).encode())
    for message, value in zip(reader.consume(len(shown), LIMIT_S), case.values, strict=True):
        case.check_record(message.value(), value, SerializationContext("out", MessageField.VALUE))


def check_format(generate_case):
    with Cluster(**SMALL) as c, SchemaRegistry() as registry:
        c.weir("topics", "create", "in", "out", "-p", "1")
        client = SchemaRegistryClient({"url": registry.url})
        kafka = {"bootstrap.servers": c.bootstrap, "log_level": 0}
        with Producer(kafka) as writer, Consumer({**kafka, "group.id": "g", "enable.auto.commit": False}) as reader:
            reader.assign([TopicPartition("out", 0, 0)])
            for seed in range(FIRST_SEED, FIRST_SEED + SEEDS):
                subject = f"seed-{seed}"
                conf = {"subject.name.strategy": lambda *_, name=subject: name}
                if seed % 4 == 0:
                    conf["schema.id.serializer"] = header_schema_id_serializer
                try:
                    case = generate_case(random.Random(seed), client, conf)
                    check_encoding(c, registry, reader, case, subject, check_decoding(c, registry, writer, case))
                except Exception as error:
                    raise Failed(f"SEED={seed} SEEDS=1: {error!r}; {registry.list_versions(subject)}") from error


@test
def avro_agrees_with_confluent_kafka():
    check_format(random_avro.generate_case)


@test
def json_schema_agrees_with_confluent_kafka():
    check_format(random_json.generate_case)


@test
def protobuf_agrees_with_confluent_kafka():
    check_format(random_protobuf.generate_case)


if __name__ == "__main__":
    main()
