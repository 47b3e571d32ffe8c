#!/usr/bin/env python3
"""follower_reads.py - with replica.selector.class, consumers read from a replica in their own rack (KIP-392)."""
from lib.clients import producer, send_ok
from lib.cluster import Cluster, expect, expect_eq, main, require_tools, test, wait_for
from lib.msg import call
from lib.racks import check_rack_consumer, start_racks

NOT_LEADER_OR_FOLLOWER = 6
LONG_MS = 300000    # far above the test's own timeouts


def fetch(c, broker, rack, offset=0, wait_ms=0, **fields):
    partition = {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20}
    response = call(c, "Fetch", 12, broker, replica_id=-1, rack_id=rack, max_wait_ms=wait_ms, min_bytes=1, max_bytes=1 << 20,
                    topics=[{"topic": "t", "partitions": [partition]}], **fields)
    return response["responses"][0]["partitions"][0]


@test
def librdkafka_reads_from_its_rack_and_survives_that_follower():
    require_tools("kcat")
    # Debian 12's librdkafka waits for its follower; interop/app_follower_reads.py has clients that return to the leader.
    check_rack_consumer(lambda c: ["kcat", "-b", c.bootstrap, "-CuqE", "-t", "t", "-o", "beginning", "-X", "client.rack=c"],
                        leaves_dead_follower=False)


@test
def only_an_in_sync_follower_serves_redirected_consumers():
    with start_racks() as c:
        send_ok(producer(c), "t", b"one")
        redirect = fetch(c, 1, "c", offset=1, wait_ms=LONG_MS)
        expect_eq((redirect["preferred_read_replica"], redirect["records"] or None), (3, None), "the response to rack c")
        for rack in "a", "", "elsewhere":
            served = fetch(c, 1, rack)
            expect(served["preferred_read_replica"] == -1 and b"one" in served["records"], f"rack {rack!r}: {served}")
        expect_eq(fetch(c, 2, "c")["preferred_read_replica"], -1, "a follower's redirect")

        p = producer(c, transactional_id="x")
        p.init_transactions(60)
        p.begin_transaction()
        send_ok(p, "t", b"aborted")
        wait_for(lambda: fetch(c, 3, "c")["high_watermark"] == 2, 30, "the follower to learn the high watermark")
        expect_eq(fetch(c, 3, "c", isolation_level=1)["last_stable_offset"], 1, "its last stable offset")
        p.abort_transaction(60)
        aborted = fetch(c, 3, "c", offset=1, wait_ms=LONG_MS, isolation_level=1)["aborted_transactions"]
        expect_eq([a["first_offset"] for a in aborted], [1], "the aborted transactions that the follower lists")

        c.weir("brokers", "fence", "3")
        wait_for(lambda: fetch(c, 3, "c")["error_code"] == NOT_LEADER_OR_FOLLOWER, 30, "the follower to send consumers back")
        wait_for(lambda: fetch(c, 1, "c")["preferred_read_replica"] == -1, 30, "the leader to serve them")
        expect_eq(fetch(c, 3, "")["error_code"], 0, "the error for a reader that chose this follower itself")


@test
def a_follower_learns_the_high_watermark_of_a_quiet_partition_before_its_fetch_ends():
    with start_racks(**{"replica.fetch.wait.max.ms": 60000, "replica.lag.time.max.ms": LONG_MS}) as c:
        p = producer(c)
        for offset in range(5):
            send_ok(p, "t", b"quiet")
            expect(b"quiet" in (fetch(c, 3, "c", offset, wait_ms=20000)["records"] or b""), f"offset {offset} is not served")


@test
def an_unknown_selector_draws_a_warning():
    with Cluster(brokers=1, conf={"replica.selector.class": "com.example.Selector"}) as c:
        expect("'com.example.Selector' cannot be loaded" in c.log_text(1), c.log_text(1))


main()
