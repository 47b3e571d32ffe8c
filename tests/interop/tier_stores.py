#!/usr/bin/env python3
"""tier_stores.py - tiered storage on MinIO and SeaweedFS: Java and librdkafka read 90 MB through kills and after a restore."""
from apps.jvm import run
from lib.clients import producer
from lib.cluster import expect, expect_eq, main, test
from lib.s3 import Minio, Seaweed
from lib.tier import LATEST, Tiered, get_offset, make_value, read_records
from object_store import KEY, Store, check_server
from tier_s3 import check_survival, read_with_librdkafka


def read_with_java(c, n, isolation="read_uncommitted"):
    text = run("org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", c.bootstrap, "--topic", "t",
               "--partition", "0", "--offset", "0", "--max-messages", str(n), "--formatter-property", "print.offset=true",
               "--command-property", "auto.offset.reset=none", "--isolation-level", isolation)
    rows = (line.removeprefix("Offset:").split("\t") for line in text.splitlines() if line.startswith("Offset:"))
    return [(int(offset), value.encode()) for offset, value in rows]


def check_long_listing(s3):
    keys = [f"many/{n:04}+" for n in range(1100)]
    with Store(f"http://{s3.host}", **KEY) as s:
        for key in keys:
            s.call("put", key, 0, 1)
        expect_eq(s.list("many/"), [f"{key}:1" for key in keys], "a listing of two pages")


def check_store(server):
    with server as s3:
        check_server(s3)
        check_long_listing(s3)
        check_survival(s3, {"Java": read_with_java, "librdkafka": read_with_librdkafka}, step=10000, kills=3)


@test
def minio_keeps_every_record():
    check_store(Minio())


@test
def seaweedfs_keeps_every_record():
    check_store(Seaweed())


@test
def java_skips_aborted_remote_records():
    """The transactions of two producers overlap and span several objects; every third is aborted."""
    with Minio() as s3, Tiered(store=s3.make_options()) as c:
        c.create_tiered("t")
        producers = [producer(c, transactional_id=name, batch_size=4096) for name in "ab"]
        for p in producers:
            p.init_transactions(60)
        for n in range(22):
            p = producers[n % 2]
            if n >= 2:
                (p.commit_transaction if (n - 2) % 3 else p.abort_transaction)(60)
            if n < 20:
                p.begin_transaction()
                for i in range(n * 40, n * 40 + 40):
                    p.produce("t", make_value(i))
                expect_eq(p.flush(60), 0, "unsent records")
        c.wait_uploaded("t", get_offset(c, "t", LATEST))
        c.wait_only_remote("t", 780)
        c.kill(c.wait_leader("t"))
        committed = [make_value(i) for i in range(800) if i // 40 % 3]
        got = read_with_java(c, len(committed), "read_committed")
        expect([value for _, value in got] == committed, "Java did not read exactly the committed records")
        expect(got == read_records(c, "t"), "librdkafka disagrees")


main()
