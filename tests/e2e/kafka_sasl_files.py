#!/usr/bin/env python3
"""kafka_sasl_files.py - a secured Kafka's files start unchanged and stay secure: SASL on the controller listener,
a JAAS file, and GSSAPI beside PLAIN."""
import contextlib
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.certs import Authority
from lib.cluster import BUILD, PATIENCE, WEIR, Failed, expect, expect_eq, main, test, wait_for
from lib.msg import Line
from lib.ports import PORT_STEP, free_base_port

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
JAAS = f"""// Users of the client listener
KafkaServer {{
    com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true;
    {PLAIN} username="admin" password="admin-pw" user_admin="admin-pw" user_alice="grüße";
}};
controller.KafkaServer {{
    {PLAIN} username="node" password="node-pw"
    user_node="node-pw" user_ops="ops-pw" user_app="app-pw";
}};
"""
COMMON = """controller.listener.names=CONTROLLER
inter.broker.listener.name=CLIENTS
sasl.enabled.mechanisms=GSSAPI,PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,CLIENTS:SASL_PLAINTEXT
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:node;User:ops
"""


class Nodes:
    """Servers started from files; ids above 100 are controllers."""

    def __init__(self, folder: str, controllers: int) -> None:
        self.dir = Path(folder)
        base = free_base_port(3)
        self.ports = {1: base, 2: base + PORT_STEP, **{101 + i: base + 1 + i for i in range(controllers)}}
        self.env = {name: value for name, value in os.environ.items() if not name.startswith("KAFKA_")}
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def address(self, node: int) -> str:
        return f"127.0.0.1:{self.ports[node]}"

    def write_file(self, node: int, options: str) -> list[str]:
        role, listener = ("controller", "CONTROLLER") if node > 100 else ("broker", "CLIENTS")
        voters = ",".join(f"{n}@{self.address(n)}" for n in self.ports if n > 100)
        path = self.dir / f"{node}.properties"
        path.write_text(f"process.roles={role}\nnode.id={node}\nlisteners={listener}://{self.address(node)}\n"
                        f"controller.quorum.voters={voters}\nlog.dirs={self.dir}/{node}\n{COMMON}{options}\n")
        return [f"{BUILD}/weir-{role}", str(path)]

    def start(self, node: int, options: str = "") -> None:
        with (self.dir / f"{node}.log").open("w") as log:
            self.processes[node] = subprocess.Popen(self.write_file(node, options), stderr=log, env=self.env)

    def check_file(self, node: int, options: str, code: int = 1) -> str:
        """Returns the error of a file that must be refused, or with code 0 its warnings."""
        done = subprocess.run([*self.write_file(node, options), "--check-config"], env=self.env, text=True,
                              capture_output=True, timeout=60, check=False)
        expect_eq(done.returncode, code, f"exit code with {options}")
        return done.stderr

    def read_log(self, node: int) -> str:
        return (self.dir / f"{node}.log").read_text()

    def wait_for_line(self, node: int, words: str) -> None:
        wait_for(lambda: words in self.read_log(node), 30, f"node {node} to log: {words}")

    def run_weir(self, options: str, *args: str) -> subprocess.CompletedProcess[str]:
        (self.dir / "client.properties").write_text(options, encoding="utf-8")
        return subprocess.run([WEIR, *args, "--command-config", str(self.dir / "client.properties")], text=True,
                              capture_output=True, timeout=60 * PATIENCE, check=False)

    def wait_for_weir(self, options: str, *args: str) -> None:
        wait_for(lambda: self.run_weir(options, *args).returncode == 0, 60, f"weir {' '.join(args)}")


@contextlib.contextmanager
def run_nodes(controllers: int) -> Iterator[Nodes]:
    with tempfile.TemporaryDirectory(prefix="weir-e2e-") as folder:
        nodes = Nodes(folder, controllers)
        try:
            yield nodes
            for node, process in sorted(nodes.processes.items()):
                process.terminate()
                expect_eq(process.wait(60 * PATIENCE), 0, f"exit code of node {node}")
                expect("-pw" not in nodes.read_log(node), f"node {node} logs a password")
        except BaseException:
            for node in nodes.processes:
                print(f"--- node {node}\n{nodes.read_log(node)[-3000:]}")
            raise
        finally:
            for process in nodes.processes.values():
                process.kill()
                process.wait()


def format_login(user: str, password: str, protocol: str = "SASL_PLAINTEXT") -> str:
    return (f"security.protocol={protocol}\nsasl.mechanism=PLAIN\n"
            f'sasl.jaas.config={PLAIN} username="{user}" password="{password}";\n')


def answers_kafka_clients(address: str) -> bool:
    try:
        with Line(address) as line:
            line.ask("ApiVersions", 0)
    except (OSError, Failed):
        return False
    return True


@test
def a_jaas_file_secures_brokers_and_controllers() -> None:
    with run_nodes(controllers=3) as nodes:
        (nodes.dir / "jaas.conf").write_text(JAAS, encoding="utf-16", newline="\r\n")
        nodes.env["KAFKA_OPTS"] = f"-Xmx1G -Djava.security.auth.login.config={nodes.dir}/jaas.conf -Da=b"
        for node in (101, 102, 103, 1):
            nodes.start(node)
        nodes.start(2, f'listener.name.controller.plain.sasl.jaas.config={PLAIN} username="app" password="app-pw";')
        broker = ("-b", nodes.address(1))
        controllers = ("--controller", ",".join(nodes.address(n) for n in (101, 102, 103)))
        nodes.wait_for_weir(format_login("admin", "admin-pw"), "topics", "create", "t", "--if-not-exists", *broker)
        nodes.wait_for_weir(format_login("alice", "grüße"), "topics", "list", *broker)
        nodes.wait_for_weir(format_login("ops", "ops-pw"), "topics", "describe", "t", *controllers)
        nodes.wait_for_line(1, "GSSAPI in sasl.enabled.mechanisms is ignored")
        nodes.wait_for_line(2, "broker 2 failed to authenticate")
        expect(nodes.run_weir(format_login("node", "node-pw"), "topics", "list", *broker).returncode != 0,
               "a user of the controller's section got in at a broker")
        for login in ("", format_login("node", "wrong"), format_login("app", "app-pw"), format_login("admin", "admin-pw")):
            done = nodes.run_weir(login, "topics", "list", *controllers)
            expect(done.returncode != 0 and "listener has SASL" in done.stderr, f"{login}: {done}")
        expect(not answers_kafka_clients(nodes.address(101)), "a Kafka client got an answer without a password")


@test
def scram_over_tls_on_the_controller_listener() -> None:
    with run_nodes(controllers=1) as nodes:
        ca = Authority(str(nodes.dir))
        ca.issue(ca.path("node.pem"))
        (nodes.dir / "jaas.conf").write_text(JAAS, encoding="utf-8")
        trust = f"ssl.truststore.type=PEM\nssl.truststore.location={ca.pem}\n"
        options = (f"{trust}java.security.auth.login.config={nodes.dir}/jaas.conf\n"
                   "listener.security.protocol.map=CONTROLLER:SASL_SSL,CLIENTS:SASL_PLAINTEXT\n"
                   "sasl.mechanism.controller.protocol=SCRAM-SHA-512\nssl.client.auth=required\n"
                   f'listener.name.controller.scram-sha-512.sasl.jaas.config={SCRAM} username="n" password="n-pw";\n')
        nodes.start(101, f"{options}ssl.keystore.type=PEM\nssl.keystore.location={ca.path('node.pem')}")
        nodes.start(1, options)
        nodes.wait_for_weir(format_login("admin", "admin-pw"), "topics", "create", "t", "--if-not-exists",
                            "-b", nodes.address(1))
        done = nodes.run_weir(f"{trust}security.protocol=SSL", "topics", "list", "--controller", nodes.address(101))
        expect(done.returncode != 0 and "listener has SASL" in done.stderr, f"TLS alone: {done}")


@test
def a_controller_that_would_be_open_does_not_start() -> None:
    with run_nodes(controllers=1) as nodes:
        login = f'sasl.jaas.config={PLAIN} username="n" password="n-pw";\n'
        (nodes.dir / "broken.conf").write_text(JAAS.replace('"app-pw";', '"app-pw"'), encoding="utf-8")
        for node, options, words in (
                (101, "", "a username and a password"),
                (101, f"{login}cluster.secret.required=false", "would accept unauthenticated"),
                (101, f"{login}sasl.mechanism.controller.protocol=GSSAPI", "cluster.secret.file"),
                (101, f"java.security.auth.login.config={nodes.dir}/missing.conf", "missing.conf: No such file"),
                (101, f"java.security.auth.login.config={nodes.dir}/broken.conf", "broken.conf:9: a login module"),
                (1, f"java.security.auth.login.config={nodes.dir}/broken.conf", "broken.conf:9: a login module")):
            error = nodes.check_file(node, options)
            expect(words in error and "-pw" not in error, f"{options}: {error}")


@test
def a_typo_in_a_jaas_file_is_named() -> None:
    with run_nodes(controllers=1) as nodes:
        path = nodes.dir / "jaas.conf"
        for right, wrong, code, words in (("KafkaServer", "KafkaSever", 1, f"{path} has no section KafkaServer"),
                                          ("PlainLogin", "PlainLogn", 1, f"{path} has no PlainLoginModule in its section"),
                                          (' password="', ' password="other', 0, "differs from the entry for its username")):
            path.write_text(JAAS.replace(right, wrong), encoding="utf-8")
            for node in (1, 101):
                said = nodes.check_file(node, f"java.security.auth.login.config={path}", code)
                expect(words in said.splitlines()[-1] and "-pw" not in said, f"node {node}, {wrong}: {said}")


if __name__ == "__main__":
    main()
