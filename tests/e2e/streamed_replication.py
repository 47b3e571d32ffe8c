#!/usr/bin/env python3
"""streamed_replication.py - leaders stream small batches to their followers, and no client can."""
import os

from confluent_kafka import Consumer, Producer, TopicPartition
from fetch_limits import make_batch
from lib.clients import producer, send_ok, values
from lib.cluster import NEVER_FENCED, PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.secure import Secure
from lib.web import get
from metrics import parse

PARTITIONS = 6
CLUSTER_AUTHORIZATION_FAILED = 31
TIMEOUT = 60 * PATIENCE
BURST = 40    # more batches than it takes to open a stream
CONF = {"http.listener": "127.0.0.1:0", "num.network.threads": 1, "transaction.state.log.num.partitions": 1,
        "offsets.topic.num.partitions": 1}
REQUESTS = ("kafka_network_requestmetrics_totaltimems_count", (("request", "WeirReplicate"),))


def count_stream_requests(c: Cluster, broker: int) -> float:
    login = "admin:" + c.client()["sasl.password"] if isinstance(c, Secure) else None
    return parse(get(c, broker, "/metrics", login=login)[2]).get(REQUESTS, 0)


def find_topic_id(c: Cluster, broker: int) -> object:
    topic = call(c, "Metadata", 12, broker, topics=[{"name": "t"}], allow_auto_topic_creation=False)["topics"][0]
    return None if topic["error_code"] else topic["topic_id"]


def restart_with(c: Cluster, broker: int, name: str, value: object) -> None:
    path = os.path.join(c.brokers[broker]["dir"], "broker.properties")
    with open(path) as f:
        kept = [line for line in f if not line.startswith(name)]
    with open(path, "w") as f:
        f.writelines([*kept, f"{name}={value}\n"])
    c.restart(broker)


def wait_for_identical_replicas(c: Cluster, partitions: int) -> None:
    wait_for(lambda: all(len({c.log_bytes(b, "t", n) for b in c.brokers}) == 1 for n in range(partitions)),
             60, "identical replicas")


def send_burst(p: Producer, prefix: str, partitions: int) -> list[bytes]:
    sent = [f"{prefix}-{i}".encode() for i in range(BURST)]
    for i, value in enumerate(sent):
        p.produce("t", value, partition=i % partitions)
        expect_eq(p.flush(TIMEOUT), 0, "unsent records")
    return sent


def commit_until_streamed(c: Cluster, p: Producer, committed: list[bytes]) -> None:
    """Leaders may move, so any broker's requests count.  A stream's first request has no records."""
    def commit_burst() -> bool:
        before = sum(count_stream_requests(c, b) for b in c.brokers)
        p.begin_transaction()
        committed.extend(send_burst(p, str(len(committed)), PARTITIONS))
        p.commit_transaction(TIMEOUT)
        return sum(count_stream_requests(c, b) for b in c.brokers) >= before + BURST

    wait_for(commit_burst, 60, "records to be streamed")


def read_committed(c: Secure, last: set[bytes]) -> list[bytes]:
    consumer = Consumer({**c.client(), "group.id": "g", "enable.auto.commit": False, "log_level": 0})
    got: list[bytes] = []

    def poll_records() -> bool:
        got.extend(m.value() for m in consumer.consume(1000, 0.1) if not m.error())
        return last <= set(got)

    try:
        consumer.assign([TopicPartition("t", n, 0) for n in range(PARTITIONS)])
        wait_for(poll_records, 60, "the last record of each partition")
    finally:
        consumer.close()
    return got


@test
def transactions_are_streamed_on_a_secure_cluster_and_survive_a_killed_leader() -> None:
    with Secure(conf=CONF, controller_conf=NEVER_FENCED) as c:
        for broker in 2, 3:
            restart_with(c, broker, "num.network.threads", broker)
        c.weir("topics", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
        p = producer(c, transactional_id="x", reconnect_backoff_max_ms=200, **c.client())
        p.init_transactions(TIMEOUT)
        committed: list[bytes] = []
        commit_until_streamed(c, p, committed)

        p.begin_transaction()
        send_burst(p, "aborted", PARTITIONS)
        p.abort_transaction(TIMEOUT)
        p.begin_transaction()
        committed += send_burst(p, "before", PARTITIONS)
        leader = c.wait_leader("t")
        c.kill(leader)
        committed += send_burst(p, "after", PARTITIONS)
        c.restart(leader)
        p.commit_transaction(TIMEOUT)

        commit_until_streamed(c, p, committed)
        expect_eq(sorted(read_committed(c, set(committed[-PARTITIONS:]))), sorted(committed), "committed records")
        wait_for_identical_replicas(c, PARTITIONS)


@test
def a_clients_request_is_refused_or_denied_and_stores_nothing() -> None:
    with Cluster(brokers=2, conf=CONF, controller_conf=NEVER_FENCED) as c:
        c.create("t", rf=2)
        for broker in c.brokers:
            topic_id = wait_for(lambda b=broker: find_topic_id(c, b), 30, "the topic's id")
        batch = {"topic_id": topic_id, "end_offset": 1, "high_watermark": 1, "records": make_batch(100, 0)}
        partitions = [{**batch, "token": token, "partition": n} for token in (0, 1, -1) for n in (0, 1, -1)]
        for broker in c.brokers:
            response = call(c, "WeirReplicate", 0, broker, partitions=partitions)
            expect_eq((response["error_code"], sorted(response["refused"])), (0, list(range(len(partitions)))),
                      f"the response of broker {broker}")
        send_ok(producer(c, enable_idempotence=True), "t", b"real")
        expect_eq(values(c, "t"), [b"real"], "the records")
        wait_for_identical_replicas(c, 1)

        c.weir("--controller", c.nodes[101]["address"], "acls", "allow", "ANONYMOUS", "all", "topics/t")
        restart_with(c, 2, "authorizer.class.name", "weir")
        expect_eq(call(c, "WeirReplicate", 0, 2, partitions=partitions)["error_code"], CLUSTER_AUTHORIZATION_FAILED,
                  "the error for a client that may write the topic")
        wait_for_identical_replicas(c, 1)


@test
def one_broker_with_the_option_off_neither_sends_nor_receives_streams() -> None:
    with Cluster(brokers=2, conf=CONF, controller_conf=NEVER_FENCED) as c:
        restart_with(c, 2, "replica.stream.enable", "false")
        c.create("t", assignment=[[1, 2], [2, 1]])
        p = producer(c)
        for prefix in "abc":
            send_burst(p, prefix, 2)
        wait_for_identical_replicas(c, 2)
        expect(b"c-0" in c.log_bytes(2, "t"), "the last burst is missing")
        expect_eq([count_stream_requests(c, b) for b in c.brokers], [0, 0], "WeirReplicate requests")


main()
