#!/usr/bin/env python3
"""injected_faults.py - each network, disk and clock fault of `weir chaos` has its effect, by each
method, and nothing outlives the testbed.

testbed_driver starts the testbed and then this file again, as `--inside SCENARIO DIR`, so that the
scenario runs in the testbed's namespaces.
"""
import contextlib
import glob
import json
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import live
from lib.clients import producer, send, send_ok, values
from lib.cluster import (BUILD, PATIENCE, Cluster, Failed, Skipped, expect, expect_eq, is_alive, main, require_tools,
                         test, wait_for)
from lib.history import equal_replicas

PROGRAMS = os.path.abspath(BUILD)
DRIVER = f"{PROGRAMS}/tests/e2e/testbed_driver"
NOBODY = 65534
ALL = [1, 2, 3]


class Testbed(Cluster):
    """The cluster of the driver that has started this process."""

    def __init__(self, directory):
        self.dir = directory
        self.commands = socket.socket(fileno=3).makefile("rw")
        self.methods = self.commands.readline().split(" ", 1)[1].strip()
        self.refresh()
        self.acknowledged = []

    def require_method(self, words):
        if words not in self.methods:
            raise Skipped(f"this machine permits only these methods: {self.methods}")

    def call_driver(self, line):
        print(line, file=self.commands, flush=True)
        result, _, detail = self.commands.readline().strip().partition(" ")
        return result, detail

    def tell_driver(self, line, want="done"):
        result, detail = self.call_driver(line)
        expect_eq(result, want, f"{line} ({detail})")
        return detail

    def inject(self, fault, node, seed=0, want="done"):
        return self.tell_driver(f"{fault} {node} {seed}", want)

    def undo(self):
        self.tell_driver("undo")
        self.refresh()
        expect(all(n["pid"] for n in self.nodes.values()), f"a node is down: {self.nodes}")
        self.wait_isr("t", ALL, seconds=90)

    def query(self, *args, without=None):
        """A broker that is cut off would respond with old metadata."""
        controllers = ",".join(v["address"] for n, v in self.nodes.items() if n not in self.brokers and n != without)
        done = subprocess.run([self.program, *args, "--controller", controllers, "-o", "json"],
                              capture_output=True, text=True, timeout=60 * PATIENCE)
        return json.loads(done.stdout or "{}")

    def partition(self, topic, number=0):
        return wait_for(lambda: self.query("partitions", "list", topic).get("items"), 60, "the metadata")[number]

    def find_leader(self):
        return self.wait_leader("t", seconds=60)

    def find_follower(self):
        return self.find_leader() % 3 + 1

    def wait_out_of_sync(self, node):
        wait_for(lambda: node not in self.partition("t")["isr"], 60, f"broker {node} to leave the ISR")

    def create_topic(self):
        self.create("t", [ALL], min_insync_replicas=2, internal_segment_bytes=20000)
        self.write()

    def write(self, n=1):
        p = producer(self, enable_idempotence=True, message_timeout_ms=120000, reconnect_backoff_max_ms=200)
        for _ in range(n):
            value = b"%d." % len(self.acknowledged) + b"x" * 1000
            send_ok(p, "t", value, seconds=120)
            self.acknowledged.append(value)

    def check_records(self):
        self.write()
        expect_eq([v for v in values(self, "t", seconds=60) if v != b"probe"], self.acknowledged, "the records")
        equal_replicas(self, "t", seconds=60)


# ---- scenarios, inside the testbed ----------------------------------------------------------------

def list_proxied(c, node):
    """The source addresses of the node's established connections to other nodes."""
    source = f"{list(c.nodes).index(node) + 1:02X}01007F"
    ours = set(list_socket_inodes(c.nodes[node]["pid"]))
    with open("/proc/net/tcp") as f:
        rows = [line.split() for line in f]
    return {(r[1], r[9]) for r in rows if r[1].startswith(source) and r[3] == "01" and r[9] in ours}


def list_socket_inodes(pid):
    for path in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(FileNotFoundError):    # it has been closed since
            yield from re.findall(r"socket:\[(\d+)", os.readlink(path))


def open_client(c, node):
    """Returns a connection that the broker has accepted."""
    host, port = c.nodes[node]["address"].split(":")
    client = socket.create_connection((host, int(port)), 60)
    client.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))    # ApiVersions
    client.recv(4, socket.MSG_WAITALL)
    return client


def check_reset(c):
    node = c.find_follower()
    before = wait_for(lambda: list_proxied(c, node), 30, "connections through the proxy")
    with open_client(c, node) as client:
        detail = c.inject("reset", node)
        wait_for(lambda: not before & list_proxied(c, node), 30, "the old connections to end")
        if "clients" in detail:
            try:
                while client.recv(4096):
                    pass
                raise Failed("the client's connection was closed without a reset")
            except ConnectionResetError:
                pass
    c.undo()


def check_delay(c):
    """An acknowledgement needs a round trip between the leader and a follower, whichever of them the node is."""
    node = c.find_leader()
    p = producer(c)
    send_ok(p, "t", b"probe")
    expect("200 ms" in c.inject("delay", node, seed=150), "the delay follows from the seed")
    began = time.monotonic()
    outcome = send(p, "t", b"probe")
    took = time.monotonic() - began
    expect(took >= 0.39 or outcome.error or c.find_leader() != node, f"acknowledged after {took} s")
    c.undo()


def check_partitions(c):
    p = producer(c, acks=1, message_timeout_ms=2000)
    c.inject("partition", c.find_follower())
    wait_for(lambda: send(p, "t", b"probe") and len(c.partition("t")["isr"]) < 3, 60, "the ISR to shrink")
    c.undo()
    for fault, seed in (("partition-roles", 0), ("partition-one-way", 0), ("isolate", 0)):
        node = c.find_leader()
        c.inject(fault, node, seed)
        c.wait_leader("t", other_than=node, seconds=60)
        c.undo()
        c.write()
    # Through the proxy, the heartbeats of a broker that hears nothing still arrive, so it may stay the leader.
    node = c.find_leader()
    reports = c.log_text(node).count("cut off from the cluster")
    expect("traffic from" in c.inject("partition-one-way", node, seed=1), "the direction follows from the seed")
    wait_for(lambda: c.log_text(node).count("cut off from the cluster") > reports or c.find_leader() != node, 60,
             "the broker to notice the cut")
    c.undo()


def run_network_faults(c):
    c.create_topic()
    check_partitions(c)
    check_delay(c)
    check_reset(c)
    c.check_records()


def count_retransmissions():
    with open("/proc/net/snmp") as f:
        names, numbers = (line.split() for line in f if line.startswith("Tcp:"))
    return int(numbers[names.index("RetransSegs")])


def network_in_namespace(c):
    c.require_method("packets are dropped")
    run_network_faults(c)
    expect(count_retransmissions() > 0, "no packet was lost")


def network_through_proxy(c):
    expect("network: a proxy" in c.methods, c.methods)
    expect("only one controller" in c.inject("partition", 101, want="skipped"), "the reason for the skip")
    run_network_faults(c)


def faulty_controllers(c):
    def find_active(other_than=None):
        """A controller notices a broken disk only when it writes."""
        if other_than:
            c.query("configs", "set", "topics/t", f"segment.ms={time.monotonic_ns()}", "--timeout", "2")
        leader = c.query("quorum", "status", without=other_than).get("leader", -1)
        return leader if leader > 0 and leader != other_than else None

    c.create_topic()
    for fault in ("partition", "power-loss", "disk-errors"):
        node = wait_for(find_active, 60, "an active controller")
        c.inject(fault, node)
        wait_for(lambda node=node: find_active(other_than=node), 60, f"another controller after {fault}")
        c.undo()
        wait_for(lambda: c.query("quorum", "status").get("voters_up") == 3, 60, "all controllers")
    c.check_records()


def check_full_disk(c):
    node = c.find_leader()
    c.inject("disk-full", node)
    p = producer(c, retries=0)
    wait_for(lambda: "Disk error" in str(send(p, "t", b"probe").error) or c.find_leader() != node, 60,
             "KAFKA_STORAGE_ERROR")
    wait_for(lambda: "full: produce requests are refused" in c.log_text(node), 60, "the broker to log it")
    c.undo()
    c.write()


def check_disk_errors(c):
    node = c.find_follower()
    c.inject("disk-errors", node)
    c.write()
    c.wait_out_of_sync(node)
    wait_for(lambda: "Input/output error" in c.log_text(node), 30, "the broker to log EIO")
    c.undo()


def check_power_loss(c):
    """Another program's sync can save the records, so there are several attempts."""
    c.create("synced", [ALL], min_insync_replicas=3, flush_ack="fsync")
    send_ok(producer(c), "synced", b"kept")
    for _ in range(10):
        c.write(3)
        node = c.find_leader()
        before, synced = c.log_bytes(node, "t"), c.log_bytes(node, "synced")
        detail = c.inject("power-loss", node)
        expect(synced and c.log_bytes(node, "synced") == synced, "synced records were lost")
        lost = len(before) - len(c.log_bytes(node, "t"))
        c.undo()
        if lost > 0:
            expect(int(detail.split()[0]) >= lost, detail)
            return
    raise Failed("no unsynced record was lost")


def check_bit_flips(c):
    def count_reports(node):
        return len(re.findall("repairing it|log corruption", c.log_text(node)))

    c.write(40)
    for find_node, place in ((c.find_follower, "a closed segment"), (c.find_leader, "a crash")):
        for seed in range(10):    # on a busy machine the leader can change
            c.write(2)
            node = find_node()
            reports = count_reports(node)
            result, detail = c.call_driver(f"bit-flip {node} {seed}")
            if result == "skipped":    # the broker has just synced, or the ISR has shrunk
                continue
            expect_eq(result, "done", detail)
            wait_for(lambda node=node, reports=reports: count_reports(node) > reports, 60, f"a report after: {detail}")
            c.undo()
            if place in detail:
                break
        expect(place in detail, detail)


def check_restore(c):
    node = c.find_leader()
    newer = f"{c.log_dir(node, 't')}/newer"
    c.inject("restore", node)
    c.write(3)
    with open(newer, "w"):
        pass
    c.undo()
    expect(not os.path.exists(newer), "a file is newer than the copy")
    wait_for(lambda: "files copied from" in c.log_text(node), 30, "the broker to notice the copy")
    expect(not os.path.exists(f"{c.nodes[node]['dir']}/old-copy"), "the copy is left")
    c.inject("power-loss", node)    # the restored files must have reached the disk
    c.undo()


def run_disk_faults(c):
    c.create_topic()
    for check in (check_full_disk, check_disk_errors, check_power_loss, check_bit_flips, check_restore):
        check(c)
    c.check_records()
    c.tell_driver("keep")


def disks_on_loop_devices(c):
    c.require_method("ext4 on loop devices")
    run_disk_faults(c)


def disks_through_library(c):
    expect("disks: a preloaded library" in c.methods, c.methods)
    run_disk_faults(c)


def start_write(p, topic):
    """Sends a record, and returns a function that waits for its acknowledgement and gives the seconds since."""
    errors, began = [], time.monotonic()
    p.produce(topic, b"probe", partition=0, on_delivery=lambda error, _: errors.append(error))

    def wait_for_ack():
        p.flush(120 * PATIENCE)
        expect_eq(errors, [None], f"the outcome of a write to {topic}")
        return time.monotonic() - began
    return wait_for_ack


def slow_nodes(c):
    """Each acknowledgement needs all three brokers, so a delay is a lower bound on any machine."""
    c.create_topic()
    p = producer(c, enable_idempotence=True, message_timeout_ms=120000, reconnect_backoff_max_ms=200)
    for topic, ack in (("synced", "fsync"), ("cached", "none")):
        c.create(topic, [ALL], min_insync_replicas=3, flush_ack=ack)
        start_write(p, topic)()
    for fault, topic in (("disk-hung", "synced"), ("disk-frozen", "cached")):
        c.inject(fault, 3)
        wait_for_ack = start_write(p, topic)
        expect_eq(p.flush(0.3), 1, f"records that wait during {fault}")
        c.undo()
        wait_for_ack()
    for fault, topic, delay_s in (("disk-slow", "synced", 0.1), ("distant", "cached", 0.24)):
        c.inject(fault, 3)
        took = start_write(p, topic)()
        expect(took >= delay_s, f"{fault}: acknowledged after {took} s")
        c.undo()
    check_slow_lookups(c)
    c.check_records()


def check_slow_lookups(c):
    def is_delayed():
        return any("resolver" in name for name in live.of_threads(c.nodes[3]["pid"], "comm"))

    def has_waited():
        """A starved test can miss the lookups, so it may need several attempts."""
        c.inject("slow-lookups", 3)
        time.sleep(0.5)
        was_delayed = is_delayed()
        c.undo()
        return was_delayed
    wait_for(has_waited, 60, "a name lookup to wait")


def wrong_clocks(c):
    def describe_clocks():
        return " ".join(f["detail"] for f in c.query("cluster", "check").get("items", [])
                        if f["check"] == "clocks" and f["result"] != "ok")

    c.create_topic()
    for fault, node, words in (("clock-ahead", 1, "broker 1 is .* ahead"),
                               ("clock-behind", 101, "controller 101 is .* behind")):
        c.inject(fault, node, seed=2)
        wait_for(lambda words=words: re.search(words, describe_clocks()), 60, f"health to say: {words}")
        c.write()
        c.undo()
        wait_for(lambda: not describe_clocks(), 60, "the clocks to agree")
    c.check_records()


def kill_driver(c):
    """Leaves a fault active and a node paused, and writes down what must disappear."""
    c.create_topic()
    node = c.find_follower()
    c.inject("isolate", node)
    c.wait_out_of_sync(node)
    c.inject("disk-full", node)
    c.pause(node)
    driver = os.getppid()
    children = []
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            with open(path) as f:
                if int(f.read().rpartition(")")[2].split()[1]) == driver:
                    children.append(int(path.split("/")[2]))
        except OSError:
            continue
    print(json.dumps({"children": children, "devices": list_loop_devices(c.dir), "methods": c.methods}), flush=True)
    os.kill(driver, signal.SIGKILL)


def list_loop_devices(directory):
    """A private mount's path is known only inside, but the run's directory has a unique name."""
    found = []
    for path in glob.glob("/sys/block/loop*/loop/backing_file"):
        try:
            with open(path) as f:
                found += [path] if os.path.basename(os.path.dirname(directory)) in f.read() else []
        except OSError:
            continue
    return found


def run_inside(scenario, directory):
    c = Testbed(directory)
    try:
        globals()[scenario](c)
    except Skipped as why:
        print(f"skipped: {why}")
    except Failed as why:
        print(f"failed: {why}")
    else:
        print("passed")


# ---- tests ----------------------------------------------------------------------------------------

class Run:
    """A directory for one run of the driver, as the present user or without privileges."""

    def __init__(self, is_unprivileged=False):
        self.prefix = []
        if is_unprivileged and os.geteuid() == 0:
            require_tools("setpriv")
            self.prefix = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
            for probe in (["test", "-x", DRIVER, "-a", "-w", tempfile.gettempdir()],
                          [sys.executable, os.path.abspath(__file__), "no such test"]):
                if subprocess.run([*self.prefix, *probe], capture_output=True).returncode:
                    raise Skipped("the user nobody cannot run this test from this tree")

    def __enter__(self):
        self.home = tempfile.mkdtemp(prefix="weir-e2e-")
        self.dir = f"{self.home}/cluster"
        if self.prefix:
            os.chown(self.home, NOBODY, NOBODY)
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.home, ignore_errors=True)

    def start_driver(self, scenario, method, controllers=1):
        env = {**os.environ, "PATH": f"{PROGRAMS}:{os.environ['PATH']}", "BUILD": PROGRAMS, "HOME": self.home}
        return subprocess.run([*self.prefix, DRIVER, self.dir, str(controllers), method, sys.executable,
                               os.path.abspath(__file__), "--inside", scenario.__name__, self.dir],
                              env=env, cwd=self.home, capture_output=True, text=True, timeout=400 * PATIENCE)

    def play(self, scenario, method, controllers=1):
        done = self.start_driver(scenario, method, controllers)
        last = done.stdout.strip().rpartition("\n")[2]
        if last.startswith("skipped: "):
            raise Skipped(last.removeprefix("skipped: "))
        logs = Cluster.__new__(Cluster)
        logs.dir = self.dir
        if last != "passed" or done.returncode:
            logs.show_logs()
            raise Failed(f"exit {done.returncode}: {last} {done.stderr[-3000:]}")
        logs.sanitizer_reports(raise_on_any=True)
        expect_eq(os.listdir(self.home), ["cluster"], "files beside the run's directory")
        wait_for(lambda: not list_loop_devices(self.dir), 60, "the loop devices to be detached")

    def count_segments(self):
        return len(glob.glob(f"{self.dir}/broker-*/data/t-0/*.log"))


@test
def network_faults_drop_packets_in_a_namespace():
    with Run(is_unprivileged=True) as run:
        run.play(network_in_namespace, "namespaces")
        expect_eq(run.count_segments(), 0, "segments that are left")


@test
def network_faults_work_through_the_proxy_alone():
    with Run(is_unprivileged=True) as run:
        run.play(network_through_proxy, "proxy")


@test
def faults_of_the_active_controller_cause_an_election():
    with Run() as run:
        run.play(faulty_controllers, "namespaces", controllers=3)


@test
def disk_faults_work_on_loop_devices():
    with Run() as run:
        run.play(disks_on_loop_devices, "namespaces")
        expect(run.count_segments() >= 3, "the data was not kept")


@test
def disk_faults_work_without_root():
    with Run(is_unprivileged=True) as run:
        run.play(disks_through_library, "namespaces")
        expect(run.count_segments() >= 3, "the data was not kept")


@test
def disks_links_and_lookups_become_slow():
    with Run(is_unprivileged=True) as run:
        run.play(slow_nodes, "names")


@test
def one_node_has_a_wrong_clock():
    with Run(is_unprivileged=True) as run:
        run.play(wrong_clocks, "proxy")


@test
def nothing_outlives_a_killed_run():
    for method in ("namespaces", "proxy"):
        with Run() as run:
            done = run.start_driver(kill_driver, method)
            expect_eq(done.returncode, -signal.SIGKILL, done.stdout + done.stderr)
            before = json.loads(done.stdout.splitlines()[0])
            expect_eq(len(before["children"]), 6, "four nodes, the proxy and the scenario")
            expect_eq(len(before["devices"]), 4 if "ext4" in before["methods"] else 0, "loop devices")
            wait_for(lambda before=before: not any(map(is_alive, before["children"])), 60, "the children to end")
            wait_for(lambda: not list_loop_devices(run.dir), 60, "the loop devices to be detached")
            with open("/proc/self/mountinfo") as f:
                expect(run.home not in f.read(), "a mount is left")


@test
def a_directory_with_files_is_refused():
    with Run() as run:
        os.makedirs(f"{run.dir}/broker-1")
        done = run.start_driver(wrong_clocks, "proxy")
        expect(done.returncode == 6 and "choose a new directory" in done.stderr, done.stderr)
        expect_eq(os.listdir(run.dir), ["broker-1"], "its files")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--inside"]:
        run_inside(*sys.argv[2:])
    else:
        main()
