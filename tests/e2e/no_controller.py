#!/usr/bin/env python3
"""no_controller.py - metadata that only a controller has is never taken for absent while no controller responds.

every_command.py runs each command once without a controller.  These tests add the states that its cluster lacks, and a
controller that goes or comes in the middle of a command.
"""
import contextlib
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from disks import tampered
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, require_tools, test, wait_for
from lib.ports import free_base_port
from lib.proxied import ProxiedCluster, Proxy
from lib.tier import Tiered, write_records
from lib.web import CONTROLLER_CONF, get

UNREACHABLE = 3


def run(c, line):
    first, *rest = line.format(dir=c.dir).split()
    if first.startswith("kafka-"):
        return subprocess.run([first, "--bootstrap-server", c.bootstrap, *rest], executable=WEIR, capture_output=True, text=True,
                              timeout=45 * PATIENCE)
    return c.weir(first, *rest, check=False)


def run_all(c, lines):
    with ThreadPoolExecutor(8) as pool:
        return dict(zip(lines, pool.map(lambda line: run(c, line), lines), strict=True))


@contextlib.contextmanager
def start(c, *words, address=None, name="output"):
    """Yields the process and the file that has its stdout and stderr."""
    path = pathlib.Path(c.dir, name)
    with path.open("w") as output, subprocess.Popen([WEIR, *words, "-b", address or c.nodes[1]["address"]], stdout=output, stderr=output) as process:
        try:
            yield process, path
        finally:
            process.kill()


def stop_controller(c):
    c.kill(101)
    wait_for(lambda: "no controller" in c.weir("topics", "list").stderr, 30, "the brokers to lose the controller")


class ControllerKiller(Proxy):
    """Relays to broker 1, and kills the controller between two of a command's requests to it."""

    def __init__(self, c):
        super().__init__(free_base_port(), int(c.nodes[1]["address"].rsplit(":", 1)[1]))
        self.cluster, self.n_left, self.before_request = c, -1, self.count_request
        self.has_killed = threading.Event()

    def kill_after(self, n_requests):
        self.has_killed.clear()
        self.n_left = n_requests

    def count_request(self, api):
        if api != "WeirControl":
            return
        self.n_left -= 1
        if self.n_left == -1:
            self.cluster.weir("topics", "list", "-b", self.cluster.nodes[1]["address"])    # responds after the earlier requests
            stop_controller(self.cluster)
            self.has_killed.set()

    def restart_controller(self):
        self.cluster.restart(101)
        wait_for(lambda: self.cluster.weir("replicas", "status", check=False).returncode == 0, 30, "the controller to be back")


@contextlib.contextmanager
def start_stuck_move(c, *flags, address=None):
    """A move of t-0 from broker 1 to broker 2, which would take hours."""
    records = pathlib.Path(c.dir, "records")
    records.write_text(("a" * 1000 + "\n") * 20000)
    c.weir("topics", "create", "t", "--replicas", "1")
    c.weir("topics", "produce", "t", str(records))
    with start(c, "replicas", "reassign", "--topics", "t", "--to", "2", "--throttle", "1kB/s", *flags, address=address) as (process, output):
        wait_for(lambda: "moves" in output.read_text(), 30, "the move to begin")
        yield process, output


@test
def no_list_is_empty_for_lack_of_a_controller():
    shows = {
        "replicas status": "t-0",
        "replicas cancel --dry-run": "t-0",
        "configs list": "groups/g",
        "configs list brokers/": "99999999",
        "configs get brokers/": "99999999",
        "metadata ls /": "features",
        "metadata cat /configs": "99999999",
        "kafka-configs --describe --entity-type clients": "producer_byte_rate",
        "kafka-reassign-partitions --list": "t-0",
        "kafka-reassign-partitions --verify --reassignment-json-file {dir}/plan.json": "still in progress",
    }
    with Cluster(2) as c:
        c.weir("configs", "set", "brokers/", "log.retention.ms=99999999")
        c.weir("configs", "set", "groups/g", "share.record.lock.duration.ms=45s")
        c.weir("quotas", "set", "--client-id", "app", "produce=1MB/s")
        pathlib.Path(c.dir, "plan.json").write_text(json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [2]}]}))
        with start_stuck_move(c, "--no-wait"):
            c.weir("metadata", "snapshot", "save", f"{c.dir}/saved.weir")
            expect_eq([line for line, done in run_all(c, shows).items() if done.returncode or shows[line] not in done.stdout], [],
                      "wrong results with a controller")
            stop_controller(c)
            expect_eq({line: done.stdout for line, done in run_all(c, [*shows, "replicas cancel", "metadata diff {dir}/saved.weir"]).items()
                       if done.returncode <= 0 or done.stdout or "controller" not in done.stderr}, {}, "results without a controller")
        c.restart(101)


@test
def a_move_is_not_done_because_the_controller_is_gone():
    with Cluster(2) as c, start_stuck_move(c) as (process, output):
        c.kill(101)
        wait_for(lambda: "no controller" in output.read_text() or process.poll() is not None, 30, "the command to lose the controller")
        c.restart(101)
        wait_for(lambda: c.weir("replicas", "status", check=False).returncode == 0, 30, "the controller to be back")
        expect(process.poll() is None, f"it ended while the move was stuck: {output.read_text()}")
        c.weir("configs", "unset", "topics/t", "leader.replication.throttled.replicas", "follower.replication.throttled.replicas")
        expect_eq(process.wait(60 * PATIENCE), 0, f"exit code after {output.read_text()}")
        expect_eq(c.partition("t")["replicas"], [2], "replicas when the command has ended")


@test
def a_wait_for_a_move_survives_the_controllers_death_before_any_request():
    with Cluster(2) as c, ControllerKiller(c) as proxy, start_stuck_move(c, address=proxy.address) as (process, output):
        for n_requests in (2, 3, 3):    # each poll has two requests
            proxy.kill_after(n_requests)
            expect(proxy.has_killed.wait(30 * PATIENCE), f"the command sent no more requests: {output.read_text()}")
            proxy.restart_controller()
        c.weir("configs", "unset", "topics/t", "leader.replication.throttled.replicas", "follower.replication.throttled.replicas")
        expect_eq(process.wait(60 * PATIENCE), 0, f"exit code after {output.read_text()}")


@test
def a_command_that_loses_the_controller_draws_no_conclusion_from_a_brokers_metadata():
    with Tiered(1) as c, ControllerKiller(c) as proxy:
        c.create_tiered("t")
        write_records(c, "t", range(10))
        c.wait_uploaded("t", 10)
        verifications = [("tier verify", n, UNREACHABLE, "controller") for n in (1, 2, 3)]
        for line, n_requests, exit_code, says in (("topics list", 1, 0, "showing the metadata of broker"), *verifications):
            proxy.kill_after(n_requests)
            with start(c, *line.split(), address=proxy.address) as (process, output):
                code, text = process.wait(60 * PATIENCE), output.read_text()
            expect(proxy.has_killed.wait(30 * PATIENCE), f"{line} sent at most {n_requests} requests: {text}")
            expect_eq(code, exit_code, f"{line} after {n_requests} requests: {text}")
            expect(says in text and not any(claim in text for claim in ("deleted", "no remote records", "owner")),
                   f"{line} after {n_requests} requests: {text}")
            proxy.restart_controller()


@test
def a_cancelled_move_is_not_done():
    with Cluster(2) as c, start_stuck_move(c) as (process, output):
        c.weir("replicas", "cancel")
        expect_eq((process.wait(60 * PATIENCE), "cancelled or replaced" in output.read_text()), (1, True), output.read_text())


@test
def a_deleted_partition_has_not_moved():
    with Cluster(2) as c, start_stuck_move(c) as (process, output):
        c.weir("topics", "delete", "t", "--yes")
        expect_eq(process.wait(60 * PATIENCE), 0, output.read_text())
        expect("1 of 1 partitions were deleted" in output.read_text() and "done   0 partitions" in output.read_text(), output.read_text())


@test
def nothing_is_decided_from_a_controller_without_a_quorum():
    with Cluster(1, controllers=3) as c:
        c.weir("topics", "create", "old")

        def run_at_103(line):
            return subprocess.run([WEIR, *line.split(), "--controller", c.nodes[103]["address"]], cwd=c.dir, capture_output=True, text=True,
                                  timeout=45 * PATIENCE)
        c.kill(101)
        c.kill(102)
        wait_for(lambda: "no controller is active" in run_at_103("topics list").stderr, 30, "a note on the list of the last controller")
        for line in ("backup create backup", "replicas cancel", "replicas set-factor old 1", "leaders balance"):
            done = run_at_103(line)
            expect(done.returncode == UNREACHABLE and not done.stdout and "out of date" in done.stderr, f"{line}: {done}")
        expect_eq(run_at_103("metadata snapshot save saved.weir").returncode, 0, "saving the metadata for a recovery")
        c.weir("local", "restart", "101", check=False)
        c.restart(102)


@test
def the_last_voter_shows_its_metadata_right_after_a_snapshot():
    with Cluster(1, controllers=3, controller_conf={**CONTROLLER_CONF, "metadata.log.max.record.bytes.between.snapshots": 1}) as c:
        c.weir("topics", "create", "known")
        polls = itertools.count(1)

        def has_snapshot_at_commit():
            if (poll := next(polls)) % 30 == 0:    # a record that was uncommitted at a snapshot starts no other
                c.weir("topics", "create", f"filler-{poll}")
            committed = c.json("quorum", "status")["high_watermark"]
            return any(pathlib.Path(c.nodes[103]["dir"]).rglob(f"{committed:020}*.snapshot"))
        wait_for(has_snapshot_at_commit, 60, "a snapshot of everything that is committed")
        c.kill(101)
        c.kill(102)
        words = [WEIR, "quorum", "status", "--controller", c.nodes[103]["address"]]
        wait_for(lambda: "knows no leader" in subprocess.run(words, capture_output=True, text=True, timeout=45 * PATIENCE).stderr, 30,
                 "the last voter to lose its leader")
        status, _, body = get(c, 103, "/v1/partitions")
        expect(status == 200 and "known" in body, f"HTTP {status}: {body}")
        c.weir("local", "restart", "101", check=False)
        c.restart(102)


FOLLOW_COMMANDS = ("events --follow", "metadata log dump --follow", "isr watch")


@contextlib.contextmanager
def follow_log(c, lines, *more, address=None):
    """Yields the processes and their outputs by command, once all have printed a change of topic t."""
    c.create("t", [[1, 2]])
    with contextlib.ExitStack() as stack:
        commands = {line: stack.enter_context(start(c, *line.split(), *more, address=address, name=line.split()[0] + ".out"))
                     for line in lines}
        wait_for_change(c, commands, "t")
        yield commands


def wait_for_change(c, commands, topic):
    def is_printed():
        c.weir("leaders", "elect", f"{topic}-0", "--to", str(3 - c.partition(topic)["leader"]), check=False)
        for line, (process, output) in commands.items():
            expect(process.poll() is None, f"`{line}` has ended: {output.read_text()[-500:]}")
        return all(f"{topic}-0" in output.read_text() for _, output in commands.values())
    wait_for(is_printed, 30, f"a change of {topic}")


@test
def commands_that_follow_the_metadata_log_wait_for_a_controller_until_their_timeout():
    with ProxiedCluster(2) as c, \
         follow_log(c, FOLLOW_COMMANDS, "--timeout", "600", "--command-config", c.client_file, address=c.proxies[1].address) as commands, \
         start(c, "events", "--follow", "--timeout", f"{5 * PATIENCE:.0f}") as (impatient, output):
        wait_for(output.read_text, 30, "the past events")
        stop_controller(c)
        expect_eq(impatient.wait(60 * PATIENCE), UNREACHABLE, "the exit code after the timeout")
        c.restart(101)
        c.create("later", [[1, 2]])
        wait_for_change(c, commands, "later")


@test
def commands_that_follow_the_metadata_log_say_that_they_read_a_standby():
    with Cluster(2, controllers=3) as c, \
         follow_log(c, FOLLOW_COMMANDS, "--timeout", "600", address=f"{c.bootstrap},{c.nodes[103]['address']}") as commands:
        c.kill(101)
        c.kill(102)
        for line, (_, output) in commands.items():
            wait_for(lambda output=output: "may be out of date" in output.read_text(), 30, f"the note of `{line}`")
        c.weir("local", "restart", "101", check=False)
        c.restart(102)


@test
def a_timeout_behind_a_broker_names_the_controller():
    with Cluster(1) as c, start(c, "events", "--follow", "--timeout", f"{3 * PATIENCE:.0f}") as (process, output):
        wait_for(output.read_text, 30, "the past events")
        c.pause(101)
        code = process.wait(60 * PATIENCE)
        c.resume(101)
        expect(code == UNREACHABLE and "controller" in output.read_text().partition("error:")[2], output.read_text())


@test
def commands_that_follow_the_metadata_log_name_the_records_that_they_missed():
    with Cluster(2, controller_conf={"metadata.log.max.record.bytes.between.snapshots": 20000}) as c, \
         follow_log(c, FOLLOW_COMMANDS[:2], "--timeout", "600") as commands:
        for process, _ in commands.values():
            process.send_signal(signal.SIGSTOP)
        numbers, end = itertools.count(), c.json("quorum", "status")["high_watermark"]

        def has_deleted_unread_records():
            c.weir("topics", "create", f"filler-{next(numbers)}", "-p", "20", "-r", "1")
            return all(entry["offset"] > end + 1 for entry in c.json("metadata", "log", "dump")["items"])
        wait_for(has_deleted_unread_records, 60, "a snapshot")
        for line, (process, output) in commands.items():
            process.send_signal(signal.SIGCONT)
            wait_for(lambda output=output: "deleted before they were read" in output.read_text(), 30, f"the warning of `{line}`")
        c.create("later", [[1, 2]])
        wait_for_change(c, commands, "later")


@test
def a_change_is_decided_with_the_metadata_of_the_controller_that_makes_it():
    with Cluster(1) as c:
        password = pathlib.Path(c.dir, "password")
        password.write_text("a-password")
        c.weir("users", "add", "alice", "--password-file", str(password))
        stop_controller(c)
        with start(c, "users", "add", "alice", "--password-file", str(password), "--iterations", "5000", "--timeout", "600") as (process, output):
            expect_eq(c.weir("users", "list", check=False).returncode, UNREACHABLE, "a list meanwhile")
            c.restart(101)
            expect(process.wait(60 * PATIENCE) != 0 and "exists" in output.read_text(), output.read_text())
        expect_eq({user["iterations"] for user in c.json("users", "list")["items"]}, {4096}, "iterations of the existing password")


@test
def no_unclean_election_is_advised_without_a_controller():
    with Cluster(2) as c:
        c.weir("topics", "create", "t", "--replicas", "2")
        c.kill(2)
        wait_for(lambda: c.partition("t")["leader"] in (None, -1), 30, "the partition to go offline")
        expect("waits for broker 2" in c.weir("cluster", "health", check=False).stdout + c.weir("partitions", "describe", "t-0", check=False).stdout,
               "the controller does not name the eligible replica")
        stop_controller(c)
        for done in run_all(c, ["partitions describe t-0", "topics describe t", "cluster health"]).values():
            expect("--unclean" not in done.stdout + done.stderr, done.stdout + done.stderr)
        c.restart(101)
        c.restart(2)


@test
def the_default_cleanup_policy_is_known_without_a_controller():
    with Cluster(1) as c:
        c.weir("configs", "set", "brokers/", "log.cleanup.policy=compact")
        c.weir("topics", "create", "t")
        stop_controller(c)
        expect_eq([row["partition"] for row in c.json("topics", "compaction")["items"]], ["t-0"], "compacted partitions")
        c.restart(101)


@test
def a_new_leader_shows_no_metadata_before_its_first_commit():
    require_tools("strace")
    with Cluster(1, controllers=3, controller_conf=CONTROLLER_CONF) as c:
        c.weir("topics", "create", "known")
        for node in (101, 102, 103):
            c.kill(node)
        c.weir("local", "restart", "101", check=False)
        c.refresh()
        addresses = ",".join(c.nodes[node]["address"] for node in (101, 102))

        def shows_topics():
            status, _, body = get(c, 101, "/v1/partitions")
            expect(status == 503 or "known" in body, f"HTTP {status}: {body}")
            done = subprocess.run([WEIR, "topics", "list", "-o", "name", "--controller", addresses], capture_output=True, text=True,
                                  timeout=45 * PATIENCE)
            expect(done.returncode == UNREACHABLE or done.stdout == "known\n", f"exit code {done.returncode}: {done.stdout}{done.stderr}")
            return status == 200 and done.returncode == 0
        with tampered(c.nodes[101]["pid"], "fdatasync", "delay_exit=700ms"), ThreadPoolExecutor(1) as pool:
            restart = pool.submit(c.restart, 102)
            wait_for(shows_topics, 60, "the controllers to show the topics")
            restart.result()
        c.restart(103)


if __name__ == "__main__":
    main()
