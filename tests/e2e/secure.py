#!/usr/bin/env python3
"""secure.py - `weir local up --secure`: who has the administrator's file may do everything, nobody else gets in."""
import io
import logging
import os
import stat
import subprocess
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Producer
from lib.certs import Authority, openssl
from lib.clients import Outcome, producer, send, send_ok, values
from lib.cluster import PATIENCE, Cluster, expect, expect_eq, free_base_port, main, test, wait_for
from lib.secure import NAMES, Secure, properties


def kcat(*args, text=None, conf=None):
    env = {**os.environ, "KCAT_CONFIG": conf} if conf else os.environ
    return subprocess.run(["kcat", *args], input=text, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          timeout=60 * PATIENCE, env=env)


def refused(conf):
    """What librdkafka is told; it must not be an answer."""
    said, log = [], io.StringIO()
    logger = logging.Logger("librdkafka")    # recent versions only log that the broker has disconnected
    logger.addHandler(logging.StreamHandler(log))
    p = Producer({"error_cb": said.append, "logger": logger, **conf})
    p.produce("t", b"must not arrive")
    wait_for(lambda: p.poll(0.05) or said or "Disconnected" in log.getvalue(), 15, f"{conf} to be refused")
    p.purge()
    return " ".join(e.str() for e in said)


@test
def generated_certificates_pass_strict_verification():
    with Secure(brokers=1) as c:
        openssl("verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", c.path("ca.pem"),
                properties(os.path.join(c.brokers[1]["dir"], "broker.properties"))["ssl.keystore.location"])


@test
def the_clients_file_opens_it_and_nothing_else_does():
    with Secure() as c:
        c.weir("topics", "create", "t", "--replication-factor", "3")
        expect_eq(kcat("-P", "-t", "t", text="one\ntwo\n").returncode, 0, "kcat -P")
        send_ok(producer(c, **c.client()), "t", b"three")
        expect_eq(kcat("-C", "-t", "t", "-e", "-q").stdout.split(), ["one", "two", "three"], "records")

        inner = ",".join("127.0.0.1:%d" % (int(b["port"]) + 2) for b in c.brokers.values())
        ca = {"ssl.ca.location": c.path("ca.pem")}
        for conf in ({"bootstrap.servers": c.bootstrap},
                     {"bootstrap.servers": c.bootstrap, "security.protocol": "ssl", **ca},
                     {"bootstrap.servers": inner},
                     {"bootstrap.servers": inner, "security.protocol": "ssl", **ca},
                     c.client(**{"sasl.password": "guess"}), c.client(**{"sasl.username": "broker-1"})):
            refused(conf)
        expect_eq(kcat("-C", "-t", "t", "-e", "-q").stdout.split(), ["one", "two", "three"], "records afterwards")


@test
def commands_without_the_file_get_nothing():
    with Secure(brokers=1) as c:
        bare = {k: v for k, v in os.environ.items() if k not in NAMES}
        bare["XDG_STATE_HOME"] = c.dir    # no cluster of a profile
        for to in (("-b", c.bootstrap), ("--controller", c.nodes[101]["address"])):
            for command in (("topics", "create", "t"), ("topics", "list"), ("users", "list")):
                done = subprocess.run([c.program, *command, *to, "--timeout", "3"], env=bare, text=True,
                                      stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=60 * PATIENCE)
                expect(done.returncode != 0 and not done.stdout, f"{command} {to}: {done}")
        expect_eq(c.json("topics", "list")["items"], [], "topics")


@test
def the_last_administrator_is_locked_out_by_force_alone():
    with Secure(brokers=1) as c:
        refused_as = "leave the cluster without an administrator"
        done = c.weir("users", "remove", "admin", "--yes", check=False)
        expect(done.returncode == 1 and refused_as in done.stderr, f"{done}")
        with open(c.path("password"), "w") as f:
            f.write("a long password")
        c.weir("users", "add", "alice", "--password-file", c.path("password"))
        alice = c.client(**{"sasl.username": "alice", "sasl.password": "a long password"})
        c.weir("topics", "create", "t")
        expect("authorization failed" in str(send(producer(c, **alice), "t", b"x").error).lower(), "alice may write")
        c.weir("acls", "allow", "alice", "write", "topics/t")
        send_ok(producer(c, **alice), "t", b"x")
        expect(refused_as in c.weir("users", "remove", "admin", "--yes", check=False).stderr, "alice is no administrator")
        c.weir("acls", "allow", "alice", "all", "cluster")
        c.weir("users", "remove", "alice", "--yes")
        c.weir("users", "remove", "admin", "--yes", "--force")


@test
def keys_are_for_nobody_else():
    with Secure(brokers=1) as c:
        for name in os.listdir(c.path("")):
            expect_eq(stat.S_IMODE(os.stat(c.path(name)).st_mode), 0o600, f"mode of {name}")
        expect_eq(stat.S_IMODE(os.stat(c.path("")).st_mode), 0o700, "mode of the directory")
        with open(c.path("secret")) as f:
            words = [f.read().strip(), c.client()["sasl.password"], "PRIVATE KEY"]
        logs = "".join(c.log_text(node) for node in c.nodes)
        expect(not any(w in logs for w in words), "a secret is in a log")


@test
def brokers_that_join_get_keys_and_rights():
    with Secure(brokers=1) as c:
        c.weir("local", "up", "-n", "3")
        c.refresh()
        c.weir("topics", "create", "t", "--replicas", "3,2,1")
        c.wait_isr("t", [1, 2, 3])
        send_ok(producer(c, **c.client()), "t", b"to three")
        expect_eq(stat.S_IMODE(os.stat(c.path("broker-3.pem")).st_mode), 0o600, "mode of a new key")


@test
def it_is_stopped_started_and_deleted_as_any_other():
    with Secure(controllers=3) as c:
        c.weir("topics", "create", "t", "--replication-factor", "3")
        send_ok(producer(c, **c.client()), "t", b"before")
        c.weir("local", "kill", "leader-of", "t-0")
        c.restart(1)
        c.restart(101)
        c.weir("local", "down", timeout=60)
        c.weir("local", "up", timeout=60)
        c.refresh()
        send_ok(producer(c, **c.client()), "t", b"after")
        expect_eq(kcat("-C", "-t", "t", "-e", "-q").stdout.split(), ["before", "after"], "records")
        c.weir("local", "purge", "--yes", timeout=60)
        expect(not os.path.exists(c.dir), f"purge leaves {c.dir}")
        c.weir("local", "up", "-n", "1", "--base-port", str(free_base_port()), timeout=60)
        c.refresh()
        expect_eq(kcat("-L").returncode, 0, "kcat with the new keys")


def add(c, nodes, *lines):
    """The same lines for the files of these nodes, which start again one after the other."""
    for n in nodes:
        with open(os.path.join(c.nodes[n]["dir"], f"{c.nodes[n]['role']}.properties"), "a") as f:
            f.writelines(line.format(port=c.nodes[n]["port"], inner=int(c.nodes[n]["port"]) + 2) + "\n" for line in lines)
        c.restart(n)


@test
def a_running_cluster_gets_it_step_by_step_under_a_writer():
    """What deploy/docs/security.md says, in its order."""
    with Cluster() as c:
        c.create("t")
        ca, pem, secret = Authority(c.dir), os.path.join(c.dir, "node.pem"), os.path.join(c.dir, "secret")
        ca.issue(pem)
        with open(secret, "w") as f:
            f.write("a secret of the nodes\n")
        outcomes, is_over = [], threading.Event()

        def write():
            p = producer(c, enable_idempotence=True)
            while not is_over.is_set():
                outcomes.append(Outcome())
                p.produce("t", b"%d" % len(outcomes), on_delivery=outcomes[-1])
                p.poll(0.01)
            p.flush(60 * PATIENCE)
        writer = threading.Thread(target=write)
        writer.start()
        try:
            add(c, c.nodes, f"cluster.secret.file={secret}", "cluster.secret.required=false")
            add(c, c.nodes, "cluster.secret.required=true")
            add(c, c.brokers, "listeners=PLAINTEXT://127.0.0.1:{port},BROKERS://127.0.0.1:{inner}",
                "listener.security.protocol.map=BROKERS:SSL", f"ssl.keystore.location={pem}",
                f"ssl.truststore.location={ca.pem}", "listener.name.brokers.ssl.client.auth=required")
            add(c, c.brokers, "inter.broker.listener.name=BROKERS")
        finally:
            is_over.set()
            writer.join()
        expect_eq([o.error for o in outcomes if o.error or not o.done], [], "records that were not taken")
        expect_eq(values(c, "t"), [b"%d" % (i + 1) for i in range(len(outcomes))], "records")


@test
def a_plain_cluster_beside_it_needs_no_keys():
    with Secure(brokers=1), Cluster(brokers=1) as plain:
        exports = plain.weir("local", "env").stdout
        expect(exports.startswith("unset WEIR_COMMAND_CONFIG KCAT_CONFIG; export "), exports)
        done = subprocess.run(["sh", "-c", f"{exports}\nweir topics create t && echo x | kcat -b $WEIR_BOOTSTRAP -P -t t"],
                              timeout=60 * PATIENCE, stdout=subprocess.PIPE)
        expect_eq(done.returncode, 0, "exit code")


if __name__ == "__main__":
    main()
