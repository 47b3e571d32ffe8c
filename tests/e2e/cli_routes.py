#!/usr/bin/env python3
"""cli_routes.py - how `weir` reaches brokers that have two listeners, and copes with brokers that are down."""
import contextlib
import itertools
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from concurrent import futures
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer
from lib.cluster import NEVER_FENCED, WEIR, Cluster, expect, expect_eq, free_base_port, main, test, wait_for
from lib.proxied import Proxy

REQUEST = ("brokers", "logdirs", "--explain")


def set_listeners(c, broker, port, host):
    """Restarts the broker with its usual address first, and returns the second one."""
    both = f"PLAINTEXT://127.0.0.1:{port},SECOND://{host}:{port}"
    with open(f"{c.dir}/broker-{broker}/broker.properties", "a") as options:
        options.write(f"listeners={both}\nadvertised.listeners={both}\n"
                      "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SECOND:PLAINTEXT,CONTROLLER:PLAINTEXT\n")
    c.restart(broker)
    return f"{host}:{port}"


def find_responders(explained, api="DescribeLogDirs"):
    return set(re.findall(rf"<- (\S+) +{api} ", explained))


@contextlib.contextmanager
def watch_brokers(c, bootstrap):
    log = Path(c.dir, "watch.txt")
    with log.open("w") as out, subprocess.Popen([WEIR, *REQUEST, "--watch=200ms", "-b", bootstrap],
                                                stdout=subprocess.DEVNULL, stderr=out) as command:
        try:
            yield lambda: find_responders(log.read_text())
        finally:
            command.kill()


@test
def commands_stay_on_their_listener():
    with Cluster(brokers=2) as c:
        first = c.bootstrap.split(",")
        ports = [address.split(":")[1] for address in first]
        second = [set_listeners(c, i + 1, port, "127.0.0.2") for i, port in enumerate(ports)]
        with watch_brokers(c, second[0]) as get_responders:
            wait_for(lambda: get_responders() == set(second), 30, "responses on the second listener")
            moved = set_listeners(c, 2, ports[1], "127.0.0.3")
            wait_for(lambda: get_responders() == {*second, moved}, 30, "a response from the new address")
        second[1] = moved

        direct = subprocess.run([WEIR, *REQUEST, "--controller", c.nodes[101]["address"]],
                                capture_output=True, text=True, timeout=120, check=True)
        expect_eq(find_responders(direct.stderr), set(first), "the addresses with only a controller's")

        c.weir("brokers", "fence", "2")
        listed = c.weir("clients", "list", "--explain", "-b", second[0])
        expect_eq(find_responders(listed.stderr, "WeirClients"), set(second), "the addresses with a fenced broker")
        c.weir("brokers", "unfence", "2")
        wait_for(lambda: find_responders(c.weir(*REQUEST, "-b", second[0]).stderr) == set(second), 30, "broker 2")
        c.weir("topics", "create", "t")    # returns once all brokers have the current metadata

        c.kill(101)
        expect_eq(find_responders(c.weir(*REQUEST, "-b", second[0]).stderr), set(second),
                  "the addresses without a controller")
        c.restart(101)


@test
def a_lag_without_some_partitions_is_no_success():
    with Cluster(brokers=2) as c:
        c.create("t", [[1], [2]])
        c.weir("groups", "reset-offsets", "g", "t", "--to", "earliest", "--yes")
        c.kill(3 - c.json("groups", "list")["items"][0]["coordinator"])
        wait_for(lambda: "lower bound" in c.weir("groups", "lag", "g", check=False).stderr, 60, "the error")
        expect_eq(c.weir("groups", "lag", "g", check=False).returncode, 4, "the exit code")
        wait_for(lambda: c.weir("txn", "list", check=False).returncode == 0, 60, "an empty list, as there is no transaction log")


def prepare_reset(c):
    """Group g is at the start of two partitions with one record each.  Returns the broker that is not its coordinator."""
    c.create("t", [[1], [2]])
    c.weir("groups", "reset-offsets", "g", "t", "--to", "earliest", "--yes")
    writer = producer(c)
    for partition in (0, 1):
        writer.produce("t", "record", partition=partition)
    expect_eq(writer.flush(120), 0, "records in flight")
    return 3 - c.json("groups", "list")["items"][0]["coordinator"]


def read_offsets(c):
    return [row["offset"] for row in c.json("groups", "export", "g")["items"]]


@test
def kafkas_tool_resets_all_partitions_or_none():
    with Cluster(brokers=2) as c:
        def reset(*flags):
            return subprocess.run(["kafka-consumer-groups", "--bootstrap-server", c.bootstrap, "--reset-offsets", "--group", "g", *flags],
                                  executable=WEIR, capture_output=True, text=True, timeout=120)

        def check_refusal(cause, *flags):
            done = reset(*flags)
            expect(done.returncode == 1 and cause in done.stderr and not done.stdout.strip(), f"the refusal: {done}")
            expect_eq(read_offsets(c), [0, 0], f"the offsets after {flags}")
        other = prepare_reset(c)
        c.create("unread", [[1]])
        check_refusal("unread-0: no offset was set: the group has no offset", "--topic", "t", "--topic", "unread", "--shift-by", "1", "--execute")
        c.kill(other)
        for flags in (("--to-latest", "--execute"), ("--by-duration", "PT0S", "--execute"), ("--to-latest", "--dry-run", "--export")):
            check_refusal(f"t-{other - 1}: no offset was set: no leader", "--all-topics", *flags)
        expect_eq(reset("--topic", f"t:{2 - other}", "--to-latest", "--execute").returncode, 0, "the exit code without that partition")
        expect_eq(sorted(read_offsets(c)), [0, 1], "the offsets")


@test
def a_reset_waits_for_a_stalled_leader():
    with Cluster(2, controller_conf=NEVER_FENCED) as c:
        other = prepare_reset(c)
        c.pause(other)
        resume = threading.Timer(6, c.resume, [other])    # a display gives up after 2 s
        resume.start()
        try:
            c.weir("groups", "reset-offsets", "g", "t", "--to", "latest", "--yes", "-b", c.brokers[3 - other]["address"])
        finally:
            resume.join()
        expect_eq(read_offsets(c), [1, 1], "the offsets")


@test
def a_listing_succeeds_only_with_all_coordinators():
    conf = {"offsets.topic.num.partitions": 2, "offsets.topic.replication.factor": 2, "transaction.state.log.num.partitions": 2,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
    with Cluster(2, conf, NEVER_FENCED) as c:
        c.create("t", [[1]])
        for group in ("g1", "g2"):    # one in each partition
            c.weir("groups", "reset-offsets", group, "t", "--to", "earliest", "--yes")
        producer(c, transactional_id="w").init_transactions(120)
        c.kill(2)
        for command in ("list", "export"):
            def list_groups(command=command):
                done = c.weir("groups", command, check=False)
                return done.returncode == 0 and done
            listed = wait_for(list_groups, 60, f"groups {command} to succeed").stdout
            expect_eq(re.findall(r"\bg\d", listed), ["g1", "g2"], "groups")
        done = c.weir("txn", "list", check=False)
        expect(done.returncode == 4 and "2 do" in done.stderr, f"a coordinator without a successor: {done}")


@test
def a_silent_broker_gets_no_request_after_the_probe():
    with Cluster(2, controller_conf=NEVER_FENCED) as c:
        c.create("t", [[1, 2]])
        first, silent = c.bootstrap.split(",")

        def check_requests(line):
            def list_requests():
                with tempfile.TemporaryDirectory() as folder:
                    done = c.weir(*line.format(folder).split(), "--explain", "--timeout", "2s", "-b", first, check=False)
                return "error: " not in done.stderr.split(silent)[0] and set(re.findall(rf"-> {silent} +(\w+)", done.stderr))
            expect_eq(wait_for(list_requests, 60, f"{line} to reach the brokers"), {"Metadata"}, f"requests of {line}")
        c.pause(2)
        with futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(check_requests, ("debug bundle {}", "trash list", "storage usage", "clients list", "brokers logdirs",
                                           "cluster top --interval 0.1s")))
        c.resume(2)


def start_proxy(c):
    return Proxy(free_base_port(), int(c.brokers[1]["address"].split(":")[1]))


@test
def the_search_for_a_node_waits_for_a_given_timeout():
    with Cluster(1) as c, start_proxy(c) as proxy:
        connection = threading.local()

        def accept_late(_):
            time.sleep(0 if hasattr(connection, "is_accepted") else 3)
            connection.is_accepted = True
        proxy.before_request = accept_late
        c.weir("users", "list", "--timeout", "40s", "-b", proxy.address)

        def count_attempts(*flags):
            connections = set()
            proxy.before_request = lambda _: connections.add(threading.current_thread())
            done = c.weir("users", "list", *flags, "-b", proxy.address, check=False)
            expect_eq(done.returncode, 3, "the exit code with a silent broker")
            expect("wait longer with --timeout" in done.stderr, f"no way out: {done.stderr}")
            return len(connections)
        proxy.is_silent = True
        default = count_attempts()
        wait_for(lambda: count_attempts("--timeout", "4s") > default, 30, "a search to use the second that remains")
        refused = c.weir("users", "list", "--timeout", "1h", "-b", f"127.0.0.1:{free_base_port()}", check=False)
        expect(refused.returncode == 3 and "--timeout" not in refused.stderr, f"a closed port: {refused.stderr}")


@test
def a_stall_of_the_broker_is_not_blamed_on_the_controller():
    with Cluster(1) as c, start_proxy(c) as proxy:
        def run_with_stall():
            """The stall lasts until the command gives up on its first connection, and opens another."""
            threads, has_ended = set(), threading.Event()

            def stall(_):
                threads.add(threading.current_thread())
                if len(threads) > 1:
                    has_ended.set()
                has_ended.wait(60)
            proxy.before_request = stall
            return c.weir("users", "list", "-b", proxy.address, check=False).returncode == 0
        wait_for(run_with_stall, 20, "a command to reach the controller")


@test
def a_command_waits_as_long_as_it_has_announced():
    with Cluster(1) as c, start_proxy(c) as proxy:
        requests, restart = itertools.count(), threading.Timer(5, c.restart, [101])

        def lose_controller(api):
            """Kills the controller only after the search has found it: the search itself gives up after 2 s."""
            if api == "WeirControl" and next(requests) == 1:
                c.kill(101)
                wait_for(lambda: c.weir("users", "list", "--timeout", "0.1s", check=False).returncode, 30, "the broker to notice")
                restart.start()
        proxy.before_request = lose_controller
        done = c.weir("quorum", "describe", "-b", proxy.address, check=False)
        restart.join()
        expect("waiting (--timeout, now 30s)" in done.stderr and done.returncode == 0, f"the command: {done}")


main()
