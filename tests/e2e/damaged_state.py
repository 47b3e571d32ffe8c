#!/usr/bin/env python3
"""damaged_state.py - damage that leaves a replica's small files readable, or that no batch's CRC covers,
changes no record and does not spread to other replicas or to the object store."""
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.clients import producer, send_ok, values
from lib.cluster import WEIR, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.disk import with_small_disk
from lib.tier import Tiered, read_records, write_records

from damaged_reads import EPOCH, flip, lead_with, start
from logdirs import move, two_dirs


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


def verify(directory):
    return subprocess.run([WEIR, "log", "verify", directory], capture_output=True, text=True, timeout=60)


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
        found = verify(path.parent).stdout
        start_alone(c, 1)
        start(c)
        for broker in 1, 2:
            lead_with(c, "t", broker)
            expect_eq(values(c, "t"), sent[2:], f"the records of broker {broker}")
        expect(path.name in found and path.name in c.log_text(1), "the damage was not reported")


@test
def a_checksum_follows_its_file_into_a_copy():
    with Cluster(1) as c:
        c.create("t", rf=1)
        sent = send_values(producer(c), b"x", 9)
        c.weir("topics", "trim", "t", "--before", "2", "--yes")
        stop(c, 1)
        path = Path(c.log_dir(1, "t")).with_name("log-start-offset-checkpoint")
        data, was = path.parent, path.stat()
        overwrite(path, b"t 0 2", b"t 0 6")
        os.utime(path, ns=(was.st_atime_ns, was.st_mtime_ns))    # a disk changes no time
        for command in "cp -a old/. data", "tar -C old -c . | tar -C data -x":
            old = data.rename(data.with_name("old"))
            data.mkdir()
            subprocess.run(command, shell=True, cwd=data.parent, check=True)
            shutil.rmtree(old)
            expect(path.name in verify(data).stdout, f"{command}: the damage was not reported")
        c.restart(1)
        expect_eq(values(c, "t")[-7:], sent[2:], "the records")


@test
def a_backup_without_checksums_is_not_taken_for_damage():
    with Cluster(1) as c:
        c.create("t", rf=1)
        send_values(producer(c), b"x", 1)
        stop(c, 1)
        data, backup = Path(c.log_dir(1, "t")).parent, Path(c.dir, "backup")
        shutil.copytree(data, backup, ignore=shutil.ignore_patterns("*.crc"))    # as an older release has it
        c.restart(1)
        send_values(producer(c), b"y", 1)
        stop(c, 1)
        subprocess.run(["cp", "-a", f"{backup}/.", data], check=True)
        expect("checksum" not in verify(data).stdout, verify(data).stdout)
        c.restart(1)
        expect_eq(values(c, "t"), [b"x 0"], "the records")
        expect("is damaged" not in c.log_text(1), "the broker reported damage")


@test
def a_reused_inode_number_is_not_taken_for_damage():
    def story(c, disk):
        c.create("t", rf=1)
        send_values(producer(c), b"x", 1)
        stop(c, 1)
        path = Path(disk.path, "replication-offset-checkpoint")
        was = path.stat()
        # What an older release leaves when its new file gets the number of an earlier one.
        overwrite(path, b"t 0 1", b"t 0 0")
        os.utime(path, (was.st_atime + 5, was.st_mtime + 5))
        expect_eq(verify(disk.path).returncode, 0, verify(disk.path).stdout)

    with_small_disk(1, 48, story, "ext4 without birth times", brokers=1, conf={"log.dir.free.bytes.min": 4 << 20})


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


def write_segments(c, topic):
    c.create(topic, [[1, 2, 3]], internal_segment_bytes=4096, min_insync_replicas=2)
    return send_values(producer(c), b"x" * 900, 12, topic)


@test
def a_vanished_first_segment_is_repaired_and_moves_no_log_start():
    with Cluster() as c:
        sent = write_segments(c, "t")
        write_segments(c, "deleted")
        stop(c, 3, 2, 1)
        start(c)
        c.wait_isr("deleted", [1, 2, 3])
        c.weir("topics", "delete", "deleted", "--yes")
        path = Path(c.log_dir(1, "t"), f"{0:020}.log")
        entry = wait_for(lambda: list(path.parent.parent.glob("deleted-0.*/trash-manifest")), 30, "the trash")[0].parent
        stop(c, 3, 2, 1)
        path.unlink()
        (entry / path.name).unlink()
        found = subprocess.run([WEIR, "log", "verify", path.parent], capture_output=True, text=True, timeout=60).stdout
        start_alone(c, 1)
        start(c)
        c.weir("topics", "undelete", "deleted")
        for topic in "t", "deleted":
            for broker in 1, 2:
                lead_with(c, topic, broker)
                expect_eq(len(values(c, topic)), len(sent), f"the records of {topic} on broker {broker}")
        expect(path.name in found, "weir log verify found nothing")


def remove_oldest_segments(c, broker, topic, n=1):
    """Returns the base offset of the first one that is left."""
    segments = sorted(Path(c.log_dir(broker, topic)).glob("*.log"))
    for segment in segments[:n]:
        for path in segment.parent.glob(segment.stem + ".*"):
            path.unlink()
    return int(segments[n].stem)


@test
def removed_oldest_segments_are_fetched_again_and_move_no_log_start():
    with Cluster() as c:
        sent = write_segments(c, "t")
        write_segments(c, "everywhere")
        c.create("only", [[1]], internal_segment_bytes=4096)
        send_values(producer(c), b"x" * 900, 12, "only")
        c.weir("topics", "trim", "t", "--before", "1", "--yes")
        stop(c, 3, 2, 1)
        remove_oldest_segments(c, 1, "t", 2)
        starts = {"only": remove_oldest_segments(c, 1, "only")}
        for broker in 1, 2, 3:
            starts["everywhere"] = remove_oldest_segments(c, broker, "everywhere")
        start_alone(c, 1)
        expect(c.partition("t")["leader"] < 0, "the replica leads without its oldest records")
        c.kill(1)  # the checkpoint proves nothing from here on
        start(c)
        c.weir("leaders", "elect", "everywhere-0", "--unclean", "--allow-data-loss")
        for broker in 1, 2:
            lead_with(c, "t", broker)
            expect_eq(values(c, "t"), sent[1:], f"the records of broker {broker}")
        c.wait_isr("everywhere", [1, 2, 3])
        for topic, offset in starts.items():
            expect_eq(values(c, topic), sent[offset:], f"the records of {topic}")
        expect("the log starts later" in c.log_text(1), "the only replica gave no warning")
        expect_eq(list(Path(c.dir).rglob("lost-start")), [], "the files that are left")


def expect_oldest_records_after_a_kill(c, sent):
    c.kill(1)
    start(c)
    for topic, records in sent.items():
        lead_with(c, topic, 1)
        expect_eq(len(values(c, topic)), len(records), f"the records of {topic} on broker 1")


def wait_for_checkpoints(c, broker, topic):
    root = Path(c.log_dir(broker, topic)).parent
    rows = root / "replication-offset-checkpoint"
    wait_for(lambda: rows.exists() and f"\n{topic} 0 " in rows.read_text() and (root / "log-start-offset-checkpoint.crc").exists(),
             30, f"the checkpoints of broker {broker}")


@test
def segments_that_were_removed_after_a_kill_are_fetched_again():
    with Cluster(conf={"replica.high.watermark.checkpoint.interval.ms": 100}) as c:
        sent = write_segments(c, "t")
        wait_for_checkpoints(c, 1, "t")
        c.kill(1)
        c.wait_isr("t", [2, 3])
        stop(c, 3, 2)
        remove_oldest_segments(c, 1, "t", 2)
        start_alone(c, 1)
        stop(c, 1)  # the checkpoint has the later start from here on
        start_alone(c, 1)
        expect_oldest_records_after_a_kill(c, {"t": sent})
        expect_eq(list(Path(c.dir).rglob("doubted-start")), [], "the files that are left")
        c.kill(1)  # no checkpoint counts for the new log yet
        c.wait_isr("t", [2, 3])
        remove_oldest_segments(c, 1, "t")
        start(c)
        lead_with(c, "t", 1)
        expect_eq(len(values(c, "t")), len(sent), "the records after a second removal")


@test
def a_log_start_that_a_crash_kept_from_all_checkpoints_needs_no_unclean_election():
    with Cluster(conf={"replica.high.watermark.checkpoint.interval.ms": 100}) as c:
        sent = write_segments(c, "t")
        for broker in 3, 2, 1:
            wait_for_checkpoints(c, broker, "t")
        for broker in 3, 2, 1:
            c.kill(broker)
            offset = remove_oldest_segments(c, broker, "t")  # as retention does
        start(c)
        c.wait_isr("t", [1, 2, 3])
        expect_eq(values(c, "t"), sent[offset:], "the records")
        expect_eq(list(Path(c.dir).rglob("*-delete")), [], "the logs that were fetched anew")


@test
def a_move_between_log_directories_forgets_no_removed_segment():
    with Cluster() as c:
        dirs = two_dirs(c)[1]
        sent = write_segments(c, "t")
        stop(c, 3, 2, 1)
        source, target = dirs if Path(dirs[0], "t-0").exists() else reversed(dirs)
        for path in Path(source, "t-0").glob(f"{0:020}.*"):
            path.unlink()
        start_alone(c, 1)
        expect_eq(move(c, 1, target, "t", [0]), {0: 0}, "the errors of the move")
        wait_for(Path(target, "t-0").exists, 30, "the move")
        expect_oldest_records_after_a_kill(c, {"t": sent})


@test
def a_full_disk_forgets_no_removed_segment():
    def story(c, disk):
        sent = {topic: write_segments(c, topic) for topic in "abcdef"}  # more than the blocks that a start frees
        stop(c, 3, 2, 1)
        for topic in sent:
            remove_oldest_segments(c, 1, topic)
        disk.fill()
        start_alone(c, 1)
        disk.free()
        expect_oldest_records_after_a_kill(c, sent)

    with_small_disk(1, 48, story, conf={"log.dir.free.bytes.min": 4 << 20})


@test
def a_log_start_checkpoint_of_another_release_shows_no_loss():
    with Cluster() as c:
        sent = write_segments(c, "t")
        stop(c, 3, 2, 1)
        offset = remove_oldest_segments(c, 1, "t")  # as retention does
        path = Path(c.log_dir(1, "t")).with_name("log-start-offset-checkpoint")
        path.with_suffix(".tmp").write_bytes(path.read_bytes())
        path.with_suffix(".tmp").rename(path)
        start_alone(c, 1)
        expect_eq(c.wait_leader("t"), 1, "the leader")
        start(c)
        expect_eq(values(c, "t"), sent[offset:], "the records")


@test
def a_vanished_segment_turns_no_aborted_record_into_a_committed_one():
    with Cluster(conf={"transaction.state.log.num.partitions": 1, "offsets.topic.num.partitions": 1}) as c:
        c.create("t", [[1, 2, 3]], internal_segment_bytes=4096, min_insync_replicas=2)
        p = producer(c, transactional_id="a")
        p.init_transactions()
        for i in range(12):
            p.begin_transaction()
            send_ok(p, "t", b"x" * 900)
            (p.commit_transaction if i % 2 else p.abort_transaction)()
        wait_for(lambda: len(read_records(c, "t")) == 6, 30, "the last commit")
        committed = [offset for offset, _ in read_records(c, "t")]
        stop(c, 3, 2, 1)
        segment = sorted(Path(c.log_dir(1, "t")).glob("*.log"))[1]
        for path in segment.parent.glob(segment.stem + ".*"):
            path.unlink()
        start_alone(c, 1)
        start(c)
        lead_with(c, "t", 1)
        expect_eq([offset for offset, _ in read_records(c, "t")], committed, "the committed offsets")


def find_controller_file(c, controller, name):
    return next(Path(c.nodes[controller]["dir"]).rglob(name))


def expect_refusal(c, node, words):
    c.weir("local", "restart", str(node), check=False)
    c.refresh()
    wait_for(lambda: words in c.log_text(node), 10, f"node {node} to say {words!r}")


@test
def a_controller_with_a_shortened_log_starts_only_after_a_recovery():
    with Cluster(1) as c:
        c.create("t", rf=1)
        sent = send_values(producer(c), b"x", 3)
        c.kill(101)
        path = find_controller_file(c, 101, f"{0:020}.log")
        os.truncate(path, path.stat().st_size - 1)
        expect_refusal(c, 101, f"{path.name} is damaged")
        c.weir("quorum", "recover", str(path.parent), "--from-brokers", "--yes")
        c.restart(101)
        c.create("later", rf=1)
        expect_eq(values(c, "t"), sent, "the records")


@test
def damaged_ids_are_traced_to_meta_properties():
    with Cluster(1) as c:
        c.create("t", rf=1)
        sent = send_values(producer(c), b"x", 1)
        stop(c, 1)
        path = Path(c.log_dir(1, "t")).with_name("meta.properties")
        intact = path.read_text()
        change_id(path, b"directory.id=")
        expect_refusal(c, 1, "directory_id=" + intact.split("directory.id=")[1].strip())
        stop(c, 1)
        path.write_text(intact)
        c.restart(1)
        expect_eq(values(c, "t"), sent, "the records")
        c.kill(101)
        path = find_controller_file(c, 101, "meta.properties")
        intact = path.read_text()
        path.unlink()
        expect_refusal(c, 101, "meta.properties is missing")
        path.write_text(intact)
        change_id(path, b"directory.id=")
        expect_refusal(c, 101, "meta.properties is damaged: set " + intact.splitlines()[-1])
        path.write_text(intact)
        change_id(path, b"cluster.id=")
        c.restart(101)
        wait_for(lambda: "correct cluster.id in the meta.properties" in c.log_text(1), 30, "the broker's advice")


@test
def a_damaged_trash_manifest_or_metadata_position_is_reported_and_loses_nothing():
    with Cluster(1) as c:
        c.create("t", rf=1)
        sent = send_values(producer(c), b"x", 1)
        root = Path(c.log_dir(1, "t")).parent
        c.weir("topics", "delete", "t", "--yes")
        manifest = wait_for(lambda: list(root.glob("t-0.*-delete/trash-manifest")), 30, "the trash")[0]
        stop(c, 1)
        for path in manifest, root / ".weir_metadata_position":
            os.truncate(path, 9)
        found = subprocess.run([WEIR, "log", "verify", root], capture_output=True, text=True, timeout=60).stdout
        c.restart(1)
        wait_for(lambda: "trash-manifest is damaged" in c.log_text(1), 10, "a warning")
        expect(".weir_metadata_position" in found, "weir log verify found nothing")
        c.weir("topics", "undelete", "t", "--accept-loss")
        expect_eq(values(c, "t"), sent, "the restored records")


@test
def a_torn_trash_manifest_is_not_blamed_on_the_disk_alone():
    with Cluster(1) as c:
        c.create("t", rf=1)
        send_values(producer(c), b"x", 2)
        root = Path(c.log_dir(1, "t")).parent
        c.weir("topics", "trim", "t", "--before", "1", "--yes")
        manifest = wait_for(lambda: list(root.glob("*-delete/trash-manifest")), 30, "the trash")[0]
        stop(c, 1)
        os.truncate(manifest, 0)    # as after a power failure before its sync
        c.restart(1)
        wait_for(lambda: "its entry is deleted" in c.log_text(1), 10, "a warning")
        expect("power failure" in c.log_text(1), "the warning does not name the likely cause")


if __name__ == "__main__":
    main()
