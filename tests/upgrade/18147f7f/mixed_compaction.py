#!/usr/bin/env python3
"""mixed_compaction.py - a follower misses compactions of a leader of the other version."""
import sys
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("e2e", "upgrade")]
from damaged_reads import lead_with
from damaged_state import stop
from lib.clients import producer, read_all, send_ok
from lib.cluster import WEIR, expect_eq, main, test, wait_for
from rolling import Old

ALARMS = ("is damaged", "is corrupt", "segments are gone", "file is missing")


def restart_as(c, program, node, *how):
    c.program = program
    c.weir("local", "restart", str(node), *how, timeout=60)
    c.program = WEIR
    c.refresh()


def read_table(c):
    return {m.key(): m.value() for m in read_all(c, "t")}


@test
def followers_of_another_version_keep_no_deleted_key():
    def write(key, value):
        send_ok(p, "t", value, key=key)
        table[key] = value

    def compact():
        write(b"filler", b"x")
        c.weir("topics", "compact", "t", check=False, timeout=60)    # broker 3 may be away
        return read_table(c)

    with Old(conf={"log.cleaner.backoff.ms": 100}) as c:
        c.create("t", [[1, 2, 3]], cleanup_policy="compact", delete_retention_ms=1,
                 min_insync_replicas=2)
        p, table = producer(c, reconnect_backoff_max_ms=100), {}
        old, new = Old.program, WEIR
        # Broker 1 leads, and broker 3 is away.  Broker 2 stays old.
        steps = (old, new, old), (new, old, new), (new, new, old), (old, old, new)
        for step, (controller, leader, follower) in enumerate(steps):
            restart_as(c, controller, 101)
            restart_as(c, leader, 1, *["--kill"] * (step == 2))
            lead_with(c, "t", 1)
            write(b"kept %d" % step, b"value")
            write(b"gone", b"secret")
            stop(c, 3)
            send_ok(p, "t", None, key=b"gone")
            del table[b"gone"]
            wait_for(lambda: compact() and b"secret" not in c.log_bytes(1, "t"), 30, "compaction")
            restart_as(c, follower, 3)
            lead_with(c, "t", 3)
            expect_eq(read_table(c).get(b"gone"), None, f"the deleted value in step {step}")
            wait_for(lambda: compact() == table, 30, f"the tombstone to be removed in step {step}")
        for broker in c.brokers:
            expect_eq([words for words in ALARMS if words in c.log_text(broker)], [], "alarms")


if __name__ == "__main__":
    main()
