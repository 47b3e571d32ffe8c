#!/usr/bin/python3
"""txn.py - transactions: how long one takes, how many there are a second, and what reading only committed data costs.

    make perf-txn            or    tests/perf/txn.py [--quick] [--only weir|kafka]

Apache Kafka (where Java is; fetched as versus.py does) and then Weir, one after the other, each as three brokers with
their defaults and replication factor 3; the clients, the same for both, are tests/perf/rdkafka_bench.c on the
system's librdkafka (first generation of the protocol) and Txn.java (second).
A transaction writes one record of 100 bytes to each of three partitions.  Readers take turns with and
without isolation.level=read_committed; of each the median counts."""
import argparse
import os
import shutil
import statistics
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from versus import KafkaCluster, WeirCluster, bench, create, kafka_jars

PARTITIONS = 3
RECORDS = 200    # of a transaction that is read, in each partition


def read(c, topic, n, isolation):
    return bench(c, "consume", topic, "-n", n, "-p", PARTITIONS, "-X", f"isolation.level={isolation}")["mb_s"]


def java(c, *args):
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "Txn.java")
    said = subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", kafka_jars() + "/*", source, c.bootstrap, *map(str, args)],
                          stdout=subprocess.PIPE, text=True, timeout=600, check=True).stdout
    return {k: float(v) for k, v in (word.split("=") for word in said.splitlines()[-1].split())}


def note(rows, client, one, many):
    rows[f"{client}, one producer: a transaction, p50, ms"] = one["p50_us"] / 1000
    rows[f"{client}, one producer: a transaction, p99, ms"] = one["p99_us"] / 1000
    rows[f"{client}, 20 producers: transactions/s"] = many["txn_s"]


def measure(make, o):
    rows = {}
    with make() as c:
        for topic in ("one", "many", "read"):
            create(c, topic, PARTITIONS)
        if shutil.which("javac"):    # and the servers' JVMs compile meanwhile
            many = java(c, "many", 20, 3 * o.seconds, o.seconds)
            note(rows, "Java", java(c, "one", 1, o.seconds, o.seconds), many)
        many = bench(c, "txn", "many", "-j", 20, "-n", o.transactions // 5)
        note(rows, "librdkafka", bench(c, "txn", "one", "-n", o.transactions), many)
        bench(c, "txn", "read", "-n", o.reads, "-r", RECORDS, "-s", 1024)
        n = o.reads * RECORDS * PARTITIONS
        got = {"read_uncommitted": [], "read_committed": []}
        for i in range(2 * o.rounds + 2):
            isolation = list(got)[i % 2]
            mb_s = read(c, "read", n, isolation)
            if i >= 2:
                got[isolation].append(mb_s)
        for isolation, v in got.items():
            rows[f"{isolation}, MB/s"] = statistics.median(v)
        print(f"{make.__name__}: {rows} {got}", file=sys.stderr, flush=True)
    return rows


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n\n", maxsplit=1)[0])
    p.add_argument("--quick", action="store_true", help="a fifth of everything")
    p.add_argument("--only", choices=("weir", "kafka"))
    o = p.parse_args()
    o.transactions, o.reads, o.rounds, o.seconds = (500, 200, 5, 5) if o.quick else (2500, 1000, 7, 25)
    kafka, weir = {}, {}
    if o.only != "weir" and (shutil.which("java") or o.only):
        kafka = measure(KafkaCluster, o)
    if o.only != "kafka":
        weir = measure(WeirCluster, o)
    print("| measure | Apache Kafka | Weir | ratio |\n|---|---|---|---|")
    for name in weir or kafka:
        k, w = kafka.get(name), weir.get(name)
        ratio = "" if not k or not w else f"{max(k / w, w / k):.1f}x"
        print(f"| {name} | {'' if k is None else f'{k:,.2f}'} | {'' if w is None else f'{w:,.2f}'} | {ratio} |")


if __name__ == "__main__":
    main()
