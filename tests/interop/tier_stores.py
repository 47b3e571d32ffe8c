#!/usr/bin/python3
"""tier_stores.py - tiered storage on MinIO and SeaweedFS: Java and librdkafka read 90 MB through kills and after a restore."""
from apps.jvm import run
from lib.cluster import expect_eq, main, test
from lib.s3 import Minio, Seaweed
from object_store import KEY, Store, check_server
from tier_s3 import check_survival, read_with_librdkafka


def read_with_java(c, n):
    text = run("org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", c.bootstrap, "--topic", "t",
               "--partition", "0", "--offset", "0", "--max-messages", str(n), "--formatter-property", "print.offset=true",
               "--command-property", "auto.offset.reset=none")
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


main()
