#!/usr/bin/env python3
"""rollback.py - 0.3.0 does not update the files with checksums, and the second upgrade takes that for no damage."""
import subprocess
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("e2e", "upgrade")]
from abort_checksums import MISMATCH, flip, start, stop, write
from abort_index import CONF, read_committed, start_producer
from lib.clients import producer, send_ok
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.disk import with_small_disk
from lib.tier import write_records
from rolling import Old


def verify(program, data):
    return subprocess.run([program, "log", "verify", data], capture_output=True, text=True, timeout=60)


def write_and_wait(c, *names):
    write(start_producer(c), *names)
    wait_for(lambda: names[-1] in read_committed(c), 30, "the last marker")


@test
def checksums_that_a_rollback_outdates_are_no_damage():
    def switch_to(program):
        stop(c)
        for verifier in Old.program, WEIR:
            said = verify(verifier, log.parent)
            expect_eq(said.returncode, 0, f"{verifier} log verify: {said.stdout}")
        c.program = program
        start(c)

    def compact_with(p, name):
        send_ok(p, "t", name, key=name)
        c.weir("topics", "compact", "t", timeout=60)
        return not list(log.glob("*.txnindex"))

    with Cluster(1, CONF) as c:
        c.create("t", rf=1, cleanup_policy="compact,delete", delete_retention_ms=0)
        log = Path(c.log_dir(1, "t"))
        write_and_wait(c, "a", "X", "b", "Y", "c")
        switch_to(Old.program)
        expect(all((log / name).exists() for name in ("abort-checksums", "leader-epoch-checkpoint.crc")), "no checksums")
        c.weir("topics", "trim", "t", "--before", "4", "--yes")    # it drops X from the index
        write_and_wait(c, "d")
        switch_to(WEIR)
        expect_eq(read_committed(c), ["b", "c", "d"], "the committed records after a trim")

        switch_to(Old.program)
        p = producer(c)
        wait_for(lambda: compact_with(p, b"e"), 60, "compactions to remove the markers and their index")
        switch_to(WEIR)
        write_and_wait(c, "Z", "f")
        expect_eq(read_committed(c), list("bcdef"), "the committed records after a compaction")
        expect(MISMATCH not in c.log_text(1) and "is damaged" not in c.log_text(1), "the broker reported damage")

        stop(c)
        index = max(log.glob("*.txnindex"))
        flip(index, 17, 2)
        expect(index.name in verify(WEIR, log).stdout, "real damage was not reported")
        start(c)
        expect_eq(read_committed(c), list("bcdef"), "the committed records after real damage")


@test
def log_starts_that_an_older_release_could_not_record_are_no_loss():
    """After its checkpoints have failed, it frees the journal and writes the clean marker."""
    def story(c, disk):
        c.create("t", [[1, 2]], internal_segment_bytes=16384, flush_ack="fsync")
        c.create("x" * 240, [[1, 2]] * 100)    # for large checkpoints
        write_records(c, "t", range(60))
        stop(c)
        root = Path(disk.path)
        checkpoint, first = root / "log-start-offset-checkpoint", root / f"t-0/{0:020}.log"
        written_ns = checkpoint.stat().st_mtime_ns
        c.program = Old.program
        c.restart(1)
        c.program = WEIR
        c.wait_isr("t", [1, 2])
        p, journal = producer(c), root / ".weir_journal"
        wait_for(lambda: send_ok(p, "t", b"x") and journal.exists(), 30, "a journal")
        c.weir("configs", "set", "topics/t", "retention.ms=1")
        wait_for(lambda: not first.exists(), 30, "retention")
        disk.fill(leave=16384)    # enough to close the logs
        stop(c)
        expect_eq(checkpoint.stat().st_mtime_ns, written_ns, "the time of the log starts")
        expect((root / ".kafka_cleanshutdown").exists(), "the stop left no clean marker")
        disk.free()
        c.restart(1)
        c.wait_isr("t", [1, 2])
        expect("segments are gone" not in c.log_text(1), "retention was taken for a loss")
    with_small_disk(1, 64, story, brokers=2, conf={
        "log.dir.free.bytes.min": 1 << 20, "log.journal.bytes": 1 << 20,
        "log.retention.check.interval.ms": 100,
        "replica.high.watermark.checkpoint.interval.ms": 3600000})


@test
def a_loss_that_an_older_release_has_accepted_needs_no_second_election():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]])
        write_records(c, "t", range(3))
        c.weir("local", "down")
        for broker in c.brokers:
            Path(c.log_dir(broker, "t"), "lost-start").touch()
        for c.program in Old.program, WEIR:
            c.weir("local", "up")
            c.refresh()
            c.wait_isr("t", [1, 2, 3])
            c.weir("local", "down")


if __name__ == "__main__":
    main()
