#!/usr/bin/env python3
"""securing.py - TLS for the controllers of a running cluster, the first user, and what --check-config finds."""
import contextlib
import os
import subprocess
import tempfile
import threading
from collections.abc import Iterable, Iterator
from pathlib import Path

from lib.certs import Authority
from lib.clients import Outcome, producer, send, values
from lib.cluster import PATIENCE, WEIR, Cluster, Skipped, expect, expect_eq, main, test, wait_for

MIGRATION = "controller.tls.migration.enable"
PROTOCOLS = "listener.security.protocol.map"
READY = "no plaintext connection remains"
UNREACHABLE = 3
NOBODY = 65534


def make_stores(directory: str) -> tuple[str, str]:
    ca = Authority(directory)
    ca.issue(f"{directory}/node.pem")
    return f"ssl.keystore.location={directory}/node.pem", f"ssl.truststore.location={ca.pem}"


def configure(c: Cluster, node: int, *lines: str) -> None:
    with Path(c.nodes[node]["dir"], c.nodes[node]["role"] + ".properties").open("a") as f:
        f.writelines(f"{line}\n" for line in lines)


def roll(c: Cluster, nodes: Iterable[int], *lines: str) -> None:
    for node in nodes:
        if node in c.brokers or c.n_controllers > 1:
            wait_for(lambda n=node: c.weir("cluster", "can-restart", str(n), check=False).returncode == 0, 60,
                     f"node {node} to be safe to restart")
        configure(c, node, *lines)
        c.restart(node)


def read_health(c: Cluster) -> str:
    return " ".join(c.weir("cluster", "health", check=False).stdout.split())


def wait_for_finding(c: Cluster, text: str, count: int = 1) -> None:
    def is_reported() -> bool:
        health = read_health(c)
        return "HEALTHY" in health and health.count(text) == count
    wait_for(is_reported, 60, f"health to say '{text}' {count} times")


def query_controller(c: Cluster, *lines: str) -> int:
    client = Path(c.dir, "client.properties")
    client.write_text("\n".join(lines))
    return subprocess.run([WEIR, "quorum", "describe", "--controller", c.nodes[101]["address"], "--command-config",
                           client], capture_output=True, timeout=60 * PATIENCE, check=False).returncode


@contextlib.contextmanager
def keep_producing(c: Cluster) -> Iterator[None]:
    """Expects that every write succeeds and is stored once, in order."""
    c.create("t")
    p = producer(c, enable_idempotence=True)
    stop = threading.Event()
    outcomes: list[Outcome] = []

    def produce() -> None:
        while not stop.wait(0.01):
            outcomes.append(send(p, "t", b"%d" % len(outcomes)))
    thread = threading.Thread(target=produce)
    thread.start()
    try:
        yield
        count = len(outcomes)
        wait_for(lambda: len(outcomes) > count + 1, 60, "a write after the last stage")
    finally:
        stop.set()
        thread.join()
    expect_eq([o.error for o in outcomes if o.error or not o.done], [], "failed writes")
    expect_eq(values(c, "t"), [b"%d" % i for i in range(len(outcomes))], "records")


def migrate(c: Cluster, prefix: str, *credentials: str) -> None:
    controllers = sorted(set(c.nodes) - set(c.brokers))
    key, trust = make_stores(c.dir)
    plain, tls = f"security.protocol={prefix}PLAINTEXT", f"security.protocol={prefix}SSL"
    switch = f"{PROTOCOLS}=CONTROLLER:{prefix}SSL"
    with keep_producing(c):
        roll(c, controllers, key, trust, f"{MIGRATION}=true", "listener.name.controller.ssl.client.auth=required")
        wait_for_finding(c, "connects without TLS", len(controllers))
        expect_eq(query_controller(c, plain, *credentials), 0, "plaintext in stage 1")
        expect_eq(query_controller(c, tls, key, trust, *credentials), 0, "TLS in stage 1")
        expect_eq(query_controller(c, tls, trust, *credentials), UNREACHABLE, "TLS without a certificate")
        expect_eq(query_controller(c), UNREACHABLE, "plaintext without credentials")

        roll(c, [*controllers, 1, 2], key, trust, switch)
        wait_for_finding(c, "such as from broker 3")
        roll(c, [3], key, trust, switch)
        wait_for_finding(c, READY, len(controllers))

        roll(c, controllers, f"{MIGRATION}=false")
        wait_for_finding(c, "accepts both", 0)
        for node in controllers:
            expect("plaintext received" not in c.log_text(node), f"a node sent plaintext to controller {node}")
        expect_eq(query_controller(c, plain, *credentials), UNREACHABLE, "plaintext in stage 3")
        expect_eq(query_controller(c, tls, key, trust, *credentials), 0, "TLS in stage 3")


@test
def three_controllers_with_a_secret_turn_on_mutual_tls() -> None:
    with tempfile.NamedTemporaryFile("w") as secret:
        print("a secret of enough characters", file=secret, flush=True)
        conf = {"cluster.secret.file": secret.name}
        with Cluster(controllers=3, conf=conf, controller_conf=conf) as c:
            migrate(c, "", f"cluster.secret.file={secret.name}")


@test
def one_controller_with_sasl_turns_on_mutual_tls() -> None:
    jaas = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="a long password";'
    conf = {PROTOCOLS: "CONTROLLER:SASL_PLAINTEXT", "sasl.jaas.config": jaas}
    with Cluster(conf=conf, controller_conf=conf) as c:
        migrate(c, "SASL_", "sasl.mechanism=SCRAM-SHA-256", f"sasl.jaas.config={jaas}")


@test
def the_first_user_is_retried_and_its_file_follows_the_listeners() -> None:
    with tempfile.TemporaryDirectory() as d:
        file = Path(d, "missing", "admin.properties")
        with Cluster(brokers=1, controller_conf={"cluster.admin.file": file}) as c:
            wait_for_finding(c, "the cluster has no user")
            file.parent.mkdir()
            wait_for_finding(c, "the cluster has no user", 0)
            key, trust = make_stores(d)
            host, port = c.bootstrap.split(":")
            outside = f"{host}:{int(port) + 2}"
            configure(c, 1, key, f"listeners=PLAINTEXT://{c.bootstrap},SASL_SSL://{outside}")
            c.restart(1)
            expect_eq(file.stat().st_mode & 0o777, 0o600, "the file's mode")
            file.write_text(f"{file.read_text()}{trust}\n")
            users = c.json("users", "list", "-b", outside, "--command-config", str(file))["items"]
            expect_eq({u["user"] for u in users}, {"admin"}, "users")

            # Brokers now restrict clients, and a plaintext client needs no certificate.
            roll(c, [101], key, trust, f"{MIGRATION}=true", "ssl.client.auth=required")
            wait_for_finding(c, "accepts any command without authentication")


def check_config(d: str, role: str, *lines: str, exit_code: int = 0) -> str:
    file = Path(d, "node.properties")
    file.write_text("\n".join([f"node.id={1 if role == 'broker' else 101}", f"log.dirs={d}/data/node",
                               "controller.quorum.voters=101@127.0.0.1:1", *lines]))
    file.chmod(0o644)
    done = subprocess.run([f"{WEIR}-{role}", file, "--check-config"], capture_output=True, text=True,
                          timeout=60 * PATIENCE, check=False)
    expect_eq(done.returncode, exit_code, done.stderr)
    return done.stderr + done.stdout


@test
def check_config_reports_wrong_hosts_and_admin_files() -> None:
    with tempfile.TemporaryDirectory() as d:
        stores = make_stores(d)
        for host, is_wrong in (("localhost", False), ("127.0.0.1", False), ("127.0.0.2", True), ("a.localhost", True)):
            for role, *lines in (("controller", f"{MIGRATION}=true", f"controller.quorum.voters=101@{host}:1"),
                                 ("broker", "listeners=PLAINTEXT://127.0.0.1:2,SSL://127.0.0.1:3",
                                  f"advertised.listeners=PLAINTEXT://{host}:2,SSL://{host}:3")):
                said = check_config(d, role, *stores, *lines)
                expect_eq("does not match the advertised host" in said, is_wrong, f"{role} at {host}: {said}")
        said = check_config(d, "controller", f"{MIGRATION}=true", exit_code=1)
        expect("has no certificate" in said, said)
        said = check_config(d, "controller", f"cluster.admin.file={d}/missing/admin")
        expect("would have no user" in said, said)
        said = check_config(d, "controller", f"cluster.admin.file={d}/admin",
                            "controller.quorum.voters=101@127.0.0.1:1,102@127.0.0.1:2,103@127.0.0.1:3")
        expect("elected first" in said, said)


@test
def check_config_as_root_reports_what_the_owner_cannot_read() -> None:
    with tempfile.TemporaryDirectory() as d:
        Path(d).chmod(0o755)
        Path(d, "data").mkdir()
        with contextlib.suppress(OSError):
            os.chown(f"{d}/data", NOBODY, NOBODY)
        if os.geteuid() != 0 or Path(d, "data").stat().st_uid != NOBODY:
            raise Skipped("needs root and a second user")
        secret = Path(d, "secret")
        secret.write_text("a secret of enough characters\n")
        os.chown(secret, 0, NOBODY)
        for role in ("broker", "controller"):
            secret.chmod(0o600)
            said = check_config(d, role, f"cluster.secret.file={secret}")
            expect(f"{secret} cannot be read" in said and "works only for root" in said and ": ok" not in said, said)
            secret.chmod(0o640)
            said = check_config(d, role, f"cluster.secret.file={secret}")
            expect(said.endswith(": ok\n"), said)


if __name__ == "__main__":
    main()
