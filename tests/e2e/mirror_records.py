#!/usr/bin/env python3
"""mirror_records.py - a mirror's partitions follow whatever their source does, or stop and say why."""
import re
import time

from lib import web
from lib.clients import producer, read_all, send_ok, values
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.old_source import OldSource

COPYING, IDLE, WAITING, DIVERGED, GAP, STALE, INVALID = range(7)
MAGIC_AT = 16
TWO_SHARDS = {"num.network.threads": 2}


def create_mirror(c, source, *flags):
    c.weir("mirror", "create", "dr", "--from", source.bootstrap, "--topics", ".*", *flags)


def get_status(c, topic):
    """The rows of the topic's partitions, from their leaders."""
    responses = [call(c, "WeirMirrorStatus", 0, broker=b, mirror=None, topics=[{"name": topic}]) for b in c.brokers]
    return {p["partition"]: p for response in responses for t in response["topics"] for p in t["partitions"]}


def wait_status(c, topic, partition=0, says="", **wanted):
    row = {}

    def matches():
        row.update(get_status(c, topic).get(partition, {}))
        return row and all(row[key] == value for key, value in wanted.items()) and says in (row["reason"] or "")
    try:
        wait_for(matches, 60, f"{topic}-{partition} to have {wanted} {says}")
    except Failed as why:
        raise Failed(f"{why}; it has {row}") from None
    return row


def wait_copied(c, topic, end, partition=0):
    wait_status(c, topic, partition, state=COPYING, high_watermark=end, lag_records=0)


def write(source, topic, texts, partition=0):
    """One batch for each text; "key=value" has a key."""
    p = producer(source)
    for text in texts:
        key, _, value = text.rpartition("=")
        send_ok(p, topic, value.encode() or None, partition, key=key.encode() or None)


def expect_same_records(c, source, topic, partition=0):
    copy, original = ([(m.offset(), m.key(), m.value()) for m in read_all(side, topic, partition)] for side in (c, source))
    expect_eq(copy, original, f"the records of {topic}-{partition}")


def read_metric(c, series):
    found = re.search(rf"^{re.escape(series)} (\S+)$", web.get(c, 1, "/metrics")[2], re.M)
    return float(found[1]) if found else None


def read_health(c):
    return " ".join(c.weir("cluster", "check", check=False).stdout.split())


def resume(c):
    c.weir("mirror", "resume", "dr", "--yes")


@test
def leaders_change_on_both_sides_and_an_unclean_election_stops_the_copy():
    with Cluster(brokers=2) as source, Cluster(brokers=2, conf={**TWO_SHARDS, "http.listener": "127.0.0.1:0"}) as c:
        source.create("t", assignment=[[1, 2], [2, 1]], min_insync_replicas=1)
        write(source, "t", "ab")
        create_mirror(c, source, "--replication-factor", "2")
        wait_copied(c, "t", 2)
        wait_for(lambda: "no partition has stopped" in read_health(c), 30, "the health check")

        source.kill(1)
        write(source, "t", "cd")
        write(source, "t", "x", partition=1)
        wait_copied(c, "t", 4)
        c.restart(c.partition("t")["leader"])
        write(source, "t", "e")
        wait_copied(c, "t", 5)
        c.wait_isr("t", [1, 2])
        for node in c.brokers:
            wait_for(lambda n=node: c.log_bytes(n, "t") == source.log_bytes(2, "t"), 30, f"the same bytes on broker {node}")

        source.kill(2)
        wait_status(c, "t", state=WAITING)
        source.restart(1)
        wait_for(lambda: source.partition("t")["leader"] < 0, 30, "t-0 to have no leader")
        source.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss")
        write(source, "t", "CDEFG")
        wait_status(c, "t", state=DIVERGED, truncate_offset=2, log_end=5, says="weir mirror resume dr")
        wait_for(lambda: "t-0 has stopped" in read_health(c), 30, "the health check to name t-0")
        expect_eq(values(c, "t"), [b"a", b"b", b"c", b"d", b"e"], "the copy, which is kept")

        c.restart(c.partition("t")["leader"])
        wait_status(c, "t", state=DIVERGED, truncate_offset=2)

        def is_repaired():    # an order is lost if the leadership moves back just then
            c.weir("mirror", "resume", "dr", "--yes", check=False)
            return get_status(c, "t").get(0, {}).get("log_end") == 7
        wait_for(is_repaired, 60, "the copy to follow the source again")
        wait_copied(c, "t", 7)
        expect_eq(values(c, "t"), [text.encode() for text in "abCDEFG"], "the copy after the order")


@test
def gaps_and_missed_tombstones_stop_a_paused_copy_also_after_a_restart():
    with Cluster(brokers=1) as source, Cluster(brokers=1, conf={**TWO_SHARDS, "http.listener": "127.0.0.1:0"}) as c:
        source.create("trimmed", rf=1)
        source.create("late", rf=1)
        source.create("table", rf=1, cleanup_policy="compact", delete_retention_ms=1000)
        write(source, "trimmed", "ab")
        write(source, "late", "abc")
        source.weir("topics", "trim", "late-0", "--before", "2", "--yes")
        write(source, "table", ["gone=1", "kept=1"])
        create_mirror(c, source)
        for topic, end in (("trimmed", 2), ("late", 3), ("table", 2)):
            wait_copied(c, topic, end)
        expect_same_records(c, source, "late")

        c.weir("mirror", "pause", "dr")
        wait_status(c, "table", state=IDLE)
        write(source, "trimmed", "cdef")
        source.weir("topics", "trim", "trimmed-0", "--before", "4", "--yes")
        write(source, "table", ["gone="])

        def has_lost_tombstone():
            write(source, "table", ["kept=2"])
            source.weir("topics", "compact", "table")
            return b"gone" not in [m.key() for m in read_all(source, "table")]
        wait_for(has_lost_tombstone, 60, "the source to remove the tombstone")
        end = read_all(source, "table")[-1].offset() + 1
        row = wait_status(c, "trimmed", state=IDLE, log_end=2, lag_records=4)
        expect(row["lag_bytes"] > 0 and row["lag_ms"] >= 0, f"the lag of a paused partition: {row}")
        wait_for(lambda: read_metric(c, 'weir_mirror_lag_records{mirror="dr"}') == 4 + end - 2, 30, "the lag in the metrics")

        c.restart(1)
        c.weir("mirror", "resume", "dr", check=False)
        wait_status(c, "trimmed", state=GAP, gap_end=4, says="offsets 2 to 3")
        wait_status(c, "table", state=STALE, truncate_offset=0, says="delete.retention.ms")
        wait_for(lambda: read_metric(c, 'weir_mirror_partitions{mirror="dr",state="stale"}') == 1, 30, "the state in the metrics")
        resume(c)
        wait_copied(c, "trimmed", 6)
        wait_copied(c, "table", end)
        expect_eq(values(c, "trimmed"), [b"a", b"b", b"e", b"f"], "the copy keeps what the source deleted")
        expect_same_records(c, source, "table")


@test
def missed_tombstones_are_noticed_although_their_configs_were_missed_too():
    topics = {"shortened": ("compact", "compact"), "compacted": ("delete", "compact"), "once": ("delete", "delete")}
    with Cluster(brokers=1) as source, Cluster(brokers=1) as c:
        for topic, (before, _) in topics.items():
            source.create(topic, rf=1, cleanup_policy=before)
            write(source, topic, ["gone=1"])
        create_mirror(c, source)
        for topic in topics:
            wait_copied(c, topic, 1)
        c.weir("mirror", "pause", "dr")
        for topic, (_, after) in topics.items():
            wait_status(c, topic, state=IDLE)
            write(source, topic, ["gone="])
            source.weir("configs", "set", f"topics/{topic}", "cleanup.policy=compact", "delete.retention.ms=1", "--yes")

            def has_lost_tombstone(topic=topic):
                write(source, topic, ["kept=2"])
                source.weir("topics", "compact", topic)
                return b"gone" not in [m.key() for m in read_all(source, topic)]
            wait_for(has_lost_tombstone, 60, "the source to remove the tombstone")
            source.weir("configs", "set", f"topics/{topic}", f"cleanup.policy={after}", "--yes")
        c.weir("mirror", "resume", "dr", check=False)
        for topic in topics:
            wait_status(c, topic, state=STALE)


@test
def an_idle_copy_follows_deletions_and_a_denied_one_waits():
    acls = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true"}
    with Cluster(brokers=1, conf=acls) as source, Cluster(brokers=1) as c:
        source.create("t", rf=1)
        source.create("secret", rf=1)
        p = producer(source, linger_ms=1000)
        for value in (b"a", b"b", b"c"):
            p.produce("t", value, partition=0)
        p.flush()
        write(source, "secret", "s")
        source.weir("acls", "allow", "ANONYMOUS", "describe,describe-configs", "topics/secret")
        create_mirror(c, source, "--follow-deletions")
        wait_copied(c, "t", 3)
        source.weir("topics", "trim", "t-0", "--before", "2", "--yes")    # inside the batch
        wait_status(c, "t", state=COPYING, log_start=2)
        expect_same_records(c, source, "t")

        wait_status(c, "secret", state=WAITING, log_end=0, says="READ")
        source.weir("acls", "allow", "ANONYMOUS", "read", "topics/secret")
        wait_copied(c, "secret", 1)


@test
def damaged_batches_old_formats_and_a_topic_recreated_without_ids():
    with Cluster(brokers=1) as source, OldSource(source.bootstrap) as old, Cluster(brokers=1) as c:
        source.create("t", rf=1, partitions=20)
        write(source, "t", "abc")
        source.weir("topics", "trim", "t-0", "--before", "1", "--yes")
        create_mirror(c, old)
        wait_copied(c, "t", 3)
        wait_for(lambda: old.fetches[-1]["session_epoch"] > 0 and not old.fetches[-1]["topics"], 30,
                 "a poll that names none of the idle partitions")

        old.is_down = True
        row = wait_status(c, "t", state=WAITING, says="cannot be reached")
        expect_eq((row["source_end"], row["lag_records"]), (3, 0), "the last known end and lag")
        old.is_down = False

        old.change_records = lambda records: records[:-1] + bytes([records[-1] ^ 1])
        write(source, "t", "d")
        wait_status(c, "t", state=INVALID, log_end=3, says="offset 3")
        old.change_records = lambda records: records[:MAGIC_AT] + b"\1" + records[MAGIC_AT + 1:]
        c.restart(1)
        wait_status(c, "t", state=INVALID, log_end=3, says="0.10 or older")
        old.change_records = lambda records: records

        old.is_down = True
        c.restart(1)
        source.weir("topics", "delete", "t", "--yes")
        source.create("t", rf=1, partitions=20)
        write(source, "t", "ABCDE")
        old.is_down = False
        wait_status(c, "t", state=DIVERGED, truncate_offset=0, log_end=3)
        resume(c)
        wait_copied(c, "t", 5)
        c.restart(1)    # the order is not carried out again, although offsets and epochs are the same
        wait_copied(c, "t", 5)
        expect_eq(c.log_bytes(1, "t"), source.log_bytes(1, "t"), "the copy's bytes")


@test
def a_limit_is_shared_fairly_and_can_be_lifted_at_a_source_without_sessions():
    """At this limit the whole topic would take ten minutes."""
    batches, limit = 300, 40_000
    with Cluster(brokers=1, conf={"max.incremental.fetch.session.cache.slots": 0}) as source, \
            Cluster(brokers=1, conf=TWO_SHARDS) as c:
        source.create("t", rf=1, partitions=4)
        p = producer(source, batch_num_messages=1)
        for i in range(4 * batches):
            p.produce("t", bytes(20_000), partition=i % 4)
        expect_eq(p.flush(120), 0, "unsent records")
        start = time.monotonic()
        create_mirror(c, source, "--limit", str(limit))
        wait_for(lambda: sum(row["log_end"] >= 2 for row in get_status(c, "t").values()) == 4, 60, "progress in all partitions")
        copied = sum(row["log_end"] for row in get_status(c, "t").values())
        # An upper bound, which a slow machine only loosens.  Each shard may be one response ahead.
        expect(copied * 20_000 <= limit * (time.monotonic() - start + 2), f"{copied} batches were copied")
        c.weir("mirror", "alter", "dr", "--limit", "0")
        for partition in range(4):
            wait_copied(c, "t", batches, partition)


if __name__ == "__main__":
    main()
