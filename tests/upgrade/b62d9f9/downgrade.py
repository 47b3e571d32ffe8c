#!/usr/bin/env python3
"""downgrade.py - a cluster that has used the new features goes back to the release, node by node.
deploy/docs/releases.md promises what this test shows."""
import os
import tempfile
from pathlib import Path

from format2 import CONF, OldSecure, committed, expect_same, fill, observe, read
from lib.cluster import WEIR, expect_eq, main, test, wait_for


def downgrade(c, node, *how):
    c.program = OldSecure.program
    c.weir("local", "restart", str(node), *how, timeout=60)
    c.refresh()
    running = os.readlink(f"/proc/{c.nodes[node]['pid']}/exe")
    expect_eq(os.path.dirname(running), os.path.realpath(os.path.dirname(c.program)), f"node {node}")


def list_trash(c):
    return list(Path(c.dir).glob("broker-*/data/*-delete"))


def use_new_features(c):
    """Leaves a restored topic "copy", an undeleted topic "table", and "deleted" in the trash."""
    with tempfile.TemporaryDirectory() as directory:
        c.weir("backup", "create", directory)
        c.weir("backup", "restore", directory, "table", "--as", "copy")
        c.weir("backup", "restore", directory, "table", "--as", "deleted")
    c.weir("topics", "delete", "table", "deleted", "--yes")
    wait_for(lambda: c.weir("topics", "undelete", "table", check=False).returncode == 0, 30, "the undelete")
    wait_for(lambda: committed(c, "plain", "table") == 7, 30, "the undeleted topic's offset")
    wait_for(lambda: list_trash(c), 30, "an entry in the trash")


@test
def going_back_keeps_everything_but_the_trash():
    c = OldSecure(conf=CONF)
    c.program = WEIR
    with c:
        token, producer = fill(c)
        use_new_features(c)
        before = observe(c, token)
        for node, *how in (1, "--kill"), (101,), (2,), (3, "--kill"):
            downgrade(c, node, *how)
            for topic in "t", "table", "copy":
                c.wait_isr(topic, [1, 2, 3])
            expect_same(c, token, before, f"after node {node}")
        expect_eq(read(c, "copy", "read_committed"), before["the compacted log"], "the restored copy")
        producer.commit_transaction(60)
        wait_for(lambda: committed(c, "open", "t") == 3, 30, "the offset of the open transaction")
        wait_for(lambda: not list_trash(c), 30, "an empty trash")


if __name__ == "__main__":
    main()
