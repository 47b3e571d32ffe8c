#!/usr/bin/env python3
"""resources.py - what a broker takes from its machine: request memory, page cache, syncs at a clean stop."""
import ctypes
import glob
import mmap
import os
import pathlib
import re
import socket
import struct
import subprocess
from contextlib import ExitStack

from lib.clients import Outcome, producer, send_ok, values
from lib.cluster import NEVER_FENCED, PATIENCE, WEIR, Cluster, Skipped, expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.tls import TlsCluster

MIB = 1 << 20


def write_all(c, topic, records, **conf):
    """records: pairs of partition and value."""
    p, outcomes = producer(c, **conf), []
    for partition, value in records:
        outcomes.append(Outcome())
        p.produce(topic, value, partition=partition, on_delivery=outcomes[-1])
    p.flush(120 * PATIENCE)
    expect_eq([o.error for o in outcomes if o.error or not o.done], [], "records that were not acknowledged")


def count_unread(sockets):
    """Returns for how many of the connections the broker's end holds bytes that it has not read."""
    ports = {f"{s.getsockname()[1]:04X}" for s in sockets}
    with open("/proc/net/tcp") as f:
        rows = [line.split() for line in f][1:]
    return sum(row[2][-4:] in ports and int(row[4].split(":")[1], 16) > 0 for row in rows)


@test
def large_requests_wait_for_memory_and_small_ones_do_not():
    conf = {"queued.max.request.bytes": 2 * MIB, "num.network.threads": 1}
    with Cluster(brokers=1, conf=conf) as c, ExitStack() as stack:
        c.create("t", rf=1)
        host, port = c.brokers[1]["address"].split(":")
        senders = [stack.enter_context(socket.create_connection((host, int(port)), 30)) for _ in range(10)]
        for s in senders:
            s.sendall(struct.pack(">i", 1_000_000) + bytes(100_000))
        wait_for(lambda: count_unread(senders) == 7, 30, "three requests to be admitted, and seven to wait")
        expect(call(c, "Metadata", 9, topics=None)["topics"], "a small request got no response")
        p, large = producer(c), Outcome()
        p.produce("t", bytes(900_000), on_delivery=large)
        stack.close()
        p.flush(60 * PATIENCE)
        expect(large.done and not large.error, f"after the others had left: {large.error}")


@test
def produces_that_fill_the_memory_do_not_block_their_followers():
    with Cluster(conf={"queued.max.request.bytes": 200_000}, controller_conf=NEVER_FENCED) as c:
        c.create("t", partitions=12)
        write_all(c, "t", [(n % 12, bytes(300_000)) for n in range(120)], retries=0, request_timeout_ms=600_000)


def count_cached(path):
    """Bytes of the file in the page cache, by mincore(2)."""
    with open(path, "rb") as f, mmap.mmap(f.fileno(), 0, access=mmap.ACCESS_COPY) as memory:
        pages = (ctypes.c_ubyte * (len(memory) // mmap.PAGESIZE + 1))()
        view = ctypes.c_char.from_buffer(memory)
        expect_eq(ctypes.CDLL(None).mincore(ctypes.byref(view), ctypes.c_size_t(len(memory)), pages), 0, "mincore")
        del view
    return sum(page & 1 for page in pages) * mmap.PAGESIZE


@test
def followers_release_old_pages_and_leaders_keep_theirs():
    with Cluster(conf={"log.cache.follower.bytes": MIB}, controller_conf=NEVER_FENCED) as c:
        if subprocess.getoutput(f"stat -f -c %T {c.dir}") == "tmpfs":
            raise Skipped("tmpfs has no disk behind its pages")
        c.create("t", [[1, 2, 3]])
        for _ in range(4):    # only pages that are on the disk can go
            write_all(c, "t", [(0, bytes(500_000))] * 16)
            segments = {b: glob.glob(f"{c.log_dir(b, 't')}/*.log")[0] for b in c.brokers}
            subprocess.run(["sync", *segments.values()], check=True)
        wait_for(lambda: count_cached(segments[2]) < 16 * MIB, 30, "the follower to release pages")
        expect(count_cached(segments[1]) > 30 * MIB, "the leader released pages")
        c.kill(1)
        c.wait_leader("t", other_than=1)
        expect_eq(len(values(c, "t")), 64, "records that the next leader serves")


@test
def many_logs_stop_cleanly_with_one_sync():
    partitions = 100
    with Cluster(brokers=1) as c:
        c.create("t", partitions=partitions, rf=1)
        p = producer(c, enable_idempotence=True)
        for round_ in range(2):
            for partition in range(partitions):
                send_ok(p, "t", b"%d" % round_, partition)
            c.restart(1)
        c.restart(1)    # no log has changed
        expect_eq(re.findall(r"logs synced together .*logs=(\d+)", c.log_text(1)), [str(partitions)] * 3, "logs of each stop")
        expect("WARN" not in c.log_text(1), c.log_text(1)[-2000:])
        expect_eq(values(c, "t", partitions - 1), [b"0", b"1"], "records")
        expect(os.path.getsize(f"{c.log_dir(1, 't', 7)}/{2:020}.snapshot") > 10, "the snapshot lacks the producer")


@test
def the_key_exchange_follows_ssl_named_groups():
    with TlsCluster(client_auth="none", brokers=1, conf={"ssl.named.groups": "X25519"}) as c:
        said = subprocess.run(["openssl", "s_client", "-connect", c.outside()], input="", capture_output=True, text=True, timeout=60)
        expect(re.search(r"(Temp Key|group): X25519", said.stdout), said.stdout)


@test
def mistaken_options_name_their_cause():
    with TlsCluster(client_auth="none", brokers=1) as c:
        def run(*command):
            return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60)

        original = pathlib.Path(c.nodes[1]["dir"], "broker.properties")
        changed = original.with_name("changed.properties")
        for line, is_refused, cause in (("ssl.named.groups=X25519,bad", True, "bad is repeated, or unknown"),
                                        ("ssl.named.groups=secp256k1", True, "ssl.named.groups"),
                                        ("log.journal.bytes=256", False, "disables the journal")):
            changed.write_text(f"{original.read_text()}\n{line}\n")
            said = run(WEIR + "-broker", "--check-config", changed)
            expect(cause in said.stdout and bool(said.returncode) == is_refused, f"{line}: {said}")
        for setting, cause in (("flush.ack=fsync", "set log.flush.ack"), ("log.flush.ack=true", "log.flush.ack=true: must be")):
            said = run(WEIR, "configs", "set", "brokers/", setting, "-b", c.bootstrap)
            expect(cause in said.stdout, f"{setting}: {said}")


main()
