#!/usr/bin/env python3
"""kafka_shell.py - weir called as kafka-topics.sh and its kin prints what Kafka's own tools print, byte for
byte: each command is run by both against the same cluster."""
import json
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

from apps.jvm import JAVA
from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer
from lib.cluster import WEIR, Cluster, expect, expect_eq, main, test, wait_for

CLASSES = {
    "kafka-topics": "org.apache.kafka.tools.TopicCommand",
    "kafka-configs": "org.apache.kafka.tools.ConfigCommand",
    "kafka-leader-election": "org.apache.kafka.tools.LeaderElectionCommand",
    "kafka-reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
    "kafka-metadata-quorum": "org.apache.kafka.tools.MetadataQuorumCommand",
    "kafka-consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "kafka-groups": "org.apache.kafka.tools.GroupsCommand",
    "kafka-get-offsets": "org.apache.kafka.tools.GetOffsetShell",
    "kafka-broker-api-versions": "org.apache.kafka.tools.BrokerApiVersionsCommand",
    "kafka-acls": "org.apache.kafka.tools.AclCommand",
    "kafka-transactions": "org.apache.kafka.tools.TransactionsCommand",
}


def kafka(tool, *args):
    """(exit code, stdout); what log4j writes to stdout is no output of the tool."""
    run = subprocess.run([*JAVA, CLASSES[tool], *args],
                         timeout=120, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    lines, in_log = [], False
    for line in run.stdout.splitlines(keepends=True):
        if re.match(r"^\d\d:\d\d:\d\d\.\d+ \[", line):
            in_log = True
        if not in_log:
            lines.append(line)
    return run.returncode, "".join(lines)


def ours(c, tool, *args):
    path = os.path.join(c.dir, "bin", tool + ".sh")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if not os.path.lexists(path):
        os.symlink(WEIR, path)
    run = subprocess.run([path, *args], timeout=60, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    return run.returncode, run.stdout


def normal(text):
    return re.sub(r"\d{13}", "TIME", text)


def same(c, tool, *args):
    """A command that changes nothing, run by both at the same time."""
    args = ["--bootstrap-server", c.bootstrap.split(",")[-1], *args]
    with ThreadPoolExecutor(2) as pool:
        theirs, mine = pool.submit(kafka, tool, *args), pool.submit(ours, c, tool, *args)
    expect_eq(mine.result(), theirs.result(), f"{tool} {' '.join(args)}")
    return mine.result()


def same_lines(c, tool, *args):
    """Where Kafka's tool goes through a hash map, its order means nothing."""
    args = ["--bootstrap-server", c.bootstrap.split(",")[-1], *args]
    with ThreadPoolExecutor(2) as pool:
        theirs, mine = pool.submit(kafka, tool, *args), pool.submit(ours, c, tool, *args)
    (code, text), (want_code, want) = mine.result(), theirs.result()
    expect_eq((code, sorted(text.splitlines())), (want_code, sorted(want.splitlines())), f"{tool} {' '.join(args)}")


def same_versions(c):
    """Ours leaves out the APIs that a broker lacks."""
    words = ("kafka-broker-api-versions", "--bootstrap-server", c.bootstrap)
    mine, theirs = ((code, {line.rstrip(",") for line in text.splitlines() if "UNSUPPORTED" not in line})
                    for code, text in (ours(c, *words), kafka(*words)))
    expect_eq((mine[0], theirs[0], mine[1] ^ theirs[1]), (0, 0, set()), "exit codes, and the lines that differ")


def change(c, tool, *args, code=0, says=None):
    """A command of ours that changes something."""
    got, out = ours(c, tool, "--bootstrap-server", c.bootstrap, *args)
    expect_eq(got, code, f"exit code of {tool} {' '.join(args)} ({out})")
    if says is not None:
        expect_eq(out, says, f"{tool} {' '.join(args)}")


@test
def transactions_as_kafka_prints_them():
    tool, where = "kafka-transactions", ("--topic", "t", "--partition", "0")
    with Cluster() as c:
        c.create("t")
        writers = {name: producer(c, transactional_id=name, transaction_timeout_ms=900000) for name in ("done", "open")}
        for p in writers.values():
            p.init_transactions(30)
            p.begin_transaction()
            p.produce("t", b"x")
            p.flush(30)
        writers["done"].commit_transaction(30)
        same_lines(c, tool, "list")
        same(c, tool, "list", "--transactional-id-pattern", "op.*", "--duration-filter", "0")
        same_lines(c, tool, "describe-producers", *where)
        same(c, tool, "find-hanging", "--broker-id", "1", "--max-transaction-timeout", "0")
        same(c, tool, "describe", "--transactional-id", "nobody")
        change(c, tool, "abort", *where, "--start-offset", "0", code=1)
        change(c, tool, "abort", *where, "--start-offset", "1", says="")
        expect_eq(c.json("txn", "producers", "--open")["items"], [], "what is open")
        change(c, tool, "forceTerminateTransaction", "--transactionalId", "open", says="")
        same(c, tool, "describe", "--transactional-id", "open")


@test
def topics_as_kafka_prints_them():
    with Cluster() as c:
        change(c, "kafka-topics", "--create", "--topic", "orders", "--partitions", "3", "--replication-factor", "3",
               "--config", "min.insync.replicas=2", "--config", "retention.ms=100000", says="Created topic orders.\n")
        change(c, "kafka-topics", "--create", "--topic", "my_topic", "--replica-assignment", "1:2:3,2:3:1")
        change(c, "kafka-topics", "--create", "--topic", "orders", "--if-not-exists", says="")
        same(c, "kafka-topics", "--list")
        same(c, "kafka-topics", "--list", "--topic", "or.*")
        c.weir("topics", "create", "__consumer_offsets", "-p", "1")
        same(c, "kafka-topics", "--list", "--exclude-internal")
        same(c, "kafka-topics", "--describe", "--exclude-internal", "--partition-size-limit-per-response", "2")
        c.weir("topics", "delete", "__consumer_offsets", "--yes")
        same(c, "kafka-topics", "--describe")
        same(c, "kafka-topics", "--describe", "--topic", "orders")
        same(c, "kafka-topics", "--describe", "--topics-with-overrides")
        same(c, "kafka-topics", "--describe", "--topic", "nope", "--if-exists")
        expect_eq(same(c, "kafka-topics", "--describe", "--topic", "nope")[0], 1, "a missing topic")
        expect_eq(same(c, "kafka-topics", "--create", "--topic", "orders")[0], 1, "a topic twice")
        expect_eq(same(c, "kafka-topics", "--alter", "--topic", "orders", "--partitions", "2")[0], 1, "fewer partitions")
        c.weir("local", "kill", "1")
        c.wait_isr("orders", [2, 3])
        for only in ("under-replicated", "at-min-isr", "under-min-isr", "unavailable"):
            same(c, "kafka-topics", "--describe", f"--{only}-partitions")
        same(c, "kafka-topics", "--describe")
        c.restart(1)
        change(c, "kafka-topics", "--alter", "--topic", "orders", "--partitions", "5", says="")
        expect_eq(len(c.json("partitions", "list", "orders")["items"]), 5, "partitions")
        change(c, "kafka-topics", "--delete", "--topic", "my.*", says="")
        expect_eq(same(c, "kafka-topics", "--list")[1], "orders\n", "what is left")


@test
def users_as_kafka_prints_them():
    configs = "kafka-configs", "--entity-type", "users"
    with Cluster(brokers=1) as c:
        said = "Completed updating config for user alice.\n"
        change(c, *configs, "--alter", "--entity-name", "alice", "--add-config",
               "SCRAM-SHA-256=[iterations=8192,password=a,b],SCRAM-SHA-512=[password=c]", says=said)
        change(c, "kafka-configs", "--alter", "--user", "bob", "--add-config", "SCRAM-SHA-512=[password=x]")
        expect_eq(len(same(c, *configs, "--describe")[1].splitlines()), 2, "users")
        expect("iterations=8192" in same(c, *configs, "--describe", "--entity-name", "alice")[1], "alice")
        expect_eq(same(c, "kafka-configs", "--describe", "--user", "carol"), (0, ""), "nobody")
        change(c, "kafka-configs", "--alter", "--user", "alice", "--delete-config", "SCRAM-SHA-256", says=said)
        for wrong in (("--delete-config", "SCRAM-SHA-256"), ("--add-config", "SCRAM-SHA-256=[iterations=10,password=a]"),
                      ("--add-config", "SCRAM-SHA-256=[secret=a]"), ("--add-config", "foo=1")):
            args = ("--alter", "--entity-type", "users", "--entity-name", "alice", *wrong)
            expect_eq(same(c, "kafka-configs", *args), (1, ""), f"what makes no sense: {wrong}")
        same(c, *configs, "--describe", "--entity-name", "alice")


@test
def quotas_as_kafka_prints_them():
    with Cluster(brokers=1) as c:
        app = ("--entity-type", "clients", "--entity-name", "app")
        change(c, "kafka-configs", "--alter", "--entity-type", "users", "--entity-name", "alice", *app, "--add-config",
               "producer_byte_rate=1024,request_percentage=12.5", says="Completed updating config for user alice.\n")
        change(c, "kafka-configs", "--alter", "--user", "bob", "--client", "app", "--add-config", "consumer_byte_rate=20000000",
               says="Completed updating config for client app.\n")
        change(c, "kafka-configs", "--alter", "--user-defaults", "--add-config", "controller_mutation_rate=0.5",
               says="Completed updating default config for users in the cluster.\n")
        change(c, "kafka-configs", "--alter", "--ip", "10.0.0.1", "--add-config", "connection_creation_rate=3",
               says="Completed updating config for ip 10.0.0.1.\n")
        for args in (("users",), ("users", *app), ("ips",), ("users", "--entity-type", "clients")):
            same_lines(c, "kafka-configs", "--describe", "--entity-type", *args)
        for wrong in (("--delete-config", "producer_byte_rate"), ("--add-config", "SCRAM-SHA-256=[password=a]"),
                      ("--add-config", "producer_byte_rate=x")):
            expect_eq(same(c, "kafka-configs", "--alter", *app, *wrong), (1, ""), f"what makes no sense: {wrong}")
        change(c, "kafka-configs", "--alter", "--user-defaults", "--delete-config", "controller_mutation_rate")
        change(c, "kafka-configs", "--describe", "--entity-type", "users", says="")


@test
def configs_as_kafka_prints_them():
    with Cluster() as c:
        c.weir("topics", "create", "t", "-p", "2")
        c.weir("topics", "create", "u", "-p", "1")
        change(c, "kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", "t", "--add-config",
               "retention.ms=5000,cleanup.policy=[delete,compact]", says="Completed updating config for topic t.\n")
        same(c, "kafka-configs", "--describe", "--topic", "t")
        same(c, "kafka-configs", "--describe", "--entity-type", "topics")
        same(c, "kafka-configs", "--describe", "--topic", "t", "--all")
        same(c, "kafka-configs", "--describe", "--topic", "nope")
        change(c, "kafka-configs", "--alter", "--topic", "t", "--delete-config", "retention.ms,cleanup.policy")
        same(c, "kafka-configs", "--describe", "--topic", "t")
        change(c, "kafka-configs", "--alter", "--broker", "1", "--add-config", "message.max.bytes=2000000",
               says="Completed updating config for broker 1.\n")
        change(c, "kafka-configs", "--alter", "--broker-defaults", "--add-config", "message.max.bytes=1000000",
               says="Completed updating default config for brokers in the cluster.\n")
        same(c, "kafka-configs", "--describe", "--broker", "1")
        same(c, "kafka-configs", "--describe", "--broker", "1", "--all")
        same(c, "kafka-configs", "--describe", "--entity-type", "brokers")
        same(c, "kafka-configs", "--describe", "--broker-defaults")
        same(c, "kafka-configs", "--describe", "--entity-type", "brokers", "--entity-name", "9")
        same(c, "kafka-configs", "--describe")
        change(c, "kafka-configs", "--alter", "--topic", "t", "--add-config", "retention.ms=x", code=1, says="")
        c.kill(1)
        wait_for(lambda: "fenced" in c.weir("brokers", "list").stdout, 30, "the broker to be fenced")
        expect_eq(same(c, "kafka-configs", "--describe", "--entity-type", "brokers")[0], 0, "exit code with a dead broker")
        c.restart(1)


def added(c, *args):
    """Both add the same ACLs, one after the other: what is there already is told otherwise."""
    server = ["--bootstrap-server", c.bootstrap]
    mine = ours(c, "kafka-acls", *server, "--add", *args)
    change(c, "kafka-acls", "--remove", "--force", *args, says="")
    theirs = kafka("kafka-acls", *server, "--add", *args)
    (code, text), (want_code, want) = [(rc, sorted(line.strip() for line in out.splitlines())) for rc, out in (mine, theirs)]
    expect_eq((code, text), (want_code, want), f"--add {args}")


@test
def acls_as_kafka_prints_them():
    with Cluster(1, conf={"authorizer.class.name": "weir", "super.users": "User:ANONYMOUS"}) as c:
        alice, bob = ["--allow-principal", "User:alice"], ["--deny-principal", "User:bob", "--deny-host", "10.0.0.1"]
        added(c, *alice, "--operation", "Read", "--topic", "orders")
        added(c, *alice, *bob, "--operation", "Write", "--operation", "DescribeConfigs", "--topic", "or",
              "--resource-pattern-type", "prefixed")
        added(c, *alice, "--producer", "--idempotent", "--topic", "t", "--transactional-id", "x")
        added(c, *alice, "--consumer", "--topic", "u", "--group", "*")
        added(c, *alice, "--cluster")
        same_lines(c, "kafka-acls", "--add", *alice, "--cluster")
        same_lines(c, "kafka-acls", "--list")
        same_lines(c, "kafka-acls", "--list", "--topic", "orders", "--resource-pattern-type", "match")
        same_lines(c, "kafka-acls", "--list", "--principal", "User:bob", "--principal", "User:alice", "--group", "*")
        same(c, "kafka-acls", "--remove", "--force", "--topic", "t")
        for wrong in (["--add", "--topic", "t"], ["--add", *alice], ["--remove", "--force"]):
            expect_eq(same(c, "kafka-acls", *wrong)[0], 1, f"exit code of {wrong}")


@test
def elections_as_kafka_prints_them():
    with Cluster() as c:
        c.weir("topics", "create", "t", "--replicas", "1,2,3", "--replicas", "2,3,1")
        same(c, "kafka-leader-election", "--election-type", "preferred", "--all-topic-partitions")
        same(c, "kafka-leader-election", "--election-type", "preferred", "--topic", "t", "--partition", "1")
        same(c, "kafka-leader-election", "--election-type", "unclean", "--topic", "t", "--partition", "0")
        same(c, "kafka-leader-election", "--election-type", "preferred", "--topic", "nope", "--partition", "0")
        same(c, "kafka-leader-election", "--topic", "t", "--partition", "0")
        c.weir("local", "kill", "1")
        c.wait_leader("t", other_than=1)
        c.restart(1)
        c.wait_isr("t", [1, 2, 3])
        path = os.path.join(c.dir, "elect.json")
        with open(path, "w") as f:
            json.dump({"partitions": [{"topic": "t", "partition": 0}, {"topic": "t", "partition": 1}]}, f)
        change(c, "kafka-leader-election", "--election-type", "preferred", "--path-to-json-file", path,
               says="Successfully completed leader election (PREFERRED) for partitions t-0\n"
                    "Valid replica already elected for partitions t-1\n")


@test
def reassignments_as_kafka_prints_them():
    with Cluster(brokers=4) as c:
        c.weir("topics", "create", "t", "--replicas", "1,2,3", "--replicas", "2,3,1")
        path = os.path.join(c.dir, "plan.json")
        with open(path, "w") as f:
            json.dump({"version": 1, "partitions": [{"topic": "t", "partition": p, "replicas": [4, 1, 2]}
                                                    for p in (0, 1)]}, f)
        tool, plan = "kafka-reassign-partitions", ["--reassignment-json-file", path]
        same(c, tool, "--list")
        same(c, tool, "--verify", *plan)
        same(c, tool, "--cancel", *plan)
        c.weir("local", "kill", "4")
        c.wait_isr("t", [1, 2, 3])
        got, out = ours(c, tool, "--bootstrap-server", c.bootstrap.split(",")[0], "--execute", *plan)
        expect(got == 0 and out.startswith('Current partition replica assignment\n\n{"version":1,"partitions":[{"topic":"t"'
                                           ',"partition":0,"replicas":[1,2,3],"log_dirs":["/'), out)
        expect(out.endswith("Save this to use as the --reassignment-json-file option during rollback\n"
                            "Successfully started partition reassignments for t-0,t-1\n"), out)
        c.bootstrap = ",".join(c.nodes[i]["address"] for i in (1, 2, 3))
        same(c, tool, "--list")
        same(c, tool, "--verify", *plan)
        same(c, "kafka-topics", "--describe", "--topic", "t")
        change(c, tool, "--cancel", *plan, "--preserve-throttles")
        same(c, tool, "--list")
        c.restart(4)
        change(c, tool, "--execute", *plan, "--throttle", "50000000")
        expect("throttled" in c.weir("configs", "get", "topics/t").stdout, "the throttle is set")
        c.wait_isr("t", [1, 2, 4])
        c.wait_isr("t", [1, 2, 4], number=1)
        same(c, tool, "--verify", *plan, "--preserve-throttles")
        change(c, tool, "--verify", *plan)
        expect("throttled" not in c.weir("configs", "get", "topics/t").stdout, "the throttle is gone")
        same(c, tool, "--execute", *plan)


@test
def the_quorum_as_kafka_prints_it():
    with Cluster(controllers=3) as c:
        tool = "kafka-metadata-quorum"
        c.weir("topics", "create", "t", "-p", "1")
        wait_for(lambda: all(m["lag"] == 0 for m in c.json("quorum", "describe")["items"]), 10, "all caught up")
        server = ["--bootstrap-server", c.nodes[1]["address"]]
        settled = lambda text: re.sub(r"(MaxFollowerLagTimeMs: +)-?\d+", r"\1N", re.sub(r"\d{13}", "TIME", text))
        for args in (["--status"], ["--replication"]):
            code, text = kafka(tool, *server, "describe", *args)
            mine = ours(c, tool, *server, "describe", *args)
            expect_eq((mine[0], settled(mine[1])), (code, settled(text)), f"{tool} {args}")
        for args in (["--status", "--replication"], []):
            expect_eq(ours(c, tool, *server, "describe", *args), kafka(tool, *server, "describe", *args), f"{args}")
        ago = ours(c, tool, *server, "describe", "--replication", "--human-readable")[1]
        expect(" ms ago" in ago, ago)


@test
def voters_come_and_go_as_kafka_prints_it():
    with Cluster(controllers=3) as c:
        tool, server = "kafka-metadata-quorum", ["--bootstrap-server", c.nodes[1]["address"]]
        members = c.json("quorum", "describe")["items"]
        one = next(m for m in members if m["role"] == "voter")
        conf = os.path.join(c.dir, "controller.properties")
        with open(conf, "w") as f:
            f.write(f"node.id={one['id']}\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n"
                    f"listeners=CONTROLLER://{one['address']}\ncontroller.quorum.bootstrap.servers={one['address']}\n"
                    f"metadata.log.dir={c.nodes[one['id']]['dir']}/data/weir-controller\n")
        add = ["--command-config", conf, "add-controller"]
        remove = ["remove-controller", "--controller-id", str(one["id"]), "--controller-directory-id", one["directory_id"]]
        both = lambda *args: (ours(c, tool, *server, *args), kafka(tool, *server, *args))
        for args in (add + ["--dry-run"], remove + ["--dry-run"], add, remove[:2] + ["x"] + remove[3:],
                     remove[:4] + ["x"]):
            mine, theirs = both(*args)
            expect_eq(mine, theirs, f"{tool} {args}")
        gone = [f"KRaft controller {one['id']} with directory id {one['directory_id']}"]
        code, text = ours(c, tool, *server, *remove)
        expect_eq((code, text), (0, f"Removed  {gone[0]}\n"), "our removal")
        wait_for(lambda: c.json("quorum", "status")["voters"] == 2, 10, "two voters")
        code, text = kafka(tool, *server, *add)
        expect_eq(code, 0, f"Kafka's addition: {text}")
        added = text
        wait_for(lambda: c.json("quorum", "status")["voters"] == 3, 10, "three voters")
        code, text = kafka(tool, *server, *remove)
        expect_eq((code, text), (0, f"Removed  {gone[0]}\n"), "Kafka's removal")
        wait_for(lambda: c.json("quorum", "status")["voters"] == 2, 10, "two voters")
        expect_eq(ours(c, tool, *server, *add), (0, added), "our addition")


@test
def groups_and_their_lag_as_kafka_prints_them():
    with Cluster() as c:
        c.create("t", partitions=3)
        p = producer(c)
        for i in range(300):
            p.produce("t", b"x", partition=i % 3)
        p.flush(30)
        member = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "live", "client.id": "reader",
                           "auto.offset.reset": "earliest", "enable.auto.commit": False})
        member.commit(offsets=[TopicPartition("t", n, 10 * n) for n in range(3)], asynchronous=False)
        member.subscribe(["t"])
        wait_for(lambda: (member.poll(0.1), len(member.assignment()) == 3)[1], 30, "the member has work")
        idle = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "idle"})
        idle.commit(offsets=[TopicPartition("t", n, 10 + n) for n in range(3)], asynchronous=False)
        idle.close()
        groups = "kafka-consumer-groups"
        for args in (["--offsets"], ["--members"], ["--members", "--verbose"], ["--state"], ["--verbose"]):
            same_lines(c, groups, "--describe", "--group", "live", *args)
        same_lines(c, groups, "--describe", "--all-groups")
        same_lines(c, groups, "--describe", "--group", "nobody")
        same_lines(c, groups, "--list", "--state")
        same_lines(c, groups, "--reset-offsets", "--group", "live", "--topic", "t", "--to-earliest", "--dry-run")
        same_lines(c, groups, "--reset-offsets", "--group", "idle", "--topic", "t:0,2", "--shift-by", "-5", "--dry-run")
        same_lines(c, groups, "--reset-offsets", "--group", "idle", "--all-topics", "--to-latest", "--export", "--dry-run")
        same_lines(c, groups, "--delete", "--group", "live")
        same_lines(c, groups, "--delete-offsets", "--group", "live", "--topic", "t")
        same_lines(c, "kafka-groups", "--list")
        same_versions(c)
        same(c, "kafka-get-offsets", "--topic", "t", "--time", "earliest")
        same(c, "kafka-get-offsets", "--topic-partitions", "t:0-2", "--exclude-internal-topics")
        change(c, groups, "--reset-offsets", "--group", "idle", "--topic", "t", "--to-offset", "7", "--execute")
        expect_eq([r["committed"] for r in c.json("groups", "describe", "idle")["items"]], [7, 7, 7], "after the reset")
        member.close()


main()
