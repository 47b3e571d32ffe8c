"""Weir and Kafka with a given disk for each broker. Their metadata stays on the machine's disk."""
import contextlib
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
import time

from lib.cluster import BUILD, expect, wait_for
from lib.msg import call_at
from method import WEIR, log_progress
from peers import ENDS_WITH_PARENT, NODES, Kafka, Peer

CONTROLLERS = (101, 102, 103)
BASE_PORT = 9000    # in a private network namespace


class KafkaOnDisks(Kafka):
    durable = {"flush.messages": "1"}

    def __init__(self, disks, settings):
        super().__init__(settings=settings)
        self.jvm = [*self.jvm, "-XX:TieredStopAtLevel=1"]    # the optimizing compiler would take the cores for minutes
        self.disks = disks

    def build_settings(self, node):
        return {**super().build_settings(node), "metadata.log.dir": f"{self.dir}/{node}",
                "log.dirs": f"{self.disks[node].path}/data"}


class WeirOnDisks(Peer):
    """Unlike those of `weir local`, its nodes end with the benchmark, and so release their disks."""
    name = WEIR
    durable = {"flush.ack": "fsync"}
    bootstrap = ",".join(f"127.0.0.1:{BASE_PORT + node}" for node in NODES)

    def __init__(self, system, disks, settings=None, host="127.0.0.1", variables=None):
        self.programs = BUILD if system == "weir" else system
        self.disks, self.settings, self.host, self.variables = disks, settings or {}, host, variables or {}
        self.processes = {}

    def __enter__(self):
        self.dir = tempfile.mkdtemp(prefix="weir-sick-")
        with contextlib.ExitStack() as on_error:
            on_error.push(self)
            with open(os.open(f"{self.dir}/secret", os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
                print(secrets.token_hex(32), file=f)
            self.started = time.monotonic()
            for node in CONTROLLERS + NODES:
                self.spawn_node(node)
            self.wait_healthy()
            on_error.pop_all()
        return self

    def __exit__(self, *error):
        for process in self.processes.values():
            process.kill()
        for node, process in self.processes.items():
            process.wait()
            if isinstance(error[1], Exception):
                with open(f"{self.dir}/{node}.out", errors="replace") as f:
                    sys.stderr.writelines(f"node {node}: {line}" for line in f.readlines()[-10:])
        if os.environ.get("KEEP"):
            log_progress(f"the nodes' logs are in {self.dir}")
        else:
            shutil.rmtree(self.dir)

    def spawn_node(self, node):
        role, listener = ("broker", "PLAINTEXT") if node in NODES else ("controller", "CONTROLLER")
        settings = {"node.id": node, "cluster.secret.file": f"{self.dir}/secret",
                    "listeners": f"{listener}://0.0.0.0:{BASE_PORT + node}",
                    "advertised.listeners": f"{listener}://{self.host}:{BASE_PORT + node}",
                    "controller.quorum.voters": ",".join(f"{n}@{self.host}:{BASE_PORT + n}" for n in CONTROLLERS),
                    "log.dirs": f"{self.disks[node].path}/data" if node in NODES else f"{self.dir}/{node}",
                    **self.settings}
        with open(f"{self.dir}/{node}.properties", "w") as f:
            f.writelines(f"{key}={value}\n" for key, value in settings.items())
        with open(f"{self.dir}/{node}.out", "a") as out:
            self.processes[node] = subprocess.Popen([*ENDS_WITH_PARENT, f"{self.programs}/weir-{role}", f.name],
                                                    stdout=out, stderr=out, env=os.environ | self.variables)

    def pids(self):
        return {node: process.pid for node, process in self.processes.items()}

    def kill(self, node):
        with self.processes.pop(node) as process:
            process.kill()

    def restart(self, node):
        self.spawn_node(node)
        self.wait_healthy()

    def run_weir(self, *args):
        return subprocess.run([f"{self.programs}/weir", *args, "-b", self.bootstrap], capture_output=True, text=True,
                              timeout=120, check=False)

    def query_weir(self, *args):
        return json.loads(self.run_weir(*args, "-o", "json").stdout or "{}")

    def is_healthy(self):
        for node, process in self.processes.items():
            expect(process.poll() is None, f"node {node} has exited")
        health = self.query_weir("cluster", "health")
        return health.get("healthy", False) and health["brokers_up"] == len(NODES)

    def wait_healthy(self):
        wait_for(self.is_healthy, 90, "a healthy cluster")

    @contextlib.contextmanager
    def count_changes(self, report, label):
        """Compares epochs, so that even the shortest change counts. A new leader also raises the partition's epoch."""
        def sum_epochs():
            partitions = wait_for(lambda: self.query_weir("partitions", "list").get("items"), 60, "the partitions")
            return [sum(p[key] for p in partitions) for key in ("leader_epoch", "partition_epoch")]
        before = sum_epochs()
        yield
        leaders, changes = (new - old for new, old in zip(sum_epochs(), before))
        report.add_row(f"{label}: leader changes; other ISR changes", f"{leaders}; {changes - leaders}", "0; 0", not changes)
        if changes:
            log_progress(self.run_weir("events").stdout)


def make_cluster(system, disks, settings=None):
    return KafkaOnDisks(disks, settings) if system == "kafka" else WeirOnDisks(system, disks, settings)


def list_partitions(cluster, broker):
    """The partitions of each topic, from a broker of the caller's choice: a client might ask the one that hangs."""
    response = call_at(cluster.bootstrap.split(",")[broker - 1], "Metadata", 9, topics=None)
    return {topic["name"]: topic["partitions"] for topic in response["topics"]}
