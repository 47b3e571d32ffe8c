#!/usr/bin/env python3
"""redrive.py - `weir topics redrive` commits a dead letter only after its record is written."""
import json
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import mirror, shape
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.records import SMALL, consume, consume_json, produce, run, start

CONF = {**SMALL["conf"], "share.coordinator.state.topic.num.partitions": 1}


def redrive(c, *flags, **expected):
    return run(c, "redrive", "dlq.t", *flags, **expected)


def write(c, topic, *records):
    produce(c, topic, "-i", "jsonl", data="".join(json.dumps(r) + "\n" for r in records).encode())


def letter(value, topic="t", offset=0, earlier=()):
    names = [*earlier, ("topic", topic), ("partition", "0"), ("offset", str(offset))]
    return {"value": value, "headers": [{"key": f"__dlq.errors.{k}", "value": v} for k, v in names]}


def get_progress(c):
    return c.json("groups", "export", "weir-redrive.dlq.t")["items"][0]["offset"]


@test
def rejected_records_return_as_they_were():
    def reject(n, total):
        consume(c, "t", "--share", "-g", "g", "-f", "-n", n, "--acknowledge", "reject")
        return consume_json(c, "dlq.t", "-f", "-n", total)

    def read(first):
        return [{k: r[k] for k in records[0]} for r in consume_json(c, "t", "-p", 1, "--from", first)]
    records = [{"partition": 1, "key": k, "value": v, "headers": h}
               for k, v, h in (("k", "v", [{"key": "h", "value": None}]), ("tombstone", None, []), (None, "", []))]
    with Cluster(1, CONF, NEVER_FENCED) as c:
        c.create("t", partitions=2, rf=1)
        c.create("dlq.t", rf=1, errors_deadletterqueue_group_enable="true", cleanup_policy="compact")
        c.weir("configs", "set", "groups/g", "share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq.t",
               "errors.deadletterqueue.copy.record.enable=true")
        write(c, "t", *records)
        letters = reject(3, 3)
        planned = json.loads(redrive(c, "--dry-run", "-o", "json"))
        shape.check(planned, c.weir("reference").stdout.split("## weir topics redrive\n")[1].split("`-o json`: `")[1].split("`")[0])
        expect_eq((planned["items"], read(3)), ([{"topic": "t", "records": 3, "result": "would be sent"}], []), "a dry run")
        redrive(c, "-n", 1)
        expect_eq(read(3), records[:1], "records after --count")
        redrive(c)
        expect(b"no dead letters" in redrive(c), "a third run sends letters")
        expect_eq(read(3), records, "the records")

        c.weir("configs", "set", "groups/g", "errors.deadletterqueue.copy.record.enable=false")
        reject(3, 6)
        redrive(c, code=1, says=("offset 3", "no copy", "--originals"))
        redrive(c, "--originals")
        expect_eq(read(6), records, "records that were read from their topic")

        c.weir("configs", "set", "groups/g", "errors.deadletterqueue.copy.record.enable=true")
        write(c, "t", {**letters[0], "partition": 1})
        expect_eq([h["key"] for h in reject(4, 10)[-1]["headers"]], [h["key"] for h in letters[0]["headers"]],
                  "the headers after a second pass")


@test
def a_failure_stops_the_run_at_its_letter():
    large = "x" * 3_000_000
    with Cluster(1, CONF, NEVER_FENCED) as c:
        c.create("t", rf=1)
        c.create("dlq.t", rf=1, max_message_bytes=4_000_000)
        write(c, "dlq.t", letter("a", earlier=[("topic", "old"), ("copy.omitted", "old")]), letter("b", "missing"), letter(large),
              {"value": "plain"}, letter("loop", "dlq.t"), letter("x", "__consumer_offsets"), letter(None, offset=99),
              letter(large, "missing"), letter("z"))
        redrive(c, code=7, says=("offset 1", "no topic missing"))
        c.create("missing", rf=1)
        redrive(c, code=1, says=("offset 2", "max.message.bytes"))
        expect_eq(get_progress(c), 2, "the progress")
        c.weir("configs", "set", "topics/t", "max.message.bytes=4000000")
        redrive(c, code=1, says=("offset 3", "not a dead letter"))
        redrive(c, "--skip-failed", "--originals", code=4, says=[f"skipped dlq.t-0 offset {i}" for i in range(3, 8)])
        expect(consume(c, "t").split() == [b"a", large.encode(), b"z"], "the records differ")
        redrive(c, "-g", "again", "--from", 8, "--to", "missing")
        expect_eq(consume(c, "missing"), b"b\nz\n", "the records of the other topic")
        redrive(c, "--to", "dlq.t", code=2)


@test
def an_unwritable_topic_loses_no_letter_and_later_letters_wait():
    with Cluster(2, {**CONF, "offsets.topic.replication.factor": 2}) as c:
        c.create("t", [[2]])
        c.create("up", [[1]])
        c.create("dlq.t", [[1]])
        write(c, "dlq.t", letter("first", "up"), letter("a"), letter("b"))
        redrive(c, "-n", 0)
        c.weir("configs", "set", "topics/__consumer_offsets", "min.insync.replicas=1")
        c.kill(2)
        c.wait_leader("__consumer_offsets", other_than=2, seconds=60)
        with start(c, "redrive", "dlq.t", "--timeout", 600):    # killed while its second write is in flight
            consume(c, "up", "-f", "-n", 1)
        expect(get_progress(c) <= 1, "a letter was committed before its record was written")
        with start(c, "redrive", "dlq.t", "--timeout", 600, "-g", "other") as child:
            consume(c, "up", "-f", "-n", 2)
            write(c, "dlq.t", letter("late"))
            c.restart(2)
            wait_for(lambda: child.poll() is not None, 90, "the end of the run")
            expect_eq(child.returncode, 0, f"exit code ({child.stderr.read()})")
        expect_eq(consume(c, "t"), b"a\nb\n", "the letters that existed at the start")


@test
def missing_permissions_are_named_before_anything_is_sent():
    def allow(operation, resource):
        c.weir("--controller", c.nodes[101]["address"], "acls", "allow", "ANONYMOUS", operation, resource)
    with Cluster(1, {**CONF, "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}, NEVER_FENCED) as c:
        c.weir("--controller", c.nodes[101]["address"], "topics", "create", "t", "dlq.t", "-p", "1")
        allow("write", "topics/dlq.t")
        allow("read", "topics/t")
        allow("describe", "groups/*")
        write(c, "dlq.t", letter("a"))
        for operation, resource in ("read", "groups/weir-redrive.dlq.t"), ("read", "topics/dlq.t"), ("write", "topics/t"):
            redrive(c, "--skip-failed", code=5, says=f"{operation} {resource}")
            allow(operation, resource)
        redrive(c)
        expect_eq(consume(c, "t"), b"a\n", "the records")


@test
def a_read_only_topic_stops_the_run():
    with mirror.pair() as (source, c):
        source.create("t", rf=1)
        c.weir("mirror", "create", "m", "--from", source.bootstrap, "--topics", "t")
        mirror.wait_partition_state(c, "t", "copying")
        c.create("dlq.t", rf=1)
        write(c, "dlq.t", letter("a"))
        redrive(c, "--skip-failed", code=1, says="read-only")
        expect_eq(get_progress(c), 0, "the progress")


if __name__ == "__main__":
    main()
