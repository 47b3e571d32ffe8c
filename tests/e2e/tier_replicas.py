#!/usr/bin/env python3
"""The replicas of a tiered partition: local retention, trims, new replicas, and leaders that lack records."""
import contextlib
import fcntl
import os
import shutil
import signal
import tempfile
import time
from pathlib import Path

from lib.clients import producer, send_ok
from lib.cluster import NEVER_FENCED, expect, expect_eq, main, test, wait_for
from lib.mirror_groups import commit, wait_offset
from lib.msg import call
from lib.tier import EARLIEST, EARLIEST_LOCAL, LATEST, Tiered, get_offset, make_value, read_records, write_records


def wait_files_from(c, brokers, topic, offset):
    def find_first_base(broker):
        return min((int(n[:20]) for n in os.listdir(c.log_dir(broker, topic)) if n.endswith(".log")), default=-1)
    wait_for(lambda: min(map(find_first_base, brokers)) >= offset, 30, f"the segments of {topic} below {offset} to go")


def expect_records(c, topic, numbers):
    got = [int(value.split()[0]) for _, value in read_records(c, topic)]
    expect_eq(got, list(numbers), f"the records of {topic}")


def elect_uncleanly(c, topic, broker):
    def elect():
        c.weir("leaders", "elect", f"{topic}-0", "--unclean", "--allow-data-loss", check=False)
        return c.partition(topic)["leader"] == broker
    wait_for(elect, 60, f"broker {broker} to lead")


@test
def replicas_delete_only_uploaded_records():
    with Tiered(2) as c:
        c.create_tiered("t", local_retention_ms=1)
        write_records(c, "t", range(100))
        wait_files_from(c, [1, 2], "t", 100)  # the active segment, too
        with c.store_outage():
            write_records(c, "t", range(100, 200))
            c.create("witness", rf=2, retention_ms=1)
            write_records(c, "witness", [0])
            wait_files_from(c, [1, 2], "witness", 1)
            for broker in (1, 2):
                expect(make_value(100) in c.log_bytes(broker, "t"), f"broker {broker} deleted the only copy")
        c.weir("configs", "set", "brokers/", "log.cleanup.policy=compact")
        write_records(c, "t", [200])  # a compacted topic would refuse a record without a key
        wait_files_from(c, [1, 2], "t", 201)
        expect_records(c, "t", range(201))
        expect_eq(c.json("trash", "list", "t")["items"], [], "the trash")


@test
def total_retention_and_an_absence_leave_no_trash():
    with Tiered(2) as c:
        c.create_tiered("t", assignment=[[1, 2]], local_retention_bytes=None, retention_bytes=50000)
        c.create_tiered("u", assignment=[[1, 2]], local_retention_ms=1)
        write_records(c, "t", range(200))
        wait_files_from(c, [1, 2], "t", 100)
        with c.store_outage():
            write_records(c, "u", range(10))
            c.kill(2)
        c.wait_isr("u", [1])
        write_records(c, "u", range(10, 100))
        c.wait_only_remote("u", 100)
        c.restart(2)
        c.wait_isr("u", [1, 2])
        expect_eq(c.json("trash", "list")["items"], [], "the trash")
        expect_eq([line for line in c.log_text(2).splitlines() if "WARN" in line and "u-0" in line], [], "warnings")


@test
def a_new_replica_copies_the_tail_and_uploads_its_aborts():
    with Tiered(2) as c:
        c.create_tiered("t", assignment=[[1]], local_retention_ms=1)
        write_records(c, "t", range(100))
        p = producer(c, transactional_id="x")
        p.init_transactions(30)
        p.begin_transaction()
        send_ok(p, "t", make_value(-1))
        write_records(c, "t", range(100, 150))
        c.wait_only_remote("t", 80)
        with c.store_outage():
            c.weir("replicas", "reassign", "--topics", "t", "--to", "2")
        expect(make_value(0) not in c.log_bytes(2, "t"), "the new replica copied remote records")
        send_ok(p, "t", make_value(-2))
        p.abort_transaction(30)
        write_records(c, "t", [150])
        c.wait_only_remote("t", 154)
        expect_records(c, "t", range(151))


@test
def a_trim_covers_both_tiers_without_the_store():
    with Tiered(2) as c:
        c.create_tiered("t", local_retention_ms=1)
        write_records(c, "t", range(100))
        wait_files_from(c, [1, 2], "t", 100)
        expect_eq(c.json("topics", "trim", "t", "--before", "30", "--yes")["items"][0]["start"], 30, "the low watermark")
        expect_records(c, "t", range(30, 100))
        with c.store_outage():
            write_records(c, "t", range(100, 200))
            c.weir("topics", "trim", "t", "--before", "150", "--yes")
            expect_eq((get_offset(c, "t", EARLIEST), get_offset(c, "t", EARLIEST_LOCAL)), (150, 150), "the starts")
            wait_files_from(c, [1, 2], "t", 130)
        done = c.weir("trash", "restore", "t", "--as", "back")
        expect("weir tier restore --trimmed" in done.stderr, done.stderr)
        expect_eq(read_records(c, "back")[:50], [(n, make_value(n)) for n in range(100, 150)], "the restored records")
        c.wait_only_remote("t", 200)
        expect_records(c, "t", range(150, 200))


@test
def an_unclean_leader_continues_the_remote_log():
    with Tiered(3, {"offsets.topic.replication.factor": 1}) as c:
        c.create_tiered("t", assignment=[[1, 2]], local_retention_bytes=None, unclean_leader_election_enable="true")
        p = producer(c, enable_idempotence=True)
        send_ok(p, "t", make_value(0))
        c.kill(2)
        c.wait_isr("t", [1])
        write_records(c, "t", range(1, 99))
        send_ok(p, "t", make_value(99))
        commit(c, "g", "t", 90)
        c.wait_uploaded("t", 100)
        with c.store_outage():
            write_records(c, "t", [-1] * 50)
            c.kill(1)
        c.restart(2)
        elect_uncleanly(c, "t", 2)
        expect_eq(get_offset(c, "t", LATEST), 100, "the end of a leader that was behind")
        send_ok(p, "t", make_value(100))
        c.wait_uploaded("t", 101)
        c.kill(2)
        c.restart(1)
        elect_uncleanly(c, "t", 1)
        expect_eq(get_offset(c, "t", LATEST), 101, "the end of a leader with other records")
        send_ok(p, "t", make_value(101))
        c.restart(2)
        c.wait_isr("t", [1, 2])
        expect_records(c, "t", range(102))
        wait_offset(c, "g", "t", 90)


@test
def the_only_replica_moves_and_is_lost():
    with tempfile.TemporaryDirectory() as root, Tiered(1, {"log.dirs": f"{root}/a,{root}/b"}) as c:
        c.create_tiered("t")
        write_records(c, "t", range(100))
        c.wait_only_remote("t", 50)
        target = f"{root}/b" if os.path.isdir(f"{root}/a/t-0") else f"{root}/a"
        call(c, "AlterReplicaLogDirs", 2, dirs=[{"path": target, "topics": [{"name": "t", "partitions": [0]}]}])
        wait_for(lambda: os.path.isdir(f"{target}/t-0"), 30, "the move")
        write_records(c, "t", range(100, 200))
        c.wait_uploaded("t", 200)
        c.kill(1)
        shutil.rmtree(f"{target}/t-0")
        c.restart(1)
        elect_uncleanly(c, "t", 1)
        write_records(c, "t", [200])
        expect_records(c, "t", range(201))


@test
def lost_markers_of_uploaded_transactions_are_written_again():
    """The log is lost, ends at the remote log's end, or ends between that and the markers."""
    topics = ("lost", "level", "beyond")

    def begin(p, number, to=topics):
        p.begin_transaction()
        for topic in to:
            p.produce(topic, make_value(number))
        expect_eq(p.flush(60), 0, "records not acknowledged")

    def find_end(topic):
        segment = max(Path(c.log_dir(1, topic)).glob("*.log"))
        return segment, segment.stat().st_size

    with Tiered(1) as c:
        c.create("other", rf=1)
        for topic in topics:
            c.create_tiered(topic, local_retention_bytes=None, flush_messages=1)
        a, b, blocker = (producer(c, transactional_id=name) for name in ("a", "b", "blocker"))
        for p in (a, b, blocker):
            p.init_transactions(30)
        begin(a, 0)
        begin(b, -1)
        for topic in topics:
            write_records(c, topic, range(1, 20))  # the last object has no record of a or b
        ends = [find_end("level")]
        begin(blocker, -2)  # uploads stop here
        ends.append(find_end("beyond"))
        a.commit_transaction(30)
        b.abort_transaction(30)
        for end in (a.abort_transaction, a.commit_transaction):  # the coordinator forgets the first outcome
            begin(a, 0, ["other"])
            end(30)
        for topic in topics:
            c.wait_uploaded(topic, 21)
        c.kill(1)
        shutil.rmtree(c.log_dir(1, "lost"))
        for segment, size in ends:
            os.truncate(segment, size)
        c.restart(1)
        for topic in topics:
            elect_uncleanly(c, topic, 1)
        blocker.abort_transaction(30)
        begin(a, -3)
        a.abort_transaction(30)
        begin(b, 20)
        b.commit_transaction(30)
        got = {}
        for topic in topics:
            wait_for(lambda topic=topic: read_records(c, topic)[-1][1] == make_value(20), 30, "the last marker")
            c.wait_uploaded(topic, get_offset(c, topic, LATEST))
            c.weir("tier", "restore", topic, "--as", f"{topic}-copy")
            for name in (topic, f"{topic}-copy"):
                got[name] = [int(value.split()[0]) for _, value in read_records(c, name)]
        expect_eq({name: v for name, v in got.items() if v != list(range(21))}, {}, "topics with wrong records")


def overwrite_acknowledged_records(c, ends, local_retention_ms=1):
    """Broker 2 is down with records 50 to 59.  Broker 1 is restored without them, and uploads others."""
    directory, copy = f"{c.nodes[1]['dir']}/data", f"{c.dir}/copy"
    for topic in ends:
        c.create_tiered(topic, assignment=[[1, 2]], min_insync_replicas=1, local_retention_bytes=None)
        write_records(c, topic, range(50))
        c.wait_uploaded(topic, 50)
    with c.store_outage():
        os.kill(c.nodes[1]["pid"], signal.SIGSTOP)
        shutil.copytree(directory, copy)
        os.kill(c.nodes[1]["pid"], signal.SIGCONT)
        for topic in ends:
            p = producer(c, linger_ms=1000)    # one batch, with other boundaries than its replacements
            p.list_topics(topic, timeout=60)
            for n in range(50, 60):
                p.produce(topic, make_value(n))
            expect_eq(p.flush(60), 0, "records not acknowledged")
        checkpoint = Path(c.log_dir(2, topic)).with_name("replication-offset-checkpoint")
        wait_for(lambda: checkpoint.exists() and checkpoint.read_text().count(" 0 60") == len(ends), 30, "the high watermarks")
        c.kill(2)
        for topic in ends:
            c.wait_isr(topic, [1])
        c.kill(1)
    shutil.rmtree(directory)
    os.rename(copy, directory)
    c.restart(1)
    for topic, end in ends.items():
        c.weir("configs", "set", f"topics/{topic}", f"local.retention.ms={local_retention_ms}")
        write_records(c, topic, range(1050, 1000 + end))
        c.wait_uploaded(topic, end)
        c.wait_only_remote(topic, end if local_retention_ms > 0 else 0)


def expect_in_trash(c, topic):
    c.wait_isr(topic, [1, 2])
    found = set()
    for item in c.json("trash", "list", topic)["items"]:
        c.weir("trash", "restore", item["id"], "--as", item["id"])
        found |= {value for _, value in read_records(c, item["id"])}
    expect(found >= set(map(make_value, range(50, 60))), f"the trash lacks acknowledged records of {topic}")


@test
def a_follower_keeps_records_that_differ_from_the_store():
    ends = {"longer": 200, "level": 60}
    with Tiered(2, controller_conf=NEVER_FENCED) as c:
        overwrite_acknowledged_records(c, ends)
        c.restart(2)
        wait_for(lambda: len(c.json("partitions", "resolve")["items"]) == len(ends), 60, "the conflicts")
        done = c.weir("partitions", "resolve", "--keep", "follower", "--yes", check=False)
        expect(done.returncode == 1 and "object store" in done.stdout, done)
        c.weir("partitions", "resolve", "--keep", "leader", "--yes")
        for topic, end in ends.items():
            expect_in_trash(c, topic)
            expect_records(c, topic, [*range(50), *range(1050, 1000 + end)])


@test
def a_follower_at_a_local_start_inside_an_object_is_compared():
    """A leader has such a start if another replica, with other segments, made the upload."""
    with Tiered(2, controller_conf=NEVER_FENCED) as c:
        c.create_tiered("equal", assignment=[[1, 2]], min_insync_replicas=1, local_retention_bytes=None,
                        remote_log_copy_disable="true")
        write_records(c, "equal", range(5))
        overwrite_acknowledged_records(c, {"t": 100}, local_retention_ms=-2)
        write_records(c, "equal", range(5, 10))
        c.weir("configs", "set", "topics/equal", "remote.log.copy.disable=false")
        c.wait_uploaded("equal", 10)
        c.kill(1)
        Path(c.log_dir(1, "t")).with_name("log-start-offset-checkpoint.crc").unlink(missing_ok=True)
        Path(c.log_dir(1, "t")).with_name("log-start-offset-checkpoint").write_text("0\n2\nt 0 60\nequal 0 5\n")
        c.restart(1)
        expect_eq([get_offset(c, topic, EARLIEST_LOCAL) for topic in ("t", "equal")], [60, 5], "the local starts")
        c.restart(2)
        c.wait_isr("equal", [1, 2])
        expect_eq(c.json("trash", "list")["items"], [], "the trash")
        wait_for(lambda: c.json("partitions", "resolve")["items"], 30, "the conflict")
        c.weir("partitions", "resolve", "--keep", "leader", "--yes")
        expect_in_trash(c, "t")


@test
def a_follower_waits_for_a_slow_store():
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with Tiered(2, controller_conf=NEVER_FENCED) as c:
        overwrite_acknowledged_records(c, {"t": 200})
        with contextlib.ExitStack() as leases:    # a lease blocks the broker's open()
            for path in c.list_objects(".index"):
                with contextlib.suppress(FileNotFoundError, BlockingIOError):    # a checkpoint may come or go
                    fcntl.fcntl(leases.enter_context(open(path, "rb")), fcntl.F_SETLEASE, fcntl.F_WRLCK)
            c.restart(2)
            time.sleep(10)
        wait_for(lambda: c.json("partitions", "resolve")["items"], 30, "the conflict")


@test
def a_follower_that_cannot_compare_uses_the_trash():
    with Tiered(2, controller_conf=NEVER_FENCED) as c:
        overwrite_acknowledged_records(c, {"t": 200})
        with c.store_outage():
            c.restart(2)
            c.wait_isr("t", [1, 2])
        expect_in_trash(c, "t")


if __name__ == "__main__":
    main()
