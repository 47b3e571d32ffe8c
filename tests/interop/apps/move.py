"""move.py BOOTSTRAP NAME - a mover on librdkafka; exactly_once.py says what it does."""
import sys

from confluent_kafka import Consumer, Producer

servers, name = sys.argv[1:]
writer = Producer({"bootstrap.servers": servers, "transactional.id": name})
writer.init_transactions(60)
reader = Consumer({"bootstrap.servers": servers, "group.id": name, "group.instance.id": name,
                   "auto.offset.reset": "earliest", "enable.auto.commit": False})
reader.subscribe(["in"])
while True:
    records = [m for m in reader.consume(500, 0.02) if not m.error()]
    if records:
        writer.begin_transaction()
        for m in records:
            writer.produce(name, b"+" + m.value(), partition=m.partition())
        writer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata(), 60)
        writer.commit_transaction(60)
