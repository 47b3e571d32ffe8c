#!/usr/bin/env python3
"""profiles.py - named profiles: which cluster a command goes to, and with whose credentials."""
import json
import os
import select
import socket
import stat
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from cli_table import sections, shape_in
from lib import shape
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, free_base_port, main, test
from lib.records import SMALL
from lib.secure import Secure

PASSWORD = ' a "quoted" \\ pass=word; ${env:HOME} #é '


class Shell(tempfile.TemporaryDirectory):
    """A user's shell with a state directory of its own."""

    def __enter__(self):
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("WEIR_")}
        self.env["XDG_STATE_HOME"] = self.name
        return self

    def run(self, *args, code=0, stdin="", cwd=None, **env):
        done = subprocess.run([WEIR, *args], env={**self.env, **env}, input=stdin, cwd=cwd, capture_output=True,
                              encoding="utf-8", timeout=60 * PATIENCE)
        done.said = done.stdout + done.stderr
        expect_eq(done.returncode, code, f"exit code of {args} with {env} ({done.said})")
        expect("pass=word" not in done.said, f"{args} shows the password")
        return done

    def items(self, *args, **env):
        return json.loads(self.run(*args, "-o", "json", **env).stdout)["items"]

    def cluster_id(self, *args, **env):
        return self.run("cluster", "id", *args, **env).stdout

    def file(self, name):
        return os.path.join(self.name, "weir", "profiles.d", name)


@test
def flags_then_the_environment_then_the_current_profile():
    with Cluster(brokers=1) as prod, Shell() as sh:
        sh.run("profiles", "create", "prod", "-b", prod.bootstrap)
        up = ("local", "up", "-n", "1")
        try:
            expect("note:" not in sh.run(*up, "--base-port", str(free_base_port())).stderr, "a note without a reason")
            local, remote = sh.cluster_id(), sh.cluster_id("-b", prod.bootstrap)
            address = sh.items("local", "env")[0]["value"]
            expect(local != remote, "creating a profile has made it the current one")
            expect_eq(sh.cluster_id("--profile", "prod", WEIR_BOOTSTRAP=address), remote, "--profile and a variable")
            expect_eq(sh.cluster_id(WEIR_PROFILE="prod"), remote, "WEIR_PROFILE")
            expect_eq(sh.cluster_id("-b", address, WEIR_PROFILE="prod"), local, "-b and WEIR_PROFILE")
            expect("unset one" in sh.run("cluster", "id", code=2, WEIR_PROFILE="prod", WEIR_BOOTSTRAP=address).said,
                   "two variables that disagree")
            expect("unset WEIR_PROFILE" in sh.run("local", "env", WEIR_PROFILE="prod").stdout, "local env")

            expect("WEIR_BOOTSTRAP is set" in sh.run("profile", "use", "prod", WEIR_BOOTSTRAP=address).stderr, "no note")
            expect_eq(sh.cluster_id(WEIR_BOOTSTRAP=address), local, "a variable and the current profile")
            expect_eq(sh.cluster_id("--profile", "default"), local, "--profile default")
            expect("still go to profile prod" in sh.run(*up).stderr, "local up does not name the profile")
            expect_eq(sh.cluster_id(), remote, "the cluster after local up")
            expect_eq([(p["name"], p["current"]) for p in sh.items("profiles", "list")],
                      [("default", False), ("prod", True)], "profiles")

            sh.run("topics", "create", "t")
            expect("t (profile prod)" in sh.run("topics", "delete", "t", code=6).said, "the question names no profile")
            expect("profile" not in sh.run("topics", "delete", "t", "-b", prod.bootstrap, code=6).said, "-b is no profile")
            expect("profile" not in sh.run("local", "purge", code=6).said, "purge is not about the profile")

            os.rename(sh.file("prod.properties"), sh.file("other.properties"))
            expect("no profile prod" in sh.run("cluster", "id", code=2).said, "a lost profile must not fall back")
            sh.run("profile", "use", "other")
            expect(f"now go to {address}" in sh.run("profile", "delete", "other", "--yes").stderr, "no note")
            expect_eq(sh.cluster_id(), local, "the cluster after the current profile was deleted")

            sh.run("profile", "use", prod.bootstrap)
            expect_eq(sh.cluster_id(), remote, "an address as the default")
            expect(f"no longer {prod.bootstrap}" in sh.run(*up).stderr, "local up replaces an address silently")
            expect_eq(sh.cluster_id(), local, "the cluster that local up has found again")
        finally:
            sh.run("local", "purge", "--name", "dev", "--yes")


def watch_several_rounds(sh, *args):
    """The credentials must outlive a round: the age of its connections makes each one print."""
    with subprocess.Popen([WEIR, *args, "--watch=50ms", "-o", "jsonl"], env=sh.env, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, bufsize=0) as watch:
        try:
            lines = []
            while sum(line.startswith(b"{") for line in lines) < 8:
                expect(len(lines) < 100 and select.select([watch.stdout], [], [], 60 * PATIENCE)[0], f"it printed {lines}")
                lines.append(watch.stdout.readline())
        finally:
            watch.kill()


@test
def credentials_go_only_to_their_cluster():
    with Secure(brokers=1) as c, Shell() as sh:
        c.add_user("alice", PASSWORD)
        c.weir("acls", "allow", "alice", "describe", "cluster")
        sh.run("profile", "create", "alice", "-b", c.bootstrap, "--user", "alice", "--ca", "ca.pem",
               stdin=PASSWORD + "\r\n", cwd=c.path(""))
        expect_eq([stat.S_IMODE(os.stat(sh.file(name)).st_mode) for name in ("", "alice.properties")], [0o700, 0o600],
                  "modes")
        sh.run("profile", "use", "alice")

        def principals(*args, **env):
            return {row["principal"] for row in sh.items("clients", "list", "--listener", "clients", *args, **env)}
        admin = c.path("client.properties")
        expect("User:alice" in principals(WEIR_COMMAND_CONFIG=admin), "the profile's own credentials do not apply")
        expect("User:admin" in principals("--command-config", admin), "--command-config does not apply")
        expect("User:alice" in principals("--profile", "alice", "-b", c.bootstrap), "--profile with -b")
        for args, env in ((("-b", c.bootstrap), {}), ((), {"WEIR_BOOTSTRAP": c.bootstrap}),
                          (("-b", c.bootstrap), {"WEIR_PROFILE": "alice"})):
            expect("Sasl" not in sh.run("cluster", "id", "--explain", *args, code=3, **env).said, "it has logged in")
        watch_several_rounds(sh, "clients", "list", "--user", "alice")

        with open(admin) as f, open(os.path.join(sh.name, "saved.properties"), "w", encoding="utf-16", newline="\r\n") as to:
            text = f.read()
            to.write(text.replace(c.client()["sasl.password"], "${env:SECRET}") + "ssl.key.password=pass=word\n"
                     "config.providers=env\n"
                     "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n")
        secret = {"SECRET": c.client()["sasl.password"]}
        sh.run("profile", "create", "admin", "--command-config", to.name, **secret)
        with open(sh.file("admin.properties")) as f:
            expect(secret["SECRET"] not in f.read(), "a placeholder was resolved into the profile")
        sh.run("debug", "bundle", os.path.join(sh.name, "bundle"), "--profile", "admin", **secret)
        for name in ("admin", "alice"):
            shown = {row["key"]: row["value"] for row in sh.items("profile", "describe", name)}
            expect_eq((shown["user"], shown["sasl.jaas.config"]), (name, "(hidden)"), "describe")
        reference = sections()
        for path in ("profile list", "profile describe", "profile show"):
            shape.check(json.loads(sh.run(*path.split(), "-o", "json").stdout), shape_in(reference[path]))


@test
def the_commands_that_write_and_read_records_use_the_profile():
    with Secure(**SMALL) as c, Shell() as sh:
        c.add_user("alice", PASSWORD.lstrip())
        c.add_user("bob", PASSWORD)
        c.weir("topics", "create", "t", "hidden", "-p", "1")
        c.weir("acls", "allow", "alice", "read,write", "topics/t")
        for user, password in (("alice", PASSWORD.lstrip()), ("bob", PASSWORD)):
            sh.run("profile", "create", user, "-b", c.bootstrap, "--user", user, "--ca", c.path("ca.pem"), stdin=password)
        expect("blanks" in sh.run("topics", "consume", "t", "--profile", "bob", code=2).said, "a password that librdkafka trims")
        sh.run("profile", "create", "plain", "-b", c.bootstrap)
        for args in (("topics", "list"), ("topics", "consume", "t"), ("bench", "consume", "t")):
            expect("--tls or --ca" in sh.run(*args, "--profile", "plain", code=3).said, f"{args} names no way out")
        sh.run("topics", "produce", "t", "--profile", "alice", stdin="one\n")
        expect_eq(sh.run("topics", "consume", "t", WEIR_PROFILE="alice").stdout, "one\n", "the record")
        sh.run("profile", "use", "alice")
        expect("weir acls allow alice read topics/hidden" in sh.run("topics", "consume", "hidden", code=5).said, "no remedy")
        sh.run("topics", "consume", "t", "-g", "g", "--command-config", c.path("client.properties"))
        c.weir("acls", "allow", "alice", "describe", "groups/g")
        for operation, args in (("delete", ("delete-offsets", "g", "t")), ("read", ("remove-member", "g", "--all"))):
            said = sh.run("groups", *args, "--dry-run", code=5).said
            expect(f"weir acls allow alice {operation} groups/g" in said, said)
        expect("alice delete groups/g" in sh.run("groups", "delete-offsets", "g", "t", "--yes", code=5).said, "no remedy")
        sh.run("bench", "latency", "t", "--yes", "--connections", "1", "--max-bytes", "10kB", "--duration", "1h", "--warmup", "0")
        expect("t (profile alice)" in sh.run("bench", "produce", "t", code=6).said, "the question names no profile")
        chaos = ("chaos", "run", "--plan", "none", "--profile", "alice")
        expect(c.bootstrap in sh.run(*chaos, code=6).said, "the question does not name the cluster")
        expect("AUTHORIZATION_FAILED" in sh.run(*chaos, "--yes", code=5).said, "alice may create no topic")


@test
def mistakes_change_nothing():
    with Shell() as sh, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address, other = (f"{host}:{closed.getsockname()[1]}" for host in ("127.0.0.1", "localhost"))
        create = ("profile", "create", "a", "-b", address)
        for name in ("../x", "default", "", "a b", "x" * 65):
            sh.run("profile", "create", name, "-b", address, code=2)
        for args, says in ((create[:3], "needs an address"), ((*create[:4], "a b"), "is not an address"),
                           ((*create, "--user", "u"), "password is empty"), ((*create, "--ca", "missing.pem"), "missing.pem"),
                           ((*create, "--mechanism", "PLAIN"), "need --user"),
                           ((*create, "--user", "u", "--mechanism", "GSSAPI"), "--mechanism must be")):
            expect(says in sh.run(*args, code=2).said, f"{args} does not say {says}")
        expect_eq(sh.items("profile", "list"), [], "profiles")
        sh.run(*create)
        sh.run(*create[:4], other, code=6)
        sh.run("profile", "delete", "a", code=6)
        sh.run("profile", "use", "typo", code=7)
        sh.run("profile", "delete", "../profile", "--yes", code=7)
        expect_eq([p["bootstrap"] for p in sh.items("profile", "list")], [address], "the profile")
        sh.run(*create[:4], other, "--replace")
        expect_eq(os.listdir(sh.file("")), ["a.properties"], "files")
        expect_eq(sh.run("__complete", "--", "--profile", "a").stdout.split(), ["a"], "completion")
        os.chmod(sh.file("a.properties"), 0o644)
        expect("chmod 600" in sh.run("profile", "describe", "a").stderr, "no warning")
        sh.run("profile", "use", address)    # a command that falls back finds a closed port
        sh.run("topics", "list", "--profile", "../profile", code=2)
        with open(sh.file("current"), "w") as f:
            f.write("not a name")
        expect("weir profile use NAME" in sh.run("topics", "list", code=2).said, "a damaged file must not fall back")
        sh.run("profile", "use", "a")


if __name__ == "__main__":
    main()
