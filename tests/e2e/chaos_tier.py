#!/usr/bin/env python3
"""chaos_tier.py - `weir chaos run` with tiered topics."""
import json
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from chaos_run import QUICK, SMALL, Run, get_fault_types, weir
from lib.cluster import expect, expect_eq, main, test


@test
def a_tiered_run_passes_only_with_reads_from_the_store():
    plan = SMALL + QUICK + ("tiered=true\nworkloads=idempotent,compaction\ncontrollers=1\nduration=1h\nrounds=1\n"
                            "faults=store-outage,kill@leader\nfault.duration=1500ms\n")
    with Run(plan) as run:
        verdict = run.finish(0, "passed")
        expect_eq(get_fault_types(verdict), ["kill", "store-outage"], "the faults")
        expect(0 < verdict["read_from_store"] < verdict["acknowledged"] and verdict["replicas_compared"] == 4, verdict)
        expect(not os.path.exists(run.path("run/cluster/store")), "the store is left behind")
        Path(run.path("local")).write_text(re.sub(r"(?m)^local-start .*\n", "", run.read("run/history")))
        done = weir("chaos", "check", run.path("local"), "-o", "json")
        expect(done.returncode == 4 and "no record was read from the store" in json.loads(done.stdout)["reason"], done.stdout)


@test
def plans_that_cannot_use_the_store_are_refused():
    for plan, words in (("faults=store-outage", "add a line: tiered=true"), ("tiered=yes", "write true or false"),
                        ("tiered=true\nworkloads=compaction", "compacted topics cannot be tiered")):
        with Run(plan) as run:
            run.await_text("progress", words)
            expect_eq(run.process.wait(), 2, "the exit code")


if __name__ == "__main__":
    main()
