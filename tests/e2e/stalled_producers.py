#!/usr/bin/env python3
"""stalled_producers.py - librdkafka's send_offsets_to_transaction returns after its group coordinator has stopped."""
import os
import signal
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, Producer, TopicPartition
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.msg import Line, call

WAIT = 30 * PATIENCE
GROUP, TRANSACTION = 0, 1
CLOSING = "looks up its group coordinator again"


def find_key(c, key_type, broker, prefix):
    """Returns a group or transactional id that this broker coordinates."""
    def attempt():
        found = call(c, "FindCoordinator", 4, key_type=key_type, coordinator_keys=[f"{prefix}{i}" for i in range(50)])
        return next((k["key"] for k in found["coordinators"] if k["node_id"] == broker), None)
    return wait_for(attempt, 30, f"a key on broker {broker}")


class Application:
    """Its transactions and records are on broker 1, so none of its other connections notices a stop."""

    def __init__(self, c, name, group_broker):
        conf = {"bootstrap.servers": c.brokers[1]["address"], "log_level": 0}
        self.group, self.offset = find_key(c, GROUP, group_broker, name), 0
        consumer = Consumer({**conf, "group.id": self.group})
        self.metadata = consumer.consumer_group_metadata()
        consumer.close()
        self.producer = Producer({**conf, "transactional.id": find_key(c, TRANSACTION, 1, name)})
        self.producer.init_transactions(WAIT)

    def run_transaction(self):
        """In a thread, because a stalled call ignores its timeout."""
        done = self.offset + 1
        threading.Thread(target=self.commit_offset, args=(done,), daemon=True).start()
        wait_for(lambda: self.offset == done, 30, f"transaction {done}")

    def commit_offset(self, offset):
        self.producer.begin_transaction()
        self.producer.produce("t", "value")
        self.producer.send_offsets_to_transaction([TopicPartition("t", 0, offset)], self.metadata, WAIT)
        self.producer.commit_transaction(WAIT)
        self.offset = offset


def add_offsets(c, software):
    """Returns a connection that stays silent after AddOffsetsToTxn."""
    line = Line(c.brokers[1]["address"])
    line.ask("ApiVersions", 3, client_software_name=software, client_software_version="1")

    def attempt():
        name = find_key(c, TRANSACTION, 1, software)
        got = line.ask("InitProducerId", 4, transactional_id=name, transaction_timeout_ms=600000)
        return got["error_code"] == 0 and line.ask(
            "AddOffsetsToTxn", 0, transactional_id=name, producer_id=got["producer_id"],
            producer_epoch=got["producer_epoch"], group_id="g")["error_code"] == 0
    wait_for(attempt, 30, "AddOffsetsToTxn to succeed")
    return line


def repeat_add_offsets_after(c, move):
    """As a producer does whose first attempt has lost its connection.  Returns the second connection."""
    name = find_key(c, TRANSACTION, 1, "retrying")

    def ask(line, api, version, **fields):
        def attempt():
            got = line.ask(api, version, transactional_id=name, **fields)
            return got["error_code"] == 0 and got
        return wait_for(attempt, 30, f"{api} to succeed")
    with Line(c.brokers[1]["address"]) as first:
        got = ask(first, "InitProducerId", 4, transaction_timeout_ms=600000)
        fields = {"producer_id": got["producer_id"], "producer_epoch": got["producer_epoch"], "group_id": "g"}
        move()
        ask(first, "AddOffsetsToTxn", 0, **fields)
    second = Line(c.brokers[1]["address"])
    second.ask("ApiVersions", 3, client_software_name="rdkafka", client_software_version="1")
    ask(second, "AddOffsetsToTxn", 0, **fields)
    return second


def stop_broker(c, broker, how):
    pid = c.nodes[broker]["pid"]
    os.kill(pid, how)
    wait_for(lambda: not is_alive(pid), 60, f"broker {broker} to stop")


@test
def a_producer_finds_the_new_group_coordinator():
    with Cluster() as c:
        c.create("t", assignment=[[1]])
        for broker, how in ((2, signal.SIGTERM), (3, signal.SIGKILL)):
            app = Application(c, f"app{broker}-", broker)
            app.run_transaction()
            with add_offsets(c, f"other{broker}") as other, add_offsets(c, f"rdkafka{broker}") as silent:
                stop_broker(c, broker, how)
                expect_eq(silent.socket.recv(1), b"", "the end of librdkafka's connection")
                wait_for(lambda app=app, broker=broker: broker not in app.producer.list_topics(timeout=WAIT).brokers,
                         30, "the broker to leave the metadata")
                app.run_transaction()
                expect_eq(other.ask("ApiVersions", 0)["error_code"], 0, "another library's connection")
            expect(CLOSING in c.log_text(1), "the log does not tell of the closed connection")
            if broker == 2:
                c.restart(broker)
                wait_for(lambda: all(len(p["isr"]) == 3 for topic in ("__consumer_offsets", "__transaction_state")
                                     for p in c.json("partitions", "list", topic)["items"]), 60, "full ISRs")


@test
def a_retry_does_not_hide_that_the_group_coordinator_has_moved():
    with Cluster() as c:
        group = find_key(c, GROUP, 2, "g")

        def move():
            stop_broker(c, 2, signal.SIGTERM)
            wait_for(lambda: call(c, "FindCoordinator", 2, key=group, key_type=GROUP)["node_id"] in (1, 3), 30, "the move")
        with repeat_add_offsets_after(c, move) as silent:
            expect_eq(silent.socket.recv(1), b"", "the end of librdkafka's connection")


if __name__ == "__main__":
    main()
