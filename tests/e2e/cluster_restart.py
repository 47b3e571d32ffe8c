#!/usr/bin/env python3
"""cluster_restart.py - weir cluster restart and weir node list.  Upgrades are in tests/upgrade/18147f7f/one_command.py."""
import os
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.history import Load
from lib.rolled import HOSTS, list_nodes, read_steps, roll, spread_over_hosts, write_script
from lib.secure import Secure


def wait_until_healthy(c):
    c.weir("cluster", "health", "--until-healthy", "--timeout", "120", timeout=130)


def check_plan(c, command):
    def is_active_last():
        plan = re.findall(r"^\[\d/3\] .*", roll(c, command, "--dry-run"), re.M)
        return len(plan) == 3 and f"controller {c.json('cluster', 'info')['controller']})" in plan[-1]
    wait_until_healthy(c)
    wait_for(is_active_last, 30, "a plan that ends with the active controller")
    roll(c, "true ${host}", code=2, shows="--exec is the same")
    roll(c, "echo {unit} {role}{id} ${id}", "--dry-run", shows="echo weir-broker@2 broker2 ${id}")
    c.weir("topics", "create", "single", "--replicas", "3")
    roll(c, command, code=6, shows="single-0; --ignore-single")
    roll(c, command, "--ignore-single", "--dry-run")
    c.weir("topics", "delete", "single", "--yes")
    expect_eq(read_steps(c), [], "the steps of dry runs and refusals")


def fail_second_step(c):
    """Its nodes stay down.  Returns the address of a broker that is up."""
    kill = f"for node in $nodes; do {WEIR} local kill $node --dir {c.dir}; done"
    roll(c, write_script(c, f"if [ $step = 2 ]; then {kill}; exit 9; fi"), code=1, shows="exit code 9")
    first, failed = read_steps(c)
    wait_for(lambda: c.weir("node", "list", check=False).stdout.count(" down ") == 2, 60, "two nodes to be down")
    expect_eq({row["host"] for row in list_nodes(c).values() if row["state"] == "down"}, {failed}, "the hosts that are down")
    return c.nodes[HOSTS[first][0]]["address"]


def kill_during_third_step(c, address):
    command = write_script(c, "for i in $(seq 3000); do [ -e proceed ] || sleep 0.1; done")
    with subprocess.Popen([WEIR, "cluster", "restart", "--exec", command, "-b", address], stdout=subprocess.PIPE) as run:
        try:
            wait_for(lambda: len(read_steps(c)) == 3, 60, "the failed step to be repeated")
            run.kill()
            run.wait()
            roll(c, command, "-b", address, code=6, shows="still running")
        finally:
            run.kill()
            pathlib.Path(c.dir, "proceed").touch()
            run.stdout.read()    # ends with the command
    wait_until_healthy(c)


@test
def hosts_restart_under_load_and_resume():
    with Cluster(controllers=3) as c:
        spread_over_hosts(c)
        c.create("t", partitions=3, min_insync_replicas=2)
        command, pids = write_script(c), {node["pid"] for node in c.nodes.values()}
        check_plan(c, command)
        with Load(c, "t", partitions=3, rate=100) as load:
            load.progress(20)
            kill_during_third_step(c, fail_second_step(c))
            roll(c, command, shows="all features are enabled")
            first, failed, repeated, last = read_steps(c)
            expect_eq((repeated, {first, failed, last}), (failed, set(HOSTS)), "the steps")
            expect(pids.isdisjoint(node["pid"] for node in c.nodes.values()), "a node kept its process")
            roll(c, command, shows="restarted 6 nodes")
            expect_eq(sorted(read_steps(c)[4:]), sorted(HOSTS), "the steps of a later run")
            load.progress(20)
        load.check()

        roll(c, write_script(c, "nodes=${nodes% *}"), "--wait", f"{10 * PATIENCE}s", code=1, shows="has not restarted")
        expect_eq(len(read_steps(c)), 8, "the steps after a command that leaves out the controller")
        advertise_name(c, 3, "127.1")
        roll(c, command, code=6, shows="(broker 2, broker 3, controller 102), ")


@test
def nodes_restart_one_by_one_and_only_in_a_healthy_cluster():
    with Cluster(controllers=3) as c:
        c.create("t", min_insync_replicas=2)
        roll(c, "false", code=6, shows="0 of 3 voters")
        roll(c, f"{WEIR} local restart 3 --dir {c.dir}; {WEIR} local restart {{id}} --dir {c.dir}", code=1,
             shows="broker 3 restarted too")
        wait_until_healthy(c)
        c.weir("brokers", "fence", "3")
        roll(c, "false {id}", "--wait", "1", "--allow-downtime", code=1, shows='health check "brokers"')
        ignored = [f"--ignore-check={name}" for name in ("brokers", "margin", "replication")]
        roll(c, "false {id}", "--wait", "1", *ignored, code=6, shows="below min.insync.replicas")
        c.weir("brokers", "unfence", "3")
        wait_until_healthy(c)
        for node in (2, 3):
            c.kill(node)
        wait_for(lambda: [list_nodes(c)[node]["state"] for node in (2, 3)] == ["down"] * 2, 60, "two brokers to be down")
        roll(c, f"{WEIR} local restart {{id}} --dir {c.dir}", shows="restarted 6 nodes")


def advertise_name(c, broker, host):
    with open(f"{c.nodes[broker]['dir']}/broker.properties", "a") as f:
        f.write(f"advertised.listeners=PLAINTEXT://{host}:{c.nodes[broker]['port']}\n")
    c.restart(broker)


@test
def a_single_host_needs_consent_and_a_safe_name():
    with Cluster(1) as c:
        c.create("t", rf=1)
        command = write_script(c)
        roll(c, command, "--ignore-single", code=6, shows="--allow-downtime")
        with Load(c, "t", rate=100) as load:
            load.progress(20)
            # The command returns while the only broker is down.
            roll(c, f"{WEIR} local kill 1 --dir {c.dir}; (sleep 1; {command}) &", "--allow-downtime", shows="restarted 2 nodes")
            load.progress(20)
        load.check(replicas=(1,))

        roll(c, "sleep 2", "--allow-downtime", "--wait", "0", code=3, shows="is still running after")
        roll(c, "false", "--allow-downtime", code=1, shows="exit code 1")
        progress, = pathlib.Path(c.dir, "state/weir").glob("restart-????????")
        progress.write_text(progress.read_text().replace("phase=1", "phase=77"))
        roll(c, "false", "--allow-downtime", code=1, shows="damaged; add --from-start")
        roll(c, "true", "--allow-downtime", "--from-start", "--wait", f"{3 * PATIENCE}s", code=1, shows="broker 1 has not restarted")
        roll(c, f"{WEIR} local kill 1 --dir {c.dir}", "--allow-downtime", "--wait", f"{3 * PATIENCE}s", code=3, shows="(--wait): describe")
        advertise_name(c, 1, "-oOption")
        roll(c, command, "--allow-downtime", code=6, shows="is not safe in a shell command")
        expect_eq(read_steps(c), ["127.0.0.1"], "the steps")


@test
def lists_show_versions_certificates_and_client_addresses():
    with Secure(1, controllers=3, conf={"broker.rack": "r1"}) as c:
        version = c.json("version")["weir"]
        wait_until_healthy(c)
        observer = 101 if c.json("cluster", "info")["controller"] == 103 else 103
        c.weir("quorum", "remove-voter", str(observer), "--yes")
        want = {n: ["observer" if n == observer else "voter", "up", version, None, True] for n in (101, 102, 103)}
        want[1] = ["broker", "up", version, "r1", True]
        wait_for(lambda: want == {n: [row["role"], row["state"], row["version"], row["rack"], (row["certificate_left_ms"] or 0) > 0]
                                  for n, row in list_nodes(c).items()}, 60, f"the nodes {want}")
        expect_eq(c.json("brokers", "list")["items"][0]["address"], c.nodes[1]["address"], "the broker's address")

        # The cluster forgets the observer, but the restart must not.
        command = f"case {{id}} in {observer}) {WEIR} local kill {{id}} --dir {c.dir}; exit 1;; esac; {WEIR} local restart {{id}} --dir {c.dir}"
        roll(c, command, "--allow-downtime", code=1, shows=f"(controller {observer}) failed")
        wait_for(lambda: observer not in list_nodes(c), 60, "the observer to be gone")
        roll(c, command, "--allow-downtime", code=1, shows=f"(controller {observer}) failed")


if __name__ == "__main__":
    main()
