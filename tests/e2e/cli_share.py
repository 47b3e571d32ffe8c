#!/usr/bin/env python3
"""cli_share.py - `weir topics consume --share`: limits, acknowledgements, slow readers and failures."""
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Producer
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.msg import call_at
from lib.records import LIMIT_S, command, consume, consume_json, number_lines, produce, read_until, start
from lib.secure import Secure

GROUP_RESOURCE = 32
CONF = {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1, "group.share.min.record.lock.duration.ms": 1000,
        "group.share.max.record.lock.duration.ms": 3600000, "group.share.record.lock.duration.ms": 600000}


def configure(c, group, **configs):
    """The group starts at the earliest offset.  It works with Apache Kafka too."""
    rows = [{"name": k.replace("_", "."), "config_operation": 0, "value": str(v)}
            for k, v in {"share.auto.offset.reset": "earliest", **configs}.items()]
    got = call_at(c.bootstrap.split(",")[0], "IncrementalAlterConfigs", 1,
                  resources=[{"resource_type": GROUP_RESOURCE, "resource_name": group, "configs": rows}])
    expect_eq(got["responses"][0]["error_code"], 0, f"the configs of {group}: {got}")


def take(c, topic, group, n, *flags):
    return consume(c, topic, "--share", "-g", group, "--follow", "-n", n, *flags)


def sort_numbers(output):
    return sorted(map(int, output.split()))


def check_limits_and_actions(c):
    """With a limit of two deliveries, a record that is acquired without being printed would soon be missing."""
    configure(c, "limits", share_delivery_count_limit=2)
    c.create("jobs", partitions=3, rf=c.n)
    for partition, codec in enumerate(("none", "zstd", "gzip")):
        produce(c, "jobs", "-p", partition, "-z", codec, data=number_lines(10 * partition, 10 * partition + 10))
    expect_eq(sort_numbers(take(c, "jobs", "limits", 30, "--acknowledge", "release")), list(range(30)), "released records")
    taken = take(c, "jobs", "limits", 1) + take(c, "jobs", "limits", 7) + take(c, "jobs", "limits", 22)
    expect_eq(sort_numbers(taken), list(range(30)), "the records of three runs")
    produce(c, "jobs", data=b"30\n")
    expect_eq(take(c, "jobs", "limits", 1), b"30\n", "the record after the accepted ones")


def check_dead_letters_and_gaps(c):
    c.create("dlq.events", rf=1, errors_deadletterqueue_group_enable="true")
    configure(c, "gaps", share_isolation_level="read_committed", errors_deadletterqueue_topic_name="dlq.events",
              errors_deadletterqueue_copy_record_enable="true")
    c.create("events", rf=1)
    writer = Producer({"bootstrap.servers": c.bootstrap, "transactional.id": "w", "log_level": 0})
    writer.init_transactions(LIMIT_S)
    for value, end in ((b"bad", writer.commit_transaction), (b"aborted", writer.abort_transaction),
                       (b"good", writer.commit_transaction)):
        writer.begin_transaction()
        writer.produce("events", value, key=b"\xff", headers=[("h", value), ("null", None)])
        expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")
        end(LIMIT_S)
    expect_eq(take(c, "events", "gaps", 1, "--acknowledge", "reject"), b"bad\n", "the rejected record")
    expect_eq(consume(c, "dlq.events", "-f", "-n", 1), b"bad\n", "its dead letter")
    expect_eq(take(c, "events", "gaps", 1, "-o", "jsonl"), consume(c, "events", "--from", 1, "-f", "-n", 1, "-o", "jsonl"),
              "a record with all its fields")
    wait_for(lambda: b"no records left" in subprocess.run(
        command(c, "consume", "events", "--share", "-g", "gaps"), capture_output=True, timeout=LIMIT_S, check=True).stderr, 60, "the markers to be finished as gaps")


def check_readers(c):
    configure(c, "readers")
    c.create("lines", rf=1)
    produce(c, "lines", data=number_lines(0, 5))
    with start(c, "consume", "lines", "--share", "-g", "readers", "-f") as child:
        expect_eq(read_until(child.stdout.fileno(), b"1\n"), b"0\n1\n", "the records that the reader takes")
        child.stdout.close()
        expect_eq(child.wait(LIMIT_S), -signal.SIGPIPE, "the end after a closed pipe")
    with open("/dev/full", "wb") as full, start(c, "consume", "lines", "--share", "-g", "readers", "-f", stdout=full) as child:
        expect_eq(child.wait(LIMIT_S), 1, "the exit code with a full disk")
    expect_eq(sort_numbers(take(c, "lines", "readers", 3)), [2, 3, 4], "the records that did not reach a reader")


def outlasts_lock(c, group):
    """The reader waits for four renewals, which come at a third of the lock time each.  A starved command may miss one."""
    configure(c, group, share_record_lock_duration_ms=1500)
    with start(c, "consume", "lines", "--share", "-g", group, "-f", "-n", 1, "--explain") as child:
        for _ in range(2 * 4):    # requests and responses
            read_until(child.stderr.fileno(), b"ShareAcknowledge")
        expect_eq(child.communicate(timeout=LIMIT_S)[0], b"0\n", "the record")
        return child.returncode == 0


def check_new_group(c):
    c.create("old", rf=1)
    produce(c, "old", data=b"skipped\n")
    expect_eq(consume(c, "old", "--share", "-g", "new", "--timeout", "60s", "-o", "json",
                      says=("starts at the latest offset", "weir groups reset-offsets new old --to earliest")),
              b'{"kind":"RecordList","version":1,"items":[]}\n', "the records of a new group")
    consume(c, "typo", "--share", "-g", "new", code=7, says="no such topic")


@test
def records_are_taken_as_from_a_queue():
    with Cluster(conf=CONF, controller_conf=NEVER_FENCED) as c:
        check_limits_and_actions(c)
        check_dead_letters_and_gaps(c)
        check_readers(c)
        expect(any(outlasts_lock(c, f"slow-{i}") for i in range(8)), "a slow reader's record was never accepted")
        check_new_group(c)
        consume(c, "old", "-g", "classic")
        consume(c, "old", "--share", "-g", "classic", code=1, says="GROUP_ID_NOT_FOUND")
        for flags in (("--from", 0), ("--until", 1), ("-p", 0), ("--isolation-level", "read_committed"), ("-X", "a=b")):
            consume(c, "old", "--share", "-g", "g", *flags, code=2, says="does not apply to --share: ")
        for flags in (("--share",), ("--acknowledge", "accept"), ("--share", "-g", "g", "--acknowledge", "x"),
                      ("--share", "-g", "g", "-f", "--acknowledge", "release")):
            consume(c, "old", *flags, code=2, says="error:")


@test
def a_follower_outlasts_the_kill_of_every_broker():
    with Cluster(conf=CONF) as c:
        configure(c, "g", share_delivery_count_limit=10)
        c.create("t", partitions=3, min_insync_replicas=2)
        with open(f"{c.dir}/printed", "wb") as out, \
                start(c, "consume", "t", "--share", "-g", "g", "-f", stdout=out, stderr=subprocess.DEVNULL) as child:
            def write_and_await(first):
                for partition in range(3):
                    produce(c, "t", "-p", partition, data=b"%d\n" % (first + partition))

                def is_printed():
                    with open(out.name, "rb") as f:
                        return set(sort_numbers(f.read())) == set(range(first + 3))
                wait_for(is_printed, 90, f"the records from {first} on")

            write_and_await(0)
            for node in (1, 2, 3):
                c.kill(node)
                write_and_await(3 * node)
                c.restart(node)
                wait_for(lambda: all(len(p["isr"]) == 3 for p in c.json("partitions", "list", "t")["items"]), 60, "a full ISR")
            child.send_signal(signal.SIGTERM)
            expect(child.wait(LIMIT_S) in (0, 1), "the command did not end by itself")


@test
def it_authenticates_and_names_a_missing_acl():
    with Secure(brokers=1, conf=CONF, controller_conf=NEVER_FENCED) as c:
        c.weir("topics", "create", "t", "-p", "1")
        c.weir("configs", "set", "groups/g", "share.auto.offset.reset=earliest")
        produce(c, "t", data=b"secret\n")
        c.add_user("alice", "alice-password")
        with open(os.environ["WEIR_COMMAND_CONFIG"]) as admin, open(c.path("alice"), "w") as f:
            f.writelines(line for line in admin if not line.startswith("sasl.jaas.config"))
            f.write("sasl.username=alice\nsasl.password=alice-password\n")
        alice = ("--command-config", f.name)
        for resource in ("topics/t", "groups/g"):
            consume(c, "t", "--share", "-g", "g", *alice, code=5, says=f"weir acls allow alice read {resource}")
            c.weir("acls", "allow", "alice", "read", resource)
        expect_eq([r["value"] for r in consume_json(c, "t", "--share", "-g", "g", "-f", "-n", 1, *alice)], ["secret"], "records")


if __name__ == "__main__":
    main()
