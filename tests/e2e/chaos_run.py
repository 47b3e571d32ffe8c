#!/usr/bin/env python3
"""chaos_run.py - `weir chaos run`: on its own cluster, and with hooks on one that the test starts."""
import contextlib
import glob
import json
import os
import pty
import re
import signal
import socket
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import shape
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.secure import Secure

# Few partitions and threads keep the runs cheap; the long timeout is for a busy machine.
SMALL_NODES = {"num.network.threads": 1, "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3}
SMALL = "".join(f"node.{name}={value}\n" for name, value in SMALL_NODES.items())
QUICK = "rate=50\npartitions=2\nquiet.duration=100ms\nrecovery.timeout=5m\n"
PLAIN = QUICK + "workloads=idempotent\n"
ONE_NODE = PLAIN + "brokers=1\ncontrollers=1\n"
RUN_SECONDS = 400


class Run:
    """A run in the background, with its plan and its files in a directory of its own."""

    def __init__(self, plan, *args, env=None, stderr=None):
        self.home = tempfile.TemporaryDirectory(prefix="weir-chaos-")
        self.dir = self.path("run")
        with open(self.path("plan"), "w") as f:
            f.write(plan)
        with open(self.path("progress"), "w") as progress:
            self.process = subprocess.Popen(
                [WEIR, "chaos", "run", "--plan", f.name, "--dir", self.dir, "-o", "json", *args],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr or progress, text=True,
                cwd=self.home.name, env={**os.environ, **(env or {})}, start_new_session=True,
                preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL))    # the tests may run under nohup

    def __enter__(self):
        return self

    def __exit__(self, kind, value, traceback):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()
        if kind:
            print(self.read("progress"), self.read("run/hooks.log"))
        with contextlib.suppress(OSError):    # a killed run's processes may still write there
            self.home.cleanup()

    def path(self, name):
        return os.path.join(self.home.name, name)

    def read(self, name):
        with contextlib.suppress(OSError), open(self.path(name), errors="replace") as f:
            return f.read()
        return ""

    def await_text(self, name, text):
        wait_for(lambda: text in self.read(name) or self.process.poll() is not None, RUN_SECONDS, f"{text} in {name}")
        expect(text in self.read(name), f"the run ended without {text} in {name}")

    def get_node_pids(self):
        """The processes whose arguments name a file of the run's cluster."""
        return [int(path.split("/")[2]) for path in glob.glob("/proc/[0-9]*/cmdline")
                if f"{os.path.realpath(self.dir)}/cluster/" in self.read(path)]

    def finish(self, code, *results):
        output = self.process.communicate(timeout=RUN_SECONDS * PATIENCE)[0]
        expect_eq(self.process.returncode, code, f"the exit code, after {output}")
        verdict = json.loads(output)
        expect(verdict["result"] in results, f"the result is none of {results}: {output}")
        return verdict


def weir(*args):
    return subprocess.run([WEIR, *args], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60 * PATIENCE)


def get_topics(cluster):
    return {name for name in cluster.weir("topics", "list", "-o", "name").stdout.split() if not name.startswith("__")}


def await_topics(cluster, names):
    """Brokers learn of a deletion later than the controller."""
    wait_for(lambda: get_topics(cluster) == names, 30, f"only the topics {names} to be left")


def get_fault_types(verdict):
    return sorted(fault["type"] for fault in verdict["faults"])


@test
def a_short_run_passes_and_touches_no_other_cluster():
    plan = SMALL + QUICK + ("duration=1h\nrounds=1\nfault.duration=300ms\n"
                            "workloads=idempotent,transactions,groups,compaction,deletion,reassignment\n"
                            "faults=kill@leader,stop@broker,pause@controller,kill-unreplicated\n")
    with socket.create_server(("127.0.0.1", 0)) as other:
        address = f"127.0.0.1:{other.getsockname()[1]}"
        with Run(plan, "--seed", "7", env={"WEIR_BOOTSTRAP": address, "WEIR_CONTROLLER": address}) as run:
            verdict = run.finish(0, "passed")
            shape.check(verdict, re.search(r"-o json: (.*)", weir("help", "chaos", "run").stdout).group(1))
            expect_eq(get_fault_types(verdict), ["kill", "kill-unreplicated", "pause", "stop"], "the faults")
            expect(verdict["acknowledged"] and verdict["transactions_committed"] and verdict["replicas_compared"], verdict)
            expect(verdict["health"]["samples"] > verdict["health"]["unanswered"], verdict)
            expect(int(verdict["info"]["reassignments"]) > 0, verdict)
            expect("seed 7" in run.read("progress") and "\033" not in run.read("progress"), run.read("progress"))
            expect(os.path.getsize(verdict["report"]) > 0, "the report is empty")
            expect_eq(len(glob.glob(f"{verdict['info']['logs']}/*/*.log")), 6, "the nodes' logs")
            expect_eq(run.get_node_pids(), [], "nodes that still run")
            again = json.loads(weir("chaos", "check", f"{run.dir}/history", "-o", "json").stdout)
            expect_eq({**again, "report": None}, {**verdict, "report": None}, "the verdict of chaos check")
        other.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            expect(not other.accept(), "the run connected to WEIR_BOOTSTRAP")


@test
def the_lossy_plans_show_their_loss():
    """On a busy machine a fault can miss its moment, so there are several attempts."""
    def loses_records(name):
        plan = weir("chaos", "plans", name).stdout.replace("rounds=3", "rounds=1")
        with Run(plan + SMALL + "rate=100\nrecovery.timeout=5m\nduration=1h\n") as run:
            return run.finish(0, "allowed", "passed")["lost"] > 0
    for name in ("acks-1", "unclean"):
        expect(any(loses_records(name) for _ in range(8)), f"{name} lost nothing")


@test
def a_node_that_crashes_fails_the_run():
    with Run(ONE_NODE + "duration=1h\n") as run:
        run.await_text("progress", "the workload runs")
        os.kill(int(run.read("run/cluster/broker-1/pid").split()[0]), signal.SIGKILL)
        expect("broker 1 crashed" in json.dumps(run.finish(1, "failed")), "the verdict does not name the crash")


@test
def replicas_that_differ_fail_the_run():
    """The hook changes the leader epoch in the first batch of one replica; no checksum covers that field.
    Scrubbing is off, or a read might repair it."""
    def make_plan(cluster_dir):
        return PLAIN + ("duration=1h\nfaults=edit\nrounds=1\nfault.duration=0s\nhook.edit.undo=true\nhook.edit.inject="
                        f"for n in 1 2; do f={cluster_dir}/broker-$n/data/$WEIR_CHAOS_TOPIC-0/{0:020}.log; "
                        "until [ $(od -An -j16 -N1 -tu1 $f) = 2 ]; do sleep 0.1; done; done; "
                        "printf x | dd of=$f bs=1 seek=15 conv=notrunc\ntargets=leader\nreplication.factor=2\n")
    with Run(SMALL + "node.log.scrub.bytes.per.second=0\nbrokers=2\ncontrollers=1\n" + make_plan("run/cluster")) as run:
        expect("differs between" in json.dumps(run.finish(1, "failed")), "the files' difference is not reported")
    conf = {**SMALL_NODES, "log.scrub.bytes.per.second": 0}
    with Cluster(brokers=2, conf=conf) as c, Run(make_plan(c.dir), "-b", c.bootstrap, "--yes") as run:
        c.check_files = lambda: None
        expect("differs between brokers" in json.dumps(run.finish(1, "failed")), "the fetched difference is not reported")


@test
def a_killed_run_leaves_no_paused_node():
    with Run(ONE_NODE + "duration=1h\nfaults=pause\nfault.duration=1h\n") as run:
        run.await_text("run/history", "pause")
        pids = run.get_node_pids()
        expect_eq(len(pids), 2, "the nodes")
        run.process.kill()
        wait_for(lambda: not any(is_alive(pid) for pid in pids), 60, "the nodes to end")


@test
def a_terminal_gets_a_live_line_and_ctrl_c_a_verdict():
    master, slave = pty.openpty()
    with Run(ONE_NODE + "duration=1h\nfaults=pause@broker\nfault.duration=1h\n", env={"TERM": "xterm"}, stderr=slave) as run:
        os.close(slave)
        shown = b""
        while not re.search(rb"\r[^\n]*acknowledged[^\n]*pause", shown):
            shown += os.read(master, 4096)
        os.killpg(run.process.pid, signal.SIGINT)
        with contextlib.suppress(OSError):    # EIO: the run has closed the terminal
            while os.read(master, 4096):
                pass
        expect_eq(run.finish(4, "inconclusive")["info"]["interrupted"], "SIGINT", "the interruption")
    os.close(master)


@test
def hooks_inject_faults_into_a_secure_cluster():
    with Secure(conf=SMALL_NODES) as c:
        c.weir("topics", "create", "orders")
        hooks = (f"hook.kill.inject=env | grep ^WEIR_CHAOS_ >variables; {WEIR} local kill $WEIR_CHAOS_NODE --dir {c.dir}\n"
                 f"hook.kill.undo={WEIR} local restart $WEIR_CHAOS_NODE --dir {c.dir} --timeout 300\n")
        plan = PLAIN + hooks + "faults=kill@leader\nrounds=1\nduration=1h\nfault.duration=300ms\nhook.timeout=5m\n"
        with Run(plan, "-b", c.bootstrap, "--yes") as run:
            try:
                verdict = run.finish(0, "passed")
            finally:
                c.refresh()
            told = dict(line.removeprefix("WEIR_CHAOS_").split("=", 1) for line in run.read("variables").splitlines())
            expect_eq((told["FAULT"], told["ROLE"], int(told["PORT"])), ("kill", "broker", c.nodes[int(told["NODE"])]["port"]),
                      "the hook's variables")
            expect(told["TOPIC"].startswith(verdict["info"]["prefix"]), told)
            expect(get_fault_types(verdict) == ["kill"] and verdict["replicas_compared"] > 0, verdict)
            expect(verdict["health"]["samples"] > verdict["health"]["unanswered"], verdict)
            expect(c.client()["sasl.password"] not in run.read("run/history") + run.read("progress"), "the password is shown")
        await_topics(c, {"orders"})
        with Run(PLAIN, "-b", c.bootstrap, "--yes", "--command-config", os.devnull) as run:
            expect_eq((run.process.wait(RUN_SECONDS), "TLS" in run.read("progress")), (3, True), "a run without credentials")


MARKING = PLAIN + "duration=1h\nfaults=mark\nhook.mark.undo=echo undone >>marks\n"


@test
def hooks_are_undone_however_the_run_ends():
    plan = MARKING + "fault.duration=1h\nhook.mark.inject=echo injected >>marks\n"
    with Cluster(brokers=1, conf=SMALL_NODES) as c:
        for ending in ("SIGINT", "SIGTERM", "SIGHUP", "a closed output", "SIGKILL"):
            with Run(plan, "-b", c.bootstrap, "--yes") as run:
                run.await_text("marks", "injected")
                if ending.startswith("SIG"):
                    os.killpg(run.process.pid, getattr(signal, ending))
                else:
                    run.process.stdout.close()
                    run.process.wait(RUN_SECONDS)
                    expect_eq(weir("chaos", "check", f"{run.dir}/history").returncode, 4, "the check of the history")
                if ending == "SIGKILL":
                    wait_for(lambda: "undone" in run.read("marks"), 60, "the undo")
                else:
                    if ending.startswith("SIG"):
                        expect_eq(run.finish(4, "inconclusive")["info"]["interrupted"], ending, "the interruption")
                    await_topics(c, set())
                expect_eq(run.read("marks"), "injected\nundone\n", f"the hook's marks after {ending}")


@test
def a_second_ctrl_c_abandons_the_run_but_not_its_undo():
    plan = PLAIN + ("duration=1h\nfaults=slow\nfault.duration=0s\nhook.timeout=10m\nhook.slow.inject=true\n"
                    "hook.slow.undo=echo begun >>marks; while [ -e plan ]; do sleep 0.1; done; echo ended >>marks\n")

    def interrupt(run):
        run.process.send_signal(signal.SIGINT)
        return run.process.poll()
    with Cluster(brokers=1, conf=SMALL_NODES) as c, Run(plan, "-b", c.bootstrap, "--yes") as run:
        run.await_text("marks", "begun")
        interrupt(run)
        run.await_text("progress", "Ctrl-C again")
        expect_eq(wait_for(lambda: interrupt(run), 60, "the run to end"), -signal.SIGINT, "the exit status")
        os.unlink(run.path("plan"))
        wait_for(lambda: "ended" in run.read("marks"), 60, "the undo to end")


@test
def a_run_that_tested_nothing_does_not_pass():
    for faults, reason in (("duration=100ms\nfaults=kill\n", "before its first fault"),
                           ("duration=1h\nrounds=1\nfaults=kill-unreplicated\n", "all faults were skipped")):
        with Run(ONE_NODE + faults) as run:
            expect(reason in run.finish(4, "inconclusive")["reason"], f"the reason is not: {reason}")
    with Run(ONE_NODE + "topic.nosuch=1\n") as run:
        expect_eq((run.process.wait(RUN_SECONDS), "nosuch" in run.read("progress")), (2, True), "an unknown topic config")


@test
def a_hook_that_fails_or_hangs_is_undone_and_fails_the_run():
    with Cluster(brokers=1, conf=SMALL_NODES) as c:
        for command, told in (("exit 3", "exited with code 3"), ("sleep 3600\nhook.timeout=3s", "after hook.timeout")):
            with Run(f"{MARKING}hook.mark.inject={command}\n", "-b", c.bootstrap, "--yes") as run:
                verdict = run.finish(1, "failed")
                expect(told in json.dumps(verdict["anomalies"]) and not verdict["skipped_faults"], verdict)
                expect_eq(run.read("marks"), "undone\n", "the hook's marks")


@test
def without_faults_it_reports_the_outages_that_it_sees():
    with Cluster(brokers=1, conf=SMALL_NODES) as c, Run(PLAIN + "duration=1h\n", "-b", c.bootstrap, "--yes") as run:
        run.await_text("progress", "the workload runs")
        c.pause(1)
        try:
            run.await_text("progress", "no record is being acknowledged")
            time.sleep(2)    # the outage, in case a starved client caused that line
        finally:
            c.resume(1)
        run.await_text("progress", "acknowledgements resume")
        run.process.send_signal(signal.SIGINT)
        verdict = run.finish(0, "passed")
        expect(verdict["longest_outage_ms"] >= 1000 and not verdict["faults"], verdict)


@test
def bad_requests_are_refused_before_anything_is_touched():
    with tempfile.TemporaryDirectory() as home, socket.create_server(("127.0.0.1", 0)) as cluster:
        address = f"127.0.0.1:{cluster.getsockname()[1]}"
        with open(f"{home}/plan", "w") as f:
            f.write("rate=10\nfualts=kill\n")
        for args, code, told in ((["-b", address], 6, "--yes"),
                                 (["-b", address, "--yes", "--plan", "processes"], 2, "hook.kill.inject"),
                                 (["--controller", address], 2, "-b HOST:PORT"),
                                 (["--plan", f"{home}/missing"], 7, "weir chaos plans"),
                                 (["--plan", f.name], 2, "line 2: fualts"),
                                 (["--plan", "/dev/zero"], 2, "at most 65536 bytes"),
                                 (["--health-program", f"{home}/missing"], 2, "cannot be run"),
                                 (["--for", "0"], 2, "longer than 0"),
                                 (["--dir", home], 6, "is not empty")):
            got = weir("chaos", "run", "--dir", f"{home}/run", *args)
            expect_eq((got.returncode, told in got.stderr), (code, True), f"{args}: {got.stderr}")
        expect_eq(os.listdir(home), ["plan"], "the files")
        cluster.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            expect(not cluster.accept(), "a refused run connected")


if __name__ == "__main__":
    main()
