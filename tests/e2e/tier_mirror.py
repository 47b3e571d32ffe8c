#!/usr/bin/python3
"""Mirrors whose source or copy is tiered."""
from lib import mirror
from lib.cluster import Cluster, expect_eq, main, test, wait_for
from lib.tier import EARLIEST, TINY, Tiered, get_offset, make_value, read_records, write_records

UNSAFE = 6  # exit code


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


if __name__ == "__main__":
    main()
