#!/usr/bin/env python3
"""format3.py - the state that 0.3.0 added is taken over whole: a mirror, a share group, the trash, a journal, a backup."""
import sys
import tempfile
from pathlib import Path

sys.path[:0] = [str(Path(__file__).resolve().parents[2] / folder) for folder in ("e2e", "upgrade")]
from lib import mirror
from lib.clients import producer, send_ok, values
from lib.cluster import WEIR, expect, expect_eq, main, test, wait_for
from lib.share_consumer import SHARE_CONF, ShareConsumer, configure_group
from rolling import Old

CONF = {**mirror.CONF, **SHARE_CONF}


def make_values(first, end):
    return [b"%d" % i for i in range(first, end)]


def write(c, topic, first, end):
    writer = producer(c, enable_idempotence=True)
    for value in make_values(first, end):
        send_ok(writer, topic, value)


def finish_jobs(c, first, end):
    """The share group must get exactly these."""
    write(c, "jobs", first, end)
    with ShareConsumer(c, "workers", "jobs") as worker:
        records = worker.take(end - first)
        expect_eq(sorted(r.offset for r in records), list(range(first, end)), "the share group's records")
        worker.settle(records)


def read_position(c, topic):
    return [row["committed"] for row in c.json("groups", "describe", "g", check=False)["items"] if row["topic"] == topic]


def fill(c, source, backup):
    source.create("copied", rf=1)
    mirror.create(c, source, topics="copied")
    c.create("synced", flush_ack="fsync")
    for topic in "jobs", "deleted", "trimmed":
        c.create(topic)
    for topic in "deleted", "trimmed":
        write(c, topic, 0, 20)
    c.weir("groups", "reset-offsets", "g", "deleted", "--to", "7", "--yes")
    c.weir("backup", "create", backup, "trimmed")
    c.weir("topics", "trim", "trimmed", "--before", "10", "--yes")
    c.weir("topics", "delete", "deleted", "--yes")
    configure_group(c, "workers", share_auto_offset_reset="earliest")
    wait_for(lambda: len(list(Path(c.dir).glob("broker-*/data/*-delete/trash-manifest"))) == 6, 30, "the trash")
    wait_for(lambda: sum("trimmed 0 10\n" in f.read_text() for f in Path(c.dir).glob("broker-*/data/log-start-*point")) == 3,
             30, "checkpoints of the trim")


def use(c, source, step):
    first, end = 10 * step, 10 * step + 10
    c.weir("cluster", "health", "--until-healthy", "60s", timeout=90)
    finish_jobs(c, first, end)
    write(source, "copied", first, end)
    mirror.wait_caught_up(c, source, "copied")
    expect_eq(values(c, "synced"), make_values(0, first), "the journaled topic")
    write(c, "synced", first, end)
    expect(list(Path(c.dir).glob("broker-*/data/.weir_journal")), "there is no journal")


def restore_all(c, source, backup):
    c.weir("topics", "undelete", "deleted")
    expect_eq(values(c, "deleted"), make_values(0, 20), "the undeleted topic")
    wait_for(lambda: read_position(c, "deleted") == [7], 30, "the undeleted topic's committed offset")
    c.weir("trash", "restore", "trimmed", "--as", "head")
    expect_eq((values(c, "head"), values(c, "trimmed")), (make_values(0, 10), make_values(10, 20)), "the trimmed topic")
    c.weir("backup", "create", backup)
    c.weir("backup", "verify", backup)
    c.weir("backup", "restore", backup, "trimmed", "--as", "saved", "--generation", "1")
    expect_eq(values(c, "saved"), make_values(0, 20), "the release's backup")
    mirror.expect_same_batches(c, source, "copied")
    mirror.promote(c)
    write(c, "copied", 0, 1)


def run_steps(*steps):
    conf = {**CONF, "replica.high.watermark.checkpoint.interval.ms": 200}
    with Old(1, conf) as source, Old(3, conf) as c, tempfile.TemporaryDirectory() as backup:
        fill(c, source, backup)
        for i, step in enumerate(steps):
            use(c, source, i)
            step(c)
        use(c, source, len(steps))
        restore_all(c, source, backup)


def upgrade(node, *how):
    return lambda c: c.upgrade(node, *how)


def crash_and_upgrade(c):
    for node in sorted(c.nodes, reverse=True):
        c.kill(node)
    c.program = WEIR
    c.weir("local", "up", timeout=60)
    c.refresh()


@test
def node_by_node():
    run_steps(upgrade(1, "--kill"), upgrade(2), upgrade(101), upgrade(3, "--kill"))


@test
def after_a_crash_of_all_nodes():
    run_steps(crash_and_upgrade)


def go_back(c):
    for node in 1, 101, 2, 3:
        c.program = Old.program
        c.weir("local", "restart", str(node), timeout=60)
        c.weir("cluster", "health", "--until-healthy", "60s", timeout=90)
    c.refresh()


@test
def going_back_node_by_node():
    run_steps(crash_and_upgrade, go_back)


if __name__ == "__main__":
    main()
