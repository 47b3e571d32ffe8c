#!/usr/bin/env python3
"""isolation.py - a leader that is cut off from the cluster, but not from clients, turns them away.

Every timeout of a client or a request is far above the bound of the wait for it, so only the broker
can have ended the request.
"""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, TopicPartition
from cuts import BOSS, Split, enter_namespace, sh
from lib.clients import producer, send_ok, values
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.msg import Line

LONG_MS = 300000
OTHERS = (2, 3, BOSS)
NEW_REQUESTS = [
    ("Metadata", 9, {"topics": None}),
    ("FindCoordinator", 4, {"key_type": 0, "coordinator_keys": ["g"]}),
    ("Heartbeat", 4, {"group_id": "g", "generation_id": 1, "member_id": "m"}),
    ("EndTxn", 3, {"transactional_id": "x", "producer_id": 1, "producer_epoch": 0, "committed": True}),
]


def is_closed(line):
    """Waits for a response or for the end of the connection."""
    try:
        return line.socket.recv(1) == b""
    except ConnectionResetError:
        return True


def send_long_poll(line, wait_ms):
    line.send("Fetch", 12, replica_id=-1, max_wait_ms=wait_ms, min_bytes=1, max_bytes=1000, topics=[
        {"topic": "t", "partitions": [{"partition": 0, "fetch_offset": 1, "partition_max_bytes": 1000}]}])


def is_turned_away(address, api, version, fields):
    with Line(address) as line:
        line.send(api, version, **fields)
        return is_closed(line)


def read_next(reader):
    return wait_for(lambda: [m.value() for m in reader.consume(1, 0.1) if not m.error()], 60, "a record")[0]


def read_first_value(address):
    reader = Consumer({"bootstrap.servers": address, "client.id": "weir", "group.id": "g", "enable.auto.commit": False})
    reader.assign([TopicPartition("t", 0, 0)])
    value = read_next(reader)
    reader.close()
    return value


@test
def clients_of_an_isolated_leader_move_to_the_new_one():
    with Split() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        only_leader = {"bootstrap.servers": c.nodes[1]["address"], "socket.timeout.ms": LONG_MS}
        writer = producer(c, enable_idempotence=True, request_timeout_ms=LONG_MS, message_timeout_ms=LONG_MS, **only_leader)
        reader = Consumer({"group.id": "g", "enable.auto.commit": False, **only_leader})
        reader.assign([TopicPartition("t", 0, 0)])
        send_ok(writer, "t", b"before")
        expect_eq(read_next(reader), b"before", "the first record")
        for node in OTHERS:
            c.cut(1, node)
        send_ok(writer, "t", b"during", seconds=60)
        expect_eq(read_next(reader), b"during", "the second record")
        reader.close()
        c.heal()
        c.wait_isr("t", [1, 2, 3])
        expect_eq(values(c, "t"), [b"before", b"during"], "records")


@test
def a_broker_without_routes_serves_only_weir_until_they_return():
    """Here connections fail at once, as they do when a network interface is down."""
    with Split() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"before")
        address = c.nodes[1]["address"]
        with Line(address) as waiting:
            send_long_poll(waiting, LONG_MS)
            try:
                for node in OTHERS:
                    c.cut(1, node)
                    sh(f"ip -n w1 route add unreachable 10.99.0.{node}")
                expect(is_closed(waiting), "the waiting fetch got a response")
                for request in NEW_REQUESTS:
                    expect(is_turned_away(address, *request), f"{request[0]} got a response")
                expect_eq([t["topic"] for t in c.json("topics", "list", "-b", address)["items"]], ["t"], "topics")
                expect_eq(read_first_value(address), b"before", "the record, read with client.id=weir")
            finally:
                sh("ip -n w1 route flush type unreachable")
        c.heal()
        wait_for(lambda: not is_turned_away(address, *NEW_REQUESTS[0]), 60, "broker 1 to serve Metadata")


@test
def the_option_keeps_a_cut_off_broker_serving():
    cluster = Split()
    cluster.broker_options = {"broker.isolation.enable": "false"}
    with cluster as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        send_ok(producer(c), "t", b"before")
        for node in OTHERS:
            c.cut(1, node)
        with Line(c.nodes[1]["address"]) as waiting:
            send_long_poll(waiting, 5000)    # twice as long as the detection takes
            expect(not is_closed(waiting), "the connection was closed")


if __name__ == "__main__":
    main(setup=enter_namespace)
