#!/usr/bin/env python3
"""verdicts.py - no command reports success for a part of the cluster that it could not see."""
import json
import os
import pathlib
import ssl
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.preload import build_preload
from lib.secure import Secure
from lib.web import CONF, CONTROLLER_CONF, get, get_json

SILENT, NO_CONTROLLER, HIDDEN = FAULTS = ("a silent broker", "no controller", "hidden topics")
# Each command, and the faults that hide something which its result depends on.
VERDICTS = {
    "cluster health": FAULTS,
    "cluster health -o json": FAULTS,
    "cluster check": FAULTS,
    "cluster check --nagios": FAULTS,
    "cluster top --interval 100ms": FAULTS,
    "cluster can-restart 1": FAULTS,
    "cluster can-restart 1 -o json": FAULTS,
    "cluster restart --exec false --allow-downtime --dry-run": FAULTS,
    "node list": (NO_CONTROLLER, HIDDEN),
    "doctor": FAULTS,
    "topics delete seen --dry-run": FAULTS,
    "brokers fence 1 --dry-run": FAULTS,
    "partitions verify seen --dir {dir}": (SILENT,),
    "topics trim seen --before latest --dry-run": (SILENT,),
    "groups reset-offsets readers --to latest --dry-run": (SILENT,),
    "groups lag": (SILENT,),
    "topics find --under-replicated": (NO_CONTROLLER,),
    "isr list --shrunk": (NO_CONTROLLER,),
    "balancer plan": (NO_CONTROLLER, HIDDEN),
    "replicas rebalance --dry-run": (NO_CONTROLLER, HIDDEN),
    "leaders balance --dry-run": (NO_CONTROLLER, HIDDEN),
    "leaders move --from 1 --dry-run": (NO_CONTROLLER, HIDDEN),
    "leaders elect seen-0 --to 2 --dry-run": (NO_CONTROLLER, HIDDEN),
    "replicas set-factor seen 2 --dry-run": (NO_CONTROLLER, HIDDEN),
    "replicas cancel --dry-run": (NO_CONTROLLER, HIDDEN),
    "topics create new --dry-run": (NO_CONTROLLER, HIDDEN),
    "topics alter seen -p 9 --dry-run": (NO_CONTROLLER,),
    "configs set topics/seen segment.ms=86400000 --dry-run": (NO_CONTROLLER,),
    "acls test alice read topics/seen": (NO_CONTROLLER, HIDDEN),
    "quorum status": (NO_CONTROLLER, HIDDEN),
    "quorum transfer-leader 101 --dry-run": (NO_CONTROLLER, HIDDEN),
}


def run_commands(c, lines, *flags):
    def run(line):
        return c.weir(*line.format(dir=c.dir).split(), "-b", c.nodes[1]["address"], *flags, check=False)
    with ThreadPoolExecutor(6) as pool:
        return dict(zip(lines, pool.map(run, lines), strict=True))


def expect_no_success(c, fault, *flags):
    results = run_commands(c, [line for line, faults in VERDICTS.items() if fault in faults], "--timeout", "3", *flags)
    wrong = {line: done.stdout + done.stderr for line, done in results.items()
             if done.returncode <= 0 or not done.stdout + done.stderr}
    expect_eq(wrong, {}, f"successes, crashes and failures without a reason with {fault}")


def read_health(c):
    return c.json("cluster", "health", "-b", c.nodes[1]["address"], check=False)


def find_check(c, name):
    return next((row for row in read_health(c)["checks"] if row["check"] == name), {})


def append_options(c, node, *lines):
    role = c.nodes[node]["role"]
    with open(f"{c.dir}/{role}-{node}/{role}.properties", "a") as f:
        f.writelines(line + "\n" for line in lines)


@test
def no_verdict_succeeds_without_evidence():
    # The controller keeps a silent broker, so the metadata shows no fault.
    patient = {"broker.session.timeout.ms": 600000, "broker.stall.max.ms": 600000, **CONTROLLER_CONF}
    with Secure(conf={"offsets.topic.num.partitions": 3, "replica.lag.time.max.ms": 600000}, controller_conf=patient) as c:
        c.weir("topics", "create", "seen", "unseen", "-p", "3")
        pathlib.Path(c.dir, "lines").write_text("a\n")
        for partition in "012":
            c.weir("topics", "produce", "seen", f"{c.dir}/lines", "-p", partition)
        c.weir("topics", "consume", "seen", "-g", "readers", "-n", "3")
        c.add_user("alice", "a-password")
        c.weir("acls", "allow", "alice", "all", "topics/seen")
        alice = pathlib.Path(c.dir, "alice.properties")
        options = c.client(**{"sasl.username": "alice", "sasl.password": "a-password"})
        alice.write_text("".join(f"{name}={value}\n" for name, value in options.items()))
        c.weir("cluster", "health", "--until-healthy")
        expect_eq({line: done.stdout + done.stderr for line, done in run_commands(c, VERDICTS).items() if done.returncode},
                  {}, "failures without a fault")
        expect_no_success(c, HIDDEN, "--command-config", str(alice))

        c.pause(3)
        expect_eq(c.weir("cluster", "can-restart", "1", check=False).returncode, 3, "can-restart right after a fault")
        wait_for(lambda: "\nweir_health 3\n" in get(c, 101, "/metrics")[2], 30, "the metric to be unknown")
        expect_no_success(c, SILENT)

        c.kill(101)
        c.kill(3)
        wait_for(lambda: read_health(c)["controller"] < 0, 30, "broker 1 to lose the controller")
        health = read_health(c)
        expect_eq([health[key] for key in ("writes", "reads", "commits", "brokers_up", "tolerated_host_failures")],
                  ["unknown", "unknown", "unknown", 2, -1], "health without a controller")
        expect_eq([row for row in health["checks"] if row["result"] == "ok"], [], "checks without evidence")
        expect_no_success(c, NO_CONTROLLER)


@test
def no_verdict_succeeds_with_only_a_standby():
    """The cluster is healthy, but the command has no route to the active controller."""
    with Cluster(controllers=3, controller_conf={"controller.quorum.fetch.timeout.ms": 5000}) as c:
        c.weir("topics", "create", "seen", "-p", "3")
        active = c.json("quorum", "status")["leader"]
        standby = c.nodes[102 if active == 101 else 101]["address"]
        env = {**os.environ, **build_preload("unreachable_port", c.dir), "UNREACHABLE_PORT": c.nodes[active]["address"].split(":")[1]}

        def run(line):
            return subprocess.run([WEIR, *line.split(), "--controller", standby, "--timeout", "3"], env=env, capture_output=True,
                                  text=True, timeout=45 * PATIENCE)
        wait_for(lambda: "seen" in run("topics list").stdout, 30, "the standby to list the topic")
        lines = [line for line, faults in VERDICTS.items() if NO_CONTROLLER in faults]
        with ThreadPoolExecutor(6) as pool:
            expect_eq({line: done.stdout + done.stderr for line, done in zip(lines, pool.map(run, lines), strict=True) if done.returncode <= 0},
                      {}, "successes and crashes")
        status = run("quorum status -o json")
        expect_eq((status.returncode, json.loads(status.stdout)["voters_up"]), (3, -1), "exit code and voters that respond")
        expect("(not active)" in run("cluster info").stdout, "cluster info takes the standby for the active controller")


@test
def the_running_cluster_is_compared_with_its_files():
    with Cluster(1, conf=CONF) as c:
        expect_eq([find_check(c, name)["result"] for name in ("security", "versions")], ["ok", "ok"], "a new cluster")
        c.weir("acls", "allow", "alice", "read", "topics/orders")
        expect_eq([acl["principal"] for acl in get_json(c, 1, "/v1/acls")["acls"]], ["User:alice"], "ACLs that are not enforced")
        append_options(c, 1, f"listeners=PLAINTEXT://{c.bootstrap},SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=SCRAM-SHA-256")
        c.restart(1)
        for words in ("controller 101 accepts any command", "listener PLAINTEXT of broker 1 gives every client full access"):
            wait_for(lambda words=words: words in find_check(c, "security").get("detail", ""), 30, words)
        own = c.nodes[101]["address"]
        append_options(c, 101, f"controller.quorum.voters=101@{own},102@{own.replace('127.0.0.1', '127.0.0.2')}")
        c.restart(101)
        wait_for(lambda: "add-voter 102" in find_check(c, "voters").get("detail", ""), 30, "the missing voter")


@test
def faults_that_leave_the_isrs_whole_reach_the_verdicts():
    with Cluster(controllers=3) as c:
        def read_code(*words):
            return c.weir(*words, "-b", c.nodes[1]["address"], check=False).returncode

        def read_commits():
            call(c, "FindCoordinator", 1, key="g")
            return read_health(c)["commits"]
        c.weir("topics", "create", "__consumer.offsets")    # it collides with the internal topic
        wait_for(lambda: read_commits() == "failed", 60, "commits to fail")
        c.weir("topics", "delete", "__consumer.offsets", "--yes")
        wait_for(lambda: read_commits() == "ok", 60, "commits to work")

        c.weir("configs", "set", "brokers/2", f"log.dir.free.bytes.min={1 << 60}")
        wait_for(lambda: "disks broken" in " ".join(c.weir("doctor", check=False).stdout.split()), 30, "doctor to name the disk")
        c.weir("configs", "unset", "brokers/2", "log.dir.free.bytes.min")

        append_options(c, 3, f"advertised.listeners=PLAINTEXT://{c.nodes[2]['address']}")
        c.restart(3)
        wait_for(lambda: [read_code("cluster", "can-restart", node) for node in "13"] == [3, 0], 60,
                 "only the broker with the wrong address to be restartable")

        c.kill(102)
        c.kill(103)
        # Controller 101 may win an election between the kills, before any broker knows of it.
        survivor = ("--controller", c.nodes[101]["address"], "--timeout", "3")
        wait_for(lambda: c.json("cluster", "health", *survivor, check=False)["controller"] < 0, 30, "the quorum to be lost")
        for line in ("leaders balance --dry-run", "topics find"):
            expect_eq(read_code(*line.split(), *survivor), 3, line)


@test
def a_controller_is_scraped_with_tls():
    https = {**CONTROLLER_CONF, "controller.http.tls.listener.name": "METRICS", "listener.name.metrics.ssl.client.auth": "none"}
    with Secure(1, controller_conf=https) as c:
        tls = ssl.create_default_context(cafile=c.client()["ssl.ca.location"])
        wait_for(lambda: 'weir_health_service{requests="writes"} 0' in get(c, 101, "/metrics", tls=tls)[2], 30, "the metrics")
        append_options(c, 101, "listener.name.metrics.ssl.client.auth=required")
        c.restart(101)
        expect(get(c, 101, "/metrics", tls=tls)[0] in (401, 403), "a scrape without a certificate was accepted")


if __name__ == "__main__":
    main()
