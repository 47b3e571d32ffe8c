#!/usr/bin/env python3
"""backup.py - weir backup: a restored cluster reads like the original, whatever happened between or during the runs."""
import fcntl
import glob
import json
import os
import resource
import shutil
import signal
import struct
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from adopt import batches, crc32c
from confluent_kafka import Consumer, KafkaError, TopicPartition
from lib import shape
from lib.clients import producer, send, send_ok
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.disk import Small
from lib.msg import call
from lib.secure import Secure

FAST = {"log.cleaner.backoff.ms": 100, "log.retention.check.interval.ms": 300, "offsets.topic.num.partitions": 3,
        "transaction.state.log.num.partitions": 3}
TABLE = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0.01, "internal.segment.bytes": 2000}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
DAY_MS = 86400_000


def cluster(brokers=1, **conf):
    return Cluster(brokers, {**FAST, **conf})


def write(c, topic, values, partition=0, key=None, stamps=None, **conf):
    p, errors = producer(c, **{"linger_ms": 50, "enable_idempotence": True, **conf}), []
    for i, value in enumerate(values):
        p.produce(topic, value, key=key and key(i), partition=partition, timestamp=stamps[i] if stamps else 0,
                  on_delivery=lambda error, _: error and errors.append(str(error)))
    expect_eq((p.flush(60 * PATIENCE), errors[:3]), (0, []), "records not acknowledged")


def read(c, topic, partition=0, isolation="read_committed"):
    """(offset, timestamp, key, value) of each record up to the partition's end."""
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "none", "enable.auto.commit": False, "log_level": 0,
                         "enable.partition.eof": True, "isolation.level": isolation, "check.crcs": True,
                         "fetch.wait.max.ms": 10})
    got = []

    def is_at_end():
        for m in consumer.consume(10000, 0.05):
            if m.error() and m.error().code() == KafkaError._PARTITION_EOF:
                return True
            if not m.error():
                got.append((m.offset(), m.timestamp()[1], m.key(), m.value()))
        return False
    try:
        consumer.assign([TopicPartition(topic, partition, -2)])
        wait_for(is_at_end, 60, f"the end of {topic}-{partition}")
        return got
    finally:
        consumer.close()


def values(c, topic, partition=0):
    return [r[3] for r in read(c, topic, partition)]


def table(c, topic):
    return {key: value for key, value in {r[2]: r[3] for r in read(c, topic)}.items() if value is not None}


def leader_range(c, topic, partition=0):
    row = next(r for r in c.json("partitions", "offsets", topic)["items"] if r["partition"] == partition and r["role"] == "leader")
    return row["start"], row["lso"], row["hw"]


def commit(c, group, topic, partition, offset):
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "log_level": 0})
    consumer.commit(offsets=[TopicPartition(topic, partition, offset)], asynchronous=False)
    consumer.close()


def committed(c, group, topic, partition=0):
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "log_level": 0})
    try:
        return consumer.committed([TopicPartition(topic, partition)], 30 * PATIENCE)[0].offset
    finally:
        consumer.close()


def own_configs(c, topic):
    resources = [{"resource_type": 2, "resource_name": topic, "configuration_keys": None}]
    said = call(c, "DescribeConfigs", 4, resources=resources)["results"][0]["configs"]
    return {row["name"]: row["value"] for row in said if row["config_source"] == 1}


def backup(c, verb, *args):
    """The JSON answer, which has its documented shape; a list by topic."""
    got = json.loads(c.weir("backup", verb, *args, "-o", "json", timeout=180).stdout)
    section = c.weir("reference").stdout.split(f"## weir backup {verb}\n")[1]
    shape.check(got, section.split("`-o json`: `")[1].split("`")[0])
    return {i.get("topic", i.get("generation")): i for i in got["items"]} if "items" in got else got


def refused(c, code, words, *args):
    done = c.weir("backup", *args, check=False, timeout=90)
    expect(done.returncode == code and words in done.stdout + done.stderr,
           f"{args}: exit {done.returncode}, want {code} and {words!r}: {done.stdout}{done.stderr}")


def files(directory):
    return {path: os.path.getsize(path) for path in glob.glob(f"{directory}/data/*/*/*.log")}


class Stepped:
    """A command that stands still after its n-th response of an API: --explain writes to a pipe that holds one line."""

    def __init__(self, c, api, n, *args, arrow="<-"):
        self.out, into = os.pipe2(os.O_DIRECT)
        fcntl.fcntl(into, fcntl.F_SETPIPE_SZ, 4096)
        self.process = subprocess.Popen([WEIR, "backup", *args, "--explain", "-b", c.bootstrap], stderr=into,
                                        stdout=subprocess.DEVNULL)
        os.close(into)
        while n > 0:
            line = os.read(self.out, 4096).decode()
            expect(line, f"{args} ended before {n} more {api} responses")
            n -= line.startswith(arrow) and f" {api} " in line

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self.out)

    def finish(self, code=0):
        said = b"".join(iter(lambda: os.read(self.out, 4096), b""))
        expect_eq(self.process.wait(), code, f"exit code ({said[-500:]})")
        return said


def transact(p, end, *records):
    p.begin_transaction()
    for partition, value in records:
        p.produce("t", value, partition=partition)
    expect_eq(p.flush(30 * PATIENCE), 0, "records not acknowledged")
    if end:
        getattr(p, f"{end}_transaction")(30 * PATIENCE)


def transactional(c, name):
    p = producer(c, transactional_id=name, transaction_timeout_ms=600000)
    p.init_transactions(60 * PATIENCE)
    return p


@test
def transactions_offsets_and_settings_come_back_on_fewer_brokers():
    with tempfile.TemporaryDirectory() as d:
        with cluster(3) as c:
            c.create("t", partitions=2, min_insync_replicas=3, max_message_bytes=2000000)
            c.weir("quotas", "set", "--user", "alice", "produce=10MB/s")
            c.weir("quotas", "set", "--user", "bob", "produce=10MB/s")
            c.weir("configs", "set", "groups/g", "consumer.session.timeout.ms=50000")
            for codec in "gzip", "zstd", "lz4", "snappy":
                write(c, "t", [codec * 50] * 20, compression_type=codec)
            one, other = transactional(c, "one"), transactional(c, "other")
            transact(one, "commit", (0, "a"), (1, "b"))
            transact(one, "abort", (0, "aborted"), (1, "aborted"))
            transact(other, None, (0, "open"), (1, "open"))
            transact(one, "commit", (0, "behind the open one"))
            wait_for(lambda: leader_range(c, "t")[2] == 87, 20, "the markers")
            commit(c, "g", "t", 0, 40)
            commit(c, "beyond", "t", 1, 1000)
            backup(c, "create", d)
            everything = [read(c, "t", p, "read_uncommitted") for p in (0, 1)]
            other.abort_transaction(30 * PATIENCE)
            wait_for(lambda: [leader_range(c, "t", p)[1] for p in (0, 1)] == [88, 6], 20, "the abort")
            visible = [read(c, "t", p) for p in (0, 1)]
        with cluster(2) as c:
            c.weir("quotas", "set", "--user", "bob", "produce=1MB/s")
            expect_eq(backup(c, "restore", d, "--dry-run")["t"]["result"], "would be restored", "a dry run")
            expect_eq(c.json("topics", "list")["items"], [], "topics after a dry run")
            row = backup(c, "restore", d)["t"]
            expect_eq((row["replication_factor"], row["open_transactions"]), (2, 2), "replicas and open transactions")
            expect_eq([read(c, "t", p, "read_uncommitted") for p in (0, 1)], everything, "all records")
            expect_eq([read(c, "t", p) for p in (0, 1)], visible, "committed records")
            expect_eq(leader_range(c, "t"), (0, 88, 88), "start, last stable offset and high watermark")
            expect_eq((committed(c, "g", "t"), committed(c, "beyond", "t", 1)), (40, 5), "committed offsets")
            expect_eq(own_configs(c, "t"), {"min.insync.replicas": "2", "max.message.bytes": "2000000"}, "configs")
            quotas = c.weir("quotas", "list").stdout.splitlines()
            expect(any("alice" in q and "10" in q for q in quotas) and not any("bob" in q and "10" in q for q in quotas), f"{quotas}")
            expect("50000" in c.weir("configs", "get", "groups/g", "--raw-units").stdout, "the group's config")
            expect_eq(c.log_bytes(1, "t"), c.log_bytes(2, "t"), "the replicas")
            for i in range(6):
                write(c, "t", [f"new {i}"] * 20)
            transact(transactional(c, "one"), "commit", (0, "last"))
            wait_for(lambda: leader_range(c, "t")[1] == 210, 20, "120 records and a transaction")
            expect_eq(values(c, "t")[-2:], [b"new 5", b"last"], "new records")
            refused(c, 6, "never overwrites", "restore", d)
            refused(c, 6, "is a backup of cluster", "create", d)


@test
def a_commit_while_the_ends_are_read_is_not_split():
    with tempfile.TemporaryDirectory() as d, cluster(4) as c:
        c.create("t", [[1], [2], [3], [4]])
        p = transactional(c, "one")
        transact(p, None, (0, "first"), (3, "last"))
        with Stepped(c, "ListOffsets", 2, "create", d, arrow="->") as run:    # broker 1 has its request, broker 4 has not
            p.commit_transaction(30 * PATIENCE)
            wait_for(lambda: [leader_range(c, "t", n)[1] for n in (0, 3)] == [2, 2], 20, "the markers")
            run.finish()
        row = backup(c, "restore", d, "t", "--as", "copy")["copy"]
        expect_eq((values(c, "copy", 0), values(c, "copy", 3), row["note"]), ([b"first"], [b"last"], None), "the transaction")


@test
def a_run_copies_only_what_is_new_and_follows_trims_and_recreation():
    with tempfile.TemporaryDirectory() as d, cluster() as c:
        for topic in "t", "emptied", "recreated", "deleted", "never-written":
            c.create(topic, rf=1)
        for topic in "t", "emptied", "recreated", "deleted":
            write(c, topic, [f"old {i}" * 100 for i in range(100)])
        first = backup(c, "create", d)
        expect_eq([r["copied_bytes"] for r in backup(c, "create", d).values()], [0] * 5, "bytes copied of an idle cluster")
        write(c, "t", ["new"] * 5)
        c.weir("topics", "trim", "t", "--before", "50", "--yes")
        c.weir("topics", "trim", "emptied", "--before", "100", "--yes")
        c.weir("topics", "delete", "recreated", "deleted", "--yes")
        c.create("recreated", rf=1)
        write(c, "recreated", ["other"] * 150)
        c.weir("topics", "alter", "t", "-p", "2")
        write(c, "t", ["second partition"], partition=1)
        third = backup(c, "create", d)
        expect(0 < third["t"]["copied_bytes"] < first["t"]["copied_bytes"] / 10, f"{third['t']}")
        expect("recreated" in third["recreated"]["note"] and "deleted" not in third, f"{third}")
        expect_eq(list(backup(c, "create", d, "t")), ["t"], "topics of a run that names one")
        for topic in "t", "emptied", "recreated", "never-written":
            [summary] = backup(c, "restore", d, topic, "--as", f"{topic}-copy").values()
            expect_eq(summary["records"], {"t": 56, "recreated": 150}.get(topic, 0), f"records in the summary of {topic}")
            expect_eq(read(c, f"{topic}-copy"), read(c, topic), topic)
            expect_eq(leader_range(c, f"{topic}-copy"), leader_range(c, topic), f"the range of {topic}")
        expect_eq(values(c, "t-copy", 1), [b"second partition"], "the added partition")
        expect_eq(send_ok(producer(c), "emptied-copy", "next"), 100, "the next offset of an empty log")
        refused(c, 7, "has no topic deleted", "restore", d, "deleted")
        backup(c, "restore", d, "deleted", "--generation", "2")
        expect_eq(len(read(c, "deleted")), 100, "records of a deleted topic")
        expect_eq(list(backup(c, "list", d)), [1, 2, 3, 4], "generations")
        backup(c, "create", d, "t", "--keep", "1")
        expect_eq(list(backup(c, "list", d)), [5], "generations with --keep 1")
        expect_eq(sum(files(d).values()), backup(c, "verify", d)["bytes"], "bytes on the disk")
        refused(c, 7, "manifest.2 is missing", "verify", d, "--generation", "2")


@test
def a_tombstone_that_vanished_between_runs_does_not_revive_its_key():
    def fill(n):
        write(c, "table", [f"{i}" * 30 for i in range(n)], key=lambda i: f"k{i % 7}", batch_num_messages=5)
    with tempfile.TemporaryDirectory() as d:
        with cluster(**{"log.cleanup.policy": "compact"}) as c:
            c.create("table", rf=1, delete_retention_ms=1, **{k: v for k, v in TABLE.items() if k != "cleanup_policy"})
            write(c, "table", ["value"], key=lambda _: "gone")
            write(c, "table", ["value"], key=lambda _: "stays")    # compaction leaves the backup's last batch as it is
            backup(c, "create", d)
            write(c, "table", [None], key=lambda _: "gone")
            wait_for(lambda: fill(100) or b"gone" not in [r[2] for r in read(c, "table")], 60, "the tombstone to go")
            expect("compacted since" in backup(c, "create", d)["table"]["note"], "no new copy")
            want, end = table(c, "table"), leader_range(c, "table")[2]
        with cluster(2) as c:
            backup(c, "restore", d, "--replication-factor", "2")
            expect_eq((table(c, "table"), leader_range(c, "table")[2]), (want, end), "the table and its end")
            expect_eq(own_configs(c, "table")["cleanup.policy"], "compact", "the policy that it had inherited")
            c.kill(leader := c.partition("table")["leader"])
            c.restart(leader)
            c.wait_isr("table", [1, 2])
            expect_eq(table(c, "table"), want, "the table after a crash")


@test
def a_run_that_loses_a_wanted_topic_deletes_no_generation():
    with cluster() as c:
        for name, named, is_recreated in (("named", ["named"], False), ("recreated", [], True)):
            d = f"{c.dir}/backup-{name}"
            c.create(name, rf=1)
            write(c, name, ["saved"])
            backup(c, "create", d, *named, "--keep", "1")
            write(c, name, ["new"])
            with Stepped(c, "ListOffsets", 1, "create", d, *named) as run:
                c.weir("topics", "delete", name, "--yes")
                if is_recreated:
                    c.create(name, rf=1)
                run.finish(code=4)
            backup(c, "prune", d)
            backup(c, "restore", d, name, "--as", f"{name}-copy", "--generation", "1")
            expect_eq(values(c, f"{name}-copy"), [b"saved"], f"the first generation of {name}")
            c.weir("topics", "delete", f"{name}-copy", "--yes")


@test
def a_partial_generation_hides_no_topic_from_later_runs_or_restores():
    with tempfile.TemporaryDirectory() as d, cluster() as c:
        for name in "lost", "other":
            c.create(name, rf=1)
            write(c, name, ["saved"])
        backup(c, "create", d, "--keep", "1")
        write(c, "lost", ["new"])
        with Stepped(c, "ListOffsets", 1, "create", d, "lost") as run:
            c.weir("topics", "delete", "lost", "--yes")
            run.finish(code=4)
        c.weir("topics", "delete", "other", "--yes")
        done = c.weir("backup", "restore", d, check=False)
        expect(done.returncode == 4 and "is partial" in done.stderr, f"a restore of everything: {done}")
        backup(c, "create", d, "other")
        backup(c, "restore", d, "lost")
        expect_eq(values(c, "lost"), [b"saved"], "the topic that the partial generation lacks")


@test
def compaction_during_a_run_loses_no_key():
    with tempfile.TemporaryDirectory() as d, cluster() as c:
        c.create("table", rf=1, **TABLE)
        write(c, "table", ["old"] * 50, key=lambda i: f"k{i}")
        with Stepped(c, "ListOffsets", 1, "create", d) as run:
            wait_for(lambda: write(c, "table", ["new" * 20] * 50, key=lambda i: f"k{i}", batch_num_messages=5) or
                     b"old" not in values(c, "table"), 60, "compaction")
            run.finish()
        backup(c, "restore", d, "table", "--as", "copy")
        expect_eq(table(c, "copy"), table(c, "table"), "the table")


@test
def an_unclean_election_between_runs_is_noticed():
    with tempfile.TemporaryDirectory() as d, cluster(2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, unclean_leader_election_enable="true")
        write(c, "t", ["both"])
        c.kill(2)
        c.wait_isr("t", [1])
        write(c, "t", ["lost"] * 3)
        backup(c, "create", d)
        c.kill(1)
        c.restart(2)
        c.wait_leader("t", other_than=1)
        write(c, "t", ["after"] * 5)
        expect("copied again" in backup(c, "create", d)["t"]["note"], "no new copy")
        backup(c, "restore", d, "t", "--as", "now")
        backup(c, "restore", d, "t", "--as", "before", "--generation", "1")
        expect_eq((values(c, "now"), values(c, "before")), ([b"both"] + [b"after"] * 5, [b"both"] + [b"lost"] * 3), "records")


@test
def runs_survive_a_kill_and_a_leader_change():
    with tempfile.TemporaryDirectory() as d, cluster(3) as c:
        c.create("t", [[1, 2, 3]])
        write(c, "t", ["first"])
        backup(c, "create", d)
        write(c, "t", [f"{i:05}" * 2000 for i in range(2000)])
        want, before = read(c, "t"), files(d)
        with Stepped(c, "Fetch", 2, "create", d):
            refused(c, 6, "in use by another weir backup", "create", d)
        expect(files(d) != before, "the killed run wrote nothing")
        expect_eq(backup(c, "verify", d)["records"], 1, "records of the backup after a killed run")
        with Stepped(c, "Fetch", 2, "create", d) as run:
            c.kill(1)
            run.finish()
        c.restart(1)
        wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 30, "a healthy cluster")
        restore = ("restore", d, "t", "--as", "copy", "--until", "0s")    # an age keeps its first meaning
        with Stepped(c, "WeirAppend", 8, *restore):
            pass
        expect(0 < leader_range(c, "copy")[2] < len(want), "the killed restore is not half done")
        expect(send(producer(c), "copy", "too early").error, "a half restored topic takes records")
        expect("topic copy rejects producers" in c.weir("cluster", "health", check=False).stdout, "health misses the restore")
        refused(c, 4, "copy is left out", "create", f"{c.dir}/other", "copy")
        refused(c, 6, "half filled by another restore", *restore, "--generation", "1")
        with Stepped(c, "WeirAppend", 6, *restore) as run:
            c.kill(c.partition("copy")["leader"])
            run.finish()
        expect(read(c, "copy") == want, "the restored records differ")
        expect_eq(send_ok(producer(c), "copy", "next"), len(want), "the next offset")


@test
def a_restore_leaves_alone_what_others_change_meanwhile():
    with tempfile.TemporaryDirectory() as d, cluster() as c:
        c.create("t", rf=1, retention_ms=DAY_MS)
        write(c, "t", ["a"])
        backup(c, "create", d)
        with Stepped(c, "WeirAppend", 2, "restore", d, "t", "--as", "copy") as run:
            c.weir("configs", "set", "topics/copy", f"retention.ms={90 * DAY_MS}", "--yes")
            expect_eq(c.weir("topics", "clone", "copy", "clone", check=False).returncode, 6, "exit code of a clone")
            run.finish()
        expect(str(90 * DAY_MS) in c.weir("configs", "get", "topics/copy", "retention.ms").stdout, "the operator's retention is gone")
        expect_eq(send_ok(producer(c), "copy", "next"), 1, "the next offset")
        with Stepped(c, "WeirAppend", 2, "restore", d, "t", "--as", "short") as run:
            c.weir("configs", "set", "topics/short", "retention.bytes=1", "--yes")
            expect(b"the new retention.bytes may delete" in run.finish(), "no warning of the operator's limit")
        write(c, "t", ["b" * 900000] * 3)
        backup(c, "create", d)
        with Stepped(c, "WeirAppend", 4, "restore", d, "t", "--as", "trimmed") as run:
            expect_eq(c.weir("topics", "trim", "trimmed", "--before", "1", "--yes", check=False).returncode, 6, "exit code of a trim")
            asked = [{"name": "trimmed", "partitions": [{"partition_index": 0, "offset": 1}]}]
            wait_for(lambda: call(c, "DeleteRecords", 2, topics=asked, timeout_ms=5000)["topics"][0]["partitions"][0]["low_watermark"] == 1, 30, "the trim")
            expect(b"trimmed-0 was trimmed" in run.finish(6), "the running restore misses the trim")
        done = c.weir("backup", "restore", d, "t", "--as", "trimmed", check=False)
        expect(done.returncode == 6 and "trimmed-0 was trimmed" in done.stderr, f"the repeated restore: {done.stderr}")
        with Stepped(c, "WeirAppend", 2, "restore", d, "t", "--as", "replaced") as run:
            c.weir("topics", "delete", "replaced", "--yes")
            c.create("replaced", rf=1, retention_ms=-1)
            run.finish(1)
        expect(str(DAY_MS) not in c.weir("configs", "get", "topics/replaced", "retention.ms").stdout, "the new topic has the backup's retention")


@test
def damage_is_named_and_never_restored():
    def flip(path, at):
        with open(path, "r+b") as f:
            f.seek(at)
            byte = f.read(1)[0]
            f.seek(at)
            f.write(bytes([byte ^ 1]))
    with tempfile.TemporaryDirectory() as top, cluster() as c:
        good, d = f"{top}/good [1]", f"{top}/copy"
        c.create("t", rf=1)
        write(c, "t", ["x" * 100] * 100)
        backup(c, "create", good)
        expect_eq(c.weir("backup", "verify", good, "--explain").stderr, "", "requests of verify")
        log = f"{d}/data/1/t-0/{0:020}.log"
        for path, code, harm in ((log, 1, lambda p: flip(p, 500)), (log, 1, lambda p: flip(p, 15)), (log, 1, lambda p: flip(p, 8)),
                                 (log, 1, lambda p: os.truncate(p, 1000)), (f"{d}/manifest", 1, lambda p: flip(p, 30)),
                                 (f"{d}/manifest", 7, os.unlink), (log, 1, os.unlink)):
            shutil.rmtree(d, ignore_errors=True)
            shutil.copytree(good, d)
            harm(path)
            refused(c, code, path, "verify", d)
            refused(c, code, path, "restore", d, "t", "--as", "copy")
        expect_eq([t["topic"] for t in c.json("topics", "list")["items"]], ["t"], "topics")
        expect("missing" in backup(c, "create", d)["t"]["note"], "a missing file is not copied again")
        expect_eq(backup(c, "verify", d)["records"], 100, "records after the next run")
        backup(c, "create", good, "--full", "--keep", "1")
        expect_eq(os.listdir(f"{good}/data"), ["2"], "files after --full")
        refused(c, 6, "is not a backup", "create", top)
        refused(c, 7, "nothing", "create", good, "nothing")
        refused(c, 2, "exactly one topic", "restore", good, "--as", "x")
        refused(c, 2, "--until", "restore", good, "--until", "yesterday")


@test
def a_failed_write_leaves_the_previous_backup():
    def limit():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (100000, 100000))
    with tempfile.TemporaryDirectory() as d, cluster() as c:
        c.create("t", rf=1)
        write(c, "t", ["small"])
        backup(c, "create", d)
        before = files(d)
        write(c, "t", ["x" * 10000] * 300)
        done = subprocess.run([WEIR, "backup", "create", d, "-b", c.bootstrap], preexec_fn=limit, capture_output=True, text=True,
                              check=False)
        expect(done.returncode == 1 and "cannot write" in done.stderr, done.stderr)
        expect_eq((files(d), backup(c, "verify", d)["records"]), (before, 1), "the backup")


@test
def a_full_backup_disk_is_reported_and_left_empty():
    with cluster() as c:
        c.create("t", rf=1)
        write(c, "t", ["x" * 10000] * 300)
        os.mkdir(small := f"{c.dir}/small")
        disk = Small(small, 1)
        try:
            refused(c, 1, "backup disk is full", "create", small)
            expect_eq(files(small), {}, "files of the failed run")
        finally:
            disk.unmount()


@test
def a_restore_stops_at_a_time_and_outlasts_retention():
    with tempfile.TemporaryDirectory() as d:
        began = 1_600_000_000_000    # 2020-09-13T12:26:40Z
        with cluster(**{"log.retention.check.interval.ms": DAY_MS, "log.initial.task.delay.ms": DAY_MS}) as c:
            c.create("t", rf=1, retention_ms=-1)
            for codec in "none", "zstd":
                first = leader_range(c, "t")[2]
                write(c, "t", ["x" * 100] * 10, stamps=[began + (first + i) * 1000 for i in range(10)], compression_type=codec,
                      linger_ms=500)
            commit(c, "g", "t", 0, 18)
            want = read(c, "t")
            c.weir("configs", "set", "topics/t", f"retention.ms={DAY_MS}")
            backup(c, "create", d)
        with cluster() as c:
            for name, until, n in ("a", "12:26:44", 5), ("b", "12:26:49", 10), ("c", "12:26:52.5", 13), ("none", "12:00:00", 0):
                row = backup(c, "restore", d, "t", "--as", name, "--until", f"2020-09-13T{until}Z")[name]
                expect_eq((row["records"], committed(c, "g", name)), (n, 0), f"records until {until}, and an offset committed later")
                expect_eq(read(c, name), want[:n], f"records until {until}")
            expect(f"retention.ms={DAY_MS}" in backup(c, "restore", d)["t"]["note"], "the raised retention is not reported")
            backup(c, "restore", d, "t", "--as", "expires", "--keep-retention")
            wait_for(lambda: leader_range(c, "expires")[0] == 20, 30, "retention")
            expect_eq(read(c, "t"), want, "records after retention has run")


@test
def acls_come_last_and_an_active_group_keeps_its_offsets():
    with tempfile.TemporaryDirectory() as d:
        with Secure(1, FAST) as c:
            c.weir("topics", "create", "t", "-p", "1")
            send_ok(producer(c, **c.client()), "t", "secret")
            group = Consumer({**c.client(), "bootstrap.servers": c.bootstrap, "group.id": "g"})
            group.commit(offsets=[TopicPartition("t", 0, 1)], asynchronous=False)
            group.close()
            c.weir("acls", "allow", "alice", "all", "cluster")
            c.weir("acls", "allow", "alice", "read", "topics/t")
            backup(c, "create", d)
            backup(c, "restore", d, "t", "--as", "copy")
            acls = c.json("acls", "list")["items"]
        with cluster(**AUTHORIZER, **{"allow.everyone.if.no.acl.found": "true"}) as c:
            c.create("other", rf=1)
            member = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "log_level": 0})
            member.subscribe(["other"])
            wait_for(lambda: member.poll(0.1) or member.assignment(), 30, "the group to form")
            refused(c, 4, "group g has members", "restore", d)
            member.close()
            expect_eq(backup(c, "restore", d)["t"]["result"], "already restored", "the second run")
            controller = ("--controller", c.nodes[101]["address"])
            expect_eq(c.json(*controller, "acls", "list")["items"], acls, "ACLs")
            refused(c, 5, "is not authorized to describe", "create", f"{d}/more")
            expect_eq(call(c, "WeirAppend", 0, topics=[])["error_code"], 31, "the error of an unauthorized append")
            c.weir(*controller, "acls", "allow", "ANONYMOUS", "all", "topics/t")
            expect_eq((values(c, "t"), committed(c, "g", "t")), ([b"secret"], 1), "records and offset")


@test
def the_permissions_of_the_page_are_enough():
    def allow(c, **operations):
        for kind, names in operations.items():
            c.weir("--controller", c.nodes[101]["address"], "acls", "allow", "ANONYMOUS", names,
                   kind if kind == "cluster" else f"{kind}/*")
    with tempfile.TemporaryDirectory() as d:
        with cluster() as c:
            c.create("t", rf=1)
            write(c, "t", ["a", "b"])
            c.weir("topics", "trim", "t", "--before", "1", "--yes")
            commit(c, "g", "t", 0, 2)
            c.weir("configs", "set", "groups/g", "consumer.session.timeout.ms=50000")
            c.weir("quotas", "set", "--user", "alice", "produce=10MB/s")
            backup(c, "create", f"{d}/first")
        with cluster(**AUTHORIZER) as c:
            allow(c, cluster="alter,alter-configs", topics="create,read,write,delete,alter-configs", groups="read,alter-configs")
            backup(c, "restore", f"{d}/first")
            c.weir("--controller", c.nodes[101]["address"], "acls", "remove", "ANONYMOUS", "--yes", "--force")
            allow(c, cluster="describe,describe-configs", topics="describe-configs,describe", groups="describe", transactions="describe")
            refused(c, 5, "groups/*", "create", f"{d}/second")
            allow(c, groups="describe-configs")
            refused(c, 5, "TOPIC_AUTHORIZATION_FAILED", "create", f"{d}/second")
            allow(c, topics="read")
            backup(c, "create", f"{d}/second")
            expect_eq((values(c, "t"), committed(c, "g", "t")), ([b"b"], 2), "records and offset")


@test
def the_broker_validates_copied_batches():
    def append(records, end=0, topic="t"):
        partitions = [{"partition_index": 0, "expected_end": end, "records": records}]
        leader = c.partition(topic)["leader"]
        return call(c, "WeirAppend", 0, leader, timeout_ms=20000, topics=[{"name": topic, "partitions": partitions}])[
            "topics"][0]["partitions"][0]

    def changed(at, new):
        batch = good[:at] + new + good[at + len(new):]
        return batch[:17] + struct.pack(">I", crc32c(batch[21:])) + batch[21:]
    good, far = batches([b"v"]), 5_000_000_000
    with tempfile.TemporaryDirectory() as d, cluster(2) as c:
        c.create("live", rf=2)
        c.create("t", rf=2, internal_restore="running: test", retention_ms=-1)
        expect("not being restored" in append(good, topic="live")["error_message"], "a live topic takes batches")
        for words, records in (("whole record batch", good[:-1]), ("checksum", good[:-2] + b"w\0"), ("below the end", good + good),
                               ("producer id", changed(43, struct.pack(">qh", 7, 0))), ("producer id", changed(21, b"\0\x10")),
                               ("malformed", changed(57, struct.pack(">i", 2))), ("decompressed", changed(21, b"\0\4")),
                               ("ascend", changed(64, b"\4")), ("whole record batch", good + b"x")):
            expect(words in (said := append(records))["error_message"], f"{words}: {said}")
        expect_eq(append(None)["log_end"], 0, "the log end after refusals")
        expect_eq(append(batches([b"a"], far) + batches([b"b"], 2 * far))["log_end"], 2 * far + 1, "the log end behind wide gaps")
        expect("the log ends at" in append(good)["error_message"], "an append at an old end")
        c.weir("configs", "unset", "topics/t", "internal.restore")
        c.weir("topics", "trim", "t", "--before", str(far), "--yes")
        backup(c, "create", d, "t")
        backup(c, "restore", d, "t", "--as", "copy")
        for node in 1, 2:
            c.kill(node)
            c.restart(node)
            c.wait_isr("copy", [1, 2])
        expect_eq([(r[0], r[3]) for r in read(c, "copy")], [(far, b"a"), (2 * far, b"b")], "records at large offsets")
        expect_eq(leader_range(c, "copy")[0], far, "the log start")


if __name__ == "__main__":
    main()
