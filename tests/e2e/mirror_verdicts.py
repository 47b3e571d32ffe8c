#!/usr/bin/env python3
"""mirror_verdicts.py - mirrors are judged against the source, and no command reports success for what it could not see."""
import contextlib
from collections.abc import Iterator
from concurrent import futures
from typing import Any

from lib import mirror
from lib.clients import producer, send_ok
from lib.cluster import NEVER_FENCED, PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib.disk import with_small_disk
from lib.member import Member
from lib.mirror_groups import commit, reset_share, wait_note, wait_offset, write
from lib.old_source import OldSource
from lib.share_consumer import SHARE_CONF

OPEN_ACLS = {"authorizer.class.name": "weir", "allow.everyone.if.no.acl.found": "true"}

# The exit codes under each condition.  None: the command's result does not depend on what is missing.
CONDITIONS = ("hidden here", "hidden at the source", "silent broker", "silent source", "no controller")
VERDICTS = {
    "mirror verify live": (5, 5, 3, 3, 3),
    "mirror verify live -o json": (5, 5, 3, 3, 3),
    "mirror can-stop-source done": (5, 5, 3, 3, 3),
    "mirror can-stop-source done -o json": (5, 5, 3, 3, 3),
    "mirror promote live --dry-run": (5, 5, 3, 3, 3),
    "mirror promote done": (5, None, None, None, 3),
    "mirror failover live --dry-run": (5, None, 3, None, 3),
    "mirror failover done --yes": (5, None, None, None, 3),
    "mirror resume live --dry-run": (5, None, 3, None, 3),
    "mirror reverse live --dry-run": (5, 5, 3, 3, 3),
    "mirror create new --from {source} --topics live-2 --dry-run": (5, 5, None, 3, 3),
    "mirror alter live --topics live-.* --from {source} --dry-run": (5, 5, None, 3, 3),
    "backup create {dir}/next": (5, None, 3, None, 3),
    "backup restore {dir}/backup done-1 --as restored --dry-run": (5, None, None, None, 3),
}


@contextlib.contextmanager
def hide_topic(c: Cluster, topic: str) -> Iterator[None]:
    c.weir("acls", "deny", "ANONYMOUS", "all", f"topics/{topic}")
    yield
    c.weir("acls", "remove", "ANONYMOUS", "all", f"topics/{topic}", "--yes")


@contextlib.contextmanager
def pause_node(c: Cluster, node: int) -> Iterator[None]:
    c.pause(node)
    try:
        yield
    finally:
        c.resume(node)


def run_line(source: Cluster, copy: Cluster, line: str, seconds: int = 30) -> Any:
    words = line.format(source=source.bootstrap, dir=copy.dir).split()
    return copy.weir(*words, "-b", copy.brokers[1]["address"], "--timeout", f"{seconds * PATIENCE:.0f}s", check=False, timeout=180)


def expect_codes(source: Cluster, copy: Cluster, condition: str, seconds: int = 30) -> None:
    wanted = {line: code for line, codes in VERDICTS.items() if (code := codes[CONDITIONS.index(condition)])}
    with futures.ThreadPoolExecutor(len(wanted)) as pool:    # they mostly wait
        results = pool.map(lambda line: (line, run_line(source, copy, line, seconds)), wanted)
    wrong = [f"{line}: exit {done.returncode}: {done.stdout} {done.stderr}" for line, done in results
             if done.returncode != wanted[line] or not done.stderr]
    expect_eq(wrong, [], f"wrong verdicts ({condition})")


@test
def no_verdict_is_ok_without_evidence() -> None:
    conf = {**mirror.CONF, **OPEN_ACLS}
    with Cluster(1, conf, NEVER_FENCED) as source, Cluster(2, conf, NEVER_FENCED) as copy:
        source.weir("topics", "create", "live-1", "live-2", "done-1", "-p", "2")
        write(source, "done-1", 10)
        mirror.create(copy, source, "-r", "1", name="live", topics="live-.*")
        mirror.create(copy, source, "-r", "1", "--exclude-topics", "live-.*", name="done")
        mirror.wait_caught_up(copy, source, "live-1", "live-2", "done-1")
        for topic in "live-1", "done-1":
            expect_eq(len(set(mirror.find_leaders(copy, topic).values())), 2, f"the leaders of {topic}")
        mirror.promote(copy, name="done")
        saved = copy.json("backup", "create", f"{copy.dir}/backup")["items"]
        expect_eq([t["topic"] for t in saved if t["atomic"]], ["done-1"], "the atomic topics of a backup")
        for line in VERDICTS:
            done = run_line(source, copy, line)
            expect_eq(done.returncode, 0, f"the exit code of {line} ({done.stdout} {done.stderr})")

        with hide_topic(copy, "live-2"):
            expect_codes(source, copy, "hidden here")
            for words in ["list"], ["describe", "live"]:
                mirror.run(copy, *words, says="leave out topics that ACLs hide")
            mirror.run(copy, "promote", "live", code=5, says="ACLs hide topics")
            mirror.run(copy, "promote", "live", "live-1", "--dry-run", says="live-1 active")
        with hide_topic(source, "live-2"):
            expect_codes(source, copy, "hidden at the source")
        with pause_node(copy, 2):
            expect_codes(source, copy, "silent broker", 2)
        with pause_node(source, 1):
            expect_codes(source, copy, "silent source", 2)
        copy.kill(101)
        expect_codes(source, copy, "no controller", 2)
        copy.restart(101)    # brokers stop faster with a controller


@test
def a_source_is_not_quiet_while_a_group_with_members_cannot_be_read() -> None:
    with mirror.pair(source_conf=OPEN_ACLS) as (source, copy):
        source.create("t", rf=1)
        write(source, "t", 10)
        mirror.create(copy, source, groups="other")
        mirror.wait_caught_up(copy, source, "t")
        mirror.promote(copy)
        commit(source, "readers", "t", 4)
        member = Member(source, "readers", ["t"])
        wait_for(member.partitions, 30, "an assignment")
        source.weir("acls", "allow", "ANONYMOUS", "read", "groups/readers")
        source.weir("acls", "deny", "ANONYMOUS", "describe", "groups/readers")
        mirror.run(copy, "can-stop-source", mirror.NAME, code=5, says="group readers has members, but its offsets cannot be read")
        member.leave()


def expect_obstacles(copy: Cluster, *wanted: str) -> None:
    rows = mirror.run_json(copy, "can-stop-source", mirror.NAME, code=6 if wanted else 0)["items"]
    expect_eq([f"{row['check']} {row['subject']}" for row in rows if row["result"] == "failed"], list(wanted), "the obstacles")


def wait_warning(copy: Cluster, text: str) -> None:
    wait_for(lambda: text in copy.weir("cluster", "check", "-o", "json", check=False).stdout, 60, f"health to say {text!r}")


@test
def late_writes_are_reported_while_the_rest_of_a_promotion_waits() -> None:
    with mirror.pair() as (source, copy):
        for topic in "quiet", "busy":
            source.create(topic, rf=1)
            write(source, topic, 10)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "quiet", "busy")
        writer = producer(source, transactional_id="holds-the-promotion", transaction_timeout_ms=600000)
        writer.init_transactions(60 * PATIENCE)
        writer.begin_transaction()
        send_ok(writer, "busy", b"open")
        with futures.ThreadPoolExecutor(1) as pool:
            promotion = pool.submit(mirror.promote, copy)
            try:
                mirror.wait_topic_state(copy, "quiet", "promoted")
                write(source, "quiet", 1)
                wait_note(copy, "topic quiet has taken records at the source")
            finally:
                writer.commit_transaction(60 * PATIENCE)
            promotion.result()


@test
def a_promotion_waits_for_acls_that_could_not_be_listed() -> None:
    def time_out(response: bytes) -> bytes:
        return response[:9] + b"\0\7" + response[11:]    # REQUEST_TIMED_OUT, after the header and the throttle time

    with mirror.pair(source_conf=OPEN_ACLS) as (source, copy), OldSource(source.bootstrap) as proxy:
        source.create("t", rf=1)
        source.weir("acls", "allow", "User:*", "all", "topics/t")
        mirror.create(copy, proxy, "--acls")
        mirror.wait_topic_state(copy, "t", "active")
        wait_for(lambda: "User:*" in copy.weir("acls", "list").stdout, 60, "the first ACL")
        proxy.change_acls = time_out
        wait_note(copy, "the source does not list its ACLs")
        source.weir("acls", "deny", "User:mallory", "read", "topics/t")
        with futures.ThreadPoolExecutor(1) as pool:
            promotion = pool.submit(mirror.promote, copy)
            try:
                wait_note(copy, "ACLs are still being copied")
            finally:
                proxy.change_acls = lambda response: response
            promotion.result()
        expect("User:mallory" in copy.weir("acls", "list").stdout, "the promotion has left an ACL behind")


@test
def a_migration_leaves_nothing_behind_unnoticed() -> None:
    with mirror.pair(source_conf={**SHARE_CONF, **OPEN_ACLS}, copy_conf=SHARE_CONF) as (source, copy):
        for topic in "early", "main", "taken", "unselected":
            source.create(topic, rf=1)
            write(source, topic, 10)
        commit(source, "readers", "main", 4)
        reset_share(source, "workers", "main", 4)
        copy.create("taken", rf=1)
        mirror.create(copy, source, topics="early|main|taken|denied|newer")
        wait_offset(copy, "readers", "main", 4)
        mirror.wait_caught_up(copy, source, "early")
        source.weir("acls", "allow", "ANONYMOUS", "create,read", "topics/denied")
        source.create("denied", rf=1)
        mirror.promote(copy, "early")
        write(source, "early", 1)
        wait_note(copy, "denies DESCRIBE_CONFIGS on topic denied")
        mirror.run(copy, "promote", "m", code=6, says=["has no copy of", "denied", "taken"])
        rows = mirror.run_json(copy, "verify", "m", code=1)["items"]
        expect_eq([row["topic"] for row in rows if row["result"] == "different"], ["denied", "taken", "early"], "the differences")
        expect_obstacles(copy, "topics denied", "topics taken", "topics unselected", "topics main")
        wait_warning(copy, "topic taken is not copied")
        wait_warning(copy, "topic early has taken records at the source")

        copy.weir("mirror", "alter", "m", "--exclude-topics", "denied|taken|unselected")
        mirror.promote(copy)
        expect_obstacles(copy, "records early-0")
        source.weir("topics", "delete", "early", "--yes")
        commit(copy, "readers", "main", 6)
        expect_obstacles(copy)

        source.create("newer", rf=1)
        commit(source, "readers", "main", 7)
        commit(source, "late", "main", 0)
        reset_share(source, "workers", "main", 5)
        member = Member(source, "readers", ["main"])
        wait_for(member.partitions, 30, "an assignment")
        expect_obstacles(copy, "topics newer", "clients readers", "groups late", "groups readers", "groups workers")
        mirror.run(copy, "promote", "m", "--dry-run", code=6, says="has no copy of newer")


@test
def verify_does_not_pass_what_it_has_not_compared() -> None:
    with mirror.pair() as (source, copy):
        mirror.create(copy, source)
        mirror.run(copy, "verify", "m", code=4, says="nothing that could be compared")
        source.weir("topics", "create", "behind", "gone", "-p", "1")
        mirror.wait_caught_up(copy, source, "behind", "gone")
        copy.weir("mirror", "pause", "m", "behind")
        mirror.wait_partition_state(copy, "behind", "idle")
        write(source, "behind", 3)
        mirror.run(copy, "verify", "m", code=4, says="no offset in common")
        source.weir("topics", "delete", "gone", "--yes")
        mirror.wait_topic_state(copy, "gone", "detached")
        expect("deleted or replaced" in mirror.run(copy, "verify", "m", "gone", code=1), "no reason")
        source.create("slow", rf=1)
        write(source, "slow", 3)
        mirror.wait_caught_up(copy, source, "slow")
        with OldSource(source.bootstrap) as slow:
            slow.n_empty_fetches = 6
            mirror.run(copy, "verify", "m", "slow", "--from", slow.bootstrap, "--timeout", "90s", says="(3 records")
            slow.n_empty_fetches = 10**6
            wait_for(lambda: "slow to read" in mirror.run(copy, "verify", "m", "slow", "--from", slow.bootstrap, "--timeout", "2s", code=3),
                     60, "verify to give up")    # the short timeout applies to other requests too
        mirror.failover(copy)
        expect_obstacles(copy, "records behind-0")


@test
def health_names_a_replica_that_cannot_rejoin_for_lack_of_space() -> None:
    def rejoin(old: Cluster, _disk: object) -> None:
        with Cluster(1, mirror.CONF) as new:
            old.create("t", rf=1)
            write(old, "t", 10)
            mirror.create(new, old)
            mirror.wait_caught_up(new, old, "t")
            mirror.failover(new)
            write(old, "t", 5)
            mirror.run(new, "reverse", "m", "--yes")
            wait_warning(old, "t-0 has a replica out of service: broker 1 cannot move its records to the trash")
    with_small_disk(1, 160, rejoin, brokers=1, conf=mirror.CONF)


if __name__ == "__main__":
    main()
