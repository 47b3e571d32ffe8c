#!/usr/bin/python3
"""damaged_state.py - damage that leaves a replica's small files readable, or that no batch's CRC covers,
changes no record and does not spread to other replicas or to the object store."""
import os
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import WEIR, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.tier import Tiered, write_records

from damaged_reads import EPOCH, flip, lead_with, start


def stop(c, *brokers):
    for broker in brokers:
        os.kill(c.nodes[broker]["pid"], signal.SIGTERM)
        wait_for(lambda b=broker: not is_alive(c.nodes[b]["pid"]), 60, f"broker {broker} to stop")


def start_alone(c, broker):
    """Returns once it has registered and opened its logs."""
    c.restart(broker)
    wait_for(lambda: broker not in c.json("cluster", "health", check=False)["fenced"], 30, "the broker to be unfenced")


def overwrite(path, old, new):
    """In place, as a disk does."""
    data = path.read_bytes()
    expect(old in data, f"{path.name} lacks {old!r}: {data!r}")
    path.write_bytes(data.replace(old, new, 1))


def change_id(path, prefix=b""):
    text = path.read_bytes()
    at = text.index(prefix) + len(prefix) + 5
    path.write_bytes(text[:at] + (b"C" if text[at:at + 1] == b"A" else b"A") + text[at + 1:])


def send_values(p, name, n, topic="t"):
    sent = [b"%s %d" % (name, i) for i in range(n)]
    for value in sent:
        send_ok(p, topic, value)
    return sent


@test
def a_changed_log_start_neither_deletes_records_nor_undoes_a_trim():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]])
        sent = send_values(producer(c), b"x", 9)
        c.weir("topics", "trim", "t", "--before", "2", "--yes")
        stop(c, 3, 2, 1)
        path = Path(c.log_dir(1, "t")).with_name("log-start-offset-checkpoint")
        overwrite(path, b"t 0 2", b"t 0 6")
        found = subprocess.run([WEIR, "log", "verify", path.parent], capture_output=True, text=True, timeout=60).stdout
        start_alone(c, 1)
        start(c)
        for broker in 1, 2:
            lead_with(c, "t", broker)
            expect_eq(values(c, "t"), sent[2:], f"the records of broker {broker}")
        expect(path.name in found and path.name in c.log_text(1), "the damage was not reported")


@test
def a_changed_epoch_start_hides_no_divergence():
    with Cluster() as c:
        c.create("t", [[1, 2, 3]], min_insync_replicas=2)
        sent = send_values(producer(c), b"old", 1)
        stop(c, 3)
        c.kill(2)
        send_values(producer(c, acks=1), b"uncommitted", 2)
        c.kill(1)
        c.restart(2)
        c.restart(3)
        c.wait_isr("t", [2, 3])
        sent += send_values(producer(c), b"new", 4)
        stop(c, 2)
        overwrite(Path(c.log_dir(2, "t"), "leader-epoch-checkpoint"), b" 1\n", b" 3\n")
        c.restart(2)
        lead_with(c, "t", 2, isr=(2, 3))
        c.restart(1)
        lead_with(c, "t", 1)
        expect_eq(values(c, "t"), sent, "the records of the former leader")


@test
def a_changed_topic_id_does_not_empty_the_log():
    with Cluster(1) as c:
        c.create("t", rf=1)
        sent = send_values(producer(c), b"x", 3)
        stop(c, 1)
        path = Path(c.log_dir(1, "t"), "partition.metadata")
        intact = path.read_bytes()
        change_id(path, b"topic_id: ")
        c.restart(1)
        expect_eq((values(c, "t"), path.read_bytes()), (sent, intact), "the records and the file")


@test
def a_damaged_journal_id_loses_no_record_unnoticed():
    def crash_with_buffered_record(name):
        """Only the journal has the last record."""
        p = producer(c)
        wait_for(lambda: send_values(p, b"x", 1) and path.exists(), 30, "the log to use the journal")
        send_values(p, b"y", 2)
        size = segment.stat().st_size
        send_values(p, name, 1)
        sent = values(c, "t")
        c.kill(1)
        os.truncate(segment, size)
        return sent

    with Cluster(1) as c:
        c.create("t", rf=1, flush_ack="fsync")
        send_values(producer(c), b"x", 1)
        path = Path(c.log_dir(1, "t"), "journal-id")
        segment = path.with_name(f"{0:020}.log")
        sent = crash_with_buffered_record(b"first")
        change_id(path)
        c.restart(1)
        expect_eq(values(c, "t"), sent, "the records after a changed character")
        crash_with_buffered_record(b"second")
        path.write_bytes(bytes(path.stat().st_size))
        c.restart(1)
        expect("journal-id is damaged" in c.log_text(1), "the damage was not reported")
        kept = path.parent.with_name(".weir_journal.corrupt")
        expect(b"second 0" in kept.read_bytes(), "the journal was not kept")


@test
def a_changed_leader_epoch_is_repaired_before_the_upload():
    with Tiered() as c:
        c.create("t", [[1, 2, 3]], internal_segment_bytes=16384, min_insync_replicas=3)
        write_records(c, "t", range(30))
        stop(c, 1)
        flip(c.log_dir(1, "t"), 1, EPOCH)
        c.restart(1)
        lead_with(c, "t", 1)
        intact = c.log_bytes(2, "t")
        c.weir("configs", "set", "topics/t", "remote.storage.enable=true")
        c.wait_uploaded("t", 10)
        expect(intact.startswith(Path(c.list_objects(".log")[0]).read_bytes()), "the store has the damage")


if __name__ == "__main__":
    main()
