#!/usr/bin/env python3
"""health_checks.py - the commands, the console and the metrics have the same checks, with the same results."""
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer, send_ok
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.member import Member
from lib.msg import call
from lib.scram import LoggedIn
from lib.secure import Secure
from lib.web import CONF, CONTROLLER_CONF, get, get_json
from metrics import metrics, parse

CONTROLLER = 101
GRADES = ("ok", "warning", "critical", "unknown")
PAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../deploy/docs/health.md")
SMALL = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2}


def run_checks(c):
    return {row["check"]: row for row in c.json("cluster", "check", check=False)["items"]}


def read_views(c):
    """For each view, its checks in order with their results."""
    return {
        "check": [(r["check"], r["result"]) for r in run_checks(c).values()],
        "health": [(r["check"], r["result"]) for r in c.json("cluster", "health", check=False)["checks"]],
        "broker's console": [(r["check"], r["grade"]) for r in get_json(c, 1, "/v1/cluster")["checks"]],
        "controller's console": [(r["check"], r["grade"]) for r in get_json(c, CONTROLLER, "/v1/cluster")["checks"]],
        "metrics": [(dict(labels)["check"], GRADES[int(value)])
                    for (name, labels), value in metrics(c, CONTROLLER).items() if name == "weir_health_check"],
    }


def wait_until_views_agree(c, results):
    def agree():
        first, *others = read_views(c).values()
        return all(view == first for view in others) and results.items() <= dict(first).items()
    wait_for(agree, 60, f"all views to have {results}")


def wait_for_detail(c, check, words):
    def find():
        detail = run_checks(c)[check]["detail"]
        return words in detail and detail
    return wait_for(find, 40, f"{check} to say {words!r}")


def commit(c, group, topic, offset):
    """Without being a member."""
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "log_level": 0})
    consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def join(c, group, topic):
    """A member that reads nothing."""
    member = Member(c, group, [topic])
    wait_for(member.partitions, 30, f"an assignment in {group}")
    return member


def begin_transaction(c, name, topic, timeout_ms=600000):
    p = producer(c, transactional_id=name, transaction_timeout_ms=timeout_ms, message_timeout_ms=timeout_ms)
    p.init_transactions(30 * PATIENCE)
    p.begin_transaction()
    send_ok(p, topic, b"x")
    return p


def sum_metric(c, name, **labels):
    return sum(metrics(c, broker).get((name, tuple(labels.items())), 0) for broker in c.brokers)


def set_option(c, broker, name, value):
    """None removes it.  The broker needs a restart."""
    path = os.path.join(c.brokers[broker]["dir"], "broker.properties")
    with open(path) as f:
        lines = [line for line in f if not line.startswith(name + "=")]
    with open(path, "w") as f:
        f.writelines(lines + ([] if value is None else [f"{name}={value}\n"]))


@test
def all_views_agree_beside_a_stuck_group_and_deleted_records():
    with Cluster(2, conf={**CONF, **SMALL, "group.stuck.ms": 1000}, controller_conf=CONTROLLER_CONF) as c:
        wait_until_views_agree(c, {"groups": "ok", "unread records": "ok", "settings": "ok", "registrations": "ok"})
        with open(PAGE) as f:
            documented = re.findall(r"^\| ([a-z. ]+) \|", f.read(), re.M)
        expect_eq([name for name in run_checks(c) if name not in documented], [], "checks that health.md lacks")
        for topic, broker in (("t", 1), ("short", 2)):
            c.create(topic, [[broker]])
            p = producer(c)
            for _ in range(10):
                send_ok(p, topic, b"x")
        commit(c, "stuck", "t", 4)
        commit(c, "late", "short", 4)
        member = join(c, "stuck", "t")
        c.weir("topics", "trim", "short", "--before", "latest", "--yes")
        wait_until_views_agree(c, {"groups": "warning", "unread records": "warning"})
        health = c.weir("cluster", "health").stdout
        console = str(get_json(c, 2, "/v1/cluster"))
        for words in ("group stuck is stuck", "6 records were deleted before group late read them"):
            expect(words in health and words in console, f"{words!r} is missing in {health} or {console}")
        expect("6 records were deleted" in c.weir("groups", "describe", "late").stdout, "groups describe hides them")
        expect_eq([g["deleted_records"] for g in c.json("groups", "lag")["items"]], [6, 0], "of late and stuck")
        wait_for(lambda: sum_metric(c, "weir_consumergroup_deleted_records", consumergroup="late") == 6, 40, "the metric")
        member.leave()
        commit(c, "late", "short", 10)
        wait_until_views_agree(c, {"groups": "ok", "unread records": "ok"})


@test
def markers_and_aborted_records_make_no_group_stuck():
    """Each topic has a leader of its own, so at least one is not the group's coordinator."""
    with Cluster(2, conf={**CONF, **SMALL, "group.stuck.ms": 1}) as c:
        def wait_for_lag(topic, lag, status):
            def has_it():
                rows = c.json("groups", "describe", "g")["items"]
                return [(r["lag"], r["status"]) for r in rows if r["topic"] == topic] == [(lag, status)]
            wait_for(has_it, 30, f"a lag of {lag} in {topic} that is {status}")
        for topic, broker in (("a", 1), ("b", 2)):
            c.create(topic, [[broker]], segment_ms=1)
            begin_transaction(c, topic, topic).commit_transaction(30 * PATIENCE)
            commit(c, "g", topic, 1)
        member = Member(c, "g", ["a", "b"])
        wait_for(lambda: len(member.partitions()) == 2, 30, "an assignment")
        for topic in "ab":
            wait_for_lag(topic, 1, "current")
            begin_transaction(c, topic, topic).abort_transaction(30 * PATIENCE)
            wait_for_lag(topic, 3, "current")
        expect_eq(run_checks(c)["groups"]["result"], "ok", "the check of groups")
        c.weir("topics", "trim", "a", "--before", "2", "--yes")
        expect_eq(c.json("groups", "lag")["items"][0]["deleted_records"], 0, "records lost with a deleted marker")
        p = begin_transaction(c, "b", "b")
        wait_for(lambda: sum_metric(c, "weir_transactions_open") == 1, 30, "the open transaction to be counted")
        row = c.json("groups", "lag")["items"][0]
        expect(row["status"] != "stuck", f"it waits behind an open transaction: {row}")
        p.commit_transaction(30 * PATIENCE)
        wait_for_lag("b", 5, "stuck")
        member.leave()
        wait_for(lambda: [sum_metric(c, "weir_transactions_total", result=r) for r in ("commit", "abort")] == [3, 2], 30,
                 "three commits and two aborts")


@test
def a_monitor_with_few_rights_gets_the_results_but_not_the_names():
    conf = {**CONF, **SMALL, "authorizer.class.name": "weir", "allow.everyone.if.no.acl.found": "true",
            "group.stuck.ms": 1000}
    with Cluster(1, conf=conf, controller_conf=CONTROLLER_CONF) as c:
        def deny(resource):
            """With an ACL for another user, the resource is no longer open to all."""
            c.weir("--controller", c.nodes[CONTROLLER]["address"], "acls", "allow", "User:other", "describe", resource)
        for topic in ("t", "private"):
            c.create(topic, rf=1)
            commit(c, "g", topic, 0)
        producers = []

        def both_views_say(words):
            """A transaction is reported in the second half of its timeout; a slow machine needs another one."""
            if sum_metric(c, "weir_transactions_timed_out_total") == len(producers):
                producers.append(begin_transaction(c, f"payroll-{len(producers)}", "t", 16000))
            details = [get_json(c, 1, "/v1/cluster")["checks"][-1]["detail"], run_checks(c)["transactions"]["detail"]]
            return all(words in detail for detail in details) and details
        expect_eq(c.weir("txn", "list").stderr, "", "a note on a complete list")
        wait_for(lambda: both_views_say("a transaction of payroll"), 90, "the transaction to be named")
        deny("transactions/payroll*")
        details = wait_for(lambda: both_views_say("ACLs hide the details"), 90, "a finding without the name")
        expect("payroll" not in str(details), str(details))
        listed = c.weir("txn", "list")
        expect("only the resources that User:ANONYMOUS" in listed.stderr and "payroll" not in listed.stdout, str(listed))
        paths = ("/v1/partitions", "/v1/groups", "/v1/events")
        expect_eq([get_json(c, 1, path)["filtered"] for path in paths], [False] * 3, "filtered, with all topics visible")
        deny("topics/private")
        expect_eq([get_json(c, 1, path)["filtered"] for path in paths], [True] * 3, "filtered, with one topic hidden")
        wait_for(lambda: sum_metric(c, "weir_transactions_timed_out_total") > 0, 40, "the timeout to be counted")


@test
def brokers_that_differ_or_are_refused_are_named():
    with Secure(2, conf={**CONF, "http.metrics.public": "true"}) as c:
        def count_logins(result):
            return parse(get(c, 1, "/metrics")[2])[f"kafka_server_socket_server_metrics_{result}_authentication_total", ()]
        expect_eq([run_checks(c)[name]["result"] for name in ("settings", "registrations")], ["ok", "ok"], "at first")
        c.add_user("alice", "right password")
        with LoggedIn(c, "alice", "wrong password") as line:
            expect(line.login["error_code"], "a wrong password was accepted")
        expect_eq(count_logins("failed"), 1, "failed authentications")
        expect(count_logins("successful") > 0, "the commands' authentications are not counted")

        set_option(c, 2, "authorizer.class.name", None)
        set_option(c, 2, "delegation.token.secret.key", "a-long-and-secret-key")
        c.restart(2)
        detail = wait_for_detail(c, "settings", "authorizer.class.name is set at broker 1 and not set at broker 2")
        expect("delegation.token.secret.key is not set at broker 1 and one value at broker 2" in detail, detail)
        for command in (("cluster", "health"), ("doctor",)):
            expect("enforces no ACL" in c.weir(*command, check=False).stdout, f"{command} does not tell")

        with open(c.path("wrong-secret"), "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as f:
            f.write("0123456789abcdef" * 4 + "\n")
        set_option(c, 2, "cluster.secret.file", f.name)
        c.kill(2)
        c.bootstrap = c.brokers[1]["address"]
        with start_node(c, 2) as broker:
            try:
                wait_for_detail(c, "registrations", "broker 2 is refused: it lacks the cluster's secret")
            finally:
                broker.kill()


def start_node(c, node):
    """`weir local restart` would wait for a node that the cluster refuses."""
    role = c.nodes[node]["role"]
    program = os.path.join(os.path.dirname(WEIR), f"weir-{role}")
    with open(c.nodes[node]["log"], "a") as log:
        return subprocess.Popen([program, os.path.join(c.nodes[node]["dir"], f"{role}.properties")], stdout=log, stderr=log)


@test
def nodes_of_another_cluster_are_refused_and_named():
    with Cluster(2, controllers=3) as other, Cluster(2, controllers=3) as c:
        other.weir("local", "down")
        c.create("t", partitions=20, rf=1)
        c.bootstrap = c.brokers[1]["address"]
        for node in (103, 2):
            c.kill(node)
            shutil.rmtree(os.path.join(c.nodes[node]["dir"], "data"))
            shutil.copytree(os.path.join(other.nodes[node]["dir"], "data"), os.path.join(c.nodes[node]["dir"], "data"))
        with start_node(c, 103) as controller, start_node(c, 2) as broker:
            try:
                wait_for_detail(c, "registrations", "broker 2 is refused: broker 2 belongs to cluster")
                detail = wait_for_detail(c, "registrations", "it belongs to another cluster")
                expect_eq(detail.count("controller 103 at"), 1, f"sentences about it in {detail!r}")
                wait_for(lambda: [(r["role"], r["state"]) for r in c.json("quorum", check=False)["items"] if r["id"] == 103]
                         == [("voter", "silent")], 20, "the voter to be silent, and no observer to take its place")
            finally:
                controller.kill()
                broker.kill()


@test
def names_that_a_label_cannot_hold_stay_apart():
    with Cluster(1, conf={**CONF, **SMALL}) as c:
        c.create("t", rf=1)
        commit(c, "plain", "t", 0)
        for name in ("x" * 1500 + "a", "x" * 1500 + "b"):
            wait_for(lambda name=name: call(
                c, "OffsetCommit", 8, group_id=name, generation_id_or_member_epoch=-1, member_id="",
                topics=[{"name": "t", "partitions": [{"partition_index": 0, "committed_offset": 0}]}],
            )["topics"][0]["partitions"][0]["error_code"] == 0, 20, "a commit")
        wait_for(lambda: sum(name == "kafka_consumergroup_lag_sum" for name, _ in metrics(c, 1)) == 3, 40, "three series")


@test
def the_note_on_min_insync_replicas_is_true():
    with Cluster(1) as c:
        c.create("t", rf=1)
        done = c.weir("configs", "set", "topics/t", "min.insync.replicas=2")
        expect("acks=all needs all of them" in done.stdout + done.stderr, str(done))
        send_ok(producer(c), "t", b"x")


if __name__ == "__main__":
    main()
