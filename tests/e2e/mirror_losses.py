#!/usr/bin/env python3
"""mirror_losses.py - a mirror reports what the source has lost, and loses nothing itself because of the source."""
import contextlib
import json
import shutil
from pathlib import Path

from lib import mirror
from lib.clients import producer, send_ok
from lib.cluster import Cluster, Skipped, expect, expect_eq, main, test, wait_for
from lib.mirror_groups import commit, let_rounds_pass, read_expiry, read_overrides, wait_note, wait_offset, write
from lib.old_source import OldSource
from restored_broker import stop
from share_leader import elect_unclean
from trash import read_committed


def trim(c, topic):
    c.weir("topics", "trim", topic, "--before", "latest", "--yes")


def require_space(c):
    disk = shutil.disk_usage(c.dir)
    if disk.free < 0.16 * disk.total:
        raise Skipped("the disk is about 85% full, so retention does not wait")


@test
def retention_fills_the_trash_once_a_copy_has_lost_its_source():
    """The source's retention never runs here, as if it had been raised during a pause."""
    topics = ("detached", "failed-over")
    with mirror.pair(source_conf={"log.retention.check.interval.ms": 3600000},
                     copy_conf={"log.retention.check.interval.ms": 100}) as (source, copy):
        require_space(copy)
        for topic in topics:
            source.create(topic, rf=1, retention_ms=1)
            write(source, topic, 5)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, *topics)
        batches = {topic: mirror.read_batches(copy, topic) for topic in topics}
        expect_eq([t["day_bytes"] for t in copy.json("storage", "usage")["items"]], [0, 0], "the bytes that retention will free")
        source.weir("topics", "delete", "detached", "--yes")
        mirror.wait_topic_state(copy, "detached", "detached")
        copy.weir("mirror", "pause", mirror.NAME, "failed-over")
        mirror.run(copy, "failover", mirror.NAME, "failed-over", "--yes", says=["copying is paused for 1 of 1"])
        for topic in topics:
            wait_for(lambda t=topic: mirror.read_offsets(copy, t, -2) == [5], 60, f"retention of {topic}")
            copy.weir("trash", "restore", topic, "--as", f"{topic}-back")
            expect_eq(mirror.read_batches(copy, f"{topic}-back"), batches[topic], f"the restored batches of {topic}")


@test
def retention_of_a_copy_keeps_all_that_the_source_has():
    """The source's retention never runs here, as if it had been raised during a pause."""
    with mirror.pair(copy_brokers=2, source_conf={"log.retention.check.interval.ms": 3600000},
                     copy_conf={"log.retention.check.interval.ms": 100}) as (source, copy):
        def let_retention_run():
            for broker in copy.brokers:
                write(copy, f"own{broker}", 1)
                wait_for(lambda t=f"own{broker}": mirror.read_offsets(copy, t, -2) == mirror.read_offsets(copy, t), 60, "retention")

        def read_starts():
            starts = []
            for broker in copy.brokers:
                copy.wait_isr("t", [1, 2])
                copy.weir("leaders", "elect", "t-0", "--to", str(broker))
                starts += wait_for(lambda: mirror.read_offsets(copy, "t", -2), 30, "the log start")
            return starts

        require_space(copy)
        for broker in copy.brokers:
            copy.create(f"own{broker}", [[broker]], min_insync_replicas=1, retention_ms=1)
        source.create("t", rf=1, retention_ms=1)
        write(source, "t", 5)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        let_retention_run()
        copy.weir("mirror", "pause", mirror.NAME)
        let_retention_run()
        expect_eq(read_starts(), [0, 0], "the log starts of the copy's replicas")
        trim(source, "t")
        copy.weir("mirror", "resume", mirror.NAME)
        wait_for(lambda: mirror.read_offsets(copy, "t", -2) == [5], 60, "retention to follow the source")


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
        mirror.run(copy, "failover", mirror.NAME, "--dry-run", says=[f"warning: {topic}-0 is stopped" for topic in topics])
        copy.weir("mirror", "resume", mirror.NAME, "--yes")
        mirror.wait_caught_up(copy, source, *topics)


@test
def a_switch_warns_of_the_configs_of_an_unfinished_restore():
    with mirror.pair() as (source, copy):
        source.create("t", rf=1, max_message_bytes=0)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")
        mirror.run(copy, "failover", mirror.NAME, "--yes", says=["t has max.message.bytes=0"])


def transact(p, value, end):
    p.begin_transaction()
    send_ok(p, "t", value)
    end(30)


@test
def trimmed_records_take_no_marker_from_the_records_that_replaced_them():
    conf = {"transaction.state.log.replication.factor": 3, "transaction.state.log.min.isr": 1}
    with mirror.pair(source_brokers=3, source_conf=conf) as (source, copy):
        source.create("t", [[1, 2]], min_insync_replicas=1)
        send_ok(producer(source), "t", b"shared")
        p = producer(source, transactional_id="x")
        p.init_transactions(30)
        mirror.create(copy, source, "--follow-deletions", topics="t")
        source.kill(2)
        source.wait_isr("t", [1])
        transact(p, b"aborted", p.abort_transaction)
        wait_for(lambda: mirror.read_offsets(copy, "t") == [3], 60, "the copy of the marker")
        source.weir("topics", "trim", "t", "--before", "2", "--yes", check=False)
        wait_for(lambda: mirror.read_offsets(copy, "t", -2) == [2], 60, "the trim of the copy")
        source.kill(1)
        source.restart(2)
        wait_for(lambda: elect_unclean(source) == 2, 30, "the unclean election")
        source.restart(1)
        transact(p, b"committed", p.commit_transaction)
        send_ok(producer(source), "t", b"last")
        source.wait_isr("t", [1, 2])
        mirror.wait_partition_state(copy, "t", "diverged")
        copy.weir("mirror", "resume", mirror.NAME, "--yes")
        mirror.wait_caught_up(copy, source, "t")
        for c in (source, copy):
            entry, = (e["id"] for e in c.json("trash", "list")["items"] if e["reason"] != "truncated")
            done = c.weir("trash", "restore", entry, "--as", "saved", check=False)
            expect(done.returncode == 6 and "may have replaced" in done.stderr, f"without the flag: {done.stderr}")
            done = c.weir("trash", "restore", entry, "--as", "saved", "--accept-loss")
            expect("without a marker from offset 1" in done.stderr, done.stderr)
            send_ok(producer(c), "saved", b"last")
            expect_eq(read_committed(c, "saved", b"last"), [b"shared", b"last"], "the committed records")


@test
def trimmed_records_take_no_marker_from_a_log_that_was_trimmed_at_the_same_offset():
    """The remaining log has no batch left that would show its other history."""
    def trim_and_commit(seconds):
        c.weir("topics", "trim", "t", "--before", "2", "--yes")
        first = Path(c.log_dir(1, "t"), f"{0:020}.log")
        wait_for(lambda: not first.exists(), 60, "the removal of the first segment")
        p.commit_transaction(seconds)

    conf = {"transaction.state.log.replication.factor": 3, "transaction.state.log.min.isr": 1,
            "log.retention.check.interval.ms": 100}
    with Cluster(3, conf) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1)
        send_ok(producer(c), "t", b"shared")
        p = producer(c, transactional_id="x")
        p.init_transactions(30)
        c.kill(2)
        c.wait_isr("t", [1])
        transact(p, b"aborted", p.abort_transaction)
        wait_for(lambda: mirror.read_offsets(c, "t") == [3], 60, "the marker")
        c.weir("topics", "trim", "t", "--before", "2", "--yes", check=False)
        c.kill(1)
        c.restart(2)
        wait_for(lambda: elect_unclean(c) == 2, 30, "the unclean election")
        c.restart(1)
        c.wait_isr("t", [1, 2])
        transact(p, b"committed", trim_and_commit)
        wait_for(lambda: mirror.read_offsets(c, "t") == [3], 60, "the second marker")
        entry, = (e["id"] for e in c.json("trash", "list")["items"] if e["reason"] != "truncated")
        done = c.weir("trash", "restore", entry, "--as", "saved", "--at", "1", "--accept-loss")
        expect("without a marker from offset 1" in done.stderr, done.stderr)
        send_ok(producer(c), "saved", b"last")
        expect_eq(read_committed(c, "saved", b"last"), [b"shared", b"last"], "the committed records")


def read_epochs(copy, node=1):
    return "".join(path.read_text() for path in Path(copy.dir).glob(f"broker-{node}/*/t-0/leader-epoch-checkpoint"))


def end_and_restart(copy, end_process, node=1):
    end_process(copy, node)
    copy.restart(node)
    wait_for(lambda: mirror.read_offsets(copy, "t", -2) == [10], 60, "the start of the copy")


def reassign(copy, node, **more):
    plan = Path(copy.dir, "plan.json")
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [node], **more}]}))
    copy.weir("replicas", "reassign", "--plan", str(plan), "--wait", "30s")


@contextlib.contextmanager
def replace_records_below_an_empty_copy(copy_brokers=1, has_copied=True):
    """The block gets the paused copy, whose only replica is on broker 1."""
    def start_mirror():
        mirror.create(copy, source, "--follow-deletions", "-r", "1")
        mirror.wait_caught_up(copy, source, "t")
        reassign(copy, 1)

    with mirror.pair(source_brokers=2, copy_brokers=copy_brokers) as (source, copy):
        source.create("t", [[1, 2]], min_insync_replicas=1)
        write(source, "t", 5)
        source.kill(2)
        source.wait_isr("t", [1])
        write(source, "t", 5)
        if has_copied:
            start_mirror()
        source.weir("topics", "trim", "t", "--before", "latest", "--yes", check=False)
        if not has_copied:
            start_mirror()
        wait_for(lambda: mirror.read_offsets(copy, "t", -2) == [10], 60, "the trim of the copy")
        copy.weir("mirror", "pause", mirror.NAME)
        wait_for(lambda: read_epochs(copy).endswith(" 10\n"), 30, "the write of the epochs")
        yield copy
        source.kill(1)
        source.restart(2)
        wait_for(lambda: elect_unclean(source) == 2, 30, "the unclean election")
        for _ in range(2):
            write(source, "t", 5)
        copy.weir("mirror", "resume", mirror.NAME, check=False)
        mirror.wait_partition_state(copy, "t", "diverged")
        copy.weir("mirror", "resume", mirror.NAME, "--yes")
        mirror.wait_caught_up(copy, source, "t")
        mirror.expect_same_batches(copy, source, "t")


@test
def a_copy_that_was_trimmed_to_its_end_notices_replaced_records():
    with replace_records_below_an_empty_copy() as copy:
        expect_eq(mirror.read_offsets(copy, "t"), [10], "the end of the copy")


@test
def an_empty_copy_notices_replaced_records_after_restarts():
    with replace_records_below_an_empty_copy() as copy:
        for end_process in (Cluster.kill, stop, Cluster.kill):
            end_and_restart(copy, end_process)


@test
def an_empty_copy_notices_replaced_records_if_its_epoch_file_predates_the_trim():
    def stop_and_roll_back_epochs(copy, node):
        stop(copy, node)
        epochs = Path(copy.log_dir(node, "t"), "leader-epoch-checkpoint")
        epochs.write_text(epochs.read_text().replace(" 10\n", " 0\n"))
        epochs.with_suffix(".crc").unlink()

    with replace_records_below_an_empty_copy() as copy:
        end_and_restart(copy, stop_and_roll_back_epochs)
        end_and_restart(copy, stop)


@test
def an_empty_copy_notices_replaced_records_that_it_never_had():
    with replace_records_below_an_empty_copy(copy_brokers=2, has_copied=False) as copy:
        reassign(copy, 2)
        end_and_restart(copy, stop, node=2)


@test
def an_empty_copy_notices_replaced_records_on_another_broker():
    with replace_records_below_an_empty_copy(copy_brokers=2) as copy:
        end_and_restart(copy, stop)
        reassign(copy, 2)
        end_and_restart(copy, stop, node=2)


@test
def an_empty_copy_notices_replaced_records_in_another_log_directory():
    def stop_and_add_directory(copy, node):
        stop(copy, node)
        with Path(copy.dir, f"broker-{node}", "broker.properties").open("a") as conf:
            conf.write(f"log.dirs={copy.dir}/broker-{node}/data,{copy.dir}/broker-{node}/more\n")

    with replace_records_below_an_empty_copy() as copy:
        end_and_restart(copy, stop_and_add_directory)
        reassign(copy, 1, log_dirs=[f"{copy.dir}/broker-1/more"])
        end_and_restart(copy, stop)


@test
def a_reversal_sends_no_group_below_the_log_start():
    """Its consumers would be out of range, and skip to the end."""
    with mirror.pair() as (source, copy):
        source.create("t", rf=1)
        write(source, "t", 10)
        source.weir("topics", "trim", "t", "--before", "latest", "--yes")
        mirror.create(copy, source, groups="none")
        mirror.wait_caught_up(copy, source, "t")
        mirror.run(copy, "failover", mirror.NAME, "--yes")
        write(source, "t", 5)
        write(copy, "t", 8)
        for group, offset in (("ahead", 15), ("level", 10), ("behind", 4)):
            commit(source, group, "t", offset)
        for cluster in (copy, source):
            mirror.run(cluster, "reverse", mirror.NAME, "--yes")
            mirror.wait_caught_up(*((source, copy) if cluster is copy else (copy, source)), "t")
            for group, offset in (("ahead", 10), ("level", 10), ("behind", 4)):
                wait_offset(source, group, "t", offset)


@test
def a_resumed_copy_sends_no_group_below_the_log_start():
    with mirror.pair(source_brokers=2) as (source, copy):
        source.create("t", [[1, 2]], min_insync_replicas=1)
        write(source, "t", 5)
        source.weir("topics", "trim", "t", "--before", "latest", "--yes")
        mirror.create(copy, source, groups="none")
        source.kill(2)
        source.wait_isr("t", [1])
        write(source, "t", 5)
        mirror.wait_caught_up(copy, source, "t")
        commit(copy, "g", "t", 10)
        source.kill(1)
        source.restart(2)
        wait_for(lambda: elect_unclean(source) == 2, 30, "the unclean election")
        write(source, "t", 8)
        mirror.wait_partition_state(copy, "t", "diverged")
        copy.weir("mirror", "resume", mirror.NAME, "--yes")
        mirror.wait_caught_up(copy, source, "t")
        wait_offset(copy, "g", "t", 5)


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
