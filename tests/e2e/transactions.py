#!/usr/bin/env python3
"""transactions.py - all of a transaction or nothing, whoever dies in the middle."""
import os
import random
import socket
import subprocess
import sys
import threading
import time
from concurrent import futures

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from fetch_limits import make_batch
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.member import Member, coordinator
from lib.moved import anomalies, positions
from lib.msg import Line, call

WAIT = 30 * PATIENCE


def dot_keys(conf):
    return {key.replace("_", "."): value for key, value in conf.items()}


def writer(c, name, **conf):
    base = {"bootstrap.servers": c.bootstrap, "transactional.id": name, "transaction.timeout.ms": 60000,
            "linger.ms": 0, "log_level": 0}
    p = Producer(base | dot_keys(conf))
    p.init_transactions(WAIT)
    return p


def reader(c, group="r", isolation="read_committed", **conf):
    return Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "isolation.level": isolation,
                     "auto.offset.reset": "earliest", "enable.auto.commit": False, "enable.partition.eof": True,
                     "log_level": 0} | dot_keys(conf))


def read_all(c, topic, partitions, isolation="read_committed"):
    """What is there up to the end, by partition."""
    r, got, ended = reader(c, isolation=isolation), {p: [] for p in range(partitions)}, set()
    r.assign([TopicPartition(topic, p, 0) for p in range(partitions)])
    end = time.monotonic() + WAIT
    while len(ended) < partitions and time.monotonic() < end:
        m = r.poll(0.2)
        if m is None:
            continue
        if m.error():
            if m.error().code() == KafkaError._PARTITION_EOF:
                ended.add(m.partition())
            continue
        got[m.partition()].append(m.value().decode())
    r.close()
    expect_eq(len(ended), partitions, "partitions read to their end")
    return got


def expect_committed(c, want, what):
    """A commit returns before its markers are written, so the records of t may show a moment later."""
    def read_when_complete():
        got = read_all(c, "t", len(want))
        return all(len(got[p]) >= len(want[p]) for p in want) and got
    expect_eq(wait_for(read_when_complete, 30, what), want, what)


def lag(c):
    row = c.json("groups", "lag", "g")["items"][0]
    return row["lag"], row["stable_lag"]


@test
def readers_see_committed_transactions_whole_and_aborted_ones_never():
    with Cluster() as c:
        c.create("t", partitions=3)
        p = writer(c, "w")
        for i in range(40):
            p.begin_transaction()
            for n in range(3):
                p.produce("t", f"{i}", partition=n)
            if i % 3 == 2:
                p.flush(WAIT)    # else nothing would have left before the abort
                p.abort_transaction(WAIT)
            else:
                p.commit_transaction(WAIT)
        want = [str(i) for i in range(40) if i % 3 != 2]
        expect_committed(c, {0: want, 1: want, 2: want}, "committed")
        expect_eq(len(read_all(c, "t", 3, "read_uncommitted")[0]), 40, "all that was written")


@test
def an_open_transaction_holds_readers_until_it_is_decided():
    with Cluster() as c:
        c.create("t")
        open_one, other = writer(c, "open"), writer(c, "other")
        open_one.begin_transaction()
        open_one.produce("t", "first")
        open_one.flush(WAIT)
        other.begin_transaction()
        other.produce("t", "second")
        other.commit_transaction(WAIT)
        expect_eq(read_all(c, "t", 1), {0: []}, "before the first is decided")
        c.weir("groups", "reset-offsets", "g", "t", "--to", "earliest", "--yes")
        wait_for(lambda: lag(c) == (3, 0), 20, "lag, and none of it stable")
        open_one.commit_transaction(WAIT)
        expect_committed(c, {0: ["first", "second"]}, "afterwards")
        wait_for(lambda: lag(c) == (4, 4), 20, "lag, all of it stable")


@test
def a_client_that_dies_holds_readers_for_its_timeout_only():
    with Cluster() as c:
        c.create("t")
        dead = writer(c, "dead", transaction_timeout_ms=2000)
        dead.begin_transaction()
        dead.produce("t", "lost")
        dead.flush(WAIT)
        other = writer(c, "other")
        other.begin_transaction()
        other.produce("t", "kept")
        other.commit_transaction(WAIT)
        wait_for(lambda: read_all(c, "t", 1) == {0: ["kept"]}, 20, "the transaction of the dead is aborted")
        try:
            dead.commit_transaction(WAIT)
        except KafkaException as e:
            expect(e.args[0].fatal() or e.args[0].txn_requires_abort(), "it may not commit")
        else:
            expect(False, "a transaction that was aborted cannot be committed")


@test
def a_successor_takes_over():
    with Cluster() as c:
        c.create("t")
        old = writer(c, "w")
        old.begin_transaction()
        old.produce("t", "old")
        old.flush(WAIT)
        new = writer(c, "w")
        new.begin_transaction()
        new.produce("t", "new")
        new.commit_transaction(WAIT)
        expect_committed(c, {0: ["new"]}, "records")
        try:
            old.commit_transaction(WAIT)
        except KafkaException as e:
            expect(e.args[0].fatal(), "it is told so for good")
        else:
            expect(False, "a client that has a successor cannot commit")


@test
def offsets_come_into_force_with_their_transaction():
    for brokers in (3, 1):    # one without followers hears of nothing more
        offsets_follow_the_transaction(brokers)


def offsets_follow_the_transaction(brokers):
    with Cluster(brokers) as c:
        c.create("in", rf=brokers)
        c.create("out", rf=brokers)
        p, r = writer(c, "w"), reader(c, "g")
        r.subscribe(["in"])
        for how, want in (("commit", 5), ("abort", 5), ("commit", 7)):
            p.begin_transaction()
            p.produce("out", how)
            at = want if how == "commit" else 99
            p.send_offsets_to_transaction([TopicPartition("in", 0, at)], meta(r), WAIT)
            (p.commit_transaction if how == "commit" else p.abort_transaction)(WAIT)
            wait_for(lambda want=want: r.committed([TopicPartition("in", 0)], WAIT)[0].offset == want, 20,
                     f"the offset after a {how}")
        r.close()


@test
def who_takes_over_a_partition_waits_for_the_offset_that_is_being_decided():
    with Cluster() as c:
        c.create("in")
        p, r, heir = writer(c, "w"), reader(c, "g"), reader(c, "g")
        r.subscribe(["in"])
        p.begin_transaction()
        p.send_offsets_to_transaction([TopicPartition("in", 0, 3)], meta(r), WAIT)
        got = []
        asking = threading.Thread(target=lambda: got.append(heir.committed([TopicPartition("in", 0)], WAIT)[0].offset))
        asking.start()
        time.sleep(1)
        expect_eq(got, [], "answers before the transaction is decided")
        p.commit_transaction(WAIT)
        asking.join(WAIT)
        expect_eq(got, [3], "the offset")
        r.close()
        heir.close()


@test
def heartbeats_are_answered_while_a_transaction_has_offsets_of_the_group():
    with Cluster() as c:
        c.create("in")
        p, outsider, m = writer(c, "w"), reader(c, "g"), Member(c, "g", ["in"])
        wait_for(m.partitions, 30, "it has work")
        p.begin_transaction()
        p.send_offsets_to_transaction([TopicPartition("in", 0, 3)], outsider.consumer_group_metadata(), WAIT)
        line = Line(coordinator(c, "g"), "member")    # as itself: it has nothing new to say
        for _ in range(2):    # the first may hear that the offsets are stored
            expect_eq(line.ask("ConsumerGroupHeartbeat", 1, **m.fields(m.epoch, False))["error_code"], 0, "error")
        p.commit_transaction(WAIT)
        m.leave()
        outsider.close()


@test
def what_was_aborted_stays_so_through_rolls_stops_and_kills():
    with Cluster() as c:
        c.create("t", **{"segment.bytes": 1 << 20})
        p, want = writer(c, "w"), []
        for i in range(60):
            p.begin_transaction()
            p.produce("t", f"{i:04d}" + "x" * 100000)
            p.flush(WAIT)
            if i % 2:
                p.abort_transaction(WAIT)
            else:
                p.commit_transaction(WAIT)
                want.append(f"{i:04d}")
        for is_killed in (False, True):
            for n in (1, 2, 3):
                if is_killed:
                    c.kill(n)
                c.restart(n)
                c.wait_isr("t", [1, 2, 3])
            expect_eq([v[:4] for v in read_all(c, "t", 1)[0]], want, "records")


@test
def an_operator_sees_what_is_open_and_ends_it():
    with Cluster() as c:
        c.create("t", partitions=2)
        p = writer(c, "payments")
        p.begin_transaction()
        p.produce("t", "x", partition=1)
        p.flush(WAIT)
        expect_eq([(t["id"], t["state"], t["partitions"]) for t in c.json("txn", "list")["items"]],
                  [("payments", "Ongoing", 1)], "what is open")
        expect_eq(c.json("txn", "describe", "payments")["items"], [{"topic": "t", "partition": 1}], "partitions")
        c.weir("txn", "abort", "payments", "--yes")
        expect_eq(c.json("txn", "list")["items"][0]["state"], "Empty", "state afterwards")
        expect_eq(c.weir("txn", "abort", "payments", "--yes", check=False).returncode != 0, True, "nothing to abort")
        expect_eq(read_all(c, "t", 2), {0: [], 1: []}, "records")


@test
def health_names_a_transaction_that_holds_readers_up():
    with Cluster() as c:
        c.create("orders", partitions=2)
        p = writer(c, "payments", transaction_timeout_ms=20000)
        p.begin_transaction()
        for n in range(2):
            p.produce("orders", "x", partition=n)
        p.flush(WAIT)
        expect_eq(finding(c)["result"], "ok", "the check with a young transaction")
        wait_for(lambda: "weir txn abort payments" in finding(c)["detail"], 20, "it is named, with the way out")
        expect("and 1 more partition" in finding(c)["detail"], "where readers wait")
        expect(c.weir("cluster", "health").stdout.startswith("HEALTHY"), "the cluster does its part")
        c.weir("txn", "abort", "payments", "--yes")
        expect_eq(finding(c)["result"], "ok", "the check after the abort")


def finding(c):
    items = c.json("cluster", "check", check=False)["items"]
    return next(i for i in items if i["check"] == "transactions")


@test
def a_coordinator_without_enough_replicas_waits_and_goes_on():
    with Cluster() as c:
        c.create("t")
        p = writer(c, "w")
        p.begin_transaction()
        p.produce("t", "x")
        p.flush(WAIT)
        c.kill(1)
        c.kill(2)
        committing = threading.Thread(target=p.commit_transaction, args=(WAIT,))
        committing.start()
        time.sleep(2)
        c.restart(1)
        c.restart(2)
        committing.join(WAIT)
        expect_committed(c, {0: ["x"]}, "the committed record")


def meta(consumer):
    """Its membership, once it has one."""
    end = time.monotonic() + WAIT
    while not consumer.assignment() and time.monotonic() < end:
        consumer.poll(0.1)
    return consumer.consumer_group_metadata()


def send_offsets(p, r):
    """Enforces a timeout.  librdkafka ignores its own while it waits for a stopped group coordinator: see upgrade.md."""
    offsets, group, sent = r.position(r.assignment()), r.consumer_group_metadata(), futures.Future()

    def send():
        try:
            sent.set_result(p.send_offsets_to_transaction(offsets, group, WAIT))
        except KafkaException as why:
            sent.set_exception(why)
    threading.Thread(target=send, daemon=True).start()
    sent.result(WAIT / 2)


class Mover(threading.Thread):
    """Reads `in`, writes each record to `out` with its offset in one transaction, and begins again when it must."""

    def __init__(self, c, name):
        super().__init__(daemon=True)
        self.c, self.name_, self.stop, self.moved, self.restarts = c, name, False, 0, 0
        self.start()

    def run(self):
        while not self.stop:
            try:
                self.work()
            except (KafkaException, TimeoutError):
                self.restarts += 1

    def work(self):
        # A kill just before its first JoinGroup makes librdkafka wait for this refresh: see compatibility.md.
        p, r = writer(self.c, self.name_), reader(self.c, "movers", topic_metadata_refresh_interval_ms=10000)
        r.subscribe(["in"])
        try:
            while not self.stop:
                batch = [m for m in r.consume(20, 0.2) if not m.error()]
                if not batch:
                    continue
                p.begin_transaction()
                for m in batch:
                    p.produce("out", m.value(), partition=m.partition())
                send_offsets(p, r)
                p.commit_transaction(WAIT)
                self.moved += len(batch)
        finally:
            r.close()


@test
def what_is_moved_arrives_once_and_in_order_though_brokers_are_killed():
    rand = random.Random(7)
    with Cluster() as c:
        c.create("in", partitions=2)
        c.create("out", partitions=2)
        mover = Mover(c, "mover")
        feeder = Producer({"bootstrap.servers": c.bootstrap, "enable.idempotence": True, "log_level": 0})
        n = 0
        for _ in range(5):
            for _ in range(200):
                feeder.produce("in", str(n), partition=n % 2)
                n += 1
            time.sleep(rand.random())
            victim = rand.choice([1, 2, 3])
            c.kill(victim)
            time.sleep(rand.random())
            c.restart(victim)
        expect_eq(feeder.flush(WAIT), 0, "records not acknowledged")
        wait_for(lambda: sum(len(v) for v in read_all(c, "out", 2).values()) >= n, 60, "all records are moved")
        mover.stop = True
        mover.join(WAIT)
        expect_eq(read_all(c, "out", 2), {p: [str(i) for i in range(n) if i % 2 == p] for p in (0, 1)},
                  "each once, in order")


@test
def a_marker_that_was_dropped_is_found_and_made_up_for():
    marker_bytes = 78
    with Cluster(brokers=1) as c:
        def tool(*args):
            return subprocess.run(["kafka-transactions.sh", "--bootstrap-server", c.bootstrap, *args, "--topic", "out"],
                                  executable=WEIR, check=True, stdout=subprocess.PIPE, text=True, timeout=WAIT).stdout

        def hanging():
            return [row.split() for row in tool("find-hanging", "--max-transaction-timeout", "0").splitlines()[1:]]
        c.create("in", rf=1)
        c.create("out", rf=1)
        p, r = writer(c, "w"), reader(c, "g")
        p.begin_transaction()
        p.produce("out", "0")
        p.send_offsets_to_transaction([TopicPartition("in", 0, 1)], r.consumer_group_metadata(), WAIT)
        p.flush(WAIT)
        expect_eq(hanging(), [], "what hangs while its coordinator knows it")
        p.commit_transaction(WAIT)
        r.close()
        wait_for(lambda: c.json("txn", "list")["items"][0]["state"] == "CompleteCommit", 20, "the markers")
        expect_eq((positions(c, "g", "in", 1), anomalies(c, "g", "in", "out", 1)), ([1], []), "a sound history")
        c.kill(1)
        os.truncate(os.path.join(c.log_dir(1, "out"), f"{0:020}.log"), len(c.log_bytes(1, "out")) - marker_bytes)
        c.restart(1)
        c.wait_leader("out")
        expect_eq(anomalies(c, "g", "in", "out", 1), ["out-0: 1 lost", "out-0: no marker for offset 0"], "without it")
        expect_eq([(row[0], row[5]) for row in hanging()], [("out", "0")], "what hangs")
        tool("abort", "--partition", "0", "--start-offset", "0")
        expect_eq(c.json("txn", "producers", "--open")["items"], [], "what is open afterwards")


@test
def a_transaction_that_cannot_end_holds_no_other_up():
    """Leaders ask about all ids on one connection, whose answers keep their order."""
    with Cluster(brokers=2, conf={"transaction.state.log.num.partitions": 1,
                                  "transaction.state.log.replication.factor": 1}) as c:
        writer(c, "first")
        at = c.wait_leader("__transaction_state")
        c.create("t", assignment=[[at], [3 - at]])
        ids = {name: call(c, "InitProducerId", 4, at, transactional_id=name, transaction_timeout_ms=60000,
                          producer_id=-1, producer_epoch=-1)["producer_id"] for name in ("stuck", "free")}
        with Line(c.brokers[at]["address"]) as line:
            def add(name, epoch, partition):
                line.send("AddPartitionsToTxn", 5, transactions=[{
                    "transactional_id": name, "producer_id": ids[name], "producer_epoch": epoch, "verify_only": False,
                    "topics": [{"name": "t", "partitions": [partition]}]}])

            def answer():
                topic = line.receive("AddPartitionsToTxn", 5)["results_by_transaction"][0]["topic_results"][0]
                return topic["results_by_partition"][0]["partition_error_code"]
            add("stuck", 0, 1)
            expect_eq(answer(), 0, "a partition of the other broker")
            c.kill(3 - at)
            call(c, "EndTxn", 5, at, transactional_id="stuck", producer_id=ids["stuck"], producer_epoch=0, committed=True)
            for _ in range(100):
                add("stuck", 1, 0)
            add("free", 0, 0)
            wait_for(lambda: call(c, "ListTransactions", 0, at, state_filters=["Ongoing"])["transaction_states"], 30,
                     "the transaction behind them to begin")
            expect_eq([answer() for _ in range(101)], [KafkaError.CONCURRENT_TRANSACTIONS] * 100 + [0], "the answers")


@test
def a_coordinator_that_cannot_prove_its_place_refuses_nobody_for_good():
    with Cluster(conf={"transaction.state.log.num.partitions": 1}) as c:
        def end():
            return call(c, "EndTxn", 3, at, transactional_id="unknown", producer_id=7, committed=True)["error_code"]
        writer(c, "first")
        at = c.wait_leader("__transaction_state")
        expect_eq(end(), KafkaError.INVALID_PRODUCER_ID_MAPPING, "with its followers")
        for other in set(c.brokers) - {at}:
            c.kill(other)
        c.wait_isr("__transaction_state", [at])
        expect_eq(end(), KafkaError.COORDINATOR_NOT_AVAILABLE, "without them")
        call(c, "InitProducerId", 1, at, transactional_id="first", transaction_timeout_ms=60000)
        said = call(c, "DescribeTransactions", 0, at, transactional_ids=["first"])["transaction_states"][0]
        expect_eq(said["producer_epoch"], 0, "the epoch, when the next one could not be written")


@test
def a_batch_behind_a_refused_one_gets_its_own_verification():
    """The refusal lets the connection go on, while its verification is still ending."""
    def ask(api, version, **fields):
        return wait_for(lambda: not (r := coordinator_line.ask(api, version, **fields))["error_code"] and r, 30, api)

    def send(epoch):
        batch = make_batch(1, 1, (got["producer_id"], epoch), 0)
        line.send("Produce", 12, transactional_id="w", acks=-1, timeout_ms=30000,
                  topic_data=[{"name": "t", "partition_data": [{"index": partition, "records": batch}]}])

    def receive():
        return line.receive("Produce", 12)["responses"][0]["partition_responses"][0]["error_code"]

    with Cluster(brokers=2) as c:
        found = wait_for(lambda: not (r := call(c, "FindCoordinator", 3, key="w", key_type=1))["error_code"] and r, 30, "a coordinator")
        other = 3 - found["node_id"]
        c.create("t", [[other]] * 8)    # some are on the connection's shard
        with Line(f"127.0.0.1:{found['port']}") as coordinator_line, Line(f"127.0.0.1:{c.brokers[other]['port']}") as line:
            for partition in range(8):
                for is_first in (True, False, False):
                    got = ask("InitProducerId", 1, transactional_id="w", transaction_timeout_ms=60000)
                    if is_first:    # a producer that the partition does not know would be held anyway
                        send(got["producer_epoch"])
                        expect_eq(receive(), 0, "the error of the first batch")
                line.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
                send(got["producer_epoch"] - 1)
                line.send("ApiVersions", 0)    # it overlaps no Produce, so the next one waits
                send(got["producer_epoch"])
                line.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
                expect_eq(receive(), KafkaError.INVALID_PRODUCER_EPOCH, "the error of the earlier epoch's batch")
                line.receive("ApiVersions", 0)
                expect_eq(receive(), 0, "the error of the current epoch's batch")
                state = coordinator_line.ask("DescribeTransactions", 0, transactional_ids=["w"])["transaction_states"][0]
                expect_eq([t["partitions"] for t in state["topics"]], [[partition]], "the partitions of the transaction")


@test
def a_late_marker_ends_nothing_of_a_successor():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1)
        writer(c, "w")
        p = writer(c, "w")
        p.begin_transaction()
        p.produce("t", "kept")
        p.flush(WAIT)
        who = c.json("txn", "producers", "t")["items"][0]
        said = call(c, "WriteTxnMarkers", 1, markers=[{
            "producer_id": who["producer_id"], "producer_epoch": who["producer_epoch"] - 1, "transaction_result": False,
            "topics": [{"name": "t", "partition_indexes": [0]}]}])["markers"][0]["topics"][0]["partitions"][0]
        expect_eq(said["error_code"], KafkaError.INVALID_PRODUCER_EPOCH, "the answer")
        p.commit_transaction(WAIT)
        wait_for(lambda: read_all(c, "t", 1) == {0: ["kept"]}, 20, "its record")


@test
def what_one_program_has_begun_the_next_one_finishes():
    """$BEFORE may name the `weir` of an earlier commit."""
    cluster = Cluster()
    cluster.program = os.environ.get("BEFORE", WEIR)
    with cluster as c:
        c.create("t", partitions=3)
        writers = {name: writer(c, name, transaction_timeout_ms=900000) for name in ("kept", "dropped")}
        for name, p in writers.items():
            p.begin_transaction()
            for n in range(3):
                p.produce("t", name, partition=n)
            p.flush(WAIT)
        c.program = WEIR
        for node in list(c.nodes):
            c.restart(node)
            c.wait_isr("t", list(c.brokers))
        writers["kept"].commit_transaction(WAIT)
        writers["dropped"].abort_transaction(WAIT)
        wait_for(lambda: read_all(c, "t", 3) == {n: ["kept"] for n in range(3)}, 30, "one of them, whole")


if __name__ == "__main__":
    main()
