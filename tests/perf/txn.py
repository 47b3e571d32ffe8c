#!/usr/bin/env python3
"""txn.py - transactions beside Apache Kafka, with the Java client, librdkafka and franz-go.

A transaction writes one record of 100 bytes to each of three partitions. Measures how many 20 producers commit in a
second and how long one producer's takes, as method.py describes; then the cost of read_committed to a consumer of Weir.
Rows go to standard output as they are ready, single rounds to standard error.
"""
import argparse
import functools
import sys

import method
import peers
from drivers import Driver, parse_options, preheat_kafka
from lib.cluster import Failed

PARTITIONS = 3
PRODUCERS = 20
RECORDS = 200    # in each partition, of a transaction that is read

# A broker retries after this time when the producer's previous transaction is still being completed. Default: 20.
TUNING = {"add.partitions.to.txn.retry.backoff.ms": 2}


def measure_transactions(clusters, client, options):
    def run_round(peer):
        many = driver.repeat("transact", peer, "txn", PRODUCERS, 2 * options.seconds)
        return {**many, "one_ms": driver.repeat("transact", peer, "txn", 1, options.seconds)["p50_ms"]}

    rows = [method.Row(f"{PRODUCERS} producers, {client}, transactions/s", "per_s", more_is_better=True),
            method.Row(f"one producer, {client}, p50, ms", "one_ms", cause="backoff after CONCURRENT_TRANSACTIONS")]
    with Driver(options.commands[client]) as driver:
        method.compare(peers.bind_rounds(clusters, run_round), rows, options.plan)


def measure_isolation(weir, options):
    transactions = 20 if options.smoke else 500
    weir.create_topic("read", PARTITIONS)
    weir.bench("txn", "read", "-n", transactions, "-r", RECORDS, "-s", 1024)
    levels = {level: functools.partial(weir.bench, "consume", "read", "-n", transactions * RECORDS * PARTITIONS,
                                       "-p", PARTITIONS, "-X", f"isolation.level={level}")
              for level in ("read_uncommitted", "read_committed")}
    for level, rounds in method.run_rounds(levels, "mb_s", options.plan).rounds.items():
        print(f"Weir, {level}, MB/s: {method.format_spread([figures['mb_s'] for figures in rounds])}", flush=True)


def measure_all(clusters, options):
    for peer in clusters:
        peer.create_topic("txn", PARTITIONS)
    preheat_kafka(clusters, options, "transact", "txn", PRODUCERS, 160 * options.seconds)
    print(method.format_header(peers.KAFKA_VERSION), flush=True)
    for client in options.commands:
        measure_transactions(clusters, client, options)
    for peer in clusters:
        if peer.name == method.WEIR:
            measure_isolation(peer, options)


def main():
    options = parse_options(argparse.ArgumentParser(description=__doc__))
    with peers.run_peers(peers.make_peers(options.only, TUNING)) as clusters:
        measure_all(clusters, options)


if __name__ == "__main__":
    try:
        main()
    except Failed as error:
        sys.exit(f"txn: {error}")
