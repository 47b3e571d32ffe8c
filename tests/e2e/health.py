#!/usr/bin/env python3
"""health.py - what `weir cluster health` and `weir cluster check` say when something is wrong."""
import os
import resource
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for


def memory_kb(pid):
    with open(f"/proc/{pid}/status") as f:
        return next(int(line.split()[1]) for line in f if line.startswith("VmRSS:"))


def waiting(c, *args):
    """The command runs, and each of its questions and answers is a line of its stderr."""
    # What is freed shall be free: AddressSanitizer would keep it for a while.
    env = dict(os.environ, ASAN_OPTIONS=os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=0")
    return subprocess.Popen([WEIR, *args, "-b", c.bootstrap, "--explain"], stdout=subprocess.DEVNULL,
                            stderr=subprocess.PIPE, text=True, env=env)


def grows_by(run, questions):
    """kB that so many questions more have cost it, once it has settled."""
    for _ in range(questions // 2):
        run.stderr.readline()
    before = memory_kb(run.pid)
    for _ in range(questions):
        run.stderr.readline()
    return memory_kb(run.pid) - before


@test
def a_command_that_waits_keeps_nothing_of_what_it_has_seen():
    with Cluster() as c:
        c.weir("topics", "create", "many", "-p", "300", "-r", "1")
        c.weir("local", "kill", "3")
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode, 5, "the kill to be noticed")
        run = waiting(c, "cluster", "health", "--until-healthy", "60s")
        try:
            grown = grows_by(run, 100)
            expect(grown < 1000, f"25 looks more cost {grown} kB")
        finally:
            run.kill()
            run.communicate()


@test
def waiting_for_health_sees_the_controller_come_back():
    with Cluster() as c:
        c.weir("local", "kill", "101")
        wait_for(lambda: "no controller responds" in c.weir("topics", "list").stderr, 5, "brokers to notice")
        run = subprocess.Popen([WEIR, "cluster", "health", "--until-healthy", "40s", "-b", c.bootstrap],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        expect("no controller responds" in run.stderr.readline(), "it does not say what it waits for")
        c.weir("local", "restart", "101")
        out, err = run.communicate(timeout=60)
        expect_eq((run.returncode, err), (0, ""), "exit code, and what it said more")
        expect(out.startswith("HEALTHY"), out)


def judged(c, check, says):
    """Both commands say it, with the same exit code."""
    health, checked = (c.weir("cluster", w, check=False) for w in ("health", "check"))
    row = next(r for r in checked.stdout.splitlines() if r.startswith(check + " "))
    return (health.returncode, checked.returncode) == (1, 1) and says in health.stdout and says in row


@test
def a_broker_that_refuses_clients_is_named_with_the_reason():
    with Cluster(conf={"broker.rack": "a"}) as c:
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 10, "a well cluster")
        expect_eq(c.weir("cluster", "check", check=False).returncode, 0, "check of a well cluster")
        c.weir("configs", "set", "brokers/2", f"log.dir.free.bytes.min={1 << 60}")
        wait_for(lambda: judged(c, "disks", "broker 2: disk of"), 10, "the full disk to be told")
        expect(c.json("cluster", "health", check=False)["verdict"] == "CRITICAL", "a refusal is critical")
        c.weir("configs", "unset", "brokers/2", "log.dir.free.bytes.min")
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 10, "room again")


@test
def a_broker_without_descriptors_is_named_by_the_others():
    with Cluster() as c:
        pid, bootstrap = c.nodes[2]["pid"], c.nodes[1]["address"]
        was = resource.prlimit(pid, resource.RLIMIT_NOFILE)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid}/fd")) + 8, was[1]))
        c.bootstrap = bootstrap
        wait_for(lambda: judged(c, "connections", "broker 2 rejects connections"), 10, "the broker to be named")
        resource.prlimit(pid, resource.RLIMIT_NOFILE, was)
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 10, "clients to be taken again")


@test
def replicas_that_share_a_rack_are_told():
    with Cluster() as c:
        for broker, rack in ((1, "a"), (2, "a"), (3, "b")):
            if broker == 3:
                wait_for(lambda: "broker 3 has no rack, but 2 of 3" in c.weir("cluster", "health", check=False).stdout, 30, "a warning")
                wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 30, "health despite the warning")
            with open(f"{c.dir}/broker-{broker}/broker.properties", "a") as f:
                f.write(f"broker.rack={rack}\n")
            c.restart(broker)
        c.weir("topics", "create", "t", "--replicas", "1,2")
        expect(judged(c, "racks", "1 of 1 partitions would lose all replicas with one rack of 2"), c.weir("cluster", "check", check=False).stdout)


@test
def a_controllers_address_will_do_for_a_brokers():
    with Cluster(brokers=1) as c:
        at = c.nodes[101]["address"]
        expect(c.weir("cluster", "health", "-b", at).stdout.startswith("HEALTHY"), "through " + at)


@test
def the_wait_for_health_outlasts_a_broker_that_is_down():
    with Cluster(1) as c:
        c.kill(1)
        with ThreadPoolExecutor(1) as pool:
            long_wait = pool.submit(c.weir, "cluster", "health", "-b", c.nodes[1]["address"], "--until-healthy", "25s")
            done = c.weir("cluster", "health", "-b", c.nodes[1]["address"], "--until-healthy", "500ms", check=False)
            expect_eq((done.returncode, done.stderr.count("error:")), (3, 1), f"a wait that ends first ({done.stderr})")
            c.restart(1)
            expect("HEALTHY" in long_wait.result().stdout, "the verdict")


if __name__ == "__main__":
    main()
