#!/usr/bin/env python3
"""tls.py - what TLS costs: `make perf-tls`, or tests/perf/tls.py [cost] [storm].

Three brokers, each with a listener in the clear and one with TLS; brokers speak to each other in the
clear.  The same load goes to the one and to the other by turns, so that both meet the same machine;
the middle of the rounds counts.  The client encrypts on the same machine, and is part of the cost.

  cost    produce and fetch
  storm   1,000 clients of our own lose their broker and dial another at once

versus.py compares TLS with Apache Kafka's.
"""
import os
import resource
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import Failed
from lib.msg import Line
from lib.tls import TlsCluster
from run import figures, line, server_cpu_s
from weir_bench import ONE_IN_FLIGHT, Load

ROUNDS, SECONDS, CLIENTS = 3, 3, 1000


def load(c, is_tls, how):
    properties = os.path.join(c.dir, "client.properties")
    with open(properties, "w") as f:
        f.write(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={c.ca.pem}\n")
    way = (c.outside(), "t", "--command-config", properties) if is_tls else (c.bootstrap, "t")
    before = server_cpu_s(c)
    got = replace(how, seconds=SECONDS).run(*way)
    got["server_ns"] = (server_cpu_s(c) - before) * 1e9 / max(1, got["total_bytes"])
    return got


def compare(c, what, text, *args, measure=load):
    runs = {False: [], True: []}
    for _ in range(ROUNDS):
        for is_tls, into in runs.items():
            into.append(measure(c, is_tls, *args))
    for is_tls, name in ((False, "plain"), (True, "TLS")):
        middle = {k: statistics.median(r[k] for r in runs[is_tls]) for k in runs[is_tls][0]}
        line(f"{what}, {name}", text.format(**middle))


def cost():
    with TlsCluster(client_auth="none") as c:
        c.create("t", partitions=6, min_insync_replicas=2)
        flat_out = "{mb_s:.0f} MB/s; servers {server_ns:.2f} ns/B, client {client_ns_per_byte:.2f}"
        compare(c, "produce 1 KiB in 64 KiB batches, 6 connections x 5", flat_out, Load())
        compare(c, "1 KiB, one in flight", "p50 {p50_us:.0f} p99 {p99_us:.0f} us", ONE_IN_FLIGHT)
        compare(c, "fetch, 6 connections", flat_out, Load("consume", batch_size=1 << 20))


def survivors_cpu_us(c):
    return sum(time.clock_gettime(~c.brokers[b]["pid"] << 3 | 2) for b in (2, 3)) * 1e6    # clock_getcpuclockid(3)


def bring_back(c):
    c.restart(1)
    c.wait_isr("t", [1, 2, 3])
    c.weir("leaders", "elect", "--all")


def one_storm(c, is_tls):
    way = [*c.outside().split(","), c.ca.pem] if is_tls else c.bootstrap.split(",")
    before = survivors_cpu_us(c)
    with ThreadPoolExecutor() as pool, Line(c.brokers[2]["address"]) as bystander:
        run, waits = pool.submit(figures, "storm", CLIENTS, c.brokers[1]["pid"], *way), [0]
        while not run.done():
            asked = time.monotonic()
            bystander.ask("Metadata", 1, topics=[])
            waits.append(time.monotonic() - asked)
            time.sleep(0.01)
    got = {**run.result(), "server_us": (survivors_cpu_us(c) - before) / CLIENTS, "wait_ms": max(waits) * 1000}
    bring_back(c)
    return {**got, "floor_us": figures("floor_handshake", c.keys(2))["server_us"] if is_tls else 0}


def storm():
    with TlsCluster(client_auth="none", conf={"ssl.named.groups": "X25519"}) as c:    # whatever the system prefers
        c.create("t", [[1, 2, 3]])
        compare(c, f"{CLIENTS} clients, first answer after kill -9", "p99 {p99_ms:.0f} ms, a bystander waits {wait_ms:.0f}; "
                "CPU for each: servers {server_us:.0f} us, client {client_us:.0f}; a bare handshake {floor_us:.0f}",
                measure=one_storm)


PARTS = {part.__name__: part for part in (cost, storm)}

if __name__ == "__main__":
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
        for part in sys.argv[1:] or PARTS:
            PARTS.get(part, lambda: sys.exit(__doc__))()
    except Failed as why:
        sys.exit(f"perf-tls: {why}")
