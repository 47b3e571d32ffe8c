#!/usr/bin/env python3
"""false_health.py - `weir chaos` catches this release's health, which says that writes work while their leader is dead."""
import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "e2e"))
from chaos_run import PLAIN, RUN_SECONDS, SMALL_NODES, Run
from lib.cluster import PATIENCE, Cluster, expect, main, test


class Released(Cluster):
    program = os.path.join(os.environ["RELEASED"], "build/debug/weir")


def is_outage_missed(c):
    plan = PLAIN + "duration=1h\nrounds=1\nfaults=kill@leader\nfault.duration=20s\nhook.timeout=5m\n"
    plan += f"hook.kill.inject=for n in 101 $WEIR_CHAOS_NODE; do {c.program} local kill $n --dir {c.dir}; done\n"
    plan += f"hook.kill.undo={c.program} local up --dir {c.dir} --timeout 300\n"
    with Run(plan, "-b", c.bootstrap, "--yes", "--health-program", c.program) as run:
        try:
            verdict = json.loads(run.process.communicate(timeout=RUN_SECONDS * PATIENCE)[0])
        finally:
            c.refresh()
    print(verdict["health"], verdict["anomalies"])
    return verdict["result"] == "failed" and any(anomaly["type"] == "missed-outage" for anomaly in verdict["anomalies"])


@test
def the_released_health_misses_an_outage():
    """A stalled machine leaves gaps between the samples, so there are several attempts."""
    with Released(conf=SMALL_NODES) as c:
        expect(any(is_outage_missed(c) for _ in range(4)), "the check found no missed outage")


if __name__ == "__main__":
    main()
