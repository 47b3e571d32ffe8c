#!/usr/bin/env python3
"""Mirrors whose source or copy is tiered."""
import os
import shutil
from pathlib import Path

from lib import mirror
from lib.clients import producer, send_ok
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.tier import EARLIEST, LATEST, TINY, Tiered, get_offset, make_value, read_records, write_records
from tier_control import wait_finding
from tier_replicas import elect_uncleanly, wait_files_from

DENIED, UNSAFE = 5, 6  # exit codes
ACLS = {"authorizer.class.name": "weir", "allow.everyone.if.no.acl.found": "true"}


def expect_offsets(c, offsets):
    wrong = set(read_records(c, "t")) ^ {(n, make_value(n)) for n in offsets}
    expect_eq(sorted(offset for offset, _ in wrong), [], "offsets with a missing or wrong record")


def start_tiered_copy(copy, source, *flags):
    mirror.create(copy, source, *flags)
    mirror.wait_topic_state(copy, "t", "active")
    copy.weir("configs", "set", "topics/t", *(f"{k.replace('_', '.')}={v}" for k, v in TINY.items()))


@test
def a_cluster_without_a_store_copies_remote_records():
    with Tiered(1) as source, Cluster(1, mirror.CONF) as copy:
        source.create_tiered("t", local_retention_ms=1)
        write_records(source, "t", range(100))
        source.restart(1)  # a second epoch
        write_records(source, "t", range(100, 200))
        source.wait_only_remote("t", 200)
        source.weir("topics", "trim", "t", "--before", "10", "--yes")
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        mirror.promote(copy)
        expect_offsets(copy, range(10, 200))


@test
def an_ignored_default_of_compaction_reaches_no_copy_and_no_new_partition():
    with Tiered(1) as source, Cluster(1, mirror.CONF) as copy:
        source.create_tiered("t")
        write_records(source, "t", range(50))
        source.wait_uploaded("t", 50)
        source.weir("configs", "set", "brokers/", "log.cleanup.policy=compact")
        source.weir("configs", "set", "topics/t", "local.retention.bytes=2")
        done = source.weir("configs", "set", "topics/t", "cleanup.policy=compact,delete", "--yes", check=False)
        expect("cannot be tiered" in done.stderr, done)
        source.weir("topics", "alter", "t", "--partitions", "2")
        write_records(source, "t", [0], partition=1)
        source.wait_uploaded("t", 1, partition=1)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        mirror.promote(copy)
        write_records(copy, "t", [50])    # a compacted topic would refuse a record without a key
        expect_offsets(copy, range(51))


@test
def a_tiered_copy_keeps_its_records_across_a_gap_and_follows_deletions():
    with Cluster(1, mirror.CONF) as source, Tiered(2) as copy:
        source.create("t", rf=1)
        start_tiered_copy(copy, source, "--follow-deletions=false")
        write_records(source, "t", range(100))
        copy.wait_uploaded("t", 100)
        mirror.run(copy, "pause", "m")
        mirror.wait_partition_state(copy, "t", "idle")
        write_records(source, "t", range(100, 150))
        write_records(source, "t", range(150, 200))
        source.weir("topics", "trim", "t", "--before", "150", "--yes")
        mirror.run(copy, "resume", "m", "--yes")
        mirror.wait_partition_state(copy, "t", "gap")
        mirror.run(copy, "resume", "m", "--yes")
        mirror.wait_caught_up(copy, source, "t")
        write_records(source, "t", range(200, 250))
        copy.wait_only_remote("t", 200)
        mirror.wait_caught_up(copy, source, "t")
        expect_offsets(copy, [*range(100), *range(150, 250)])
        mirror.run(copy, "alter", "m", "--follow-deletions")
        wait_for(lambda: get_offset(copy, "t", EARLIEST) == 150, 60, "the copy to follow the source's start")
        mirror.promote(copy)
        write_records(copy, "t", range(250, 300))
        copy.wait_uploaded("t", 300)
        expect_offsets(copy, range(150, 300))


@test
def a_reversal_truncates_the_remote_log_only_with_consent():
    with Tiered(1) as source, Tiered(1) as copy:
        source.create_tiered("t", local_retention_ms=1)
        start_tiered_copy(copy, source)
        write_records(source, "t", range(100))
        mirror.wait_caught_up(copy, source, "t")
        mirror.failover(copy)
        write_records(source, "t", [-1] * 50)
        write_records(copy, "t", range(100, 200))
        source.wait_only_remote("t", 150)
        copy.wait_only_remote("t", 150)
        mirror.run(copy, "reverse", "m", "--yes", code=UNSAFE, says="offsets 100 to 149 from the object store")
        mirror.run(copy, "reverse", "m", "--yes", "--accept-loss")
        source.wait_uploaded("t", 200)
        expect_offsets(source, range(200))


@test
def a_switch_warns_of_a_missing_object_and_the_topic_can_be_copied_anew():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as copy:
        source.create("t", rf=1)
        start_tiered_copy(copy, source)
        for end in (50, 100):
            write_records(source, "t", range(end - 50, end))
            copy.wait_uploaded("t", end)
        copy.wait_only_remote("t")
        os.unlink(copy.list_objects(".log")[0])
        call(copy, "Fetch", 4, replica_id=-1, max_wait_ms=2000, min_bytes=1,
             topics=[{"topic": "t", "partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1}]}])
        wait_finding(copy, "damaged or missing")
        for command in ("promote", "failover", "reverse"):
            done = copy.weir("mirror", command, "m", "--dry-run")
            expect("damaged or missing" in done.stderr, done)
        mirror.run(copy, "pause", "m")
        copy.weir("topics", "delete", "t", "--yes")
        mirror.run(copy, "alter", "m", "--topics", ".*")
        mirror.run(copy, "resume", "m")
        mirror.wait_topic_state(copy, "t", "active")
        mirror.wait_caught_up(copy, source, "t")
        expect_offsets(copy, range(100))


def get_segment(c):
    return max(Path(c.log_dir(1, "t")).glob("*.log"))


def lose_tail(c, size):
    c.kill(1)
    os.truncate(get_segment(c), size)
    c.restart(1)
    elect_uncleanly(c, "t", 1)


def begin_transaction(c):
    """It has offset 50 of 100."""
    write_records(c, "t", range(50))
    p = producer(c, transactional_id="x", transaction_timeout_ms=600000)
    p.init_transactions(30)
    p.begin_transaction()
    send_ok(p, "t", make_value(50), partition=0)
    write_records(c, "t", range(51, 100))
    return p


@test
def a_reversal_replaces_the_outcome_of_an_uploaded_transaction():
    with Tiered(1) as source, Cluster(1, mirror.CONF) as copy:
        source.create_tiered("t", local_retention_ms=1)
        p = begin_transaction(source)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        mirror.failover(copy)    # aborts it
        p.commit_transaction(60)
        source.wait_only_remote("t", 101)
        write_records(copy, "t", range(101, 150))
        mirror.run(copy, "reverse", "m", "--yes", "--accept-loss")
        source.wait_uploaded("t", 150)
        expect_offsets(source, set(range(150)) - {50, 100})


@test
def a_cut_names_each_loss_and_each_comparison_that_it_could_not_make():
    with Tiered(1) as source, Cluster(1, {**mirror.CONF, **ACLS}) as copy:
        source.create_tiered("t", partitions=2)
        p = begin_transaction(source)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        mirror.failover(copy)    # aborts it
        p.commit_transaction(60)
        write_records(source, "t", [0], partition=1)
        source.wait_uploaded("t", 101)
        source.wait_uploaded("t", 1, partition=1)
        copy.weir("topics", "trim", "t-0", "--before", "70", "--yes")
        warnings = ("t-0: the truncation", "t-1: the truncation", "offsets 50 to 69 are removed", "offset 50 are not compared")
        mirror.run(copy, "reverse", "m", "--yes", code=UNSAFE, says=warnings)
        copy.weir("acls", "allow", "ANONYMOUS", "describe,describe-configs,alter,alter-configs,delete,write", "topics/t")
        wait_for(lambda: copy.weir("mirror", "reverse", "m", "--dry-run", check=False).returncode == DENIED, 30, "the denial")
        mirror.run(copy, "reverse", "m", "--yes", "--accept-loss", code=DENIED, says="right to READ")
        copy.weir("acls", "allow", "ANONYMOUS", "read", "topics/t")
        wait_for(lambda: copy.weir("mirror", "reverse", "m", "--dry-run", check=False).returncode == 0, 30, "the right")
        text = mirror.run(copy, "reverse", "m", "--yes", "--accept-loss")
        expect_eq([text.count(warning) for warning in warnings], [1] * len(warnings), f"times that each is printed in {text}")


@test
def a_resume_replaces_the_outcome_of_an_uploaded_transaction():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as copy:
        source.create("t", rf=1, flush_messages=1)
        start_tiered_copy(copy, source)
        p = begin_transaction(source)
        source.kill(1)
        directory, backup = f"{source.nodes[1]['dir']}/data", f"{source.dir}/backup"
        shutil.copytree(directory, backup)
        source.restart(1)
        p.commit_transaction(60)
        write_records(source, "t", [-1] * 50)
        copy.wait_only_remote("t", 51)
        source.kill(1)
        shutil.rmtree(directory)
        os.rename(backup, directory)
        source.restart(1)    # soon aborts it, with markers among the next records
        write_records(source, "t", range(100, 200))
        mirror.wait_partition_state(copy, "t", "diverged")
        mirror.run(copy, "resume", "m", "--yes", "--accept-loss")
        values = [make_value(n) for n in range(200) if n != 50]
        wait_for(lambda: [value for _, value in read_records(source, "t")] == values, 60, "the abort")
        copy.wait_uploaded("t", get_offset(source, "t", LATEST))
        expect(read_records(copy, "t") == read_records(source, "t"), "the copy differs from its source")


def diverge_in_the_store(source, copy):
    """The source loses offsets 100 to 199 and writes others.  Only the stopped copy has those below 50."""
    source.create("t", rf=1, flush_messages=1)
    start_tiered_copy(copy, source, "--follow-deletions=false")
    write_records(source, "t", range(100))
    size = get_segment(source).stat().st_size
    for end in (150, 200):    # one fetch goes into one segment
        write_records(source, "t", [-1] * 50)
        copy.wait_uploaded("t", end)
    wait_files_from(copy, [1], "t", 120)
    copy.kill(1)
    lose_tail(source, size)
    write_records(source, "t", range(100, 250))
    source.weir("topics", "trim", "t", "--before", "50", "--yes")


def expect_exact_repair(source, copy):
    reason = mirror.wait_partition_state(copy, "t", "diverged")["reason"]
    expect("from offset 100 on" in reason and "trash" not in reason, reason)
    plan = copy.weir("mirror", "resume", "m", "--yes", "--accept-loss").stdout
    expect("trash" not in plan, plan)
    mirror.wait_caught_up(copy, source, "t")
    expect_offsets(copy, range(250))


@test
def a_divergence_in_the_store_is_found_exactly():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as copy:
        diverge_in_the_store(source, copy)
        copy.restart(1)
        expect_exact_repair(source, copy)


@test
def a_copy_without_local_records_is_compared():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as copy:
        diverge_in_the_store(source, copy)
        shutil.rmtree(copy.log_dir(1, "t"))
        with copy.store_outage():
            copy.restart(1)
            elect_uncleanly(copy, "t", 1)
            wait_for(lambda: "cannot be read" in str(mirror.describe_topic(copy, "t")), 30, "the copy to wait for its store")
        expect_exact_repair(source, copy)


@test
def a_tiered_copy_of_a_compacted_source_misses_no_tombstone():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as copy:
        source.create("t", rf=1)
        start_tiered_copy(copy, source)
        p = producer(source)
        send_ok(p, "t", b"old", key=b"gone")
        copy.wait_uploaded("t", 1)
        source.weir("configs", "set", "topics/t", "cleanup.policy=compact", "delete.retention.ms=3000", "--yes")
        wait_for(lambda: "compact" in copy.weir("configs", "get", "topics/t", "cleanup.policy").stdout, 30, "the policy")
        copy.weir("configs", "set", "topics/t", "local.retention.bytes=2")
        mirror.run(copy, "pause", "m")
        mirror.wait_partition_state(copy, "t", "idle")
        send_ok(p, "t", None, key=b"gone")

        def is_tombstone_gone():
            send_ok(p, "t", b"new", key=b"kept")
            source.weir("topics", "compact", "t")
            return len(read_records(source, "t")) == 1
        wait_for(is_tombstone_gone, 60, "compaction")
        mirror.run(copy, "resume", "m")
        mirror.wait_partition_state(copy, "t", "stale")
        mirror.run(copy, "resume", "m", "--yes", "--accept-loss")
        mirror.wait_caught_up(copy, source, "t")
        expect_eq(read_records(copy, "t"), read_records(source, "t"), "the copy")
        mirror.run(copy, "verify", "m")


@test
def the_restore_of_a_tiered_copy_ignores_compaction_too():
    with Cluster(1, mirror.CONF) as source, Tiered(1) as copy:
        source.create("t", rf=1)
        start_tiered_copy(copy, source)
        source.weir("configs", "set", "topics/t", "cleanup.policy=compact", "--yes")
        wait_for(lambda: "compact" in copy.weir("configs", "get", "topics/t", "cleanup.policy").stdout, 30, "the policy")
        p = producer(source)
        for n in range(4):
            send_ok(p, "t", b"%d" % n, key=b"same")
            copy.wait_uploaded("t", n + 1)
        copy.weir("tier", "restore", "t", "--as", "back", "--backlog", "1")
        expect_eq(read_records(copy, "back"), [(n, b"%d" % n) for n in range(4)], "the restored records")
        expect("compact" not in copy.weir("configs", "get", "topics/back", "cleanup.policy").stdout, "the restored topic is compacted")


if __name__ == "__main__":
    main()
