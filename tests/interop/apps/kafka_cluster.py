"""kafka_cluster.py - three brokers of Apache Kafka in small JVMs, with KRaft or, before 3.0, with ZooKeeper.

`bootstrap` is PLAINTEXT, where everybody is a super user.  `secure` is SASL_SSL, where ACLs apply."""
import contextlib
import hashlib
import os
import subprocess
import tempfile
from typing import Any, Self

from confluent_kafka.admin import AdminClient

from .fetch import java
from .jvm import JAVA, VERSION, properties
from .kafka_server import SMALL_JVM
from .story import PATIENCE, Failed, expect, expect_eq, free_base_port, wait_for

# isort: split
from lib.certs import Authority
from lib.cluster import PORT_STEP
from lib.msg import call_at

BROKERS, ZOOKEEPER = (1, 2, 3), 4
PLAINTEXT, CONTROLLER, SECURE = range(3)
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
OPTIONS = {
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256", "listener.name.secure.scram-sha-256.sasl.jaas.config": f"{SCRAM};",
    "ssl.keystore.type": "PKCS12", "ssl.keystore.password": "secret", "super.users": "User:ANONYMOUS",
    "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3, "default.replication.factor": 3,
    "auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": 0, "num.network.threads": 1, "num.io.threads": 2,
    "log.cleaner.backoff.ms": 1000, "log.cleaner.dedupe.buffer.size": 4000000, "log.index.size.max.bytes": 120000,
}
# The timeouts are for a loaded machine.
KRAFT_OPTIONS = {
    "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER", "inter.broker.listener.name": "PLAINTEXT",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "initial.broker.registration.timeout.ms": 600000, "broker.session.timeout.ms": 15000,
    "controller.quorum.fetch.timeout.ms": 8000, "controller.quorum.election.timeout.ms": 4000,
    "controller.quorum.request.timeout.ms": 8000,
}
ZOOKEEPER_OPTIONS = {
    "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
    "zookeeper.session.timeout.ms": 15000, "zookeeper.connection.timeout.ms": 600000,
}


class KafkaCluster:
    def __init__(self, version: str, options: dict[str, Any]) -> None:
        self.has_zookeeper, self.options = version.startswith("2."), options
        command = JAVA if version == VERSION else java(f"kafka-server-{version}", f"org.apache.kafka:kafka_2.13:{version}",
                                                       "org.slf4j:slf4j-simple:1.7.36")
        self.java = [*command, *SMALL_JVM, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
        self.home = tempfile.TemporaryDirectory(prefix="weir-kafka-")
        self.dir, self.base = self.home.name, free_base_port(ZOOKEEPER)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.bootstrap, self.secure = (",".join(self.address(n, port) for n in BROKERS) for port in (PLAINTEXT, SECURE))
        self.authority = Authority(self.dir)

    def address(self, node: int, port: int = PLAINTEXT) -> str:
        return f"127.0.0.1:{self.base + PORT_STEP * (node - 1) + port}"

    def __enter__(self) -> Self:
        try:
            self.authority.issue(f"{self.dir}/broker.pem")
            self.authority.pkcs12(f"{self.dir}/broker.pem", f"{self.dir}/broker.p12", "secret")
            if self.has_zookeeper:
                self.spawn(ZOOKEEPER, "-Dzookeeper.admin.enableServer=false", "org.apache.zookeeper.server.ZooKeeperServerMain",
                           properties(self, "zookeeper.properties", dataDir=f"{self.dir}/zookeeper", clientPortAddress="127.0.0.1",
                                      clientPort=self.address(ZOOKEEPER).split(":")[1]))
            for node in BROKERS:
                self.configure(node)
                self.start(node)
            self.wait_brokers(*BROKERS)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for node in list(self.processes):
            self.kill(node)
        self.home.cleanup()

    def configure(self, node: int) -> None:
        listeners = f"PLAINTEXT://{self.address(node)},SECURE://{self.address(node, SECURE)}"
        if self.has_zookeeper:
            own = {**ZOOKEEPER_OPTIONS, "broker.id": node, "zookeeper.connect": self.address(ZOOKEEPER), "listeners": listeners}
        else:
            own = {**KRAFT_OPTIONS, "node.id": node, "listeners": f"{listeners},CONTROLLER://{self.address(node, CONTROLLER)}",
                   "controller.quorum.voters": ",".join(f"{n}@{self.address(n, CONTROLLER)}" for n in BROKERS)}
        path = properties(self, f"{node}.properties", **{**OPTIONS, **own, **self.options}, log_dirs=f"{self.dir}/{node}",
                          ssl_keystore_location=f"{self.dir}/broker.p12")
        if not self.has_zookeeper:
            subprocess.run([*self.java, "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", path],
                           check=True, capture_output=True, timeout=300 * PATIENCE)

    def spawn(self, node: int, *args: str) -> None:
        with open(f"{self.dir}/{node}.out", "a") as out:
            self.processes[node] = subprocess.Popen([*self.java, *args], stdout=out, stderr=subprocess.STDOUT)

    def start(self, node: int) -> None:
        self.spawn(node, "kafka.Kafka", f"{self.dir}/{node}.properties")

    def kill(self, node: int) -> None:
        process = self.processes.pop(node)
        process.kill()
        process.wait()

    def read_output(self, node: int) -> str:
        with open(f"{self.dir}/{node}.out", errors="replace") as f:
            return f.read()

    def call(self, api: str, version: int, **fields: Any) -> Any:
        """Asks the first broker that responds; None if there is none."""
        for node, process in sorted(self.processes.items()):
            if process.poll() is not None:
                raise Failed(f"Kafka's node {node} has ended: {self.read_output(node)[-2000:]}")
            if node in BROKERS:
                with contextlib.suppress(OSError, Failed):
                    return call_at(self.address(node), api, version, **fields)
        return None

    def wait_brokers(self, *nodes: int) -> None:
        """Until exactly these are registered.  ZooKeeper refuses a broker whose old session still exists."""
        def are_registered() -> bool:
            metadata = self.call("Metadata", 9, topics=[])
            return bool(metadata) and sorted(b["node_id"] for b in metadata["brokers"]) == sorted(nodes)
        wait_for(are_registered, 600, f"Kafka's brokers to be {nodes}")

    def wait_in_sync(self) -> None:
        def is_in_sync() -> bool:
            metadata = self.call("Metadata", 9, topics=None)
            return bool(metadata) and all(len(p["isr_nodes"]) == len(p["replica_nodes"])
                                          for t in metadata["topics"] for p in t["partitions"])
        self.wait_brokers(*BROKERS)
        wait_for(is_in_sync, 600, "Kafka's replicas to be in sync")

    def delete_topics(self, *topics: str) -> None:
        admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})
        for topic in topics:
            admin.delete_topics([topic], operation_timeout=120, request_timeout=180)[topic].result()
        for node in BROKERS:
            wait_for(lambda n=node: not set(topics) & set(self.list_topics(n)), 120, "Kafka to delete the topics")

    def list_topics(self, node: int = 1) -> list[str]:
        return [t["name"] for t in call_at(self.address(node), "Metadata", 9, topics=None)["topics"] if not t["is_internal"]]

    def reset(self) -> None:
        """All brokers run, and there is no topic, whatever the previous test has left."""
        for node in set(BROKERS) - set(self.processes):
            self.start(node)
        self.wait_in_sync()
        self.delete_topics(*self.list_topics())

    def add_user(self, name: str) -> str:
        """Returns the path of the user's client properties."""
        salt, iterations = os.urandom(16), 4096
        user = {"name": name, "mechanism": 1, "iterations": iterations, "salt": salt,
                "salted_password": hashlib.pbkdf2_hmac("sha256", b"secret", salt, iterations)}
        metadata = self.call("Metadata", 9, topics=[])
        expect(metadata, "no broker of Kafka responds")
        response = call_at(self.address(metadata["controller_id"]), "AlterUserScramCredentials", 0, upsertions=[user])
        expect_eq(response["results"][0]["error_code"], 0, f"the error code for the user {name}")
        return properties(self, f"{name}.properties", security_protocol="SASL_SSL", sasl_mechanism="SCRAM-SHA-256",
                          sasl_jaas_config=f'{SCRAM} username="{name}" password="secret";',
                          ssl_truststore_type="PEM", ssl_truststore_location=self.authority.pem)
