#!/usr/bin/env python3
"""login.py - users made with `weir users` log in with clients that others wrote, and nobody else gets in."""
import json
import os
import socket
import struct
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from lib.clients import producer, send, send_ok, values
from lib.cluster import PATIENCE, PORT_STEP, Cluster, expect, expect_eq, free_base_port, main, test, wait_for

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")
METADATA, API_VERSIONS, HANDSHAKE, AUTHENTICATE = 3, 18, 17, 36
OPTIONS = """
listeners=PLAINTEXT://{inside},CLIENTS://{outside}
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
"""


class Guarded(Cluster):
    """Brokers with a second listener, for clients that log in."""

    def __init__(self, options="", brokers=1, **more):
        super().__init__(brokers=brokers, **more)
        self.options = options

    def __enter__(self):
        super().__enter__()
        try:
            base = free_base_port(self.n)
            for i, b in self.brokers.items():
                at = f"127.0.0.1:{base + i * PORT_STEP - PORT_STEP}"
                with open(os.path.join(b["dir"], "broker.properties"), "a") as f:
                    f.write(OPTIONS.format(inside=b["address"], outside=at) + self.options)
                self.outside = at
            for i in self.brokers:
                self.restart(i)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def users(self, *args, password=None, **more):
        """`weir users`; the password comes on stdin, as from a script."""
        return subprocess.run([self.program, "users", *args, "-b", self.bootstrap], input=password, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=45 * PATIENCE, **more)

    def add(self, user, password):
        done = self.users("add", user, password=password + "\n")
        expect_eq(done.returncode, 0, f"users add: {done.stderr}")

    def login(self, user, password, mechanism):
        return {"bootstrap.servers": self.outside, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism,
                "sasl.username": user, "sasl.password": password}

    def logged(self, *words):
        wait_for(lambda: any(all(w in line for w in words) for line in self.log_text(1).splitlines()), 10,
                 f"a line with {words}")


def refusal(c, user, password, mechanism):
    """What librdkafka is told."""
    said = []
    p = Producer({"error_cb": said.append, **c.login(user, password, mechanism)})
    p.produce("t", b"must not arrive")
    wait_for(lambda: p.poll(0.05) or said, 10, f"{user} to be refused with {mechanism}")
    p.purge()
    return " ".join(e.str() for e in said)


@test
def users_log_in_with_each_mechanism():
    with Guarded() as c:
        c.add("alice", "it's = a,secret")
        admin = AdminClient(c.login("alice", "it's = a,secret", "SCRAM-SHA-512"))
        admin.create_topics([NewTopic("t", 1, 1)])["t"].result()
        expect("by=User:alice" in c.log_text(101), "the controller does not know who made the topic")
        for m in MECHANISMS:
            send_ok(producer(c, **c.login("alice", "it's = a,secret", m)), "t", m.encode())
            conf = [x for k, v in c.login("alice", "it's = a,secret", m).items() for x in ("-X", f"{k}={v}")]
            got = subprocess.run(["kcat", "-b", c.outside, *conf, "-C", "-t", "t", "-e", "-q"], stdout=subprocess.PIPE,
                                 timeout=30 * PATIENCE)
            expect_eq(got.stdout.decode().split(), list(MECHANISMS[:MECHANISMS.index(m) + 1]), f"kcat with {m}")


@test
def the_command_line_logs_in():
    with Guarded() as c:
        c.add("alice", "pw")
        file = os.path.join(c.dir, "client.properties")

        def weir(password, *args, mechanism="SCRAM-SHA-256"):
            with open(file, "w") as f:
                f.write(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\nsasl.jaas.config="
                        f'a.B required username="alice" password="{password}";\n')
            return c.weir(*args, "-b", c.outside, "--command-config", file, check=False)
        for m in MECHANISMS:
            done = weir("pw", "topics", "create", m, mechanism=m)
            expect_eq(done.returncode, 0, f"topics create with {m}: {done.stderr}")
        expect("by=User:alice" in c.log_text(101), "the controller does not know who made the topics")
        expect_eq(weir("pw", "topics", "list", "-o", "name").stdout.split(), sorted(MECHANISMS), "topics")
        expect_eq(weir("pw", "topics", "describe", "PLAIN").returncode, 0, "what every broker is asked")
        done = weir("wrong", "topics", "list")
        expect("did not authenticate user alice" in done.stderr and file in done.stderr, f"a wrong password: {done.stderr}")
        done = c.weir("topics", "list", "-b", c.outside, check=False)
        expect("security.protocol" in done.stderr, f"no login: {done.stderr}")


@test
def a_cluster_begins_with_its_administrator():
    with tempfile.TemporaryDirectory() as d:
        deep = os.path.join(d, *["x" * 200] * 6)
        os.makedirs(deep)
        file = f"{deep}/admin.properties"
        with Guarded(controller_conf={"cluster.admin.file": file}) as c:
            expect_eq(os.stat(file).st_mode & 0o777, 0o600, "who may read the administrator's file")

            def users():
                done = c.weir("users", "list", "-o", "json", "-b", c.outside, "--command-config", file)
                return {u["user"] for u in json.loads(done.stdout)["items"]}
            expect_eq(users(), {"admin"}, "users of a new cluster")
            os.rename(file, f"{file}.kept")
            c.restart(101)
            expect(not os.path.exists(file), "the file came back with a password that is not the user's")
            os.rename(f"{file}.kept", file)
            expect_eq(users(), {"admin"}, "users after a restart")


@test
def brokers_log_in_at_each_other():
    own = 'inter.broker.listener.name=CLIENTS\nsasl.jaas.config=a.B required username="brokers" password="their own";\n'
    own += "authorizer.class.name=weir\nsuper.users=User:ANONYMOUS;User:alice\n"    # and have no need of rights
    for mechanism in MECHANISMS:
        with Guarded(f"{own}sasl.mechanism.inter.broker.protocol={mechanism}\n", brokers=3) as c:
            c.add("alice", "pw")
            c.create("t")
            send_ok(producer(c, **c.login("alice", "pw", mechanism)), "t", b"to three")
            c.wait_isr("t", [1, 2, 3])
            expect("authentication to another broker failed" not in c.log_text(1), "a broker was turned away")


@test
def revocations_name_the_brokers_that_lack_them():
    def revoke(user):
        return [c.weir(*words, "-b", c.brokers[1]["address"]).stderr
                for words in (("acls", "deny", user, "all", "topics/t"), ("users", "remove", user, "--yes"))]

    with Guarded(brokers=2) as c:
        for user in ("alice", "bob"):
            c.add(user, "pw")
        expect(all("not confirmed" not in said for said in revoke("alice")), "a warning in a whole cluster")
        c.pause(2)
        try:
            warnings = revoke("bob")
            dry = c.weir("acls", "deny", "carol", "all", "cluster", "--dry-run", "-b", c.brokers[1]["address"]).stderr
        finally:
            c.resume(2)
        expect(all("not confirmed by broker 2." in said for said in warnings), warnings)
        expect("not confirmed" not in dry, dry)


@test
def a_deny_for_a_super_user_gets_a_warning():
    with Guarded("authorizer.class.name=weir\nsuper.users=User:ANONYMOUS;User:root\n") as c:
        for user in ("root", "alice"):
            said = c.weir("acls", "deny", user, "all", "topics/t-*").stderr
            expect_eq("super.users" in said, user == "root", f"a warning for {user}: {said}")
        direct = c.weir("acls", "deny", "root", "all", "topics/u", "--controller", c.nodes[101]["address"], "-b", c.bootstrap)
        expect("could not check whether User:root" in direct.stderr, direct.stderr)


@test
def the_brokers_password_outlasts_its_stored_user_and_can_be_rotated():
    def roll(line):
        for node, broker in c.brokers.items():
            with open(os.path.join(broker["dir"], "broker.properties"), "a") as f:
                f.write(line)
            c.restart(node)
            c.wait_isr("t", [1, 2])
            send_ok(producer(c), "t", b"replicated")

    def jaas(user):
        return f'sasl.jaas.config=a.B required username="{user}" password="{user} password";\n'

    own = "inter.broker.listener.name=CLIENTS\nsasl.mechanism.inter.broker.protocol=SCRAM-SHA-256\n"
    with Guarded(own + jaas("old") + "authorizer.class.name=weir\nsuper.users=User:ANONYMOUS\n", brokers=2) as c:
        c.create("t", [[1, 2]], min_insync_replicas=2)
        for user, is_warned in (("old", True), ("alice", False)):
            c.add(user, "stored")
            for done in (c.users("password", user, password="another\n"), c.users("remove", user, "--yes")):
                expect_eq((done.returncode, "JAAS" in done.stderr), (0, is_warned), done.stderr)
            explained = c.weir("acls", "explain", user, "topics/t", check=False).stderr
            expect_eq("no ACL restricts" in explained, is_warned, explained)
        send_ok(producer(c, **c.login("old", "old password", "SCRAM-SHA-256")), "t", b"still accepted")

        for user in ("old", "new"):
            c.add(user, f"{user} password")
        roll("super.users=User:ANONYMOUS;User:old;User:new\n")
        roll(jaas("new"))
        c.weir("users", "remove", "old", "new", "--yes")
        roll("super.users=User:ANONYMOUS\n")
        expect("invalid credentials" in refusal(c, "old", "old password", "SCRAM-SHA-256"), "the old password")


@test
def who_is_wrong_is_told_nothing_and_the_log_has_why():
    with Guarded() as c:
        c.create("t", rf=1)
        c.add("alice", "right")
        for m in MECHANISMS:
            for user, password, why in (("alice", "wrong", "wrong password"), ("carol", "right", "there is no such user")):
                said = refusal(c, user, password, m)
                expect(f"invalid credentials with SASL mechanism {m}" in said, f"{user} with {m}: {said}")
                c.logged("authentication failed", f"user={user}", f"mechanism={m}", why)
        expect("right" not in c.log_text(1), "a password is in the log")
        expect_eq(values(c, "t"), [], "records of who did not log in")


@test
def users_come_change_and_go():
    with Guarded() as c:
        c.create("t", rf=1)
        c.add("alice", "one")
        expect("weir users password alice" in c.users("add", "alice", password="two\n").stderr, "a second alice")
        expect_eq(c.users("password", "bob", password="two\n").returncode, 7, "the password of nobody")
        expect_eq(c.users("password", "alice", password="two\n").returncode, 0, "a new password")
        refusal(c, "alice", "one", "SCRAM-SHA-256")
        send_ok(producer(c, **c.login("alice", "two", "SCRAM-SHA-256")), "t", b"two")
        c.restart(1)
        send_ok(producer(c, **c.login("alice", "two", "SCRAM-SHA-512")), "t", b"after a restart")
        expect_eq([(u["user"], u["mechanism"], u["iterations"]) for u in c.json("users", "list")["items"]],
                  [("alice", "SCRAM-SHA-256", 4096), ("alice", "SCRAM-SHA-512", 4096)], "users list")
        expect_eq(c.users("remove", "alice", "--yes").returncode, 0, "remove")
        refusal(c, "alice", "two", "SCRAM-SHA-512")
        expect_eq(c.json("users", "list")["items"], [], "users at the end")
        expect_eq({e["cause"] for e in c.json("events", "--type", "user")["items"]}, {"by User:ANONYMOUS from 127.0.0.1"},
                  "causes of the events")


def ask(s, key, version, body=b""):
    """The answer without its correlation id; b"": the connection was closed."""
    head = struct.pack(">hhih", key, version, 7, 1) + b"x"
    try:
        s.sendall(struct.pack(">i", len(head + body)) + head + body)
        return s.recv(65536)[8:]
    except ConnectionError:
        return b""


def handshake(mechanism):
    return struct.pack(">h", len(mechanism)) + mechanism


def token(data):
    return struct.pack(">i", len(data)) + data


@test
def before_the_login_there_is_nothing_else():
    with Guarded("sasl.server.max.receive.size=2000\n") as c:
        host, port = c.outside.rsplit(":", 1)
        c.add("alice", "pw")

        def connect():
            return socket.create_connection((host, int(port)), timeout=10 * PATIENCE)
        with connect() as s:
            expect(ask(s, API_VERSIONS, 0)[:2] == b"\0\0", "ApiVersions before the login")
            expect_eq(ask(s, METADATA, 1, struct.pack(">i", -1)), b"", "Metadata before the login")
        c.logged("without authenticating", "Metadata", "security.protocol")
        with connect() as s:
            expect_eq(ask(s, HANDSHAKE, 1, handshake(b"PLAIN"))[:2], b"\0\0", "handshake")
            expect_eq(ask(s, METADATA, 1, struct.pack(">i", -1)), b"", "Metadata instead of a token")
        with connect() as s:
            expect_eq(ask(s, HANDSHAKE, 1, handshake(b"GSSAPI"))[:2], struct.pack(">h", 33), "an unknown mechanism")
            expect_eq(s.recv(1), b"", "after an unknown mechanism")
        with connect() as s:
            expect_eq(ask(s, HANDSHAKE, 1, handshake(b"x" * 2000)), b"", "a frame that is too large")
        with connect() as s:
            ask(s, HANDSHAKE, 1, handshake(b"PLAIN"))
            expect_eq(ask(s, AUTHENTICATE, 1, token(b"\0alice\0no"))[:2], struct.pack(">h", 58), "a wrong password")
            expect_eq(s.recv(1), b"", "after a wrong password")
        with connect() as s:
            ask(s, HANDSHAKE, 0, handshake(b"PLAIN"))
            s.sendall(token(b"\0alice\0pw"))
            expect_eq(s.recv(100), b"\0\0\0\0", "the answer to a token without a header")
            expect(ask(s, METADATA, 1, struct.pack(">i", 0)), "Metadata after the login")


@test
def removed_users_lose_their_connections_and_others_keep_them():
    with Guarded('listener.name.clients.plain.sasl.jaas.config=a.B required user_dave="pw";\n') as c:
        host, port = c.outside.rsplit(":", 1)
        connections = {}
        for user in ("alice", "bob", "carol", "dave"):
            if user != "dave":
                c.add(user, "pw")
            s = connections[user] = socket.create_connection((host, int(port)), timeout=10 * PATIENCE)
            ask(s, HANDSHAKE, 1, handshake(b"PLAIN"))
            expect_eq(ask(s, AUTHENTICATE, 1, token(b"\0%s\0pw" % user.encode()))[:2], b"\0\0", f"the login of {user}")
        expect_eq(c.users("password", "bob", password="another\n").returncode, 0, "a new password")
        expect_eq(c.users("remove", "alice", "--yes").returncode, 0, "remove")
        expect_eq(connections["alice"].recv(1), b"", "what alice hears")
        for user in ("bob", "carol", "dave"):
            expect(ask(connections[user], METADATA, 1, struct.pack(">i", 0)), f"{user} is cut off")
        c.logged("a user was removed", "User:alice")
        for s in connections.values():
            s.close()


@test
def a_broker_that_missed_the_removal_of_a_user_closes_the_former_connections():
    """The controller's restart makes the paused broker get all changes at once."""
    with Guarded(brokers=2) as c:
        c.bootstrap = c.brokers[1]["address"]
        c.create("t", [[2]])
        clients = []
        for user in ("alice", "bob"):
            c.add(user, "former")
            clients.append(producer(c, **c.login(user, "former", "SCRAM-SHA-256")))
            send_ok(clients[-1], "t", b"connected")
        c.pause(2)
        try:
            c.restart(101)
            c.users("remove", "alice", "--yes", check=True)
            c.add("alice", "new")
            c.users("password", "bob", password="new\n", check=True)
        finally:
            c.resume(2)
        wait_for(lambda: any("a user was removed" in line and "User:alice" in line for line in c.log_text(2).splitlines()),
                 30, "the end of alice's connection")
        expect("User:bob" not in c.log_text(2), "a new password has closed a connection")


@test
def a_user_has_the_rights_of_his_name():
    """Whoever comes on the brokers' own listener is a super user; on the other one he is who he says."""
    with Guarded("authorizer.class.name=weir\nsuper.users=User:ANONYMOUS\n") as c:
        c.create("orders", rf=1)
        for user in ("alice", "bob"):
            c.add(user, "pw")
        c.weir("acls", "allow", "alice", "write", "topics/orders")
        said = {user: send(Producer({**c.login(user, "pw", "SCRAM-SHA-256"), "log_level": 0}), "orders", b"a").error
                for user in ("alice", "bob")}
        expect_eq(said["alice"], None, "alice")
        expect_eq(said["bob"] and said["bob"].name(), "TOPIC_AUTHORIZATION_FAILED", "bob")
        c.logged(" refused ", "principal=User:bob", "allow=")


@test
def a_session_ends_unless_the_client_logs_in_again():
    with Guarded("connections.max.reauth.ms=3000\n") as c:
        host, port = c.outside.rsplit(":", 1)
        c.add("alice", "pw")

        def log_in(s):
            expect_eq(ask(s, HANDSHAKE, 1, handshake(b"PLAIN"))[:2], b"\0\0", "handshake")
            answer = ask(s, AUTHENTICATE, 1, token(b"\0alice\0pw"))
            expect_eq((answer[:2], answer[-8:]), (b"\0\0", struct.pack(">q", 3000)), "the login and its lifetime")
        with socket.create_connection((host, int(port)), timeout=10 * PATIENCE) as s:
            log_in(s)
            time.sleep(3.1)     # the first session is over by then
            log_in(s)
            expect(ask(s, METADATA, 1, struct.pack(">i", 0)), "the second authentication did not renew the session")
            wait_for(lambda: not ask(s, METADATA, 1, struct.pack(">i", 0)), 20, "the end of the session")
        c.logged("a SASL session expired", "User:alice")


if __name__ == "__main__":
    main()
