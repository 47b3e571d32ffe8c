#!/usr/bin/env python3
"""damaged_reads.py - a read that meets damaged bytes gets none of them, and causes their repair."""
import contextlib
import glob
import json
import os
import pathlib
import struct
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from adopt import crc32c
from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.disk import with_small_disk
from lib.history import equal_replicas
from lib.msg import call
from lib.share_consumer import ShareConsumer, configure_group
from logdirs import two_dirs

BASE_OFFSET, EPOCH, ATTRIBUTES, VALUE = (7, 0x10), (13, 1), (22, 0x20), (80, 1)  # position in a batch, and bits


def write(c, topic, size, n=8):
    p, wanted = producer(c), [os.urandom(size) for _ in range(n)]
    for key, value in enumerate(wanted):
        send_ok(p, topic, value, key=str(key))
    return wanted


def flip(directory, batch, place):
    """Damages one batch of the first segment."""
    with open(min(glob.glob(directory + "/*.log")), "r+b") as f:
        data, at = bytearray(f.read()), 0
        for _ in range(batch):
            at += 12 + struct.unpack_from(">i", data, at + 8)[0]
        data[at + place[0]] ^= place[1]
        f.seek(0)
        f.write(data)


def start(c):
    c.weir("local", "up")
    c.refresh()


def lead_with(c, topic, broker, isr=(1, 2, 3)):
    c.wait_isr(topic, list(isr))
    c.weir("leaders", "elect", f"{topic}-0", "--to", str(broker))


def reassign(c, **more):
    plan = pathlib.Path(c.dir, "plan.json")
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [1, 2, 3], **more}]}))
    c.weir("replicas", "reassign", "--plan", str(plan), "--wait", "30s")


def check_health(c):
    return c.weir("cluster", "health", check=False).stdout


def purge(c, broker, topic):
    """The cluster's last check of all files would report the damage."""
    c.weir("topics", "delete", topic, "--purge", "--yes")
    wait_for(lambda: not glob.glob(f"{c.dir}/broker-{broker}/*/{topic}-0*"), 20, "the damaged log to be deleted")


@test
def consumers_get_no_damaged_batch_of_any_segment():
    cases = {"flag": (ATTRIBUTES, 5000, {}), "large": (VALUE, 400000, {}),
             "closed": (ATTRIBUTES, 400000, {"segment_bytes": 1048576}), "offset": (BASE_OFFSET, 5000, {}),
             "table": (BASE_OFFSET, 5000, {"cleanup_policy": "compact"}), "shared": (ATTRIBUTES, 5000, {}),
             "epoch": (EPOCH, 5000, {})}
    with Cluster() as c:
        wanted = {}
        for topic, (_, size, configs) in cases.items():
            c.create(topic, [[3, 1, 2]], min_insync_replicas=3, **configs)
            wanted[topic] = write(c, topic, size)
        c.weir("local", "down")
        for topic, (place, _, _) in cases.items():
            flip(c.log_dir(3, topic), 1, place)
        start(c)
        for topic in cases:
            lead_with(c, topic, 3)
        configure_group(c, "g", share_auto_offset_reset="earliest")
        with ShareConsumer(c, "g", "shared") as consumer:
            expect_eq(len(consumer.take(8)), 8, "records of the share group")
        for topic in cases:
            expect(values(c, topic) == wanted[topic], f"the records of {topic} differ")
            equal_replicas(c, topic)
            expect_eq(c.partition(topic)["leader"], 3, f"the leader of {topic}")


@test
def a_repair_does_not_wait_for_the_roll_that_would_store_an_abort():
    with Cluster(2) as c:
        c.create("t", [[1, 2]], segment_bytes=1 << 20)
        p = producer(c, transactional_id="long", transaction_timeout_ms=600000)
        p.init_transactions()
        p.begin_transaction()
        send_ok(p, "t", b"aborted")
        wanted = write(c, "t", 400000, n=4)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 1, VALUE)
        start(c)
        lead_with(c, "t", 1, (1, 2))
        p.abort_transaction()
        wanted += write(c, "t", 10, n=1)
        expect(values(c, "t") == wanted, "the records differ")
        equal_replicas(c, "t", replicas=(1, 2))


@test
def a_search_by_time_skips_no_damaged_batch():
    def search():
        with contextlib.suppress(KafkaException):
            found = consumer.offsets_for_times([TopicPartition(topic, 0, now_ms + 2)], timeout=10)[0]
            return None if found.error else [found.offset]

    places, now_ms = {"magic": (16, 1), "time": (34, 8)}, int(time.time()) * 1000
    with Cluster() as c:
        p = producer(c)
        for topic in places:
            c.create(topic, [[1, 2, 3]], min_insync_replicas=3)
            for i in range(30):
                send_ok(p, topic, bytes(1000), timestamp=now_ms + i)
        c.weir("local", "down")
        for topic, place in places.items():
            flip(c.log_dir(1, topic), 2, place)
        start(c)
        consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})
        for topic in places:
            lead_with(c, topic, 1)
            expect_eq(wait_for(search, 20, "a result"), [2], f"the offset in {topic}")
            equal_replicas(c, topic)
        consumer.close()


@test
def a_new_replica_gets_past_damage_in_the_leaders_log():
    for place in (VALUE, (15, 1)):    # the latter gives an epoch that the partition has had
        with Cluster() as c:
            c.create("t", [[1, 2]], min_insync_replicas=2)
            write(c, "t", 5000)
            c.weir("local", "down")
            flip(c.log_dir(1, "t"), 1, place)
            start(c)
            lead_with(c, "t", 1, isr=(1, 2))
            reassign(c)
            c.wait_isr("t", [1, 2, 3])
            equal_replicas(c, "t")


@test
def a_coordinator_loads_its_partition_after_the_repair():
    def connect():
        return Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "enable.auto.commit": False})

    with Cluster(conf={"offsets.topic.num.partitions": 1}) as c:
        c.create("t", rf=3)
        consumer = connect()
        for offset in range(100):
            consumer.commit(offsets=[TopicPartition("t", 0, offset)], asynchronous=False)
        consumer.close()
        c.weir("local", "down")
        for broker in (1, 2, 3):
            flip(c.log_dir(broker, "__consumer_offsets"), broker, VALUE)
        start(c)
        for broker in (1, 2, 3):
            lead_with(c, "__consumer_offsets", broker)
            consumer = connect()
            expect_eq(consumer.committed([TopicPartition("t", 0)], timeout=30)[0].offset, 99, "the committed offset")
            consumer.close()


@test
def lists_name_a_coordinator_that_cannot_load():
    def toggle_gzip(topic):
        """With a valid checksum, so that the coordinator fails instead of waiting for a repair."""
        path = pathlib.Path(min(glob.glob(c.log_dir(1, topic) + "/*.log")))
        data = bytearray(path.read_bytes())
        data[22] ^= 1
        struct.pack_into(">I", data, 17, crc32c(data[21:12 + struct.unpack_from(">i", data, 8)[0]]))
        path.write_bytes(data)

    def refuses(noun, kind):
        done = c.weir(noun, "list", "--timeout", "1", check=False)
        return done.returncode == 4 and f"error: the {kind} coordinator on broker 1 is not available (COORDINATOR_NOT_AVAILABLE)" in done.stderr

    topics = {"__consumer_offsets": ("groups", "group"), "__transaction_state": ("txn", "transaction")}
    with Cluster(brokers=1, conf={"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}) as c:
        c.create("t", rf=1)
        consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "enable.auto.commit": False})
        consumer.commit(offsets=[TopicPartition("t", 0, 0)], asynchronous=False)
        consumer.close()
        producer(c, **{"transactional.id": "x"}).init_transactions(30)
        c.weir("local", "down")
        for topic in topics:
            toggle_gzip(topic)
        c.weir("local", "up", check=False)
        for noun, kind in topics.values():
            wait_for(lambda noun=noun, kind=kind: refuses(noun, kind), 30, f"weir {noun} list to name the coordinator")
        c.weir("local", "down")
        for topic in topics:    # the cluster's last check of all files would report the damage
            toggle_gzip(topic)
        start(c)


@test
def a_compacted_peer_repairs_a_log_unless_it_has_removed_tombstones():
    def compact_without_tombstone():
        send_ok(p, "expired", b"x", key="later")
        c.weir("topics", "compact", "expired", check=False)
        return b"deleted" not in c.log_bytes(1, "expired") + c.log_bytes(2, "expired")

    with Cluster() as c:
        p = producer(c)
        for topic, retention_ms in (("superseded", 86400000), ("expired", 1)):
            c.create(topic, [[1, 2, 3]], min_insync_replicas=3, cleanup_policy="compact", delete_retention_ms=retention_ms)
            send_ok(p, topic, b"x", key="deleted")
            send_ok(p, topic, None if topic == "expired" else b"y", key="deleted")
            send_ok(p, topic, None, key="deleted" if topic == "superseded" else "other")
            write(c, topic, 5000)
        c.weir("configs", "set", "brokers/3", "log.scrub.bytes.per.second=0")    # until the peers have compacted
        c.weir("local", "down")
        for topic in ("superseded", "expired"):
            flip(c.log_dir(3, topic), 1, ATTRIBUTES)
        start(c)
        for topic in ("superseded", "expired"):
            c.wait_isr(topic, [1, 2, 3])
        c.weir("topics", "compact", "superseded", check=False)
        wait_for(compact_without_tombstone, 30, "the peers to remove the tombstone")
        c.weir("configs", "set", "brokers/3", "log.scrub.bytes.per.second=2097152")
        c.weir("topics", "compact", "superseded", check=False)
        wait_for(lambda: "damaged" not in c.weir("topics", "compaction", "superseded", check=False).stdout, 30, "a repair and a compaction")
        c.weir("topics", "compact", "expired", check=False)
        wait_for(lambda: "expired-0: no replica has offsets 1 to 1" in check_health(c), 20, "the repair to be refused")
        expect("move the partition's directory away" in check_health(c), check_health(c))
        purge(c, 3, "expired")


@test
def equally_compacted_replicas_repair_each_other_whatever_the_checkpoint_says():
    def compact_without_tombstone():
        send_ok(p, "t", b"x", key="later")
        c.weir("topics", "compact", "t")
        return all(b"gone" not in c.log_bytes(broker, "t") for broker in (1, 2))

    for has_checkpoint in (True, False):
        with Cluster(2) as c:
            c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact", delete_retention_ms=1)
            p = producer(c)
            for key, value in ("first", b"x"), ("gone", b"x"), ("kept", b"damaged"), ("gone", None):
                send_ok(p, "t", value, key=key)
            wait_for(compact_without_tombstone, 30, "the removal of the tombstone")
            want = values(c, "t")
            c.restart(1)    # moves the recovery point past the damage
            c.wait_isr("t", [1, 2])
            c.kill(1)
            directory = pathlib.Path(c.log_dir(1, "t"))
            log, = (f for f in directory.glob("*.log") if b"damaged" in f.read_bytes())
            log.write_bytes(log.read_bytes().replace(b"damaged", b"DAMAGED"))
            if not has_checkpoint:
                directory.with_name("cleaner-offset-checkpoint").unlink(missing_ok=True)
            c.restart(1)
            lead_with(c, "t", 1, (1, 2))
            expect_eq(values(c, "t"), want, "the records")


@test
def a_repair_brings_back_no_record_that_compaction_has_removed():
    def roll_until(condition, what):
        wait_for(lambda: send_ok(p, "t", b"filler", key="filler") and condition(), 60, what)

    def lacks(broker, value):
        return value not in c.log_bytes(broker, "t")

    def has_compacted_away(value):
        """A read during a round may miss a whole segment."""
        return lacks(1, value) and "at work" not in c.weir("topics", "compaction", "t").stdout and lacks(1, value)

    for removed in ("deleted", "aborted", "superseded"):
        with Cluster(2, conf={"log.cleaner.backoff.ms": 100}) as c:
            c.weir("configs", "set", "brokers/2", "log.cleaner.backoff.ms=3600000")
            c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact", segment_ms=100,
                     min_cleanable_dirty_ratio=0.01, delete_retention_ms=1 if removed == "deleted" else 86400000)
            p, txn = producer(c), producer(c, transactional_id="x")
            txn.init_transactions(30 * PATIENCE)
            txn.begin_transaction()
            send_ok(p, "t", b"first", key="first")
            send_ok(p, "t", b"damaged", key="damaged")
            send_ok(txn if removed == "aborted" else p, "t", b"removed", key="gone")
            send_ok(p, "t", b"next", key="next")
            txn.abort_transaction(30 * PATIENCE)
            txn.begin_transaction()    # the header of a producer's last batch would stay
            send_ok(txn, "t", b"committed", key="committed")
            txn.commit_transaction(30 * PATIENCE)
            if removed != "aborted":
                send_ok(p, "t", None, key="gone")
            roll_until(lambda removed=removed: has_compacted_away(b"gone" if removed == "deleted" else b"removed"), "the compaction")
            c.weir("configs", "set", "topics/t", "min.cleanable.dirty.ratio=1")
            wait_for(lambda: "at work" not in c.weir("topics", "compaction", "t").stdout, 30, "the end of the round")
            log, = (f for f in pathlib.Path(c.log_dir(1, "t")).glob("*.log") if b"damaged" in f.read_bytes())
            with log.open("r+b") as f:
                os.pwrite(f.fileno(), b"DAMAGED", f.read().index(b"damaged"))
            c.weir("configs", "set", "topics/t", "min.cleanable.dirty.ratio=0.01")
            roll_until(lambda: "is corrupt" in c.log_text(1), "a compaction to meet the damage")
            if removed != "superseded":
                wait_for(lambda: "check its disk" in c.log_text(1), 30, "the end of the attempt")
                expect(lacks(1, b"removed"), f"the {removed} record is back")
                expect("once another replica has compacted" in c.log_text(1), "the log does not name the cause")
                c.weir("topics", "compact", "t", check=False)
            wait_for(lambda: lacks(1, b"DAMAGED"), 60, "the repair")
            c.weir("topics", "compact", "t")
            expect(lacks(1, b"removed") and not lacks(1, b"damaged"), f"the log with a {removed} record")


@test
def a_file_that_is_cut_under_a_running_broker_is_repaired():
    cases = {"closed": 1048576, "active": 1 << 30}
    with Cluster() as c:
        wanted = {}
        for topic, segment_bytes in cases.items():
            c.create(topic, [[1, 2, 3]], min_insync_replicas=3, segment_bytes=segment_bytes)
            wanted[topic] = write(c, topic, 300000)
        c.weir("local", "down")
        start(c)
        for topic in cases:
            lead_with(c, topic, 1)
            os.truncate(min(glob.glob(c.log_dir(1, topic) + "/*.log")), 400000)
            expect(values(c, topic) == wanted[topic], f"the records of {topic} differ")
            equal_replicas(c, topic)


@test
def a_move_to_another_disk_does_not_hide_damage():
    with Cluster() as c:
        dirs = two_dirs(c)[1]
        c.create("t", [[1, 2, 3]], min_insync_replicas=3)
        wanted = write(c, "t", 5000)
        c.weir("local", "down")
        source, target = dirs if os.path.isdir(dirs[0] + "/t-0") else reversed(dirs)
        flip(source + "/t-0", 1, VALUE)
        start(c)
        lead_with(c, "t", 1)
        reassign(c, log_dirs=[target, "any", "any"])
        expect(os.path.isdir(target + "/t-0") and values(c, "t") == wanted, "the moved records differ")


@test
def the_scrubber_repairs_the_active_segment_of_an_idle_follower():
    with Cluster(conf={"log.scrub.interval.ms": 50}) as c:
        for policy in ("delete", "compact"):
            c.create(policy, [[1, 2, 3]], min_insync_replicas=3, cleanup_policy=policy)
            write(c, policy, 5000)
        c.weir("local", "down")
        for policy in ("delete", "compact"):
            flip(c.log_dir(3, policy), 1, VALUE)
        start(c)
        for policy in ("delete", "compact"):
            equal_replicas(c, policy)
            expect_eq(len(glob.glob(c.log_dir(2, policy) + "/*.log")), 1, "segments of an intact replica")


@test
def an_only_replica_serves_the_records_around_its_damage():
    def read_until_error(offset):
        consumer.assign([TopicPartition("t", 0, offset)])
        got = []

        def has_ended():
            m = consumer.poll(0.2)
            got.extend([m.value()] if m and not m.error() else [])
            return m and m.error()
        return got, wait_for(has_ended, 30, "an error or the end").code()

    with Cluster(brokers=1) as c:
        c.create("t", rf=1, segment_bytes=1048576)
        wanted = write(c, "t", 200000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 2, ATTRIBUTES)
        with open(min(glob.glob(c.log_dir(1, "t") + "/*.log")), "ab") as f:
            f.write(bytes(4096))
        start(c)
        consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "enable.partition.eof": True})
        expect(read_until_error(0) == (wanted[:2], KafkaError.INVALID_MSG), "no records before the damage, or no error")
        expect(read_until_error(3) == (wanted[3:], KafkaError._PARTITION_EOF), "no records after the damage")
        consumer.close()
        wait_for(lambda: "no replica has offsets 2 to 2" in check_health(c), 20, "health to name them")
        expect("data at risk: yes" in check_health(c), "health does not count lost records as a risk")
        purge(c, 1, "t")


@test
def the_scrub_rate_limits_neither_a_repair_nor_its_retry():
    with Cluster(brokers=2, conf={"log.scrub.bytes.per.second": 1}) as c:
        c.create("t", [[1, 2]], min_insync_replicas=2)
        wanted = write(c, "t", 400000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 6, VALUE)
        start(c)
        lead_with(c, "t", 1, isr=(1, 2))
        c.kill(2)
        with contextlib.closing(Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})) as consumer:
            consumer.assign([TopicPartition("t", 0, 6)])
            wait_for(lambda: "no replica has an intact copy" in c.log_text(1), 20, "the repair to fail")
        c.restart(2)
        equal_replicas(c, "t", replicas=(1, 2))
        expect(values(c, "t") == wanted, "the records differ")


@test
def repairs_that_fit_only_one_at_a_time_take_turns():
    def story(c, disk):
        topics = [f"t{n}" for n in range(6)]    # of several shards
        for topic in topics:
            c.create(topic, [[1, 2]], min_insync_replicas=2)
            write(c, topic, 500000)
        c.weir("local", "down")
        for topic in topics:
            flip(c.log_dir(1, topic), 1, VALUE)
        disk.fill(leave=6 << 20)
        start(c)
        for topic in topics:
            lead_with(c, topic, 1, isr=(1, 2))
        with contextlib.closing(Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})) as consumer:
            consumer.assign([TopicPartition(topic, 0, 1) for topic in topics])
            wait_for(lambda: observe_copies(c) or c.log_text(1).count("was repaired") == len(topics), 60, "all repairs")

    def observe_copies(c):
        copies = glob.glob(f"{c.dir}/broker-1/data/*/*.log.cleaned")
        expect(sum(map(os.path.exists, copies)) <= 1, f"two repairs at once: {copies}")

    slow = {"log.cleaner.io.max.bytes.per.second": 30 << 20, "log.scrub.bytes.per.second": 1}
    with_small_disk(1, 64, story, brokers=2,
                    conf={**slow, "num.network.threads": 3, "log.dir.free.bytes.min": 1 << 20, "offsets.topic.num.partitions": 1})


@test
def a_repair_waits_for_space_instead_of_filling_the_disk():
    def story(c, disk):
        c.create("t", [[1, 2, 3]], min_insync_replicas=3)
        wanted = write(c, "t", 500000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 1, VALUE)
        disk.fill(leave=6 << 20)    # the segment fits, but not above the reserve
        start(c)
        lead_with(c, "t", 1)
        with contextlib.closing(Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})) as consumer:
            consumer.assign([TopicPartition("t", 0, 1)])
            wait_for(lambda: "t-0: no space to repair offsets 1 to 1" in check_health(c), 20, "health to name the cause")
        expect("data at risk: yes" in check_health(c), "health does not count the damage as a risk")
        wanted += write(c, "t", 100, 1)
        c.weir("leaders", "elect", "t-0", "--to", "2")
        expect(values(c, "t") == wanted, "the other replica's records differ")
        disk.free()
        equal_replicas(c, "t")
        wait_for(lambda: "data at risk: no" in check_health(c), 20, "health to recover")
        expect_eq(c.log_text(1).count("no space to repair"), 1, "attempts without space")

    with_small_disk(1, 48, story, conf={"log.dir.free.bytes.min": 4 << 20, "offsets.topic.num.partitions": 1})


@test
def health_does_not_blame_other_replicas_for_a_failed_write():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=3)
        write(c, "t", 5000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 1, VALUE)
        start(c)
        lead_with(c, "t", 1)
        obstacle = pathlib.Path(c.log_dir(1, "t"), f"{0:020}.log.cleaned")
        obstacle.mkdir()
        with contextlib.closing(Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})) as consumer:
            consumer.assign([TopicPartition("t", 0, 1)])
            wait_for(lambda: "t-0: an I/O error prevents the repair of offsets 1 to 1" in check_health(c), 20, "the cause")
        obstacle.rmdir()
        purge(c, 1, "t")


def read_until_named(c, topic, offset):
    with contextlib.closing(Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})) as consumer:
        consumer.assign([TopicPartition(topic, 0, offset)])
        wait_for(lambda: f"{topic}-0: no replica has offsets {offset} to {offset}" in check_health(c), 20, "health to name the damage")


@test
def a_restart_forgets_no_damage_and_a_stale_hint_is_dropped():
    def check_rot():
        return next(row for row in c.json("cluster", "check", check=False)["items"] if row["check"] == "rot")

    def find_hints():
        return glob.glob(f"{c.dir}/broker-1/data/*/damaged-offsets")

    with Cluster(brokers=1) as c:
        wanted = {}
        for topic in ("t", "stale", "garbled"):
            c.create(topic, rf=1)
            wanted[topic] = write(c, topic, 5000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 2, VALUE)
        start(c)
        read_until_named(c, "t", 2)
        for stop in (lambda: c.weir("local", "down"), lambda: c.kill(1)):
            stop()
            c.weir("local", "up", check=False)
            c.refresh()
            expect(check_rot()["result"] != "ok", "the damage is forgotten")
        wait_for(lambda: "t-0: no replica has offsets 2 to 2" in check_rot()["detail"], 20, "the damage to be confirmed without a read")

        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 2, VALUE)    # repaired by hand
        pathlib.Path(c.log_dir(1, "stale"), "damaged-offsets").write_text("1\n3\n100\n200\n")    # active; past the end
        pathlib.Path(c.log_dir(1, "garbled"), "damaged-offsets").write_text("5\n-2\nx")
        start(c)
        for topic, records in wanted.items():
            expect(values(c, topic) == records, f"the records of {topic} differ")
        wait_for(lambda: not find_hints() and "data at risk: no" in check_health(c), 20, "the hints to be dropped")


@test
def an_emptied_segment_is_repaired_or_named_without_a_read():
    def find_segment(broker, topic, i):
        return sorted(pathlib.Path(c.log_dir(broker, topic)).glob("*.log"))[i]

    with Cluster(conf={"log.retention.check.interval.ms": 500}) as c:
        for topic, policy in ("plain", "delete"), ("compacted", "compact"), ("everywhere", "delete"):
            c.create(topic, [[1, 2, 3]], internal_segment_bytes=4096, cleanup_policy=policy)
            p = producer(c)
            for i in range(16):
                send_ok(p, topic, b"x" * 900, key=b"%d" % i)
        c.weir("local", "down")
        emptied = [find_segment(2, "plain", 1), find_segment(2, "plain", 2), find_segment(2, "compacted", 1)]
        for path in emptied:
            os.truncate(path, 0)
        for broker in 1, 2, 3:
            find_segment(broker, "everywhere", 0).unlink()
        c.weir("local", "up", check=False)
        c.refresh()
        expect("data at risk: no" not in check_health(c), "health is silent about damage that the start has seen")
        wait_for(lambda: "everywhere-0: no replica has offsets 0 to" in check_health(c), 30, "health to name the damage")
        wait_for(lambda: all(path.stat().st_size > 0 for path in emptied), 30, "the follower's repairs")
        c.weir("topics", "trim", "everywhere", "--before", str(int(find_segment(1, "everywhere", 1).stem)), "--yes")
        wait_for(lambda: "data at risk: no" in check_health(c), 30, "the damage to be gone")
        for broker in 1, 2, 3:
            wait_for(lambda b=broker: int(find_segment(b, "everywhere", 0).stem) > 0, 30, "the trimmed segment to be deleted")


@test
def a_move_between_log_directories_forgets_no_damage():
    with Cluster(brokers=1) as c:
        dirs = two_dirs(c)[1]
        c.create("t", rf=1)
        write(c, "t", 5000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 2, VALUE)
        start(c)
        read_until_named(c, "t", 2)
        to = next(d for d in dirs if not os.path.exists(d + "/t-0"))
        call(c, "AlterReplicaLogDirs", 2, dirs=[{"path": to, "topics": [{"name": "t", "partitions": [0]}]}])
        wait_for(lambda: os.path.exists(to + "/t-0"), 30, "the move")
        expect(os.path.exists(to + "/t-0/damaged-offsets"), "the copy lacks the damaged offsets")
        c.weir("local", "down")
        start(c)
        wait_for(lambda: "t-0: no replica has offsets 2 to 2" in check_health(c), 20, "the damage to be confirmed without a read")
        purge(c, 1, "t")


@test
def damage_in_a_segment_that_cannot_be_closed_is_named():
    def story(c, disk):
        def set_inodes(n):
            subprocess.run(["mount", "-o", f"remount,nr_inodes={n}", disk.path], check=True)

        c.create("t", rf=1)
        write(c, "t", 5000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 2, VALUE)
        start(c)
        set_inodes(os.statvfs(disk.path).f_files - os.statvfs(disk.path).f_ffree)
        with contextlib.closing(Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g", "enable.auto.commit": False})) as consumer:
            consumer.assign([TopicPartition("t", 0, 2)])
            wait_for(lambda: "t-0: no space to repair offsets 2 to 2" in check_health(c), 20, "health to name the damage")
        set_inodes(10000)
        wait_for(lambda: "t-0: no replica has offsets 2 to 2" in check_health(c), 20, "a repair without a further read")
        purge(c, 1, "t")

    with_small_disk(1, 48, story, brokers=1, conf={"log.dir.free.bytes.min": 4 << 20, "offsets.topic.num.partitions": 1})


@test
def a_hopeless_repair_is_retried_without_a_rewrite():
    def count_retries():
        return c.log_text(1).count("still no replica has")

    with Cluster(brokers=2, conf={"log.scrub.interval.ms": 50}) as c:
        c.create("t", [[1, 2]], min_insync_replicas=2)
        write(c, "t", 5000)
        c.weir("local", "down")
        for broker, batch in ((1, 2), (1, 5), (2, 2), (2, 5)):
            flip(c.log_dir(broker, "t"), batch, VALUE)
        start(c)
        wait_for(lambda: "t-0: no replica has offsets 2 to 2" in check_health(c).partition("broker 1 has")[2].partition("broker 2")[0],
                 20, "health to name the damage")
        obstacle = pathlib.Path(c.log_dir(1, "t"), f"{0:020}.log.cleaned")    # fails any rewrite
        obstacle.mkdir()
        before = count_retries()
        wait_for(lambda: count_retries() > before + 1 or "cannot be repaired" in c.log_text(1), 20, "two retries")
        expect("cannot be repaired" not in c.log_text(1), "a retry began to rewrite the segment")
        obstacle.rmdir()
        flip(c.log_dir(2, "t"), 5, VALUE)    # only the later batch can be repaired
        wait_for(lambda: "the segment still has corrupt records" in c.log_text(1), 20, "a partial repair")
        flip(c.log_dir(2, "t"), 2, VALUE)
        equal_replicas(c, "t", replicas=(1, 2))


@test
def a_move_that_waits_for_damaged_records_names_them():
    with Cluster(brokers=2) as c:
        c.create("t", [[1]])
        write(c, "t", 5000)
        c.weir("local", "down")
        flip(c.log_dir(1, "t"), 2, VALUE)
        start(c)
        c.weir("replicas", "set-factor", "t", "2", "--no-wait")
        cause = "t-0: no replica has offsets 2 to 2"
        wait_for(lambda: cause in c.weir("replicas", "status").stderr, 20, "the status to name the cause")
        said = c.weir("replicas", "set-factor", "t", "2", "--wait", "1s", check=False).stderr
        expect(said.count(cause) == 1 and "weir topics trim" in said, said)
        c.weir("topics", "trim", "t-0", "--before", "3", "--yes")
        c.wait_isr("t", [1, 2])
        purge(c, 1, "t")


if __name__ == "__main__":
    main()
