#!/usr/bin/env python3
"""app_follower_reads.py - consumers with client.rack, on the Java client and a recent librdkafka."""
from apps.fetch import python
from apps.story import main, test
from lib.kafka_dump import kafka_tools
from lib.racks import check_rack_consumer


@test
def java_reads_from_its_rack_and_survives_that_follower():
    java = kafka_tools()
    check_rack_consumer(lambda c: [*java, "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", c.bootstrap,
                                   "--topic", "t", "--partition", "0", "--offset", "earliest", "--command-property", "client.rack=c"])


@test
def librdkafka_reads_from_its_rack_and_survives_that_follower():
    command = python("confluent-kafka", "rack_consumer.py")
    check_rack_consumer(lambda c: [*command, c.bootstrap, "c"])


if __name__ == "__main__":
    main()
