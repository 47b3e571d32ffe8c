#!/usr/bin/env python3
"""kafka_streams.py - Kafka Streams' own word count while brokers and an instance are killed."""
import struct
from collections import defaultdict

from apps.jvm import kill_each_broker, properties
from apps.kafka_server import SmallProgram
from apps.story import Cluster, expect_eq, main, test, wait_for
from lib.clients import producer, send_ok
from lib.moved import committed

INPUT, OUTPUT = "streams-plaintext-input", "streams-wordcount-output"
WORDS = ("log", "leader", "epoch", "replica", "offset", "broker")


class Count:
    """Lines go in; of each word must come out 1, 2, 3 ... up to how often it was written."""

    def __init__(self, c):
        self.c, self.lines = c, 0
        c.create(INPUT, partitions=3, rf=c.n)
        c.create(OUTPUT, partitions=3, rf=c.n)
        self.p = producer(c, enable_idempotence=True)

    def instance(self, n, guarantee, **options):
        return SmallProgram(self.c, f"streams-{n}", "org.apache.kafka.streams.examples.wordcount.WordCountDemo",
                            properties(self.c, f"streams-{n}.properties", bootstrap_servers=self.c.bootstrap,
                                       application_id="count", state_dir=f"{self.c.dir}/state-{n}", commit_interval_ms=100,
                                       processing_guarantee=guarantee, replication_factor=self.c.n, **options))

    def write(self, n=50):
        for i in range(n):
            send_ok(self.p, INPUT, " ".join(WORDS).encode(), partition=i % 3)
        self.lines += n

    def counts(self):
        got = defaultdict(list)
        for messages in committed(self.c, OUTPUT, 3).values():
            for m in messages:
                got[m.key().decode()].append(struct.unpack(">q", m.value())[0])
        return got

    def wait(self):
        wait_for(lambda: {word for word, got in self.counts().items() if self.lines in got} >= set(WORDS), 300,
                 f"{self.lines} of each word")


def count_through_kills(guarantee):
    with Cluster() as c:
        count = Count(c)
        with count.instance(1, guarantee) as one, count.instance(2, guarantee) as two:
            def work():
                count.write()
                count.wait()
            work()
            kill_each_broker(c, work)
            two.process.kill()
            work()
            one.end()
        return count.lines, count.counts()


@test
def a_word_count_counts_every_word():
    count_through_kills("at_least_once")


@test
def a_word_count_with_exactly_once_v2_counts_no_word_twice():
    lines, counts = count_through_kills("exactly_once_v2")
    for word, got in counts.items():
        expect_eq(got, list(range(1, lines + 1)), f"counts of {word}")


if __name__ == "__main__":
    main()
