#!/usr/bin/python3
"""cli_routes.py - the addresses at which `weir` reaches brokers that have two listeners."""
import contextlib
import os
import re
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import WEIR, Cluster, expect_eq, main, test, wait_for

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


main()
