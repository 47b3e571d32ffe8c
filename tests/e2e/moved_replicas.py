#!/usr/bin/env python3
"""moved_replicas.py - no reassignment or cancel deletes the only copy of acknowledged records."""
import os
import sys
from contextlib import contextmanager

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, read_all, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.wire import reassign, reassignments
from reassign import BAD_ASSIGNMENT, not_hosted, replicas
from restored_broker import CHECKPOINT_OFTEN, back_up, restore, stop, wait_checkpointed, write
from share_leader import elect_unclean
from shortened_logs import undelete
from trash import read_committed


def list_trash(c):
    return c.json("trash", "list")["items"]


def move(c, targets):
    expect_eq(reassign(c, "t", {0: targets}, broker=targets[0]), {}, "refusals")


def wait_moved(c):
    wait_for(lambda: not reassignments(c, broker=3), 60, "the end of the move")


def restore_truncated(c, broker):
    """Returns the keys and values of the only entry of the trash."""
    entry, = wait_for(lambda: list_trash(c), 30, "an entry of the trash")
    expect_eq((entry["reason"], entry["partition"], entry["brokers"]), ("truncated", 0, [broker]), "the entry")
    c.weir("trash", "restore", entry["id"], "--as", "saved")
    return [(m.key(), m.value()) for m in read_all(c, "saved")]


def write_past_broker_2(c, **configs):
    """Only broker 1 has the second record."""
    c.create("t", [[1, 2]], min_insync_replicas=1, **configs)
    p = producer(c)
    send_ok(p, "t", b"shared", key=b"a")
    c.kill(2)
    c.wait_isr("t", [1])
    send_ok(p, "t", b"only", key=b"b")
    return p


def elect_broker_2(c):
    c.restart(2)
    wait_for(lambda: elect_unclean(c) == 2, 30, "the unclean election")
    send_ok(producer(c), "t", b"other", key=b"c")


@test
def a_former_leader_that_was_moved_away_while_down_keeps_its_records_in_the_trash():
    with Cluster() as c:
        p = write_past_broker_2(c, cleanup_policy="compact")

        def has_holes():
            send_ok(p, "t", b"again", key=b"a")
            c.weir("topics", "compact", "t", check=False)    # broker 2 is down
            return b"shared" not in values(c, "t")
        wait_for(has_holes, 60, "a compaction")
        acknowledged = {m.key(): m.value() for m in read_all(c, "t")}
        c.kill(1)
        elect_broker_2(c)
        move(c, [2, 3])
        wait_moved(c)
        c.restart(1)
        not_hosted(c, 1, "t")
        c.kill(1)    # the entry survives a restart
        c.restart(1)
        expect_eq(dict(restore_truncated(c, 1)), acknowledged, "the restored records")


@test
def a_former_leader_that_was_moved_away_while_paused_keeps_its_records_in_the_trash():
    with Cluster() as c:
        write_past_broker_2(c)
        c.pause(1)
        elect_broker_2(c)
        move(c, [2, 3])
        wait_moved(c)
        c.resume(1)
        not_hosted(c, 1, "t")
        expect_eq(restore_truncated(c, 1), [(b"a", b"shared"), (b"b", b"only")], "the restored records")


@test
def an_undelete_does_not_make_a_former_leader_forget_the_unclean_election():
    with Cluster() as c:
        write_past_broker_2(c)
        c.kill(1)
        elect_broker_2(c)
        move(c, [2, 3])
        wait_moved(c)
        c.weir("topics", "delete", "t", "--yes")
        undelete(c)
        c.restart(1)
        not_hosted(c, 1, "t")
        expect_eq(restore_truncated(c, 1), [(b"a", b"shared"), (b"b", b"only")], "the restored records")


@test
def a_deleted_topic_whose_name_is_now_on_other_brokers_is_listed_as_a_stray():
    with Cluster(2) as c:
        c.create("t", [[1]])
        write(c, b"old")
        c.kill(1)
        c.weir("topics", "delete", "t", "--yes")
        c.create("t", [[2]])
        c.restart(1)
        entry, = wait_for(lambda: list_trash(c), 30, "an entry of the trash")
        expect_eq(entry["reason"], "stray", "the reason")
        c.weir("trash", "restore", entry["id"], "--as", "saved", "--accept-loss")
        expect_eq(values(c, "saved"), [b"old"], "the restored records")


@test
def an_unclean_election_during_a_move_does_not_choose_the_empty_replica():
    with Cluster() as c:
        write_past_broker_2(c)
        c.kill(1)
        c.restart(2)
        move(c, [3, 2])
        c.weir("configs", "set", "topics/t", "unclean.leader.election.enable=true")
        expect_eq(c.wait_leader("t", other_than=1, seconds=60), 2, "the leader")
        expect_eq(values(c, "t"), [b"shared"], "the records")


@test
def an_operators_unclean_election_chooses_the_longest_log():
    for flags in ((), ("-o", "json")):
        with Cluster() as c:
            c.create("t", [[1, 2, 3]], min_insync_replicas=1)
            for broker, isr in ((2, [1, 3]), (3, [1])):
                write(c, b"before %d" % broker)
                c.kill(broker)
                c.wait_isr("t", isr)
            c.kill(1)
            c.restart(2)
            c.restart(3)
            wait_for(lambda c=c: [b["state"] for b in c.json("brokers", "list")["items"]][1:] == ["up"] * 2, 30, "both candidates")
            c.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss", *flags)
            expect_eq(values(c, "t"), [b"before 2", b"before 3"], f"the records, with {flags}")


def list_losses(c, *flags):
    items = c.json("leaders", "elect", "t-0", "--unclean", *flags, check=False)["items"]
    return {i["candidate"]: i["lost_at_least"] for i in items}


@contextmanager
def replace_leader_with_tail():
    """The dead broker 1 has 20 records that its successor, broker 2, lacks."""
    patient = {"broker.session.timeout.ms": 600000, "broker.stall.max.ms": 600000}
    with Cluster(conf={"replica.stream.enable": "false"}, controller_conf=patient) as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=1)
        write(c, b"shared")
        unsafe = producer(c, acks=1, allow_auto_create_topics=False)    # it outlives a deletion of the topic
        send_ok(unsafe, "t", b"connected")
        wait_for(lambda: len(values(c, "t")) == 2, 30, "the commit")
        c.pause(2)
        c.pause(3)
        for _ in range(20):    # the first may be in the response to a waiting fetch
            send_ok(unsafe, "t", b"tail")
        c.kill(1)
        c.resume(2)
        c.resume(3)
        expect_eq(c.wait_leader("t", other_than=1), 2, "the successor")
        yield c


@contextmanager
def leave_uncommitted_tail():
    """Broker 1 has the longest log. Broker 3 has the records that are yielded, and the dead broker 2 one more."""
    with replace_leader_with_tail() as c:
        write(c, b"acknowledged", b"too")
        committed = values(c, "t")
        c.kill(3)
        c.wait_isr("t", [2])
        write(c, b"only on broker 2")
        c.kill(2)
        c.restart(1)
        c.restart(3)
        wait_for(lambda: len(list_losses(c)) == 2, 30, "both candidates")
        yield c, committed


@test
def the_uncommitted_tail_of_a_former_leader_does_not_win_an_unclean_election():
    with leave_uncommitted_tail() as (c, committed):
        expect_eq(list_losses(c), {1: 2, 3: None}, "the losses")
        expect_eq(list_losses(c, "--dir", c.dir), {1: 3, 3: 1}, "the losses, with the files of broker 2")
        said = c.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss").stderr
        expect("of broker 1 are from a replaced leader" in said, said)
        expect_eq(values(c, "t"), committed, "the records")


@test
def the_uncommitted_tail_of_a_former_leader_does_not_win_an_undelete():
    with leave_uncommitted_tail() as (c, committed):
        c.weir("topics", "delete", "t", "--yes")
        wait_for(lambda: [e["brokers"] for e in c.json("trash", "list", check=False)["items"]] == [[1, 3]], 30, "both entries")
        c.weir("topics", "undelete", "t", "--accept-loss", check=False)    # broker 2 is down
        expect_eq(values(c, "t"), committed, "the records")


@test
def the_uncommitted_tail_of_a_former_leader_does_not_pass_for_trimmed_records():
    with replace_leader_with_tail() as c:
        write(c, *[b"acknowledged"] * (22 - len(values(c, "t"))))
        committed = values(c, "t")
        write(c, b"kept")
        c.weir("topics", "trim", "t", "--before", "22", "--yes", check=False)    # broker 1 is down
        c.restart(1)
        c.wait_isr("t", [1, 2, 3])
        wait_for(lambda: [e["brokers"] for e in list_trash(c)] == [[1, 2, 3]], 30, "all entries")
        c.weir("trash", "restore", "t", "--as", "saved")
        expect_eq(values(c, "saved"), committed, "the records")
        c.kill(2)
        c.kill(3)
        c.wait_isr("t", [1])
        done = c.weir("trash", "restore", "t", "--as", "doubtful", check=False)
        expect(done.returncode == 6 and "only broker 1 has these records" in done.stderr, done.stderr)


@test
def trimmed_records_that_an_unclean_election_gave_up_are_not_mixed_with_later_ones():
    for first_trim, second_trim in (3, 6), (3, 3), (5, 3):
        with Cluster(2) as c:
            write_past_broker_2(c)
            write(c, *[b"only"] * 3)
            c.weir("topics", "trim", "t", "--before", str(first_trim), "--yes", check=False)
            c.kill(1)
            elect_broker_2(c)
            write(c, *[b"other"] * 5)
            c.restart(1)
            c.wait_isr("t", [1, 2])
            want = values(c, "t")[:second_trim]
            c.weir("topics", "trim", "t", "--before", str(second_trim), "--yes")
            entry, = (e["id"] for e in list_trash(c) if e["reason"] == "trimmed")
            done = c.weir("trash", "restore", entry, "--as", "saved")
            expect_eq(values(c, "saved"), want, f"the records after trims at {first_trim} and {second_trim}")
            expect("--at 1 --accept-loss" in done.stderr, done.stderr)
            done = c.weir("trash", "restore", entry, "--as", "lost", "--at", "1", "--accept-loss")
            expect("may have replaced the records from offset 1 on" in done.stderr, done.stderr)
            expect_eq(values(c, "lost"), [b"shared"] + [b"only"] * (first_trim - 1), "the records that were given up")


@test
def trimmed_transactions_keep_their_outcome_after_a_move():
    with Cluster() as c:
        c.create("t", [[1, 2]], min_insync_replicas=1)
        p = producer(c, transactional_id="x")
        p.init_transactions(30 * PATIENCE)
        for value, end in ((b"paid", p.commit_transaction), (b"junk", p.abort_transaction), (b"later", p.commit_transaction)):
            p.begin_transaction()
            send_ok(p, "t", value)
            end(30 * PATIENCE)
        c.weir("topics", "trim", "t", "--before", "1", "--yes")
        wait_for(lambda: [e["brokers"] for e in list_trash(c)] == [[1, 2]], 30, "both entries")
        move(c, [2, 3])
        wait_moved(c)
        expect_eq(c.json("trash", "restore", "t", "--as", "saved")["items"][0]["brokers"], [2], "the source")
        expect_eq(read_committed(c, "saved", b"paid"), [b"paid"], "the records")


@test
def committed_records_stay_readable_after_a_kill_while_too_few_replicas_are_in_sync():
    for is_unclean in (False, True):
        with Cluster(conf=CHECKPOINT_OFTEN) as c:
            c.create("t", [[1, 2, 3]], min_insync_replicas=2)
            write(c, b"a", b"b")
            wait_checkpointed(c, 2, 1, 2, 3)
            for broker, isr in ((2, [1, 3]), (3, [1])):
                c.kill(broker)
                c.wait_isr("t", isr)
            c.kill(1)
            c.restart(2 if is_unclean else 1)
            if is_unclean:
                wait_for(lambda c=c: elect_unclean(c) == 2, 30, "the unclean election")
            c.wait_isr("t", [2 if is_unclean else 1])
            expect_eq(values(c, "t"), [b"a", b"b"], f"the records (unclean: {is_unclean})")


@test
def a_leader_that_hides_records_is_reported():
    with Cluster(conf={"replica.high.watermark.checkpoint.interval.ms": 3600000, "offsets.topic.num.partitions": 1}) as c:
        c.create("t", [[1, 2]], min_insync_replicas=2)
        write(c, b"a", b"b")
        c.weir("groups", "reset-offsets", "g", "t", "--to", "0", "--yes")
        c.weir("leaders", "elect", "__consumer_offsets-0", "--to", "3")
        c.kill(2)
        c.wait_isr("t", [1])
        c.kill(1)
        c.restart(1)
        wait_for(lambda: "hide their newest records" in c.weir("cluster", "health", check=False).stdout, 30, "the finding")
        expect_eq(c.json("cluster", "health", check=False)["reads"], "unknown", "the verdict on reads")
        expect_eq([g["lag"] for g in c.json("groups", "lag", check=False)["items"]], [2], "the lag")
        c.weir("configs", "set", "topics/t", "min.insync.replicas=1")
        expect_eq(values(c, "t"), [b"a", b"b"], "the records")
        wait_for(lambda: "hide" not in c.weir("cluster", "health", check=False).stdout, 30, "the end of the finding")


def hand_leadership_to(c, broker, isr):
    c.wait_isr("t", isr)
    c.weir("leaders", "elect", "t-0", "--to", str(broker))


def restore_all(c):
    """Returns the reason and the values of each entry."""
    found = []
    for entry in list_trash(c):
        c.weir("trash", "restore", entry["id"], "--as", "saved" + entry["id"])
        found.append((entry["reason"], values(c, "saved" + entry["id"])))
    return sorted(found)


@test
def two_truncations_at_one_offset_are_two_entries_of_the_trash():
    with Cluster(2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1)
        write(c, b"shared")
        losses = [[b"first", b"first too"], [b"second"]]
        for lost in losses:
            c.kill(2)
            c.wait_isr("t", [1])
            write(c, *lost)
            c.kill(1)
            c.restart(2)
            wait_for(lambda: elect_unclean(c) == 2, 30, "the unclean election")
            c.restart(1)
            hand_leadership_to(c, 1, [1, 2])
        expect_eq(restore_all(c), [("truncated", lost) for lost in losses], "the trash")


@test
def lost_records_below_the_leaders_log_start_do_not_pass_for_trimmed_ones():
    with Cluster(2) as c:
        write_past_broker_2(c)
        c.kill(1)
        elect_broker_2(c)
        write(c, b"kept")
        c.weir("topics", "trim", "t", "--before", "2", "--yes", check=False)
        c.restart(1)
        c.wait_isr("t", [1, 2])
        expect_eq(restore_all(c), [("trimmed", [b"shared", b"other"]), ("truncated", [b"shared", b"only"])], "the trash")


@test
def a_truncation_below_the_log_start_leaves_trimmed_records_in_the_trash():
    with Cluster(2) as c:
        p = write_past_broker_2(c)
        send_ok(p, "t", b"last")
        c.weir("topics", "trim", "t", "--before", "2", "--yes", check=False)
        trimmed, = wait_for(lambda: c.json("trash", "list", check=False)["items"], 30, "the trim's entry")
        c.kill(1)
        elect_broker_2(c)
        c.restart(1)
        hand_leadership_to(c, 1, [1, 2])
        expect_eq(values(c, "t"), [b"shared", b"other"], "the records")
        c.weir("trash", "restore", trimmed["id"], "--as", "saved", "--accept-loss")
        expect_eq(values(c, "saved"), [b"shared", b"only"], "the trimmed records")


@test
def replicas_that_have_followed_since_an_unclean_election_leave_nothing_in_the_trash():
    with Cluster() as c:
        write_past_broker_2(c)
        c.kill(1)
        elect_broker_2(c)
        c.restart(1)
        c.wait_isr("t", [1, 2])
        c.weir("trash", "purge", "t", "--yes")
        c.kill(1)
        move(c, [3])
        wait_moved(c)
        c.restart(1)
        for broker in (1, 2):
            not_hosted(c, broker, "t")
        expect_eq(list_trash(c), [], "the trash")


@test
def a_move_waits_for_a_conflict_and_then_keeps_the_followers_records_in_the_trash():
    with Cluster(conf=CHECKPOINT_OFTEN) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1)
        write(c, b"old")
        back_up(c, 1)
        c.wait_isr("t", [1, 2])
        write(c, b"new")
        wait_checkpointed(c, 2, 1, 2)
        stop(c, 3, 2, 1)
        restore(c, 1, replace=True)
        c.restart(1)
        write(c, b"other")
        move(c, [1, 3])
        c.restart(2)
        wait_for(lambda: c.json("partitions", "resolve")["items"], 30, "the conflict")
        expect_eq(reassign(c, "t", {0: [1]})[0][0], BAD_ASSIGNMENT, "another move without the follower")
        c.restart(3)
        c.wait_isr("t", [1, 3])
        expect(reassignments(c) and b"new" in c.log_bytes(2, "t"), "the move waits, and the follower keeps its log")
        c.weir("partitions", "resolve", "--keep", "leader", "--yes")
        wait_moved(c)
        not_hosted(c, 2, "t")
        expect_eq(values(c, "t"), [b"old", b"other"], "the leader's records")
        expect_eq(restore_truncated(c, 2), [(None, b"old"), (None, b"new")], "the follower's records")


@test
def a_cancel_keeps_an_added_replica_that_led_last():
    with Cluster(brokers=4) as c:
        c.create("t", [[1]], min_insync_replicas=1)
        write(c, b"first")
        c.kill(3)
        move(c, [4, 3])
        c.wait_isr("t", [1, 4])
        c.kill(1)
        c.wait_leader("t", other_than=1)
        write(c, b"only")
        c.kill(4)
        c.restart(1)
        refusal = c.weir("replicas", "cancel", "t-0", check=False)
        expect(refusal.returncode != 0 and "unclean" in refusal.stdout + refusal.stderr, f"the cancel: {refusal}")
        c.restart(4)
        c.restart(3)
        wait_moved(c)
        expect_eq(replicas(c, "t"), {0: [4, 3]}, "the replicas")
        expect_eq(values(c, "t"), [b"first", b"only"], "the records")


if __name__ == "__main__":
    main()
