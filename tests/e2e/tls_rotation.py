#!/usr/bin/env python3
"""Key stores, trust stores and revocation lists that change while a cluster runs, and their ciphers."""
import os
import socket
import ssl
import stat
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, ConfigResource
from lib.certs import Authority, openssl
from lib.cluster import PATIENCE, WEIR, Cluster, Failed, expect, expect_eq, main, test, wait_for
from lib.tls import SealedCluster, TlsCluster, shake

OUTSIDE = "listener.name.outside.ssl."
PASSWORD = "store-password-4711"
API_VERSIONS = bytes.fromhex("0000000a 0012 0000 00000001 ffff")


def expect_refusal(c: Cluster, words: str, resource: str, *configs: str) -> None:
    done = c.weir("configs", "set", resource, *configs, check=False)
    expect(done.returncode == 1 and words in done.stderr, f"{configs}: {done.returncode} {done.stderr}")


def check_certificates(c: Cluster) -> str:
    items = c.json("cluster", "check", check=False)["items"]
    return next((f"{f['result']} {f['detail']}" for f in items if f["check"] == "certificates"), "")


def wait_for_finding(c: Cluster, *words: str) -> None:
    wait_for(lambda: all(w in check_certificates(c) for w in words), 30, f"the check to say {words}")


def run_kafka_configs(c: Cluster, *args: str) -> str:
    tool = Path(c.dir, "kafka-configs.sh")
    if not tool.exists():
        tool.symlink_to(WEIR)
    done = subprocess.run([tool, "--bootstrap-server", c.bootstrap, "--broker", "1", *args],
                          capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    expect_eq(done.returncode, 0, done.stderr)
    return done.stdout


def expect_hidden(c: Cluster, secret: str) -> None:
    """No output, log, metadata file or log directory has it."""
    shown = [c.weir("configs", "list").stdout, c.weir("events").stdout, run_kafka_configs(c, "--describe")]
    expect(not any(secret in text for text in shown), "a command shows the secret")
    for node in c.nodes.values():
        for folder, _, names in os.walk(node["dir"]):
            for path in (Path(folder, name) for name in names):
                try:
                    expect(secret.encode() not in path.read_bytes(), f"{path} has the secret")
                except FileNotFoundError:
                    continue    # a checkpoint's temporary file


@test
def altering_a_listeners_configs_rotates_its_certificate() -> None:
    with TlsCluster(brokers=2) as c:
        first, other = c.shake(1)[1], c.shake(2)[1]
        pem, p12 = Path(c.dir, "next.pem"), Path(c.dir, "next.p12")
        serial = c.ca.issue(str(pem))
        c.ca.pkcs12(str(pem), str(p12), PASSWORD)
        location, password = f"{OUTSIDE}keystore.location={p12}", f"{OUTSIDE}keystore.password={PASSWORD}"
        expect_refusal(c, "No such file", "brokers/1", f"{location}.typo")
        expect_refusal(c, "ssl.keystore.password is not set", "brokers/1", location)
        expect_refusal(c, "must be PEM, PKCS12 or JKS", "brokers/1", f"{OUTSIDE}keystore.type=P12")
        expect_refusal(c, "placeholder", "brokers/1", OUTSIDE + "keystore.password=${env:PASSWORD}")
        expect_refusal(c, "no listener outsde", "brokers/1", location.replace("outside", "outsde"))
        expect_refusal(c, "only for one listener", "brokers/1", f"ssl.keystore.location={p12}")
        expect_refusal(c, "only for one broker", "brokers/", location)
        c.weir("configs", "set", "brokers/1", location, password, "--dry-run")
        expect_eq(c.shake(1)[1], first, "the certificate after refusals and a dry run")

        done = c.weir("configs", "set", "brokers/1", location.replace("outside", "OUTSIDE"), password,
                      "-b", c.brokers[2]["address"])
        expect(PASSWORD not in done.stdout + done.stderr, "the command repeats the password")
        expect_eq((c.shake(1)[1], c.shake(2)[1]), (serial, other), "the certificates after the change")
        expect_hidden(c, PASSWORD)

        serial = c.ca.issue(str(pem))
        c.ca.pkcs12(str(pem), str(p12), PASSWORD)
        run_kafka_configs(c, "--alter", "--add-config", location)
        expect_eq(c.shake(1)[1], serial, "the certificate after naming the same path again")
        c.kill(1)
        c.restart(1)
        expect_eq(c.shake(1)[1], serial, "the certificate after a restart")

        serial = c.ca.issue(str(pem))
        text = pem.read_text()
        inline = f"{OUTSIDE}keystore.key={text}"
        expect_refusal(c, "both a location and inline PEM", "brokers/1", inline)
        pem.write_text(inline.replace("\n", " \\\n"))
        run_kafka_configs(c, "--alter", "--add-config-file", str(pem), "--delete-config", f"{OUTSIDE}keystore.location")
        expect_eq(c.shake(1)[1], serial, "the inline certificate")
        expect_hidden(c, text.splitlines()[2])

        # With the log directory's file the key of the secrets is lost, too.
        saved = next(Path(c.brokers[1]["dir"]).glob("*/.weir_tls_overrides"))
        expect_eq(stat.S_IMODE(saved.stat().st_mode), 0o600, "the mode of the saved overrides")
        c.kill(1)
        saved.unlink()
        c.restart(1)
        wait_for_finding(c, "warning", "broker 1", "set it again")
        expect_eq(c.shake(1)[1], first, "the file's certificate")

        # The older AlterConfigs replaces all configs of the broker.
        admin = AdminClient({"bootstrap.servers": c.bootstrap})

        def replace(configs: dict[str, str]) -> str:
            try:
                for future in admin.alter_configs([ConfigResource("broker", "1", configs)]).values():
                    future.result(30 * PATIENCE)
            except KafkaException as e:
                return str(e)
            return ""
        expect("INVALID_REQUEST" in replace({f"{OUTSIDE}keystore.key": "nonsense"}), "nonsense is accepted")
        expect_eq((replace({f"{OUTSIDE}keystore.key": text}), c.shake(1)[1]), ("", serial), "after AlterConfigs")
        wait_for_finding(c, "ok")
        expect_eq((replace({"log.level": "info"}), c.shake(1)[1]), ("", first), "without overrides")


@test
def a_broker_reaches_its_controller_with_the_stores_that_were_set() -> None:
    c = SealedCluster(brokers=1, controllers=3)
    first = os.path.join(c.dir, "first.pem")
    c.ca.issue(first)
    c.conf = {**c.conf, "ssl.keystore.location": first}
    with c:
        pem = os.path.join(c.dir, "next.pem")
        configs = [f"listener.name.{name}.ssl.keystore.location={pem}" for name in ("plaintext", "controller")]
        c.ca.issue(pem, extensions="server_only")
        for config in configs:
            expect_refusal(c, "not for a TLS client", "brokers/1", config)
        stranger = Authority(c.dir, "stranger", days=5)
        expect_refusal(c, "not signed by a", "brokers/1",
                       f"listener.name.controller.ssl.truststore.location={stranger.pem}")
        serial = c.ca.issue(pem)
        c.weir("configs", "set", "brokers/1", *configs)
        os.remove(first)
        c.restart(1)
        c.weir("topics", "create", "t")
        host, port = c.brokers[1]["address"].split(":")
        expect_eq(shake((host, int(port)), c.ca.pem, c.pem)[1], serial, "the certificate after a restart")

        wait_for_finding(c, "ok")
        with open(c.ca.pem, "a") as f:
            f.write(Path(stranger.pem).read_text())
        wait_for_finding(c, "warning", "CA certificate CN=stranger",
                         *(f"{n['role']} {n['id']}:" for n in c.nodes.values()))
        expect("CN=stranger" in c.weir("cluster", "health").stdout, "health does not name the CA")


def connect(c: TlsCluster, name: str) -> ssl.SSLSocket:
    context = ssl.create_default_context(cafile=c.ca.pem)
    context.load_cert_chain(c.client(name)["ssl.key.location"])
    return context.wrap_socket(socket.create_connection(c.at(1), timeout=10 * PATIENCE), server_hostname="localhost")


def send_request(connection: ssl.SSLSocket) -> bool:
    try:
        connection.sendall(API_VERSIONS)
        with connection.makefile("rb") as f:
            return len(f.read(int.from_bytes(f.read(4), "big"))) > 0
    except TimeoutError as e:
        raise Failed("neither a response nor a closed connection") from e
    except OSError:
        return False


def is_served(connection: ssl.SSLSocket) -> bool:
    """Python 3.13 with OpenSSL 3.5 leaves a socket's error in the thread's error queue, and reports it again for
    the next connection whose read has to wait.  So each request gets a thread of its own."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(send_request, connection).result()


def is_admitted(c: TlsCluster, name: str) -> bool:
    with connect(c, name) as connection:
        return is_served(connection)


@test
def a_revoked_client_loses_its_connections_and_gets_no_new_one() -> None:
    with TlsCluster(brokers=1, conf={"num.network.threads": 2}) as c, connect(c, "alice") as alice, connect(c, "bob") as bob:
        expect(is_served(alice) and is_served(bob), "not served before the revocation")
        crl, der = os.path.join(c.dir, "crl.pem"), os.path.join(c.dir, "crl.der")
        c.ca.revoke(c.client("bob")["ssl.key.location"], crl)
        openssl("crl", "-in", crl, "-outform", "DER", "-out", der)
        expect_refusal(c, "has no revocation list", "brokers/1", f"{OUTSIDE}crl.location={c.ca.pem}")
        c.weir("configs", "set", "brokers/1", f"{OUTSIDE}crl.location={der}")
        expect(not is_admitted(c, "bob") and is_admitted(c, "carol"), "the list is not enforced")
        wait_for(lambda: not is_served(bob), 20, "bob's connection to be closed")
        expect(is_served(alice), "alice's connection was closed")
        wait_for(lambda: "CN=bob,O=Acme has been revoked" in c.log_text(1), 20, "the log to say why")

        # A list in the trust store counts, too, even while the key store is being refused.
        Path(c.keys(1)).write_text("damaged")
        wait_for_finding(c, "warning", "new stores for its listener OUTSIDE are refused")
        c.ca.revoke(c.client("alice")["ssl.key.location"], crl)
        with open(c.ca.pem, "a") as f:
            f.write(Path(crl).read_text())
        wait_for(lambda: not is_served(alice), 20, "alice's connection to be closed")
        expect_eq([is_admitted(c, name) for name in ("alice", "bob", "carol")], [False, False, True], "admitted")

        # A certificate that is not valid yet is taken when it is, without another change.
        serial = c.ca.issue(c.keys(1), starts_in_s=5)
        carol = c.client("carol")["ssl.key.location"]
        wait_for(lambda: shake(c.at(1), c.ca.pem, carol)[1] == serial, 30, "the next certificate")
        wait_for_finding(c, "ok")


def run_broker(c: Cluster, *flags: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([f"{WEIR}-broker", Path(c.brokers[1]["dir"], "broker.properties"), *flags],
                          capture_output=True, text=True, timeout=60 * PATIENCE, check=False)


@test
def a_restart_never_falls_back_to_stores_that_admit_more() -> None:
    with TlsCluster(brokers=1) as c:
        crl, trust, p12 = (Path(c.dir, name) for name in ("crl.pem", "trust.pem", "next.p12"))
        c.ca.revoke(c.client("bob")["ssl.key.location"], str(crl))
        c.ca.pkcs12(c.keys(1), str(p12), PASSWORD)
        trust.write_text(Path(c.ca.pem).read_text())
        c.weir("configs", "set", "brokers/1", f"{OUTSIDE}crl.location={crl}", f"{OUTSIDE}truststore.location={trust}",
               f"{OUTSIDE}keystore.location={p12}", f"{OUTSIDE}keystore.password={PASSWORD}")
        c.kill(1)
        saved = next(Path(c.brokers[1]["dir"]).glob("*/.weir_tls_overrides"))
        for path, words in ((crl, "not a revocation list in PEM or DER"), (trust, str(trust)), (saved, "are corrupt")):
            good = path.read_bytes()
            path.write_text("garbage\n")
            done = run_broker(c)
            expect(done.returncode == 1 and words in done.stderr and "delete .weir_tls_overrides" in done.stderr, done.stderr)
            path.write_bytes(good)
        for damaged in good.replace(b"crl.location", b"crl.locatiom"), good[:good.index(b"\nlistener") + 1]:
            saved.write_bytes(damaged)
            done = run_broker(c)
            expect(done.returncode == 1 and "are corrupt" in done.stderr, done.stderr)
        saved.write_bytes(good)

        # The file's key store stands in for one that is damaged, or whose password is lost; the list stays in force.
        p12.write_text("garbage\n")
        c.restart(1)
        expect(not is_admitted(c, "bob") and is_admitted(c, "alice"), "the list is not enforced with the file's key store")
        c.kill(1)
        saved.unlink()
        c.restart(1)
        wait_for_finding(c, "warning", "set it again")
        expect(not is_admitted(c, "bob") and is_admitted(c, "alice"), "the list is not enforced without the saved file")


@test
def a_node_starts_with_a_flawed_certificate_and_warns() -> None:
    with TlsCluster(brokers=1) as c:
        c.ca.issue(c.keys(1), starts_in_s=86400)
        done = run_broker(c, "--check-config")
        expect(done.returncode == 0 and f"{c.keys(1)} is not valid yet" in done.stderr, done.stderr)
        c.restart(1)
        wait_for_finding(c, "warning", "broker 1", "is not valid yet")
        expect_eq(c.log_text(1).count("peers may reject"), 1, "warnings in the log")
        c.ca.issue(c.keys(1))
        wait_for(lambda: check_certificates(c).startswith("ok "), 30, "the warning to end")


@test
def files_with_legacy_ciphers_are_read_whatever_the_other_store_is() -> None:
    """Each check is a new process, in which OpenSSL has loaded no provider yet."""
    with tempfile.TemporaryDirectory() as d:
        ca = Authority(d)
        ca.issue(f"{d}/node.pem")
        old_key = openssl("pkcs8", "-topk8", "-v1", "PBE-MD5-DES", "-provider", "legacy", "-provider", "default",
                          "-in", f"{d}/node.pem", "-passout", f"pass:{PASSWORD}")
        Path(d, "old.pem").write_bytes(old_key + openssl("x509", "-in", f"{d}/node.pem"))
        for name, source in (("old.p12", ("-in", f"{d}/node.pem")), ("ca.p12", ("-nokeys", "-in", ca.pem))):
            openssl("pkcs12", "-export", "-legacy", *source, "-out", f"{d}/{name}", "-passout", f"pass:{PASSWORD}")
        for keystore, truststore in (("old.pem", "ca.pem"), ("old.p12", "ca.pem"), ("node.pem", "ca.p12")):
            Path(d, "conf").write_text(
                f"node.id=1\ncontroller.quorum.bootstrap.servers=127.0.0.1:1\nlog.dirs={d}/data\n"
                f"listeners=SSL://127.0.0.1:2\nssl.keystore.location={d}/{keystore}\nssl.keystore.password={PASSWORD}\n"
                f"ssl.truststore.location={d}/{truststore}\nssl.truststore.password={PASSWORD}\n")
            done = subprocess.run([f"{WEIR}-broker", f"{d}/conf", "--check-config"], capture_output=True, text=True,
                                  timeout=60 * PATIENCE, check=False)
            expect_eq(done.returncode, 0, f"{keystore} and {truststore}: {done.stderr}")


if __name__ == "__main__":
    main()
