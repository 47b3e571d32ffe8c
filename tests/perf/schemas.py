#!/usr/bin/env python3
"""schemas.py - decoding by `weir topics consume`, beside confluent-kafka's deserializers in Python.

    make perf-schemas

Both read the same orders from a broker.  weir's time includes its start and writing JSON; Python only builds objects.
It fails if weir needs more CPU time or more elapsed time.  RECORDS= sets the number per format.
"""
import json
import os
import random
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "interop"))
from apps.schemas.install import restart_with_serializers

restart_with_serializers()

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, message_factory
from lib.cluster import Cluster, expect, expect_eq
from lib.records import LIMIT_S, SMALL, consume
from lib.schema_registry import SchemaRegistry

RECORDS = int(os.environ.get("RECORDS", 100_000))
MESSAGES = {"Item": {"sku": "string", "count": "int", "price": "double"},
            "Order": {"id": "int", "customer": "string", "score": "double", "items": "Item"}}


def make_order(rng):
    items = [{"sku": f"sku-{rng.randrange(10**6)}", "count": rng.randint(1, 9), "price": rng.randint(1, 9999) / 100}
             for _ in range(3)]
    return {"id": rng.randint(1, 10**9), "customer": rng.choice(["Ada Miller", "Jörg Weiß"]), "score": rng.random(), "items": items}


def make_avro_schema(name):
    return {"type": "record", "name": name, "fields": [
        {"name": field, "type": {"type": "array", "items": make_avro_schema(kind)} if kind in MESSAGES else kind}
        for field, kind in MESSAGES[name].items()]}


def make_protobuf_class():
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", syntax="proto3")
    types = {"string": {"type": "TYPE_STRING"}, "int": {"type": "TYPE_INT32"}, "double": {"type": "TYPE_DOUBLE"},
             "Item": {"type": "TYPE_MESSAGE", "type_name": ".Item", "label": "LABEL_REPEATED"}}
    for name, fields in MESSAGES.items():
        file.message_type.add(name=name, field=[{"name": field, "number": number, **types[kind]}
                                                for number, (field, kind) in enumerate(fields.items(), 1)])
    return message_factory.GetMessages([file])["Order"]


def list_formats(client):
    order = make_protobuf_class()
    protobuf = ProtobufSerializer(order, client)
    return [("avro", AvroSerializer(client, json.dumps(make_avro_schema("Order"))), AvroDeserializer(client)),
            ("protobuf", lambda value, context: protobuf(order(**value), context), ProtobufDeserializer(order)),
            # weir does not validate while it decodes.
            ("json", JSONSerializer('{"type":"object"}', client), JSONDeserializer('{"type":"object"}', conf={"validate": False}))]


def fill_topic(c, topic, values):
    c.weir("topics", "create", topic, "-p", "1")
    writer = Producer({"bootstrap.servers": c.bootstrap, "queue.buffering.max.messages": 0})
    for i in range(RECORDS):
        writer.produce(topic, values[i % len(values)])
    expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")


def read_in_python(reader, deserialize, context):
    reader.assign([TopicPartition(context.topic, 0, 0)])
    left = RECORDS
    while left:
        messages = reader.consume(min(left, 1000), LIMIT_S)
        expect(messages, "the consumer received nothing")
        left -= len([deserialize(message.value(), context) for message in messages])


def measure(function, *args):
    """Returns the result, the records per second, and the records per CPU second, with child processes."""
    start, cpu = time.monotonic(), sum(os.times()[:4])
    result = function(*args)
    return result, RECORDS / (time.monotonic() - start), RECORDS / max(sum(os.times()[:4]) - cpu, 0.01)


def main():
    rng, slower = random.Random(1), []
    orders = [make_order(rng) for _ in range(1000)]
    print(f"{'records':10}{'weir/s':>14}{'Python/s':>14}{'weir/CPU s':>14}{'Python/CPU s':>14}")
    with Cluster(**SMALL) as c, SchemaRegistry() as registry:
        for topic, serialize, deserialize in list_formats(SchemaRegistryClient({"url": registry.url})):
            context = SerializationContext(topic, MessageField.VALUE)
            fill_topic(c, topic, [serialize(order, context) for order in orders])
            output, weir, weir_cpu = measure(consume, c, topic, "--schema-registry", registry.url)
            expect(list(map(json.loads, output.splitlines())) == [orders[i % len(orders)] for i in range(RECORDS)],
                   f"weir decoded other values from {topic}")
            with Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "enable.auto.commit": False,
                           "fetch.queue.backoff.ms": 10}) as reader:
                _, python, python_cpu = measure(read_in_python, reader, deserialize, context)
            print(f"{topic:10}{weir:14,.0f}{python:14,.0f}{weir_cpu:14,.0f}{python_cpu:14,.0f}", flush=True)
            if weir < python or weir_cpu < python_cpu:
                slower.append(topic)
    expect(not slower, f"weir is slower for {slower}")


if __name__ == "__main__":
    main()
