#!/usr/bin/env python3
"""tier_s3.py - brokers with an S3 store: kills of both, a restore from the bucket, and the options at a start."""
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from lib.cluster import BUILD, NEVER_FENCED, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.s3 import KEY_ID, SECRET, Minio
from lib.s3_mock import HANG, Mock
from lib.tier import Tiered, make_value, read_records, write_records


def expect_records(records, n, what):
    expect(records == [(i, make_value(i)) for i in range(n)], f"{what}: its {len(records)} records are not the {n} written")


def check_survival(s3, readers, step, kills):
    """Writes `step` records before, during and after each kill; local retention keeps a twelfth of all."""
    total, written = 3 * step * kills, 0
    local_bytes = total * len(make_value(0)) // 12

    def write_step():
        nonlocal written
        write_records(c, "t", range(written, written + step))
        written += step

    def count_failed_downloads():
        return sum(c.log_text(broker).count(".index: ") for broker in c.brokers)

    with Tiered(store=s3.make_options(), controller_conf=NEVER_FENCED) as c, ThreadPoolExecutor() as pool:
        c.create_tiered("t", local_retention_bytes=local_bytes, internal_segment_bytes=local_bytes // 4)
        for _ in range(kills):
            write_step()
            c.wait_uploaded("t", written - step + 1)
            leader = c.wait_leader("t")
            c.kill(leader)
            write_step()
            s3.kill()
            c.restart(leader)
            write_step()
            s3.start()
            c.wait_isr("t", c.brokers)
        c.wait_uploaded("t", total)
        c.wait_only_remote("t", total * 7 // 8)

        # The readers begin during an outage, and lose their leader too.
        s3.kill()
        failures = count_failed_downloads()
        reads = {name: pool.submit(read, c, total) for name, read in readers.items()}
        wait_for(lambda: count_failed_downloads() > failures, 60, "a download to fail")
        leader = c.wait_leader("t")
        c.kill(leader)
        s3.start()
        c.restart(leader)
        for name, read in reads.items():
            expect_records(read.result(), total, name)
        c.weir("tier", "verify", "--store-config", s3.write_config())
        shown = c.weir("configs", "get", "brokers/1", "--all", "-o", "json").stdout
        expect("s3.secret.access.key" in shown and SECRET not in shown + c.log_text(1), "the secret is not hidden")
        for node in c.nodes:
            c.kill(node)

    with Tiered(1, store=s3.make_options("second")) as c:
        [restored] = c.json("tier", "restore", "--store-config", s3.write_config())["items"]
        expect_eq((restored["start"], restored["end"]), (0, total), "the restored range")
        for name, read in readers.items():
            expect_records(read(c, total), total, f"{name} after the restore")


def read_with_librdkafka(c, _):
    return read_records(c, "t")


@test
def records_in_minio_survive_kills_and_the_cluster():
    with Minio() as s3:
        check_survival(s3, {"librdkafka": read_with_librdkafka}, step=300, kills=1)


@test
def hung_store_does_not_delay_a_stop():
    with Mock(HANG) as m:
        store = {"remote.storage.url": "s3://tier", "remote.storage.s3.endpoint": m.url, "remote.storage.s3.timeout.ms": 600000,
                 "remote.storage.s3.access.key.id": KEY_ID, "remote.storage.s3.secret.access.key": SECRET}
        with Tiered(1, store=store) as c:
            wait_for(lambda: m.requests, 30, "a request")
            os.kill(c.nodes[1]["pid"], signal.SIGTERM)
            wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 30, "the broker to exit")
            expect("clean=1" in c.log_text(1), "the broker did not stop cleanly")


@test
def incomplete_options_warn_and_wrong_ones_are_refused():
    with Cluster(1, {"remote.log.storage.system.enable": "true"}) as c:
        expect("tiered storage is off" in c.log_text(1), "no warning")
        for url, cause in (("file:///absent", ""), ("file://relative", "absolute path"), ("/path", "must be like")):
            done = subprocess.run([f"{BUILD}/weir-broker", f"{c.nodes[1]['dir']}/broker.properties", "--check-config",
                                   "--override", f"remote.storage.url={url}"], capture_output=True, text=True, timeout=60)
            expect(done.returncode == bool(cause) and cause in done.stderr, f"{url}: exit {done.returncode}: {done.stderr}")


if __name__ == "__main__":
    main()
