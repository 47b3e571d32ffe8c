#!/usr/bin/env python3
"""Stores made by Java's keytool serve a broker and `weir`, and Kafka's kafka-configs rotates them."""
import os
import subprocess
from pathlib import Path

from apps.jvm import JAVA
from lib.cluster import PATIENCE, expect, expect_eq, main, require_tools, test
from lib.tls import TlsCluster

OUTSIDE = "listener.name.outside.ssl."
STORE_PASSWORD, KEY_PASSWORD = "store-secret", "key-secret"


def run(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, timeout=120 * PATIENCE, check=False)


def keytool(*args: str) -> None:
    done = run("keytool", "-noprompt", *args)
    expect_eq(done.returncode, 0, done.stdout + done.stderr)


@test
def kafka_configs_rotates_to_a_jks_store() -> None:
    require_tools("keytool")
    with TlsCluster(brokers=1) as c:
        pem, p12, jks, client = (os.path.join(c.dir, f"next.{end}") for end in ("pem", "p12", "jks", "properties"))
        serial = c.ca.issue(pem)
        c.ca.pkcs12(pem, p12, STORE_PASSWORD)
        keytool("-importkeystore", "-srckeystore", p12, "-srcstorepass", STORE_PASSWORD, "-srcalias", "1",
                "-destkeystore", jks, "-deststoretype", "JKS", "-deststorepass", STORE_PASSWORD,
                "-destkeypass", KEY_PASSWORD)
        keytool("-importcert", "-alias", "ca", "-file", c.ca.pem, "-keystore", jks, "-storepass", STORE_PASSWORD)
        stores = [f"keystore.location={jks}", f"keystore.password={STORE_PASSWORD}", f"truststore.location={jks}",
                  f"key.password={KEY_PASSWORD}"]
        Path(client).write_text("security.protocol=SSL\n" + "".join(f"ssl.{line}\n" for line in stores))
        configs = (*JAVA, "org.apache.kafka.tools.ConfigCommand", "--bootstrap-server", c.outside(),
                   "--command-config", client, "--entity-type", "brokers", "--entity-name", "1")

        done = run(*configs, "--alter", "--add-config", ",".join(OUTSIDE + line for line in stores[:-1]))
        expect(done.returncode != 0 and "set ssl.key.password" in done.stderr, done.stdout + done.stderr)
        done = run(*configs, "--alter", "--add-config", ",".join(OUTSIDE + line for line in stores))
        expect_eq((done.returncode, c.shake(1)[1]), (0, serial), done.stderr)
        c.restart(1)
        expect_eq(c.shake(1)[1], serial, "the certificate after a restart")
        shown = run(*configs, "--describe").stdout
        for line in (f"{OUTSIDE}keystore.location={jks} sensitive=false", f"{OUTSIDE}key.password=null sensitive=true"):
            expect(line in shown, f"no {line} in {shown}")
        c.weir("topics", "list", "-b", c.outside(), "--command-config", client)


main()
