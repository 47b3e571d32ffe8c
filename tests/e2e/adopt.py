#!/usr/bin/env python3
"""adopt.py - `weir storage adopt` on a metadata log that is written here, with what Kafka seldom leaves.  Directories
of the real one: tests/interop/kafka_adopt.py."""
import base64
import glob
import json
import os
import pathlib
import re
import shutil
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.wire import array, compact, uvarint

BEGIN, END, ABORT = 23, 24, 25
CONTROL_BATCH = 0x20


def record(kind, *fields, version=0):
    return bytes([1, kind, version]) + b"".join(fields) + b"\0"


def topic(name, its_id, numbers=(0,)):
    one = array([struct.pack(">i", 1)])
    return [record(2, compact(name), its_id)] + [
        record(3, struct.pack(">i", n), its_id, one, one, array([]), array([]), struct.pack(">iii", 1, 5, 5)) for n in numbers]


def broker(*dirs):
    ids = array(list(dirs))
    return bytes([1, 0, 3]) + struct.pack(">i?16sq", 1, False, b"i" * 16, 1) + array([]) * 2 + b"\0\0\0" + b"\1\0" + uvarint(len(ids)) + ids


def config(name, value):
    return record(4, b"\2", compact(b"t"), compact(name), compact(value))


def subscription(resource, name, value):
    return record(4, b"\x10", compact(resource), compact(name), compact(value))


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def batches(records, first=0, epoch=1, attributes=0):
    out = b""
    for offset, value in enumerate(records, first):
        one = b"\0\0\0\1" + uvarint(2 * len(value)) + value + b"\0"
        body = struct.pack(">hiqqqhii", attributes, 0, 1, 1, -1, -1, -1, 1) + uvarint(2 * len(one)) + one
        out += struct.pack(">qiibI", offset, len(body) + 9, epoch, 2, crc32c(body)) + body
    return out


class Left:
    """A broker's directory with one record in t-0, as Kafka would have left it."""

    def __init__(self, c):
        c.create("t", partitions=3, rf=1)
        send_ok(producer(c), "t", b"old")
        c.weir("local", "down")
        self.c, self.dir = c, os.path.dirname(c.log_dir(1, "t"))
        self.into = c.nodes[101]["dir"] + "/data/weir-controller"
        shutil.rmtree(self.into)
        with open(self.dir + "/t-0/partition.metadata") as f:
            self.t = topic(b"t", base64.urlsafe_b64decode(f.read().split()[3] + "=="), (2, 0, 1))

    def write(self, log, snapshot=(), voters=(1,)):
        home = self.dir + "/__cluster_metadata-0"
        shutil.rmtree(home, ignore_errors=True)
        os.mkdir(home)
        for name, data in ((f"{0:020}.log", log), (f"{len(snapshot):020}-{1:010}.checkpoint", batches(snapshot)),
                           ("quorum-state", json.dumps({"currentVoters": [{"voterId": v} for v in voters]}).encode())):
            with open(f"{home}/{name}", "wb") as f:
                f.write(data)

    def adopt(self, code, words, *more):
        got = self.c.weir("storage", "adopt", self.dir, "--into", self.into, "--id", "101", *more, check=False)
        expect(got.returncode == code and words in got.stdout + got.stderr, f"{words}: exit {got.returncode}: {got.stdout}{got.stderr}")


@test
def only_what_was_decided_comes_along():
    with Cluster(brokers=1) as c:
        k = Left(c)
        log = [*k.t, subscription(b"all", b"metrics", b"*"), subscription(b"java", b"metrics", b"*"),
               subscription(b"java", b"match", b"client_id=(?!test).*"),    # RE2 has no lookahead
               record(BEGIN), *topic(b"aborted", b"a" * 16), record(ABORT), record(BEGIN), config(b"retention.ms", b"987654321"),
               record(END), config(b"remote.storage.enable", b"true"), record(BEGIN), *topic(b"unfinished", b"u" * 16), record(END)]
        k.write(batches(log)[:-3], snapshot=k.t)
        os.truncate(f"{k.dir}/t-0/{0:020}.index", 8000)
        k.adopt(6, "only in tiered storage")
        expect(not os.path.exists(k.into) and not glob.glob(k.dir + "/*.adopted"), "changed without --yes")
        k.adopt(0, "indexes of 1 segments", "--yes")
        k.adopt(6, "not empty", "--yes")
        c.weir("local", "up")
        c.refresh()
        expect_eq([(t["topic"], t["partitions"]) for t in c.json("topics", "list")["items"]], [("t", 3)], "topics")
        snapshot = c.weir("metadata", "snapshot", "show", "-o", "jsonl").stdout
        expect("987654321" in snapshot, "a config is gone")
        expect_eq(re.findall(r'"adoption_epoch": ?(\d+)', snapshot), ["1005"] * 3, "where Kafka's leader epochs end")
        expect_eq([r["resource"] for r in c.json("configs", "list")["items"] if r["key"] in ("metrics", "match")],
                  ["client-metrics/all"], "subscriptions")
        send_ok(producer(c), "t", b"new")
        expect_eq(values(c, "t"), [b"old", b"new"], "records")
        k.into += "-again"
        k.adopt(6, "in use", "--yes")
        c.weir("local", "down")
        k.adopt(6, "written after this metadata", "--yes")


def read_files(path):
    return {p: p.read_bytes() for p in pathlib.Path(path).rglob("*") if p.is_file()}


def expect_refused_controller(c):
    logged = len(c.log_text(1))
    c.restart(101)
    c.weir("local", "restart", "1", "--timeout", "1s", check=False)
    wait_for(lambda: re.search("adopt --into.* the others empty", c.log_text(1)[logged:]), 30, "the broker to refuse the controller")
    c.weir("local", "down")


def expect_records(c):
    c.weir("local", "up")
    c.refresh()
    send_ok(producer(c), "t", b"new")
    expect_eq(values(c, "t"), [b"old", b"new"], "records")


@test
def a_skipped_step_turns_no_replica_into_a_stray():
    with Cluster(brokers=1) as c:
        k = Left(c)
        k.write(batches(k.t))
        for own in glob.glob(k.dir + "/.weir_*"):
            os.remove(own)
        before = read_files(k.dir)
        os.mkdir(k.into)    # a new quorum with Kafka's cluster id, as on a directory of Kafka's controller
        with open(k.dir + "/meta.properties") as broker_file, open(k.into + "/meta.properties", "w") as f:
            f.write(broker_file.read().replace("node.id=1", "node.id=101"))
        c.weir("local", "up", check=False)
        expect("weir storage adopt" in c.log_text(1), "a broker started on Kafka's directory")
        c.weir("local", "down")
        expect(read_files(k.dir) == before, "Kafka's directory was changed")

        c.weir("storage", "adopt", k.dir, "--yes")
        for _ in range(2):    # a refusal must leave the directory's mark in place
            expect_refused_controller(c)
        shutil.rmtree(k.into)    # a new quorum with its own cluster id
        expect_refused_controller(c)

        shutil.rmtree(k.into)
        k.adopt(0, "", "--yes")
        expect_records(c)


@test
def an_emptied_directory_joins_a_new_cluster():
    with Cluster(brokers=1) as c:
        k = Left(c)
        k.write(batches(k.t))
        c.weir("storage", "adopt", k.dir, "--yes")
        for path in glob.glob(k.dir + "/*"):    # as in a shell, hidden files stay
            (shutil.rmtree if os.path.isdir(path) else os.remove)(path)
        c.weir("local", "up")
        c.refresh()
        c.create("fresh", partitions=1, rf=1)
        send_ok(producer(c), "fresh", b"new")


@test
def no_controller_starts_on_kafkas_metadata():
    with Cluster(brokers=1) as c:
        k = Left(c)
        k.write(batches(k.t))
        os.mkdir(k.into)
        os.rename(k.dir + "/__cluster_metadata-0", k.into + "/__cluster_metadata-0")
        before = read_files(k.into)
        expect(c.weir("local", "restart", "101", check=False).returncode, "the controller started")
        expect("weir storage adopt" in c.log_text(101), "the refusal names no way out")
        expect(read_files(k.into) == before, "Kafka's directory was changed")


@test
def no_controller_starts_in_a_brokers_directory():
    with Cluster(brokers=1) as c:
        k = Left(c)
        k.write(batches(k.t))
        for is_first in (True, False):
            expect_eq("is renamed" in c.weir("storage", "adopt", k.dir, "--yes").stdout, is_first, "a rename is announced")
        shutil.copytree(k.dir, k.into)    # a node of Kafka with both roles has one id and one directory
        properties = pathlib.Path(k.into, "meta.properties")
        properties.write_text(properties.read_text().replace("node.id=1", "node.id=101"))
        before = read_files(k.into)
        expect(c.weir("local", "restart", "101", check=False).returncode, "the controller started")
        expect("is a broker's log directory" in c.log_text(101), "the refusal names no cause")
        expect(read_files(k.into) == before, "the broker's directory was changed")


@test
def a_rollback_outdates_the_adopted_controller():
    with Cluster(brokers=1) as c:
        k = Left(c)
        shutil.move(k.dir + "/t-0", c.dir + "/t-0")
        first_run = batches(topic(b"first", b"f" * 16))
        k.write(first_run)
        k.adopt(0, "", "--yes", "--accept-loss")
        shutil.move(c.dir + "/t-0", k.dir + "/t-0")    # Kafka creates it after the rollback
        k.write(first_run + batches(k.t, first=2, epoch=2))
        expect("two metadata logs" in c.weir("storage", "adopt", k.dir, "--yes", check=False).stderr, "one of two logs was chosen")
        shutil.rmtree(k.dir + "/__cluster_metadata-0.adopted")
        c.weir("storage", "adopt", k.dir, "--yes")
        for _ in range(2):    # each start raises the controller's epoch
            expect_refused_controller(c)
        shutil.rmtree(k.into)
        k.adopt(0, "", "--yes")
        expect_records(c)


@test
def an_unfinished_election_does_not_outdate_the_adopted_controller():
    with Cluster(brokers=1) as c:
        k = Left(c)
        k.write(batches(k.t))
        k.adopt(0, "", "--yes")
        shutil.rmtree(k.dir + "/__cluster_metadata-0.adopted")
        k.write(batches(k.t) + batches([b"leader change"], first=len(k.t), epoch=2, attributes=CONTROL_BATCH))
        c.weir("storage", "adopt", k.dir, "--yes")
        expect_records(c)


@test
def an_adoption_that_would_leave_topics_empty_is_a_risk():
    with Cluster(brokers=1) as c:
        k = Left(c)
        k.write(batches([broker()]))
        k.adopt(6, "it has no topics", "--yes")
        k.write(batches(k.t))
        stray = f"{k.dir}/t-0.{'a' * 32}-stray"
        shutil.copytree(k.dir + "/t-0", stray)
        k.adopt(0, "will be adopted", "--dry-run")
        shutil.rmtree(k.dir + "/t-0")
        k.adopt(6, "rename it to t-0", "--yes")
        os.rename(stray, k.dir + "/t-0")
        k.adopt(0, "", "--yes")
        expect_records(c)


@test
def a_nodes_directory_is_no_stray_partition():
    with Cluster(brokers=1) as c:
        c.create("t", partitions=1, rf=1)
        logs = os.path.dirname(c.log_dir(1, "t"))
        c.weir("local", "down")
        shutil.copytree(c.nodes[101]["dir"] + "/data/weir-controller", logs + "/controller-101")
        shutil.copytree(logs + "/t-0", logs + "/gone-0")
        c.weir("local", "up")
        c.refresh()
        wait_for(lambda: glob.glob(logs + "/gone-0.*-stray"), 30, "a stray to be put aside")
        c.weir("local", "down")
        expect_eq(glob.glob(logs + "/controller-*"), [logs + "/controller-101"], "the controller's directory")
        shutil.rmtree(logs + "/controller-101")    # the check of all files would read it as a partition


@test
def what_cannot_be_trusted_is_refused():
    with Cluster(brokers=1) as c:
        k = Left(c)
        k.adopt(7, "ZooKeeper", "--yes")
        whole = batches(k.t)
        for log, words in ((whole[:70] + b"?" + whole[71:], "damaged"), (whole[:9] + b"\1" + whole[10:], "damaged"),
                           (whole + bytes(1 << 21) + batches(k.t, first=9), "damaged"), (batches(k.t, first=3), "records are missing"),
                           (batches([*k.t, record(99)]), "type 99"), (batches([*k.t, record(2, version=1)]), "version 1"),
                           (batches(k.t[:-1]), "are invalid"), (batches(topic(b"../t", b"x" * 16)), "are invalid")):
            k.write(log)
            k.adopt(1, words, "--yes", "--accept-loss")
        k.write(whole, voters=(1, 2, 3))
        k.adopt(6, "controllers (1,2,3)", "--yes")
        k.adopt(0, "RISK", "--dry-run", "--accept-loss")
        k.write(batches(topic(b"t", b"x" * 16)))
        k.adopt(0, "t-0: not adopted", "--dry-run")
        k.write(whole)
        beside = k.into
        for k.into in (k.dir + "/controller-101", k.dir + "/t-0/a/b/"):
            k.adopt(6, "is inside the directory of another node", "--yes")
        k.into = beside
        os.rename(k.dir + "/t-0", c.dir + "/t-0")
        k.adopt(6, "the directory is missing", "--yes")
        os.rename(c.dir + "/t-0", k.dir + "/t-0")
        expect(not os.path.exists(k.into) and not glob.glob(k.dir + "/*.adopted"), "something was changed")


@test
def a_broker_is_adopted_with_all_its_log_directories():
    with Cluster(brokers=1) as c:
        k = Left(c)
        with open(k.dir + "/meta.properties") as f:
            properties = f.read()
        own, other = re.search("directory.id=(.*)", properties)[1], base64.urlsafe_b64encode(b"d" * 16).decode()[:-2]
        k.write(batches([broker(base64.urlsafe_b64decode(own + "=="), b"d" * 16), *k.t]) + bytes(1 << 21))
        k.adopt(6, "1 of its 2 log directories", "--yes")
        os.mkdir(c.dir + "/second")
        with open(c.dir + "/second/meta.properties", "w") as f:
            f.write(properties.replace(own, other))
        c.weir("storage", "adopt", k.dir, c.dir + "/second", "--yes")
        k.adopt(0, "will be adopted", "--yes")    # the first controller needs only the metadata


if __name__ == "__main__":
    main()
