#!/usr/bin/env python3
"""kafka_controller_tools.py - Kafka's tools with --bootstrap-controller, for features, and for log levels."""
import contextlib
import json
import os
import re
import subprocess
from collections.abc import Callable, Iterator

from apps.fetch import APPS, java, need
from lib.clients import producer, send_ok
from lib.cluster import Cluster, Failed, expect, expect_eq, main, test
from lib.tls import SealedCluster

need("javac")
JAVA = java("kafka-tools-4.4.0", "org.apache.kafka:kafka-tools:4.4.0")
ACLS, CLUSTER, CONFIGS, FEATURES, QUORUM, REASSIGN = (f"org.apache.kafka.tools.{name}" for name in (
    "AclCommand", "ClusterTool", "ConfigCommand", "FeatureCommand", "MetadataQuorumCommand",
    "reassign.ReassignPartitionsCommand"))


@contextlib.contextmanager
def start_tools() -> Iterator[Callable[..., str]]:
    """Yields a function that runs a tool, checks its exit code and that it prints `prints`, and returns its output."""
    jvm = subprocess.Popen([*JAVA, os.path.join(APPS, "Tools.java")], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def run(*words: str, prints: str = "", fails: bool = False) -> str:
        assert jvm.stdin and jvm.stdout
        print(*words, sep="\t", file=jvm.stdin, flush=True)
        text = ""
        for line in jvm.stdout:
            if line.startswith("@exit "):
                expect((line != "@exit 0\n") == fails and re.search(prints, text), f"{words}: {line}{text[:2500]}")
                return text
            text += line
        raise Failed(f"{words}: the JVM ended: {text[:2500]}")
    with jvm:
        try:
            yield run
        finally:
            jvm.kill()


@test
def acls_are_managed_at_a_controller_with_a_certificate() -> None:
    c = SealedCluster(brokers=1)
    c.conf = {**c.conf, "authorizer.class.name": "weir", "super.users": "User:CN=broker,O=Acme"}
    with c, start_tools() as run:
        def options(name: str, pem: str) -> list[str]:
            with open(os.path.join(c.dir, f"{name}.properties"), "w") as f:
                f.write(f"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location={pem}\n"
                        f"ssl.truststore.type=PEM\nssl.truststore.location={c.ca.pem}\n")
            return ["--bootstrap-controller", c.nodes[101]["address"], "--command-config", f.name]
        c.ca.issue(c.ca.path("alice.pem"), "/CN=alice")
        root, alice = options("root", c.pem), options("alice", c.ca.path("alice.pem"))
        acl = ["--allow-principal", "User:bob", "--operation", "Read", "--topic", "orders"]
        run(ACLS, *alice, "--add", *acl, fails=True, prints="ClusterAuthorizationException")
        run(ACLS, *root, "--add", *acl)
        run(ACLS, *root, "--list", prints="(?s)name=orders.*principal=User:bob")
        run(ACLS, *root, "--remove", "--force", *acl)
        expect("User:bob" not in run(ACLS, *root, "--list"), "the ACL is still there")


@test
def reassignments_features_loggers_and_controllers() -> None:
    with Cluster(2, controllers=3) as c, start_tools() as run:
        broker = ["--bootstrap-server", c.bootstrap]
        controller = ["--bootstrap-controller", c.nodes[101]["address"]]
        c.create("t", [[1]])
        client = producer(c)
        for _ in range(20):
            send_ok(client, "t", os.urandom(500000))
        with open(os.path.join(c.dir, "plan.json"), "w") as f:
            json.dump({"version": 1, "partitions": [{"topic": "t", "partition": 0, "replicas": [2]}]}, f)
        plan = ["--reassignment-json-file", f.name]
        run(REASSIGN, *broker, "--execute", *plan, "--throttle", "1000")
        run(REASSIGN, *controller, "--list", prints="t-0: replicas: 2,1. adding: 2. removing: 1")
        run(REASSIGN, *controller, "--cancel", *plan, prints="Successfully cancelled partition reassignment for: t-0")
        expect_eq(c.partition("t")["replicas"], [1], "replicas after the cancellation")
        expect("throttled" not in run(CONFIGS, *broker, "--describe", "--topic", "t"), "the topic is still throttled")
        defaults = [*controller, "--entity-type", "brokers", "--entity-default"]
        run(CONFIGS, *defaults, "--alter", "--add-config", "log.cleaner.threads=2")
        run(CONFIGS, *defaults, "--describe", prints="log.cleaner.threads=2")

        run(FEATURES, *broker, "downgrade", "--release-version", "4.1")
        run(FEATURES, *broker, "upgrade", "--release-version", "4.3", fails=True, prints="--feature NAME=LEVEL")
        run(FEATURES, *controller, "upgrade", "--feature", "metadata.version=33", "--feature", "share.version=2")
        text = run(FEATURES, *broker, "describe", prints="metadata.version.*FinalizedVersionLevel: 4.4-IV2")
        expect("share.version" in text and "streams.version" not in text, text)
        run(FEATURES, *broker, "upgrade", "--feature", "streams.version=1", fails=True, prints="does not support this feature")

        loggers = [*broker, "--entity-type", "broker-loggers", "--entity-name"]
        run(CONFIGS, *loggers, "2", "--alter", "--add-config", "net=DEBUG,kafka.authorizer.logger=ERROR")
        run(CONFIGS, *loggers, "2", "--describe", prints=r"(?s)(?=.* net=DEBUG)(?=.* rights=ERROR)(?=.* root=INFO)")
        run(CONFIGS, *loggers, "1", "--describe", prints=" net=INFO")
        run(CONFIGS, *loggers, "2", "--alter", "--delete-config", "net")
        run(CONFIGS, *loggers, "2", "--describe", prints=" net=INFO")

        rows = [line.split() for line in run(QUORUM, *controller, "describe", "--replication").splitlines()]
        node, directory = next(row[:2] for row in rows if row[-1:] == ["Follower"])
        run(QUORUM, *controller, "remove-controller", "--controller-id", node, "--controller-directory-id", directory,
            "--unregister", prints="nregistered")
        run(CLUSTER, "unregister-controller", *broker, "--id", "7", fails=True, prints="not registered")


if __name__ == "__main__":
    main()
