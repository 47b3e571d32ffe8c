"""pusher.py BOOTSTRAP - a producer and a consumer of confluent-kafka that work until the standard input ends."""
import select
import sys

from confluent_kafka import Consumer, Producer

producer = Producer({"bootstrap.servers": sys.argv[1], "client.id": "rdkafka-producer"})
consumer = Consumer({"bootstrap.servers": sys.argv[1], "client.id": "rdkafka-consumer", "group.id": "rdkafka"})
consumer.subscribe(["t"])
while not select.select([sys.stdin], [], [], 0.05)[0]:
    producer.produce("t", b"record")
    producer.poll(0)
    consumer.poll(0)
consumer.close()
sys.exit(producer.flush(60))
