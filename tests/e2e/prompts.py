#!/usr/bin/env python3
"""prompts.py - a confirmation does not apply to a state that arose while the prompt was waiting."""
import os
import socket
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import mirror
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, free_base_port, main, test, wait_for
from lib.terminal import run_on_terminal
from lib.tier import Tiered, write_records

UNSAFE = 6
SMALL_LOGS = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


def confirm(c, line, reply, meanwhile=lambda: None):
    code, output = run_on_terminal([WEIR, *line.format(dir=c.dir).split(), "-b", c.nodes[1]["address"]], reply, meanwhile)
    expect("to confirm: " in output, f"`{line}` did not prompt: {output}")
    return code, output


def expect_refusal(c, line, reply, meanwhile, words):
    code, output = confirm(c, line, reply, meanwhile)
    expect(code == UNSAFE and words in output, f"`{line}` ended with {code}: {output}")


def recreate_topic(c):
    c.weir("topics", "delete", "t", "--yes", "--if-exists")
    c.weir("topics", "create", "t", "-p", "1")
    p = producer(c)
    for value in (b"a", b"b", b"c"):
        send_ok(p, "t", value)


def set_offset(c, offset):
    c.weir("groups", "reset-offsets", "g", "t", "--to", str(offset), "--yes")


def read_offsets(c):
    return c.weir("groups", "export", "g").stdout


@test
def a_new_topic_of_the_same_name_is_left_alone():
    with Cluster(1, conf=SMALL_LOGS) as c:
        expect_refusal(c, "topics delete t --if-exists", "t", lambda: recreate_topic(c), "a new topic t")
        with open(f"{c.dir}/offsets.csv", "w") as f:
            f.write("g,t,0,0\n")
        for line, reply in (("topics delete t --purge", "t"), ("configs set topics/t retention.ms=1", "t"),
                            ("topics trim t --before latest", "t"), ("groups reset-offsets g t --to latest", "g"),
                            ("groups import {dir}/offsets.csv", "g")):
            expect_refusal(c, line, reply, lambda: recreate_topic(c), "a new topic t")
            expect_eq(values(c, "t"), [b"a", b"b", b"c"], f"records after `{line}`")
        expect_eq(confirm(c, "topics delete t", "t", lambda: c.create("other", rf=1))[0], 0, "exit code after an unrelated change")


@test
def a_config_that_was_set_during_the_prompt_is_left_alone():
    with Cluster(1) as c:
        recreate_topic(c)
        expect_refusal(c, "configs set topics/t retention.ms=1", "t",
                       lambda: c.weir("configs", "set", "topics/t", "retention.ms=365d"), "retention.ms of t was changed")


@test
def a_new_local_cluster_of_the_same_name_is_left_alone():
    with tempfile.TemporaryDirectory() as top:
        def run(*args):
            return subprocess.run([WEIR, "local", *args, "--dir", f"{top}/c"], capture_output=True, timeout=60 * PATIENCE).returncode

        def recreate():
            run("purge", "--yes")
            expect_eq(run("up", "-n", "1", "--base-port", str(free_base_port())), 0, "exit code of local up")
        try:
            recreate()
            purge = [WEIR, "local", "purge", "--dir", f"{top}/c"]
            code, output = run_on_terminal(purge, "c", recreate)
            expect(code == UNSAFE and "a new cluster" in output, f"exit code {code}: {output}")
            expect_eq(run("status"), 0, "exit code of local status")
            expect_eq(run_on_terminal(purge, "c")[0], 0, "exit code without a change")
        finally:
            run("purge", "--yes")


@test
def a_deletion_without_a_terminal_is_refused_without_a_cluster():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        done = subprocess.run([WEIR, "topics", "delete", "t", "--if-exists", "-b", f"127.0.0.1:{closed.getsockname()[1]}"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    expect(done.returncode == UNSAFE and "--yes" in done.stderr, str(done))


@test
def a_purge_takes_no_more_than_was_confirmed():
    with Cluster(1) as c:
        def trim(before):
            c.weir("topics", "trim", "t", "--before", str(before), "--yes")
        recreate_topic(c)
        trim(1)
        expect_refusal(c, "trash purge t", "t", lambda: trim(2), "grew")
        expect_refusal(c, "topics trim t --before 2 --purge", "t", lambda: trim(3), "later records")
        expect("earlier trims" in c.weir("topics", "trim", "t", "--before", "1", "--purge", "--dry-run").stderr, "no note on earlier trims")
        c.weir("trash", "restore", "t", "--as", "copy")
        expect_eq(values(c, "copy"), [b"a", b"b", b"c"], "the restored records")
        c.weir("topics", "delete", "copy", "--yes")
        wait_for(lambda: c.json("trash", "list", "copy")["items"], 30, "the topic to be in the trash")
        expect_refusal(c, "trash purge copy", "copy", lambda: c.weir("topics", "undelete", "copy"), "left the trash")
        send_ok(producer(c), "t", b"d")
        trim(4)
        for line in ("trash purge t", "topics trim t --before latest --purge"):
            expect_eq(confirm(c, line, "t")[0], 0, f"exit code of `{line}` without a change")


@test
def a_purge_takes_no_more_from_the_object_store():
    with Tiered(1) as c:
        def trim(before):
            c.weir("topics", "trim", "t", "--before", str(before), "--yes")
            wait_for(lambda: c.json("tier", "status", "t")["items"][0]["start"] == before, 60, "the trim to reach the store")
        c.create_tiered("t", local_retention_ms=1)
        write_records(c, "t", range(100))
        c.wait_only_remote("t", 100)
        trim(30)
        expect_refusal(c, "trash purge t", "t", lambda: trim(70), "during the prompt")
        expect_eq(confirm(c, "trash purge t", "t")[0], 0, "exit code without a change")


@test
def a_default_deletes_only_from_the_listed_topics():
    with Cluster(1) as c:
        line = "configs set brokers/ log.retention.ms=1"
        recreate_topic(c)
        c.weir("topics", "create", "kept", "-p", "1", "-c", "retention.ms=-1")
        send_ok(producer(c), "kept", b"x")
        expect_refusal(c, line, "brokers/", lambda: c.weir("configs", "unset", "topics/kept", "retention.ms", "--yes"), "topic kept")
        expect_eq(confirm(c, line, "brokers/")[0], 0, "exit code with both topics listed")


@test
def a_reversal_skips_only_the_topics_that_it_showed():
    with mirror.pair() as (east, west):
        recreate_topic(east)
        mirror.create(west, east)
        mirror.wait_caught_up(west, east, "t")
        mirror.failover(west)
        expect_refusal(west, "mirror reverse m", "m", lambda: recreate_topic(east), "deleted at the source")


@test
def a_failover_spares_a_topic_that_has_become_a_copy():
    with mirror.pair() as (east, west):
        recreate_topic(east)
        mirror.create(west, east)
        writer = producer(east, transactional_id="w", transaction_timeout_ms=600000)
        writer.init_transactions(120)
        writer.begin_transaction()
        send_ok(writer, "t", b"x")
        mirror.wait_caught_up(west, east, "t")

        def add_topic():
            east.weir("topics", "create", "later", "-p", "1")
            mirror.wait_caught_up(west, east, "later")

        def finish_reversal():
            writer.commit_transaction(120)
            west.weir("mirror", "reverse", "m", "--yes")
        expect_refusal(west, "mirror failover m", "m", add_topic, "later became a copy")
        expect_eq(west.weir("mirror", "reverse", "m", "--yes", "--wait", "1ms", check=False).returncode, UNSAFE, "half a reversal")
        expect_refusal(east, "mirror failover m", "m", finish_reversal, "became a copy")
        expect_eq([t["topic"] for t in east.json("topics", "list")["items"] if t["read_only"]], ["later", "t"], "the read-only topics")
        expect_eq(confirm(east, "mirror failover m", "m")[0], 0, "exit code without a change")


@test
def each_group_to_delete_is_confirmed():
    with Cluster(1, conf=SMALL_LOGS) as c:
        recreate_topic(c)
        for group in ("g", "other"):
            c.weir("groups", "reset-offsets", group, "t", "--to", "1", "--yes")
        expect_refusal(c, "groups delete g other", "g", lambda: None, "other: not confirmed")
        expect_eq(len(c.json("groups", "list")["items"]), 2, "groups")


@test
def an_offset_that_changed_is_not_overwritten():
    with Cluster(1, conf=SMALL_LOGS) as c:
        recreate_topic(c)
        set_offset(c, 3)
        changed = read_offsets(c)
        with open(f"{c.dir}/offsets.csv", "w") as f:
            f.write("g,t,0,0\n")
        for line in ("groups reset-offsets g t --shift -1", "groups import {dir}/offsets.csv", "groups delete-offsets g t"):
            set_offset(c, 2)
            expect_refusal(c, line, "g", lambda: set_offset(c, 3), "t-0 changed")
            expect_eq(read_offsets(c), changed, f"offsets after `{line}`")
            expect_eq(confirm(c, line, "g")[0], 0, f"exit code of `{line}` without a change")
        for _ in range(2):
            expect_eq(confirm(c, "groups reset-offsets queue t --share --to 1", "queue")[0], 0, "exit code for a share group")


@test
def only_the_same_transaction_is_aborted():
    with Cluster(1, conf=SMALL_LOGS) as c:
        c.create("t", rf=1)
        p = producer(c, transactional_id="tx")
        p.init_transactions(60)

        def begin():
            p.begin_transaction()
            send_ok(p, "t", b"x")

        def commit_and_begin():
            p.commit_transaction(60)
            begin()
        begin()
        expect_refusal(c, "txn abort tx", "tx", commit_and_begin, "another transaction")
        code, output = confirm(c, "txn abort tx", "tx", lambda: p.commit_transaction(60))
        expect(code == 1 and "no open transaction" in output, f"exit code {code}: {output}")
        begin()    # the producer was not fenced
        code, output = confirm(c, "txn abort tx", "tx")
        expect(code == 0 and "aborted" in output, f"exit code {code}: {output}")


@test
def a_broker_that_has_returned_stays_registered():
    with Cluster(2) as c:
        c.kill(2)
        wait_for(lambda: "fenced" in c.weir("brokers", "list").stdout, 30, "broker 2 to be fenced")

        def bring_back():
            c.restart(2)
            wait_for(lambda: "fenced" not in c.weir("brokers", "list").stdout, 30, "broker 2 to be up")
        expect_refusal(c, "brokers unregister 2", "2", bring_back, "broker 2 is up")


if __name__ == "__main__":
    main()
