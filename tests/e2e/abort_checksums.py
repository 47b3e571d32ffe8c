#!/usr/bin/env python3
"""abort_checksums.py - a damaged .txnindex is rebuilt by a start or a compaction, and costs no record."""
import os
import signal
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from abort_index import CONF, LARGE, SEGMENT_BYTES, read_committed, start_producer
from lib.clients import send_ok
from lib.cluster import Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.msg import call

ROW = 34
MISMATCH = "does not match its checksum"
COMPACTED = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 1, "delete_retention_ms": 0}


def write(p, *names):
    """One transaction each.  Names in upper case are aborted; a name that ends in + is large."""
    for name in names:
        p.begin_transaction()
        send_ok(p, "t", name.encode().ljust(LARGE if name.endswith("+") else 0), key=name.encode())
        (p.abort_transaction if name.isupper() else p.commit_transaction)(60)


def wait_saved(c, last):
    wait_for(lambda: last in read_committed(c), 30, "the last marker")
    active = max(Path(c.log_dir(1, "t")).glob("*.log"))
    wait_for(active.with_suffix(".snapshot").exists, 30, "the snapshot of the roll")


def stop(c):
    os.kill(c.nodes[1]["pid"], signal.SIGTERM)
    wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 60, "the broker to stop")


def start(c):
    c.restart(1)
    c.wait_leader("t")


def find_index(c, i=0):
    return sorted(Path(c.log_dir(1, "t")).glob("*.txnindex"))[i]


def flip(path, at, bits):
    data = bytearray(path.read_bytes())
    data[at] ^= bits
    path.write_bytes(data)


def count_replays(c):
    return c.log_text(1).count(MISMATCH)


@test
def each_kind_of_damage_is_reported_and_repaired():
    with Cluster(1, CONF) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES)
        write(start_producer(c), "a+", "X", "b", "Y", "c+", "Z", "d")
        wait_saved(c, "d")
        kinds = [("a lower first offset", c.kill, 0, lambda f: flip(f, 17, 2)),
                 ("another producer", None, 0, lambda f: flip(f, 8, 1)),
                 ("a marker beyond the log", None, 0, lambda f: flip(f, ROW + 22, 1)),
                 ("fewer rows", None, 0, lambda f: os.truncate(f, ROW)),
                 ("no file of the active segment", None, 1, Path.unlink)]
        for n, (kind, kill, i, damage) in enumerate(kinds, 1):
            kill(1) if kill else stop(c)
            index = find_index(c, i)
            intact = index.read_bytes()
            damage(index)
            said = c.weir("log", "verify", str(index.parent), check=False)
            expect(said.returncode and index.name in said.stdout, f"{kind}: weir log verify said {said.stdout}")
            start(c)
            expect_eq(read_committed(c), ["a+", "b", "c+", "d"], f"{kind}: the committed records")
            expect_eq(index.read_bytes(), intact, f"{kind}: the index")
            expect_eq(count_replays(c), n, f"{kind}: replays")


@test
def a_compacted_log_is_protected_and_replayed():
    with Cluster(1, CONF) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES, **{**COMPACTED, "delete_retention_ms": 3600000})
        write(start_producer(c), "a+", "X", "b", "Y", "c+", "d")
        wait_saved(c, "d")
        c.weir("topics", "compact", "t", timeout=60)
        c.kill(1)
        flip(find_index(c), ROW + 17, 2)    # Y now begins at b
        start(c)
        expect_eq(count_replays(c), 1, "replays")
        expect_eq(read_committed(c), ["a+", "b", "c+", "d"], "the committed records")
        write(start_producer(c), "b", "e")
        wait_for(lambda: "e" in read_committed(c), 30, "the last marker")
        c.weir("topics", "compact", "t", timeout=60)
        c.kill(1)
        start(c)
        expect_eq(read_committed(c), ["a+", "c+", "d", "b", "e"], "the committed records after another compaction")
        expect_eq(count_replays(c), 1, "replays")


@test
def compaction_ignores_and_repairs_an_index_damaged_under_a_running_broker():
    with Cluster(1, CONF) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES, **{**COMPACTED, "delete_retention_ms": 3600000})
        write(start_producer(c), "a+", "X", "b", "Y", "c+", "d")
        wait_saved(c, "d")
        intact = find_index(c).read_bytes()
        flip(find_index(c), ROW + 17, 2)    # Y now begins at b
        c.weir("topics", "compact", "t", timeout=60)
        expect_eq(read_committed(c), ["a+", "b", "c+", "d"], "the committed records")
        expect_eq(find_index(c).read_bytes(), intact, "the index")


@test
def a_transaction_that_began_in_a_deleted_segment_is_replayed():
    with Cluster(1, {**CONF, "log.retention.check.interval.ms": 200}) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES)
        p = start_producer(c)
        p.begin_transaction()
        for name in b"X", b"Y":
            send_ok(p, "t", name.ljust(LARGE))
        p.abort_transaction(60)
        write(p, "a", "b+")
        wait_saved(c, "b+")
        c.weir("topics", "trim", "t", "--before", "1", "--yes")
        wait_for(lambda: not Path(c.log_dir(1, "t"), "0" * 20 + ".log").exists(), 30, "the deletion")
        stop(c)
        find_index(c).unlink()
        start(c)
        expect_eq(read_committed(c), ["a", "b+"], "the committed records")
        c.kill(1)
        start(c)
        expect_eq(count_replays(c), 1, "replays")


@test
def old_or_torn_checksums_and_a_move_cause_no_replay():
    with tempfile.TemporaryDirectory() as d, Cluster(1, {**CONF, "log.dirs": f"{d}/a,{d}/b"}) as c:
        c.create("t", rf=1, segment_bytes=SEGMENT_BYTES, **COMPACTED)
        c.log_dir = lambda *_: next(Path(d).glob("*/t-0"))
        write(start_producer(c), "a+", "X", "b+", "Y", "c+")
        wait_saved(c, "c+")
        to = Path(d, "b" if c.log_dir().parent.name == "a" else "a")
        call(c, "AlterReplicaLogDirs", 2, dirs=[{"path": str(to), "topics": [{"name": "t", "partitions": [0]}]}])
        checksums = to / "t-0" / "abort-checksums"
        # A kill before the original is renamed would leave it in the trash.
        wait_for(lambda: list(Path(d).glob("*/t-0/abort-checksums")) == [checksums], 60, "the move")
        old = checksums.read_bytes()
        c.kill(1)
        start(c)
        c.weir("topics", "compact", "t", timeout=60)
        for content in old, old[:-1]:    # as an older release leaves it, and a power failure
            stop(c)
            checksums.write_bytes(content)
            start(c)
            expect_eq(read_committed(c), ["a+", "b+", "c+"], "the committed records")
        expect_eq(count_replays(c), 0, "replays")
        expect_eq(list(Path(d).glob("*/*/abort-checksums*")), [checksums], "the partitions with checksums")


if __name__ == "__main__":
    main()
