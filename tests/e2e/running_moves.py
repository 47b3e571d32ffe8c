#!/usr/bin/env python3
"""running_moves.py - throttles hold up no writes, and commands tell a running move from a fault."""
import json
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import logdirs
from lib.clients import producer, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.history import Load
from lib.wire import reassign, reassignments, set_config
from metrics import metrics
from reassign import BROKER, TOPIC

CLEANER_RATE = "log.cleaner.io.max.bytes.per.second"
DIRS_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
LAG_FOR_EVER = {"replica.lag.time.max.ms": 3600000}


def fill(c, topic):
    p = producer(c)
    for _ in range(20):
        send_ok(p, topic, os.urandom(50000))


def move(c, targets):
    expect_eq(reassign(c, "t", {0: targets}), {}, "refusals")
    wait_for(lambda: not reassignments(c), 60, "the end of the move")


def start_endless_move(c):
    c.create("t", [[1, 2]], min_insync_replicas=1)
    fill(c, "t")
    c.weir("replicas", "set-factor", "t", "3", "--throttle", "1kB/s", "--no-wait")


def replicate_record(c, p, record):
    send_ok(p, "t", record)
    wait_for(lambda: record in c.log_bytes(2, "t"), 30, "the record to reach broker 2")


def read_under_replicated(c):
    return metrics(c, 1)["kafka_server_replicamanager_underreplicatedpartitions", ()]


def read_health(c, *flags):
    return c.weir("cluster", "health", *flags, check=False).stdout


def verify(c, *names):
    return c.weir("partitions", "verify", *names, "--dir", c.dir, check=False)


@test
def no_throttle_holds_back_a_follower_that_writes_wait_for():
    """A fenced follower keeps fetching. The high watermark waits for it as soon as it may join."""
    for side in ("leader", "follower"):
        with Cluster(2, LAG_FOR_EVER) as c:
            c.create("t", [[1, 2]], min_insync_replicas=1)
            c.weir("brokers", "fence", "2")
            c.wait_isr("t", [1])
            p = producer(c)
            # Leaving the ISR resets "caught up". Three records in lockstep make the leader see it again.
            records = [b"step 1", b"step 2", b"step 3"]
            for record in records:
                replicate_record(c, p, record)
            set_config(c, BROKER, "", **{f"{side}.replication.throttled.rate": 1})
            set_config(c, TOPIC, "t", **{f"{side}.replication.throttled.replicas": "*"})
            c.weir("topics", "create", "other")    # returns once the brokers have the current metadata
            records += [b"first" * 1000, b"second"]
            replicate_record(c, p, records[-2])    # it uses up the rate
            send_ok(p, "t", records[-1])
            c.weir("brokers", "unfence", "2")

            # Until the leader has learnt of the unfencing, a write does not wait for the follower.
            def write_and_check_isr(c=c, p=p, records=records):
                records.append(b"later")
                send_ok(p, "t", records[-1])
                return sorted(c.partition("t")["isr"]) == [1, 2]
            wait_for(write_and_check_isr, 30, "the follower to join the ISR")
            expect_eq(values(c, "t"), records, f"the records, with the {side}'s throttle")


@test
def the_throttle_of_a_move_does_not_slow_a_restarted_follower():
    with Cluster() as c:
        start_endless_move(c)
        c.kill(2)
        c.wait_isr("t", [1])
        fill(c, "t")
        c.restart(2)
        c.wait_isr("t", [1, 2])
        expect(reassignments(c), "the move is still throttled")


@test
def a_replica_that_is_being_copied_is_not_reported_as_a_fault():
    with Cluster() as c:
        start_endless_move(c)
        done = verify(c, "t")
        expect(done.returncode == 0 and "still being copied to broker 3" in done.stderr, f"verify: {done}")
        expect("replicas status" in read_health(c), read_health(c))
        expect("1 only because of a move" in read_health(c, "-o", "json"), read_health(c, "-o", "json"))
        expect_eq(read_under_replicated(c), 0, "the gauge during a move")
        c.kill(2)
        wait_for(lambda: read_under_replicated(c) == 1, 30, "the gauge to count a failed follower")
        expect("higher --throttle" not in c.weir("replicas", "status").stderr, "a warning although writes succeed")
        c.weir("configs", "set", "topics/t", "min.insync.replicas=2")
        expect("higher --throttle" in c.weir("replicas", "status").stderr, "no warning that the throttle prolongs the outage")
        expect("because of a move" not in read_health(c, "-o", "json"), "a failure passes for a move")


@test
def the_throttle_of_a_move_is_not_cloned_or_replaced_silently():
    with Cluster() as c:
        start_endless_move(c)
        c.weir("topics", "clone", "t", "u")
        configs = c.weir("configs", "get", "topics/u").stdout
        expect("throttled" not in configs and "min.insync.replicas" in configs, configs)
        c.create("v", [[1]])
        for rate, is_replaced in (("1kB/s", False), ("1MB/s", True)):
            said = c.weir("replicas", "set-factor", "v", "2", "--throttle", rate, "--dry-run").stderr
            expect_eq("share one rate" in said, is_replaced, f"the note for {rate}: {said}")


@test
def replicas_on_drained_or_absent_brokers_are_named():
    with Cluster() as c:
        c.create("gone", [[1, 3]])
        c.create("t", [[1]])
        send_ok(producer(c), "gone", b"a")
        c.weir("topics", "delete", "gone", "--yes")
        c.weir("brokers", "drain", "3")
        warning = "broker 3 is drained, but gets 1 replica"
        wait_for(lambda: warning in c.weir("topics", "undelete", "gone", "--dry-run", check=False).stderr, 30, "the warning")
        plan = Path(c.dir, "plan.json")
        plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": [3]}]}))
        expect(warning in c.weir("replicas", "reassign", "--plan", str(plan), "--dry-run").stderr, "a plan's warning")
        c.weir("brokers", "fence", "2")
        expect("broker 2 is out of service" in c.weir("brokers", "undrain", "3").stderr, "the note of an undrain")


@test
def a_move_of_leaders_does_not_undo_a_drain_that_starts_with_it():
    with Cluster(4) as c, ThreadPoolExecutor(1) as pool:
        c.create("t", partitions=12)
        for _ in range(10):
            leaders = pool.submit(c.weir, "leaders", "move", "--from", "1", check=False)
            c.weir("brokers", "drain", "1")
            leaders.result()
            wait_for(lambda: not reassignments(c), 60, "the end of the moves")
            expect_eq([b["replicas"] for b in c.json("brokers", "list")["items"] if b["id"] == 1], [0], "the drained broker's replicas")
            said = c.weir("brokers", "undrain", "1").stderr
            expect("is drained" not in said, said)


@test
def a_drain_fails_if_its_broker_gets_a_replica_meanwhile():
    with Cluster() as c, ThreadPoolExecutor(1) as pool:
        c.create("t", [[1, 2]])
        fill(c, "t")
        drain = pool.submit(c.weir, "brokers", "drain", "2", "--throttle", "1kB/s", check=False)
        wait_for(lambda: reassignments(c), 30, "the move")
        c.create("late", [[2]])
        c.weir("configs", "set", "topics/t", "follower.replication.throttled.replicas=", "leader.replication.throttled.replicas=")
        done = drain.result()
        expect(done.returncode == 4 and "1 new replica" in done.stderr, f"{done}")


@test
def of_two_simultaneous_fences_only_one_passes_the_check():
    with Cluster() as c, ThreadPoolExecutor(2) as pool:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        for _ in range(5):
            list(pool.map(lambda broker: c.weir("brokers", "fence", broker, check=False), "12"))
            expect(len(c.partition("t")["isr"]) >= 2, "both brokers were fenced")
            for broker in "12":
                c.weir("brokers", "unfence", broker)
            c.wait_isr("t", [1, 2, 3])


@test
def simultaneous_restarts_of_a_local_node_take_turns():
    with Cluster(1) as c, ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda _: c.weir("local", "restart", "1", timeout=120), range(3)))
        c.refresh()
        expect(c.nodes[1]["pid"], "the broker's process is not known")


@test
def misspelt_names_are_not_ignored_silently():
    with Cluster(1) as c:
        c.create("t", [[1]])
        for unknown in ("nope", "t-7", "t-00"):
            done = verify(c, "t-0", unknown)
            expect(done.returncode == 7 and unknown in done.stderr, f"verify: {done}")
        for key, is_unknown in (("retention.mss", True), ("retention.ms", False)):
            expect_eq("not a topic config" in c.weir("configs", "unset", "topics/t", key).stderr, is_unknown, key)
        plan = Path(c.dir, "plan.json")
        for key, is_unknown in (("logdirs", True), ("log_dirs", False)):
            plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, "replicas": [1], key: ["any"]}]}))
            said = c.weir("replicas", "reassign", "--plan", str(plan), "--dry-run").stderr
            expect_eq(f'"{key}" is ignored' in said, is_unknown, f"the warning for {key}: {said}")


@test
def buffered_appends_are_no_difference_between_replicas():
    with Cluster() as c:
        c.create("t", partitions=4, flush_ack="fsync")
        with Load(c, "t", 4, rate=400, read=False) as load:
            for _ in range(3):
                load.progress(100)
                done = verify(c, "t")
                expect_eq(done.returncode, 0, f"verify under load: {done.stderr}")


@test
def verify_reports_the_missing_files_of_a_replica_that_a_move_removes():
    with Cluster() as c:
        start_endless_move(c)
        expect_eq(reassign(c, "t", {0: [1, 3]}), {}, "refusals")
        c.kill(2)
        c.wait_isr("t", [1])
        path = c.log_dir(2, "t")
        os.rename(path, path + ".away")
        done = verify(c, "t")
        os.rename(path + ".away", path)
        expect(done.returncode == 1 and "missing" in done.stdout and "broker 2 is out of sync" in done.stderr, f"{done}")


@test
def replicas_that_all_end_below_the_high_watermark_are_not_called_equal():
    with Cluster(2) as c:
        c.create("t", [[1, 2]])
        send_ok(producer(c), "t", b"a")
        dirs = [os.path.dirname(c.log_dir(broker, "t")) for broker in (1, 2)]
        c.weir("local", "down")
        for below, verdict, code in (("1", "equal", 0), ("2", "missing", 1)):
            done = subprocess.run([c.program, "log", "compare", *dirs, "--partition", "t-0", "--below", below, "-o", "json"],
                                  capture_output=True, text=True, timeout=60, check=False)
            expect_eq((json.loads(done.stdout)["items"][0]["verdict"], done.returncode), (verdict, code), f"below {below}")


@test
def moves_that_end_during_a_verification_are_no_difference():
    with Cluster() as c, ThreadPoolExecutor(1) as pool:
        c.create("t", [[1, 2]])
        fill(c, "t")
        moves = pool.submit(lambda: [move(c, [1, 3 - i % 2]) for i in range(12)])
        while not moves.done():
            done = verify(c, "t")
            expect_eq(done.returncode, 0, f"verify: {done}")
        moves.result()


def write_one_key(c):
    c.create("t", [[1, 2]], cleanup_policy="compact", min_insync_replicas=1)
    p = producer(c)
    for value in [b"outdated" * 1000] * 50 + [b"latest"]:
        send_ok(p, "t", value, key=b"k")


@test
def compact_follows_a_replica_to_its_new_broker():
    with Cluster(conf={CLEANER_RATE: 100}) as c:
        write_one_key(c)
        command = [c.program, "topics", "compact", "t", "-b", c.bootstrap, "-o", "json", "--timeout", "5m"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as running:
            try:
                wait_for(lambda: c.weir("topics", "compaction", "t").stdout.count("at work") == 2, 30, "the start")
                running.send_signal(signal.SIGSTOP)
                move(c, [1, 3])
                c.weir("configs", "set", "brokers/", f"{CLEANER_RATE}=-1")
            finally:
                running.send_signal(signal.SIGCONT)
            rows = json.loads(running.communicate(timeout=60 * PATIENCE)[0])["items"]
        expect_eq(sorted((r["broker"], r["result"]) for r in rows), [(1, "compacted"), (3, "compacted")], "the results")
        expect_eq(running.returncode, 0, "the exit code")
        expect(b"outdated" not in c.log_bytes(3, "t"), "the new replica has outdated values")


@test
def compact_reaches_the_last_record_after_a_move_between_directories():
    with Cluster(2, {"log.cleaner.backoff.ms": 3600000}) as c:
        dirs = logdirs.two_dirs(c)[1]
        write_one_key(c)
        c.weir("configs", "set", "brokers/", f"{DIRS_RATE}=1")
        target, = (d for d in dirs if not logdirs.hosted(c, 1, d, "t", 0))
        expect_eq(logdirs.move(c, 1, target, "t", [0]), {0: 0}, "the move")
        with ThreadPoolExecutor(1) as pool:
            compaction = pool.submit(c.weir, "topics", "compact", "t")
            wait_for(lambda: any(r["broker"] == 1 and r["next_in_ms"] == 0 for r in c.json("topics", "compaction", "t")["items"]),
                     30, "the request to wait for the move")
            c.weir("configs", "unset", "brokers/", DIRS_RATE)
            compaction.result()
        expect(logdirs.hosted(c, 1, target, "t", 0), "the replica has not moved")
        expect_eq(values(c, "t"), [b"latest"], "the records")


@test
def a_replica_that_is_being_copied_is_not_called_compacted():
    with Cluster() as c:
        write_one_key(c)
        set_config(c, BROKER, "", **{"follower.replication.throttled.rate": 1})
        set_config(c, TOPIC, "t", **{"follower.replication.throttled.replicas": "*"})
        p = producer(c)
        for i in range(40):
            send_ok(p, "t", os.urandom(50000), key=b"%d" % i)
        expect_eq(reassign(c, "t", {0: [1, 2, 3]}), {}, "refusals")
        rows = c.json("topics", "compact", "t")["items"]
        expect_eq(sorted((r["broker"], r["result"]) for r in rows), [(1, "compacted"), (2, "compacted"), (3, "in part")], "the results")


if __name__ == "__main__":
    main()
