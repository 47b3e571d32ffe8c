#!/usr/bin/env python3
"""share_sessions.py - ShareFetch and ShareAcknowledge: sessions, invalid requests, long polls, shards, ACLs, quotas."""
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.share_consumer import ACCEPT, CLOSE, OPEN, RENEW, make_acks
from lib.share_queue import FOREVER_MS, expect_nothing, queue_of, settle, start_poll, take, take_all, wait_errors
from rights import ON, administer

UNKNOWN_PARTITION, TOPIC_DENIED, GROUP_DENIED, UNSUPPORTED_VERSION, INVALID_REQUEST, UNKNOWN_TOPIC_ID = 3, 29, 30, 35, 42, 100
NO_SESSION, WRONG_EPOCH, SESSION_LIMIT = 122, 123, 133


@test
def a_session_has_one_epoch_and_remembers_its_partitions():
    with queue_of(2) as q:
        for version in (1, 2):
            s, (p0, p1) = q.connect(version=version), q.partitions
            expect_eq([s.fetch(epoch=1).error, s.fetch(epoch=CLOSE).error, s.acknowledge({}, 1).error,
                       s.acknowledge({}, OPEN).error], [NO_SESSION] * 3 + [WRONG_EPOCH], "errors without a session")
            got = s.fetch([p0, p1])
            expect_eq((set(got.partitions), got.fields["acquisition_lock_timeout_ms"]), ({p0, p1}, FOREVER_MS), "first response")
            expect_eq(s.fetch().partitions, {}, "partitions without news")
            expect_eq(s.acknowledge({}).fields["acquisition_lock_timeout_ms"], FOREVER_MS * (version - 1), "lock time")
            expect_eq([s.fetch(epoch=2).error, s.acknowledge({}, 4).error], [WRONG_EPOCH] * 2, "errors of wrong epochs")
            s.fetch(forget=[p1])
            q.write(1, 1)
            q.write(1, 0)
            got = take(s)
            expect_eq(list(got.partitions), [p0], "partitions after one was forgotten")
            got = take(s, [p1], make_acks(got.records, ACCEPT))
            expect_eq((set(got.partitions), len(got.records)), ({p0, p1}, 1), "the acknowledged and the added partition")
            expect_eq(s.fetch(acks=make_acks(got.records, ACCEPT), epoch=CLOSE).ack_errors, {}, "errors of the last request")
            expect_eq(s.fetch(epoch=1).error, NO_SESSION, "error after the close")
        expect_nothing(q.open())


@test
def records_are_released_when_their_session_ends():
    with queue_of(2) as q:
        q.write(3, 0)
        q.write(3, 1)
        for deliveries, end in enumerate([lambda s: s.socket.close(), lambda s: s.acknowledge({}, CLOSE),
                                          lambda s: (start_poll(s), s.socket.close()), lambda s: None], 1):
            s = q.open()
            expect_eq([r.deliveries for r in take_all(s, 6)], [deliveries] * 6, "delivery counts")
            end(s)


@test
def a_session_works_on_any_connection_and_ends_with_its_own():
    with queue_of(2) as q:
        q.write(2)
        opener = q.open()
        take(opener)
        guest = q.connect(member=opener.member)
        settle(guest, {q.first: [(0, 0, ACCEPT)]}, epoch=opener.epoch)
        start_poll(guest)
        opener.socket.close()
        expect_eq(guest.finish().records, [], "records of a fetch whose session has ended")
        expect_eq(guest.fetch().error, NO_SESSION, "error of the next")
        expect_eq(take(q.open()).ranges(q.first), [(1, 1, 2)], "the released record")


@test
def a_new_session_takes_over_the_locks_of_the_old_one():
    with queue_of() as q:
        q.write(2)
        old, other = q.open(), q.open()
        take(old)
        start_poll(old)
        new = q.open(member=old.member)
        expect_eq(old.finish().records, [], "records of the replaced session's fetch")
        old.socket.close()
        expect_nothing(other)
        settle(new, {q.first: [(0, 0, ACCEPT)]})
        new.socket.close()
        expect_eq(take(other).ranges(q.first), [(1, 1, 2)], "the record that the first session acquired")


@test
def records_of_a_response_that_is_never_sent_are_released():
    with queue_of() as q:
        opener = q.open()
        guest = q.connect(member=opener.member)
        q.write(1)
        start_poll(guest, epoch=opener.epoch, min_bytes=1000000)    # the end of its wait acquires what there is
        guest.socket.close()
        other = q.open()
        expect_eq([r.offset for r in take(other).records], [0], "offsets")
        expect_eq(opener.acknowledge({}, CLOSE).error, 0, "error of the session, which was still open")


@test
def invalid_requests_say_why_and_change_nothing():
    with queue_of(conf={"group.share.max.share.sessions": 2}) as q:
        q.write(4)
        s, p = q.open(), q.first
        take(s)
        for fields in ({"group_id": None}, {"group_id": ""}, {"member_id": None}, {"member_id": "m" * 37}, {"share_acquire_mode": 2},
                       {"is_renew_ack": True}, {"epoch": OPEN, "acks": {p: [(0, 3, ACCEPT)]}}):
            got = s.fetch(**fields)
            expect(got.error == INVALID_REQUEST and got.fields["error_message"], f"{fields}: {got.fields}")
        for bad in ([(1, 0, ACCEPT)], [(0, 1, ACCEPT), (1, 2, ACCEPT)], [(0, 0, [])], [(0, 2, [1, 1])], [(0, 0, 5)], [(0, 0, RENEW)],
                    [(0, 4, ACCEPT)], [(-1, 0, ACCEPT)], [(0, 2 ** 63 - 1, ACCEPT)]):
            expect_eq([s.acknowledge({p: bad}).ack_errors, s.fetch(acks={p: bad}).ack_errors], [{p: INVALID_REQUEST}] * 2, f"{bad}")
        unknown = {(b"?" * 16, 0): UNKNOWN_TOPIC_ID, (p[0], 1): UNKNOWN_PARTITION, (p[0], -1): UNKNOWN_PARTITION}
        expect_eq(s.acknowledge(dict.fromkeys(unknown, [(0, 0, ACCEPT)])).errors, unknown, "errors of acknowledgements")
        expect_eq(s.fetch(unknown, max_wait_ms=FOREVER_MS).errors, unknown, "errors of a fetch")
        expect_eq(s.fetch([(p[0], n) for n in range(10001)]).error, SESSION_LIMIT, "error of too many partitions")
        second, third = q.open(), q.connect()
        got = third.fetch([p], max_wait_ms=10)
        expect(got.error == SESSION_LIMIT and "group.share.max.share.sessions" in got.fields["error_message"], got.fields)
        second.acknowledge({}, CLOSE)
        expect_eq(third.fetch([p]).error, 0, "error when there is room again")
        settle(s, {p: [(0, 3, ACCEPT)]})


@test
def a_long_poll_ends_with_records_or_with_the_next_request():
    with queue_of(4) as q:
        s = q.open()
        for n, at in enumerate(q.partitions):
            start_poll(s)
            q.write(1, n)
            expect_eq([r.partition for r in s.finish().records], [at], "the partition that woke the fetch")
        start_poll(s, min_bytes=2000)
        q.write(1, size=3000)
        expect_eq(len(s.finish().records), 1, "records when there are enough bytes")
        start_poll(s)
        s.send("ApiVersions", 3)
        expect_eq(s.finish().records, [], "records of a fetch that another request waited for")
        s.receive("ApiVersions", 3)
        start_poll(s)
        q.c.weir("local", "down")
        expect_eq(s.finish().records, [], "records of a fetch while the broker stops")


@test
def shards_share_the_limits_of_a_response_and_none_starves():
    with queue_of(4, conf={"num.network.threads": 4}) as q:
        for _ in range(20):
            for n in range(4):
                q.write(1, n, size=1000)
        s = q.connect()
        for at in q.partitions:    # a partition that is still loading would miss its turn
            take(s, [at], forget=set(q.partitions) - {at}, max_records=1)
        s.fetch(q.partitions, max_records=0)
        for limit in ({"max_records": 1}, {"max_bytes": 1}, {"max_bytes": 1500}):
            served = []
            for _ in range(4):
                records = take(s, **limit).records
                settle(s, make_acks(records, ACCEPT))
                served += [r.partition for r in records]
            expect_eq(sorted(served), q.partitions, f"partitions of four fetches with {limit}")
        expect_eq(len(take(s, max_records=7).records), 7, "records")
        expect_eq(s.fetch(max_bytes=0, max_wait_ms=10).records, [], "records with MaxBytes 0")


@test
def a_connection_moves_to_its_shard_with_its_session():
    with queue_of(2) as q:
        for n, at in enumerate(q.partitions):    # one of the two belongs to another shard than the connection
            s = q.connect()
            s.fetch([at])
            for _ in range(6):
                q.write(1, n)
                settle(s, make_acks(take(s).records, ACCEPT))
            q.write(1, n)
            take(s)
            s.socket.close()
        expect_eq([r[1:3] for r in take_all(q.open(), 2)], [(6, 2)] * 2, "offsets and delivery counts of the released records")


@test
def every_request_checks_the_acls():
    with queue_of(conf={**ON, "allow.everyone.if.no.acl.found": "true"}) as q:
        q.write(1)
        s, p = q.open(), q.first
        acks = make_acks(take(s).records, ACCEPT)
        administer(q.c, "acls", "allow", "ANONYMOUS", "write", "topics/t")
        got = wait_errors(s, {p: TOPIC_DENIED})
        expect("'t'" not in got.partitions[p]["error_message"], "the error reveals the topic's name")
        q.write(1)
        got = s.fetch(acks=acks, max_wait_ms=FOREVER_MS)
        expect_eq((got.errors, got.ack_errors, got.records), ({p: TOPIC_DENIED}, {p: TOPIC_DENIED}, []), "a denied fetch")
        expect_eq(s.acknowledge(acks).errors, {p: TOPIC_DENIED}, "errors of a denied acknowledgement")
        administer(q.c, "acls", "allow", "ANONYMOUS", "read", "topics/t")
        expect_eq(wait_for(lambda: s.fetch(max_wait_ms=20).ranges(p), 30, "the permission"), [(1, 1, 1)], "acquired")
        settle(s, acks)
        administer(q.c, "acls", "deny", "ANONYMOUS", "read", "groups/g")
        wait_for(lambda: s.fetch().error == GROUP_DENIED, 30, "the group to be denied")
        expect_eq(s.acknowledge({}).error, GROUP_DENIED, "error of an acknowledgement")


@test
def quotas_throttle_share_consumers():
    with queue_of() as q:
        for _ in range(4):
            q.write(1, size=100000)
        q.c.weir("quotas", "set", "--client-id", "slow", "fetch=1kB/s")
        got = take(q.open(client_id="slow"))
        expect(len(got.records) == 1 and got.fields["throttle_time_ms"] > 0, f"{len(got.records)} records, not throttled")
        got = q.connect(client_id="slow").fetch(q.partitions, max_wait_ms=FOREVER_MS)
        expect(not got.records and got.fields["throttle_time_ms"] > 0, "a second connection evades the quota")
        got = take(q.open())
        expect_eq((len(got.records), got.fields["throttle_time_ms"]), (3, 0), "records and throttle time of another client")
        q.c.weir("quotas", "set", "--client-id", "busy", "request_percentage=0.0001")
        busy = q.open(client_id="busy")
        wait_for(lambda: busy.acknowledge({}).fields["throttle_time_ms"] > 0, 60, "the request quota to throttle")


@test
def the_feature_switches_share_requests_off_and_on():
    with queue_of() as q:
        s = q.open()
        q.c.weir("cluster", "features", "downgrade", "share.version=0", "--yes")
        for got in s.fetch(), s.acknowledge({}):
            expect(got.error == UNSUPPORTED_VERSION and "upgrade share.version" in got.fields["error_message"], got.fields)
        q.c.weir("cluster", "features", "upgrade", "share.version")
        q.write(1)
        take(s)


main()
