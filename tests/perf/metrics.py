#!/usr/bin/env python3
"""metrics.py - what it costs to be watched: `make perf-metrics`.

    tests/perf/metrics.py [--partitions N] [--groups N] [--seconds S]

One broker with 40,000 partitions and 1,000 groups, each behind in 100 partitions.  Printed: how long /metrics takes,
what of it is the broker's CPU, and how large it is; /metrics/detail likewise; and what a producer waits: before the first
scrape (from then on the broker looks at its groups by itself), with a scrape each second, and with 1,000 slow clients.
Exit status 1 when a scrape takes 50 ms or 1 MB, half of them or more."""
import argparse
import os
import resource
import socket
import statistics
import sys
import time
import urllib.request

sys.path[:0] = [os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", where) for where in ("e2e", "packages")]
from coord_load import PARTITIONS, cpu_s, fill
from lib.clients import producer
from lib.cluster import wait_for
from lib.msg import call
from kit.watched import address, watched
from weir_bench import Load, wait_for_figures

TOPIC_PARTITIONS = 1000
SCRAPES = 30
MS_MAX, BYTES_MAX = 50, 1_000_000


def get(at, path="/metrics"):
    with urllib.request.urlopen(f"http://{at}{path}", timeout=30) as r:
        return r.read()


def scrape(at, path="/metrics"):
    """Milliseconds and bytes."""
    began = time.monotonic()
    text = get(at, path)
    return (time.monotonic() - began) * 1000, len(text)


def produce(c, seconds, how, each_second=lambda: None):
    """A light load: 500 records a second, in batches of 64 KiB."""
    before_s, began = cpu_s(c.brokers[1]["pid"]), time.monotonic()
    load = Load(rate=500, seconds=seconds).start(c.bootstrap, "load")
    while load.poll() is None:
        each_second()
        time.sleep(1)
    row = wait_for_figures(load)
    busy = (cpu_s(c.brokers[1]["pid"]) - before_s) / (time.monotonic() - began)
    print(f"a produce waits  {row['p50_us']:>6} us in the middle, {row['p99_us']:>6} us 99 %, broker {busy:4.0%} of a core: {how}",
          flush=True)


def crowd(at):
    """Half of them never end their question, the others never take their answer."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    for i in range(1000):
        s = socket.create_connection(tuple(at.split(":")))
        s.sendall(b"GET /metrics HTTP/1.1\r\n" + b"\r\n" * (i % 2))
        yield s


def main():
    args = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    args.add_argument("--partitions", type=int, default=40000)
    args.add_argument("--groups", type=int, default=1000)
    args.add_argument("--seconds", type=int, default=30, help="of a round: long enough to hold a look at the groups")
    args = args.parse_args()
    with watched(brokers=1, conf={"offsets.topic.num.partitions": 1}) as c:
        c.weir("topics", "create", "t", "-p", str(PARTITIONS))
        c.weir("topics", "create", "load", "-p", "1")
        for i in range(args.partitions // TOPIC_PARTITIONS):
            c.weir("topics", "create", f"topic-{i}", "-p", str(TOPIC_PARTITIONS), timeout=300)
        call(c, "FindCoordinator", 4, key_type=0, coordinator_keys=["g0"])
        c.wait_leader("__consumer_offsets")
        fill(c, args.groups)
        p = producer(c, batch_num_messages=10)    # how old a lag is has to be read in the log
        for i in range(PARTITIONS * 2 * PARTITIONS):
            p.produce("t", b"x" * 100, partition=i % PARTITIONS)
        p.flush(60)
        del p
        at = address(c, 1)    # out of a log of megabytes: once
        os.sync()
        for _ in range(2):
            produce(c, args.seconds, "never scraped")
        wait_for(lambda: get(at).count(b"kafka_consumergroup_members{") >= args.groups, 60, "the groups")
        pid, rows = c.brokers[1]["pid"], []
        before_s = cpu_s(pid)
        for _ in range(SCRAPES):
            rows.append(scrape(at))
        cpu_ms = (cpu_s(pid) - before_s) * 1000 / SCRAPES
        ms, size = statistics.median(r[0] for r in rows), max(r[1] for r in rows)
        print(f"/metrics         {ms:6.1f} ms in the middle, {max(r[0] for r in rows):.1f} at most, {cpu_ms:.1f} ms of CPU, "
              f"{size:,} bytes", flush=True)
        ms_all, size_all = scrape(at, "/metrics/detail")
        print(f"/metrics/detail  {ms_all:6.1f} ms, {size_all:,} bytes")
        for _ in range(2):
            produce(c, args.seconds, "a scrape each second", lambda: scrape(at))
        slow = list(crowd(at))
        produce(c, 8, f"{len(slow):,} slow clients")    # after ten seconds they are sent away
    sys.exit(ms >= MS_MAX or size >= BYTES_MAX)


if __name__ == "__main__":
    main()
