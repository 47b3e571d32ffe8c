#!/usr/bin/env python3
"""clients_list.py - `weir clients list` shows every connection of every broker and shard."""
import csv
import io
import os
import socket
import sys
from contextlib import ExitStack

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Producer, libversion
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import Line
from lib.secure import Secure


def list_clients(c, *flags):
    return c.json("clients", "list", *flags)["items"]


def connect(stack, c, broker, client_id, software="demo", version="1.0"):
    line = stack.enter_context(Line(c.brokers[broker]["address"], client_id))
    line.ask("ApiVersions", 3, client_software_name=software, client_software_version=version)
    return line


@test
def all_brokers_and_shards_are_listed_and_filtered():
    with Cluster(brokers=2, conf={"num.network.threads": 3}, controller_conf=NEVER_FENCED) as c, ExitStack() as stack:
        lines = {(broker, f"app-{i}"): connect(stack, c, broker, f"app-{i}", version=f"1.{i}")
                 for broker in (1, 2) for i in range(70)}
        want = {(broker, name, line.socket.getsockname()[1], "1." + name[4:]) for (broker, name), line in lines.items()}
        rows = list_clients(c, "--client-id", "app-")
        expect_eq({(r["broker"], r["client_id"], r["port"], r["version"]) for r in rows}, want, "connections")
        expect_eq({(r["host"], r["listener"], r["principal"], r["software"]) for r in rows},
                  {("127.0.0.1", "PLAINTEXT", "User:ANONYMOUS", "demo")}, "what they have in common")
        for flags, n in ((("--broker", "2"), 70), (("--user", "ANONYMOUS"), 140), (("--user", "User:bob"), 0),
                         (("--host", "127.0.0.1"), 140), (("--host", "127.0.0.2"), 0), (("--listener", "other"), 0),
                         (("--idle", "1d"), 0), (("--client-id", "pp-69"), 2)):
            expect_eq(len(list_clients(c, "--software", "emo", *flags)), n, f"rows with {flags}")
        expect_eq({r["broker"] for r in list_clients(c, "--client-id", "weir")}, {1, 2}, "the command's own connections")
        limited = c.weir("clients", "list", "--software", "demo", "--limit", "5", "--no-headers")
        expect(len(limited.stdout.splitlines()) == 10 and "has 70 such connections" in limited.stderr, limited)
        expect_eq(c.weir("clients", "list", "--host", "localhost", check=False).returncode, 2, "exit code for a host name")
        expect_eq(c.weir("clients", "list", "--broker", "9", check=False).returncode, 7, "exit code for no such broker")

        lines[1, "app-69"].ask("ApiVersions", 0)
        idle = {r["client_id"]: r for r in list_clients(c, "--broker", "1", "--client-id", "app-")}["app-69"]
        expect(idle["idle_ms"] < idle["age_ms"] and idle["software"] == "demo", idle)
        lines[1, "app-69"].socket.close()
        wait_for(lambda: len(list_clients(c, "--client-id", "app-69")) == 1, 30, "a closed connection to disappear")

        c.weir("local", "kill", "2")
        part = c.weir("clients", "list", "--client-id", "app-", "-o", "name", check=False)
        expect_eq((part.returncode, len(part.stdout.splitlines())), (4, 69), f"with a broker down ({part.stderr})")
        expect("broker 2" in part.stderr and "its clients are not listed" in part.stderr, part.stderr)


@test
def client_ids_stay_text():
    names = ["\x1b[2J\nroot", "=cmd|' /c x'!A1", 'a,"b"', "weir\0hidden", "\u202eevil", "x" * 30000]
    with Cluster(brokers=1) as c, ExitStack() as stack:
        for name in names:
            connect(stack, c, 1, name)
        connect(stack, c, 1, "bad-software", software="\x1b[2J")
        flags = ("--software", "demo")
        expect_eq({r["client_id"] for r in list_clients(c, *flags)}, {*names[:-1], "x" * 197 + "..."}, "JSON")
        expect_eq(list_clients(c, "--client-id", "bad-software")[0]["software"], None, "a name that was refused")
        for form in ("table", "name", "csv"):
            text = c.weir("clients", "list", *flags, "-o", form, "--no-headers").stdout
            expect(text.count("\n") == len(names) and not set(text) & set("\x1b\0") and "hidden" in text, text)
        cells = [row[0] for row in csv.reader(io.StringIO(text))]
        expect({"'" + names[1], names[2]} <= set(cells), cells)


@test
def principals_are_shown_to_users_who_may_describe_the_cluster():
    with Secure(brokers=1) as c:
        c.add_user("alice", "a long password")
        producer = Producer(c.client(**{"sasl.username": "alice", "sasl.password": "a long password",
                                        "client.id": "billing", "log_level": 0}))
        producer.list_topics(timeout=60)
        row = wait_for(lambda: list_clients(c, "--user", "alice"), 30, "alice's connection")[0]
        expect_eq((row["client_id"], row["listener"], row["software"]), ("billing", "CLIENTS", "confluent-kafka-python"),
                  "the row")
        expect(libversion()[0] in row["version"], row)
        with socket.create_connection(("127.0.0.1", c.nodes[1]["port"])) as silent:
            port = silent.getsockname()[1]
            row = wait_for(lambda: [r for r in list_clients(c) if r["port"] == port], 20, "the silent connection")[0]
            expect_eq((row["principal"], row["client_id"]), (None, None), "before its login")
        with open(c.path("client.properties")) as f, open(c.path("alice.properties"), "w") as to:
            to.write(f.read().replace('"admin"', '"alice"').replace(c.client()["sasl.password"], "a long password"))
        denied = c.weir("clients", "list", "--command-config", to.name, check=False)
        expect_eq((denied.returncode, denied.stdout), (5, ""), f"without the permission ({denied.stderr})")
        c.weir("acls", "allow", "alice", "describe", "cluster")
        expect(list_clients(c, "--command-config", to.name), "with the permission")


if __name__ == "__main__":
    main()
