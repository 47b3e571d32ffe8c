#!/usr/bin/env python3
"""compaction.py - a table kept in a log: each key's last value stays, whatever is killed meanwhile, and Kafka's own
tool accepts every file."""
import glob
import os
import random
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, KafkaError, TopicPartition
from lib import live
from lib.clients import producer, send, send_ok
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.kafka_dump import check_with_kafka
from lib.wire import reassign

FAST = {"log.cleaner.backoff.ms": 100, "log.retention.check.interval.ms": 500}
TABLE = dict(cleanup_policy="compact", min_cleanable_dirty_ratio=0.1, **{"internal.segment.bytes": 60000})


def write(c, topic, table, n, keys, rng, partitions=1, **conf):
    """Random keys, some deleted; `table` is what must be there in the end."""
    p, errors = producer(c, linger_ms=2, batch_size=16000, **conf), []
    for i in range(n):
        key = f"k{rng.randrange(keys)}"
        value = None if rng.random() < 0.1 else f"{key}={i}-" + "x" * rng.randrange(60)
        p.produce(topic, value, key=key, partition=hash_of(key) % partitions,
                  on_delivery=lambda error, _: error and errors.append(str(error)))
        table[key] = value
        if i % 1000 == 0:
            p.poll(0)
    expect_eq((p.flush(60 * PATIENCE), errors[:3]), (0, []), "records not acknowledged")


def hash_of(key):
    return int(key[1:])


def read(c, topic, broker=None):
    """As a consumer from the start sees it: the records, and the table that they make."""
    to = c.brokers[broker]["address"] if broker else c.bootstrap
    done = subprocess.run(["kcat", "-b", to, "-C", "-t", topic, "-o", "beginning", "-e", "-q", "-Z",
                           "-f", "%p %o %k %s\n"], capture_output=True, text=True, timeout=60 * PATIENCE)
    expect_eq(done.returncode, 0, f"kcat: {done.stderr}")
    rows = [line.split(" ", 3) for line in done.stdout.splitlines()]
    table, last = {}, {}
    for partition, offset, key, value in rows:
        expect(last.get(partition, -1) < int(offset), f"offset {offset} of {partition} is not above the one before")
        last[partition] = int(offset)
        table[key] = None if value == "NULL" else value
    return rows, table


def alive(table):
    return {k: v for k, v in table.items() if v is not None}


def log_size(c, topic, number=0):
    return {b: sum(live.segments(c.log_dir(b, topic, number), os.path.getsize)) for b in c.brokers}


def read_each_replica(c, topic):
    """The table as every broker would tell it, were it the leader."""
    for b in sorted(c.brokers):
        c.weir("leaders", "elect", f"{topic}-0", "--to", str(b))
        wait_for(lambda: c.partition(topic)["leader"] == b, 15, f"broker {b} to lead")
        yield b, *read(c, topic)


@test
def a_table_stays_small_and_whole():
    with Cluster(conf=FAST) as c:
        c.create("t", delete_retention_ms=100, **TABLE)
        rng, table = random.Random(1), {}
        for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
            write(c, "t", table, 8000, 100, rng, compression_type=codec)
        c.weir("topics", "compact", "t", timeout=60)
        for b, rows, found in read_each_replica(c, "t"):
            expect_eq(alive(found), alive(table), f"the table of broker {b}")
            expect(len(rows) <= 200, f"broker {b}: {len(rows)} records are left of 40000")
        check_with_kafka(c, "t")
        c.weir("partitions", "verify", "t", "--dir", c.dir)
        time.sleep(0.2)
        write(c, "t", table, 2000, 100, rng)
        c.weir("topics", "compact", "t", timeout=60)
        rows, found = read(c, "t")
        expect_eq(alive(found), alive(table), "the table, when more was written")
        expect(len(rows) < 200 and max(log_size(c, "t").values()) < 20000, f"{len(rows)} records, {log_size(c, 't')}")


@test
def verify_finds_a_batch_that_compaction_has_not_removed():
    with Cluster(conf=FAST) as c:
        c.create("t", [[1, 2, 3]], cleanup_policy="compact")
        write(c, "t", {}, 100, 10, random.Random(1))
        c.weir("topics", "compact", "t", timeout=60)
        p = producer(c)
        for _ in range(3):
            p.produce("t", b"x", "k1")
            expect_eq(p.flush(30), 0, "records without a response")
        wait_for(lambda: c.weir("partitions", "verify", "t", "--dir", c.dir, check=False).returncode == 0, 30, "equal replicas")
        c.kill(3)
        with open(max(glob.glob(c.log_dir(3, "t") + "/*.log")), "r+b") as segment:
            whole = segment.read()
            segment.seek(0)
            segment.truncate(segment.write(whole[len(whole) // 3:]))
            segment.flush()
            done = c.weir("partitions", "verify", "t", "--dir", c.dir, check=False)
            segment.seek(0)
            segment.write(whole)
        expect(done.returncode == 1 and "offset 100 differs" in done.stderr, str(done))


@test
def nothing_is_lost_when_brokers_are_killed_meanwhile():
    with Cluster(conf=FAST) as c:
        c.create("t", delete_retention_ms=1000, **TABLE)
        rng, table = random.Random(2), {}
        for round in range(6):
            write(c, "t", table, 6000, 300, rng, enable_idempotence=True)
            b = rng.choice(sorted(c.brokers))
            c.kill(b)
            write(c, "t", table, 3000, 300, rng, enable_idempotence=True)
            c.restart(b)
            c.wait_isr("t", [1, 2, 3])
        c.weir("topics", "compact", "t", timeout=60)
        for b, rows, found in read_each_replica(c, "t"):
            expect_eq(alive(found), alive(table), f"the table of broker {b}")
        check_with_kafka(c, "t")
        c.weir("partitions", "verify", "t", "--dir", c.dir)


@test
def a_new_replica_takes_a_compacted_log():
    with Cluster(conf=FAST) as c:
        c.create("t", assignment=[[1, 2]], delete_retention_ms=100, **TABLE)
        rng, table = random.Random(3), {}
        write(c, "t", table, 20000, 100, rng, enable_idempotence=True)
        c.weir("topics", "compact", "t", timeout=60)
        c.weir("configs", "set", "topics/t", "cleanup.policy=delete")    # the holes stay
        expect_eq(reassign(c, "t", {0: [3, 1]}), {}, "the reassignment")
        c.wait_isr("t", [1, 3])
        write(c, "t", table, 100, 100, rng)
        for _ in range(2):
            c.weir("leaders", "elect", "t-0", "--to", "3")
            wait_for(lambda: c.partition("t")["leader"] == 3, 15, "broker 3 to lead")
            expect_eq(alive(read(c, "t")[1]), alive(table), "the table of the new replica")
            c.restart(3)
            c.wait_isr("t", [1, 3])


@test
def commands_know_the_policy_that_stands_in_brokers_files():
    with Cluster(brokers=1, conf={"log.cleanup.policy": "compact"}) as c:
        c.create("a", rf=1, cleanup_policy="delete")
        c.create("t", rf=1)
        p = producer(c)
        for i in range(5):
            send_ok(p, "t", str(i), key="k")
        expect_eq([row["partition"] for row in c.json("topics", "compaction")["items"]], ["t-0"], "what is compacted")
        c.weir("topics", "compact", "t")
        expect_eq(len(read(c, "t")[0]), 1, "records of one key")
        for what in ("t", "t-0"):
            said = c.weir("topics", "trim", what, "--before", "5", "--dry-run", check=False)
            expect("its cleanup.policy does not include delete" in said.stderr, said.stdout + said.stderr)
        expect("a value that a topic would reject" not in c.log_text(1), "a warning about a sound file")


@test
def brokers_that_would_keep_different_records_are_told():
    with Cluster(brokers=2) as c:
        def doubts():
            return [row["detail"].split(":")[0] for row in c.json("doctor")["items"] if row["check"] == "defaults"]
        expect_eq(doubts(), [], "with equal files")
        with open(glob.glob(c.nodes[2]["dir"] + "/*.properties")[0], "a") as f:
            f.write("log.cleanup.policy=compact\nlog.retention.hours=1\n")
        c.restart(2)
        c.weir("cluster", "health", "--until-healthy", "60s", timeout=70)
        expect_eq(doubts(), ["log.cleanup.policy is delete at broker 1 and compact at broker 2",
                             "log.retention.ms is 604800000 at broker 1 and 3600000 at broker 2"], "with others")
        c.weir("configs", "set", "brokers/", "log.cleanup.policy=compact", "log.retention.ms=7200000")
        wait_for(lambda: not doubts(), 20, "one value for all to count")


@test
def a_default_that_no_topic_could_have_is_warned_about():
    with Cluster(brokers=1, conf={"log.cleanup.policy": "Compact", "log.cleaner.min.cleanable.ratio": 50}) as c:
        for words in ("cleanup.policy=Compact: must be delete, compact or", "ratio=50: must be between 0 and 1"):
            expect(words in c.log_text(1), c.log_text(1))
        c.create("t", rf=1)
        said = c.weir("topics", "compact", "t", check=False)
        expect("misspelt in a broker's file" in said.stderr, said.stderr)


@test
def segments_that_compaction_has_emptied_stop_no_reader():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1, cleanup_policy="compact", **{"internal.segment.bytes": 2000})
        p = producer(c)
        for i in range(60):
            send_ok(p, "t", f"{i:01500}", key=f"k{i % 3}")
        c.weir("topics", "compact", "t")
        expect_eq(len(glob.glob(c.log_dir(1, "t") + "/*.log")), 61, "segments, which a second round would have joined")
        expect_eq([int(offset) for _, offset, _, _ in read(c, "t")[0]], [57, 58, 59], "offsets that kcat reads")
        check_with_kafka(c, "t")


@test
def segments_that_compaction_has_emptied_hold_no_retention_up():
    with Cluster(brokers=1, conf={"log.retention.check.interval.ms": 100}) as c:
        c.create("t", rf=1, cleanup_policy="compact", **{"internal.segment.bytes": 2000})
        p, long_ago = producer(c), int(time.time() - 7200) * 1000
        for i in range(5):
            send_ok(p, "t", f"{i:01500}", key="k", timestamp=long_ago)
        send_ok(p, "t", "young" * 300, key="other")
        c.weir("topics", "compact", "t")
        c.weir("configs", "set", "topics/t", "cleanup.policy=compact,delete", "retention.ms=3600000")
        wait_for(lambda: [row[1] for row in read(c, "t")[0]] == ["5"], 10, "the old record to go")


@test
def one_round_does_what_was_asked_however_far_the_flush_has_got():
    with Cluster(brokers=1) as c:
        for topic, conf in (("behind", {}), ("ahead", {"flush_ack": "fsync"})):
            c.create(topic, rf=1, cleanup_policy="compact", **{"internal.segment.bytes": 2000}, **conf)
            p = producer(c)
            for i in range(5):
                send_ok(p, topic, f"{i:01500}", key="k")
            c.weir("topics", "compact", topic)
            expect_eq(c.log_text(1).count(f"compacted partition={topic}-0"), 1, f"rounds of {topic}")


@test
def a_command_that_a_setting_holds_back_names_it():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1, cleanup_policy="compact")
        c.create("young", rf=1, cleanup_policy="compact", min_compaction_lag_ms=3600000)
        c.create("plain", rf=1)
        for topic in ("t", "young"):
            send_ok(producer(c), topic, b"value", key=b"k")
        c.weir("configs", "set", "brokers/", "log.cleaner.threads=0")
        for words, code, says in (("trim t --before latest --dry-run", 1, "cleanup.policy=compact,delete"),
                                  ("trim t --before latest --yes", 1, "cleanup.policy=compact,delete"),
                                  ("compact t", 1, "log.cleaner.threads is 0"), ("compaction plain", 2, "cleanup.policy is delete")):
            done = c.weir("topics", *words.split(), check=False)
            expect(done.returncode == code and says in done.stdout + done.stderr, str(done))
        c.weir("configs", "set", "brokers/", "log.cleaner.threads=1")
        expect("min.compaction.lag.ms=3600000" in c.weir("topics", "compact", "young").stderr, "the lag is not named")
        w = producer(c, transactional_id="w", transaction_timeout_ms=300000)
        w.init_transactions(30 * PATIENCE)
        w.begin_transaction()
        send_ok(w, "t", b"open", key=b"k")
        row = c.json("topics", "compact", "t")["items"][0]
        expect(row["result"] == "in part" and "open from offset 1 on" in row["problem"], str(row))
        w.commit_transaction(30 * PATIENCE)
        wait_for(lambda: c.json("topics", "compact", "t")["items"][0]["result"] == "compacted", 10, "all is compacted")


@test
def readers_of_committed_data_get_the_table_whichever_markers_are_gone():
    """Each round takes a step: aborted records go, their marker gets a horizon, the marker goes."""
    with Cluster(conf={"log.cleaner.dedupe.buffer.size": 1024}) as c:
        c.create("t", assignment=[[1, 2]], cleanup_policy="compact", delete_retention_ms=0, **{"internal.segment.bytes": 3000})
        rng, table = random.Random(6), {}
        writers = [producer(c, transactional_id=f"w{n}", transaction_timeout_ms=300000) for n in range(3)]
        for w in writers:
            w.init_transactions(30 * PATIENCE)
        for turn in range(12):
            some = {w: {f"k{n}{rng.randrange(40)}": f"turn{turn}" for _ in range(6)} for n, w in enumerate(writers)}
            for w, values in some.items():
                w.begin_transaction()
                for key, value in values.items():
                    send_ok(w, "t", value, key=key)
            for w in rng.sample(writers, 3):
                if rng.random() < 0.5:
                    w.abort_transaction(30 * PATIENCE)
                else:
                    w.commit_transaction(30 * PATIENCE)
                    table |= some[w]
            end = send_ok(producer(c), "t", "end", key="k")
            wait_for(lambda: any(int(row[1]) == end for row in read(c, "t")[0]), 15, "every marker")
            c.weir("topics", "compact", "t", timeout=60)
            expect_eq(read(c, "t")[1], table | {"k": "end"}, f"the table after turn {turn}")
            if turn == 7:
                expect_eq(reassign(c, "t", {0: [3, 2, 1]}), {}, "the reassignment")
            if turn % 5 == 4:
                c.restart(c.partition("t")["leader"])
                wait_for(lambda: len(c.partition("t")["isr"]) == (3 if turn > 7 else 2), 15, "all in sync")
        for b, _, got in read_each_replica(c, "t"):
            expect_eq(got, table | {"k": "end"}, f"the table of broker {b}")


@test
def a_follower_that_rolls_often_while_it_catches_up_keeps_what_was_aborted():
    with Cluster() as c:
        c.create("t", assignment=[[1, 2, 3]], cleanup_policy="compact", min_cleanable_dirty_ratio=1,
                 **{"internal.segment.bytes": 1000})
        w, table = producer(c, transactional_id="w", transaction_timeout_ms=300000), {}
        w.init_transactions(30 * PATIENCE)
        c.kill(3)
        for turn in range(60):
            w.begin_transaction()
            send_ok(w, "t", f"{turn:0300}", key=f"k{turn // 2}")
            if turn % 2:
                w.abort_transaction(30 * PATIENCE)
            else:
                w.commit_transaction(30 * PATIENCE)
                table[f"k{turn // 2}"] = f"{turn:0300}"
        c.restart(3)
        c.wait_isr("t", [1, 2, 3])
        c.weir("topics", "compact", "t", timeout=60)
        expect("its log cannot be used" not in c.log_text(3), "broker 3 gave its log up")
        for b, _, got in read_each_replica(c, "t"):
            expect_eq(got, table, f"the table of broker {b}")


@test
def a_segment_that_a_table_lacks_is_found_and_fetched_again():
    with Cluster(conf={"log.scrub.interval.ms": 50, "log.scrub.bytes.per.second": 1 << 30}) as c:
        c.create("t", assignment=[[1, 2, 3]], cleanup_policy="compact", min_cleanable_dirty_ratio=1,
                 **{"internal.segment.bytes": 2000})
        p, table = producer(c), {}
        for i in range(40):
            key = f"k{i}" if i % 4 == 0 else "k"
            table[key] = f"{i:0800}"
            send_ok(p, "t", table[key], key=key)
        c.wait_isr("t", [1, 2, 3])
        c.weir("topics", "compact", "t", timeout=60)
        c.weir("local", "down")
        segments = sorted(glob.glob(c.log_dir(3, "t") + "/*.log"))
        for path in glob.glob(segments[len(segments) // 2][:-3] + "*"):
            os.remove(path)
        said = c.weir("log", "verify", c.log_dir(3, "t"), check=False).stdout
        expect("does not end where the next one begins" in said, said)
        c.weir("local", "up")
        c.refresh()
        wait_for(lambda: "segment was repaired" in c.log_text(3), 20, "the scrub to mend it")
        c.wait_isr("t", [1, 2, 3])
        for b, _, got in read_each_replica(c, "t"):
            expect_eq(got, table, f"the table of broker {b}")


@test
def a_round_that_a_restart_ended_is_started_again():
    with Cluster(brokers=1, conf={"log.cleaner.io.max.bytes.per.second": 1000}) as c:
        c.create("t", rf=1, cleanup_policy="compact")
        write(c, "t", {}, 5000, 10, random.Random(7))
        with subprocess.Popen([c.program, "topics", "compact", "t", "-b", c.bootstrap], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True) as asked:
            wait_for(lambda: "at work" in c.weir("topics", "compaction", "t").stdout, 10, "the round to begin")
            os.kill(asked.pid, signal.SIGSTOP)
            try:
                c.restart(1)
                c.wait_leader("t")
            finally:
                os.kill(asked.pid, signal.SIGCONT)
            c.weir("configs", "set", "brokers/1", "log.cleaner.io.max.bytes.per.second=-1")
            said = asked.communicate(timeout=60 * PATIENCE)[0]
        expect(asked.returncode == 0 and " compacted " in said and " 4990 " in said, said)


@test
def an_outdated_checkpoint_brings_no_deleted_key_back():
    """A kill leaves such a checkpoint if the replica has just fetched its log again."""
    def compact():
        send_ok(p, "t", b"filler", key=b"other")
        c.weir("topics", "compact", "t", check=False)    # broker 2 may be down

    for stops_again in (False, True):
        with Cluster(2) as c:
            c.create("t", [[1, 2]], min_insync_replicas=1, cleanup_policy="compact", min_cleanable_dirty_ratio=1,
                     delete_retention_ms=1)
            p = producer(c)
            send_ok(p, "t", b"secret", key=b"gone")
            c.kill(2)
            c.wait_isr("t", [1])
            send_ok(p, "t", None, key=b"gone")
            compact()    # gives the tombstone its delete horizon
            c.restart(2)
            c.wait_isr("t", [1, 2])
            c.kill(2)
            Path(c.log_dir(2, "t", 0)).with_name("cleaner-offset-checkpoint").write_text("0\n1\nt 0 3\n")
            for _ in range(1 + stops_again):
                c.restart(2)
                c.wait_isr("t", [1, 2])
            compact()
            for broker, _, table in read_each_replica(c, "t"):
                expect_eq(alive(table), {"other": "filler"}, f"the table of broker {broker}")


@test
def a_round_that_outlasts_the_wait_is_not_called_done():
    with Cluster(brokers=1, conf={"log.cleaner.io.max.bytes.per.second": 100}) as c:
        c.create("t", rf=1, cleanup_policy="compact")
        write(c, "t", {}, 5000, 10, random.Random(7))
        got = c.weir("topics", "compact", "t", "--timeout", "3s", check=False)
        expect(got.returncode == 3 and "goes on" in got.stdout and "1 of 1 replicas are not compacted yet" in got.stderr, f"{got}")


@test
def a_record_without_a_key_is_refused():
    with Cluster(brokers=1) as c:
        c.create("t", rf=1, cleanup_policy="compact")
        out = send(producer(c), "t", b"no key")
        expect(out.error and out.error.code() == KafkaError.INVALID_RECORD, f"the answer: {out.error}")
        send_ok(producer(c), "t", b"value", key=b"k")


@test
def damage_is_named_and_stops_nobody_else():
    with Cluster(brokers=1, conf=FAST) as c:
        rng, tables = random.Random(4), {"bad": {}, "good": {}}
        for t, table in tables.items():
            c.create(t, rf=1, min_cleanable_dirty_ratio=1, cleanup_policy="compact", **{"internal.segment.bytes": 60000})
            write(c, t, table, 5000, 100, rng)
        first = sorted(glob.glob(c.log_dir(1, "bad") + "/*.log"))[0]
        with open(first, "r+b") as f:
            f.seek(200)
            was = f.read(1)
            f.seek(200)
            f.write(bytes([was[0] ^ 1]))
        done = c.weir("topics", "compact", "bad", "good", check=False, timeout=60)
        expect(done.returncode == 4 and "damaged" in done.stdout, f"{done.returncode}: {done.stdout}{done.stderr}")
        expect(log_size(c, "good")[1] < 20000 < log_size(c, "bad")[1], f"{log_size(c, 'good')} {log_size(c, 'bad')}")
        expect("bad-0" in c.log_text(1) and "cannot be compacted" in c.log_text(1), "the log names it")
        wait_for(lambda: "cannot compact" in c.weir("cluster", "health", check=False).stdout, 10, "health to name it")
        wait_for(lambda: "no replica has" in c.weir("cluster", "health", check=False).stdout, 10, "the repair to fail")
        with open(first, "r+b") as f:
            f.seek(200)
            f.write(was)
        wait_for(lambda: "no replica has" not in c.weir("cluster", "health", check=False).stdout, 30, "the next attempt")
        c.weir("topics", "compact", "bad", timeout=60)
        expect_eq(alive(read(c, "bad")[1]), alive(tables["bad"]), "the table, when it was mended")


@test
def offsets_of_groups_outlive_the_compaction_of_their_log():
    with Cluster(conf={**FAST, "offsets.topic.num.partitions": 1, "offsets.topic.segment.bytes": 1 << 20}) as c:
        c.create("t", partitions=4)
        consumers = [Consumer({"bootstrap.servers": c.bootstrap, "group.id": f"g{n}", "log_level": 0}) for n in range(8)]
        for n in range(400):
            consumers[n % 8].commit(offsets=[TopicPartition("t", p, n * 10 + p) for p in range(4)], asynchronous=False)
        c.weir("topics", "compact", "__consumer_offsets", timeout=60)
        left = sum(log_size(c, "__consumer_offsets").values())
        leader = c.partition("__consumer_offsets")["leader"]
        c.kill(leader)
        c.wait_leader("__consumer_offsets", other_than=leader)
        for n, consumer in enumerate(consumers):
            got = [p.offset for p in consumer.committed([TopicPartition("t", p) for p in range(4)], timeout=30)]
            expect_eq(got, [(392 + n) * 10 + p for p in range(4)], f"what g{n} committed last")
            consumer.close()
        expect(left < 3 * 20000, f"the log has {left} bytes on three brokers")


@test
def the_maximum_lag_applies_without_a_further_write():
    with Cluster(1, conf=FAST) as c:
        for topic, lag_ms in ("young", 3600000), ("idle", 1000), ("restarted", 3600000):
            c.create(topic, rf=1, cleanup_policy="compact", max_compaction_lag_ms=lag_ms, min_cleanable_dirty_ratio=1)
            write(c, topic, {}, 20, 1, random.Random(1))
        wait_for(lambda: len(read(c, "idle")[0]) == 1, 60, "the idle topic to be compacted")
        expect_eq(len(glob.glob(f"{c.log_dir(1, 'young')}/*.log")), 1, "segments of a topic within its lag")
        c.restart(1)
        c.weir("configs", "set", "topics/restarted", "max.compaction.lag.ms=1000")
        wait_for(lambda: len(read(c, "restarted")[0]) == 1, 60, "records from before the restart to be compacted")
        expect_eq(len(read(c, "young")[0]), 20, "records of a topic within its lag")


if __name__ == "__main__":
    main()
