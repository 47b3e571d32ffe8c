"""steady.py - a producer and a consumer on librdkafka; tests/perf/outage.py has the protocol."""
import os
import sys
import threading

from confluent_kafka import Consumer, Producer

SERVERS, NAME, FEED, *SETTINGS = sys.argv[1:]
OPTIONS = {"bootstrap.servers": SERVERS, **dict(setting.split("=") for setting in SETTINGS)}


def report(event, text):
    os.write(1, f"{event} {text}\n".encode())    # one write, because two threads report


def report_delivery(error, record):
    report("failed" if error else "acked", error or record.value().decode())


def consume():
    consumer = Consumer({**OPTIONS, "group.id": NAME, "auto.offset.reset": "earliest"})
    consumer.subscribe([FEED])
    while True:
        record = consumer.poll(1)
        if record is not None and not record.error():
            report("read", record.value().decode())


def poll_deliveries():
    while True:
        producer.poll(1)


# The other two clients are idempotent by default. Without it a retry may duplicate records.
producer = Producer({**OPTIONS, "enable.idempotence": True})
for task in (consume, poll_deliveries) if FEED else (poll_deliveries,):
    threading.Thread(target=task, daemon=True).start()
for line in sys.stdin:
    producer.produce(NAME, line.strip(), partition=int(line.split()[0]), on_delivery=report_delivery)
