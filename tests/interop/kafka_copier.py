#!/usr/bin/env python3
"""kafka_copier.py - Kafka's TransactionalMessageCopier, through kills of brokers and of itself: each record once, in order."""
from apps.jvm import Program, kill_each_broker
from apps.story import Cluster, expect_eq, main, test, wait_for
from lib.clients import producer
from lib.moved import committed

N, PARTITIONS = 100000, 2


def fill(c):
    p = producer(c, enable_idempotence=True, linger_ms=5, queue_buffering_max_messages=N * PARTITIONS)
    for i in range(N):
        for n in range(PARTITIONS):
            p.produce("in", b"%d" % i, partition=n)
        p.poll(0)
    expect_eq(p.flush(60), 0, "records left")


def copier(c, n, *how):
    return Program(c, f"copier-{n}", "org.apache.kafka.tools.TransactionalMessageCopier", "--broker-list", c.bootstrap,
                   "--input-topic", "in", "--input-partition", str(n), "--output-topic", "out", "--max-messages", "-1",
                   "--consumer-group", "copiers", "--transaction-size", "50", "--transactional-id", f"copier-{n}", *how)


def copy(*how):
    with Cluster() as c:
        c.create("in", partitions=PARTITIONS)
        c.create("out", partitions=PARTITIONS)
        fill(c)

        def copied():
            return sum(p["hw"] for p in c.json("partitions", "offsets", "out")["items"] if p["role"] == "leader")
        copiers = [copier(c, n, *how) for n in range(PARTITIONS)]
        try:
            wait_for(lambda: copied() > 1000, 240, "the copiers to begin")
            kill_each_broker(c, lambda: None)
            copiers[1].process.kill()
            copiers[1].process.wait()
            copiers[1] = copier(c, 1, *how)
            for one in copiers:
                expect_eq(one.process.wait(300), 0, f"exit code; {one.text()[-1500:]}")
        finally:
            for one in copiers:
                one.__exit__()
        for n, got in committed(c, "out", PARTITIONS).items():
            expect_eq([int(m.value()) for m in got] == list(range(N)), True, f"partition {n} is a copy")


@test
def it_copies_each_record_once():
    copy()


@test
def it_copies_each_record_once_though_it_aborts():
    copy("--enable-random-aborts", "--use-group-metadata", "--group-mode")


main()
