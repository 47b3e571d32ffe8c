#!/usr/bin/env python3
"""shortened_logs.py - no group skips the records that take the offsets of lost ones."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import mirror
from lib.cluster import Cluster, expect_eq, main, test, wait_for
from lib.member import Member
from lib.mirror_groups import commit, read_commit, read_overrides, reset_share, wait_offset, write
from lib.records import consume, produce
from lib.share_consumer import SHARE_CONF, configure_group
from mirror_copy import find_epoch_end
from recover import lose_all
from share_leader import elect_unclean, settle_all


def write_past_broker_2(c):
    """Broker 2 has two of five records, which group "c" and share group "g" have read."""
    c.create("t", [[3, 2]], min_insync_replicas=1)
    configure_group(c, "g", share_auto_offset_reset="earliest")
    write(c, "t", 2)
    commit(c, "early", "t", 1)
    settle_all(c, 2)
    c.kill(2)
    c.wait_isr("t", [3])
    write(c, "t", 3)
    commit(c, "c", "t", 5, epoch=0, metadata="m")
    expect_eq(settle_all(c, 3), [2, 3, 4], "offsets before the cut")


def undelete(c, *flags):
    wait_for(lambda: c.weir("topics", "undelete", "t", *flags, "--dry-run", check=False).returncode == 0, 60,
             "the topic to be in the trash")
    c.weir("topics", "undelete", "t", *flags)


@test
def idle_groups_return_to_the_first_of_two_undeletes():
    with Cluster(3, SHARE_CONF) as c:
        write_past_broker_2(c)
        c.weir("topics", "delete", "t", "--yes", "--purge", check=False)    # broker 2 keeps its records
        c.restart(2)
        undelete(c, "--accept-loss")
        write(c, "t", 6)
        c.weir("topics", "delete", "t", "--yes")
        undelete(c)
        expect_eq(find_epoch_end(c, 0), (0, 2), "where a running consumer finds the truncation")
        expect_eq(read_commit(c, "c", "t"), (2, -1, "m"), "an offset beyond the cut")
        expect_eq(read_commit(c, "early", "t")[0], 1, "an offset before the cut")
        expect_eq(c.weir("groups", "export", "g").stdout.split()[-1].split(",")[3], "2",
                  "the start offset of the idle share group")
        expect_eq(settle_all(c, 6), list(range(2, 8)), "offsets of the share group")
        write(c, "t", 3)
        wait_for(lambda: c.weir("groups", "reset-offsets", "g", "--to", "10", "--yes", check=False).returncode == 0, 60, "a reset")
        expect_eq(settle_all(c, 1), [10], "offsets after a reset beyond the cuts")


@test
def stored_and_late_commits_return_to_an_unclean_election():
    with Cluster(3, SHARE_CONF) as c:
        write_past_broker_2(c)
        c.kill(3)
        c.restart(2)
        wait_for(lambda: elect_unclean(c) == 2, 60, "the unclean election")
        write(c, "t", 6)
        wait_offset(c, "c", "t", 2)
        commit(c, "early", "t", 4, epoch=0)
        expect_eq(read_commit(c, "early", "t")[0], 2, "a late commit of a lost record")
        commit(c, "c", "t", 5)
        expect_eq(read_commit(c, "c", "t")[0], 5, "a commit after the cut")


@test
def groups_return_to_a_cut_that_the_undeleted_replica_missed():
    with Cluster(3, SHARE_CONF) as c:
        write_past_broker_2(c)
        c.kill(3)
        c.restart(2)
        wait_for(lambda: elect_unclean(c) == 2, 60, "the unclean election")
        write(c, "t", 6)
        wait_offset(c, "c", "t", 2)
        commit(c, "late", "t", 8)
        c.weir("topics", "delete", "t", "--yes", "--purge", check=False)    # broker 3 keeps its records
        c.restart(3)
        undelete(c, "--accept-loss")
        wait_offset(c, "late", "t", 2)
        expect_eq(settle_all(c, 3), [2, 3, 4], "offsets of the share group")


@test
def a_reset_share_group_returns_to_a_rollback_without_a_trace_and_to_no_older_epoch():
    with Cluster(2, SHARE_CONF) as c:
        c.create("t", [[2]])
        write(c, "t", 2)
        c.weir("topics", "delete", "t", "--yes")
        undelete(c)    # a cut, in an epoch that ends before the offset of the reset
        c.restart(2)
        write(c, "t", 2)
        segment = os.path.join(c.log_dir(2, "t"), f"{0:020}.log")
        size = os.path.getsize(segment)
        write(c, "t", 3)
        reset_share(c, "g", "t", 7)
        c.kill(2)
        os.truncate(segment, size)
        c.restart(2)
        write(c, "t", 6)
        c.restart(2)
        expect_eq(settle_all(c, 1), list(range(4, 10)), "offsets of the share group")


@test
def a_share_group_returns_to_a_rollback_after_recoveries_of_the_quorum():
    with Cluster(2, SHARE_CONF) as c:
        c.create("t", [[2]])
        configure_group(c, "g", share_auto_offset_reset="earliest")
        write(c, "t", 4)
        segment = os.path.join(c.log_dir(2, "t"), f"{0:020}.log")
        size = os.path.getsize(segment)
        write(c, "t", 3)
        settle_all(c, 7)
        c.kill(2)
        os.truncate(segment, size)
        c.restart(2)
        write(c, "t", 6)
        for _ in range(2):
            epoch = c.partition("t")["leader_epoch"]
            c.weir(*lose_all(c), "--from-brokers", "--yes")
            c.restart(101)
            wait_for(lambda epoch=epoch: find_epoch_end(c, epoch + 1000)[1] == 10, 60, "the leader's new epoch")
        expect_eq(settle_all(c, 1), list(range(4, 10)), "offsets of the share group")


@test
def a_replica_that_returns_after_an_accepted_loss_undoes_no_trim():
    with Cluster(3, SHARE_CONF) as c:
        write_past_broker_2(c)
        c.weir("local", "restart", "3")    # the shutdown records its high watermark
        c.refresh()
        c.wait_leader("t")
        c.kill(3)
        c.restart(2)
        c.weir("topics", "delete", "t", "--yes")
        undelete(c, "--accept-loss")
        write(c, "t", 1)
        c.weir("topics", "trim", "t", "--before", "3", "--yes")
        c.restart(3)
        c.wait_isr("t", [2, 3])
        expect_eq((c.partition("t")["leader"], consume(c, "t")), (2, b""), "the leader and its records")
        wait_for(lambda: any(i["reason"] == "truncated" for i in c.json("trash", "list")["items"]), 60,
                 "the lost records to be in the trash")


@test
def groups_of_a_former_source_return_to_where_it_rejoined():
    with mirror.pair(source_conf=SHARE_CONF) as (old, new):
        old.create("t", rf=1)
        configure_group(old, "g", share_auto_offset_reset="earliest")
        write(old, "t", 2)
        mirror.create(new, old)
        mirror.wait_caught_up(new, old, "t")
        mirror.failover(new)
        write(old, "t", 3)
        settle_all(old, 5)
        commit(old, "c", "t", 5)
        write(new, "t", 6)
        new.weir("mirror", "reverse", mirror.NAME, "--yes", timeout=120)
        mirror.wait_caught_up(old, new, "t")
        expect_eq(read_commit(old, "c", "t")[0], 2, "the committed offset")
        expect_eq(settle_all(old, 6), list(range(2, 8)), "offsets of the share group")


@test
def a_topic_deleted_during_a_move_keeps_its_replication_factor():
    with Cluster(2) as c:
        c.create("t", [[1]])
        for _ in range(4):
            produce(c, "t", data=(b"x" * 100000 + b"\n") * 9)
        c.weir("replicas", "reassign", "--topics", "t", "--to", "2", "--throttle", "1kB/s", "--no-wait")
        c.weir("topics", "delete", "t", "--yes")
        undelete(c)
        expect_eq((c.partition("t")["replicas"], read_overrides(c, "t")), ([1], {}), "replicas and configs")


@test
def a_restore_waits_for_the_consumers_of_another_topic_with_its_name():
    with Cluster(1, mirror.CONF) as c:
        for n in 1, 2:
            c.create("t", rf=1)
            write(c, "t", n)
            c.weir("topics", "delete", "t", "--yes")
            wait_for(lambda n=n: len(c.json("trash", "list")["items"]) == n, 60, "the topic to be in the trash")
        first = c.json("trash", "list")["items"][0]["id"]
        reader, other = Member(c, "reader", ["t"]), Member(c, "other", ["u"])
        wait_for(lambda: reader.epoch > 0 and other.epoch > 0, 60, "the members")
        done = c.weir("trash", "restore", first, check=False)
        expect_eq((done.returncode, done.stderr.split(":")[-1].strip()), (6, "reader"), "the exit code and the groups")
        reader.leave()
        c.weir("trash", "restore", first)
        other.leave()


if __name__ == "__main__":
    main()
