#!/usr/bin/env python3
"""quotas.py - clients that use more than they may are held back, told so, and nobody else is."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer
from lib.clients import producer
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import call

INVALID_REQUEST, UNSUPPORTED_VERSION, QUOTA_EXCEEDED = 42, 35, 89


def limits(c):
    """{(user, client id, address, quota): limit}"""
    return {(q["user"], q["client_id"], q["ip"], q["quota"]): q["limit"] for q in c.json("quotas", "list")["items"]}


def send_all(c, client, n_bytes, topic="t"):
    """Returns whether the broker throttled the producer."""
    waits = []
    p = producer(c, client_id=client, throttle_cb=lambda e: waits.append(e.throttle_time), acks="1",
                 **{"message.timeout.ms": 120000, "socket.timeout.ms": 60000, "batch.size": 100000})
    for _ in range(n_bytes // 10000):
        p.produce(topic, os.urandom(10000))
        p.poll(0)
    expect_eq(p.flush(120), 0, f"records of {client} that were not acknowledged")
    return any(waits)


def read_all(c, client, n_bytes, topic="t"):
    """Returns whether the broker throttled the consumer."""
    waits, sizes = [], []
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": client, "client.id": client,
                         "auto.offset.reset": "earliest", "throttle_cb": lambda e: waits.append(e.throttle_time)})
    consumer.subscribe([topic])

    def has_read_all():
        sizes.extend(len(m.value()) for m in consumer.consume(1000, 0.2) if not m.error())
        return sum(sizes) >= n_bytes
    wait_for(has_read_all, 120, f"{client} to read {n_bytes} bytes")
    consumer.close()
    return any(waits)


@test
def a_quota_holds_back_one_client_and_no_other():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        c.weir("quotas", "set", "--client-id", "slow", "produce=1MB/s", "fetch=1MB/s")
        size = 14 * 1000000     # a burst of ten seconds at the quota's rate is not throttled
        expect_eq({client: (send_all(c, client, size), read_all(c, client, size)) for client in ("slow", "fast")},
                  {"slow": (True, True), "fast": (False, False)}, "throttled as producer and as consumer")


@test
def a_user_is_found_under_both_spellings_and_can_be_exempted():
    def alter(user, value):
        entry = {"entity": [{"entity_type": "user", "entity_name": user}], "ops": [{"key": "producer_byte_rate", "value": value}]}
        return call(c, "AlterClientQuotas", 1, entries=[entry])["entries"][0]["error_code"]

    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        c.weir("quotas", "set", "--user", "User:alice", "produce=50KB/s")
        c.weir("quotas", "set", "--user", "User:*", "produce=1KiB/s")
        expect_eq({key[0]: limit for key, limit in limits(c).items()}, {"alice": 50000, "*": 1024}, "limits by user")
        expect_eq([alter("User:ANONYMOUS", value) for value in (1e19, 2 ** 63 - 1)], [INVALID_REQUEST, 0], "errors")
        described = call(c, "DescribeClientQuotas", 1, components=[{"entity_type": "user", "match": "User:ANONYMOUS"}])
        expect_eq(described["entries"][0]["values"][0]["value"], float(2 ** 63 - 1), "the limit")
        expect(not send_all(c, "exempt", 500000), "the default quota applies to the exempted user")
        c.weir("quotas", "set", "--user", "User:ANONYMOUS", "produce=none")
        expect_eq({key[0] for key in limits(c)}, {"alice", "*"}, "users with a quota")


@test
def who_is_held_back_is_shown():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        c.weir("quotas", "set", "--user", "ANONYMOUS", "produce=100kB/s")
        p = producer(c, client_id="busy", acks="1", **{"message.timeout.ms": 120000, "socket.timeout.ms": 60000})
        for _ in range(300):
            p.produce("t", os.urandom(10000))
        p.poll(2)

        def held():
            p.poll(0)
            rows = {u["client_id"]: u for u in c.json("quotas", "top", "--interval", "1s")["items"]}
            return rows.get("busy", {}).get("held_back_percentage", 0) > 20
        wait_for(held, 20, "the client that is held back in quotas top")
        c.weir("quotas", "set", "--user", "ANONYMOUS", "produce=none")
        for _ in range(3000):   # five minutes at the old rate
            p.produce("t", os.urandom(10000))
        expect_eq(p.flush(90), 0, "records that were not acknowledged after the quota was removed")


def alter(c, entity, *ops, version=1, **more):
    """The error; an entity is {type: name}, None the default; a value of None takes the quota away."""
    got = call(c, "AlterClientQuotas", version, **more, entries=[{
        "entity": [{"entity_type": t, "entity_name": n} for t, n in entity.items()],
        "ops": [{"key": k, "value": v or 0, "remove": v is None} for k, v in ops]}])
    return got["entries"][0]["error_code"]


def describe(c, *components, version=1, strict=False):
    got = call(c, "DescribeClientQuotas", version, strict=strict, components=[
        {"entity_type": t, "match_type": m, "match": n} for t, m, n in components])
    return got["error_code"] or [({e["entity_type"]: e["entity_name"] for e in row["entity"]},
                                  {v["key"]: v["value"] for v in row["values"]}) for row in got["entries"]]


@test
def quotas_are_set_and_found_as_in_kafka():
    exact, default, any_name = 0, 1, 2
    with Cluster(brokers=1) as c:
        for version in (0, 1):
            expect_eq(alter(c, {"user": "alice"}, ("producer_byte_rate", 1000.0), version=version), 0, "alter")
            expect_eq(describe(c, ("user", exact, "alice"), version=version),
                      [({"user": "alice"}, {"producer_byte_rate": 1000.0})], "describe")
        expect_eq(alter(c, {"user": None, "client-id": "app"}, ("request_percentage", 12.5)), 0, "a default")
        expect_eq(alter(c, {"ip": "10.0.0.1"}, ("connection_creation_rate", 5.0)), 0, "an address")
        expect_eq(alter(c, {"user": "bob"}, ("producer_byte_rate", 7.0), validate_only=True), 0, "only validated")
        expect_eq(len(describe(c)), 3, "all of them")
        expect_eq(len(describe(c, ("user", any_name, None))), 2, "of users")
        expect_eq(len(describe(c, ("user", any_name, None), strict=True)), 1, "of users alone")
        expect_eq(len(describe(c, ("user", default, None))), 1, "of any user")
        wrong = [({}, ("producer_byte_rate", 1.0)), ({"user": "a", "ip": "10.0.0.1"}, ("producer_byte_rate", 1.0)),
                 ({"group": "a"}, ("producer_byte_rate", 1.0)), ({"user": ""}, ("producer_byte_rate", 1.0)),
                 ({"user": "a"}, ("connection_creation_rate", 1.0)), ({"user": "a"}, ("no_such_rate", 1.0)),
                 ({"user": "a"}, ("producer_byte_rate", 1.5)), ({"user": "a"}, ("producer_byte_rate", -1.0)),
                 ({"user": "a"}, ("request_percentage", float("nan"))), ({"ip": "nobody"}, ("connection_creation_rate", 1.0))]
        for entity, op in wrong:
            expect_eq(alter(c, entity, op), INVALID_REQUEST, f"{op} of {entity}")
        expect_eq(alter(c, {"user": "a"}, ("producer_byte_rate", 1.0), ("producer_byte_rate", 2.0)), INVALID_REQUEST, "twice")
        expect_eq(describe(c, ("user", exact, None)), INVALID_REQUEST, "an exact match without a name")
        expect_eq(describe(c, ("ip", any_name, None), ("user", any_name, None)), INVALID_REQUEST, "an ip and a user")
        expect_eq(describe(c, ("group", any_name, None)), UNSUPPORTED_VERSION, "an unknown entity")
        c.restart(101)
        expect_eq(limits(c)[("alice", None, None, "producer_byte_rate")], 1000, "after a restart of the controller")
        expect_eq(alter(c, {"user": "alice"}, ("producer_byte_rate", None)), 0, "removal")
        expect_eq(describe(c, ("user", exact, "alice")), [], "a quota that is gone")


@test
def partitions_come_no_faster_than_they_may():
    def create(name, version):
        got = call(c, "CreateTopics", version, timeout_ms=10000, topics=[
            {"name": name, "num_partitions": 20, "replication_factor": 1}])
        return got["topics"][0]["error_code"], got.get("throttle_time_ms", 0) > 0
    with Cluster(brokers=1) as c:
        c.weir("quotas", "set", "--user", "ANONYMOUS", "partitions=1/s")
        expect_eq(create("first", 6), (0, True), "one large request may overdraw")
        expect_eq(create("second", 6), (QUOTA_EXCEEDED, True), "the next one waits")
        expect_eq(create("old", 5), (0, True), "a client that does not know the error")


@test
def topics_that_are_made_by_asking_for_them_are_charged_and_have_a_maker():
    with Cluster(brokers=1, conf={"auto.create.topics.enable": "true"}) as c:
        c.weir("quotas", "set", "--user", "ANONYMOUS", "partitions=0.001/s")
        got = call(c, "Metadata", 4, topics=[{"name": "first"}, {"name": "second"}], allow_auto_topic_creation=True)
        expect_eq(([t["topic"] for t in c.json("topics", "list")["items"]], got["throttle_time_ms"]), (["first"], 0), "topics, pause")
        expect("127.0.0.1" in c.weir("events", "--type", "topic", "-o", "json").stdout, "from where it was made")


@test
def the_command_line_pays_for_partitions_too():
    with Cluster(brokers=1) as c:
        c.weir("quotas", "set", "--user", "ANONYMOUS", "partitions=0.01/s")
        c.weir("topics", "create", "first", "-p", "20")
        for command in ("create", "second"), ("alter", "first", "-p", "21"), ("delete", "first", "--yes"):
            done = c.weir("topics", *command, check=False)
            expect(done.returncode and "is exceeded: try again in" in done.stderr, f"{command}: {done.stderr}")
        c.weir("quotas", "set", "--user", "ANONYMOUS", "partitions=none")
        c.weir("topics", "create", "second")


@test
def connections_of_an_address_come_no_faster_than_they_may():
    with Cluster(brokers=1) as c:
        c.weir("quotas", "set", "--ip", "127.0.0.1", "connections=1/s")

        def refused():
            try:
                call(c, "ApiVersions", 0)
                return False
            except (OSError, Failed):
                return True
        expect(any(refused() for _ in range(30)), "thirty connections at once at 1 a second")
        wait_for(lambda: not refused(), 10, "a connection after a while")


if __name__ == "__main__":
    main()
