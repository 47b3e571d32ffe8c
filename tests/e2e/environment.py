#!/usr/bin/env python3
"""environment.py - config providers, KAFKA_* variables, CPU affinity, and the image's command outside a container."""
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(sys.path[0], "../packages"))
from kit.manifests import TOP, compose
from lib.certs import Authority
from lib.cluster import BUILD, PATIENCE, expect, expect_eq, free_base_port, is_alive, main, test, wait_for

PROGRAMS = os.path.abspath(BUILD)
CLEAN = {k: v for k, v in os.environ.items() if not k.startswith(("KAFKA_", "CLUSTER_ID", "WEIR_"))}
CLEAN["PATH"] = f"{PROGRAMS}:{CLEAN['PATH']}"
ENV_CLASS = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
PROVIDER = f"config.providers=env\nconfig.providers.env.class={ENV_CLASS}\n"
NODE = ("node.id=1\nprocess.roles=broker,controller\nlog.dirs=/var/lib/weir\ncontroller.quorum.voters=1@localhost:9093\n"
        "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n")
SERVERS = ("weir-broker", "weir-controller")
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
ENTRY_POINT = f"{TOP}/deploy/container/weir-container"


def run(*words, stdin="", **variables):
    done = subprocess.run(words, input=stdin, env={**CLEAN, **variables}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=60 * PATIENCE)
    return done.returncode, done.stdout


def print_config(program, lines, *flags, **variables):
    return run(program, "/dev/stdin", "--print-config", *flags, stdin=NODE + lines, **variables)


class Container:
    """The image's command in a directory of its own, pinned to one CPU."""

    def __init__(self, root, variables):
        self.log = Path(root, "log")
        cpu = {max(os.sched_getaffinity(0))}
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([ENTRY_POINT], env={**CLEAN, **variables, "WEIR_ROOT": root}, stdout=log, stderr=log,
                                            start_new_session=True, preexec_fn=lambda: os.sched_setaffinity(0, cpu))

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
        if kind:
            print(self.log.read_text())

    def wait_healthy(self, *flags, **variables):
        wait_for(lambda: run("weir", "cluster", "health", *flags, **variables)[0] == 0, 60, "a healthy cluster")

    def find_servers(self):
        pid = self.process.pid
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        return {Path(f"/proc/{child}/comm").read_text().strip(): int(child) for child in children}

    def stop(self):
        self.process.terminate()
        expect_eq(self.process.wait(60 * PATIENCE), 0, "exit status")
        return self.log.read_text()


@contextlib.contextmanager
def single_node():
    """The variables of single-node.yml, moved to a temporary directory and free ports of the loopback address."""
    base = free_base_port()
    ports = {"9092": base, "19092": base + 2, "29093": base + 1}
    with tempfile.TemporaryDirectory(prefix="weir-e2e-") as root:
        variables = {k: re.sub(r"\w*:(\d+)", lambda m: f"127.0.0.1:{ports[m[1]]}", str(v)).replace("/var/", f"{root}/var/")
                     for k, v in compose("single-node.yml")["broker"]["environment"].items()}
        yield root, variables, base


@test
def placeholders_are_resolved_or_refused_in_every_source():
    for program in SERVERS:
        for lines, flags, variables in (
                ("num.partitions=${env:N}\n", [], {}), ("", ["--override", "num.partitions=${env:N}"], {}),
                ("", ["--from-env"], {"KAFKA_NUM_PARTITIONS": "${env:N}"})):
            code, said = print_config(program, lines + PROVIDER, *flags, N="4711", **variables)
            expect(code == 0 and "\nnum.partitions=${env:N}\n" in said and "=4711" not in said and "WARN" not in said,
                   f"{program} {flags}: {said[:300]}")
            code, said = print_config(program, lines + PROVIDER, *flags, **variables)
            expect(code == 1 and "cannot resolve ${env:N}: the environment variable is not set" in said, said)
        code, said = print_config(program, "no.such.option=${env:PATH}\n")
        expect(code == 1 and "not listed in config.providers" in said, said)
        for option in ("num.partitions", "listeners", "log.level", "ssl.client.auth", "cluster.secret.file"):
            code, said = run(program, "/dev/stdin", "--check-config", stdin=f"{NODE}{PROVIDER}{option}=${{env:S}}", S="top-s3cret")
            expect(code == 1 and "${env:S}" in said and "s3cret" not in said, f"{program} {option}: {said}")


@test
def variables_are_applied_or_warned_about():
    others = {"KAFKA_OPTS": "-Da=b", "KAFKA_HEAP_OPTS": "-Xmx1g", "KAFKA_JARS": "/jars", "KAFKA_PORT": "tcp://10.0.0.1:9092"}
    for program in SERVERS:
        code, said = print_config(program, "num.partitions=2\n", KAFKA_NUM_PARTITIONS="3", KAFKA_TOPIC="t", **others)
        expect(code == 0 and "\nnum.partitions=2\n" in said, said[:300])
        expect_eq(re.findall(r"WARN .*add --from-env.* variables=(.*)", said), ["KAFKA_NUM_PARTITIONS"], "warnings")
        code, said = print_config(program, "num.partitions=2\n", "--from-env", KAFKA_NUM_PARTITIONS="3", KAFKA_NUM_PARTITONS="9", **others)
        expect(code == 0 and "\nnum.partitions=3\n" in said, said[:300])
        expect_eq(re.findall(r"WARN .*?(KAFKA_\w+)", said), ["KAFKA_NUM_PARTITONS"], "warnings")
        said = print_config(program, "", "--override=num.partitions=4", "--from-env", KAFKA_NUM_PARTITIONS="3")[1]
        expect("\nnum.partitions=4\n" in said, "--override does not override a variable")


@test
def a_usage_error_names_its_cause():
    for program in SERVERS:
        for words, cause in ((["-V"], "does not know '-V'"), ([], "needs the path"), (["f", "--override"], "needs KEY=VALUE")):
            code, said = run(program, *words)
            expect(code == 2 and cause in said and "usage:" in said, f"{program} {words}: {said}")


@test
def a_compose_file_for_kafka_makes_a_node():
    with single_node() as (root, variables, port):
        at = ("-b", f"127.0.0.1:{port}")
        with Container(root, variables) as node:
            node.wait_healthy(*at)
            expect_eq(run("weir", "topics", "create", "orders", *at)[0], 0, "exit status of topics create")
            log = node.stop()
            expect(all(word in log for word in (" shards=1 ", "clean=1", variables["CLUSTER_ID"])) and "conf option" not in log, "the log")
        with Container(root, variables) as node:
            node.wait_healthy(*at)
            expect_eq(run("weir", "partitions", "list", "orders", "--no-headers", *at)[1].count("orders"), 3, "partitions after a restart")
            servers = node.find_servers()
            os.kill(servers["weir-broker"], signal.SIGKILL)
            expect_eq(node.process.wait(60 * PATIENCE), 128 + signal.SIGKILL, "exit status after a crash")
            expect(not is_alive(servers["weir-controller"]), "the controller still runs")
        code, said = run(ENTRY_POINT, **{**variables, "WEIR_ROOT": root, "KAFKA_NUM_IO_THREADS": "many"})
        expect(code == 1 and "KAFKA_NUM_IO_THREADS: num.io.threads=many" in said, said)


@test
def the_image_takes_a_mounted_file_and_secrets():
    with tempfile.TemporaryDirectory(prefix="weir-e2e-") as root:
        secrets, config = Path(root, "etc/kafka/secrets"), Path(root, "mnt/shared/config")
        secrets.mkdir(parents=True)
        config.mkdir(parents=True)
        ca = Authority(root)
        ca.issue(ca.path("node.pem"))
        ca.pkcs12(ca.path("node.pem"), secrets / "node.p12", "pass\\word")
        (secrets / "password").write_text("pass\\word\n")
        (config / "server.properties").write_text("node.id=1\ncontroller.quorum.voters=2@localhost:9093\ninter.broker.listener.name=SSL\n")
        variables = {"WEIR_ROOT": root, "KAFKA_ADVERTISED_LISTENERS": "SSL://kafka:9094", "KAFKA_LOG4J_ROOT_LOGLEVEL": "WARN",
                     "KAFKA_SSL_KEYSTORE_FILENAME": "node.p12", "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password"}
        code, said = run(ENTRY_POINT, "--check-config", **variables)
        expect(code == 0 and "FILENAME" not in said, said)
        said = run(ENTRY_POINT, "--print-config", **variables)[1]
        for line in ("listeners=SSL://:9094", f"log.dirs={root}/var/lib/weir/data", "log.level=WARN"):
            expect(f"\n{line}\n" in said, f"no {line}")
        for theirs, ours in (("OFF", "error"), ("ALL", "debug")):
            said = run(ENTRY_POINT, "--print-config", **{**variables, "KAFKA_LOG4J_ROOT_LOGLEVEL": theirs})[1]
            expect(f"\nlog.level={ours}\n" in said, said[:300])
        code, said = run(ENTRY_POINT, "--check-config", **{**variables, "KAFKA_SSL_KEYSTORE_CREDENTIALS": "s3cret"})
        expect(code == 1 and "names no readable file" in said and "s3cret" not in said, said)
        (config / "server.properties").write_text("process.roles = controller\r\nnode.id=2\r\nlisteners=CONTROLLER://:9093\r\n")
        expect("\nmetadata.log.dir=" in run(ENTRY_POINT, "--print-config", WEIR_ROOT=root)[1], "no controller was run")


@test
def a_resolved_password_authenticates_and_is_never_shown():
    with single_node() as (root, variables, port):
        variables.update(
            KAFKA_CONFIG_PROVIDERS="env", KAFKA_CONFIG_PROVIDERS_ENV_CLASS=ENV_CLASS, PASSWORD="s3cret-1", USERS="User:s3cret-2",
            KAFKA_LISTENER_SECURITY_PROTOCOL_MAP="PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            KAFKA_SASL_ENABLED_MECHANISMS="PLAIN", KAFKA_SUPER_USERS="${env:USERS}", KAFKA_LOG_LEVEL="debug",
            KAFKA_LISTENER_NAME_PLAINTEXT__HOST_PLAIN_SASL_JAAS_CONFIG=PLAIN + ' user_admin="${env:PASSWORD}";')
        client = Path(root, "client.properties")
        client.write_text(f'{PROVIDER}security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n'
                          f'sasl.jaas.config={PLAIN} username="admin" password="${{env:TYPED}}";\n')
        at = ("-b", f"127.0.0.1:{port}", "--command-config", client)
        with Container(root, variables) as node:
            node.wait_healthy(*at, TYPED="s3cret-1")
            expect(run("weir", "topics", "list", *at, TYPED="${env:PASSWORD}")[0], "the placeholder's text is the password")
            code, said = run("weir", "topics", "list", *at)
            expect(code == 2 and "cannot resolve ${env:TYPED}" in said, said)
            said = run("weir", "configs", "describe", "brokers/1", *at, TYPED="s3cret-1")[1]
            expect("${env:USERS}" in said and "s3cret" not in said and "warning:" not in said, said)
            said = run("weir", "configs", "set", "brokers/1", "ssl.keystore.password=${env:PASSWORD}", *at, TYPED="s3cret-1")[1]
            expect("has a placeholder" in said, said)
            expect("s3cret" not in node.stop(), "a resolved value is in the log")


if __name__ == "__main__":
    main()
