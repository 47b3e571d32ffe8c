#!/usr/bin/env python3
"""backup_store.py - weir backup in object stores, and backups of tiered topics."""
import contextlib
import http.client
import http.server
import os
import re
import shutil
import sys
import tempfile
import threading
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.s3 import Minio

# isort: split
from backup import Stepped, backup, cluster, own_configs, read, refused, write
from lib.cluster import PATIENCE, expect, expect_eq, main, test
from lib.tier import Tiered, read_records, write_records


def list_files(root, folder=""):
    return {path: path.stat().st_mtime_ns for path in Path(root, folder).rglob("*") if path.is_file()}


def expect_restorable(c, *where, name="copy"):
    backup(c, "verify", *where, "--all")
    backup(c, "restore", *where, "t", "--as", name)
    expect(read(c, name) == read(c, "t"), "the restored records differ")


@test
def runs_only_add_objects_and_pruning_removes_them():
    with cluster() as c, tempfile.TemporaryDirectory() as root:
        url = f"file://{root}/"
        c.create("t", rf=1)
        refused(c, 7, "no finished backup", "list", url)
        write(c, "t", [b"a" * 1000] * 100)
        backup(c, "create", url)
        first = list_files(root)
        expect(all(path.stat().st_mode & 0o077 == 0 for path in first), "others can read the backup")
        write(c, "t", [b"b"])
        expect(0 < backup(c, "create", url)["t"]["copied_bytes"] < 1000, "the run is not incremental")
        expect(first.items() < list_files(root).items(), "an object has changed")
        expect_restorable(c, url)
        expect_eq(backup(c, "restore", url, "t", "--as", "old", "--generation", "1")["old"]["records"], 100, "records")
        backup(c, "create", url, "t", "--full")
        backup(c, "prune", url, "--keep", "1")
        backup(c, "create", url, "t")
        expect_eq(list(backup(c, "list", url)), [4], "the generations under the stored policy")
        expect_eq([len(list_files(root, folder)) for folder in ("data", "manifests")], [1, 1], "the objects")
        refused(c, 7, "no generation 2", "verify", url, "--generation", "2")
        expect_restorable(c, url, name="again")


@test
def damage_and_wrong_places_are_named():
    with cluster() as c, tempfile.TemporaryDirectory() as root, tempfile.TemporaryDirectory() as plain:
        url = f"file://{root}"
        c.create("t", rf=1)
        write(c, "t", [b"a"] * 10)
        backup(c, "create", f"{plain}/backup")
        refused(c, 2, "plain directory", "create", f"file://{plain}/backup")
        refused(c, 6, "not a backup", "create", f"file://{plain}")
        refused(c, 1, "does not exist", "create", f"{url}/typo")
        refused(c, 2, "--store-config needs", "list", plain, "--store-config", "none")
        backup(c, "create", url)
        refused(c, 6, "not a backup", "create", root)
        data, = list_files(root, "data")
        data.write_bytes(data.read_bytes()[:-1])
        refused(c, 1, "truncated", "verify", url)
        data.unlink()
        refused(c, 1, "missing", "restore", url, "t", "--as", "u")
        expect("missing" in backup(c, "create", url)["t"]["note"], "the loss went unnoticed")
        os.rename(f"{root}/commits", f"{plain}/commits")
        refused(c, 6, "put it back", "create", url)
        os.rename(f"{plain}/commits", f"{root}/commits")
        min(list_files(root, "manifests")).unlink()
        backup(c, "create", url)
        for folder in ("manifests", "commits"):
            max(list_files(root, folder)).write_bytes(b"damaged")
            refused(c, 1, "back one run", "create", url)
        for folder in ("commits", "receipts"):
            max(list_files(root, folder)).unlink()
        backup(c, "create", url)
        expect_restorable(c, url)


@test
def a_damaged_commit_loses_no_generation():
    with cluster() as c, tempfile.TemporaryDirectory() as root:
        c.create("t", rf=1)
        for keep, advice in (1, "no earlier run"), (2, "back one run"):
            top = Path(root, str(keep))
            top.mkdir()
            url = f"file://{top}"
            for _ in range(3):
                write(c, "t", [b"a"])
                backup(c, "create", url, "--keep", str(keep))
            max(list_files(top, "commits")).write_bytes(b"damaged")
            before = list_files(top)
            for verb, says in ("create", advice), ("prune", advice), ("list", "from a listing"), ("verify", "no run can add"):
                refused(c, 1, says, verb, url)
            expect_eq(list_files(top), before, "the objects")
            backup(c, "restore", url, "t", "--as", f"copy{keep}")
            expect(read(c, f"copy{keep}") == read(c, "t"), "the restored records differ")
        expect_eq(backup(c, "restore", url, "t", "--as", "old", "--generation", "2")["old"]["records"], 5, "records of generation 2")


@test
def a_lost_or_outdated_commit_does_not_pass_for_an_earlier_state():
    with cluster() as c, tempfile.TemporaryDirectory() as top:
        c.create("t", rf=1)
        os.mkdir(f"{top}/whole")
        for _ in range(3):
            write(c, "t", [b"a"])
            backup(c, "create", f"file://{top}/whole")
        for name, lost in (("newest", ["commits/*3"]), ("outdated", ["commits/*3"]), ("all", ["commits/*"]),
                           ("receipts-too", ["commits/*[23]", "receipts/*"]), ("killed", ["commits/*3", "receipts/*3"])):
            root = Path(shutil.copytree(f"{top}/whole", f"{top}/{name}"))
            url = f"file://{root}"
            for path in [path for pattern in lost for path in root.glob(pattern)]:
                path.unlink()
            if name == "outdated":
                shutil.copy(root / "commits/0000000002", root / "commits/0000000003")
            if name == "killed":    # just before its commit
                expect_eq(backup(c, "verify", url, "--all")["records"], 2, "records after a kill")
                backup(c, "create", url)
                expect_restorable(c, url)
                continue
            before = list_files(root)
            for verb in ("verify", "list"):
                refused(c, 1, "commits/0000000003", verb, url)
            for verb in ("create", "prune"):
                refused(c, 1 if name == "outdated" else 6, "commits/000000000", verb, url)
            expect_eq(list_files(root), before, "the objects")
            refused(c, 0, "commits/0000000003", "restore", url, "t", "--as", name)
            expect(read(c, name) == read(c, "t"), f"{name}: the restored records differ")


@test
def an_outdated_manifest_does_not_pass_for_a_later_one():
    with cluster() as c, tempfile.TemporaryDirectory() as root:
        c.create("t", rf=1)
        for _ in range(3):
            write(c, "t", [b"a"])
            backup(c, "create", root)
        os.rename(f"{root}/manifest", f"{root}/.newest")
        shutil.copy(f"{root}/manifest.1", f"{root}/manifest")
        for code, *args in (1, "verify", root), (1, "list", root), (6, "restore", root, "t", "--as", "u"):
            refused(c, code, "older than manifest.2", *args)
        expect_eq(backup(c, "restore", root, "t", "--as", "u", "--generation", "2")["u"]["records"], 2, "records")
        os.rename(f"{root}/.newest", f"{root}/manifest")
        shutil.copy(f"{root}/manifest.1", f"{root}/manifest.2")
        refused(c, 1, "another generation", "verify", root, "--all")
        refused(c, 1, "another generation", "restore", root, "t", "--as", "v", "--generation", "2")


@test
def a_killed_run_and_a_prune_do_not_harm_a_running_one():
    with cluster() as c, tempfile.TemporaryDirectory() as root:
        url = f"file://{root}"
        c.create("t", rf=1)
        write(c, "t", [b"a"])
        backup(c, "create", url, "--keep", "5")
        write(c, "t", [b"b" * 500_000] * 80)
        with Stepped(c, "Fetch", 8, "create", url):
            _, left = sorted(list_files(root, "data"))
        left.rename(f"{root}/moved")    # as if the kill had come during the put
        os.renames(f"{root}/moved", f"{left}~partial/0")
        expect_eq(backup(c, "verify", url)["records"], 1, "records after the kill")
        with Stepped(c, "Fetch", 8, "create", url) as run:
            backup(c, "prune", url)
            run.finish()
        checked = backup(c, "verify", url, "--all")
        expect_eq((checked["records"], checked["files"]), (81, len(list_files(root, "data"))), "records and objects")


class Relay(http.server.BaseHTTPRequestHandler):
    """Passes requests on to the S3 server, and leaves the keys that match `hidden` out of listings."""
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.command == "PUT" and "/commits/" in self.path and self.server.before_commit:
            self.server.before_commit.pop()()
        if self.command == "GET" and self.server.denies_data and self.path.endswith(".log"):
            self.send_error(403)
            return
        with contextlib.closing(http.client.HTTPConnection(self.server.target)) as connection:
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
            data = re.sub(rb"<Contents><Key>weir/(%s).*?</Contents>" % self.server.hidden,
                          lambda found: b" " * len(found[0]), response.read())
        self.send_response_only(response.status)
        for header in response.getheaders():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_PUT = do_HEAD = do_DELETE = forward


@test
def on_s3_races_and_incomplete_listings_lose_nothing():
    with Minio() as s3, cluster() as c, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay) as relay:
        relay.target, relay.before_commit, relay.denies_data = s3.host, [], False
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        config = Path(s3.write_config())
        config.write_text(config.read_text().replace(s3.host, f"127.0.0.1:{relay.server_port}"))
        direct, relayed = (("s3://tier/weir", "--store-config", path) for path in (s3.write_config(), str(config)))
        c.create("t", rf=1)
        write(c, "t", [b"a"])
        for hidden in (b"nothing", b"manifests", b"commits", b"commits/0*3|manifests/1"):
            relay.hidden = hidden
            backup(c, "create", *relayed, "--full")
        relay.hidden = b"data"
        expect_eq(backup(c, "create", *relayed)["t"]["copied_bytes"], 0, "bytes copied again")
        expect_eq(backup(c, "verify", *direct, "--all")["generations"],
                  [{"generation": n, "intact": True} for n in range(1, 6)], "the generations")
        write(c, "t", [b"b"])
        relay.hidden = b"nothing"
        relay.before_commit.append(lambda: [backup(c, "create", *direct, "--full", "--keep", "1") for _ in range(2)])
        refused(c, 6, "another weir backup", "create", *relayed)
        expect_eq(list(backup(c, "list", *direct)), [7], "the generations after the race")
        expect_eq([len(s3.list_objects(f"weir/{folder}")) for folder in ("data", "manifests")], [1, 1], "the objects")
        expect_restorable(c, *direct)
        write(c, "t", [b"c"])
        relay.denies_data = True
        refused(c, 1, "403", "create", *relayed)
        relay.shutdown()
        expect_eq(list(backup(c, "list", *direct)), [7, 8], "the generations after a run that could not verify")
        refused(c, 1, "bucket", "create", "s3://absent/weir", *direct[1:])


@test
def a_tiered_topic_is_saved_whole_and_restored_anywhere():
    with Tiered(1) as c, cluster() as plain, tempfile.TemporaryDirectory() as root:
        url = f"file://{root}"
        c.create_tiered("t", local_retention_ms=1)
        write_records(c, "t", range(200))
        c.wait_only_remote("t", 150)
        c.weir("topics", "trim", "t-0", "--before", "50", "--yes")
        with c.store_outage():
            refused(c, 3, "object store", "create", url, "--timeout", f"{5 * PATIENCE}s")
        refused(c, 7, "no finished backup", "list", url)
        backup(c, "create", url)
        records = read_records(c, "t")
        expect_eq([offset for offset, _ in records], list(range(50, 200)), "the offsets")
        expect("no tiered storage" in backup(plain, "restore", url)["t"]["note"], "the note is missing")
        backup(c, "restore", url, "t", "--as", "u")
        c.wait_only_remote("u", 150)
        expect(read_records(plain, "t") == read_records(c, "u") == records, "the restored records differ")
        # Without a store, a topic can have configs that a tiered one must not.
        for name, config in (("short", "retention.bytes=0"), ("table", "cleanup.policy=compact")):
            plain.weir("configs", "set", "topics/t", config, "local.retention.bytes=1000000", "--yes")
            backup(plain, "create", f"{plain.dir}/backup")
            backup(c, "restore", f"{plain.dir}/backup", "t", "--as", name)
        expect_eq(own_configs(c, "table")["remote.storage.enable"], "false", "the compacted topic's tiering")


if __name__ == "__main__":
    main()
