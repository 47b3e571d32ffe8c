#!/usr/bin/env python3
"""format2.py - what format version 2 added opens whole, node by node: groups, transactions, users, ACLs, quotas,
delegation tokens and compacted logs."""
import os
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, "..", "..", "e2e"), os.path.join(HERE, "..")]
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from delegation import ON, create, delegate, topics, user
from lib.cluster import PATIENCE, expect, expect_eq, main, test, wait_for
from lib.secure import Secure
from rolling import Old

CONF = {**ON, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3}
SECONDS = 60 * PATIENCE


class OldSecure(Secure, Old):
    pass


def settings(c, **more):
    return {**c.client(), "bootstrap.servers": c.bootstrap, "log_level": 0, **more}


def read(c, topic, isolation):
    consumer = Consumer(settings(c, **{"group.id": "none", "enable.auto.commit": False, "enable.partition.eof": True,
                                       "isolation.level": isolation, "fetch.wait.max.ms": 10}))
    got = []

    def is_at_end():
        polled = consumer.consume(1000, 0.05)
        got.extend((m.offset(), m.key(), m.value()) for m in polled if not m.error())
        return any(m.error() and m.error().code() == KafkaError._PARTITION_EOF for m in polled)
    try:
        consumer.assign([TopicPartition(topic, 0, -2)])
        wait_for(is_at_end, 60, f"the end of {topic}")
        return got
    finally:
        consumer.close()


def with_group(c, group, action):
    consumer = Consumer(settings(c, **{"group.id": group}))
    try:
        return action(consumer)
    finally:
        consumer.close()


def committed(c, group, topic):
    return with_group(c, group, lambda g: g.committed([TopicPartition(topic, 0)], SECONDS)[0].offset)


def begin_transaction(c, name, value, group, offset):
    p = Producer(settings(c, **{"transactional.id": name, "transaction.timeout.ms": 600000}))
    p.init_transactions(SECONDS)
    p.begin_transaction()
    p.produce("t", value, partition=0)
    expect_eq(p.flush(SECONDS), 0, "records not acknowledged")
    with_group(c, group, lambda g: p.send_offsets_to_transaction([TopicPartition("t", 0, offset)],
                                                                 g.consumer_group_metadata(), SECONDS))
    return p


def fill(c):
    """Returns the token, and a producer whose transaction is open."""
    c.weir("cluster", "features", "upgrade", "group.version", "transaction.version")
    c.weir("topics", "create", "t")
    c.weir("topics", "create", "table", "--config", "cleanup.policy=compact", "--config", "internal.segment.bytes=2000")
    p = Producer(settings(c, **{"batch.num.messages": 10}))
    for i in range(600):
        p.produce("table", key=b"%d" % (i % 50), value=None if i >= 590 else b"%d" % i, partition=0)
    expect_eq(p.flush(SECONDS), 0, "records not acknowledged")
    c.weir("topics", "compact", "table")
    with_group(c, "plain", lambda g: g.commit(offsets=[TopicPartition("table", 0, 7)], asynchronous=False))
    begin_transaction(c, "done", b"committed", "done", 1).commit_transaction(SECONDS)
    begin_transaction(c, "undone", b"aborted", "undone", 2).abort_transaction(SECONDS)
    c.weir("acls", "allow", "alice", "read", "topics/t")
    c.weir("quotas", "set", "--user", "alice", "produce=10MB/s")
    token = create(user(c, "alice"))
    wait_for(lambda: read(c, "t", "read_uncommitted") and len(read(c, "t", "read_committed")) == 1, 30, "the markers")
    return token, begin_transaction(c, "open", b"open", "open", 3)


def observe(c, token):
    return {
        "all records": read(c, "t", "read_uncommitted"),
        "committed records": read(c, "t", "read_committed"),
        "the compacted log": read(c, "table", "read_committed"),
        "offsets": [committed(c, "plain", "table"), committed(c, "done", "t"), committed(c, "undone", "t")],
        "the token's topics": [topics(delegate(c, token, broker=b)) for b in c.brokers],
        **{kind: c.json(kind, "list")["items"] for kind in ("users", "acls", "quotas")},
    }


def expect_same(c, token, before, when):
    c.weir("cluster", "health", "--until-healthy", "60s", check=False, timeout=90)
    for what, got in observe(c, token).items():
        expect_eq(got, before[what], f"{what} {when}")


@test
def everything_stays_after_each_node():
    with OldSecure(conf=CONF) as c:
        token, producer = fill(c)
        before = observe(c, token)
        expect_eq((len(before["the compacted log"]), before["offsets"][:2]), (50, [7, 1]), "what the release stored")
        for node, *how in (1, "--kill"), (101,), (2,), (3, "--kill"):
            c.upgrade(node, *how)
            for topic in "t", "table":
                c.wait_isr(topic, [1, 2, 3])
            expect_same(c, token, before, f"after node {node}")
        producer.commit_transaction(SECONDS)
        wait_for(lambda: [r[2] for r in read(c, "t", "read_committed")] == [b"committed", b"open"], 30,
                 "the transaction that the release began")
        expect_eq(committed(c, "open", "t"), 3, "its offset")

        # The new features apply to old data.
        with tempfile.TemporaryDirectory() as directory:
            c.weir("backup", "create", directory)
            c.weir("backup", "restore", directory, "table", "--as", "copy")
        expect_eq(read(c, "copy", "read_committed"), before["the compacted log"], "a restored copy")
        c.weir("topics", "delete", "table", "--yes")
        wait_for(lambda: c.weir("topics", "undelete", "table", check=False).returncode == 0, 30, "the undelete")
        expect_eq(read(c, "table", "read_committed"), before["the compacted log"], "an undeleted topic")
        wait_for(lambda: committed(c, "plain", "table") == 7, 30, "the undeleted topic's offset")
        c.weir("topics", "delete", "table", "--yes")
        c.weir("topics", "create", "table")
        expect(committed(c, "plain", "table") < 0, "a recreated topic inherited an offset")


if __name__ == "__main__":
    main()
