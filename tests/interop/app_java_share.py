#!/usr/bin/env python3
"""app_java_share.py - a share consumer on Apache Kafka's Java client, with every type of acknowledgement."""
import os
import subprocess

from apps.fetch import APPS, java, need
from apps.story import PATIENCE, Cluster, expect_eq, main, test
from lib.clients import producer
from lib.cluster import NEVER_FENCED
from lib.share_consumer import SHARE_CONF, ShareConsumer, configure_group

need("javac")
JAVA = java("kafka-tools-4.4.0", "org.apache.kafka:kafka-tools:4.4.0")
DELIVERIES = {"ACCEPT": 1, "RELEASE": 2, "REJECT": 1, "RENEW": 1}


@test
def java_accepts_releases_rejects_and_renews():
    with Cluster(conf=SHARE_CONF, controller_conf=NEVER_FENCED) as c:
        c.create("t", partitions=3)
        configure_group(c, "g", share_auto_offset_reset="earliest", share_record_lock_duration_ms=600000)
        p, values = producer(c, linger_ms=100, enable_idempotence=True), [(t, i) for i in range(15) for t in DELIVERIES]
        for kind, i in values:
            p.produce("t", f"{kind} {i}", partition=i % 3)
        expect_eq(p.flush(60), 0, "records left")
        done = subprocess.run([*JAVA, os.path.join(APPS, "Share.java"), c.bootstrap, str(len(values))],
                              capture_output=True, text=True, timeout=180 * PATIENCE)
        expect_eq(done.returncode, 0, done.stderr[-2000:])
        expect_eq(sorted(done.stdout.splitlines()), sorted(f"{kind} {i} {DELIVERIES[kind]}" for kind, i in values),
                  "records and their delivery counts")
        with ShareConsumer(c, "g", "t") as next_one:
            expect_eq(next_one.poll(200), [], "records that are left for the next consumer")


main()
