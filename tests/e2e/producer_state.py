#!/usr/bin/env python3
"""Transactions keep their outcome when a log loses their marker, and only a retry counts as a duplicate."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import mirror
from lib.clients import producer, send_ok
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call
from clocks import wait_finding
from mirror_copy import append, begin_transaction, make_batch, produce, read_committed, start_mirror, wait_range
from restored_broker import stop
from transactions import WAIT

OUT_OF_ORDER = 45
SHORT_TIMEOUT_MS = int(5000 * PATIENCE)
SMALL = {"transaction.state.log.num.partitions": 3, "offsets.topic.num.partitions": 1, "auto.create.topics.enable": "false"}
WARNING = "aborted a transaction whose marker is missing"


def begin(p, value, topic="t"):
    p.begin_transaction()
    send_ok(p, topic, value)


def begin_after_abort(c, name):
    """Its producer epoch alone does not tell the outcome of this transaction."""
    p = begin_transaction(c, name, b"aborted earlier")
    p.abort_transaction(WAIT)
    begin(p, name.encode())
    return p


def expect_committed(c, values, topic="t"):
    append(c, make_batch([b"end"]), topic)
    expect_eq(read_committed(c, b"end", topic), [*values, b"end"], f"the committed records of {topic}")


@test
def transactions_that_end_while_their_topic_is_deleted_keep_their_outcome():
    with Cluster(conf=SMALL) as c:
        c.create("t")
        c.create("other")
        first = begin_transaction(c, "first", b"first")
        commits, aborts, stays = (begin_after_abort(c, name) for name in ("commits", "aborts", "stays"))
        c.weir("topics", "delete", "t", "--yes")
        first.commit_transaction(WAIT)
        commits.commit_transaction(WAIT)
        aborts.abort_transaction(WAIT)
        wait_for(lambda: sum(t["transaction_state"].startswith("Complete") for b in c.brokers
                             for t in call(c, "ListTransactions", 0, b)["transaction_states"]) == 3, 60, "three ends")
        for broker in c.brokers:
            c.restart(broker)
        for p in first, commits, aborts:
            for end in p.commit_transaction, p.abort_transaction:
                begin(p, b"later", "other")
                end(WAIT)
        c.weir("topics", "undelete", "t")
        stays.commit_transaction(WAIT)
        expect_committed(c, [b"first", b"commits", b"stays"])
        expect(any(WARNING in c.log_text(b) for b in c.brokers), "the abort is not logged")


@test
def an_open_transaction_follows_its_topic_to_another_name():
    with Cluster(1, conf=SMALL) as c:
        c.create("t", rf=1)
        commits, aborts = begin_after_abort(c, "commits"), begin_transaction(c, "aborts", b"aborts")
        c.weir("topics", "delete", "t", "--yes")
        c.create("t", rf=1)
        c.weir("topics", "undelete", "t", "--as", "old")
        commits.commit_transaction(WAIT)
        aborts.abort_transaction(WAIT)
        expect_committed(c, [b"commits"], "old")


@test
def trimmed_records_get_their_markers_from_the_remaining_log():
    with Cluster(1, conf=SMALL) as c:
        c.create("t", rf=1)
        commits, aborts = begin_after_abort(c, "commits"), begin_after_abort(c, "aborts")
        stays = begin_transaction(c, "stays", b"stays")
        commits.commit_transaction(WAIT)
        aborts.abort_transaction(WAIT)
        wait_range(c, 0, 9)
        c.weir("topics", "trim", "t", "--before", "7", "--yes")
        c.weir("trash", "restore", "t", "--as", "back")
        stays.commit_transaction(WAIT)
        expect_committed(c, [b"commits", b"stays"], "back")


@test
def an_unclean_election_that_loses_markers_changes_no_outcome():
    with Cluster(conf={**SMALL, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
                       "transaction.state.log.num.partitions": 1}) as c:
        producer(c, transactional_id="any").init_transactions(WAIT)
        old, new = (b for b in c.brokers if b != c.wait_leader("__transaction_state"))
        c.create("t", [[old, new]], min_insync_replicas=1, unclean_leader_election_enable="true")
        commits, aborts = begin_after_abort(c, "commits"), begin_transaction(c, "aborts", b"aborts")
        c.weir("local", "kill", str(new))
        c.wait_isr("t", [old])
        commits.commit_transaction(WAIT)
        aborts.abort_transaction(WAIT)
        begin(aborts, b"lost")
        wait_range(c, 0, 7)
        c.weir("local", "kill", str(old))
        aborts.commit_transaction(WAIT)    # this marker waits for the new leader
        c.restart(new)
        c.wait_leader("t", other_than=old, seconds=60)
        expect_committed(c, [b"commits"])


@test
def a_transaction_that_its_coordinator_has_lost_is_aborted():
    with Cluster(conf={**SMALL, "transaction.state.log.replication.factor": 2, "transaction.state.log.min.isr": 1,
                       "transaction.state.log.num.partitions": 1}) as c:
        p = producer(c, transactional_id="x")
        p.init_transactions(WAIT)
        old = c.wait_leader("__transaction_state")
        new, = set(c.partition("__transaction_state")["isr"]) - {old}
        c.create("t", [[6 - old - new]])
        c.kill(new)
        c.wait_isr("__transaction_state", [old])
        begin(p, b"lost")
        c.kill(old)
        c.restart(new)
        wait_for(lambda: c.weir("leaders", "elect", "__transaction_state-0", "--unclean", "--allow-data-loss", check=False)
                 and c.partition("__transaction_state")["leader"] == new, 30, "the unclean election")
        begin_transaction(c, "x", b"next").commit_transaction(WAIT)
        expect_committed(c, [b"next"])


@test
def a_transaction_whose_state_topic_was_deleted_is_aborted():
    with Cluster(conf=SMALL) as c:
        c.create("t")
        lost = begin_transaction(c, "x", b"lost")
        c.weir("topics", "delete", "__transaction_state", "--force", "--yes")
        begin_transaction(c, "y", b"next").commit_transaction(WAIT)
        expect_committed(c, [b"next"])
        lost.purge()


def start_with_short_timeout():
    """Two brokers, of which one coordinates all transactions."""
    return Cluster(brokers=2, conf={**SMALL, "transaction.max.timeout.ms": SHORT_TIMEOUT_MS, "transaction.state.log.min.isr": 1,
                                    "transaction.state.log.replication.factor": 1, "transaction.state.log.num.partitions": 1})


def create_short_producer(c, name):
    return producer(c, transactional_id=name, transaction_timeout_ms=SHORT_TIMEOUT_MS, socket_timeout_ms=SHORT_TIMEOUT_MS,
                    message_timeout_ms=SHORT_TIMEOUT_MS)


@test
def health_names_a_blocked_partition_that_no_coordinator_reports():
    with start_with_short_timeout() as c:
        p = create_short_producer(c, "x")
        p.init_transactions(WAIT)
        coordinator = c.wait_leader("__transaction_state")
        c.create("t", [[3 - coordinator], [3 - coordinator]])
        p.begin_transaction()
        send_ok(p, "t", b"open", partition=1)
        c.kill(coordinator)
        wait_finding(c, "blocked partitions", "warning", "wait in 1 partition(s), t-1 for")
        c.restart(coordinator)
        wait_for(lambda: "blocked partitions" not in c.weir("cluster", "check", check=False).stdout, 60, "the warning to end")
        expect_eq(c.json("txn", "producers", "--open")["items"], [], "open transactions")


@test
def a_transaction_that_was_lost_without_a_trace_is_aborted_when_it_is_overdue():
    """Its leader is stopped while the coordinators' topic is replaced, so it sees no change."""
    with start_with_short_timeout() as c:
        lost, later = (create_short_producer(c, name) for name in "xy")
        lost.init_transactions(WAIT)
        leader = 3 - c.wait_leader("__transaction_state")
        c.create("t", [[leader]])
        begin(lost, b"lost")
        stop(c, leader)
        c.weir("topics", "delete", "__transaction_state", "--force", "--yes")
        later.init_transactions(WAIT)
        c.restart(leader)
        c.wait_leader("t")
        begin(later, b"next")
        later.commit_transaction(WAIT)
        expect_committed(c, [b"next"])
        expect(WARNING in c.log_text(leader), "the leader has not aborted it")


def get_producer_id(c):
    return wait_for(lambda: call(c, "InitProducerId", 1, transactional_id=None)["producer_id"] + 1, 60, "an id") - 1


@test
def an_undeleted_copy_aborts_and_forgets_the_producers_of_its_source():
    with mirror.pair() as (source, c):
        ids = [get_producer_id(source), get_producer_id(c)]
        expect(abs(ids[0] - ids[1]) > 100000 and min(ids) >= 2**40 and max(ids) < 2**53, f"producer ids: {ids}")
        source.create("t", rf=1)
        p = begin_transaction(source, "theirs", b"unfinished")
        said = call(source, "DescribeTransactions", 0, transactional_ids=["theirs"])
        start_mirror(source, c)
        wait_range(c, 0, 1)
        c.weir("mirror", "pause", "m")
        c.weir("topics", "delete", "t", "--yes")
        c.weir("topics", "undelete", "t")
        wait_range(c, 0, 2)
        ours = said["transaction_states"][0]["producer_id"]
        expect_eq(append(c, make_batch([b"ours"], ours, 0, 0)), 2, "the offset of a batch with the same id")
        expect_committed(c, [b"ours"])
        expect_eq(produce(c, make_batch([b"ours"], ours, 0, 0))["error_code"], OUT_OF_ORDER, "equal values, made later")
        p.abort_transaction(WAIT)


@test
def a_batch_of_another_producer_with_the_same_id_is_no_duplicate():
    with Cluster(1) as c:
        c.create("t", rf=1)
        c.create("rewritten", rf=1, message_timestamp_type="LogAppendTime", compression_type="zstd")
        batches = [make_batch([b"ours %d" % i] * 2, 7, 0, 2 * i) for i in range(20)]
        for topic in "t", "rewritten":
            for batch in batches:
                append(c, batch, topic)
        c.restart(1)
        for topic in "t", "rewritten":
            expect_eq([produce(c, b, topic)["error_code"] for b in batches], [46] * 15 + [0] * 5, "retries")
            for sequence in 0, 7, 20, 38:
                got = produce(c, make_batch([b"theirs!"] * 2, 7, 0, sequence), topic)
                expect_eq(got["error_code"], OUT_OF_ORDER, f"another batch at sequence {sequence} of {topic}")
            wait_range(c, 0, 40, topic)


@test
def a_topic_under_a_new_name_takes_no_new_batch_for_a_duplicate():
    with Cluster(1) as c:
        c.create("t", rf=1)
        ours = get_producer_id(c)
        first = make_batch([b"first"], ours, 0, 0)
        append(c, first)
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        c.weir("trash", "restore", "t", "--as", "back")
        expect_eq(append(c, first, "back"), 0, "the offset of a true retry")
        expect_eq(produce(c, make_batch([b"other"], ours, 0, 0), "back")["error_code"], OUT_OF_ORDER, "a new batch")


if __name__ == "__main__":
    main()
