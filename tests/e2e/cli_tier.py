#!/usr/bin/env python3
"""cli_tier.py - weir tier status, verify and restore, and weir local up --tiered."""
import concurrent.futures
import contextlib
import functools
import itertools
import json
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import tempfile
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.s3 import Minio  # isort: skip
from adopt import crc32c
from lib import shape
from lib.clients import producer
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, main, test, wait_for
from lib.secure import Secure
from lib.tier import EARLIEST, LATEST, Tiered, get_offset, make_value, read_records, write_records

OLD_MS = 1700000000000
FAILED, USAGE, UNKNOWN, DENIED, UNSAFE, MISSING = 1, 2, 3, 5, 6, 7


@functools.cache
def get_shape(verb):
    reference = subprocess.check_output([WEIR, "reference"], text=True)
    return reference.split(f"## weir tier {verb}\n")[1].split("`-o json`: `")[1].split("`")[0]


def tier(c, verb, *args, code=0, says=""):
    """Returns the JSON result, or its items.  `c` is None for a command without a cluster."""
    command = [WEIR, "tier", verb, *args, "-o", "json", *(["-b", c.bootstrap] if c else [])]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120 * PATIENCE, check=False)
    expect(done.returncode == code and says in done.stdout + done.stderr,
           f"{verb} {args}: exit {done.returncode}, want {code} and {says!r}: {done.stdout}{done.stderr}")
    if not done.stdout:
        return None
    result = json.loads(done.stdout)
    shape.check(result, get_shape(verb))
    return result.get("items", result)


def pick(rows, *keys):
    return [tuple(row[key] for key in keys) for row in rows]


def make_records(*ranges):
    return [(number, make_value(number)) for number in itertools.chain(*ranges)]


def upload(c, topic, *ends, **more):
    """An object ends at each of `ends`."""
    for start, end in itertools.pairwise((0, *ends)):
        write_records(c, topic, range(start, end), **more)
        c.wait_uploaded(topic, end, more.get("partition", 0))


def wait_stored(c, topic, key, values):
    wait_for(lambda: [row[key] for row in tier(None, "status", "--store", c.store_url) if row["topic"] == topic] == values,
             60, f"{key} {values} in the indexes of {topic}")


def get_configs(c, topic):
    return c.json("topics", "describe", topic)["items"][0]["configs"]


def find_segment(c, value):
    return next(path for path in map(pathlib.Path, c.list_objects(".log")) if value in path.read_bytes())


@contextlib.contextmanager
def damage(path, change=None):
    """Changes or removes the file within the block."""
    content = path.read_bytes()
    path.unlink()
    if change:
        path.write_bytes(change(content))
    yield
    path.write_bytes(content)


def flip_byte(content):
    return content[:-9] + bytes([content[-9] ^ 1]) + content[-8:]


def raise_format_version(index):
    body = index[:11] + b"\2" + index[12:-4]
    return body + struct.pack(">I", crc32c(body))


@test
def status_and_other_commands_show_both_tiers():
    with Tiered(1) as c:
        tier(c, "verify", code=UNKNOWN, says="no remote records")
        tier(c, "status", "t", code=MISSING)
        c.create_tiered("t")
        upload(c, "t", 100)
        c.wait_only_remote("t", 80)
        size = sum(map(os.path.getsize, c.list_objects(".log")))
        with c.store_outage():
            write_records(c, "t", range(100, 105), size=10)
            rows = tier(c, "status")
            expect_eq(pick(rows, "state", "start", "end", "bytes", "pending"), [("on", 0, 100, size, 5)], "the status")
            expect(rows[0]["local_start"] >= 80, rows)
            for name, offsets in (("earliest", [0]), ("earliest-local", range(80, 101)), ("latest-tiered", [99]),
                                  ("earliest-pending-upload", [100])):
                line = subprocess.check_output(["kafka-get-offsets", "--bootstrap-server", c.bootstrap, "--topic", "t",
                                                "--time", name], executable=WEIR, text=True)
                expect(int(line.split(":")[2]) in offsets, f"{name}: {line}")
            expect_eq(tier(c, "verify", code=UNKNOWN)["verdict"], "unknown", "the verdict without the store")
            wait_for(lambda: c.store_dir in c.weir("tier", "status").stderr, 60, "a warning about the store")
        for command in (("topics", "describe"), ("storage", "usage")):
            expect("in the object store" in c.weir(*command).stdout, f"{command} hides the remote records")


@test
def damage_is_named_and_restored_around_only_on_request():
    with Tiered(1) as c, Cluster(1) as target:
        store = ("--store", c.store_url)
        c.create_tiered("t", partitions=2)
        upload(c, "t", 5, 10, 15)
        wait_stored(c, "t", "end", [15, 0])
        log = find_segment(c, make_value(7))
        index = log.with_suffix(".index")
        for path, change in itertools.product((log, index), (None, flip_byte, lambda content: content[:-1])):
            with damage(path, change):
                tier(c, "verify", code=FAILED, says=path.name)
                tier(None, "verify", *store, code=FAILED, says=path.name)
                tier(c, "verify", "--quick", code=0 if (path, change) == (log, flip_byte) else FAILED, says="checksums")
                tier(target, "restore", *store, code=UNSAFE, says=path.name)
        with damage(index, raise_format_version):
            tier(c, "verify", code=UNKNOWN, says="newer release")
        with damage(pathlib.Path(c.list_objects("store-id")[0])):
            tier(c, "verify", code=FAILED, says="store-id")
        newest = find_segment(c, make_value(14)).with_suffix(".index")
        with damage(newest, flip_byte):
            tier(target, "restore", *store, code=UNSAFE, says=newest.name)
        with damage(newest):
            tier(c, "verify", code=FAILED, says=newest.name)
            tier(target, "restore", *store, "--dry-run", says="its index is lost")
        expect_eq(target.json("topics", "list")["items"], [], "the target's topics")

        stray = log.with_name("0000000000000001.log")
        stray.write_bytes(b"x")
        expect_eq(tier(c, "verify")["unowned"], [os.path.relpath(stray, c.store_dir)], "objects without an owner")
        stray.unlink()

        shutil.rmtree(log.parent.with_name("1"))
        tier(c, "verify", code=FAILED, says="t-1")
        tier(None, "verify", *store, code=FAILED, says="t-1")
        tier(target, "restore", *store, code=UNSAFE, says="t-1")
        kept = [record for record in make_records(range(15)) if record[1] not in log.read_bytes()]
        with damage(index):
            rows = tier(target, "restore", *store, "--accept-loss", says="not tiered here")
        expect_eq(pick(rows, "end", "missing_offsets"), [(15, 15 - len(kept)), (0, None)], "the result")
        expect_eq(read_records(target, "t"), kept, "the records around the gap")


@test
def the_loss_of_the_newest_objects_is_named_where_it_can_be_known():
    with Tiered(1) as c:
        c.create_tiered("t", local_retention_bytes=None)
        upload(c, "t", 5, 10)
        log = find_segment(c, make_value(9))
        kept = [record for record in make_records(range(10)) if record[1] not in log.read_bytes()]
        with damage(log.with_suffix(".index")):
            tier(None, "verify", "--store", c.store_url, says=f"{log.name} is not checked")
            with damage(log):
                tier(c, "verify", code=FAILED, says=f"the leader has the offsets from {len(kept)} on")
                tier(c, "restore", "t", "--as", "u", code=UNSAFE, says=f"offsets {len(kept)} to 9")
                rows = tier(c, "restore", "t", "--as", "u", "--accept-loss")
                c.weir("backup", "create", f"{c.dir}/backup", "t")
        expect_eq(pick(rows, "end", "missing_offsets"), [(10, 10 - len(kept))], "the result")
        expect_eq(read_records(c, "u"), kept, "the records before the loss")
        c.weir("backup", "restore", f"{c.dir}/backup", "t", "--as", "v")
        expect_eq(read_records(c, "v"), make_records(range(10)), "the records that a backup saved from the leader")


@test
def verify_finds_nothing_during_uploads_and_retention():
    with Tiered(1, {"remote.log.manager.task.interval.ms": 5, "log.trash.retention.ms": 0}) as c, \
         concurrent.futures.ThreadPoolExecutor() as pool:
        c.create_tiered("t", retention_bytes=200000)
        upload(c, "t", 100)
        stop, first = threading.Event(), c.list_objects(".log")[0]

        def write_steadily():
            while not stop.wait(0.01):
                write_records(c, "t", range(20))
        writer = pool.submit(write_steadily)
        try:
            wait_for(lambda: not os.path.exists(first), 60, "retention to delete an object")
            for where in [("-b", c.bootstrap), ("--store", c.store_url)] * 25:
                done = subprocess.run([WEIR, "tier", "verify", *where, "-o", "json"], capture_output=True, check=False)
                result = json.loads(done.stdout)
                # On a starved machine, every segment may expire before it is read.
                expect_eq(result["verdict"], "ok" if result["bytes"] else "unknown", result)
                expect(not result["unowned"], result)
        finally:
            stop.set()
        writer.result()


@test
def a_paced_restore_resumes_in_a_second_cluster_on_the_same_prefix():
    with tempfile.TemporaryDirectory() as store, tempfile.TemporaryDirectory() as copy:
        with Tiered(1, {"log.retention.ms": -1}, store) as c:
            c.create_tiered("t", partitions=2, local_retention_bytes=20000)
            upload(c, "t", *range(25, 201, 25), timestamp=OLD_MS)
            c.weir("topics", "trim", "t-0", "--before", "2", "--yes")
            wait_stored(c, "t", "start", [2, 0])
            configs = get_configs(c, "t")
        old_id = os.listdir(store)[0]
        shutil.copytree(store, copy, dirs_exist_ok=True)
        with Tiered(2, {"log.retention.check.interval.ms": 300000}, store) as c:
            wait_for(lambda: len(c.list_objects("store-id")) == 2, 60, "the second cluster to use the store")
            with c.store_outage():
                tier(c, "restore", "--store", f"file://{copy}", "--backlog", "50KB", "--replication-factor", "2",
                     "--timeout", str(int(5 * PATIENCE)), code=UNKNOWN, says="waits for this cluster's uploads")
                end = get_offset(c, "t", LATEST)
                expect(0 < end < 200, f"the restore stopped at {end}")
            c.wait_only_remote("t")
            rows = tier(c, "restore", "--backlog", "100KB", says="no retention.ms of its own")
            expect_eq(pick(rows, "start", "end", "newest_record"), [(2, 200, "2023-11-14T22:13:20.000Z"), (0, 0, None)], "the result")
            expect_eq(get_configs(c, "t"), {**configs, "retention.ms": "-1"}, "the configs")
            write_records(c, "t", range(200, 260))
            expect_eq(read_records(c, "t"), make_records(range(2, 260)), "the records")
            wait_for(lambda: sorted(pick(tier(c, "status", "--store", c.store_url), "end"), key=str) == [(0,), (0,), (200,), (260,)],
                     60, "indexes of every partition")
            expect_eq(tier(c, "verify")["unowned"], [], "objects without an owner")
            tier(c, "restore", code=USAGE, says="--cluster-id")
            tier(c, "restore", "--cluster-id", old_id, code=UNSAFE, says="exists")
        expect_eq(subprocess.call(["diff", "-r", f"{store}/{old_id}", f"{copy}/{old_id}"]), 0, "changes of the source")


@test
def only_whole_committed_transactions_are_visible():
    with Tiered(1) as c:
        c.create_tiered("t")
        a, b = (producer(c, transactional_id=name) for name in "ab")

        def write(p, value, begins=True, end=None):
            """Waits for the marker, so that offsets are predictable."""
            offset = get_offset(c, "t", LATEST)
            if begins:
                p.begin_transaction()
            p.produce("t", value)
            expect_eq(p.flush(60 * PATIENCE), 0, "records in flight")
            if end:
                end(60 * PATIENCE)
                wait_for(lambda: get_offset(c, "t", LATEST) == offset + 2, 60, "the marker")

        def restore(name, *flags):
            """A record is added at the end, which an open transaction would hide."""
            rows = tier(c, "restore", "t", "--as", name, *flags)
            write_records(c, name, [0], size=1)
            return rows[0]["cut_transactions"], [value for _, value in read_records(c, name)]

        for p in (a, b):
            p.init_transactions(60 * PATIENCE)
        write(a, b"whole", end=a.commit_transaction)
        write(a, b"aborted", end=a.abort_transaction)
        write(a, b"first half")
        write(b, b"holds back the upload")
        write(a, b"second half", begins=False, end=a.commit_transaction)
        c.wait_uploaded("t", 5)
        expect_eq(restore("cut"), (1, [b"whole", b"0 "]), "a transaction across the end")

        write(b, b"aborted too", begins=False, end=b.abort_transaction)
        c.wait_uploaded("t", 10)
        lost = find_segment(c, b"second half")
        write(a, b"may have begun in the gap", end=a.commit_transaction)
        write(a, b"later", end=a.commit_transaction)
        c.wait_uploaded("t", 14)
        with damage(lost):
            expect_eq(restore("gap", "--accept-loss"), (1, [b"whole", b"later", b"0 "]), "a transaction across a gap")


@test
def trimmed_records_and_deleted_topics_return_on_request():
    with Tiered(1) as c:
        c.create_tiered("t", retention_ms=500000)
        upload(c, "t", 5, 10)
        first_id = tier(c, "status")[0]["topic_id"]
        c.weir("topics", "trim", "t-0", "--before", "10", "--yes")
        wait_stored(c, "t", "start", [10])
        tier(c, "restore", "t", "--as", "empty")
        expect_eq([get_offset(c, "empty", which) for which in (EARLIEST, LATEST)], [10, 10], "the empty log")
        c.weir("topics", "delete", "t", "--yes")
        c.create_tiered("t")
        upload(c, "t", 3)
        c.weir("topics", "delete", "t", "--yes")
        wait_stored(c, "t", "state", ["deleted", "deleted"])
        expect_eq(pick(tier(c, "status", first_id), "topic", "state"), [("t", "deleted")], "the status")
        tier(c, "restore", "t", code=MISSING, says="--deleted")
        tier(c, "restore", "t", "--deleted", code=USAGE, says=first_id)
        tier(c, "restore", first_id, "--deleted", "--trimmed", says="retention.ms is raised")
        expect_eq(read_records(c, "t"), make_records(range(10)), "the trimmed records")


@test
def an_upload_that_a_trim_cancelled_is_not_damage():
    with Tiered(1) as c:
        c.create_tiered("t")
        upload(c, "t", 5, 10, 11)
        c.weir("topics", "trim", "t-0", "--before", "11", "--yes")
        wait_stored(c, "t", "start", [11])
        restore = (c, "restore", "t", "--trimmed", "--as", "u")
        linked, last = (find_segment(c, make_value(n)).with_suffix(".index") for n in (7, 10))
        for index, change in ((linked, None), (last, flip_byte)):
            with damage(index, change):
                tier(*restore, code=UNSAFE, says=index.name)
        last.unlink()    # an upload writes its index last
        expect_eq(tier(*restore, says=f"{last.stem}.log is an unfinished upload")[0]["missing_offsets"], 1, "missing offsets")
        expect_eq(read_records(c, "u"), make_records(range(10)), "the trimmed records")


@test
def a_restore_knows_changes_that_the_store_has_not_seen():
    with Tiered(1) as c:
        c.create_tiered("t")
        upload(c, "t", 5, 10)
        with c.store_outage():
            stale = ("--store", f"{c.store_url}.away")
            write_records(c, "t", range(10, 20))
            c.weir("topics", "trim", "t-0", "--before", "15", "--yes")
            c.weir("topics", "delete", "t", "--yes")
            tier(c, "restore", "t", *stale, code=MISSING, says="--deleted")
            c.weir("topics", "undelete", "t", "--as", "u")
            expect_eq(pick(tier(c, "restore", "u", "--as", "v", *stale), "start", "end"), [(15, 15)], "the range")
            tier(c, "restore", "u", "--as", "w", "--trimmed", *stale, says="offsets 10 to 14")
        expect_eq(read_records(c, "w"), make_records(range(10)), "the trimmed records")


@test
def segments_of_several_chunks_are_restored_from_s3():
    with Minio() as s3:
        config = ("--store-config", s3.write_config("weir"))
        with Tiered(1, store=s3.make_options("weir")) as c:
            c.create_tiered("t", internal_segment_bytes=9 << 20, remote_copy_interval_ms=-1)
            write_records(c, "t", range(100), size=100000)
            c.wait_uploaded("t", 90)
            expect_eq(tier(c, "verify", *config)["segments"], 1, "segments")
        with Cluster(1) as c:
            tier(c, "restore", code=MISSING, says="--store")
            end = tier(c, "restore", *config)[0]["end"]
            expect(end >= 90 and read_records(c, "t") == [(i, make_value(i, 100000)) for i in range(end)], "the records differ")


class SecureTiered(Secure):
    def __enter__(self):
        self.up_flags = ["--tiered"]
        return super().__enter__()

    def weir(self, *args, **more):
        return super().weir(*args, *(self.up_flags if args[:2] == ("local", "up") else []), **more)


@test
def a_local_cluster_keeps_its_store_and_enforces_acls():
    with SecureTiered(1) as c:
        c.up_flags = []
        c.weir("local", "down")
        c.weir("local", "up", "-n", "2")
        c.refresh()
        lines = pathlib.Path(c.dir, "lines")
        lines.write_text("a\nb\n")
        for topic in ("hidden", "mine", "old"):
            c.weir("topics", "create", topic, "--replicas", "2", "-c", "remote.storage.enable=true", "-c", "remote.copy.interval.ms=1")
            c.weir("topics", "produce", topic, str(lines))
        wait_for(lambda: pick(tier(c, "status"), "end") == [(2,)] * 3, 60, "uploads by the added broker")
        c.weir("topics", "delete", "old", "--yes")
        expect_eq(tier(c, "verify")["partitions"], 3, "checked partitions")
        tier(c, "restore", "hidden", "--as", "copy")

        c.add_user("alice", "alice-secret")
        c.weir("acls", "allow", "alice", "describe", "topics/mine")
        alice = pathlib.Path(c.dir, "alice.properties")
        alice.write_text(pathlib.Path(c.path("client.properties")).read_text()
                         .replace(c.client()["sasl.password"], "alice-secret").replace('"admin"', '"alice"'))
        login = ("--command-config", str(alice))
        expect_eq(pick(tier(c, "status", *login, says="only"), "topic", "end"), [("mine", 2)], "what alice sees")
        for verb in ("verify", "restore"):
            expect_eq(tier(c, verb, *login, "--store", f"file://{c.dir}/store", code=DENIED), None, "the result")
        c.weir("local", "down")
        c.sanitizer_reports(raise_on_any=True)
        c.weir("local", "purge", "--yes")
        expect(not os.path.exists(f"{c.dir}/store"), "purge left the store")


main()
