#!/usr/bin/python3
"""rollback.py - 0.3.0 does not update the files with checksums, and the second upgrade takes that for no damage."""
import subprocess
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("e2e", "upgrade")]
from abort_checksums import MISMATCH, flip, start, stop, write
from abort_index import CONF, read_committed, start_producer
from lib.clients import producer, send_ok
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for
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


if __name__ == "__main__":
    main()
