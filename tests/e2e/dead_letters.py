#!/usr/bin/env python3
"""dead_letters.py - records that a share group gives up reach its dead-letter topic, whatever is in the way."""
import os

from lib.clients import producer, read_all, send_ok
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.share_consumer import ACCEPT, REJECT, RELEASE, SHARE_CONF, ShareConsumer, configure_group
from lib.share_partition import SharePartition

ACCEPTS = {"errors_deadletterqueue_group_enable": "true"}
PREFIX = "__dlq.errors."
TOPIC_AUTHORIZATION_FAILED = 29


def configure(c, copies=True, **more):
    configure_group(c, "g", share_auto_offset_reset="earliest", errors_deadletterqueue_topic_name="dlq.t",
                    errors_deadletterqueue_copy_record_enable=str(copies).lower(), **more)


def produce(c, records, **conf):
    """In one batch, if they fit."""
    p = producer(c, linger_ms=1000, **conf)
    for record in records:
        p.produce("t", partition=0, **record)
    expect_eq(p.flush(60), 0, "records that were not produced")


def wait_until_archived(c, offset, broker=1):
    state = SharePartition(c, "g", "t", broker)
    wait_for(lambda: state.summarize()[1] == offset, 60, f"start offset {offset}")


def read_letters(c):
    """{source offset: message}; a dead letter may be written twice."""
    return {int(dict(m.headers())[PREFIX + "offset"]): m for m in read_all(c, "dlq.t")}


def get_omission(letter):
    return dict(letter.headers()).get(PREFIX + "copy.omitted", b"").decode()


def wait_for_fault(c, words):
    """With None, until there is no fault."""
    def is_reported():
        found = [f["detail"] for f in c.json("cluster", "check", check=False)["items"] if f["check"] == "dead letters"]
        return any(words in detail for detail in found) if words else not found
    wait_for(is_reported, 60, f"health to report {words}")


@test
def a_dead_letter_waits_for_its_topic_and_survives_its_leader():
    with Cluster(conf=SHARE_CONF) as c:
        c.create("t", [[1, 2, 3]])
        configure(c, share_delivery_count_limit=2)
        produce(c, [{"key": f"k{n}", "value": f"v{n}", "headers": [("trace", b"%d" % n), ("none", None)]} for n in range(4)],
                compression_type="zstd")
        with ShareConsumer(c, "g", "t") as consumer:
            records = consumer.take(4)
            consumer.settle([records[0], records[2]], ACCEPT)
            consumer.settle([records[1]], REJECT)
            consumer.settle([records[3]], RELEASE)
            consumer.settle(consumer.take(1), RELEASE)
            wait_for_fault(c, "weir topics create dlq.t")
            c.create("dlq.t", [[3, 2]])
            wait_for_fault(c, "weir configs set topics/dlq.t errors.deadletterqueue.group.enable=true")
            wait_until_archived(c, 1)

            c.wait_isr("__share_group_state", [1, 2, 3])
            c.kill(1)
            expect_eq(c.wait_leader("t", other_than=1), 2, "the next leader, which writes to another broker")
            c.weir("configs", "set", "topics/dlq.t", "errors.deadletterqueue.group.enable=true")
            send_ok(producer(c), "t", b"next")
            records = consumer.take(1)
            expect_eq([r.offset for r in records], [4], "deliveries after the change of leader")
            consumer.settle(records, ACCEPT)
            wait_until_archived(c, 5, broker=2)
        wait_for_fault(c, None)
        letters = read_letters(c)
        expect_eq(sorted(letters), [1, 3], "offsets with a dead letter")
        for n, count, cause in (1, b"1", b"rejected"), (3, b"2", b"delivery limit"):
            named = [(PREFIX + name, value) for name, value in (("topic", b"t"), ("partition", b"0"), ("offset", b"%d" % n),
                                                                ("group", b"g"), ("delivery.count", count))]
            expect_eq((letters[n].key(), letters[n].value(), letters[n].headers()[:-1]),
                      (b"k%d" % n, b"v%d" % n, [("trace", b"%d" % n), ("none", None), *named]), f"the dead letter of offset {n}")
            expect(cause in dict(letters[n].headers())[PREFIX + "message"], f"the cause of offset {n}")


@test
def waiting_dead_letters_end_with_the_state_of_their_group():
    """Here they wait because they would return to the topic that they come from."""
    for command in ["reset-offsets", "g", "--to", "latest"], ["delete", "g"]:
        with Cluster(1, conf=SHARE_CONF, controller_conf=NEVER_FENCED) as c:
            c.create("dlq.t", rf=1, **ACCEPTS)
            configure(c)
            send_ok(producer(c), "dlq.t", b"v")
            with ShareConsumer(c, "g", "dlq.t") as consumer:
                consumer.settle(consumer.take(1), REJECT)
            wait_for_fault(c, "another dead-letter topic")
            wait_for(lambda c=c, words=command: c.weir("groups", *words, "--yes", check=False).returncode == 0, 60, "an empty group")
            wait_for_fault(c, None)
            expect_eq(len(read_all(c, "dlq.t")), 1, "records in the topic")


@test
def a_record_that_cannot_be_copied_still_gets_its_dead_letter():
    with Cluster(1, conf=SHARE_CONF, controller_conf=NEVER_FENCED) as c:
        c.create("t", rf=1)
        c.create("dlq.t", rf=1, max_message_bytes=5000, cleanup_policy="compact", **ACCEPTS)
        configure(c)
        values = [b"trimmed", b"small", os.urandom(20000), b"a" * 200000, *[b"%d" % n for n in range(100)]]
        produce(c, [{"value": v} for v in values], compression_type="lz4")
        with ShareConsumer(c, "g", "t") as consumer:
            records = consumer.take(len(values))
            call(c, "DeleteRecords", 2, topics=[{"name": "t", "partitions": [{"offset": 1}]}], timeout_ms=30000)
            consumer.settle(records, REJECT)
            wait_until_archived(c, len(values))
        letters = read_letters(c)
        expect_eq([letters[n].value() for n in sorted(letters)], [b"", b"small", b"", *values[3:]], "the copies")
        expect_eq({n: get_omission(m) for n, m in letters.items() if get_omission(m)},
                  {0: "The record no longer exists.", 2: "The record is too large for this topic."}, "omissions")
        expect_eq(letters[1].key(), b"g:t:0:1", "the key that a compacted topic needs")


@test
def compaction_keeps_dead_letters_without_a_copy():
    def has_lost_tombstone():
        send_ok(writer, "dlq.t", b"rolls the segment", key=b"filler")
        return b"tombstone" not in [m.key() for m in read_all(c, "dlq.t")]

    with Cluster(1, conf={**SHARE_CONF, "log.cleaner.backoff.ms": 100}, controller_conf=NEVER_FENCED) as c:
        c.create("t", rf=1)
        c.create("dlq.t", rf=1, cleanup_policy="compact", segment_ms=100, delete_retention_ms=1, min_cleanable_dirty_ratio=0, **ACCEPTS)
        configure(c, copies=False)
        produce(c, [{"value": "v"}] * 2)
        with ShareConsumer(c, "g", "t") as consumer:
            consumer.settle(consumer.take(2), REJECT)
            wait_until_archived(c, 2)
        writer = producer(c)
        send_ok(writer, "dlq.t", None, key=b"tombstone")
        wait_for(has_lost_tombstone, 60, "the removal of a later tombstone")
        expect_eq([m.key() for m in read_all(c, "dlq.t") if m.headers()], [b"g:t:0:0", b"g:t:0:1"], "the dead letters")


@test
def a_missing_topic_is_created_if_the_broker_may():
    with Cluster(1, conf={**SHARE_CONF, "num.network.threads": 3}, controller_conf=NEVER_FENCED) as c:
        c.create("t", rf=1)
        configure(c, copies=False, share_partition_max_record_locks=4000)
        c.weir("configs", "set", "brokers/", "errors.deadletterqueue.auto.create.topics.enable=true")
        produce(c, [{"key": "k", "value": "v", "headers": [("trace", b"1")]}] * 3000)
        with ShareConsumer(c, "g", "t") as consumer:
            consumer.settle(consumer.take(3000, max_records=3000), REJECT)
            wait_until_archived(c, 3000)
        letters = read_letters(c)
        expect_eq(sorted(letters), list(range(3000)), "offsets with a dead letter")
        expect_eq({(m.key(), m.value(), len(m.headers())) for m in letters.values()}, {(None, None, 6)}, "dead letters without a copy")


@test
def naming_a_dead_letter_topic_needs_a_permission_on_it():
    with Cluster(1, conf={"authorizer.class.name": "weir"}, controller_conf=NEVER_FENCED) as c:
        def allow(operation, resource):
            c.weir("--controller", c.nodes[101]["address"], "acls", "allow", "ANONYMOUS", operation, resource)

        def name_topic(topic):
            configs = [{"name": "errors.deadletterqueue.topic.name", "value": topic}]
            return call(c, "IncrementalAlterConfigs", 1, resources=[{"resource_type": 32, "resource_name": "g", "configs": configs}]
                        )["responses"][0]["error_code"]

        allow("all", "groups/g")
        allow("write", "topics/dlq.mine")
        allow("read", "topics/dlq.other")
        wait_for(lambda: name_topic("dlq.mine") == 0, 30, "the ACLs to apply")
        expect_eq(name_topic("dlq.other"), TOPIC_AUTHORIZATION_FAILED, "naming a topic that the caller may only read")
        done = c.weir("configs", "set", "groups/g", "errors.deadletterqueue.topic.name=dlq.other", check=False)
        expect(done.returncode and "dlq.other" in done.stderr, f"the same with weir: {done.stderr}")


if __name__ == "__main__":
    main()
