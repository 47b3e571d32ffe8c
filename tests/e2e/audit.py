#!/usr/bin/env python3
"""audit.py - the events of the audit log, `weir audit`, undoing a reset, and disks that fail."""
import contextlib
import json
import os
import pathlib
import signal
import socket
import ssl
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import web
from lib.audit import DATA, POST, make_cluster, read_files, search
from lib.cluster import BUILD, expect, expect_eq, is_alive, main, require_tools, test, wait_for
from lib.msg import Line, call
from lib.records import consume, number_lines, produce
from lib.scram import LoggedIn
from lib.secure import Secure


def expect_event(events, **fields):
    expect(any(all(e.get(key) == value for key, value in fields.items()) for e in events), f"no event with {fields} in {events}")


def expect_failure(c, code, words, *args):
    done = c.weir(*args, check=False)
    expect(done.returncode == code and words in done.stderr, f"{args}: exit {done.returncode}: {done.stderr}")
    return done.stdout


def check_numbers(c, node):
    """Every number is that of an event, or is named by a gap.  Returns the events."""
    events = [json.loads(line) for line in read_files(c, node).splitlines()]
    numbers = [n for e in events for n in (*range(e.get("first", 1), e.get("last", 0) + 1), e["seq"])]
    expect_eq(numbers, list(range(1, len(numbers) + 1)), f"the numbers of {node}")
    return events


def wait_for_warning(c, words):
    wait_for(lambda: any(f["check"] == "audit log" and f["result"] != "ok" and words in f["detail"]
                         for f in c.json("cluster", "health", check=False)["checks"]), 60, f"a warning with {words!r}")


@test
def events_name_the_user_the_acl_and_the_outcome():
    with make_cluster(Secure) as c:
        c.add_user("alice", "right-password")
        c.weir("acls", "allow", "User:alice", "create", "topics/a*")
        c.weir("acls", "deny", "User:alice", "create", "topics/ab")
        LoggedIn(c, "alice", "wrong-password").socket.close()
        expect_eq(web.get(c, 1, "/v1/topics", login="alice:wrong-password")[0], 401, "the console's status")
        with LoggedIn(c, "alice", "right-password") as line:
            line.ask("CreateTopics", 7, topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in ("aa", "ab")])
            for _ in range(50):
                line.ask("DescribeGroups", 5, groups=[b'x"\n\x1b[2J\xff'])
        events = search(c, "--principal", "alice")
        expect_event(events, category="login", action="SCRAM-SHA-256", outcome="ok", address="127.0.0.1")
        expect_event(events, category="login", action="SCRAM-SHA-256", outcome="denied")
        expect_event(events, category="login", via="http", outcome="denied")
        expect_event(events, category="admin", outcome="partial", resources=["topics/aa", "topics/ab"],
                     acls=["ALLOW User:alice CREATE topics/a* from *", "DENY User:alice CREATE topics/ab from *"],
                     errors=["ab: TOPIC_AUTHORIZATION_FAILED"])
        counts = [e["count"] for e in events if e.get("resources") == ['groups/x"\n\x1b[2J\ufffd']]
        expect(sum(counts) == 50 and len(counts) <= 4, f"the counts of equal denials: {counts}")
        expect("\x1b" not in c.weir("audit", "-o", "wide").stdout, "an escape sequence is in the table")
        expect_event(search(c, "--resource", "users/alice"), action="AlterUsers", principal="User:admin", outcome="ok")
        c.weir("quotas", "set", "--user", "alice", "produce=20MB/s")
        expect_eq({e["action"] for e in search(c, "--resource", "users/alice")}, {"AlterUsers", "AlterAcls", "AlterQuotas"}, "about alice")
        expect_event(search(c, "--resource", "ab"), action="AlterAcls")
        expect("-password" not in read_files(c), "a password is in the audit log")
        for node in (1, 101):
            with socket.create_connection(c.nodes[node]["address"].rsplit(":", 1)) as s, contextlib.suppress(ssl.SSLError):
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)    # it trusts no CA, so the handshake fails
                context.wrap_socket(s, server_hostname="localhost")
            wait_for(lambda node=node: search(c, "--action", "TLS" if node == 1 else "Connect"), 30, f"a refusal by node {node}")
        alice = pathlib.Path(c.dir, "alice.properties")
        alice.write_text(pathlib.Path(os.environ["WEIR_COMMAND_CONFIG"]).read_text()
                         + 'sasl.jaas.config=x.ScramLoginModule required username="alice" password="right-password";\n')
        expect_eq(expect_failure(c, 5, "may not ALTER", "audit", "--command-config", str(alice)), "", "what alice sees")


@test
def a_search_covers_all_nodes_or_fails():
    with make_cluster(brokers=2, controllers=3, conf={**DATA, "auto.create.topics.enable": "true"}) as c:
        c.weir("topics", "create", "t", "-p", "1", "-r", "1", "--config", "retention.ms=3600000")
        c.weir("--controller", c.nodes[102]["address"], "topics", "create", "direct")
        call(c, "Metadata", 9, 2, topics=[{"name": "auto"}], allow_auto_topic_creation=True)
        produce(c, "t", data=b"confidential\n")
        consume(c, "t")
        events = search(c)
        expect_eq(len({e["node"] for e in events}), 5, "nodes")
        expect_event(events, via="controller", resources=["topics/direct"], outcome="ok", address="127.0.0.1")
        expect_event(events, node="broker-2", action="AutoCreateTopics", resources=["topics/auto"])
        expect_eq({e["action"] for e in search(c, "--resource", "t", "--outcome", "ok")}, {"CreateTopics", "Produce", "Fetch"}, "actions")
        expect("3600000" in read_files(c) and "confidential" not in read_files(c), "a config is missing, or a record is there")
        expect_eq(search(c, "--until", "1d"), [], "yesterday's events")
        expect_eq(search(c, "--since", "1h", "--category", "admin", "--limit", "1"), search(c, "--resource", "auto"), "the newest")
        expect_failure(c, 2, "write one of", "audit", "--outcome", "refused")
        expect_failure(c, 7, "no node", "audit", "--node", "2")
        c.kill(2)
        expect("broker-1:1 " in expect_failure(c, 4, "broker 2", "audit"), "the others' events are missing")
        c.restart(2)
        c.restart(1)
        expect_eq([(e["node"], e["action"]) for e in search(c, "--category", "gap")], [("broker-2", "UncleanStop")], "gaps")
        wait_for_warning(c, "broker-2 has a gap")
        for node in ("broker-1", "broker-2"):
            check_numbers(c, node)
        c.kill(103)
        expect_failure(c, 4, "controller 103", "audit")


@test
def a_search_by_resource_misses_no_change():
    with make_cluster() as c:
        c.weir("topics", "create", "victim", "--dry-run")
        expect("ok (dry run)" in c.weir("audit", "--resource", "victim").stdout, "a dry run looks like a change")
        c.weir("topics", "create", "victim")
        call(c, "DeleteTopics", 5, topic_names=[*(f"{i:0240}" for i in range(5000)), "victim"], timeout_ms=60000)
        expect_eq([e["succeeded"] for e in search(c, "--resource", "victim", "--action", "DeleteTopics")], [["victim"]], "the deletion")
        expect_failure(c, 2, "write one of topics", "audit", "--resource", "topic/victim")


@test
def check_config_warns_of_an_unusable_directory():
    with make_cluster() as c:
        for role, node in (("broker", 1), ("controller", 101)):
            path = f"{c.nodes[node]['dir']}/{role}.properties"
            for folder, warns in ((c.audit_dir, False), (f"{c.dir}/new", False), (f"{c.dir}/no/parent", True), (path, True)):
                done = subprocess.run([f"{BUILD}/weir-{role}", path, "--override", f"audit.log.dir={folder}", "--check-config"],
                                      capture_output=True, text=True, timeout=120, check=False)
                expect_eq((done.returncode, "events would be lost" in done.stderr), (0, warns), f"{role} with {folder}: {done.stderr}")


def read_offsets(c, group):
    return [row["old"] for row in c.json("groups", "reset-offsets", group, "t", "--to", "0", "--dry-run")["items"]]


def find_reset(c):
    return c.json("audit", "--action", "ResetOffsets", "--outcome", "ok", "--limit", "1")["items"][0]["id"]


def reset(c, group, *flags):
    c.weir("groups", "reset-offsets", group, *flags, "--yes")
    return find_reset(c)


@test
def a_reset_can_be_undone():
    with make_cluster() as c:
        c.weir("topics", "create", "t", "-p", "2")
        for partition in "01":
            produce(c, "t", "-p", partition, data=number_lines(0, 10))
        reset(c, "g", "t-0", "--to", "3")
        event = reset(c, "g", "t", "--to", "latest")
        reset(c, "g", "--undo", event, "--dry-run")
        expect_eq(read_offsets(c, "g"), [10, 10], "after a dry run")
        reset(c, "g", "--undo", event)
        expect_eq(read_offsets(c, "g"), [3, None], "after the undo")
        expect_eq(web.get(c, 1, "/v1/actions/reset-offsets?group=g&offset=8", **POST)[0], 200, "the console's status")
        reset(c, "g", "--undo", find_reset(c))
        expect_eq(read_offsets(c, "g"), [3, None], "after undoing the console's reset")
        reset(c, "s", "t", "--share", "--to", "4")
        reset(c, "s", "--undo", reset(c, "s", "--to", "9"))
        expect_eq(read_offsets(c, "s"), [4, 4], "the share group")

        with Line(c.brokers[1]["address"]) as line:
            for offset in (*range(25), 2):
                line.ask("OffsetCommit", 8, group_id="own", topics=[{"name": "t", "partitions": [{"committed_offset": offset}]}])
        events = search(c, "--resource", "groups/own")
        expect_eq([(o["old"], o["new"]) for e in events for o in e.get("offsets", [])], [*((n - 1, n) for n in range(20)), (24, 2)],
                  "resets among the commits")
        expect_eq(sum(e["count"] for e in events), 26, "commits")
        expect_eq(search(c, "--category", "write"), [], "writes, by default")

        c.weir("topics", "create", "other")
        reset(c, "g", "other", "--to", "0")
        undo = ("groups", "reset-offsets", "--yes", "--undo")
        expect_failure(c, 2, "not a reset of group s", *undo, event, "s")
        expect_failure(c, 2, "not an event id", *undo, "42", "g")
        expect_failure(c, 7, "no event", *undo, "broker-1:9999", "g")
        c.weir("topics", "delete", "t", "--yes")
        c.weir("topics", "create", "t", "-p", "2")
        expect_failure(c, 7, "was deleted", *undo, event, "g")


@contextlib.contextmanager
def inject_fault(c, how):
    """Into the writes of broker 1's audit thread alone."""
    thread = next(t for t in pathlib.Path(f"/proc/{c.nodes[1]['pid']}/task").iterdir() if (t / "comm").read_text() == "audit\n")
    with subprocess.Popen(["strace", "-qq", "-p", thread.name, "-e", "trace=write", "-e", f"inject=write:{how}", "-o", os.devnull]) as tracer:
        try:
            wait_for(lambda: "TracerPid:\t0" not in (thread / "status").read_text(), 20, "strace to attach")
            yield
        finally:
            tracer.terminate()


def send_large_requests(c, n):
    for i in range(n):
        call(c, "DeleteGroups", 2, groups_names=[f"{i}-{k}-" + "x" * 1000 for k in range(200)])


@test
def a_full_or_hung_disk_leaves_a_gap_and_service_goes_on():
    require_tools("strace")
    with make_cluster() as c:
        search(c)
        with inject_fault(c, "error=ENOSPC"):
            c.weir("topics", "create", "t")
            wait_for_warning(c, "No space left")
            expect_failure(c, 4, "not written", "audit")
        wait_for_warning(c, "has a gap")
        expect_event(search(c, "--category", "gap"), first=2, last=2, errors=["No space left on device"])
        with inject_fault(c, "delay_enter=600s"):
            send_large_requests(c, 16)
            produce(c, "t", data=b"during\n")
            wait_for_warning(c, "too slow")
        wait_for_warning(c, "has a gap")
        events = search(c, "--node", "broker-1")    # several pages
        expect_eq(sum(e["count"] for e in events), 18, "written and lost events")
        expect(sorted(events, key=lambda e: e["seq"]) == check_numbers(c, "broker-1"), "the search differs from the files")
        for path in c.audit_dir.glob("broker-1-*"):
            path.unlink()
        os.mkfifo(c.audit_dir / f"broker-1-{1:020}.jsonl")    # it hangs without strace, which would disturb LeakSanitizer
        send_large_requests(c, 1)
        os.kill(c.nodes[1]["pid"], signal.SIGTERM)
        wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 60, "the broker to stop")
        expect("last audit events" in c.log_text(1), "no warning about the unwritten events")


if __name__ == "__main__":
    main()
