#!/usr/bin/env python3
"""kafka_mirror_secure.py - a mirror of Apache Kafka with SASL_SSL, ACLs, short sessions and a fetch quota."""
import contextlib
import os
import struct
import tempfile
import time
import types

from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from apps.jvm import Program, properties, run
from apps.kafka_server import OPTIONS, SMALL_JVM
from apps.story import PATIENCE, Cluster, expect, expect_eq, free_base_port, main, test, wait_for
from lib import mirror
from lib.certs import Authority
from lib.msg import call_at

SESSION_S = 3
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
TOPIC, LITERAL, ALLOW, READ, DESCRIBE_CONFIGS = 2, 3, 3, 3, 10


class SmallProgram(Program):
    java = [*Program.java, *SMALL_JVM]


def is_ready(kafka):
    with contextlib.suppress(KafkaException):
        return AdminClient({"bootstrap.servers": kafka.bootstrap, "log_level": 0}).list_topics(timeout=3).brokers
    return False


@contextlib.contextmanager
def start_kafka():
    """The test administers it over PLAINTEXT; the mirror uses `secure` with the properties in `config`."""
    with tempfile.TemporaryDirectory(prefix="weir-kafka-") as home:
        port, ca = free_base_port(), Authority(home)
        kafka = types.SimpleNamespace(dir=home, bootstrap=f"127.0.0.1:{port}", secure=f"127.0.0.1:{port + 2}")
        ca.issue(ca.path("broker.pem"))
        path = properties(kafka, "kafka.properties", **{
            **OPTIONS, "log.dirs": f"{home}/data", "controller.quorum.voters": f"1@127.0.0.1:{port + 1}",
            "listeners": f"PLAINTEXT://{kafka.bootstrap},CONTROLLER://127.0.0.1:{port + 1},OUTSIDE://{kafka.secure}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTSIDE:SASL_SSL",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": ca.path("broker.pem"),
            "sasl.enabled.mechanisms": "SCRAM-SHA-512", "listener.name.outside.scram-sha-512.sasl.jaas.config": f"{SCRAM};",
            "connections.max.reauth.ms": int(SESSION_S * 1000 * PATIENCE), "log.cleaner.backoff.ms": 200,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"})
        kafka.config = properties(kafka, "reader.properties", security_protocol="SASL_SSL", sasl_mechanism="SCRAM-SHA-512",
                                  sasl_jaas_config=f'{SCRAM} username="reader" password="secret";', ssl_truststore_location=ca.pem)
        run("kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", path,
            "--add-scram", "SCRAM-SHA-512=[name=reader,password=secret]")
        with SmallProgram(kafka, "kafka", "kafka.Kafka", path) as kafka.program:
            wait_for(lambda: kafka.program.is_up() and is_ready(kafka), 600, "Kafka to start")
            yield kafka


def count_records(c, topic):
    return sum(struct.unpack_from(">i", batch, 57)[0] for batch in mirror.read_batches(c, topic))


@test
def the_mirror_renews_its_sessions_and_obeys_the_quota():
    with start_kafka() as kafka, Cluster(1, mirror.CONF) as copy:
        admin = AdminClient({"bootstrap.servers": kafka.bootstrap, "log_level": 0})
        config = {"cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0.01"}
        admin.create_topics([NewTopic("t", 1, 1, config=config)], request_timeout=60)["t"].result()
        call_at(kafka.bootstrap, "CreateAcls", 2, creations=[
            {"resource_type": TOPIC, "resource_name": "t", "resource_pattern_type": LITERAL, "principal": "User:reader",
             "host": "*", "operation": operation, "permission_type": ALLOW} for operation in (READ, DESCRIBE_CONFIGS)])
        call_at(kafka.bootstrap, "AlterClientQuotas", 1, entries=[
            {"entity": [{"entity_type": "user", "entity_name": "reader"}], "ops": [{"key": "consumer_byte_rate", "value": 100000.0}]}])
        wait_for(lambda: copy.weir("mirror", "create", "m", "--from", kafka.secure, "--source-config", kafka.config, "--topics", "t",
                                   check=False).returncode == 0, 60, "Kafka to apply the ACLs")
        producer, n_sent = Producer({"bootstrap.servers": kafka.bootstrap, "log_level": 0, "compression.type": "lz4"}), 0
        until = time.monotonic() + 4 * SESSION_S * PATIENCE
        while time.monotonic() < until or n_sent < 2000:
            for i in range(50):
                producer.produce("t", os.urandom(1000), str((n_sent + i) % 300))
            n_sent += 50
            expect_eq(producer.flush(60 * PATIENCE), 0, "unsent records")
            time.sleep(0.25)
        mirror.wait_caught_up(copy, kafka, "t", seconds=180)
        wait_for(lambda: count_records(kafka, "t") < n_sent, 60, "Kafka to compact")
        copy.weir("mirror", "verify", "m", "--source-config", kafka.config, timeout=180)
        expect("cannot use a broker of the source" not in copy.log_text(1), "a connection failed")
        expect("Exception when handling request" not in kafka.program.text(), "Kafka could not handle a request")


if __name__ == "__main__":
    main()
