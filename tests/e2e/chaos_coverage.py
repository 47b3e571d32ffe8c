#!/usr/bin/env python3
"""chaos_coverage.py - `weir chaos run` passes only if all faults ran, all workloads recovered and health told the truth."""
import json
import os
import shlex
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from chaos_run import PLAIN, QUICK, SMALL_NODES, Run, get_fault_types, weir
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test

ACLS = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true"}
IDLE_HOOKS = PLAIN + "faults=cable, power@leader\nfault.duration=0s\n" + "".join(
    f"hook.{name}.{step}=true\n" for name in ("cable", "power") for step in ("inject", "undo"))
ATTEMPTS = 4    # a stalled machine leaves gaps in the evidence, and causes outages of its own


def start_run(plan, *args):
    return Run(plan, "-b", c.bootstrap, "--yes", *args)


@test
def overtime_covers_the_plan_and_idle_hooks_are_reported():
    def reports_idle_hook():
        with start_run(IDLE_HOOKS + "duration=1ms\novertime=1h\n", "--seed", "3") as run:
            verdict = run.finish(0, "passed")
            info = verdict["info"]
            expect_eq(get_fault_types(verdict), ["cable", "power"], "the faults")
            expect_eq(shlex.split(info["repeat"]),
                      [WEIR, "chaos", "run", "--plan", run.path("plan"), "--seed", "3", "--bootstrap", c.bootstrap], "the command")
            expect(info["version"] == weir("version").stdout.strip() and os.uname().release in info["machine"], info)
            expect("lost" in verdict["checked"] and "torn-transaction" not in verdict["checked"], verdict)
            return "no visible effect" in run.read("run/report.html") and verdict["health"]["compared"] == ["writes"]
    expect(any(reports_idle_hook() for _ in range(ATTEMPTS)), "no idle hook was reported, or health was not compared")


@test
def a_fault_that_never_ran_makes_the_run_inconclusive():
    with Run(IDLE_HOOKS.replace("faults=", "faults=kill-unreplicated@leader, ") + "brokers=1\ncontrollers=1\nrounds=1\nduration=1h\n") as run:
        reason = run.finish(4, "inconclusive")["reason"]
        expect(reason.endswith("never injected kill-unreplicated@leader (skipped)"), reason)


@test
def groups_that_do_not_recover_fail_the_run():
    rule = ("ANONYMOUS", "all", "groups/weir-chaos-*")
    plan = QUICK.replace("5m", "8s") + ("workloads=groups\nduration=1h\nfaults=deny\nfault.duration=0s\nhook.deny.undo=true\n"
                                        f"hook.deny.inject={WEIR} -b {c.bootstrap} acls deny {shlex.join(rule)}\n")

    def blames_groups():
        with start_run(plan) as run:
            run.await_text("progress", "PROBLEM")
            c.weir("acls", "remove", *rule, "--yes", check=False)
            return "after deny: workload groups" in json.dumps(run.finish(1, "failed"))
    expect(any(blames_groups() for _ in range(ATTEMPTS)), "the verdict does not name the workload")


@test
def health_that_lies_fails_the_run():
    """This health is content while the only broker is frozen, and raises an alarm for ever afterwards."""
    program = Path(c.dir, "health")
    program.write_text('#!/bin/sh\n[ -e undone ] && ok=false || ok=true\necho "{\\"healthy\\":$ok}"\n')
    program.chmod(0o755)
    pid = c.nodes[1]["pid"]
    plan = QUICK + ("workloads=idempotent,groups\nduration=1h\nrounds=1\nfaults=freeze\nfault.duration=15s\n"
                    f"hook.freeze.inject=kill -STOP {pid}\nhook.freeze.undo=kill -CONT {pid}; touch undone\n")
    missing = ["writes of", "commits of", "after the recovery"]
    for _ in range(ATTEMPTS):
        with start_run(plan, "--health-program", program) as run:
            verdict = json.loads(run.process.communicate(timeout=1200)[0])
            expect_eq([fault["unnoticed"] for fault in verdict["faults"]], [False], "the hook's effect")
            if verdict["result"] == "failed":
                missing = [words for words in missing if words not in json.dumps(verdict["anomalies"])]
        if not missing:
            break
    expect_eq(missing, [], f"the anomalies that are not in {verdict}")


if __name__ == "__main__":
    with Cluster(brokers=1, conf={**SMALL_NODES, **ACLS}) as c:
        try:
            main()
        except SystemExit as end:    # so that the cluster still checks its files
            code = end.code
    sys.exit(code)
