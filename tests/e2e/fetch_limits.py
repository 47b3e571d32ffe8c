#!/usr/bin/env python3
"""fetch_limits.py - byte limits of Fetch responses, and responses that do not depend on the number of shards.

SEED=7 runs the comparison of 1, 2 and 8 shards with other records and requests.
"""
import contextlib
import os
import random
import select
import struct
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from adopt import crc32c
from confluent_kafka import Consumer
from lib.clients import producer
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import Line, call
from lib.wire import uvarint
from metrics import counted, metrics

SEED = int(os.environ.get("SEED", "1"))
TOPICS = {"a": 11, "b": 5}
ALL = [(topic, p) for topic, n in TOPICS.items() for p in range(n)]
FOREVER_MS = 600000


def make_batch(size, time_ms, writer=(-1, -1), sequence=-1):
    """One record of that size; transactional if the writer has a producer id."""
    record = b"\0\0\0\1" + uvarint(2 * size) + b"x" * size + b"\0"
    body = struct.pack(">hiqqqhii", 16 * (writer[0] >= 0), 0, time_ms, time_ms, *writer, sequence, 1)
    body += uvarint(2 * len(record)) + record
    return struct.pack(">qiibI", 0, len(body) + 9, 0, 2, crc32c(body)) + body


def split_batches(records):
    """[(offset, size)]; fails on a fragment."""
    found, at = [], 0
    while at < len(records):
        expect(at + 12 <= len(records), "a fragment of a batch header")
        offset, length = struct.unpack_from(">qi", records, at)
        found.append((offset, 12 + length))
        at += 12 + length
    expect_eq(at, len(records), "bytes of whole batches")
    return found


def by_topic(items, name_key="topic", list_key="partitions"):
    """[(topic, item)] as a request lists them, in the same order."""
    topics = []
    for topic, item in items:
        if not topics or topics[-1][name_key] != topic:
            topics.append({name_key: topic, list_key: []})
        topics[-1][list_key].append(item)
    return topics


def append(line, topic, partition, batch, transactional_id=None):
    def is_accepted():
        data = [{"name": topic, "partition_data": [{"index": partition, "records": batch}]}]
        got = line.ask("Produce", 9, transactional_id=transactional_id, acks=-1, timeout_ms=30000, topic_data=data)
        return got["responses"][0]["partition_responses"][0]["error_code"] == 0
    wait_for(is_accepted, 30, f"a write to {topic}-{partition}")


def fetch_fields(wanted, **fields):
    """wanted: [(topic, partition, offset, max bytes)]."""
    return dict(fields, topics=by_topic(
        (t, {"partition": p, "fetch_offset": offset, "partition_max_bytes": most}) for t, p, offset, most in wanted))


def partitions_of(response):
    expect_eq(response["error_code"], 0, "error of the fetch")
    return [dict(p, topic=t["topic"], records=split_batches(p["records"] or b""))
            for t in response["responses"] for p in t["partitions"]]


def fetch(line, wanted, **fields):
    return partitions_of(line.ask("Fetch", 12, **fetch_fields(wanted, **fields)))


@contextlib.contextmanager
def broker_of(shards, **configs):
    conf = {"num.network.threads": shards, "http.listener": "127.0.0.1:0", "transaction.state.log.num.partitions": 2,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
    with Cluster(brokers=1, conf=conf) as c:
        for topic, n in TOPICS.items():
            c.create(topic, partitions=n, rf=1, **configs)
        with Line(c.brokers[1]["address"]) as line:
            yield c, line


def write_transaction(line, where, size, time_ms, commits):
    def accepted(api, version, error=lambda r: r["error_code"], **fields):
        return wait_for(lambda: not error(r := line.ask(api, version, **fields)) and r, 30, api)

    accepted("FindCoordinator", 3, key="w", key_type=1)
    got = accepted("InitProducerId", 1, transactional_id="w", transaction_timeout_ms=FOREVER_MS)
    writer = got["producer_id"], got["producer_epoch"]
    accepted("AddPartitionsToTxn", 3, lambda r: r["results_by_topic_v3_and_below"][0]["results_by_partition"][0][
        "partition_error_code"], v3_and_below_transactional_id="w", v3_and_below_producer_id=writer[0],
        v3_and_below_producer_epoch=writer[1], v3_and_below_topics=[{"name": where[0], "partitions": [where[1]]}])
    append(line, *where, make_batch(size, time_ms, writer, 0), "w")
    accepted("EndTxn", 3, transactional_id="w", producer_id=writer[0], producer_epoch=writer[1], committed=commits)

    def is_marked():
        p = fetch(line, [(*where, 0, 0)])[0]
        return p["last_stable_offset"] == p["high_watermark"]
    wait_for(is_marked, 30, "the transaction's marker")


def write_history(line, rng, start_ms):
    """Returns the end offset of each partition; the last one stays empty."""
    ends = dict.fromkeys(ALL, 0)
    for i in range(300):
        where, size = rng.choice(ALL[:-1]), rng.choice([1, 30, 200, 200, 900, 3000])
        if rng.random() < 0.12:
            write_transaction(line, where, size, start_ms + i, rng.random() < 0.3)
            ends[where] += 2
        else:
            append(line, *where, make_batch(size, start_ms + i))
            ends[where] += 1
    return ends


def check_limits(got, wanted, max_bytes):
    limits = {(t, p): most for t, p, _, most in wanted}
    sizes = [size for p in got for _, size in p["records"]]
    expect(len(sizes) <= 1 or sum(sizes) <= max_bytes, f"{sizes} in a response of at most {max_bytes} bytes")
    n_batches = 0
    for p in got:
        size, n_batches = sum(size for _, size in p["records"]), n_batches + len(p["records"])
        expect(n_batches <= 1 or size <= limits[p["topic"], p["partition_index"]], f"too many bytes: {p}")
        last = p["records"][-1][0] if p["records"] else -1
        expect(all(a["first_offset"] <= last for a in p["aborted_transactions"] or []), f"aborts of no record: {p}")


def draw_limit(rng):
    return rng.choice([0, rng.randrange(400), rng.randrange(4000), rng.randrange(20000), 1 << 20])


def read_sizes(line, ends):
    """{(topic, partition, offset): bytes of its batch}."""
    sizes = {}
    for where, end in ends.items():
        for at in range(end):
            if (*where, at) not in sizes:
                sizes.update({(*where, offset): n for offset, n in fetch(line, [(*where, at, 1 << 20)])[0]["records"]})
    return sizes


def omits_partition(got, wanted, max_bytes, sizes):
    """Is a partition empty although the limits have room for its first batch?"""
    used = 0
    for p, (*where, offset, most) in zip(got, wanted):
        first, left = sizes.get((*where, offset)), max_bytes - used
        if first and not p["records"] and (used == 0 or first <= min(most, left)):
            return True
        used += sum(n for _, n in p["records"])
        if used and left < most and (*where, offset + len(p["records"])) in sizes:
            break
    return False


def fetch_loaded(line, wanted, max_bytes, sizes, **fields):
    """A response does not wait for a partition whose files have to be opened; a later one has it."""
    def try_fetch():
        got = fetch(line, wanted, max_bytes=max_bytes, **fields)
        check_limits(got, wanted, max_bytes)
        return not omits_partition(got, wanted, max_bytes, sizes) and got
    return wait_for(try_fetch, 30, f"all partitions of {wanted} that fit {max_bytes} bytes")


def random_fetches(line, rng, ends, sizes):
    for _ in range(400):
        wanted = [(*where, rng.randint(0, ends[where] + (rng.random() < 0.05)), draw_limit(rng))
                  for where in rng.sample(ALL, rng.randint(1, len(ALL)))]
        max_bytes = draw_limit(rng)
        got = fetch_loaded(line, wanted, max_bytes, sizes, isolation_level=rng.randrange(2))
        expect_eq(any(p["records"] for p in got), any(offset < ends[t, p] for t, p, offset, _ in wanted), "progress")
        yield (wanted, max_bytes), got


def session_fetches(line, rng, ends, sizes, mine):
    """Reads these partitions to their ends in one session, in which each gets its turn."""
    offsets, limits, waited = dict.fromkeys(mine, 0), {where: draw_limit(rng) for where in mine}, dict.fromkeys(mine, 0)
    changed, session = mine, 0
    for epoch in range(sum(ends.values())):
        max_bytes = rng.randrange(3000)
        fetch_loaded(line, [(*w, offsets[w], sizes.get((*w, offsets[w]), 0)) for w in mine], 1 << 20, sizes)
        response = line.ask("Fetch", 12, **fetch_fields([(*w, offsets[w], limits[w]) for w in changed], session_id=session,
                                                        session_epoch=epoch, max_bytes=max_bytes, isolation_level=1))
        got, session = partitions_of(response), response["session_id"]
        check_limits(got, [(*w, 0, limits[w]) for w in mine], max_bytes)
        served = {(p["topic"], p["partition_index"]): p["records"][-1][0] + 1 for p in got if p["records"]}
        offsets.update(served)
        changed = list(served)
        waited = {w: 0 if w in served or offsets[w] == ends[w] else waited[w] + 1 for w in mine}
        expect(max(waited.values()) < len(mine), f"a partition starves: {waited}")
        yield ("session", mine, epoch), got
        if not served:
            break
    expect_eq(offsets, {w: ends[w] for w in mine}, "offsets at the end of the session")


def other_requests(line, rng, ends, start_ms):
    for _ in range(20):
        some = rng.sample(ALL, rng.randint(1, len(ALL)))
        times = by_topic(((t, {"partition_index": p, "timestamp": rng.choice([-1, -2])}) for t, p in some), "name")
        yield times, line.ask("ListOffsets", 7, replica_id=-1, isolation_level=rng.randrange(2), topics=times)
        epochs = by_topic((t, {"partition": p, "leader_epoch": 0}) for t, p in some)
        yield epochs, line.ask("OffsetForLeaderEpoch", 4, topics=epochs)
        yield some, [d["topics"] for d in line.ask("DescribeLogDirs", 4, topics=by_topic(some))["results"]]
        got = line.ask("DescribeProducers", 0, topics=by_topic(some, "name", "partition_indexes"))
        yield some, [(t["name"], p["partition_index"], [w["producer_epoch"] for w in p["active_producers"]])
                     for t in got["topics"] for p in t["partitions"]]
        data = by_topic(((t, {"index": p, "records": make_batch(9, start_ms)}) for t, p in some), "name", "partition_data")
        yield some, line.ask("Produce", 9, transactional_id=None, acks=-1, timeout_ms=30000, topic_data=data)
    cuts = by_topic(((t, {"partition_index": p, "offset": rng.randint(0, ends[t, p])}) for t, p in ALL), "name")
    yield cuts, line.ask("DeleteRecords", 2, topics=cuts, timeout_ms=30000)


def transcript(shards, start_ms):
    """[(request, response)].  Producer ids are left out: a retry may use one up."""
    rng = random.Random(SEED)
    with broker_of(shards, internal_segment_bytes=8192) as (_, line):
        ends = write_history(line, rng, start_ms)
        sizes = read_sizes(line, ends)
        fetches = [*random_fetches(line, rng, ends, sizes), *session_fetches(line, rng, ends, sizes, ALL)]
        for where in ALL[:3]:    # a connection that reads one partition moves to that partition's shard
            fetches += session_fetches(line, rng, ends, sizes, [where])
        aborts = [a for _, got in fetches for p in got for a in p["aborted_transactions"] or []]
        expect(aborts, "no response had an aborted transaction")
        for a in aborts:
            del a["producer_id"]
        return fetches + list(other_requests(line, rng, ends, start_ms))


@test
def the_same_responses_from_1_2_and_8_shards():
    start_ms = int(time.time() * 1000)
    one = transcript(1, start_ms)
    for shards in 2, 8:
        many = transcript(shards, start_ms)
        for (request, want), (_, got) in zip(one, many):
            expect_eq(got, want, f"seed {SEED}, {shards} shards, response to {request}")
        expect_eq(len(many), len(one), "number of responses")


@test
def min_bytes_counts_all_shards_and_a_full_response_does_not_wait():
    """A fetch that waited for max_wait_ms would run into the socket's timeout."""
    batch = make_batch(500, int(time.time() * 1000))
    for shards in 1, 8:
        with broker_of(shards) as (c, line), Line(c.brokers[1]["address"]) as writer:
            wanted = [("a", p, 0, 1 << 20) for p in range(4)]
            line.send("Fetch", 12, **fetch_fields(wanted, min_bytes=3 * len(batch), max_wait_ms=FOREVER_MS))
            for p in range(3):
                expect(not select.select([line.socket], [], [], 0.1)[0], f"a response with {p} of 3 batches")
                append(writer, "a", p, batch)
            expect_eq([len(p["records"]) for p in partitions_of(line.receive("Fetch", 12))], [1, 1, 1, 0], "batches")
            got = fetch(line, wanted, min_bytes=2 * len(batch) - 1, max_bytes=2 * len(batch) - 1, max_wait_ms=FOREVER_MS)
            expect_eq([len(p["records"]) for p in got], [1, 0, 0, 0], "batches of a full response")


@test
def bytes_out_counts_sent_bytes_only():
    batch = make_batch(500, int(time.time() * 1000))
    with broker_of(8) as (c, line):
        for p in range(8):
            append(line, "a", p, batch)
        for first in range(8):
            fetch(line, [("a", p, 0, 1 << 20) for p in range(first, 8)], max_bytes=len(batch))
        expect_eq(counted(metrics(c, 1), "bytesout", "a"), 8 * len(batch), "bytes out")


@test
def a_consumer_reads_a_backlog_of_large_records_in_many_partitions():
    rng = random.Random(SEED)
    with Cluster(brokers=1, conf={"num.network.threads": 4}) as c:
        c.create("t", partitions=40, rf=1)
        sizes = {(p, offset): rng.randrange(300000, 900000) for offset in range(3) for p in range(40)}
        writer = producer(c)
        for (p, _), size in sizes.items():
            writer.produce("t", bytes(size), partition=p)
        expect_eq(writer.flush(60 * PATIENCE), 0, "records that were not written")
        raised = []
        reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "auto.offset.reset": "earliest",
                           "fetch.max.bytes": 4 << 20, "debug": "fetch,msg", "logger": Listener(raised)})
        reader.subscribe(["t"])
        got = []

        def has_all():
            got.extend(((m.partition(), m.offset()), len(m.value())) for m in reader.consume(100, 0.2))
            return len(got) >= len(sizes)
        wait_for(has_all, 90, "all records")
        reader.close()
        expect_eq(sorted(got), sorted(sizes.items()), "records")
        expect(raised, "the client logged nothing")
        expect_eq([text for text in raised if "Increasing max fetch bytes" in text], [], "fragments that the client met")


class Listener:
    """Collects librdkafka's log, the only place where it reports a fragment without a whole batch."""

    def __init__(self, lines):
        self.lines = lines

    def log(self, _level, form, *args):
        self.lines.append(form % args)


@test
def a_follower_without_a_session_gives_every_partition_its_turn():
    """Each response has room for one batch, so the log ends of the follower must grow together."""
    conf = {"num.network.threads": 1, "max.incremental.fetch.session.cache.slots": 0,
            "replica.fetch.response.max.bytes": 1}
    with Cluster(brokers=2, conf=conf) as c:
        c.create("t", assignment=[[1, 2]] * 4, min_insync_replicas=1)
        batch, backlog = make_batch(10, int(time.time() * 1000)), 2000

        def ends():
            topics = [{"name": "t", "partitions": [{"partition_index": p, "timestamp": -1} for p in range(4)]}]
            got = call(c, "ListOffsets", 7, broker=2, replica_id=-2, topics=topics)
            return [p["offset"] for p in got["topics"][0]["partitions"]]
        with Line(c.brokers[1]["address"]) as line:
            for p in range(4):
                append(line, "t", p, batch)
            wait_for(lambda: ends() == [1] * 4, 30, "the follower has the first records")
            c.pause(2)
            data = [{"name": "t", "partition_data": [{"index": p, "records": batch} for p in range(4)]}]
            for _ in range(backlog):
                line.ask("Produce", 9, transactional_id=None, acks=1, timeout_ms=30000, topic_data=data)
            c.resume(2)

        def has_caught_up():
            seen = ends()
            expect(min(seen) < 0 or max(seen) - min(seen) < backlog // 2, f"a partition starves: log ends {seen}")
            return seen == [backlog + 1] * 4
        wait_for(has_caught_up, 90, "the follower catches up")


@test
def aborted_transactions_fill_a_response_too():
    with broker_of(1) as (_, line):
        def ask(api, version, **fields):
            return wait_for(lambda: not (r := line.ask(api, version, **fields))["error_code"] and r, 30, api)

        n, repeats = 100, 20000
        ask("FindCoordinator", 3, key="w", key_type=1)
        writers = {}
        for name in map(str, range(n)):
            got = ask("InitProducerId", 1, transactional_id=name, transaction_timeout_ms=FOREVER_MS)
            writers[name] = got["producer_id"], got["producer_epoch"]
            data = [{"name": "a", "partition_data": [{"index": 0, "records": make_batch(1, 1, writers[name], 0)}]}]
            wait_for(lambda name=name, data=data: not line.ask(
                "Produce", 12, transactional_id=name, acks=-1, timeout_ms=30000,
                topic_data=data)["responses"][0]["partition_responses"][0]["error_code"], 30, "a write")
        append(line, "a", 0, make_batch(1, 1))
        data = [{"name": "a", "partition_data": [{"index": 0, "records": make_batch(1, 1, writers[name], 1)} for name in "01"]}]
        got = line.ask("Produce", 12, transactional_id="0", acks=-1, timeout_ms=30000, topic_data=data)["responses"][0]
        expect_eq([p["error_code"] for p in got["partition_responses"]], [0, 49], "errors of two producers in one request")
        for name, (producer_id, epoch) in writers.items():
            ask("EndTxn", 5, transactional_id=name, producer_id=producer_id, producer_epoch=epoch, committed=False)
        wait_for(lambda: fetch(line, [("a", 0, 0, 0)])[0]["last_stable_offset"] == 2 * n + 2, 30, "the markers")
        served = [p for p in fetch(line, [("a", 0, n, 100)] * repeats, isolation_level=1) if p["records"]]
        expect_eq({len(p["aborted_transactions"]) for p in served}, {n}, "aborted transactions of each entry")
        expect_eq(len(served), 1_000_000 // n + 1, "entries with records")


if __name__ == "__main__":
    main()
