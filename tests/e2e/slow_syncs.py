#!/usr/bin/env python3
"""slow_syncs.py - on a slow disk, work on many partitions neither runs one sync at a time nor holds up other topics.

The tests count syncs instead of measuring time."""
import contextlib
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.preload import build_preload
from lib.records import consume, produce


def fill_topic(c, partitions):
    c.weir("topics", "create", "wide", "-p", str(partitions))
    records = [b"%d" % i for i in range(20 * partitions)]
    produce(c, "wide", "-K", ":", data=b"".join(b"%s:%s\n" % (r, r) for r in records))
    return sorted(records)


@contextlib.contextmanager
def start_cluster(brokers, conf=None):
    with Cluster(brokers, conf, NEVER_FENCED) as c:
        with mock.patch.dict(os.environ, build_preload("slow_syncs", c.dir), SLOW_SYNCS=f"{c.dir}/syncs"):
            for broker in c.brokers:
                c.restart(broker)
        yield c


@contextlib.contextmanager
def slow_down(c):
    """Yields a function that returns (sign, pid) for the syncs so far whose path has a text."""
    log = Path(c.dir, "syncs")
    log.touch()
    try:
        yield lambda text: [tuple(line.split()[:2]) for line in log.read_text().splitlines() if text in line]
    finally:
        log.unlink()


def find_most_concurrent(syncs, summarize):
    running, most = [], 0
    for sign, pid in syncs:
        if sign == "+":
            running.append(pid)
        else:
            running.remove(pid)
        most = max(most, summarize(running))
    return most


@test
def a_large_deleted_topic_is_listed_without_a_sync_for_each_partition():
    with start_cluster(1) as c:
        fill_topic(c, 200)
        with slow_down(c) as list_syncs:
            c.weir("topics", "delete", "wide", "--yes")
            wait_for(lambda: [item["records"] for item in c.json("trash", "list")["items"]] == [4000], 60, "the whole topic in the trash")
            synced = len(list_syncs("trash-manifest")) // 2
        expect(0 < synced < 150, f"{synced} of 200 manifests were synced one by one")


@test
def brokers_and_their_threads_restore_a_topic_concurrently():
    with start_cluster(2) as c:
        records = fill_topic(c, 16)
        c.weir("topics", "delete", "wide", "--yes")
        wait_for(lambda: [item["records"] for item in c.json("trash", "list")["items"]] == [len(records)], 60, "the topic in the trash")
        with slow_down(c) as list_syncs:
            c.weir("topics", "undelete", "wide")
            syncs = list_syncs("/__restore-")
        expect_eq(find_most_concurrent(syncs, lambda pids: len(set(pids))), 2, "brokers that synced at once")
        expect(find_most_concurrent(syncs, lambda pids: pids.count(syncs[0][1])) > 1, "a broker synced one replica at a time")
        expect_eq(sorted(consume(c, "wide").split()), records, "the restored records")


@test
def a_half_made_copy_of_trimmed_records_is_purged_with_its_topic():
    with start_cluster(1) as c:
        fill_topic(c, 1)
        c.weir("topics", "trim", "wide", "--before", "latest", "--yes")
        data = Path(c.nodes[1]["dir"], "data")
        with slow_down(c), ThreadPoolExecutor() as pool:
            restore = pool.submit(c.weir, "trash", "restore", "wide", "--as", "copy", check=False)
            while not any(data.glob("__restore-*")) and not restore.done():    # wait_for would miss the one sync
                time.sleep(0.002)
            os.kill(c.nodes[1]["pid"], signal.SIGKILL)
        c.restart(1)
        expect_eq({item["topic"] for item in c.json("trash", "list")["items"]}, {"wide"}, "topics in the trash")
        c.weir("trash", "purge", "wide", "--yes")
        expect_eq(list(data.glob("__*-*.*")), [], "directories after the purge")


def write_synced(p):
    send_ok(p, "synced", b"record", seconds=120)


def expect_no_wait_for_flood(c, cause_flood, path, act=write_synced, partitions=800):
    """Each partition gets a job with a sync of `path`, and `act` overtakes most of them."""
    c.create("synced", rf=1, flush_ack="fsync")
    p = producer(c)
    write_synced(p)
    fill_topic(c, partitions)
    send_ok(p, "wide", b"first")
    with slow_down(c) as list_syncs, ThreadPoolExecutor() as pool:
        flood = pool.submit(cause_flood)
        wait_for(lambda: len(list_syncs(path)) >= partitions // 10, 120, "the jobs to begin")
        before = len(list_syncs(path))
        act(p)
        after = len(list_syncs(path))
        wait_for(lambda: len(list_syncs(path)) >= after + 20, 60, "jobs that the request has overtaken")
        flood.result()
    waited_for = (after - before) // 2
    expect(waited_for < partitions // 2, f"the request waited for {waited_for} syncs of other partitions")


@test
def a_synced_write_does_not_wait_for_the_trim_of_another_topic():
    with start_cluster(1, {"num.io.threads": 4}) as c:
        def trim():
            done = c.weir("topics", "trim", "wide", "--before", "latest", "--yes", "--timeout", "2s", check=False)
            expect(done.returncode in (1, 4) and "may be deleted nevertheless" in done.stderr, f"exit code {done.returncode}: {done.stderr}")
        expect_no_wait_for_flood(c, trim, "leader-epoch-checkpoint", partitions=200)    # as many as one request trims


@test
def a_synced_write_does_not_wait_for_the_retention_of_another_topic():
    with start_cluster(1, {"log.retention.check.interval.ms": 500}) as c:
        expect_no_wait_for_flood(c, lambda: c.weir("configs", "set", "topics/wide", "retention.ms=1", "--yes"), ".snapshot")


@test
def partitions_are_written_to_while_they_wait_for_their_retention():
    def write(p):
        for partition in range(50, 800, 100):
            send_ok(p, "wide", b"more", partition, seconds=120)
    with start_cluster(1, {"log.retention.check.interval.ms": 500}) as c:
        expect_no_wait_for_flood(c, lambda: c.weir("configs", "set", "topics/wide", "retention.ms=1", "--yes"), "/wide-", write)


@test
def a_new_topic_does_not_wait_for_the_retention_of_another_topic():
    with start_cluster(1, {"log.retention.check.interval.ms": 500}) as c:
        expect_no_wait_for_flood(c, lambda: c.weir("configs", "set", "topics/wide", "retention.ms=1", "--yes"), ".snapshot",
                                 lambda p: c.create("new", rf=1))


@test
def a_stop_rewrites_only_the_damaged_indexes_of_aborted_transactions():
    with start_cluster(1) as c:
        c.create("t", rf=1, segment_bytes=1 << 20)
        p = producer(c, **{"transactional.id": "t"})
        p.init_transactions(60)
        for _ in range(10):
            p.begin_transaction()
            send_ok(p, "t", b"x" * 600_000)
            p.abort_transaction(60)
        indexes = wait_for(lambda: len(found := sorted(Path(c.log_dir(1, "t")).glob("*.txnindex"))) == 9 and found, 30, "nine indexes")
        intact = indexes[3].read_bytes()
        indexes[3].write_bytes(b"damaged")
        with slow_down(c) as list_syncs:
            c.restart(1)
            expect_eq(len(list_syncs(".txnindex")) // 2, 2, "indexes written: the damaged one, and that of the active segment")
        expect_eq(indexes[3].read_bytes(), intact, "the damaged index")


if __name__ == "__main__":
    main()
