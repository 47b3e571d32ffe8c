"""kafka_server.py - one node of Apache Kafka, broker and controller, in a small JVM."""
import subprocess
import tempfile
from typing import Any, Self

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

from .jvm import JAVA, Program, properties
from .story import PATIENCE, free_base_port, wait_for

SMALL_JVM = ["-Xmx256m", "-XX:+UseSerialGC"]
OPTIONS = {
    "node.id": 1, "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER",
    "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1, "transaction.state.log.num.partitions": 1,
    "log.cleaner.dedupe.buffer.size": 4000000, "log.index.size.max.bytes": 120000,
    # A loaded machine must not end the node.
    "initial.broker.registration.timeout.ms": 600000, "broker.session.timeout.ms": 120000,
}


class SmallProgram(Program):
    java = [*JAVA, *SMALL_JVM]


class KafkaServer:
    def __init__(self, options: dict[str, Any] | None = None) -> None:
        self.options = {**OPTIONS, **(options or {})}
        self.home = tempfile.TemporaryDirectory(prefix="weir-kafka-")
        self.dir = self.home.name
        port = free_base_port()
        self.bootstrap, self.controller = f"127.0.0.1:{port}", f"127.0.0.1:{port + 1}"

    def __enter__(self) -> Self:
        path = properties(self, "kafka.properties", **self.options, log_dirs=f"{self.dir}/data",
                          listeners=f"PLAINTEXT://{self.bootstrap},CONTROLLER://{self.controller}",
                          controller_quorum_voters=f"1@{self.controller}")
        subprocess.run([*SmallProgram.java, "kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", path],
                       check=True, capture_output=True, timeout=300 * PATIENCE)
        self.program = SmallProgram(self, "kafka", "kafka.Kafka", path)
        try:
            wait_for(self.is_ready, 600, "Kafka to start")
        except BaseException:
            print(self.program.text()[-3000:])
            self.__exit__()
            raise
        return self

    def is_ready(self) -> bool:
        self.program.is_up()
        try:
            return bool(AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0}).list_topics(timeout=3).brokers)
        except KafkaException:
            return False

    def __exit__(self, *_: object) -> None:
        self.program.__exit__()
        self.home.cleanup()
