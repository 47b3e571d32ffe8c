"""rack_consumer.py BOOTSTRAP RACK - prints the values of partition 0 of the topic t, for ten minutes at most."""
import sys

from confluent_kafka import Consumer, TopicPartition

consumer = Consumer({"bootstrap.servers": sys.argv[1], "client.rack": sys.argv[2], "group.id": "none", "enable.auto.commit": False})
consumer.assign([TopicPartition("t", 0, 0)])
for _ in range(6000):
    for message in consumer.consume(1000, 0.1):
        if not message.error():
            print(message.value().decode(), flush=True)
