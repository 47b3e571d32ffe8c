#!/usr/bin/env python3
"""tiering.py - this release stored remote.storage.enable=true without effect, and knows no remote logs."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "e2e"))
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.tier import FAST, TINY, make_value, read_records, write_records
from tier_control import append_options, wait_finding

RELEASED = os.path.join(os.environ["RELEASED"], "build/debug/weir")


class Released(Cluster):
    program = RELEASED

    def restart_as(self, program, node, *flags, check=True):
        """`weir local` starts the servers that lie beside it."""
        self.program = program
        self.weir("local", "restart", str(node), *flags, check=check, timeout=60)
        self.program = WEIR
        self.refresh()


def expect_records(c, n):
    expect_eq(read_records(c, "t"), [(i, make_value(i)) for i in range(n)], "the records")


def has_first_segment(c):
    return any(os.path.exists(f"{c.log_dir(broker, 't')}/{0:020}.log") for broker in c.brokers)


@test
def tiering_begins_after_the_last_upgrade_and_then_keeps_the_release_out():
    with Released(2, controllers=3) as c:
        c.create("t", rf=2, **{k: v for k, v in TINY.items() if k != "remote_copy_interval_ms"})
        c.create("table", rf=2, remote_storage_enable="true", cleanup_policy="compact", local_retention_ms=-1)
        write_records(c, "t", range(100))
        for node in (1, 101, 102):
            c.restart_as(WEIR, node)
        # 103 may lead, and this release refuses a successor that has not responded yet.
        wait_for(lambda: c.weir("quorum", "status", check=False).returncode == 0, 60, "all voters to respond")
        c.weir("quorum", "transfer-leader", "101")
        c.weir("configs", "set", "topics/table", "segment.ms=900000")
        os.mkdir(f"{c.dir}/store")
        for broker, cause in ((1, "broker 2 has no object store"), (2, "every controller must run")):
            c.wait_isr("t", [1, 2])
            append_options(c, broker, {**FAST, "remote.storage.url": f"file://{c.dir}/store"})
            c.restart_as(WEIR, broker)
            c.wait_isr("t", [1, 2])
            if broker == 1:    # so that broker 1 leads
                c.restart_as(WEIR, 2)
            wait_finding(c, f"t-0 is not being tiered: {cause}")
        expect(has_first_segment(c), "local retention applied without a remote log")
        expect_records(c, 100)

        c.restart_as(WEIR, 103)
        write_records(c, "t", range(100, 200))
        wait_for(lambda: not has_first_segment(c), 60, "local retention")
        wait_finding(c, "table-0 is not being tiered, because it is compacted")
        c.weir("configs", "set", "topics/table", "segment.ms=800000")
        c.program = RELEASED
        for command in (("topics", "describe", "t"), ("events",)):
            c.weir(*command)

        wait_for(lambda: "wrote a snapshot" in c.log_text(103), 30, "a snapshot with the remote log")
        c.restart_as(RELEASED, 103, "--timeout", "3s", check=False)
        wait_for(lambda: ".snapshot is damaged" in c.log_text(103), 30, "the released controller to refuse its directory")
        c.restart_as(WEIR, 103)
        with open(f"{c.brokers[2]['dir']}/broker.properties", "r+", encoding="utf-8") as f:
            kept = [line for line in f if not line.startswith("remote.")]
            f.truncate(f.seek(0))
            f.writelines(kept)
        c.restart_as(RELEASED, 2, "--timeout", "3s", check=False)
        wait_finding(c, "broker 2 has no tiered storage", "registrations")
        c.bootstrap = c.brokers[1]["address"]
        expect_records(c, 200)


main()
