#!/usr/bin/env python3
"""inputs.py - values, client files and node files mean the same to every command and server."""
import contextlib
import json
import os
import struct
import subprocess
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.certs import Authority
from lib.cluster import BUILD, PATIENCE, WEIR, Cluster, expect, expect_eq, free_base_port, main, test, wait_for
from lib.records import SMALL
from lib.wire import array, ask, compact

ALTER_REPLICA_LOG_DIRS = 34


def run_weir(home, *args, stdin="", cwd=None):
    env = {k: v for k, v in os.environ.items() if not k.startswith("WEIR_")}
    done = subprocess.run([os.path.abspath(WEIR), *args], env={**env, "XDG_STATE_HOME": home}, input=stdin,
                          cwd=cwd or home, capture_output=True, encoding="utf-8", timeout=60 * PATIENCE, check=False)
    expect_eq(done.returncode, 0, f"exit code of {args} ({done.stdout}{done.stderr})")
    return done.stdout + done.stderr


@contextlib.contextmanager
def run_server(home, role, *overrides):
    args = [os.path.abspath(f"{BUILD}/weir-{role}"), "node.properties", *(f"--override={o}" for o in overrides)]
    with subprocess.Popen(args, cwd=home) as process:
        try:
            yield
        finally:
            process.kill()


@test
def commands_share_times_sizes_and_addresses():
    with Cluster(brokers=1, conf=SMALL) as c, tempfile.TemporaryDirectory() as home:
        run_weir(home, "profile", "use", f"PLAINTEXT://{c.bootstrap}")
        run_weir(home, "profile", "use", f"{c.bootstrap}, PLAINTEXT://{c.bootstrap}")
        c.weir("topics", "list", "-b", f"PLAINTEXT://{c.bootstrap}")
        checks = c.weir("doctor", "-b", f"PLAINTEXT://{c.bootstrap}", check=False).stdout
        expect(f"{c.bootstrap} responds" in " ".join(checks.split()), checks)
        c.create("t", rf=1)
        expect("1500000000" in run_weir(home, "configs", "set", "topics/t", "retention.bytes=1.5GB", "retention.ms=-1"), "size")
        for timestamp, warnings in ((1700000000, 1), (1700000000000, 0)):
            line = json.dumps({"value": "v", "timestamp": timestamp}) + "\n"
            said = run_weir(home, "topics", "produce", "t", "-i", "jsonl", stdin=2 * line)
            expect_eq(said.count("looks like seconds"), warnings, said)
        for to, warns, left in (("1700000000000", True, 0), ("@1700000000000", False, 2), ("now", False, 0)):
            said = run_weir(home, "groups", "reset-offsets", "g", "t", "--to", to, "--yes")
            expect_eq("beyond the end" in said, warns, said)
            expect_eq(c.weir("topics", "consume", "t", "-g", "g").stdout, "v\n" * left, "unread records")
        key = "share.auto.offset.reset"
        for verb, *args in (("unset", key), ("set", f"{key}=earliest"), ("describe",)):
            said = run_weir(home, "configs", verb, "groups/red\x1b[31m", *args)
            expect("groups/red" in said and "\x1b" not in said, repr(said))


@test
def a_profile_suits_java_and_any_directory():
    with tempfile.TemporaryDirectory() as home:
        Path(home, "secrets").write_text("a=first\nb=second\n")
        Path(home, "client").write_text(
            "config.providers=file\nconfig.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
            f"ssl.key.password=<${{file:secrets:a}}${{file:{home}/secrets:b}}>\n")
        user = "gr\u00fcn\U0001f600"
        run_weir(home, "profile", "create", "p", "-b", "localhost", "--command-config", "client", "--user", user, stdin="\u00e9\n")
        stored = Path(home, "weir/profiles.d/p.properties").read_text("ascii")
        expect(r'username="gr\u00fcn\ud83d\ude00" password="\u00e9"' in stored, stored)
        expect(f"=<${{file:{os.path.realpath(home)}/secrets:a}}${{file:{home}/secrets:b}}>\n" in stored, stored)
        expect(user in run_weir(home, "profile", "describe", "p", cwd="/"), "the user is read back")


@test
def unused_keys_and_options_of_librdkafka_are_named():
    with tempfile.TemporaryDirectory() as home:
        ca = Authority(home)
        for name in "ab":
            ca.issue(ca.path(name), subject=f"/CN={name}")
        Path(home, "both").write_text(Path(home, "a").read_text() + Path(home, "b").read_text())
        Path(home, "client").write_text("security.protocol=SSL\nssl.keystore.location=both\nssl.ca.location=ca.pem\n")
        said = run_weir(home, "profile", "create", "p", "-b", "localhost", "--command-config", "client")
        expect("several keys" in said and "CN=a" in said, said)
        expect("did you mean ssl.truststore.location?" in said, said)


def write_node_file(home):
    port = free_base_port(3)
    broker, controller = f"127.0.0.1:{port}", f"127.0.0.1:{port + 1}"
    Path(home, "node.properties").write_text(
        f"process.roles=broker,controller\nbroker.id=1\nlisteners=PLAINTEXT://{broker},CONTROLLER://{controller}\n"
        f"controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@{controller}\n"
        "log.dirs=one,two\nmetadata.log.dir=one/\nlog.level=error\nhttp.listener=\n")
    return broker, controller


def wait_for_output(*args):
    def ask():
        done = subprocess.run([WEIR, *args], capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
        return done.returncode == 0 and done.stdout
    return wait_for(ask, 30, f"success of {args}")


@test
def a_node_with_both_roles_is_judged_in_both_before_a_restart():
    with tempfile.TemporaryDirectory() as home:
        broker, _ = write_node_file(home)
        with run_server(home, "controller"), run_server(home, "broker"):
            expect("YES" in wait_for_output("cluster", "can-restart", "1", "--broker-only", "-b", broker), "the broker alone")
            done = subprocess.run([WEIR, "cluster", "can-restart", "1", "-b", broker], capture_output=True, text=True,
                                  timeout=60 * PATIENCE, check=False)
            expect(done.returncode == 6 and "0 of 1 voters" in done.stdout and "YES" not in done.stdout, str(done))


@test
def one_file_with_relative_paths_serves_both_roles():
    with tempfile.TemporaryDirectory() as home:
        broker, _ = write_node_file(home)
        c = SimpleNamespace(brokers={1: {"address": broker}})
        with run_server(home, "controller"), run_server(home, "broker"):
            wait_for_output("topics", "create", "t", "-p", "1", "--if-not-exists", "-b", broker)
            run_weir(home, "topics", "produce", "t", "-b", broker, stdin="v\n")
            first, other = ("one", "two") if Path(home, "one/t-0").exists() else ("two", "one")
            for target in (f"{os.path.realpath(home)}/{other}", first):
                topics = array([compact(b"t") + array([struct.pack(">i", 0)]) + b"\0"])

                def has_moved(to=target, topics=topics):    # asks again, as the previous move may not have ended
                    ask(c, ALTER_REPLICA_LOG_DIRS, 2, array([compact(to.encode()) + topics + b"\0"]) + b"\0")
                    return [d for d in ("one", "two") if Path(home, d, "t-0").exists()] == [Path(to).name]
                wait_for(has_moved, 30, f"the replica in {target}")


@test
def the_metadata_log_stays_where_it_is_when_log_dirs_changes():
    for order in (("one", "two"), ("two", "one")):
        with tempfile.TemporaryDirectory() as home:
            _, controller = write_node_file(home)
            for log_dir in order:
                with run_server(home, "controller", f"log.dirs={log_dir}"):
                    wait_for_output("cluster", "id", "--controller", controller)
            expect_eq(len(list(Path(home).rglob("meta.properties"))), 1, "metadata directories")


if __name__ == "__main__":
    main()
