#!/usr/bin/env python3
"""app_adopt.py - Weir takes over the directory of one Apache Kafka node.  kafka_adopt.py has whole clusters."""
import os
import shutil

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from apps.kafka_server import KafkaServer
from apps.story import Cluster, expect_eq, main, test, wait_for
from kafka_adopt import CLUSTER_ID, CONSUMER_GROUP, adopt, conf, done, expect_refusal, send
from lib.cluster import NEVER_FENCED
from lib.moved import committed, positions


def pay(cluster, *payments):
    """Each in a transaction, which also sets the group's offset to its number.  Its value says how it ends."""
    p = Producer(conf(cluster, transactional_id="payer", transaction_timeout_ms=900000))
    group = Consumer(conf(cluster, group_id=CONSUMER_GROUP))
    p.init_transactions(300)
    for number, payment in enumerate(payments, 1):
        p.begin_transaction()
        send(p, "paid", [payment])
        p.send_offsets_to_transaction([TopicPartition("paid", 0, number)], group.consumer_group_metadata(), 300)
        if payment != b"open":
            (p.abort_transaction if payment == b"aborted" else p.commit_transaction)(300)
    group.close()


def take_over(c, kafka):
    c.weir("local", "down")
    broker, controller = (os.path.join(c.nodes[node]["dir"], "data") for node in (1, 101))
    shutil.rmtree(broker)
    shutil.rmtree(controller)
    shutil.move(f"{kafka.dir}/data", broker)
    expect_refusal(c)
    adopt(0, broker, "--into", f"{controller}/weir-controller", "--id", "101", "--yes")
    c.weir("local", "up")
    c.refresh()


def read_payments(c):
    return [m.value() for m in committed(c, "paid", 1)[0]]


@test
def records_offsets_and_transactions_of_kafka_are_adopted():
    with KafkaServer() as kafka, Cluster(1, controller_conf=NEVER_FENCED) as c:
        admin = AdminClient(conf(kafka))
        done(admin.create_topics([NewTopic("paid", 1, 1, config={"retention.ms": "987654321"})], operation_timeout=120))
        pay(kafka, b"first", b"aborted", b"second", b"open")
        kafka.program.end()
        take_over(c, kafka)

        expect_eq(c.json("cluster", "info")["cluster_id"], CLUSTER_ID, "the cluster id")
        expect_eq(c.json("configs", "get", "topics/paid", "retention.ms")["items"][0]["value"], "987654321", "the retention")
        expect_eq(read_payments(c), [b"first", b"second"], "the committed records")
        expect_eq(positions(c, CONSUMER_GROUP, "paid", 1), [3], "the group's offset")
        pay(c, b"third")    # aborts the open transaction
        wait_for(lambda: read_payments(c) == [b"first", b"second", b"third"], 60, "the new record, but not the open one")


main()
