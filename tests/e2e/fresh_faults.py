#!/usr/bin/env python3
"""fresh_faults.py - commands neither count on a node that hung just before them, nor report a change that it undid."""
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import NEVER_FENCED, PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for


def run(c, line):
    return c.weir(*line.split(), "-b", c.nodes[1]["address"], check=False)


def expect_failure(done):
    expect(done.returncode > 0 and done.stdout + done.stderr, str(done))


def find_standbys(c):
    wait_for(lambda: run(c, "quorum status").returncode == 0, 60, "all voters to respond")
    leader = c.json("quorum", "status")["leader"]
    return [node for node in (101, 102, 103) if node != leader]


@test
def a_hung_broker_cannot_replace_one_that_is_fenced():
    with Cluster() as c:
        c.weir("topics", "create", "t", "-p", "3")
        c.weir("cluster", "health", "--until-healthy")
        c.pause(3)
        expect_failure(run(c, "brokers fence 2"))
        expect("held" not in run(c, "brokers list").stdout, "broker 2 was fenced")
        c.resume(3)


@test
def a_hung_voter_is_no_part_of_a_majority():
    with Cluster(1, controllers=3) as c:
        for line in ("cluster can-restart {other}", "quorum remove-voter {other} --yes --timeout 10"):
            hung, other = find_standbys(c)
            c.pause(hung)
            expect_failure(run(c, line.format(other=other)))
            expect_eq(run(c, f"topics create after-{line.split()[1]} --timeout 60").returncode, 0, f"a change after `{line}`")
            c.resume(hung)


def run_at_once(c, lines):
    """Each command starts before the cluster has noticed the fault."""
    with ThreadPoolExecutor(len(lines)) as pool:
        return dict(zip(lines, pool.map(lambda line: run(c, line), lines), strict=True))


@test
def a_node_that_has_just_hung_is_not_reported_as_up():
    with Cluster(2, controllers=3) as c:
        standbys = find_standbys(c)
        leader = next(node for node in (101, 102, 103) if node not in standbys)
        for hung in ([leader], [2], None):
            c.weir("cluster", "health", "--until-healthy")
            hung = hung or find_standbys(c)
            for node in hung:
                c.pause(node)
            checks = ["cluster health", "cluster health --timeout 1", "cluster health --until-healthy 1s", "cluster check --nagios"]
            done = run_at_once(c, checks + ["cluster top", "node list"] + (["quorum status", "quorum describe"] if hung != [2] else []))
            for line, result in done.items():
                if line in ("node list", "quorum describe"):
                    rows = [row.split() for row in result.stdout.splitlines()]
                    expect(not any(row[0] == str(node) and "up" in row for row in rows for node in hung), str(result))
                elif line == "cluster top":
                    expect("HEALTHY" not in result.stdout, str(result))
                else:
                    expect_failure(result)
            expect(done["cluster health"].returncode == 1, f"no verdict: {done['cluster health']}")
            for node in hung:
                c.resume(node)


@test
def a_hung_observer_does_not_become_the_second_voter():
    with Cluster(1, controllers=3) as c:
        observers = find_standbys(c)
        for node in observers:
            c.weir("quorum", "remove-voter", str(node), "--yes")
        wait_for(lambda: [row["lag"] for row in c.json("quorum", "describe")["items"]] == [0, 0, 0], 30, "the observers to catch up")
        expect("does not vote" in c.weir("cluster", "can-restart", str(observers[0])).stdout, "the verdict on an observer")
        c.pause(observers[0])
        expect_failure(run(c, f"quorum add-voter {observers[0]} --timeout 2"))
        expect_eq(run(c, "topics create after --timeout 20").returncode, 0, "a change afterwards")
        c.resume(observers[0])


@test
def a_transfer_succeeds_only_if_the_successor_leads():
    with Cluster(1, controllers=3) as c:
        successor = find_standbys(c)[0]
        expect_eq(run(c, f"quorum transfer-leader {successor}").returncode, 0, "exit code with a running successor")
        expect_eq(c.json("quorum", "status")["leader"], successor, "the leader when the command has ended")
        hung = find_standbys(c)[0]
        c.pause(hung)
        expect_failure(run(c, f"quorum transfer-leader {hung} --timeout 2"))
        c.resume(hung)


@test
def a_controller_takes_over_right_after_its_start():
    """The leader's next heartbeat races with the command, hence the rounds."""
    with Cluster(1, controllers=3) as c:
        for was_down_for_long in [False] * 5 + [True]:
            successor = find_standbys(c)[0]
            if was_down_for_long:
                c.kill(successor)
                wait_for(lambda: run(c, "quorum status").returncode == 1, 30, "the leader to miss it")
            c.weir("local", "restart", str(successor))
            done = run(c, f"quorum transfer-leader {successor}")
            c.refresh()
            expect_eq(done.returncode, 0, done.stderr)


@test
def a_hung_voter_is_not_chosen_as_successor():
    with Cluster(1, controllers=3) as c:
        hung = find_standbys(c)[0]
        c.pause(hung)
        expect_failure(run(c, f"quorum transfer-leader {hung} --dry-run"))
        c.resume(hung)
        for i in range(2):
            hung, other = find_standbys(c)[i], find_standbys(c)[1 - i]
            c.pause(hung)
            expect_eq(run(c, "quorum transfer-leader").returncode, 0, "exit code")
            c.resume(hung)
            expect(other not in find_standbys(c), f"{other} does not lead")


@test
def a_transfer_with_no_wait_does_not_check_its_successor():
    with Cluster(1, controllers=3) as c:
        hung = find_standbys(c)[0]
        c.pause(hung)
        expect_eq(run(c, f"quorum transfer-leader {hung} --no-wait").returncode, 0, "exit code")
        c.resume(hung)


@test
def an_election_fails_if_its_new_leader_dies():
    """Each command waits for the hung broker 3 to learn of a change.  It is killed at that point."""
    cases = {"leaders elect t-0 --to 3": ([1, 3, 2], lambda p: p["replicas"][0] == 3),
             "leaders move --from 1": ([1, 3, 2], lambda p: p["replicas"][0] == 3),
             "leaders balance": ([3, 1, 2], lambda p: p["leader"] == 3)}
    with Cluster(controller_conf=NEVER_FENCED) as c:
        for line, (replicas, has_begun) in cases.items():
            c.create("t", [replicas])
            if replicas[0] == 3:
                c.restart(3)
            wait_for(lambda: c.partition("t")["leader"] == 1 and len(c.partition("t")["isr"]) == 3, 60, "broker 1 to lead a full ISR")
            c.pause(3)
            with subprocess.Popen([WEIR, *line.split(), "-b", c.nodes[1]["address"]], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  text=True) as process:
                wait_for(lambda has_begun=has_begun: has_begun(c.partition("t")), 30, f"the first change of `{line}`")
                c.kill(3)
                output = process.communicate(timeout=60 * PATIENCE)[0]
            expect(process.returncode > 0 and "cannot elect a leader for t-0" in output, f"`{line}`: {process.returncode}, {output}")
            c.restart(3)
            c.weir("topics", "delete", "t", "--yes")


if __name__ == "__main__":
    main()
