#!/usr/bin/env python3
"""hurry.py - somebody asks a program to stop, and asks again at once: it ends, and nothing crashes or is lost."""
import os
import signal
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, is_alive, main, test, wait_for


@test
def two_signals_end_brokers_and_controllers():
    with Cluster(controllers=3) as c:
        sent = []
        for n in range(4):
            c.create(f"t{n}", partitions=12)        # on its way into logs and metadata
            sent.append(b"%d" % n)
            send_ok(producer(c), "t0", sent[-1])
            pids = [node["pid"] for node in c.nodes.values()]
            for _ in range(3):
                for pid in pids:
                    try:
                        os.kill(pid, signal.SIGTERM)
                    except ProcessLookupError:
                        pass
            wait_for(lambda: not any(is_alive(p) for p in pids), 10, "all to end")
            for node in c.nodes:
                expect("ASSERT" not in c.log_text(node), f"node {node} met an assertion")
            c.weir("local", "up", timeout=60)
            c.refresh()
        c.wait_leader("t0")
        expect_eq(values(c, "t0"), sent, "records")


if __name__ == "__main__":
    main()
