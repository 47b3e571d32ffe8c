#!/usr/bin/env python3
"""cli_skipped_records.py - `weir topics consume` and `groups import` skip no record without saying so."""
import os
import select
import signal
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, test, wait_for
from lib.records import LIMIT_S, SMALL, consume, number_lines, produce, read_until, start

CONF = {**SMALL["conf"], "share.coordinator.state.topic.num.partitions": 1}


def get_offsets(c):
    return [row["offset"] for row in c.json("groups", "export")["items"]]


def expect_failure(child, code, words):
    said = child.communicate(timeout=LIMIT_S)[1].decode()
    expect(child.returncode == code and words in said, f"exit code {child.returncode}: {said}")


@test
def unread_and_replaced_records_are_not_committed():
    with Cluster(**SMALL) as c:
        c.create("t", rf=1)
        produce(c, "t", data=number_lines(0, 5))
        with start(c, "consume", "t", "-g", "g") as child:
            read_until(child.stdout.fileno(), b"1\n")
            wait_for(lambda: get_offsets(c) == [2], 60, "a commit of the two records that were read")
            child.stdout.close()
            expect_eq(child.wait(LIMIT_S), -signal.SIGPIPE, "exit status")
        expect_eq(get_offsets(c), [2], "offsets")
        with start(c, "consume", "t", "-f") as follower, start(c, "consume", "t", "-g", "g", "-n", 1) as member:
            read_until(follower.stdout.fileno(), b"4\n")
            expect(select.select([member.stdout], [], [], LIMIT_S)[0], "the member prints nothing")
            follower.send_signal(signal.SIGSTOP)
            c.weir("topics", "delete", "t", "--yes")
            c.create("t", rf=1)
            produce(c, "t", data=number_lines(100, 110))
            follower.send_signal(signal.SIGCONT)
            for child in follower, member:
                expect_failure(child, 7, "deleted and created again")
        expect_eq(consume(c, "t", "-g", "g"), number_lines(100, 110), "the group's records of the new topic")


@test
def a_follower_survives_a_clean_election_and_reports_a_truncation():
    with Cluster(2) as c:
        c.create("t", [[2, 1]], min_insync_replicas=1, unclean_leader_election_enable="true")
        produce(c, "t", data=b"both\n")
        with start(c, "consume", "t", "-f") as child:
            read_until(child.stdout.fileno(), b"both\n")
            c.kill(2)
            c.wait_isr("t", [1])
            produce(c, "t", data=b"lost\n")
            read_until(child.stdout.fileno(), b"lost\n")
            child.send_signal(signal.SIGSTOP)
            c.kill(1)
            c.restart(2)
            c.wait_leader("t", other_than=1, seconds=60)
            produce(c, "t", data=number_lines(0, 5))
            child.send_signal(signal.SIGCONT)
            expect_failure(child, 1, "t-0 was truncated")


@test
def a_share_group_survives_its_export_and_a_last_release_is_reported():
    share = ("t", "--share", "-g", "g", "-f", "-n", 2)
    with Cluster(1, CONF, NEVER_FENCED) as c:
        c.create("t", rf=1)
        produce(c, "t", data=number_lines(0, 5))
        c.weir("groups", "reset-offsets", "g", "t", "--to", "3", "--share", "--yes")
        c.weir("groups", "reset-offsets", "plain", "t", "--to", "1", "--yes")
        path, want = Path(c.dir, "offsets"), c.json("groups", "export", "g", "plain")
        expect_eq([row["group_type"] for row in want["items"]], ["share", "consumer"], "the types")
        for form in "csv", "json":
            path.write_text(c.weir("groups", "export", "g", "plain", "-o", form).stdout)
            c.weir("groups", "delete", "g", "plain", "--yes")
            c.weir("groups", "import", str(path), "--yes")
            expect_eq(c.json("groups", "export", "g", "plain"), want, f"the groups from {form}")
        for args in ("import", str(path), "--group", "g"), ("reset-offsets", "g", "--file", str(path)):
            c.weir("groups", "delete", "g", "--yes")
            expect("skipped 1 offset of other groups" in c.weir("groups", *args, "--yes").stderr, f"no note from {args}")
        path.write_text("old,t,0,1\n")
        c.weir("groups", "import", str(path), "--share", "--yes")
        expect_eq(c.json("groups", "export", "old")["items"][0]["group_type"], "share", "the type with --share")

        c.weir("configs", "set", "groups/g", "share.delivery.count.limit=2")
        consume(c, *share, "--acknowledge", "release", says="2 released records have one delivery left")
        consume(c, *share, "--acknowledge", "release", says=("will not be delivered again", "t -p 0 --from 3", "--until 5"))

        c.create("wide", partitions=3, rf=1)
        produce(c, "wide", "-i", "jsonl", data=consume(c, "t", "-o", "jsonl"), says="--repartition")


if __name__ == "__main__":
    main()
