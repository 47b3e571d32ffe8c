#!/usr/bin/env python3
"""chaos_workload.py - the clients of `weir chaos run` do what their names say, and leave nothing."""
import collections
import json
import os
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from chaos_run import QUICK, RUN_SECONDS, SMALL_NODES, Run, await_topics, get_topics
from lib.cluster import Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.secure import Secure, properties

ENDLESS = QUICK + "duration=1h\nfaults=\n"


def read_history(run):
    events = collections.defaultdict(list)
    for line in run.read("run/history").split("\n")[1:-1]:
        kind, *fields = line.split()
        events[kind].append(dict(field.split("=", 1) for field in fields if "=" in field))
    return events


def list_missing_events(events):
    clients = collections.Counter(event["name"] for event in events["client"])
    topics = collections.Counter(event["name"] for event in events["topic"])
    seen = {
        "a committed transaction": any(event["outcome"] == "ok" for event in events["txn"]),
        "an aborted transaction": any(event["outcome"] == "failed" for event in events["txn"]),
        "offsets in a transaction": any("txn" in event for event in events["commit"]),
        "a member's commit": any("txn" not in event and event["offset"] != "0" for event in events["commit"]),
        "a member that came back": clients["member-2"] + clients["member-3"] > 2,
        "a tombstone": any("tombstone" in event.get("flags", "") for event in events["read"]),
        "a recreated topic": any(n > 1 for n in topics.values()),
    }
    return [what for what, is_seen in seen.items() if not is_seen]


def is_compacted(cluster, topic):
    offsets = [int(line) for line in cluster.weir("topics", "consume", topic, "-p", "0", "-F", "%o\\n").stdout.split()]
    return offsets and len(offsets) <= offsets[-1]


@test
def every_kind_of_client_does_its_work_within_the_rate():
    plan = ENDLESS.replace("rate=50", "rate=100") + "workloads=idempotent,transactions,groups,compaction,deletion\n"
    with Cluster(brokers=1, conf={**SMALL_NODES, "log.cleaner.backoff.ms": 200}) as c:
        c.create("orders", rf=1)
        with Run(plan, "-b", c.bootstrap, "--yes") as run:
            run.await_text("progress", "the workload runs")
            wait_for(lambda: not list_missing_events(read_history(run)), RUN_SECONDS, "every kind of event")
            compacted, = (name for name in get_topics(c) if name.endswith("-compacted"))
            wait_for(lambda: is_compacted(c, compacted), RUN_SECONDS, "compaction")
            os.killpg(run.process.pid, signal.SIGINT)
            verdict = run.finish(0, "passed")
            events = read_history(run)
        seconds = (int(events["end"][0]["at"]) - int(events["topic"][0]["at"])) / 1e6
        expect(verdict["sent"] <= 100 * seconds + 20, f"{verdict['sent']} records in {seconds} s")    # load only slows it
        expect_eq([event["outcome"] for event in events["read-end"]], ["ok"] * 10, "the final reads")
        await_topics(c, {"orders"})
        expect("weir-chaos" not in c.weir("groups", "list").stdout, "a group is left")


@test
def a_foreign_record_is_corrupt_and_the_clients_end_with_the_run():
    with Cluster(brokers=1, conf=SMALL_NODES) as c, Run(ENDLESS + "workloads=idempotent\n", "-b", c.bootstrap, "--yes") as run:
        run.await_text("progress", "the workload runs")
        topic, = get_topics(c)
        subprocess.run([c.program, "topics", "produce", topic, "-b", c.bootstrap], input=b"1 0 0123456789abcdef\n", check=True)
        run.await_text("run/history", "corrupt")
        pid = run.process.pid
        children = subprocess.check_output(["ps", "-o", "pid=", "--ppid", str(pid)], text=True).split()
        expect(children, "the run has no child")
        run.process.kill()
        wait_for(lambda: not any(is_alive(int(child)) for child in children), RUN_SECONDS, "the end of the workload")
        verdict = json.loads(subprocess.run([c.program, "chaos", "check", run.path("run/history"), "-o", "json"], capture_output=True).stdout)
        expect(any("corrupt" in anomaly["type"] for anomaly in verdict["anomalies"]), verdict)


@test
def a_user_without_an_acl_is_told_so_and_no_topic_is_left():
    with Secure(brokers=1, conf=SMALL_NODES) as c:
        c.add_user("alice", "alice's password")
        c.weir("acls", "allow", "alice", "all", "topics/weir-chaos-*")
        settings = {key: value for key, value in properties(os.environ["WEIR_COMMAND_CONFIG"]).items() if key.startswith(("ssl.", "security."))}
        alice = Path(c.path("alice.properties"))
        alice.write_text("".join(f"{key}={value}\n" for key, value in settings.items()) + "sasl.username=alice\nsasl.password=alice's password\n")
        with Run(ENDLESS + "workloads=transactions\n", "-b", c.bootstrap, "--yes", "--command-config", alice) as run:
            expect_eq(run.process.wait(RUN_SECONDS), 5, "the exit code")
            expect("needs ACLs" in run.read("progress"), "the cause is missing")
        await_topics(c, set())


if __name__ == "__main__":
    main()
