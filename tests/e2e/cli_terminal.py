#!/usr/bin/env python3
"""cli_terminal.py - names that clients choose cannot control the operator's terminal."""
import json
import os
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer
from lib.clients import producer, send_ok
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.terminal import run_on_terminal

CONTROLS = "\x1b[31m\x07\r\x08\x9b\u202e\u00e9"
SHOWN = r"\x1b[31m\x07\r\b\x9b\u202e" + "\u00e9"
GROUP, IDLE, CLIENT, USER, TXN = (kind + CONTROLS for kind in ("group", "idle", "client", "user", "txn"))
ONE_PARTITION = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
                 "group.initial.rebalance.delay.ms": 0}
GROUPS_TOOL = "kafka-consumer-groups.sh"
RESET = [GROUPS_TOOL, "--reset-offsets", "--group", IDLE, "--topic", "t"]

# The name that the command prints, and the command.
COMMANDS = [
    (GROUP, ["weir", "groups", "list"]),
    (GROUP, ["weir", "groups", "describe", GROUP]),
    (CLIENT, ["weir", "groups", "members", GROUP]),
    (CLIENT, ["weir", "clients", "list"]),
    (TXN, ["weir", "txn", "list"]),
    (TXN, ["weir", "txn", "describe", TXN]),
    (USER, ["weir", "quotas", "set", "--user", USER, "produce=10MB/s"]),
    (USER, ["weir", "quotas", "list"]),
    (IDLE, ["weir", "groups", "reset-offsets", IDLE, "t", "--to", "earliest"]),    # prompts
    (GROUP, [GROUPS_TOOL, "--list"]),
    (CLIENT, [GROUPS_TOOL, "--describe", "--members", "--group", GROUP]),
    (IDLE, [GROUPS_TOOL, "--describe", "--group", IDLE]),
    (IDLE, [*RESET, "--to-latest", "--execute"]),
    (GROUP, ["kafka-groups.sh", "--list"]),
    (TXN, ["kafka-transactions.sh", "list"]),
    (USER, ["kafka-configs.sh", "--describe", "--entity-type", "users"]),
    (IDLE, ["weir", "groups", "delete", IDLE]),    # prompts
]


def make_command(c, program, *args):
    if program == "weir":
        return [c.program, "--color", "never", *args, "-b", c.bootstrap]
    path = os.path.join(c.dir, program)
    if not os.path.exists(path):
        os.symlink(c.program, path)
    return [path, "--bootstrap-server", c.bootstrap, *args]


def run_piped(c, *words):
    return subprocess.run(make_command(c, *words), capture_output=True, timeout=45 * PATIENCE, check=True)


@test
def names_are_escaped_on_a_terminal_and_exact_in_a_pipe():
    with Cluster(brokers=1, conf=ONE_PARTITION) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", CONTROLS.encode())
        producer(c, transactional_id=TXN).init_transactions(30 * PATIENCE)
        member = Consumer({"bootstrap.servers": c.bootstrap, "group.id": GROUP, "client.id": CLIENT, "log_level": 0})
        member.subscribe(["t"])
        wait_for(lambda: member.poll(0.1) or member.assignment(), 30, "the assignment")
        for name, words in COMMANDS:
            shown = name.replace(CONTROLS, SHOWN)
            code, output = run_on_terminal(make_command(c, *words), shown)
            expect(code == 0 and shown in output and output.replace("\r\n", "").expandtabs().isprintable(),
                   f"{words!a}: exit {code}: {output!a}")

        output = run_on_terminal(make_command(c, "weir", "groups", "list", "--color", "always"))[1]
        expect("\x1b[1mGROUP\x1b[0m" in output and SHOWN in output, f"with colours: {output!a}")
        output = run_on_terminal(make_command(c, "weir", "groups", "list", "-o", "json"))[1]
        expect_eq([item["group"] for item in json.loads(output)["items"]], [GROUP], "JSON on a terminal")
        expect_eq(run_piped(c, GROUPS_TOOL, "--list").stdout.decode(), GROUP + "\n", "a piped list")
        expect_eq(run_piped(c, "weir", "topics", "consume", "t", "--from", "earliest", "-n", "1").stdout.decode(),
                  CONTROLS + "\n", "a piped record")
        member.close()


@test
def both_resets_warn_about_an_offset_beyond_the_end():
    with Cluster(brokers=1, conf=ONE_PARTITION) as c:
        c.create("t", rf=1)
        send_ok(producer(c), "t", b"v")
        for words in (["weir", "groups", "reset-offsets", "g", "t", "t-0", "--to"],
                      [*RESET, "--topic", "t:0", "--to-offset"]):
            for offset in 1, 2:
                errors = run_piped(c, *words, str(offset), "--dry-run").stderr
                expect_eq(b"beyond the end of 1 partition" in errors, offset > 1, f"{words[0]}: {errors}")


if __name__ == "__main__":
    main()
