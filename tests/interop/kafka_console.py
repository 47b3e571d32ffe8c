#!/usr/bin/env python3
"""kafka_console.py - Kafka's console consumer in a group of either protocol, as Kafka's own tools describe it."""
import json
import re

from apps.jvm import Program, run
from apps.story import Cluster, expect, expect_eq, main, test, wait_for
from lib.clients import producer

N = 1000


def write(c, first):
    p = producer(c, enable_idempotence=True)
    for i in range(first, first + N):
        p.produce("t", b"%d" % i, key=b"%d" % i)
    expect_eq(p.flush(60), 0, "records left")


def group_of(protocol):
    with Cluster() as c:
        def consumer(n):
            return Program(c, f"console-{n}", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server",
                           c.bootstrap, "--topic", "t", "--group", "g", "--from-beginning", "--command-property",
                           f"group.protocol={protocol}")

        def shares():
            """How many partitions each member has; none while nobody knows the group."""
            found = c.weir("groups", "members", "g", "-o", "json", check=False)
            return found.returncode == 0 and [m["partitions"] for m in json.loads(found.stdout)["items"]]

        def read():
            return [int(line) for one in (first, second) for line in one.text().split("\n")[:-1] if line.isdigit()]
        c.create("t", partitions=4)
        write(c, 0)
        with consumer(1) as first, consumer(2) as second:
            wait_for(lambda: shares() == [2, 2], 240, "two consumers to share")
            wait_for(lambda: len(read()) >= N, 60, "the first records")
            text = run("org.apache.kafka.tools.consumer.group.ConsumerGroupCommand", "--bootstrap-server", c.bootstrap,
                       "--describe", "--group", "g", "--members")
            expect_eq(len(re.findall(r"^g +.* console-consumer +2 *$", text, re.M)), 2, f"members in {text}")
            text = run("org.apache.kafka.tools.GroupsCommand", "--bootstrap-server", c.bootstrap, "--list")
            expect(re.search(rf"^g +{protocol} +consumer *$", text, re.I | re.M), text)
            write(c, N)
            wait_for(lambda: len(read()) >= 2 * N, 60, "the other records")
            first.end()
            second.end()
            expect_eq(set(read()), set(range(2 * N)), "records")
        expect_eq(c.json("groups", "lag", "g")["items"][0]["lag"], 0, "lag")


@test
def a_group_of_the_classic_protocol():
    group_of("classic")


@test
def a_group_of_the_consumer_protocol():
    group_of("consumer")


main()
