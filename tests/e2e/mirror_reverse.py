#!/usr/bin/env python3
"""mirror_reverse.py - `weir mirror reverse`: a planned swap, its undoing, and the rejoin after a failover."""
import contextlib
import os
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from lib import mirror, records
from lib.clients import producer, send_ok
from lib.cluster import PATIENCE, expect, expect_eq, main, test, wait_for
from lib.members import consumer
from lib.mirror import run, run_json
from lib.records import number_lines
from lib.secure import Secure


def write(c, topic, start, stop):
    records.produce(c, topic, "-p", "0", data=number_lines(start, stop))


def expect_read_only(c, topic):
    records.produce(c, topic, "-p", "0", data=b"refused\n", code=1, says="read-only")


def commit(c, offset):
    with contextlib.closing(consumer(c, "g")) as reader:
        reader.commit(offsets=[TopicPartition("t", 0, offset)], asynchronous=False)


def read_committed_offset(c):
    with contextlib.closing(consumer(c, "g")) as reader:
        return reader.committed([TopicPartition("t", 0)], 60 * PATIENCE)[0].offset


def list_steps(answer):
    return [(p["partition"], p["step"], p["common_end"], p["set_aside"]) for p in answer["items"]]


@test
def the_roles_are_swapped_there_and_back():
    with mirror.pair(2, 2) as (east, west):
        east.weir("topics", "create", "t", "-p", "2", "-r", "2")
        write(east, "t", 0, 10)
        commit(east, 4)
        mirror.create(west, east, "--limit", "80MB/s")
        mirror.wait_caught_up(west, east, "t")
        expect_eq([p["step"] for p in run_json(west, "reverse", "m", "--dry-run")["items"]], ["promote"] * 2, "the plan")
        run(west, "reverse", "m", code=6, says="--yes")
        run(west, "reverse", "m", "--yes", "--reverse-from", east.bootstrap, code=1, says="could not read this one")
        expect_eq(run_json(east, "list")["items"], [], "the mirrors of the source")
        write(east, "t", 10, 20)

        expect_eq(list_steps(run_json(west, "reverse", "m", "--yes")), [("t-0", "rejoin", 20, 0), ("t-1", "rejoin", 0, 0)], "the result")
        expect_read_only(east, "t")
        expect_eq((read_committed_offset(west), mirror.describe(east)["settings"]), (4, mirror.describe(west)["settings"]), "what follows")
        write(west, "t", 20, 30)
        commit(west, 25)
        west.weir("topics", "create", "new", "-p", "1")
        mirror.wait_caught_up(east, west, "t", "new")
        run(west, "verify", "m")  # the later records of the old source are copies, not late writes
        expect_eq([p["step"] for p in run_json(west, "reverse", "m")["items"]], ["reversed"] * 2, "a second run")

        run(east, "reverse", "m", "--yes", says="mirror m reversed")
        for topic in ("t", "new"):
            expect_read_only(west, topic)
        write(east, "t", 30, 40)
        mirror.wait_caught_up(west, east, "t")
        mirror.expect_same_batches(west, east, "t")
        expect_eq((records.consume(west, "t"), read_committed_offset(east)), (number_lines(0, 40), 25), "the records and the offset")
        expect_eq([c.json("trash", "list")["items"] for c in (east, west)], [[], []], "the trash")


@test
def half_a_reversal_is_undone_or_continued():
    with mirror.pair() as (east, west):
        east.weir("topics", "create", "t", "-p", "1")
        mirror.create(west, east)
        writer = producer(east, transactional_id="w", transaction_timeout_ms=600000)
        writer.init_transactions(120)
        writer.begin_transaction()
        send_ok(writer, "t", "0")
        mirror.wait_caught_up(west, east, "t")

        def seal():
            run(west, "reverse", "m", "--yes", "--wait", "1ms", code=6, says=("error: at the source,", "--undo"))
            expect_eq([(m["name"], m["state"]) for m in run_json(east, "list")["items"]], [("m", "sealed")], "the source's mirrors")
            for c in (east, west):
                expect_read_only(c, "t")
        seal()
        expect_eq(run_json(east, "describe", "m")["settings"], None, "the settings of a seal")
        run(east, "reverse", "m", "--yes", code=1, says="at the other cluster")
        run(west, "reverse", "m", "--undo", "--dry-run", says="1 topic would be unsealed")
        run(west, "reverse", "m", "--undo", says="1 topic unsealed")
        write(east, "t", 1, 2)
        east.weir("topics", "create", "later", "-p", "1")
        mirror.wait_caught_up(west, east, "later")

        seal()
        run(east, "failover", "m", code=6, says=("both will take writes", "--yes"))
        expect_eq([t["state"] for t in run_json(east, "failover", "m", "--yes")["topics"]], ["unsealed"] * 2, "the lifted seals")
        write(east, "t", 2, 3)

        seal()
        writer.commit_transaction(120 * PATIENCE)
        mirror.promote(west)    # as if the command had ended after that step
        run(west, "reverse", "m", "--undo", code=6, says="stays sealed")
        expect_read_only(east, "t")
        write(west, "t", 3, 4)
        run(west, "reverse", "m", "--yes")
        mirror.wait_caught_up(east, west, "t")
        expect_eq(records.consume(east, "t"), number_lines(0, 4), "the records")


@test
def the_old_source_rejoins_after_a_failover_and_keeps_its_extra_records_in_the_trash():
    with mirror.pair() as (east, west):
        east.weir("topics", "create", "t", "gone", "-p", "1")
        east.weir("topics", "create", "table", "-p", "1", "-c", "cleanup.policy=compact")
        write(east, "t", 0, 10)
        records.produce(east, "table", "-K", ":", data=b"a:1\nb:1\n")
        mirror.create(west, east)
        mirror.wait_caught_up(west, east, "t", "table", "gone")
        run(west, "pause", "m")
        for topic in ("t", "table"):
            mirror.wait_partition_state(west, topic, "idle")
        write(east, "t", 100, 103)
        east.restart(1)
        write(east, "t", 103, 105)
        records.produce(east, "table", "-K", ":", data=b"a:lost\n")
        east.weir("topics", "delete", "gone", "--yes")
        east.weir("topics", "create", "gone", "unknown", "-p", "1")
        east.weir("topics", "alter", "t", "-p", "2")
        mirror.failover(west)
        write(west, "t", 10, 20)

        run(west, "reverse", "m", "--yes", code=6, says="weir topics alter t -p 2")
        west.weir("topics", "alter", "t", "-p", "2")
        steps = [("gone-0", "skip", None, None), ("t-0", "rejoin", 10, 5), ("t-1", "rejoin", 0, 0), ("table-0", "rejoin", 0, 3)]
        expect_eq(list_steps(run_json(west, "reverse", "m", "--dry-run")), steps, "the plan")
        run(west, "reverse", "m", code=6, says=("t-0 rejoin 10 15 5", "Set aside: 8", "gone is skipped", "unknown has no copy", "--yes"))
        expect(not any(t["read_only"] for t in east.json("topics", "list")["items"]), "a seal without confirmation")
        expect_eq(list_steps(run_json(west, "reverse", "m", "--yes")), steps, "the result")
        mirror.wait_caught_up(east, west, "t", "table")
        mirror.expect_same_batches(east, west, "t", "table")
        expect_eq(records.consume(east, "t"), number_lines(0, 20), "the records of the old source")
        east.weir("trash", "restore", "t", "--as", "lost")
        expect_eq(records.consume(east, "lost"), number_lines(100, 105), "the records that were set aside")

        mirror.failover(east, "t")
        write(east, "t", 20, 21)
        run(west, "reverse", "m", "--yes", code=6, says="has the newer records")


@test
def a_source_that_lost_copied_records_rejoins_from_the_last_common_epoch():
    with mirror.pair(2) as (east, west):
        east.create("t", [[1, 2]], min_insync_replicas=1)
        write(east, "t", 0, 4)
        east.kill(2)
        east.wait_isr("t", [1])
        write(east, "t", 4, 10)
        mirror.create(west, east)
        mirror.wait_caught_up(west, east, "t")
        mirror.failover(west)
        east.kill(1)
        east.restart(2)
        wait_for(lambda: east.weir("leaders", "elect", "t-0", "--unclean", "--allow-data-loss", check=False).returncode == 0, 60,
                 "the unclean election")
        east.wait_leader("t", other_than=1)
        write(east, "t", 100, 102)
        east.restart(1)
        expect_eq(list_steps(run_json(west, "reverse", "m", "--yes")), [("t-0", "rejoin", 4, 2)], "the result")
        mirror.wait_caught_up(east, west, "t")
        mirror.expect_same_batches(east, west, "t")
        east.wait_isr("t", [1, 2])
        wait_for(lambda: east.log_bytes(1, "t") == east.log_bytes(2, "t"), 60, "equal replicas at the old source")


@test
def a_source_keeps_no_record_at_the_offset_of_a_trimmed_abort_marker():
    with mirror.pair() as (east, west):
        east.weir("topics", "create", "t", "-p", "1")
        mirror.create(west, east)
        writer = producer(east, transactional_id="w", transaction_timeout_ms=600000)
        writer.init_transactions(120)
        writer.begin_transaction()
        send_ok(writer, "t", "0")
        mirror.wait_caught_up(west, east, "t")
        mirror.failover(west)
        write(east, "t", 100, 101)
        writer.abort_transaction(120 * PATIENCE)
        write(west, "t", 2, 5)
        expect_eq(run_json(west, "reverse", "m", "--dry-run")["items"][0]["common_end"], 1, "the common end before the trim")
        west.weir("topics", "trim", "t-0", "--before", "2", "--yes")
        run(west, "reverse", "m", "--yes", says=("t-0 rejoin 0 3 3", "cannot be compared"))
        mirror.wait_caught_up(east, west, "t")
        expect_eq(records.consume(east, "t"), number_lines(2, 5), "the records of the old source")
        east.weir("trash", "restore", "t", "--as", "lost")
        expect(number_lines(100, 101) in records.consume(east, "lost"), "the uncopied record is not in the trash")


@test
def secured_clusters_need_credentials_for_both_directions():
    with Secure(1, mirror.CONF) as east:
        of_east = os.environ["WEIR_COMMAND_CONFIG"]
        east.weir("topics", "create", "t", "-p", "1")
        with Secure(1, mirror.CONF) as west:
            of_west = os.environ["WEIR_COMMAND_CONFIG"]
            mirror.create(west, east, "--source-config", of_east)
            mirror.wait_partition_state(west, "t", "copying")
            run(west, "reverse", "m", "--yes", code=2, says="add --source-config")
            run(west, "reverse", "m", "--yes", "--source-config", of_east, code=2, says="add --reverse-config")
            run(west, "reverse", "m", "--yes", "--source-config", of_east, "--reverse-config", of_west)
            write(west, "t", 0, 3)
            wait_for(lambda: records.consume(east, "t", "--command-config", of_east) == number_lines(0, 3), 60, "the copy at the old source")


if __name__ == "__main__":
    main()
