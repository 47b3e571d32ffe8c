#!/usr/bin/env python3
"""tier_reads.py - clients see the same in a tiered topic as in its untiered twin, and outlast a failing store."""
import contextlib
import os
import pathlib
import random
import time

from dead_letters import ACCEPTS, configure, read_letters
from fetch_limits import FOREVER_MS, append, fetch_fields, make_batch, partitions_of
from lib.clients import producer
from lib.cluster import PATIENCE, expect, expect_eq, main, test, wait_for
from lib.msg import Line, call
from lib.records import consume
from lib.share_consumer import REJECT, SHARE_CONF, ShareConsumer, configure_group
from lib.tier import (
    EARLIEST,
    EARLIEST_LOCAL,
    EARLIEST_PENDING,
    LATEST,
    LATEST_TIERED,
    Tiered,
    get_offset,
    make_value,
    read_records,
    write_records,
)
from lib.web import get, get_json

CONF = {**SHARE_CONF, "num.network.threads": 3, "http.listener": "127.0.0.1:0"}
TWINS = ("t", "twin")
MAX_TIMESTAMP = -3
OFFSET_OUT_OF_RANGE, REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR = 1, 7, 56
HOUR_MS, MB = 3600000, 1 << 20


def fetch(c, topic, offset, broker=1, **fields):
    partition = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1, **fields}
    return partitions_of(call(c, "Fetch", 12, broker, topics=[{"topic": topic, "partitions": [partition]}]))[0]


def list_offset(c, topic, timestamp, broker=1, **fields):
    topics = [{"name": topic, "partitions": [{"partition_index": 0, "timestamp": timestamp}]}]
    return call(c, "ListOffsets", 11, broker, topics=topics, **{"replica_id": -1, **fields})["topics"][0]["partitions"][0]


def find_epoch_end(c, topic, epoch, broker):
    topics = [{"topic": topic, "partitions": [{"partition": 0, "leader_epoch": epoch}]}]
    return call(c, "OffsetForLeaderEpoch", 4, broker, replica_id=-1, topics=topics)["topics"][0]["partitions"][0]


def expect_same(ask, c, *args, **more):
    tiered, plain = (dict(ask(c, topic, *args, **more), topic=None) for topic in TWINS)
    expect_eq((tiered, plain["error_code"]), (plain, 0), f"{ask.__name__} {args} {more}")


def write_transactions(c, times):
    """Six of 40 records, each across several segments; every second one is aborted."""
    p = producer(c, transactional_id="x", batch_size=4096, compression_type="lz4")
    p.init_transactions(60 * PATIENCE)
    for n in range(6):
        p.begin_transaction()
        for topic in TWINS:
            for i in range(n * 40, n * 40 + 40):
                p.produce(topic, random.Random(i).randbytes(800) + bytes(200), partition=0, timestamp=times[i])
        expect_eq(p.flush(60 * PATIENCE), 0, "unsent records")
        (p.commit_transaction if n % 2 else p.abort_transaction)(60 * PATIENCE)
    wait_for(lambda: all(get_offset(c, topic, LATEST) == 246 for topic in TWINS), 30, "the last marker")


def check_share_groups(c, committed):
    c.create("dlq.t", rf=1, **ACCEPTS)
    configure(c, share_isolation_level="read_committed")
    with ShareConsumer(c, "g", "t") as consumer:
        records = consumer.take(len(committed))
        expect_eq([r.offset for r in records], [offset for offset, _ in committed], "a share group's records")
        consumer.settle(records[:1], REJECT)
        letters = wait_for(lambda: read_letters(c), 60, "a dead letter")
        expect_eq([(offset, m.value()) for offset, m in letters.items()], committed[:1], "the dead letter")
    configure_group(c, "recent", share_auto_offset_reset="by_duration:PT3H")
    with ShareConsumer(c, "recent", "t") as consumer:
        expect_eq(consumer.take(1)[0].offset, 30, "the start by duration")


@test
def records_times_and_share_groups_match_the_twin():
    later_ms = int(time.time() * 1000) + HOUR_MS // 2  # after the markers, whose times differ between the twins
    times = [later_ms - (5 * HOUR_MS if i < 30 else 10000) + i * 10 + i % 7 * 25 for i in range(240)]
    times[150] = later_ms
    with Tiered(1, CONF) as c:
        c.create_tiered("t")
        c.create("twin", rf=1)
        write_transactions(c, times)
        c.wait_uploaded("t", 246)
        c.wait_only_remote("t", 210)
        for timestamp in [*times[::9], 0, later_ms + 1, LATEST, EARLIEST, MAX_TIMESTAMP]:
            expect_same(list_offset, c, timestamp)
        expect_eq([get_offset(c, topic, at) for topic in TWINS for at in (LATEST_TIERED, EARLIEST_PENDING)],
                  [245, 246, -1, -1], "the end of the remote log")
        for isolation, offset, n in ("read_uncommitted", 0, 240), ("read_committed", 101, 80), ("read_committed", 0, 120):
            records = read_records(c, "twin", 0, offset, isolation)
            expect_eq((read_records(c, "t", 0, offset, isolation), len(records)), (records, n), f"{isolation} from {offset}")
        pages = [get_json(c, 1, f"/v1/messages?topic={topic}&partition=0&offset=50&count=1") for topic in TWINS]
        expect_eq(pages[0], pages[1], "the console's messages")
        check_share_groups(c, records)

        call(c, "DeleteRecords", 2, timeout_ms=30000,
             topics=[{"name": topic, "partitions": [{"partition_index": 0, "offset": 51}]} for topic in TWINS])
        for timestamp in 0, EARLIEST:
            expect_same(list_offset, c, timestamp)
        expect_eq((fetch(c, "t", 50)["error_code"], fetch(c, "t", 51)["log_start_offset"]), (OFFSET_OUT_OF_RANGE, 51), "a trim")


@test
def remote_epochs_match_the_twin_on_leaders_and_followers():
    with Tiered(2, CONF) as c:
        c.create_tiered("t", assignment=[[1, 2]], min_insync_replicas=1)
        c.create("twin", [[1, 2]], min_insync_replicas=1)
        batch = make_batch(3000, int(time.time() * 1000))
        for turn, leader in enumerate((1, 2, 1)):
            if turn:
                c.restart(3 - leader)
            for topic in TWINS:
                c.wait_isr(topic, [1, 2])
                with Line(c.brokers[leader]["address"]) as line:
                    for _ in range(13):
                        append(line, topic, 0, batch)
        local_start = c.wait_only_remote("t", 30)
        wait_for(lambda: list_offset(c, "t", EARLIEST_LOCAL, 2, replica_id=-2)["offset"] >= 30, 60, "the follower's retention")
        wait_for(lambda: all(fetch(c, topic, 39, 2)["high_watermark"] == 39 for topic in TWINS), 30, "its high watermark")
        expect(list_offset(c, "t", EARLIEST, replica_id=2)["offset"] >= local_start, "a follower sees a remote offset")
        newest = c.partition("t")["leader_epoch"]
        with c.store_outage():
            expect_same(find_epoch_end, c, newest, 1)
            expect_same(fetch, c, 39, last_fetched_epoch=newest)
        for epoch in range(newest):
            expect_same(find_epoch_end, c, epoch, 1)
            for offset in 1, 13, 14, 26, 27, 38:
                for broker in 1, 2:
                    expect_same(fetch, c, offset, broker, last_fetched_epoch=epoch)


@test
def readers_pass_the_holes_of_a_formerly_compacted_topic():
    with Tiered(1, {**CONF, "log.cleaner.backoff.ms": 50}) as c:
        c.create("t", rf=1, cleanup_policy="compact", internal_segment_bytes=16384, min_cleanable_dirty_ratio=0)
        p = producer(c, batch_num_messages=1)
        for n in range(200):
            p.produce("t", make_value(n), key=str(n) if n % 15 < 9 or n > 150 else "same", partition=0)
        expect_eq(p.flush(60 * PATIENCE), 0, "unsent records")
        kept = [n for n in range(200) if n % 15 < 9 or n >= 149]
        wait_for(lambda: [offset for offset, _ in read_records(c, "t")] == kept, 60, "compaction")
        c.weir("configs", "set", "topics/t", "cleanup.policy=delete", "remote.storage.enable=true", "local.retention.bytes=1", "--yes")
        c.wait_only_remote("t", 160)
        expect_eq([fetch(c, "t", n)["records"][0][0] for n in range(200)],
                  [next(k for k in kept if k >= n) for n in range(200)], "the first batch from each offset")
        configure_group(c, "g", share_auto_offset_reset="earliest")
        with ShareConsumer(c, "g", "t") as consumer:
            expect_eq([r.offset for r in consumer.take(len(kept))], kept, "a share group's records")


def check_outage(c):
    expect_eq((fetch(c, "t", 0)["error_code"], list_offset(c, "t", 0)["error_code"], get_offset(c, "t", EARLIEST)),
              (KAFKA_STORAGE_ERROR, KAFKA_STORAGE_ERROR, 0), "a fetch, a search by time and the log start")
    both = call(c, "Fetch", 12, **fetch_fields([(t, 0, 0, MB) for t in TWINS], min_bytes=1, max_wait_ms=FOREVER_MS))
    expect_eq([len(p["records"]) for p in partitions_of(both)], [0, 1], "batches beside a failing partition")
    consume(c, "t", "--timeout", "2s", code=3, says="from the object store")
    expect("object store" in str(get(c, 1, "/v1/messages?topic=t&partition=0&offset=0")), "the console names no cause")
    call(c, "FindCoordinator", 2, key="g")
    offsets = [{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 5}]}]
    wait_for(lambda: not call(c, "OffsetCommit", 8, group_id="g", topics=offsets)["topics"][0]["partitions"][0]["error_code"],
             30, "a commit")
    lag = c.json("groups", "lag", check=False)["items"][0]
    expect(lag["lag"] == 195 and not lag["deleted_records"] and 190000 < lag["bytes"] < 215000, f"the lag is {lag}")


@test
def a_failing_store_gives_retriable_errors_and_recovers():
    with Tiered(1, CONF) as c:
        c.create_tiered("t")
        c.create("twin", rf=1)
        write_records(c, "t", range(200))
        write_records(c, "twin", range(1))
        c.wait_only_remote("t", 170)
        with c.store_outage():
            check_outage(c)
        logs = [pathlib.Path(path) for path in c.list_objects(".log")]
        for log, suffix, is_missing in (logs[6], ".log", False), (logs[4], ".index", False), (logs[2], ".log", True):
            offset, path = int.from_bytes(log.read_bytes()[:8], "big"), log.with_suffix(suffix)
            original = path.read_bytes()
            path.unlink()
            if not is_missing:
                path.write_bytes(original[:-9] + bytes([original[-9] ^ 1]) + original[-8:])
            expect_eq(fetch(c, "t", offset)["error_code"], KAFKA_STORAGE_ERROR, f"a fetch from {path}")
            path.write_bytes(original)
        expect_eq(read_records(c, "t"), [(n, make_value(n)) for n in range(200)], "records after the repair")


@test
def a_lookup_times_out_and_a_session_does_not_wait_for_the_download_limit():
    with Tiered(1, {**CONF, "remote.log.manager.fetch.max.bytes.per.second": 1}) as c:
        c.create_tiered("t")
        now_ms = int(time.time() * 1000)
        write_records(c, "t", range(40), timestamp=now_ms - 1)
        write_records(c, "t", range(60), timestamp=now_ms)
        c.wait_only_remote("t", 60)
        expect(fetch(c, "t", 0)["records"], "the first download is limited")
        expect_eq(list_offset(c, "t", now_ms, timeout_ms=1)["error_code"], REQUEST_TIMED_OUT, "a search by time")
        got = partitions_of(call(c, "Fetch", 12, **fetch_fields([("t", 0, 50, MB)], session_epoch=0, min_bytes=1, max_wait_ms=10)))
        expect_eq((got[0]["error_code"], got[0]["records"]), (0, []), "a fetch in a session")


def list_cache_files(c):
    found = []
    for fd in pathlib.Path(f"/proc/{c.brokers[1]['pid']}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if ".remote-cache" in os.readlink(fd):
                found.append(fd.stat().st_size)
    return found


def count_downloaded_bytes(c):
    lines = get(c, 1, "/metrics")[2].splitlines()
    return next(int(line.split()[-1]) for line in lines if line.startswith("weir_tier_bytes_total") and "download" in line)


def replay_in_session(c, counts):
    """Reads one-record batches of all partitions, with room for only a few in each response."""
    offsets, moved, session = [0] * len(counts), range(len(counts)), 0
    with Line(c.brokers[1]["address"]) as line:
        for epoch in range(sum(counts)):
            response = line.ask("Fetch", 12, **fetch_fields([("t", p, offsets[p], MB) for p in moved], max_bytes=100000,
                                session_id=session, session_epoch=epoch, min_bytes=1, max_wait_ms=FOREVER_MS))
            session, moved = response["session_id"], []
            for p in partitions_of(response):
                number, n = p["partition_index"], len(p["records"])
                expect_eq((p["error_code"], [offset - offsets[number] for offset, _ in p["records"]]), (0, list(range(n))),
                          f"offsets of t-{number}")
                offsets[number] += n
                moved += [number] if n else []
            if offsets == counts:
                break
    expect_eq(offsets, counts, "the ends")


@test
def many_partitions_share_a_tiny_cache_without_thrashing():
    with Tiered(1, {**CONF, "remote.log.cache.bytes": 150000}) as c, Line(c.brokers[1]["address"]) as line:
        c.create_tiered("t", partitions=100, remote_copy_interval_ms=-1)
        batch = make_batch(5000, int(time.time() * 1000))
        for i in range(700):
            append(line, "t", i % 100, batch)
        for partition in range(100):
            c.wait_only_remote("t", 6, partition)
        replay_in_session(c, [7] * 100)
        expect(count_downloaded_bytes(c) < 1.3 * 700 * len(batch), f"{count_downloaded_bytes(c)} bytes were downloaded")
        wait_for(lambda: 0 < sum(list_cache_files(c)) <= 150000, 10, "cache files within the limit")


@test
def a_probe_downloads_one_chunk_and_a_full_disk_stops_no_replay():
    with Tiered(1, CONF) as c:
        c.create_tiered("t", internal_segment_bytes=10 * MB, remote_copy_interval_ms=-1)
        write_records(c, "t", range(1700), size=20000)
        c.wait_only_remote("t", 1500)
        expect_eq((fetch(c, "t", 300)["records"][0][0], len(list_cache_files(c))), (300, 1), "a probe's offset and files")
        records = [(n, make_value(n, 20000)) for n in range(1700)]
        expect(read_records(c, "t") == records, "wrong records from the cache's files")
        c.weir("configs", "set", "brokers/1", f"log.dir.free.bytes.min={1 << 50}")
        wait_for(lambda: not list_cache_files(c), 20, "the cache to leave the disk")
        expect(read_records(c, "t") == records, "wrong records from memory")
        expect_eq(list_cache_files(c), [], "files on a full disk")


if __name__ == "__main__":
    main()
