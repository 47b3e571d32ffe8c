#!/usr/bin/env python3
"""cli_table.py - what holds for every command of the table: an answer as JSON has the shape that its
help documents, a dry run changes nothing, what destroys asks first.

The reference (`weir reference`) says which commands there are and which flags they take; a new one
without an example here fails the test.
"""
import json
import os
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, Producer, TopicPartition
from lib import live, shape
from lib.audit import enable_audit
from lib.cluster import WEIR, Cluster, Failed, expect, expect_eq, main, test, wait_for

# Arguments after the command's own words; FILE and DIR are made by the test.
LOOKS = {
    "cluster health": [], "cluster check": [], "cluster can-restart": ["1"], "cluster info": [], "cluster id": [],
    "cluster top": ["--interval", "20ms"], "cluster describe-errors": [], "cluster features": [],
    "brokers list": [], "brokers describe": ["1"], "brokers logdirs": [], "brokers api-versions": ["1"],
    "topics list": [], "topics describe": [], "topics find": [], "topics consume": ["t"],
    "partitions list": [], "partitions describe": ["t-0"], "partitions epochs": ["t-0"],
    "partitions offsets": ["t"], "partitions verify": ["t"], "leaders list": ["--by", "rack"],
    "groups list": [], "groups describe": ["g"], "groups lag": [], "groups members": ["g"], "groups export": [],
    "groups plan": ["t"], "txn list": [], "txn producers": [],
    "txn describe": ["w"], "topics compaction": [], "storage usage": ["--by", "dir"],
    "isr list": [], "isr describe": ["t-0"], "isr history": ["t-0"], "replicas status": [],
    "configs get": ["topics/t"], "configs list": ["topics/t"], "configs describe": ["topics/t"],
    "clients list": [], "clients metrics": [], "requests slow": [], "audit": [],
    "quotas list": [], "quotas top": ["--interval", "100ms"],
    "users list": [], "acls list": [], "acls test": ["alice", "read", "topics/t"], "acls explain": ["alice", "topics/t"],
    "quorum describe": [], "quorum status": [], "quorum replication": [],
    "metadata log dump": [], "metadata snapshot show": [], "metadata snapshot list": [],
    "metadata snapshot save": ["FILE"], "metadata ls": [], "metadata cat": [], "metadata diff": ["1"],
    "log dump": ["SEGMENT"], "log segments": ["LOGDIR"], "log index": ["INDEX"],
    "log compare": ["DATA1", "DATA2", "--partition", "t-0"], "log verify": ["COPY"],
    "local status": [], "local logs": [], "local env": [], "events": [], "debug bundle": ["DIR"], "doctor": [], "version": [],
    "chaos plans": [], "chaos faults": [], "node list": [],
}
# In this order: what one leaves behind the next may need.
CHANGES = (
    ("topics create", ["new", "-p", "2"]),
    ("topics alter", ["new", "-p", "3"]),
    ("topics produce", ["new", "OFFSETS"]),
    ("topics clone", ["new", "copy"]),
    ("configs set", ["topics/new", "retention.ms=1000"]),
    ("configs unset", ["topics/new", "retention.ms"]),
    ("topics trim", ["t", "--before", "3", "--yes"]),
    ("topics delete", ["copy", "--yes"]),
    ("trash list", []),
    ("topics undelete", ["gone"]),
    ("trash restore", ["lost", "--as", "found"]),
    ("trash purge", ["junk", "--yes"]),
    ("topics compact", ["table"]),
    ("groups reset-offsets", ["g", "--to", "earliest", "--yes"]),
    ("groups remove-member", ["g", "--all", "--yes"]),
    ("groups delete-offsets", ["g", "t", "--yes"]),
    ("groups import", ["OFFSETS", "--yes"]),
    ("groups delete", ["g", "--yes"]),
    ("txn abort", ["w", "--yes"]),
    ("users add", ["bob", "--password-file", "PASSWORD"]),
    ("users password", ["alice", "--password-file", "PASSWORD"]),
    ("users remove", ["alice", "--yes"]),
    ("quotas set", ["--user", "alice", "produce=20MB/s"]),
    ("acls allow", ["bob", "read", "topics/t"]),
    ("acls deny", ["bob", "write", "topics/t"]),
    ("acls remove", ["alice", "--yes"]),
    ("cluster features upgrade", ["metadata.version=30"]),
    ("cluster features downgrade", ["metadata.version=30"]),
    ("leaders move", ["--from", "1"]),
    ("leaders elect", ["t-0"]),
    ("leaders balance", []),
    ("replicas set-factor", ["new", "2"]),
    ("brokers drain", ["4"]),
    ("brokers undrain", ["4"]),
    ("replicas reassign", ["--topics", "new", "--to", "1,2,3"]),
    ("replicas cancel", []),
    ("replicas rebalance", []),
    ("brokers fence", ["4", "--allow-unavailable"]),
    ("brokers unfence", ["4"]),
    ("quorum transfer-leader", []),
    ("quorum remove-voter", ["STANDBY", "--yes"]),
    ("quorum add-voter", ["STANDBY"]),
    ("local pause", ["4"]),
    ("local resume", ["4"]),
    ("local kill", ["4"]),
    ("brokers unregister", ["4", "--keep-replicas", "--yes"]),
    ("local restart", ["4"]),
    ("local up", []),
    ("local down", []),
    ("local purge", ["--yes"]),
)
# Where there is nothing to be shown: their shape is that of other answers, or of none.  What needs
# a quorum that is lost is in recover.py, Kafka's directories are in adopt.py, backups in backup.py.
ELSEWHERE = {"profile show", "quorum recover", "storage adopt", "partitions resolve",
             "backup create", "backup list", "backup verify", "backup restore",
             "node token list", "node leave", "node reset",    # node_setup.py
             "tier status", "tier verify", "tier restore",    # cli_tier.py
             "cluster restart",    # cluster_restart.py
             "backup prune", "topics redrive",    # backup_history.py, redrive.py
             "chaos run", "chaos check", "bench produce", "bench consume", "bench latency", "bench app",    # chaos_run.py, bench.py
             *(f"mirror {verb}" for verb in ("list", "describe", "create", "alter", "pause", "resume", "verify", "promote",
                                             "failover", "reverse", "can-stop-source", "delete")),    # cli_mirror.py has a second cluster
             *(f"balancer {verb}" for verb in ("status", "plan", "apply", "pause", "resume", "cancel")),    # cli_balancer.py
             "profile list", "profile describe", "profile delete"}    # profiles.py has a state directory of its own


def sections():
    text = subprocess.run([WEIR, "reference"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return dict(re.findall(r"^## weir ([^\n]*)\n(.*?)(?=^## weir |\Z)", text, re.M | re.S))


def shape_in(section):
    found = re.search(r"^`-o json`: `(.*)`$", section, re.M)
    return found and found.group(1)


def takes(section, flag):
    return re.search(rf"^- (`-\w`, )?`--{flag}\b", section, re.M) is not None


def fill(c, args):
    """Examples' words in capitals are files, directories and nodes of this cluster."""
    free = tempfile.mkdtemp(dir=c.dir)    # what is there is not written over
    words = {"FILE": os.path.join(free, "saved.weir"), "DIR": os.path.join(free, "bundle")}
    if {"LOGDIR", "SEGMENT", "INDEX", "DATA1"} & set(args):
        log_dir = c.log_dir(1, "t")
        first = os.path.join(log_dir, "0" * 20)
        words.update({"LOGDIR": log_dir, "SEGMENT": first + ".log", "INDEX": first + ".index",
                      "DATA1": os.path.dirname(log_dir), "DATA2": os.path.dirname(c.log_dir(2, "t"))})
    if "COPY" in args:    # what a broker uses is refused
        words["COPY"] = live.copy(c.log_dir(1, "t"), os.path.join(free, "t-0"))
    if "OFFSETS" in args:
        words["OFFSETS"] = os.path.join(free, "offsets.csv")
        with open(words["OFFSETS"], "w", encoding="utf-8") as f:
            f.write("group,topic,partition,offset\ng,t,0,2\n")
    if "PASSWORD" in args:
        words["PASSWORD"] = os.path.join(free, "password")
        with open(words["PASSWORD"], "w", encoding="utf-8") as f:
            f.write("a long password\n")
    if "STANDBY" in args:
        members = {m["role"]: str(m["id"]) for m in c.json("quorum", "describe")["items"]}
        words["STANDBY"] = members.get("observer", members.get("voter"))
    return [words.get(a, a) for a in args]


def state(c):
    return c.json("metadata", "cat")["items"]


def answer(c, sections, path, args, *more):
    """Runs it, and its answer has the shape that is documented."""
    words = path.split() + fill(c, args) + list(more)
    if path in ("partitions verify", "metadata snapshot list"):
        words += ["--dir", c.dir]
    got = c.weir(*words, "-o", "json", check=False, timeout=60)
    expect(got.returncode in (0, 1), f"{' '.join(words)}: exit {got.returncode}: {got.stderr}")
    try:
        shape.check(json.loads(got.stdout), shape_in(sections[path]))
    except (shape.Mismatch, ValueError) as e:
        raise Failed(f"{' '.join(words)} -o json: {e}: {got.stdout[:200]!r} {got.stderr}")
    return got


def settled(c):
    wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 20, "all to be well")


def ready():
    c = enable_audit(Cluster(brokers=4, controllers=3))
    c.check_files = lambda: None    # the last command deletes them
    return c


def begin(c):
    c.weir("topics", "create", "t", "--replicas", "1,2,3")
    subprocess.run(["kcat", "-P", "-b", c.bootstrap, "-t", "t", "-p", "0", "-X", "acks=all"], input="x\n" * 10,
                   text=True, check=True, timeout=60)


def begin_all(c):
    """And what the commands of groups, transactions, tables, users and rights look at."""
    begin(c)
    c.weir(*fill(c, ["users", "add", "alice", "--password-file", "PASSWORD"]))
    c.weir("acls", "allow", "alice", "read", "topics/t")
    c.weir("quotas", "set", "--user", "alice", "produce=10MB/s")
    c.weir("topics", "create", "table", "-p", "1", "--config", "cleanup.policy=compact")
    c.weir("topics", "create", "gone", "lost", "junk", "-p", "1")
    c.weir("topics", "delete", "gone", "lost", "junk", "--yes")
    group = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "log_level": 0})
    group.commit(offsets=[TopicPartition("t", 0, 3)], asynchronous=False)
    group.close()
    c.writer = Producer({"bootstrap.servers": c.bootstrap, "transactional.id": "w", "log_level": 0})
    c.writer.init_transactions(30)
    c.writer.begin_transaction()
    c.writer.produce("table", key="k", value="v")
    expect_eq(c.writer.flush(30), 0, "records not acknowledged")


@test
def every_answer_has_its_documented_shape():
    all_of_them = sections()
    documented = {path for path, section in all_of_them.items() if shape_in(section)}
    expect_eq(documented - set(LOOKS) - {path for path, _ in CHANGES} - ELSEWHERE, set(), "commands without an example")
    with ready() as c:
        begin_all(c)
        for path, args in LOOKS.items():
            answer(c, all_of_them, path, args)
        for path, args in CHANGES:
            if path == "quorum remove-voter":
                settled(c)
            answer(c, all_of_them, path, args)
            if path in ("brokers unfence", "local resume", "leaders move", "quorum transfer-leader", "quorum add-voter"):
                settled(c)
            if path == "local kill":
                wait_for(lambda: c.json("brokers", "describe", "4")["state"] == "fenced", 10, "broker 4 to be fenced")


@test
def a_dry_run_changes_nothing():
    all_of_them = sections()
    examples = dict(CHANGES)
    with ready() as c:
        begin_all(c)
        c.weir("topics", "create", "new", "-p", "2")
        c.weir("topics", "create", "copy", "-p", "1")
        before, offsets = state(c), c.json("partitions", "offsets", "t")
        dry = [path for path, section in all_of_them.items() if takes(section, "dry-run") and path not in ELSEWHERE]
        expect(len(dry) > 20, f"only {dry} take --dry-run")
        for path in dry:
            args = [a for a in examples[path] if a != "--yes"]
            if path == "topics create":
                args = ["other"]
            if path == "topics clone":
                args = ["new", "other"]
            if path == "brokers unregister":
                continue    # of one that is gone: below
            if path == "quorum add-voter":
                continue    # needs an observer: quorum.py
            answer(c, all_of_them, path, args, "--dry-run")
            expect_eq(state(c), before, f"the metadata after {path} --dry-run")
        expect_eq(c.json("partitions", "offsets", "t"), offsets, "the log of t")
        c.weir("local", "kill", "4")
        wait_for(lambda: c.json("brokers", "describe", "4")["state"] == "fenced", 10, "broker 4 to be fenced")
        before = state(c)
        answer(c, all_of_them, "brokers unregister", ["4", "--keep-replicas"], "--dry-run")
        expect_eq(state(c), before, "the metadata after brokers unregister --dry-run")


@test
def what_destroys_asks_first():
    all_of_them = sections()
    examples = dict(CHANGES)
    with ready() as c:
        begin_all(c)
        c.weir("topics", "create", "copy", "-p", "1")
        on_terminals_only = "configs set", "configs unset"    # scripts get a warning: cli_deletes.py
        asks = [path for path, section in all_of_them.items()
                if takes(section, "yes") and path not in (*ELSEWHERE, *on_terminals_only)]
        expect(set(asks) >= {"topics delete", "topics trim", "brokers unregister", "quorum remove-voter", "local purge"},
               f"{asks}")
        c.weir("local", "kill", "4")
        wait_for(lambda: c.json("brokers", "describe", "4")["state"] == "fenced", 10, "broker 4 to be fenced")
        before = state(c)
        for path in asks:
            args = [a for a in examples[path] if a != "--yes"] + (["--unsafe"] if "downgrade" in path else [])
            got = c.weir(*path.split(), *fill(c, args), check=False)
            expect_eq(got.returncode, 6, f"exit code of {path} without --yes ({got.stdout}{got.stderr})")
            expect("--yes" in got.stderr, got.stderr)
            expect_eq(state(c), before, f"the metadata after {path} without --yes")
        expect(os.path.exists(c.nodes[1]["dir"]), "purge without --yes deleted files")


@test
def without_waiting_an_answer_comes_at_once():
    """A paused broker hears of nothing; a change is decided all the same."""
    quick = (("topics", "create", "a"), ("topics", "alter", "a", "-p", "2"), ("topics", "clone", "a", "b"),
             ("configs", "set", "topics/a", "retention.ms=1000"), ("configs", "unset", "topics/a", "retention.ms"),
             ("topics", "delete", "b", "--yes"), ("leaders", "elect", "t-0"))
    with Cluster(controller_conf={"broker.session.timeout.ms": 600000, "broker.stall.max.ms": 600000}) as c:
        c.weir("topics", "create", "t", "--replicas", "1,2,3")
        c.pause(3)
        try:
            options = ("--timeout", "600", "-b", c.nodes[1]["address"])
            for words in quick:
                c.weir(*words, "--no-wait", *options)
            waiting = subprocess.Popen([WEIR, "topics", "create", "late", *options], stdout=subprocess.DEVNULL)
            wait_for(lambda: "late" in c.weir("topics", "list", *options).stdout, 30, "the topic to be created")
            c.weir("topics", "create", "later", "--wait", "1", *options, check=False)
            expect_eq(waiting.poll(), None, "exit code of a command that must wait for the paused broker")
        finally:
            c.resume(3)
        expect_eq(waiting.wait(120), 0, "exit code once the broker has the topic")


@test
def explain_counts_the_requests():
    """topics describe costs two requests to the control plane, one for the addresses and three to each broker, however
    many partitions there are.  A broker's three take one round trip."""
    with Cluster() as c:
        c.weir("topics", "create", "big", "-p", "60")
        lines = c.weir("topics", "describe", "big", "--explain").stderr.splitlines()
        sent = [i for i, line in enumerate(lines) if line.startswith("-> ") and "ListOffsets" in line]
        received = [i for i, line in enumerate(lines) if line.startswith("<- ") and "ListOffsets" in line]
        expect_eq((len(sent), len(received)), (9, 9), f"questions about offsets in {lines}")
        for address in {lines[i].split()[1] for i in sent}:     # each has its own thread
            arrows = [line[:2] for line in lines if f" {address} " in line and "ListOffsets" in line]
            expect_eq(arrows, ["->"] * 3 + ["<-"] * 3, f"the order at {address}")
        others = [line.split()[2] for line in lines if line.startswith("-> ") and "ListOffsets" not in line]
        expect_eq(others, ["WeirControl", "WeirControl", "Metadata"], f"other requests in {lines}")


if __name__ == "__main__":
    main()
