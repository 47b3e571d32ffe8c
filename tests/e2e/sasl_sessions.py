#!/usr/bin/env python3
"""sasl_sessions.py - long commands outlast their SASL sessions, and a strict SCRAM server is explained."""
import contextlib
import json
import os
import re
import struct
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import PATIENCE, WEIR, expect, expect_eq, main, test
from lib.old_source import OldSource, read_frame
from login import Guarded

SESSION_MS = int(3000 * PATIENCE)


def log_in(c, address):
    path = Path(c.dir, "alice.properties")
    if not path.exists():
        c.add("alice", "a long password")
        path.write_text("security.protocol=SASL_PLAINTEXT\nsasl.username=alice\nsasl.password=a long password\n")
        path.chmod(0o600)
    return "-b", address, "--command-config", str(path)


@contextlib.contextmanager
def running(*args, stderr=subprocess.PIPE):
    with subprocess.Popen([WEIR, *args], stdout=subprocess.PIPE, stderr=stderr, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def produce(c, topic, text):
    subprocess.run([WEIR, "topics", "produce", topic, "-b", c.bootstrap], input=text, text=True, check=True,
                   capture_output=True, timeout=60 * PATIENCE)


@test
def benchmarks_and_share_consumers_renew_their_sessions():
    with Guarded(f"connections.max.reauth.ms={SESSION_MS}\n") as c:
        login = log_in(c, c.outside)
        c.create("jobs", rf=1)
        c.weir("configs", "set", "groups/workers", "share.auto.offset.reset=earliest")
        produce(c, "jobs", "before\n")
        load = ("--rate", "200", "--connections", "1", "-p", "1", "--warmup", "0", "--duration", f"{SESSION_MS + 1000}ms",
                "-o", "json", *login)
        with running("topics", "consume", "jobs", "--share", "-g", "workers", "-f", "-n", "2", *login) as consumer:
            expect_eq(consumer.stdout.readline(), "before\n", "the first record")
            with running("bench", "latency", *load) as acknowledged, running("bench", "produce", "--acks", "0", *load) as blind:
                for bench in acknowledged, blind:
                    out, err = bench.communicate(timeout=120 * PATIENCE)
                    expect(bench.returncode == 0 and json.loads(out)["errors"] == 0, out + err)
            produce(c, "jobs", "after\n")
            expect_eq(consumer.communicate(timeout=60 * PATIENCE)[0], "after\n", "the other records")
        expect("session expired" not in c.log_text(1), "the broker closed an expired session")


class StrictServer(OldSource):
    """Spoils the proof of a final SCRAM message whose nonce is not exactly that of the challenge."""
    has_refused = False

    def relay(self, client, broker):
        response = b""
        while request := read_frame(client):
            challenge = re.search(rb"r=[^,]+,(?=s=)", response)
            if challenge and b"c=biws," + challenge[0] not in request:
                self.has_refused = True
                request = re.sub(rb",p=.{8}", b",p=AAAAAAAA", request)
            broker.sendall(struct.pack(">i", len(request)) + request)
            response = self.rewrite(request, read_frame(broker))
            client.sendall(struct.pack(">i", len(response)) + response)


@test
def a_strict_scram_server_is_read_or_the_old_librdkafka_is_named():
    with Guarded() as c, StrictServer(c.outside) as server:
        server.versions = {}
        c.create("orders", rf=1)
        produce(c, "orders", "hello\n")
        with running("topics", "consume", "orders", *log_in(c, server.bootstrap), stderr=subprocess.STDOUT) as consumer:
            first = consumer.stdout.readline()
        expect("install librdkafka 2.6.1" in first if server.has_refused else first == "hello\n", first)


if __name__ == "__main__":
    main()
