#!/usr/bin/env python3
"""local_console.py - the brokers of `weir local up` serve the console without a changed file."""
import base64
import http.client
import os
import re
import socket
import subprocess
import sys
import urllib.parse

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, free_base_port, main, test, wait_for


def get_status(url, login=None):
    at = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(at.hostname, at.port, timeout=30 * PATIENCE)
    headers = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if login else {}
    try:
        connection.request("GET", at.path, headers=headers)
        response = connection.getresponse()
        response.read()
        return response.status
    finally:
        connection.close()


def add_option(c, node, line):
    with open(os.path.join(c.nodes[node]["dir"], "broker.properties"), "a") as f:
        f.write(line + "\n")


def listen_on(url):
    """Returns a socket that listens on the URL's port, or None if another process does."""
    try:
        return socket.create_server(("127.0.0.1", urllib.parse.urlsplit(url).port))
    except OSError:
        return None


@test
def every_broker_has_a_console_and_a_taken_port_does_not_stop_it():
    with Cluster(brokers=2) as c:
        expect_eq(c.nodes[101]["console"], None, "the controller's console")
        for broker in c.brokers.values():
            expect(re.fullmatch(r"http://127\.0\.0\.1:\d+/console", broker["console"]), broker)
            expect_eq(get_status(broker["console"]), 200, "the console")
        first = c.nodes[1]["console"]
        expect(f"console     {first}\n" in c.weir("local", "up").stdout, "local up prints the address")
        expect(first in c.weir("local", "status").stdout, "local status prints the address")

        def keeps_its_port():    # another process may take the port in the moment between
            before = c.nodes[1]["console"]
            c.restart(1)
            return c.nodes[1]["console"] == before
        expect(any(keeps_its_port() for _ in range(3)), "a restart changes the address")

        first = c.nodes[1]["console"]
        c.weir("local", "kill", "1")
        c.refresh()
        expect_eq(c.nodes[1]["console"], None, "the console of a broker that is down")
        with wait_for(lambda: listen_on(first), 30, "the port to be free"):
            c.restart(1)
            expect(c.nodes[1]["console"] != first, c.nodes[1])
            expect_eq(get_status(c.nodes[1]["console"]), 200, "the console on another port")


@test
def the_users_listener_applies():
    with Cluster(brokers=1, conf={"http.listener": ""}) as c:
        expect_eq(c.nodes[1]["console"], None, "a disabled console")
        expect("console " not in c.weir("local", "up").stdout and " http ready " not in c.log_text(1), c.log_text(1))
        port = c.nodes[1]["port"] + 3
        add_option(c, 1, f"http.listener = 127.0.0.1:{port}")
        c.restart(1)
        expect_eq(c.nodes[1]["console"], f"http://127.0.0.1:{port}/console", "the configured address")
        add_option(c, 1, "http.listener=127.0.0.1:0")
        c.restart(1)
        expect_eq(get_status(c.nodes[1]["console"]), 200, "the console on the port that the broker chose")


@test
def a_broker_that_an_older_release_started_gets_a_console_at_its_restart():
    """Older releases wrote the same files, and started the broker without the option."""
    with Cluster(brokers=1) as c:
        home = c.nodes[1]["dir"]
        c.weir("local", "kill", "1")
        os.remove(os.path.join(home, "console"))
        with open(c.nodes[1]["log"], "a") as log:
            old = subprocess.Popen([c.program + "-broker", os.path.join(home, "broker.properties")], stderr=log)
        try:
            with open(f"/proc/{old.pid}/stat") as stat, open(os.path.join(home, "pid"), "w") as f:
                f.write(f"{old.pid} {stat.read().rsplit(')', 1)[1].split()[19]}\n")
            said = c.weir("local", "up").stdout
            expect("local restart 1 --dir" in said, said)
            c.restart(1)
            expect_eq(get_status(c.nodes[1]["console"]), 200, "the console")
        finally:
            old.kill()
            old.wait()


@test
def a_secure_cluster_says_where_the_password_is():
    c = Cluster(brokers=1)
    try:
        said = c.weir("local", "up", "-n", "1", "--secure", "--base-port", str(free_base_port())).stdout
        url, path = re.search(r"console +(\S+)\n +user admin; the password is sasl.password in (.*)", said).groups()
        with open(path) as f:
            password = re.search(r"sasl.password=(.*)", f.read()).group(1)
        expect(password not in said, "the password was printed")
        expect_eq((get_status(url), get_status(url, "admin:" + password)), (401, 200), "without and with it")
    finally:
        c.weir("local", "purge", "--yes", check=False)
    expect(not os.path.exists(c.dir), "purge left files behind")


if __name__ == "__main__":
    main()
