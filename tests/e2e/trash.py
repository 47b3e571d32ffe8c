#!/usr/bin/env python3
"""trash.py - what is deleted, trimmed, expired early or truncated can be restored, until its time is over or the disk runs short."""
import base64
import glob
import os
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from backup import commit, committed, read
from confluent_kafka import Consumer, TopicPartition
from disks import with_small_disk
from lib.clients import producer, read_all, send_ok, values
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from logdirs import two_dirs
from rights import ON, administer

USAGE, PARTLY, DENIED, UNSAFE, MISSING = 2, 4, 5, 6, 7
MIB = 1 << 20
OFTEN = {"log.retention.check.interval.ms": 200}


def write(c, topic, n, partition=0, size=0, **record):
    """The values, all acknowledged."""
    p, errors = producer(c), []
    written = [b"%d-%d" % (partition, i) + b"." * size for i in range(n)]
    for value in written:
        p.produce(topic, value=value, partition=partition, on_delivery=lambda e, _: errors.append(e), **record)
        if size:
            p.flush(30 * PATIENCE)    # a batch each, so that segments roll
    p.flush(30 * PATIENCE)
    expect_eq(errors, [None] * n, "deliveries")
    return written


def items(c, *topic):
    return c.json("trash", "list", *topic, check=False)["items"]


def reasons(c):
    return [(i["topic"], i["reason"]) for i in items(c)]


def entries(c, broker, pattern="*-delete"):
    return glob.glob(f"{c.nodes[broker]['dir']}/*/{pattern}")


def records(c, topic, partition=0):
    return [(m.offset(), m.value()) for m in read_all(c, topic, partition)]


def start_of(c, topic):
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "none"})
    try:
        return consumer.get_watermark_offsets(TopicPartition(topic, 0), timeout=20 * PATIENCE)[0]
    finally:
        consumer.close()


def delete(c, topic, *flags):
    c.weir("topics", "delete", topic, "--yes", *flags)


def refused(c, code, words, *args):
    done = c.weir(*args, check=False)
    expect(done.returncode == code and words in done.stderr, f"{args}: exit {done.returncode}: {done.stderr}")


def restart_all(c):
    c.weir("local", "down")
    c.weir("local", "up")
    c.refresh()


def read_committed(c, topic, last):
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "none", "isolation.level": "read_committed",
                         "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, -2)])
    got = []

    def has_last():
        m = consumer.poll(0.2)
        if m and not m.error():
            got.append(m.value())
        return last in got
    try:
        wait_for(has_last, 30, f"{last} in {topic}")
    finally:
        consumer.close()
    return got


@test
def a_deleted_topic_comes_back_after_restarts_with_its_id_and_configs():
    with Cluster(conf={"num.network.threads": 3}) as c:
        two_dirs(c)
        c.create("t", partitions=4, retention_ms=123456789)
        written = [write(c, "t", 20 * p, p) for p in range(4)]    # the first stays empty
        c.weir("topics", "trim", "t-3", "--before", "7", "--yes", "--purge")
        epoch = c.partition("t", 1)["leader_epoch"]
        delete(c, "t")
        [item] = items(c)
        expect_eq((item["reason"], item["partitions"], item["records"], item["brokers"]),
                  ("deleted", 4, 113, [1, 2, 3]), "the item")
        expect("the trash has" in c.weir("storage", "usage").stderr, "storage usage does not tell of it")
        c.kill(2)
        restart_all(c)
        expect_eq({r["result"] for r in c.json("topics", "undelete", "t", "--dry-run")["items"]},
                  {"would be restored"}, "a dry run")
        c.weir("topics", "undelete", "t")
        expect_eq([values(c, "t", p) for p in range(4)], [*written[:3], written[3][7:]], "records")
        expect("123456789" in c.weir("configs", "get", "topics/t", "--raw-units").stdout, "its configs are gone")
        expect(c.partition("t", 1)["leader_epoch"] > epoch, "the leader epoch went back")
        expect_eq(send_ok(producer(c), "t", b"more", 1), 20, "the next offset")
        expect_eq(items(c), [], "the trash afterwards")
        restart_all(c)
        expect_eq(values(c, "t", 1), [*written[1], b"more"], "records after a restart")
        delete(c, "t")
        expect_eq([i["topic_id"] for i in items(c)], [item["topic_id"]], "the topic id")


@test
def many_partitions_are_restored_in_several_requests():
    with Cluster(1) as c:
        c.create("t", partitions=120, rf=1)
        written = {p: write(c, "t", 2, p) for p in (0, 49, 50, 119)}
        delete(c, "t")
        c.weir("topics", "undelete", "t")
        expect_eq({p: values(c, "t", p) for p in written}, written, "records")
        expect_eq(items(c), [], "the trash")


@test
def only_replicas_with_all_records_lead_and_the_others_fetch():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]])
        written = write(c, "t", 50, size=10)
        delete(c, "t")
        expect_eq(reasons(c), [("t", "deleted")], "the trash")
        shutil.rmtree(entries(c, 1)[0])
        os.truncate(glob.glob(entries(c, 2)[0] + "/*.log")[0], 1000)
        c.kill(3)
        refused(c, UNSAFE, "--accept-loss", "topics", "undelete", "t")
        refused(c, UNSAFE, "--accept-loss", "topics", "undelete", "t")    # the attempt has not made it whole
        c.restart(3)
        expect_eq(c.json("topics", "undelete", "t")["items"][0]["brokers"], [3], "who had it")
        expect_eq(values(c, "t"), written, "records")
        c.wait_isr("t", [1, 2, 3])
        expect_eq({c.log_bytes(n, "t") for n in (1, 2)}, {c.log_bytes(3, "t")}, "the other replicas")


@test
def a_name_that_was_taken_again_is_no_obstacle():
    with Cluster(1) as c:
        c.create("t", [[1]])
        send_ok(producer(c), "t", b"first")
        delete(c, "t")
        c.create("t", [[1]])
        send_ok(producer(c), "t", b"second")
        refused(c, 1, "--as", "topics", "undelete", "t")
        refused(c, 1, "invalid", "topics", "undelete", "t", "--as", "no/name")
        c.weir("topics", "undelete", "t", "--as", "old")
        expect_eq((values(c, "old"), values(c, "t")), ([b"first"], [b"second"]), "records")
        delete(c, "t")
        c.create("t", [[1]])    # as a client does that asks for it
        delete(c, "t")
        refused(c, USAGE, "by its ID", "trash", "restore", "t")
        c.weir("topics", "undelete", "t")
        expect_eq(values(c, "t"), [b"second"], "records")
        refused(c, MISSING, "not in the trash", "topics", "undelete", "never")


@test
def transactions_and_compaction_survive():
    with Cluster(1) as c:
        c.create("t", [[1]], cleanup_policy="compact,delete")
        p = producer(c, transactional_id="x")
        p.init_transactions(30 * PATIENCE)

        def transact(key, value, end):
            p.begin_transaction()
            send_ok(p, "t", value, key=key)
            end(30 * PATIENCE)
        transact(b"a", b"old", p.commit_transaction)
        transact(b"a", b"new", p.commit_transaction)
        c.weir("topics", "compact", "t")
        transact(b"b", b"aborted", p.abort_transaction)
        transact(b"c", b"last", p.commit_transaction)
        want = read_committed(c, "t", b"last")
        expect_eq(want, [b"new", b"last"], "before")
        delete(c, "t")
        c.weir("topics", "undelete", "t")
        expect_eq(read_committed(c, "t", b"last"), want, "undeleted")
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        c.weir("trash", "restore", "t", "--as", "copy")
        restart_all(c)
        expect_eq(read_committed(c, "copy", b"last"), want, "trimmed and restored")


@test
def compaction_keeps_the_markers_of_trimmed_transactions():
    """The second trim would otherwise give the first one's records the next marker of their producer."""
    for restarts in (False, True):
        with Cluster(1, {"log.retention.check.interval.ms": 100}) as c:
            c.create("t", [[1]], cleanup_policy="compact,delete", delete_retention_ms=0, segment_ms=1)
            p, plain = producer(c, transactional_id="x"), producer(c)
            p.init_transactions(30 * PATIENCE)
            p.begin_transaction()
            send_ok(p, "t", b"aborted", key=b"a")
            c.weir("topics", "trim", "t", "--before", "latest", "--yes")
            p.abort_transaction(30 * PATIENCE)
            wait_for(lambda c=c: not Path(c.log_dir(1, "t"), f"{0:020}.log").exists(), 30, "the removal of the trimmed segment")
            if restarts:
                restart_all(c)
            for _ in range(3):
                send_ok(plain, "t", b"filler", key=b"f")
                c.weir("topics", "compact", "t")
            p.begin_transaction()
            send_ok(p, "t", b"last", key=b"b")
            p.commit_transaction(30 * PATIENCE)
            read_committed(c, "t", b"last")
            c.weir("topics", "trim", "t", "--before", "latest", "--yes")
            c.weir("trash", "restore", "t", "--as", "copy")
            expect_eq(read_committed(c, "copy", b"last"), [b"filler", b"last"], f"the committed records (restart: {restarts})")


@test
def an_open_transaction_is_named_and_an_operator_can_abort_it():
    with Cluster(1) as c:
        c.create("t", [[1]])
        send_ok(producer(c), "t", b"before")
        p = producer(c, transactional_id="x")
        p.init_transactions(30 * PATIENCE)
        p.begin_transaction()
        send_ok(p, "t", b"open")
        send_ok(producer(c), "t", b"behind")
        delete(c, "t")

        said = c.weir("topics", "undelete", "t", "--as", "undeleted").stderr
        expect("undeleted-0 has a transaction without a marker from offset 1" in said, said)
        subprocess.run(["kafka-transactions.sh", "--bootstrap-server", c.bootstrap, "abort", "--topic", "undeleted",
                        "--partition", "0", "--start-offset", "1"], executable=WEIR, check=True, timeout=60 * PATIENCE)
        expect_eq(read_committed(c, "undeleted", b"behind"), [b"before", b"behind"], "undeleted")
        c.weir("topics", "trim", "undeleted", "--before", "3", "--yes")    # without the marker
        c.weir("trash", "restore", "undeleted", "--as", "trimmed")
        expect_eq(read_committed(c, "trimmed", b"behind"), [b"before", b"behind"], "trimmed")


@test
def trimmed_records_come_back_at_their_offsets_from_any_replica():
    with Cluster(conf=OFTEN) as c:
        c.create("t", [[1, 2, 3], [1, 2, 3]], segment_bytes=MIB)
        written = write(c, "t", 30, size=100000)
        c.weir("topics", "trim", "t", "--before", "3", "--yes", "--purge")
        expect_eq(items(c), [], "after --purge")
        for before in ("5", "25"):
            c.weir("topics", "trim", "t", "--before", before, "--yes")
        wait_for(lambda: len(glob.glob(c.log_dir(2, "t") + "/*.log")) == 1, 30, "the segments to go")
        expect_eq([(i["reason"], i["records"], i["brokers"]) for i in items(c, "t")], [("trimmed", 22, [1, 2, 3])], "items")
        expect(items(c)[0]["bytes"] < 3 * 24 * 100000, "a segment that two entries share is counted twice")
        c.kill(1)
        c.wait_leader("t", other_than=1)
        refused(c, USAGE, "--as", "trash", "restore", "t")
        c.weir("trash", "restore", "t", "--as", "back")
        expect_eq(records(c, "back"), list(enumerate(written))[3:25], "restored")
        expect_eq(values(c, "t"), written[25:], "the topic itself")
        expect_eq(c.weir("trash", "purge", "t", "--yes", check=False).returncode, PARTLY, "a purge with a broker down")
        expect_eq(entries(c, 2) + entries(c, 3), [], "entries")


def trim_and_list_segments(c, topic, policy):
    """Trims nine records in three segments.  Returns the records, and each broker's files in the trash."""
    before = {broker: set(entries(c, broker)) for broker in c.brokers}
    c.create(topic, [list(c.brokers)], internal_segment_bytes=2000, cleanup_policy=policy)
    p, written = producer(c, linger_ms=0), [b"%d" % i * 500 for i in range(9)]
    for value in written:
        send_ok(p, topic, value, key=value[:1])
    c.weir("topics", "trim", topic, "--before", "latest", "--yes")
    wait_for(lambda: [i["brokers"] for i in items(c, topic)] == [list(c.brokers)], 30, "the entries")
    return list(enumerate(written)), {broker: sorted(Path(*set(entries(c, broker)) - old).glob("*.log"))
                                      for broker, old in before.items()}


def damage(path, change):
    """Replaces the file, which the log may share."""
    content = path.read_bytes()
    path.unlink()
    if change:
        path.write_bytes(change(content))


def keep_first_batch(content):
    return content[:12 + int.from_bytes(content[8:12], "big")]


def flip_last_byte(content):
    return content[:-1] + bytes([content[-1] ^ 1])


@test
def a_damaged_entry_gives_way_to_that_of_another_broker():
    with Cluster(conf=OFTEN) as c:
        for topic, policy in ("plain", "delete"), ("table", "compact,delete"):
            written, segments = trim_and_list_segments(c, topic, policy)
            damage(segments[1][1], None)
            damage(segments[2][0], flip_last_byte)
            said = c.weir("trash", "restore", topic, "--as", f"{topic}-back").stderr
            expect("damaged in the trash of broker 1" in said, f"the warning: {said}")
            expect_eq(records(c, f"{topic}-back"), written, "the records")
            c.wait_isr(f"{topic}-back", [1, 2, 3])
            wait_for(lambda back=f"{topic}-back": len({c.log_bytes(b, back) for b in c.brokers}) == 1, 30, "equal replicas")
        expect_eq([path for b in c.brokers for path in entries(c, b, "__restore-*")], [], "leftovers")


@test
def records_that_a_compacted_entry_has_lost_do_not_pass_for_holes():
    with Cluster(1, conf=OFTEN) as c:
        for n, (place, change) in enumerate((place, change) for place in range(3)
                                            for change in (None, keep_first_batch, flip_last_byte)):
            written, segments = trim_and_list_segments(c, f"t{n}", "compact,delete")
            damage(segments[1][place], change)
            for _ in range(2):    # the second attempt finds the copy of the first
                refused(c, UNSAFE, "is damaged in the trash", "trash", "restore", f"t{n}", "--as", f"back{n}")
            c.weir("trash", "restore", f"t{n}", "--as", f"back{n}", "--accept-loss")
            expect(set(written[:3 * place]) <= set(records(c, f"back{n}")) < set(written), "the records that are left")


@test
def holes_of_compaction_are_not_damage():
    with Cluster(1, conf={**OFTEN, "log.cleaner.backoff.ms": 100}) as c:
        c.create("t", rf=1, internal_segment_bytes=2000, cleanup_policy="compact,delete", min_cleanable_dirty_ratio=0.01)
        p = producer(c, linger_ms=0)
        for i in range(31):
            send_ok(p, "t", b"." * 500, key=b"%d" % (0 if i % 7 else i + 1))
        wait_for(lambda: len(read(c, "t")) <= 7, 30, "compaction")
        kept = read(c, "t")
        for end in 3, 8, 12, 13, 23, 28:
            c.weir("topics", "trim", "t", "--before", str(end), "--yes")
            c.weir("trash", "restore", "t", "--as", f"back{end}")
            expect_eq(read(c, f"back{end}"), [r for r in kept if r[0] < end], "the records")


@test
def gaps_between_segments_that_kafka_has_compacted_are_not_damage():
    with Cluster(1, conf=OFTEN) as c:
        c.create("t", rf=1, internal_segment_bytes=2000, cleanup_policy="compact,delete", min_compaction_lag_ms=3600000)
        p = producer(c, linger_ms=0)
        for i in range(9):
            send_ok(p, "t", b"." * 500, key=b"%d" % i)
        kept, log = [r for r in records(c, "t") if r[0] not in range(3, 6)], Path(c.log_dir(1, "t"))
        c.weir("local", "down")
        for path in log.glob(f"{3:020}.*"):
            path.unlink()
        (log / "has-holes").write_text("6\n")    # as an adoption leaves it
        restart_all(c)
        c.wait_leader("t")
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        c.weir("trash", "restore", "t", "--as", "back")
        expect_eq(records(c, "back"), kept, "the records")


@test
def a_damaged_manifest_leaves_the_entries_of_other_brokers():
    with Cluster(2, conf=OFTEN) as c:
        written, segments = trim_and_list_segments(c, "t", "delete")
        damage(segments[1][0].with_name("trash-manifest"), flip_last_byte)
        c.restart(1)
        c.wait_isr("t", [1, 2])
        expect_eq(c.json("trash", "restore", "t", "--as", "back")["items"][0]["brokers"], [2], "the source")
        expect_eq(records(c, "back"), written, "the records")


@test
def each_of_several_trims_with_gaps_can_be_restored():
    def restore(name, *flags):
        said = c.weir("trash", "restore", "t", "--as", name, *flags).stderr
        return [offset for offset, _ in records(c, name)], said

    with Cluster(1, conf=OFTEN) as c:
        c.create("t", rf=1, retention_ms=3600000, internal_segment_bytes=1024)
        for kept, end in (3, 3), (6, 10), (2, 13):
            write(c, "t", kept, size=600)
            c.weir("topics", "trim", "t", "--before", "latest", "--yes")
            write(c, "t", 1, size=600, timestamp=1)
            wait_for(lambda end=end: start_of(c, "t") == end + 1, 30, "routine retention")
        offsets, said = restore("longest")
        expect_eq(offsets, list(range(4, 10)), "the default")
        expect("offsets 11 to 12" in said and "--at 12" in said, f"the warning: {said}")
        expect_eq([restore(f"at-{at}", "--at", at)[0] for at in ("1", "10", "latest")], [[0, 1, 2], [11, 12], [11, 12]], "other ranges")
        refused(c, USAGE, "an offset, or latest", "trash", "restore", "t", "--as", "bad", "--at", "soon")


@test
def a_shortened_retention_fills_the_trash_and_routine_retention_does_not():
    with Cluster(2, conf=OFTEN) as c:
        c.create("by-time", [[1, 2]], retention_ms=1000)
        c.create("by-size", [[1, 2]], retention_bytes=2 * MIB, segment_bytes=MIB)
        c.create("t", [[1, 2]])
        write(c, "by-time", 5)
        write(c, "by-size", 45, size=100000)
        written = write(c, "t", 5)
        c.weir("configs", "set", "topics/t", "retention.ms=7")
        for topic in ("by-time", "by-size", "t"):
            wait_for(lambda topic=topic: start_of(c, topic) > 0, 30, f"retention of {topic}")
        expect_eq(reasons(c), [("t", "retention shortened")], "the trash")
        c.weir("trash", "restore", "t", "--as", "back")
        expect_eq(values(c, "back"), written, "records")


@test
def a_retention_that_is_shortened_in_the_file_of_a_stopped_broker_fills_the_trash():
    with Cluster(1, conf=OFTEN) as c:
        c.create("t", [[1]])
        written = write(c, "t", 5)
        c.weir("local", "down")
        with open(glob.glob(c.nodes[1]["dir"] + "/*.properties")[0], "a") as f:
            f.write("log.retention.ms=7\n")
        restart_all(c)
        wait_for(lambda: start_of(c, "t") == 5, 30, "retention")
        c.weir("trash", "restore", "t", "--as", "back")
        expect_eq(values(c, "back"), written, "records")


@test
def records_that_an_unclean_election_cut_off_come_back():
    with Cluster(2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=1, unclean_leader_election_enable="true", segment_bytes=MIB)
        write(c, "t", 3)
        c.weir("local", "kill", "2")
        c.wait_isr("t", [1])
        lost = write(c, "t", 15, size=100000)
        c.restart(1)    # its high watermark is on the disk
        c.weir("local", "kill", "1")
        c.restart(2)
        c.wait_leader("t", other_than=1, seconds=60)
        send_ok(producer(c), "t", b"instead")
        c.restart(1)
        c.wait_isr("t", [1, 2])
        expect_eq(reasons(c), [("t", "truncated")], "the trash")
        c.weir("trash", "restore", items(c)[0]["id"], "--as", "lost")
        expect_eq(records(c, "lost"), list(enumerate(lost, 3)), "records")


@test
def a_stray_directory_is_listed_restored_and_purged():
    with Cluster(1) as c:
        c.create("t", [[1], [1]])
        written = [write(c, "t", 5, p) for p in (0, 1)]
        c.weir("local", "down")
        for p in (0, 1):
            shutil.copytree(c.log_dir(1, "t", p), f"{c.dir}/t-{p}")
        restart_all(c)
        delete(c, "t", "--purge")
        expect_eq(entries(c, 1), [], "after --purge")
        home = c.nodes[1]["dir"] + "/data"
        for p in (0, 1):
            shutil.move(f"{c.dir}/t-{p}", f"{home}/t-{p}.{'a' * 32}-stray")
        os.mkdir(f"{home}/nameless-0.{'b' * 32}-stray")
        expect_eq(sorted((i["topic"], i["reason"], i["records"], i["expires_in_ms"]) for i in items(c)),
                  [("nameless", "stray", 0, None), ("t", "stray", 10, None)], "the trash")
        refused(c, UNSAFE, "--accept-loss", "trash", "restore", "t")
        c.weir("trash", "restore", "t", "--accept-loss")
        expect_eq([values(c, "t", p) for p in (0, 1)], written, "records")
        refused(c, UNSAFE, "--yes", "trash", "purge", "--all")
        c.weir("trash", "purge", "--all", "--yes")
        expect_eq(entries(c, 1, "*-stray") + entries(c, 1), [], "directories")


@test
def the_stray_directories_of_a_topic_with_the_longest_name_can_be_restored():
    name = "t" * 249
    with Cluster(1) as c:
        c.create(name, [[1], [1]])
        written = [write(c, name, 5, p) for p in (0, 1)]
        c.weir("local", "down")
        for p in (0, 1):
            shutil.copytree(c.log_dir(1, name, p), f"{c.dir}/{name}-{p}")
        restart_all(c)
        delete(c, name, "--purge")
        c.weir("local", "down")
        for p in (0, 1):
            shutil.move(f"{c.dir}/{name}-{p}", c.nodes[1]["dir"] + "/data")
        restart_all(c)
        wait_for(lambda: [i["records"] for i in items(c)] == [10], 30, "both directories in the trash")
        c.weir("trash", "restore", items(c)[0]["id"], "--as", "back", "--accept-loss")
        expect_eq([values(c, "back", p) for p in (0, 1)], written, "records")


@test
def committed_offsets_come_back_and_never_lie_beyond_the_end():
    with Cluster(3, {"offsets.topic.num.partitions": 1}) as c:
        c.create("t")
        write(c, "t", 5)
        commit(c, "early", "t", 0, 3)
        delete(c, "t")
        c.weir("topics", "undelete", "t")
        expect_eq(committed(c, "early", "t"), 3, "the offset after an undelete")
        c.wait_isr("t", [1, 2, 3])
        c.kill(3)
        c.wait_isr("t", [1, 2])
        write(c, "t", 3)
        commit(c, "late", "t", 0, 8)
        expect_eq(c.weir("topics", "delete", "t", "--yes", "--purge", check=False).returncode, PARTLY, "exit code")
        c.restart(3)
        wait_for(lambda: [i["reason"] for i in items(c)] == ["stray"], 20, "only the stray directory to be left")
        refused(c, UNSAFE, "--accept-loss", "topics", "undelete", "t")
        c.weir("topics", "undelete", "t", "--accept-loss")
        expect_eq((len(values(c, "t")), committed(c, "early", "t"), committed(c, "late", "t")), (5, 3, 5),
                  "records and offsets")


@test
def entries_go_when_their_time_is_over():
    with Cluster(1) as c:
        for topic, configs in (("kept", {}), ("delayed", {"file_delete_delay_ms": 100}), ("brief", {})):
            c.create(topic, [[1]], **configs)
            send_ok(producer(c), topic, b"a")
        delete(c, "kept")
        delete(c, "delayed")
        c.weir("configs", "set", "brokers/1", "log.trash.retention.ms=500")
        delete(c, "brief")
        wait_for(lambda: len(entries(c, 1)) == 1 and not entries(c, 1, "brief-0"), 30, "two of three to go")
        expect_eq(reasons(c), [("kept", "deleted")], "the trash")


@test
def the_trash_gives_way_to_producers():
    def the_trash_gives_way_to_producers(c, _):
        for topic in ("older", "newer", "t"):
            c.create(topic, [[1]], segment_bytes=MIB)
        for topic, n in (("older", 200), ("newer", 1)):
            write(c, topic, n, size=100000)
            delete(c, topic)
        expect_eq(reasons(c), [("older", "deleted"), ("newer", "deleted")], "the trash")
        write(c, "t", 170, size=100000)    # 11 MB are left: above the minimum, below what the trash leaves
        wait_for(lambda: reasons(c) == [("newer", "deleted")], 30, "the oldest entry to go")
        write(c, "t", 200, size=100000)
        wait_for(lambda: not items(c), 30, "the last entry to go")
        c.weir("topics", "trim", "t", "--before", "latest", "--yes")
        wait_for(lambda: shutil.disk_usage(c.nodes[1]["dir"] + "/data").free > 45 * MIB, 20, "the trim to free the disk")
        expect("refused" not in c.log_text(1), "producers were refused")
    with_small_disk(1, 48, the_trash_gives_way_to_producers, brokers=1, conf={"log.dir.free.bytes.min": 4 * MIB})


@test
def rights_on_a_topic_list_and_purge_it_but_restoring_needs_the_cluster():
    with Cluster(1, conf=ON) as c:
        for topic in ("mine", "other"):
            administer(c, "topics", "create", topic)
            administer(c, "topics", "delete", topic, "--yes")
        administer(c, "acls", "allow", "ANONYMOUS", "delete,create", "topics/mine")
        for args in (("list",), ("list", "other"), ("purge", "other", "--yes"), ("restore", "mine")):
            refused(c, DENIED, "AUTHORIZATION_FAILED", "trash", *args)
        expect_eq([i["topic"] for i in items(c, "mine")], ["mine"], "one's own")
        administer(c, "acls", "allow", "ANONYMOUS", "describe", "cluster")
        refused(c, DENIED, "AUTHORIZATION_FAILED", "topics", "undelete", "other", "--as", "mine")
        refused(c, DENIED, "AUTHORIZATION_FAILED", "trash", "purge", "other", "--yes")
        c.weir("trash", "purge", "mine", "--yes")
        administer(c, "acls", "allow", "ANONYMOUS", "alter", "cluster")
        c.weir("topics", "undelete", "other", "--as", "mine")
        administer(c, "acls", "allow", "ANONYMOUS", "describe", "topics/*")
        expect_eq(items(c), [], "the trash")


@test
def a_removed_directory_is_in_no_checkpoint():
    """Otherwise `weir log verify` reports it as lost after a kill."""
    def read_checkpoint(broker):
        with open(c.nodes[broker]["dir"] + "/data/replication-offset-checkpoint") as f:
            return f.read()
    with Cluster(2, conf={"replica.high.watermark.checkpoint.interval.ms": 3600000}) as c:
        c.create("moved", [[1]], file_delete_delay_ms=0)
        c.create("purged", [[2]])
        for topic in ("moved", "purged"):
            write(c, topic, 5)
        c.weir("local", "down")
        restart_all(c)
        expect("moved 0 5" in read_checkpoint(1) and "purged 0 5" in read_checkpoint(2), "the stop wrote no checkpoints")
        c.weir("replicas", "reassign", "--topics", "moved", "--to", "2")
        wait_for(lambda: not entries(c, 1, "moved-0*"), 30, "the moved replica's directory to be removed")
        expect("moved" not in read_checkpoint(1), "the checkpoint lists a removed directory")
        delete(c, "purged", "--purge")
        wait_for(lambda: "purged" not in read_checkpoint(2), 30, "a checkpoint without the purged topic")


def find_staged_path(c, topic, folder):
    """The name that a restore gives to partition 0 before it creates the topic."""
    topic_id = base64.urlsafe_b64decode(c.json("topics", "list", topic)["items"][0]["id"] + "==")
    return f"{folder}/__restore-0.{topic_id.hex()}-stray"


def delete_and_wait(c, topic):
    delete(c, topic)
    wait_for(lambda: (topic, "deleted") in reasons(c), 30, "the topic in the trash")


@test
def a_restore_that_was_killed_after_its_rename_can_be_repeated():
    with Cluster(1) as c:
        c.create("t", rf=1)
        written = write(c, "t", 10)
        staged = find_staged_path(c, "t", f"{c.nodes[1]['dir']}/data")
        delete_and_wait(c, "t")
        c.kill(1)
        os.rename(*entries(c, 1, "t-0.*-delete"), staged)
        c.restart(1)
        expect_eq(reasons(c), [("t", "deleted")], "the trash")
        c.weir("topics", "undelete", "t")
        expect_eq(values(c, "t"), written, "the records")


@test
def leftovers_of_a_restore_neither_block_nor_replace_the_next_one():
    for is_elsewhere in False, True:
        with Cluster(1) as c:
            top = c.nodes[1]["dir"]
            with open(f"{top}/broker.properties", "a") as f:
                f.write(f"log.dirs={top}/data,{top}/more\n")
            c.restart(1)
            c.create("t", rf=1)
            written = write(c, "t", 10)
            home = os.path.dirname(*entries(c, 1, "t-0"))
            other = next(folder for folder in (f"{top}/data", f"{top}/more") if folder != home)
            staged = find_staged_path(c, "t", other if is_elsewhere else home)
            delete_and_wait(c, "t")
            shutil.copytree(*entries(c, 1, "t-0.*-delete"), f"{c.dir}/leftover")
            c.weir("topics", "undelete", "t")
            written += write(c, "t", 5)
            delete_and_wait(c, "t")
            os.rename(f"{c.dir}/leftover", staged)
            c.weir("topics", "undelete", "t")
            expect_eq(values(c, "t"), written, "the records")
            expect_eq(reasons(c), [("t", "stray")], "the trash")
            c.weir("trash", "purge", "t", "--yes")
            expect_eq(entries(c, 1, "*-stray"), [], "directories after the purge")


if __name__ == "__main__":
    main()
