#!/usr/bin/env python3
"""share_delivery.py - which records share consumers get, and get again: modes, locks, limits, and logs that change."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, read_all
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.msg import call
from lib.share_consumer import ACCEPT, GAP, REJECT, RELEASE, RENEW, configure_group, make_acks
from lib.share_queue import expect_nothing, queue_of, settle, start_poll, take, take_all

INVALID_RECORD_STATE, RECORD_LIMIT = 121, 1


@test
def both_modes_acquire_and_every_acknowledgement_has_its_effect():
    with queue_of() as q:
        a, b, p = q.open(), q.open(), q.first
        for _ in range(3):
            q.write(4)
        expect_eq(take(a, max_records=5, batch_size=4).ranges(p), [(0, 3, 1), (4, 7, 1)], "whole batches")
        expect_eq(take(b, max_records=3, share_acquire_mode=RECORD_LIMIT).ranges(p), [(8, 10, 1)], "an exact number")
        expect_eq(take(b).ranges(p), [(11, 11, 1)], "the rest of the batch")
        expect_eq(a.acknowledge({p: [(7, 8, ACCEPT)]}).errors, {p: INVALID_RECORD_STATE}, "errors for another's record")
        start_poll(b)
        settle(a, {p: [(0, 3, [RELEASE, ACCEPT, REJECT, GAP]), (4, 7, ACCEPT)]})
        expect_eq(b.finish().ranges(p), [(0, 0, 2)], "the released record, for a waiting consumer")
        expect_eq(a.acknowledge({p: [(1, 1, ACCEPT)]}).errors, {p: INVALID_RECORD_STATE}, "errors of a second accept")
        settle(b, {p: [(0, 0, RELEASE), (8, 10, ACCEPT), (11, 11, RELEASE)]})
        expect_eq(sorted(r[1:3] for r in take_all(a, 2)), [(0, 3), (11, 2)], "records of two batches that are not adjacent")
        expect_nothing(b)


@test
def locks_expire_until_the_delivery_limit_unless_they_are_renewed():
    with queue_of(share_record_lock_duration_ms=200, share_delivery_count_limit=3) as q:
        a, b, p = q.open(), q.open(), q.first
        q.write(1)
        expect_eq([take(s).ranges(p) for s in (a, b, a)], [[(0, 0, n)] for n in (1, 2, 3)], "deliveries")
        expect_eq(b.fetch(max_wait_ms=500).records, [], "records after the last delivery")

        def has_renewed():
            """A renewal takes the lock time of now.  On a slow machine the first lock may expire before it."""
            configure_group(q.c, "g", share_record_lock_duration_ms=500)
            q.write(1)
            acks = make_acks(take(a).records, RENEW)
            configure_group(q.c, "g", share_record_lock_duration_ms=600000)
            got = a.fetch(acks=acks, is_renew_ack=True, min_bytes=0, max_bytes=0, max_records=0)
            return not got.error and not got.ack_errors and acks
        acks = wait_for(has_renewed, 60, "a renewal")
        expect_eq(b.fetch(max_wait_ms=700).records, [], "records after the first lock time")
        settle(a, acks, is_renew_ack=True)
        configure_group(q.c, "g", share_renew_acknowledge_enable="false")
        expect_eq(a.acknowledge(acks, is_renew_ack=True).errors, {p: INVALID_RECORD_STATE}, "errors with renewals off")


@test
def the_lock_limit_bounds_records_in_flight_and_a_slow_record_does_not_stall():
    with queue_of(share_partition_max_record_locks=100) as q:
        slow, fast, p = q.open(), q.open(), q.first
        q.write(1)
        take(slow)
        for _ in range(10):
            q.write(100)
        held = take(fast, share_acquire_mode=RECORD_LIMIT).records
        expect_eq(len(held), 99, "records up to the limit")
        expect_nothing(q.open())
        while held[-1].offset < 1000:
            held = take(fast, acks=make_acks(held, ACCEPT), share_acquire_mode=RECORD_LIMIT).records
        settle(slow, {p: [(0, 0, RELEASE)]})
        expect_eq(take(fast).ranges(p), [(0, 0, 2)], "the slow record")


@test
def read_committed_skips_aborted_records_and_waits_for_open_transactions():
    with queue_of(conf={"transaction.state.log.num.partitions": 1}, share_isolation_level="read_committed") as q:
        s, writer = q.open(), producer(q.c, transactional_id="w")
        writer.init_transactions(60)
        got = []
        for value, end in (b"aborted", writer.abort_transaction), (b"committed", writer.commit_transaction):
            writer.begin_transaction()
            writer.produce("t", value)
            writer.flush(60)
            q.write(1)
            early = s.fetch(max_wait_ms=100).records
            expect(all(r.offset < 3 and value == b"committed" for r in early), f"records of an open transaction: {early}")
            got += early
            end(60)
        got += take_all(s, 3 - len(got))
        expect_eq([r.value for r in sorted(got)], [b"x", b"committed", b"x"], "records")


@test
def compacted_and_trimmed_records_are_skipped():
    table = {"cleanup_policy": "compact,delete", "min_cleanable_dirty_ratio": 0.01, "internal.segment.bytes": 2000}
    with queue_of(conf={"log.cleaner.backoff.ms": 50}, topic=table) as q:
        s, p = q.open(), q.first
        q.write(10, size=150, key=lambda i: b"%d" % i)
        settle(s, make_acks(take(s).records, RELEASE))
        for _ in range(3):
            q.write(10, size=150, key=lambda i: b"%d" % (i // 2))
        q.write(10, size=150, key=lambda i: b"last %d" % i)
        kept = [*range(5, 10), *range(31, 40, 2), *range(40, 50)]
        wait_for(lambda: [m.offset() for m in read_all(q.c, "t")] == kept, 60, "the compaction")
        expect_eq(sorted(r.offset for r in take_all(s, len(kept))), kept, "offsets after the compaction")
        s.socket.close()
        q.write(5, key=lambda i: b"new %d" % i)
        trimmed = call(q.c, "DeleteRecords", 2, timeout_ms=30000,
                       topics=[{"name": "t", "partitions": [{"partition_index": 0, "offset": 52}]}])
        expect_eq(trimmed["topics"][0]["partitions"][0]["low_watermark"], 52, "log start offset")
        s = q.open()
        expect_eq(take(s).ranges(p), [(52, 54, 1)], "offsets after the trim")
        expect_nothing(s)


main()
