#!/usr/bin/env python3
"""rdkafka_credentials.py - the commands that use librdkafka take the credentials of all others, and
trust the same brokers."""
import os
import socket
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib.certs import Authority, openssl
from lib.cluster import PATIENCE, WEIR, expect, expect_eq, main, test
from lib.secure import Secure, properties
from lib.tls import TlsCluster


def produce(directory, address, topic, settings, *args):
    path = Path(directory, "test-client.properties")
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    path.chmod(0o600)
    return subprocess.run([WEIR, "topics", "produce", topic, "-b", address, "--command-config", path, *args], input="x\n",
                          capture_output=True, text=True, timeout=120 * PATIENCE, env={**os.environ, "STORE_PASSWORD": "s3cret"})


def expect_success(done, what):
    expect(done.returncode == 0 and "rdkafka" not in done.stderr and "%" not in done.stderr, f"{what}: {done}")


def expect_error(done, code, text):
    expect(done.returncode == code and text in done.stderr and len(done.stderr.splitlines()) == 1, f"not {code}, {text}: {done}")


class IntermediateCluster(TlsCluster):
    """The brokers trust the root alone, and an intermediate CA has issued their certificates."""
    intermediate = None

    def issue(self, path):
        if not self.intermediate:
            self.intermediate = Authority(self.dir, "intermediate")
            Path(self.intermediate.pem).write_bytes(openssl(
                "x509", "-in", self.intermediate.pem, "-CA", self.ca.pem, "-CAkey", self.ca.key, "-set_serial", "999"))
        self.intermediate.issue(path)
        Path(path).write_text(Path(path).read_text() + Path(self.intermediate.pem).read_text())

    def add_listener(self, node):
        super().add_listener(node)
        self.issue(self.keys(node["id"]))


def inline(pem):
    return pem.decode().replace("\n", "\\n")


@test
def every_kind_of_store_works_and_untrusted_brokers_get_nothing():
    with IntermediateCluster(brokers=2) as c:
        c.create("on1", assignment=[[1]])
        c.create("on2", assignment=[[2]])
        address = "{}:{}".format(*c.at(1))
        direct, chained, store, leaf, crl = (c.ca.path(name) for name in ("direct.pem", "chained.pem", "c.p12", "leaf.pem", "crl.pem"))
        c.ca.issue(direct)
        c.issue(chained)
        c.ca.pkcs12(chained, store, "s3cret")
        Path(leaf).write_bytes(openssl("x509", "-in", c.keys(1)))
        c.intermediate.revoke(c.keys(2), crl)
        files = {"security.protocol": "SSL", "ssl.keystore.location": direct, "ssl.truststore.location": c.ca.pem}
        accepted = {
            "PEM files": files,
            "inline PEM": {"security.protocol": "SSL", "ssl.keystore.type": "PEM", "ssl.truststore.type": "PEM",
                           "ssl.keystore.key": inline(openssl("pkey", "-in", direct)),
                           "ssl.keystore.certificate.chain": inline(openssl("x509", "-in", direct)),
                           "ssl.truststore.certificates": inline(Path(c.ca.pem).read_bytes())},
            "PKCS12 with a chain and a placeholder": {
                **files, "ssl.keystore.location": store, "ssl.keystore.password": "${env:STORE_PASSWORD}", "config.providers": "env",
                "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider"},
            "a trusted intermediate CA": {**files, "ssl.truststore.location": c.intermediate.pem},
            "a cipher of TLS 1.2": {**files, "ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"},
        }
        for what, settings in accepted.items():
            expect_success(produce(c.dir, address, "on2", settings), what)
        # Only librdkafka connects to broker 2.
        revoked = {**files, "ssl.crl.location": crl}
        expect_success(produce(c.dir, address, "on1", revoked), "a broker that is not revoked")
        for settings in (revoked, {**files, "ssl.truststore.location": leaf}):
            expect(produce(c.dir, address, "on2", settings, "--timeout", "1").returncode, f"broker 2 was trusted with {settings}")
        expect_eq(c.weir("topics", "consume", "on2").stdout, "x\n" * len(accepted), "the records on broker 2")
        expect_error(produce(c.dir, address, "on1", {**files, "ssl.truststore.location": Authority(c.dir, "other").pem}),
                     3, "certificate")


@test
def passwords_work_and_a_wrong_one_fails_with_its_cause():
    with Secure(brokers=1) as c:
        c.weir("topics", "create", "orders")
        tls = {key: value for key, value in properties(os.environ["WEIR_COMMAND_CONFIG"]).items() if not key.startswith("sasl.")}
        user, password = c.client()["sasl.username"], c.client()["sasl.password"]
        jaas = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}"'
        login = {**tls, "sasl.username": user, "sasl.password": password}
        for what, settings in {"the default mechanism": login, "JAAS": {**tls, "sasl.jaas.config": jaas + ";"},
                               "SCRAM-SHA-512": {**login, "sasl.mechanism": "SCRAM-SHA-512"}}.items():
            expect_success(produce(c.dir, c.bootstrap, "orders", settings), what)
        expect_error(produce(c.dir, c.bootstrap, "orders", {**login, "sasl.password": "wrong"}), 3, "did not authenticate user")
        expect_error(produce(c.dir, c.bootstrap, "orders", {}), 3, "TLS")
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            expect_error(produce(c.dir, f"127.0.0.1:{closed.getsockname()[1]}", "orders", login), 3, "cannot reach a broker")


if __name__ == "__main__":
    main()
