#!/usr/bin/env python3
"""compacted_losses.py - after an unclean election, all replicas of a compacted topic get the leader's table."""
import json
import os
import sys
from concurrent import futures
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import damaged_reads
from abort_checksums import flip
from lib.clients import producer, read_all, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, is_alive, main, test, wait_for
from moved_replicas import elect_broker_2, hand_leadership_to, restore_truncated
from restored_broker import CHECKPOINT_OFTEN, data_dir, stop
from share_leader import elect_unclean


def read_table(c):
    return {m.key(): m.value() for m in read_all(c, "t")}


@test
def values_that_compaction_removed_for_lost_ones_are_fetched_again():
    with Cluster(2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact")
        p = producer(c)
        send_ok(p, "t", b"shared", key=b"a")
        send_ok(p, "t", b"last", key=b"b")
        c.kill(2)
        c.wait_isr("t", [1])
        send_ok(p, "t", b"lost", key=b"a")
        c.weir("topics", "compact", "t", check=False)    # broker 2 is down
        expect_eq(values(c, "t"), [b"last", b"lost"], "the compacted log")
        c.kill(1)
        elect_broker_2(c)
        c.restart(1)
        hand_leadership_to(c, 1, [1, 2])
        expect_eq(read_table(c), {b"a": b"shared", b"b": b"last", b"c": b"other"}, "the table on the former leader")
        expect_eq(dict(restore_truncated(c, 1)), {b"a": b"lost", b"b": b"last"}, "the table in the trash")


@test
def a_half_copied_compacted_log_is_fetched_again_after_a_loss():
    """Broker 3 ends below the new leader, so it truncates nothing."""
    with Cluster() as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact")
        p = producer(c)
        for key in range(60):
            send_ok(p, "t", os.urandom(50000), key=b"%d" % key)
            if key == 0:
                send_ok(p, "t", b"old", key=b"a")
        table = read_table(c)
        c.kill(2)
        c.wait_isr("t", [1])
        send_ok(p, "t", b"lost", key=b"a")
        c.weir("topics", "compact", "t", check=False)
        plan = Path(c.dir, "plan.json")
        plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": [1, 2, 3]}]}))
        c.weir("replicas", "reassign", "--plan", str(plan), "--throttle", "100kB/s", "--no-wait")
        wait_for(lambda: os.path.isdir(f"{c.nodes[3]['dir']}/data/t-0") and len(c.log_bytes(3, "t")) > 100000, 30, "a part of the copy")
        c.kill(1)
        elect_broker_2(c)
        c.weir("configs", "set", "topics/t", "follower.replication.throttled.replicas=", "leader.replication.throttled.replicas=")
        c.restart(1)
        hand_leadership_to(c, 3, [1, 2, 3])
        expect(read_table(c) == {**table, b"c": b"other"}, f"missing keys: {set(table) - set(read_table(c))}")


@test
def a_copied_log_with_a_compacted_batch_is_fetched_again_after_a_loss():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=1, cleanup_policy="compact")
        c.kill(3)
        c.wait_isr("t", [1, 2])
        p = producer(c, linger_ms=300)
        p.produce("t", b"shared", b"a", 0)
        send_ok(p, "t", b"last", key=b"b")
        c.kill(2)
        c.wait_isr("t", [1])
        send_ok(p, "t", b"lost", key=b"a")
        c.weir("topics", "compact", "t", check=False)
        c.restart(3)
        c.wait_isr("t", [1, 3])
        c.kill(3)
        c.wait_isr("t", [1])
        c.kill(1)
        elect_broker_2(c)
        c.restart(3)
        hand_leadership_to(c, 3, [2, 3])
        expect_eq(read_table(c), {b"a": b"shared", b"b": b"last", b"c": b"other"}, "the table")


def drop_last_batch(c, broker):
    """As if the broker had been killed before it fetched that batch."""
    segment = max(path for path in Path(c.log_dir(broker, "t")).glob("*.log") if path.stat().st_size)
    data, last, end = segment.read_bytes(), 0, 0
    while end < len(data):
        last, end = end, end + 12 + int.from_bytes(data[end + 8:end + 12], "big")
    os.truncate(segment, last)


def damage_batch(c, broker, batch, position):
    damaged_reads.flip(c.log_dir(broker, "t"), batch, (position, 1))


def count_refetches(c, broker):
    return c.log_text(broker).count("compacted before a loss")


@test
def a_compacted_copy_that_ends_at_the_loss_is_fetched_again_once():
    """Broker 3 neither truncates nor lacks an offset, and no record follows the election."""
    for linger_ms in (0, 300):    # compaction removes a batch, or a record of one
        with Cluster(conf={"replica.high.watermark.checkpoint.interval.ms": 3600000}) as c:
            c.create("t", [[1, 2, 3]], min_insync_replicas=1, cleanup_policy="compact")
            c.kill(3)
            c.wait_isr("t", [1, 2])
            p = producer(c, linger_ms=linger_ms)
            p.produce("t", b"shared", b"a", 0)
            if not linger_ms:
                p.flush()
            send_ok(p, "t", b"last", key=b"b")
            c.weir("topics", "compact", "t", check=False)
            c.kill(2)
            c.wait_isr("t", [1])
            send_ok(p, "t", b"lost", key=b"a")
            c.weir("topics", "compact", "t", check=False)
            c.restart(3)
            c.wait_isr("t", [1, 3])
            c.kill(3)
            c.wait_isr("t", [1])
            drop_last_batch(c, 3)
            c.kill(1)
            c.restart(2)
            wait_for(lambda c=c: elect_unclean(c) == 2, 30, "the unclean election")
            c.restart(3)
            hand_leadership_to(c, 3, [2, 3])
            expect_eq(read_table(c), {b"a": b"shared", b"b": b"last"}, f"the table (linger {linger_ms})")
            c.weir("topics", "compact", "t", check=False)
            for broker in (3, 2, 3):
                stop(c, broker)
                c.wait_isr("t", [5 - broker])
                c.restart(broker)
                c.wait_isr("t", [2, 3])
            expect_eq([count_refetches(c, broker) for broker in (2, 3)], [0, 1], "the refetches of brokers 2 and 3")


@test
def a_log_that_was_never_compacted_and_ends_at_the_loss_is_kept():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=1, cleanup_policy="compact")
        p = producer(c)
        send_ok(p, "t", b"shared", key=b"a")
        for broker, isr in ((3, [1, 2]), (2, [1])):
            c.kill(broker)
            c.wait_isr("t", isr)
        send_ok(p, "t", b"lost", key=b"a")
        c.kill(1)
        elect_broker_2(c)
        c.restart(3)
        hand_leadership_to(c, 3, [2, 3])
        expect_eq(read_table(c), {b"a": b"shared", b"c": b"other"}, "the table")
        expect_eq(count_refetches(c, 3), 0, "the refetches of broker 3")


@test
def a_kill_does_not_make_a_new_copy_begin_again():
    with Cluster(2, CHECKPOINT_OFTEN) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact")
        p = producer(c)
        send_ok(p, "t", b"shared", key=b"a")
        c.weir("topics", "compact", "t")
        c.kill(2)
        c.wait_isr("t", [1])
        send_ok(p, "t", b"lost", key=b"a")
        c.weir("topics", "compact", "t", check=False)
        c.kill(1)
        c.restart(2)
        wait_for(lambda: elect_unclean(c) == 2, 30, "the unclean election")
        checkpoint = Path(data_dir(c, 1), ".weir_loss-epoch-checkpoint")
        for _ in range(3):
            c.restart(1)
            c.wait_isr("t", [1, 2])
            wait_for(lambda: checkpoint.exists() and "t 0 " in checkpoint.read_text(), 30, "the checkpoint")
            if c.partition("t")["leader"] == 1:
                c.weir("leaders", "elect", "t-0", "--to", "2")
            c.kill(1)
            c.wait_isr("t", [2])
        expect_eq(count_refetches(c, 1), 1, "the refetches of broker 1")


def elect_damaged_log(c, is_closed=False):
    """Broker 2 leads alone, with a flipped bit in a record that broker 1 has too.  Returns the table."""
    c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact")
    p = producer(c)
    send_ok(p, "t", b"first", key=b"a")
    c.weir("topics", "compact", "t")
    for key in range(8):
        send_ok(p, "t", os.urandom(20000), key=b"%d" % key)
    if is_closed:
        c.weir("topics", "compact", "t")
    table = read_table(c)
    stop(c, 2)
    c.wait_isr("t", [1])
    send_ok(p, "t", b"lost", key=b"z")
    c.kill(1)
    flip(max(Path(c.log_dir(2, "t")).glob("*.log"), key=lambda path: path.stat().st_size), 110000, 1)
    c.restart(2)
    wait_for(lambda: elect_unclean(c) == 2, 30, "the unclean election")
    return table


def expect_repair_from_broker_1(c, table):
    c.restart(1)
    c.wait_isr("t", [1, 2])
    for broker in (2, 1):
        c.weir("leaders", "elect", "t-0", "--to", str(broker))
        expect(read_table(c) == table, f"the table of broker {broker} differs")


@test
def followers_repair_the_elected_log_before_they_replace_their_own():
    """The damage is in a closed segment, or in the active one, which a killed follower has not flushed."""
    for is_closed in (True, False):
        with Cluster(2) as c:
            expect_repair_from_broker_1(c, elect_damaged_log(c, is_closed))


@test
def followers_keep_their_log_while_a_slow_repair_of_the_elected_one_begins():
    """The repair reads the segment again after closing it, and the follower fetches meanwhile."""
    slow = {"log.scrub.bytes.per.second": 8000, "log.cleaner.io.max.bytes.per.second": 128000}
    with Cluster(2, {**slow, "replica.fetch.backoff.ms": 20}) as c:
        expect_repair_from_broker_1(c, elect_damaged_log(c))


@test
def followers_keep_their_log_while_an_io_error_prevents_the_repair():
    with Cluster(2) as c:
        table = elect_damaged_log(c, is_closed=True)
        obstacles = [path.with_suffix(".log.cleaned") for path in Path(c.log_dir(2, "t")).glob("*.log")]
        for obstacle in obstacles:
            obstacle.mkdir()
        c.restart(1)
        wait_for(lambda: "an I/O error prevents" in c.weir("cluster", "health", check=False).stdout, 30, "the cause")
        expect("the followers keep their logs" in c.log_text(2), "the leader does not log why its follower waits")
        expect_eq((c.partition("t")["isr"], count_refetches(c, 1)), ([2], 0), "the ISR, and the refetches of broker 1")
        for obstacle in obstacles:
            obstacle.rmdir()
        c.restart(2)    # or else the next attempt is ten minutes away
        expect_repair_from_broker_1(c, table)


@test
def writes_to_the_elected_log_do_not_exempt_its_segment_from_the_check():
    """The segment is then not on the device, and below the minimum ISR it is not committed either."""
    for min_isr in (1, 2):
        with Cluster(2) as c:
            table = elect_damaged_log(c)
            c.weir("configs", "set", "topics/t", f"min.insync.replicas={min_isr}")
            send_ok(producer(c, acks=1), "t", b"other", key=b"c")
            expect_repair_from_broker_1(c, {**table, b"c": b"other"})


@test
def buffered_appends_to_the_elected_log_are_no_damage():
    """With flush.ack=fsync, the last of several small appends are only in the journal."""
    with Cluster(2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact", flush_ack="fsync")
        p = producer(c)
        send_ok(p, "t", b"first", key=b"a")
        c.weir("topics", "compact", "t")
        stop(c, 2)
        c.wait_isr("t", [1])
        send_ok(p, "t", b"lost", key=b"z")
        c.kill(1)
        elect_broker_2(c)
        p = producer(c)

        def has_rejoined():
            for _ in range(50):
                send_ok(p, "t", b"small", key=b"d")
            return len(c.partition("t")["isr"]) == 2
        with futures.ThreadPoolExecutor(1) as pool:
            rejoined = pool.submit(wait_for, has_rejoined, 60, "broker 1 to rejoin the ISR")
            c.restart(1)
            rejoined.result()
        expect_eq((count_refetches(c, 1), "corrupt" in c.log_text(2)), (1, False), "the refetches, and a report of damage")


@test
def a_follower_that_compacted_for_lost_records_repairs_nothing():
    """Its gap would bring the deleted key back.  Health names the way out."""
    with Cluster(2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact")
        p = producer(c)
        send_ok(p, "t", b"old", key=b"a")
        send_ok(p, "t", None, key=b"a")
        for _ in range(8):    # a start checks the log's last batches itself
            send_ok(p, "t", os.urandom(5000), key=b"b")
        send_ok(p, "t", b"last", key=b"b")
        stop(c, 2)
        c.wait_isr("t", [1])
        send_ok(p, "t", b"lost", key=b"a")
        c.weir("topics", "compact", "t", check=False)
        stop(c, 1)
        damage_batch(c, 2, 1, 25)
        c.restart(2)
        wait_for(lambda: elect_unclean(c) == 2, 30, "the unclean election")
        c.restart(1)
        wait_for(lambda: "elect another replica" in c.weir("cluster", "health", check=False).stdout, 30, "the advice")
        expect_eq((c.partition("t")["isr"], count_refetches(c, 1)), ([2], 0), "the ISR, and the refetches of broker 1")
        stop(c, 2)
        wait_for(lambda: elect_unclean(c) == 1, 30, "the second election")
        c.restart(2)
        hand_leadership_to(c, 2, [1, 2])
        expect_eq(read_table(c), {b"a": b"lost", b"b": b"last"}, "the table")


@test
def a_damaged_base_offset_from_the_leader_is_no_gap():
    with Cluster(2, {"log.scrub.bytes.per.second": 0}) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact")
        stop(c, 2)
        c.wait_isr("t", [1])
        p = producer(c)
        for key in b"abc":
            send_ok(p, "t", b"value", key=bytes([key]))
        damage_batch(c, 1, 1, 1)
        c.restart(2)
        wait_for(lambda: "does not continue the log" in c.log_text(2), 30, "the refusal")
        damage_batch(c, 1, 1, 1)    # undoes it
        hand_leadership_to(c, 2, [1, 2])
        expect_eq(len(read_table(c)), 3, "the number of keys")


@test
def a_damaged_base_offset_at_the_end_of_a_response_is_no_gap():
    """No later batch of the response contradicts it, so the leader must check."""
    with Cluster(2, {"log.scrub.bytes.per.second": 0}) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact", segment_bytes=1 << 20)
        stop(c, 2)
        c.wait_isr("t", [1])
        p = producer(c)
        for key in b"abcdef":    # three to a segment
            send_ok(p, "t", os.urandom(300000), key=bytes([key]))
        stop(c, 1)
        damage_batch(c, 1, 2, 7)    # the first segment's last batch now has the offset of the next
        c.restart(1)
        c.restart(2)
        wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 30, "the only log directory of broker 1 to fail")
        damage_batch(c, 1, 2, 7)    # undoes it
        c.restart(1)
        wait_for(lambda: c.partition("t")["leader"] == 1 or elect_unclean(c) == 1, 30, "broker 1 to lead")
        hand_leadership_to(c, 2, [1, 2])
        expect_eq(len(read_table(c)), 6, "the number of keys")


if __name__ == "__main__":
    main()
