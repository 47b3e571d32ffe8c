#!/usr/bin/python3
"""mirror_losses.py - a mirror reports what the source has lost, and loses nothing itself because of the source."""
from lib import mirror
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.mirror_groups import commit, let_rounds_pass, read_expiry, read_overrides, wait_note, wait_offset, write
from lib.old_source import OldSource


def trim(c, topic):
    c.weir("topics", "trim", topic, "--before", "latest", "--yes")


@test
def every_gap_is_reported_also_with_follow_deletions():
    with mirror.pair() as (source, copy):
        topics = ("empty", "filled", "trimmed")
        for topic in topics:
            source.create(topic, rf=1)
        write(source, "filled", 5)
        write(source, "trimmed", 5)
        trim(source, "trimmed")
        mirror.create(copy, source, "--follow-deletions")
        mirror.wait_caught_up(copy, source, *topics)
        copy.kill(1)
        for topic in topics:
            write(source, topic, 10)
            trim(source, topic)
            write(source, topic, 1)
        copy.restart(1)
        for topic in topics:
            mirror.wait_partition_state(copy, topic, "gap")
        copy.weir("mirror", "resume", mirror.NAME, "--yes")
        mirror.wait_caught_up(copy, source, *topics)


@test
def a_source_that_comes_back_empty_deletes_nothing():
    with mirror.pair() as (source, copy), OldSource(source.bootstrap) as address, \
         Cluster(1, mirror.CONF, {"cluster.id": source.weir("cluster", "id").stdout.strip()}) as empty:
        source.create("t", rf=1)
        write(source, "t", 10)
        commit(source, "g", "t", 4)
        mirror.create(copy, address, "--follow-deletions")
        mirror.wait_caught_up(copy, source, "t")
        wait_offset(copy, "g", "t", 4)
        empty.create("new", rf=1)
        write(empty, "new", 2)
        address.broker = (address.broker[0], int(empty.bootstrap.rsplit(":", 1)[1]))
        source.kill(1)
        let_rounds_pass(copy, empty, "new")
        wait_note(copy, "the source has lost it")
        expect_eq((mirror.read_offsets(copy, "t"), read_expiry(copy, "g")), ([10], None), "the end, and the offset's expiry")


@test
def fsync_follows_and_the_delete_delay_does_not():
    with mirror.pair(source_conf={"log.segment.delete.delay.ms": 0}) as (source, copy):
        source.create("safe", rf=1, flush_ack="fsync", file_delete_delay_ms=1000)
        for topic in "later", "own":
            source.create(topic, rf=1)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "safe", "later", "own")
        expect_eq(read_overrides(copy, "safe").get("flush.ack"), "fsync", "flush.ack of a new copy")
        copy.weir("configs", "set", "topics/own", "flush.ack=fsync")
        source.weir("configs", "set", "topics/later", "flush.ack=fsync")
        wait_for(lambda: "flush.ack" in read_overrides(copy, "later"), 60, "flush.ack to follow")
        mirror.run(copy, "verify", mirror.NAME)
        mirror.promote(copy)
        for topic in "safe", "later", "own":
            configs = read_overrides(copy, topic)
            expect_eq((configs["flush.ack"], configs.get("file.delete.delay.ms")), ("fsync", None), f"the configs of {topic}")

        write(source, "safe", 1)
        mirror.run(copy, "reverse", mirror.NAME, "--dry-run", says=["go to its trash", "for only 1000 ms"])
        write(source, "own", 1)
        said = mirror.run(copy, "reverse", mirror.NAME, "--dry-run", says="deleted permanently")
        expect("go to its trash" not in said, said)


@test
def old_api_versions_and_unusable_configs_do_not_stop_the_copy():
    with mirror.pair() as (source, copy), OldSource(source.bootstrap) as old:
        old.versions.update(Metadata=7, Fetch=10, ListOffsets=4, DescribeConfigs=2, ListGroups=2)
        old.change_configs = lambda response: response.replace(b"\x0277", b"\x02-1").replace(b"\x06delete", b"\x06shreds")
        source.create("t", rf=1, delete_retention_ms=77)
        write(source, "t", 10)
        commit(source, "g", "t", 4)
        expect_eq(mirror.create(copy, old)["groups"], ["g"], "the groups")
        mirror.wait_caught_up(copy, source, "t")
        configs = read_overrides(copy, "t")
        expect_eq((configs["delete.retention.ms"], configs["cleanup.policy"]), (str(2**63 - 1), ""), "the configs")
        mirror.run(copy, "verify", mirror.NAME)
        mirror.run(copy, "promote", mirror.NAME, says="no cleanup.policy for topic t")


main()
