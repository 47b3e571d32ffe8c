#!/usr/bin/env python3
"""slow_links.py - a transfer that takes longer than a timeout finishes as long as its bytes flow."""
import collections
import contextlib
import os
import re
import socket
import socketserver
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok
from lib.cluster import NEVER_FENCED, WEIR, Cluster, Skipped, expect, expect_eq, main, require_tools, test, wait_for
from lib.ports import PORT_STEP, free_base_port, is_free
from lib.records import consume, produce

CHUNK = 4096
CONTROLLERS = (101, 102, 103)
LARGE_CONFIG = "leader.replication.throttled.replicas=" + ",".join(f"{i}:1" for i in range(4000))


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as target:
            back = threading.Thread(target=self.copy, args=[target, self.request], daemon=True)
            back.start()
            self.copy(self.request, target)
            back.join()

    def copy(self, source, sink):
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(CHUNK):
                self.server.wait_for_link(len(data))
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class SlowLink(socketserver.ThreadingTCPServer):
    """Relays each connection at `rate` bytes per second; None: at full speed."""
    allow_reuse_address = daemon_threads = True

    def __init__(self, port, target):
        super().__init__(("127.0.0.1", port), Relay)
        host, target_port = target.split(":")
        self.address, self.target = f"127.0.0.1:{port}", (host, int(target_port))
        self.rate, self.on_bytes = None, lambda n: None
        threading.Thread(target=self.serve_forever, args=[0.1], daemon=True).start()

    def server_bind(self):
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * CHUNK)    # the sender's kernel holds the backlog
        super().server_bind()

    def wait_for_link(self, n):
        self.on_bytes(n)
        if rate := self.rate:
            time.sleep(n / rate)

    def __exit__(self, *error):
        self.shutdown()
        self.server_close()


@contextlib.contextmanager
def start_behind_link(find_target, option, brokers=1, **controller_conf):
    """Broker 1's `option` names a link to the address that find_target returns."""
    with Cluster(brokers, controller_conf=controller_conf) as c, SlowLink(free_base_port(), find_target(c)) as link:
        with open(f"{c.nodes[1]['dir']}/broker.properties", "a") as f:
            f.write(f"{option}{link.address}\n")
        c.restart(1)
        yield c, link


def start_with_slow_clients(brokers=1):
    """Its followers use the link, too."""
    return start_behind_link(lambda c: c.brokers[1]["address"], "advertised.listeners=PLAINTEXT://", brokers)


def make_records(n):
    return [b"%07d" % i + b"x" * 992 for i in range(n)]


def start_with_slow_controller(**options):
    return start_behind_link(lambda c: c.nodes[101]["address"], "controller.quorum.bootstrap.servers=", **options)


@contextlib.contextmanager
def start_with_slow_quorum(**controller_conf):
    """A link takes each controller's port, and the controller moves to another one."""
    with Cluster(1, controllers=3, controller_conf=controller_conf) as c, contextlib.ExitStack() as stack:
        base, links = free_base_port(), []
        for i, node in enumerate(CONTROLLERS):
            moved = f"127.0.0.1:{base + i * PORT_STEP}"
            port = int(c.nodes[node]["address"].split(":")[1])
            c.kill(node)
            wait_for(lambda port=port: is_free(port), 10, f"port {port} to be free")
            links.append(stack.enter_context(SlowLink(port, moved)))
            with open(f"{c.nodes[node]['dir']}/controller.properties", "a") as f:
                f.write(f"listeners=CONTROLLER://{moved}\n")
            c.restart(node)
        c.create("first", rf=1)
        yield c, links


def create_large_topics(c, n, prefix="t"):
    c.weir("topics", "create", *(f"{prefix}{i}" for i in range(n)), "-c", LARGE_CONFIG)


@test
def a_large_change_causes_no_election():
    with start_with_slow_quorum() as (c, links):
        epoch = c.json("quorum", "status")["epoch"]
        for link in links:
            link.rate = 200_000
        create_large_topics(c, 20)
        expect_eq(c.json("quorum", "status")["epoch"], epoch, "the quorum's epoch")


@test
def a_start_names_the_brokers_that_do_not_know_of_it():
    with start_with_slow_controller(brokers=2, **NEVER_FENCED) as (c, link):
        is_open = threading.Event()
        link.on_bytes = lambda n: is_open.wait(120)
        try:
            for command in (("restart", "2"), ("up",)):
                c.kill(2)
                warning = c.weir("local", *command).stderr
                expect(re.search("the metadata of brokers? 1.* is behind", warning), f"local {command[0]}: {warning!r}")
                c.refresh()
        finally:
            is_open.set()
        wait_for(lambda: "is behind" not in c.weir("local", "up").stderr, 30, "broker 1 to catch up")


@contextlib.contextmanager
def run_controller(node):
    """Unlike `weir local restart`, this neither waits for the controller nor loads the metadata."""
    with open(node["log"], "a") as log, subprocess.Popen(
            [f"{WEIR}-controller", f"{node['dir']}/controller.properties"], stdout=log, stderr=log) as process:
        try:
            yield
        finally:
            process.kill()


def is_caught_up(c, controller):
    return any(row["id"] == controller and row["lag"] == 0 for row in c.json("quorum", "describe")["items"])


def check_standby_catches_up(**controller_conf):
    """Returns the standby's log."""
    with start_with_slow_quorum(**controller_conf) as (c, links):
        before, passed = c.json("quorum", "status"), []
        standby, other = (node for node in CONTROLLERS if node != before["leader"])
        c.kill(standby)
        for prefix in "abcd":
            create_large_topics(c, 30, prefix)
        for link in links:
            link.rate, link.on_bytes = 500_000, passed.append
        with run_controller(c.nodes[standby]):
            wait_for(lambda: sum(passed) > 200_000, 30, "the start of the transfer")
            c.kill(other)    # the leader now needs the standby for its majority
            wait_for(lambda: is_caught_up(c, standby), 60, "the standby to catch up")
            expect_eq(c.json("quorum", "status", check=False)["epoch"], before["epoch"], "the quorum's epoch")
            c.create("last", rf=1)
        expect(sum(passed) < 1.5 * 120 * len(LARGE_CONFIG), f"metadata was sent repeatedly: {sum(passed)} bytes")
        return c.log_text(standby)


@test
def a_standby_catches_up_from_the_log():
    expect("received a metadata snapshot" not in check_standby_catches_up(), "the standby got a snapshot")


@test
def a_standby_catches_up_from_a_snapshot():
    log = check_standby_catches_up(**{"metadata.log.max.record.bytes.between.snapshots": 500_000})
    expect("received a metadata snapshot" in log, "the standby got no snapshot")


@test
def a_broker_forwards_a_large_request():
    with start_with_slow_controller() as (c, link):
        link.rate = 100_000
        c.weir("topics", "create", *(f"t{i}" for i in range(12)), "-c", LARGE_CONFIG)
        expect("not on this broker's connection" not in c.log_text(1), "the broker gave up a working connection")


@test
def a_large_request_with_an_unknown_outcome_is_not_reported_as_refused():
    with start_with_slow_controller() as (c, link):
        passed = []

        def cut_large_transfers(n):
            passed.append(n)
            if sum(passed) > 200_000:
                passed.clear()
                raise OSError
        link.on_bytes = cut_large_transfers
        done = c.weir("topics", "create", *(f"t{i}" for i in range(12)), "-c", LARGE_CONFIG, check=False)
        expect(done.returncode == 3 and "may have taken effect" in done.stderr, f"exit code {done.returncode}: {done.stderr}")


@contextlib.contextmanager
def run_change_past_deposal(c, leader, address, *args):
    """The caller pauses the standbys; they resume when the leader has lost its majority."""
    def count_deposals():
        return c.log_text(leader).count("no longer the active controller")
    before = count_deposals()
    with subprocess.Popen([WEIR, *args, "--controller", address, "--timeout", "2m"], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as change:
        try:
            yield
            wait_for(lambda: count_deposals() > before, 30, "the leader to be deposed")
        finally:
            for node in CONTROLLERS:
                c.resume(node)
        errors = change.communicate()[1]
    expect_eq(change.returncode, 0, f"the exit code after {errors}")


@test
def a_change_at_a_controller_that_is_deposed_is_not_reported_as_refused():
    with Cluster(1, controllers=3) as c:
        leader = c.json("quorum", "status")["leader"]
        standbys = [node for node in CONTROLLERS if node != leader]
        once = threading.Lock()

        def pause_standbys(n):
            if n == CHUNK and once.acquire(blocking=False):    # only the change is that large
                for node in standbys:
                    c.pause(node)
        with SlowLink(free_base_port(), c.nodes[leader]["address"]) as link:
            link.on_bytes = pause_standbys
            with run_change_past_deposal(c, leader, link.address, "topics", "create", "t", "-c", LARGE_CONFIG):
                pass
        expect_eq(c.weir("topics", "list", "-o", "name").stdout.split(), ["t"], "the topics")


@test
def a_voter_change_at_a_controller_that_is_deposed_is_not_reported_as_refused():
    require_tools("strace")
    with Cluster(1, controllers=3) as c:
        leader = c.json("quorum", "status")["leader"]
        kept, removed = (node for node in CONTROLLERS if node != leader)
        address, trace = c.nodes[leader]["address"], Path(c.dir, "trace")
        # It stops when it has received the change, before it can acknowledge it.
        with subprocess.Popen(["strace", "-f", "-o", trace, "-e", "trace=fdatasync", "-e", "inject=fdatasync:signal=STOP:when=1",
                               "-p", str(c.nodes[kept]["pid"])], stderr=subprocess.PIPE, text=True) as tracer:
            try:
                if "attached" not in (said := tracer.stderr.readline()):
                    raise Skipped(said)
                with run_change_past_deposal(c, leader, address, "quorum", "remove-voter", str(removed), "--yes"):
                    wait_for(lambda: "SIGSTOP" in trace.read_text(), 30, "the standby to stop")
                    tracer.terminate()
                    tracer.wait()
            finally:
                tracer.terminate()
        wait_for(lambda: "2 of 2 respond" in c.weir("quorum", "status", check=False).stdout, 30, "two voters")


@test
def a_broker_receives_large_metadata_and_health_knows_that_it_lags():
    with start_with_slow_controller() as (c, link):
        direct = ("--controller", c.nodes[101]["address"])
        c.bootstrap, broker = None, c.bootstrap
        link.rate = 10_000
        c.weir("topics", "create", *(f"t{i}" for i in range(30)), "-c", LARGE_CONFIG, "--no-wait", *direct)
        wait_for(lambda: "lacked current metadata" in c.weir("cluster", "check", *direct, check=False).stdout, 60, "the lag in health")
        link.rate = 200_000
        c.weir("topics", "create", "last", *direct)
        c.bootstrap = broker
        produce(c, "last", data=b"x\n")
        expect("not on this broker's connection" not in c.log_text(1), "the broker gave up a working connection")
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 30, "a healthy cluster")


@test
def backup_and_restore_outlast_their_timeout():
    with start_with_slow_clients() as (c, link):
        c.create("t", rf=1)
        records = make_records(2000)
        produce(c, "t", data=b"\n".join(records))
        link.rate = 300_000
        c.weir("backup", "create", f"{c.dir}/backup", "t", "--timeout", "2s")
        c.weir("backup", "restore", f"{c.dir}/backup", "t", "--as", "copy", "--timeout", "2s")
        link.rate = None
        expect_eq(consume(c, "copy").split(), records, "the restored records")


@test
def a_transfer_that_becomes_a_trickle_times_out():
    with start_with_slow_clients() as (c, link):
        c.create("t", rf=1)
        produce(c, "t", data=b"\n".join(make_records(2000)))
        passed = []

        def throttle(n):
            passed.append(n)
            link.rate = 500_000 if sum(passed) < 300_000 else 4000
        link.on_bytes = throttle
        done = c.weir("backup", "create", f"{c.dir}/backup", "t", "--timeout", "1s", check=False)
        expect_eq(done.returncode, 3, f"the exit code ({done.stderr})")


@test
def produce_queues_no_more_than_the_link_carries_in_time():
    with start_with_slow_clients() as (c, link):
        c.create("t", rf=1)
        records = make_records(3000)
        Path(c.dir, "input").write_bytes(b"\n".join(records))
        link.rate = 250_000
        c.weir("topics", "produce", "t", f"{c.dir}/input", "--timeout", "8s")
        link.rate = None
        expect_eq(consume(c, "t").split(), records, "the records")


def fill(c, topic, partitions):
    p = producer(c)
    for partition in list(range(partitions)) * 3:
        send_ok(p, topic, os.urandom(500_000), partition)


def fill_on_broker_1(c, topic, partitions):
    c.create(topic, [[1]] * partitions, min_insync_replicas=1)
    fill(c, topic, partitions)


def count_moving(c, topic):
    return sum(len(p["isr"]) < len(p["replicas"]) for p in c.json("partitions", "list", topic)["items"])


def check_writes_during_copy(c, link, start_copy):
    """Connections that carry the copy of the topic `old` stop altogether."""
    c.create("live", [[1, 2]] * 8, min_insync_replicas=2)
    p, passed, is_open = producer(c), collections.Counter(), threading.Event()
    send_ok(p, "live", b"first")

    def block_large_transfers(n):
        passed[threading.current_thread()] += n
        if passed[threading.current_thread()] > 400_000:
            is_open.wait(120)
    try:
        start_copy(lambda: setattr(link, "on_bytes", block_large_transfers))
        wait_for(lambda: max(list(passed.values()), default=0) > 400_000, 30, "the copy to begin")
        for partition in range(8):
            send_ok(p, "live", b"x" * 20_000, partition)    # too large for a stream
    finally:
        is_open.set()
    wait_for(lambda: count_moving(c, "old") == 0, 60, "the end of the copy")


@test
def writes_do_not_wait_for_a_replica_that_is_moved():
    with start_with_slow_clients(2) as (c, link):
        def move(arm_link):
            fill_on_broker_1(c, "old", 8)
            arm_link()
            c.weir("replicas", "reassign", "--topics", "old", "--to", "2", "--no-wait")
        check_writes_during_copy(c, link, move)


@test
def writes_do_not_wait_for_a_replica_that_is_behind_after_a_restart():
    with start_with_slow_clients(2) as (c, link):
        def restart(arm_link):
            c.create("old", [[1, 2]] * 8, min_insync_replicas=1)
            c.kill(2)
            fill(c, "old", 8)
            arm_link()
            c.weir("local", "restart", "2", "--timeout", "5s", check=False)    # it waits for the ISRs
            c.refresh()
        check_writes_during_copy(c, link, restart)


@test
def a_throttled_follower_does_not_poll_its_leader():
    with start_with_slow_clients(2) as (c, link):
        fill_on_broker_1(c, "t", 1)
        small = []
        link.on_bytes = lambda n: small.append(n < 200)
        c.weir("configs", "set", "brokers/2", "follower.replication.throttled.rate=500000")
        c.weir("configs", "set", "topics/t", "follower.replication.throttled.replicas=*")
        c.weir("replicas", "reassign", "--topics", "t", "--to", "2")
        expect(sum(small) < 500, f"{sum(small)} small messages for three batches")


@test
def a_leaders_throttle_names_the_leader_as_in_kafka():
    with Cluster(2) as c:
        for topic in ("throttled", "free"):
            fill_on_broker_1(c, topic, 1)
        c.weir("configs", "set", "brokers/1", "leader.replication.throttled.rate=1000")
        c.weir("configs", "set", "topics/throttled", "leader.replication.throttled.replicas=0:1")
        c.weir("replicas", "reassign", "--topics", "throttled", "--to", "2", "--no-wait")
        c.weir("replicas", "reassign", "--topics", "free", "--to", "2")
        expect_eq(count_moving(c, "throttled"), 1, "throttled moves after a later, equal one has ended")
        c.weir("configs", "unset", "brokers/1", "leader.replication.throttled.rate")
        wait_for(lambda: count_moving(c, "throttled") == 0, 30, "the end of the move")


if __name__ == "__main__":
    main()
