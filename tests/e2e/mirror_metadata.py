#!/usr/bin/env python3
"""mirror_metadata.py - a mirror in the metadata: its credentials, its ACLs, recovery, and other commands."""
import base64
import os
import re
import shutil
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import web
from lib.clients import producer, send_ok, values
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.mirror import CONF, pair
from lib.secure import NAMES, Secure, properties
from recover import data, start
from rights import ON, administer

PASSWORD = "correct-horse-battery"


class SecureSource(Secure):
    """Only its own commands get its credentials, so that another cluster can run beside it."""

    def __enter__(self):
        super().__enter__()
        self.admin = os.environ["WEIR_COMMAND_CONFIG"]
        for name in NAMES:
            del os.environ[name]
        return self

    def weir(self, *args, **more):
        return super().weir(*args, *([] if args[0] == "local" else ["--command-config", self.admin]), **more)

    def write_config(self, user):
        self.add_user(user, PASSWORD)
        for resource in "cluster", "topics/*", "groups/*":
            self.weir("acls", "allow", user, "all", resource)
        conf = {**properties(self.admin), "sasl.jaas.config":
                f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{PASSWORD}";'}
        Path(self.path(user)).write_text("".join(f"{key}={value}\n" for key, value in conf.items()))
        return self.path(user)


def create_mirror(c, source, *more):
    return c.weir("mirror", "create", "m", "--from", source.bootstrap, "--topics", "t", *more)


def read_tree(c, path):
    return {i["key"]: i["value"] for i in c.json("metadata", "cat", path)["items"] if i["path"] == path}


def wait_copied(c, records):
    wait_for(lambda: c.weir("topics", "describe", "t", check=False).returncode == 0 and values(c, "t") == records,
             30, f"the copy to have {records}")


def expect_refusal(c, words, *args):
    done = c.weir(*args, check=False)
    expect(done.returncode != 0 and words in done.stdout + done.stderr, f"{args}: {done.stdout}{done.stderr}")


def has_password(content):
    plain = PASSWORD.encode()
    forms = [plain, plain.hex().encode(), *(base64.b64encode(b"x" * i + plain)[4:-4] for i in range(3))]
    return any(form in content for form in forms) or bool(re.search(rb"source_options\W+[0-9a-f]{16}", content))


def read_all_views(c):
    """What commands print or save, and what the HTTP routes return."""
    commands = [("mirror", "list"), ("mirror", "describe", "m"), ("metadata", "log", "dump"), ("metadata", "cat"),
                ("metadata", "snapshot", "show"), ("events",), ("cluster", "health")]
    for command in commands:
        for style in "wide", "json":
            done = c.weir(*command, "-o", style, check=False)
            expect(done.stdout, f"{command}: {done.stderr}")
            yield command, done.stdout + done.stderr
    c.weir("debug", "bundle", os.path.join(c.dir, "bundle"))
    c.weir("backup", "create", os.path.join(c.dir, "backup"))
    for node in c.nodes:
        routes = set(re.findall(r"/v1/[a-z-]+", web.get(c, node, "/none")[2]))
        expect("/v1/events" in routes, f"the routes of node {node}: {routes}")
        for route in "/metrics", *routes:
            yield route, web.get(c, node, route)[2]


def file_has_password(path):
    try:
        return path.is_file() and has_password(path.read_bytes())
    except FileNotFoundError:    # a temporary file
        return False


def is_back(c):
    health = c.json("cluster", "health", check=False)
    return (health["controller"], health["brokers_up"]) == (101, 1)


def expect_password_hidden(c):
    for name, text in read_all_views(c):
        expect(not has_password(text.encode()), f"{name} shows the password")
    holders = [f for f in Path(c.dir).rglob("*") if file_has_password(f)]
    expect(holders, "the search does not even find the password in the metadata log")
    for f in holders:
        expect(f.is_relative_to(data(c, 101)), f"{f} has the password")
        expect_eq(f.stat().st_mode & 0o077, 0, f"the mode of {f}")


@test
def the_password_is_only_in_the_metadata_log_and_a_recovery_asks_for_it():
    with SecureSource(brokers=1, conf=CONF) as source, \
         Cluster(brokers=1, conf={**CONF, **web.CONF}, controller_conf=web.CONTROLLER_CONF) as c:
        config = source.write_config("copier")
        source.weir("topics", "create", "t", "-p", "1")
        writer = producer(source, **source.client())
        send_ok(writer, "t", b"first")
        done = create_mirror(c, source, "--source-config", config)
        expect(not has_password((done.stdout + done.stderr).encode()), "mirror create shows the password")
        wait_copied(c, [b"first"])
        expect_password_hidden(c)

        c.kill(101)
        shutil.rmtree(data(c, 101))
        done = c.weir("quorum", "recover", os.path.join(data(c, 101), "weir-controller"), "--id", "101",
                      "--from-brokers", "--yes")
        expect("credentials of mirror m" in done.stdout, done.stdout)
        start(c, 101)
        expect_eq({f.stat().st_mode & 0o077 for f in Path(data(c, 101)).rglob("*.snapshot")}, {0}, "modes of snapshots")
        wait_for(lambda: is_back(c), 30, "the broker to join the new controller")
        expect_eq(read_tree(c, "/mirrors/m")["paused"], True, "the mirror is paused")
        expect_refusal(c, "--source-config", "mirror", "resume", "m")
        c.weir("mirror", "alter", "m", "--source-config", config)
        c.weir("mirror", "resume", "m")
        c.restart(1)    # so that it has the credentials from the new metadata alone
        send_ok(writer, "t", b"second")
        wait_copied(c, [b"first", b"second"])


@test
def changing_a_mirror_needs_alter_on_the_cluster():
    with pair(copy_conf=ON) as (source, c):
        source.create("t", rf=1)
        administer(c, "mirror", "create", "m", "--from", source.bootstrap, "--topics", "t")
        administer(c, "acls", "allow", "ANONYMOUS", "all", "topics/*")
        expect(source.bootstrap not in c.weir("metadata", "snapshot", "show").stdout, "the mirror is visible")
        administer(c, "acls", "allow", "ANONYMOUS", "describe", "cluster")
        expect(source.bootstrap in c.weir("mirror", "describe", "m").stdout, "the mirror is hidden")
        expect_refusal(c, "may not ALTER CLUSTER", "mirror", "pause", "m")
        expect_refusal(c, "may not ALTER CLUSTER", "mirror", "create", "n", "--from", source.bootstrap, "--topics", "u")
        administer(c, "acls", "allow", "ANONYMOUS", "alter", "cluster")
        c.weir("mirror", "pause", "m")


@test
def other_commands_respect_a_copy_and_an_undeleted_one_forgets_the_sources_producers():
    with pair() as (source, c):
        source.create("t", rf=1)
        send_ok(producer(source, enable_idempotence=True), "t", b"theirs")
        create_mirror(c, source)
        wait_copied(c, [b"theirs"])
        expect_refusal(c, "at the source", "topics", "alter", "t", "-p", "2")
        expect_refusal(c, "at the source", "configs", "set", "topics/t", "retention.ms=-1")
        c.weir("configs", "set", "topics/t", "flush.ack=fsync")
        expect_refusal(c, "weir mirror pause m", "topics", "delete", "t", "--yes")
        expect_refusal(c, "weir mirror promote m", "mirror", "delete", "m", "--yes")
        c.restart(101)
        c.weir("mirror", "pause", "m")
        c.weir("topics", "delete", "t", "--yes")
        c.weir("mirror", "resume", "m")
        wait_for(lambda: c.weir("topics", "undelete", "t", check=False).returncode == 0, 30, "the undelete")
        expect_eq(read_tree(c, "/topics/t/0")["copied_end"], 1, "where the copy ended")
        # The first producer of each cluster has id 0, and both begin with sequence 0.
        send_ok(producer(c, enable_idempotence=True), "t", b"ours")
        expect_eq(values(c, "t"), [b"theirs", b"ours"], "records")
        c.weir("mirror", "delete", "m", "--yes")
        changes = [e["change"] for e in c.json("events", "--type", "mirror")["items"]]
        expect_eq(changes, [f"created, from {source.bootstrap}", "active in mirror m", "paused", "changed", "resumed",
                            "deleted"], "events")


if __name__ == "__main__":
    main()
