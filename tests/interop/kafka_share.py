#!/usr/bin/env python3
"""kafka_share.py - Kafka's console, verifiable and performance share consumers, and kafka-share-groups.sh."""
import collections
import datetime
import json
import os
import re

from apps.jvm import Program, run
from apps.story import Cluster, expect, expect_eq, main, test, wait_for
from lib.clients import producer
from lib.share_consumer import configure_group

TOOLS = "org.apache.kafka.tools"
N = 1200
FIRST_MS = 1700000000000


def write(c, first, n=N):
    """Record i is in partition i % 3, and has the time FIRST_MS + i seconds."""
    p = producer(c, enable_idempotence=True, linger_ms=20)
    for i in range(first, first + n):
        p.produce("t", b"%d" % i, partition=i % 3, timestamp=FIRST_MS + 1000 * i)
    expect_eq(p.flush(60), 0, "records left")


def prepare(c):
    c.create("t", partitions=3, retention_ms=-1)
    configure_group(c, "g", share_auto_offset_reset="earliest")
    write(c, 0)


def share_groups(c, *args):
    return run(f"{TOOLS}.consumer.group.ShareGroupCommand", "--bootstrap-server", c.bootstrap, *args)


def read_table(text):
    """The rows below the header, by its columns."""
    head, *rows = [line.split() for line in text[text.index("GROUP"):].splitlines() if line.strip()]
    return [dict(zip(head, row)) for row in rows]


def describe_offsets(c, *args):
    """[(start offset, lag)] by partition."""
    rows = read_table(share_groups(c, "--describe", "--group", "g", *args))
    return [(r["START-OFFSET"], r["LAG"]) for r in sorted(rows, key=lambda r: r["PARTITION"])]


def start_console(c, n):
    return Program(c, f"console-{n}", f"{TOOLS}.consumer.ConsoleShareConsumer", "--bootstrap-server", c.bootstrap, "--topic", "t",
                   "--group", "g")


def read_numbers(*programs):
    return [int(line) for one in programs if one.is_up() for line in one.text().split("\n")[:-1] if line.isdigit()]


@test
def console_consumers_share_a_topic_and_the_tool_describes_them():
    with Cluster() as c:
        prepare(c)
        with start_console(c, 1) as first, start_console(c, 2) as second:
            wait_for(lambda: len(read_numbers(first, second)) >= N, 240, "the first records")
            members = wait_for(lambda: len(rows := read_table(share_groups(c, "--describe", "--group", "g", "--members", "--verbose")))
                               == 2 and rows, 120, "two members")
            expect_eq({(m["CLIENT-ID"], m["ASSIGNMENT"][:2]) for m in members}, {("console-share-consumer", "t:")}, "members")
            expect(re.search(r"^g +\S+ +\(\d\) +Stable +2 *$", text := share_groups(c, "--describe", "--group", "g", "--state"), re.M), text)
            expect_eq(read_table(share_groups(c, "--list", "--state")), [{"GROUP": "g", "STATE": "Stable"}], "groups")
            expect(re.search(r"^g +Share +share *$", text := run(f"{TOOLS}.GroupsCommand", "--bootstrap-server", c.bootstrap, "--list"),
                             re.M), text)
            write(c, N)
            wait_for(lambda: len(read_numbers(first, second)) >= 2 * N, 60, "the other records")
            expect_eq(sorted(read_numbers(first, second)), list(range(2 * N)), "records")
            first.end()
            second.end()
        write(c, 2 * N, 30)
        expect_eq(describe_offsets(c, "--offsets", "--verbose"), [("800", "10")] * 3, "start offsets and lags")


@test
def the_tool_resets_and_deletes_offsets_and_groups():
    def reset(*args):
        rows = read_table(share_groups(c, "--reset-offsets", "--group", "g", *args))
        return {int(r["NEW-OFFSET"]) for r in rows}

    def consume(n):
        text = run(f"{TOOLS}.consumer.ConsoleShareConsumer", "--bootstrap-server", c.bootstrap, "--topic", "t", "--group", "g",
                   "--max-messages", str(n), "--timeout-ms", "120000")
        return sorted(int(line) for line in text.split("\n") if line.isdigit())
    with Cluster() as c:
        prepare(c)
        expect_eq(reset("--topic", "t", "--to-latest", "--execute"), {400}, "offsets of a new group")
        expect_eq(reset("--all-topics", "--to-earliest", "--dry-run"), {0}, "offsets of a dry run")
        expect_eq(reset("--topic", "t", "--to-current", "--execute"), {400}, "current offsets")
        when = datetime.datetime.fromtimestamp(FIRST_MS / 1000 + 900, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.000Z")
        expect_eq(reset("--topic", "t", "--to-datetime", when, "--execute"), {300}, "offsets of a time")
        expect_eq(describe_offsets(c), [("300", "100")] * 3, "start offsets and lags")
        expect_eq(consume(300), list(range(900, N)), "records from that time on")
        with open(os.path.join(c.dir, "plan.csv"), "w") as f:
            plan = share_groups(c, "--reset-offsets", "--group", "g", "--topic", "t", "--to-offset", "390", "--dry-run", "--export")
            f.write(plan.strip() + "\n")
        expect_eq(reset("--from-file", f.name, "--execute"), {390}, "offsets of a file")
        expect_eq(consume(30), list(range(N - 30, N)), "records that were accepted before the reset")
        expect("Successful" in (text := share_groups(c, "--delete-offsets", "--group", "g", "--topic", "t")), text)
        expect("no offset information" in (text := share_groups(c, "--describe", "--group", "g")), text)
        expect("successful" in (text := share_groups(c, "--delete", "--group", "g")), text)
        expect_eq(share_groups(c, "--list").strip(), "", "groups")


def read_events(program, name):
    return [e for line in program.text().split("\n")[:-1] if line.startswith("{") and (e := json.loads(line))["name"] == name]


@test
def verifiable_consumers_acknowledge_everything_while_a_broker_is_killed():
    def start(mode):
        return Program(c, mode, f"{TOOLS}.VerifiableShareConsumer", "--bootstrap-server", c.bootstrap, "--topic", "t", "--group-id", "g",
                       "--acknowledgement-mode", mode, "--offset-reset-strategy", "earliest")

    def count_confirmed():
        return collections.Counter((p["partition"], offset) for one in programs if one.is_up()
                                   for e in read_events(one, "offsets_acknowledged") if e["success"]
                                   for p in e["partitions"] for offset in p["offsets"])
    with Cluster() as c:
        prepare(c)
        with start("auto") as auto, start("sync") as sync, start("async") as later:
            programs = auto, sync, later
            wait_for(lambda: len(count_confirmed()) == N, 240, "the first records to be acknowledged")
            c.kill(1)
            write(c, N)
            wait_for(lambda: len(count_confirmed()) == 2 * N, 120, "the other records to be acknowledged")
            expect_eq(set(count_confirmed().values()), {1}, "confirmed acknowledgements of each record")
            for one in programs:
                one.end()


@test
def the_performance_consumer_reads_every_record():
    with Cluster() as c:
        prepare(c)
        write(c, N, 30000 - N)
        text = run(f"{TOOLS}.ShareConsumerPerformance", "--bootstrap-server", c.bootstrap, "--topic", "t", "--group", "g",
                   "--num-records", "30000", "--threads", "4", "--timeout", "120000")
        head, row = [[cell.strip() for cell in line.split(",")] for line in text.splitlines() if line.count(",") > 4]
        expect_eq(dict(zip(head, row))["data.consumed.in.nMsg"], "30000", f"records in {text}")


main()
