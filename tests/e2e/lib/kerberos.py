"""kerberos.py - an MIT KDC on loopback, and clusters with a GSSAPI listener."""
import contextlib
import glob
import os
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

from lib import mirror
from lib.cluster import PATIENCE, Cluster, Skipped, expect_eq, require_tools, wait_for
from lib.ports import free_base_port

REALM = "WEIR.TEST"
MODULE = "com.sun.security.auth.module.Krb5LoginModule required"
HOSTS = {1: "localhost", 2: "127.0.0.1"}
# A principal with +requires_preauth gets these in its tickets, where Active Directory puts its groups.
INDICATORS = "".join(f"spake_preauth_indicator = {i}{'g' * 1000}\n" for i in range(64))


class Kdc:
    def __init__(self, folder: str) -> None:
        self.dir, self.port = Path(folder), free_base_port()
        self.conf, address = self.dir / "krb5.conf", f"127.0.0.1:{self.port}"
        self.conf.write_text(f"[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\ndns_lookup_realm = false\n"
                             'dns_uri_lookup = false\ndns_canonicalize_hostname = false\nrdns = false\nqualify_shortname = ""\n'
                             "udp_preference_limit = 1\nspake_preauth_groups = edwards25519\n"
                             f"[realms]\n{REALM} = {{\nkdc = {address}\n}}\n")
        (self.dir / "kdc.conf").write_text(f"[kdcdefaults]\nkdc_listen = {address}\nkdc_tcp_listen = {address}\n"
                                           f"[realms]\n{REALM} = {{\ndatabase_name = {folder}/db\nkey_stash_file = {folder}/stash\n"
                                           f"{INDICATORS}}}\n[logging]\ndefault = FILE:{folder}/log\n")
        self.env = {"KRB5_CONFIG": str(self.conf), "KRB5_KDC_PROFILE": f"{folder}/kdc.conf", "KRB5CCNAME": f"FILE:{folder}/tickets",
                    "KRB5_CLIENT_KTNAME": f"FILE:{folder}/none", "PATH": f"{os.environ['PATH']}:/usr/sbin"}

    def run(self, *command: str) -> None:
        done = subprocess.run(command, capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
        expect_eq(done.returncode, 0, f"{command}: {done.stderr}")

    def is_listening(self) -> bool:
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0

    def get_keytab(self, principal: str) -> str:
        return f"{self.dir}/{principal.replace('/', '-')}.keytab"

    def rotate_key(self, principal: str) -> None:
        self.run("kadmin.local", "ktadd", "-k", self.get_keytab(principal), principal)

    def add_principal(self, principal: str, *flags: str) -> None:
        self.run("kadmin.local", "addprinc", "-randkey", *flags, principal)
        self.rotate_key(principal)

    def kinit(self, principal: str) -> None:
        self.run("kinit", "-kt", self.get_keytab(principal), principal)

    def format_entry(self, principal: str) -> str:
        return f'{MODULE} useKeyTab=true storeKey=true keyTab="{self.get_keytab(principal)}" principal="{principal}@{REALM}";'

    def write_client_file(self, principal: str | None, service: str = "kafka") -> str:
        """As for Java, which needs no sasl.mechanism.  Without a principal it uses the ticket cache."""
        entry = self.format_entry(principal) if principal else f"{MODULE} useTicketCache=true;"
        path = Path(f"{self.get_keytab(principal or 'cache')}.{service}.properties")
        path.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name={service}\nsasl.jaas.config={entry}\n")
        return str(path)


@contextlib.contextmanager
def run_kdc() -> Iterator[Kdc]:
    """Has alice and the brokers' principals.  Processes that start meanwhile know only this KDC."""
    with tempfile.TemporaryDirectory(prefix="weir-kdc-") as folder:
        kdc = Kdc(folder)
        with mock.patch.dict(os.environ, kdc.env):
            require_tools("krb5kdc", "kadmin.local", "kinit", "kcat")
            if not glob.glob("/usr/lib/*/sasl2/libgssapiv2.so*"):
                raise Skipped("libsasl2-modules-gssapi-mit is not installed")
            kdc.run("kdb5_util", "create", "-s", "-P", "test-only")
            for principal in ("alice", *(f"kafka/{host}" for host in HOSTS.values())):
                kdc.add_principal(principal)
            with subprocess.Popen(["krb5kdc", "-n"], stderr=subprocess.DEVNULL) as kdc.process:
                try:
                    wait_for(kdc.is_listening, 30, "the KDC to listen")
                    yield kdc
                finally:
                    kdc.process.kill()


def add_sasl_listener(c: Cluster, broker: int, options: dict[str, Any]) -> str:
    """Restarts a broker with a second listener, SASL_PLAINTEXT, and returns its address."""
    plain, port = f"PLAINTEXT://{c.brokers[broker]['address']}", free_base_port()
    options = {"listeners": f"{plain},SASL_PLAINTEXT://127.0.0.1:{port}",
               "advertised.listeners": f"{plain},SASL_PLAINTEXT://{HOSTS[broker]}:{port}", **options}
    with Path(c.brokers[broker]["dir"], "broker.properties").open("a") as f:
        f.writelines(f"{name}={value}\n" for name, value in options.items())
    c.restart(broker)
    return f"{HOSTS[broker]}:{port}"


@contextlib.contextmanager
def run_cluster(kdc: Kdc, brokers: int = 1, options: dict[str, Any] | None = None) -> Iterator[Cluster]:
    """Clients and other brokers use GSSAPI at `secure`.  The test administers it over PLAINTEXT."""
    with Cluster(brokers, {**mirror.CONF, "super.users": "User:ANONYMOUS",
                           "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}) as c:
        for broker in range(brokers, 0, -1):
            c.secure = add_sasl_listener(c, broker, {
                "sasl.enabled.mechanisms": "GSSAPI", "sasl.kerberos.service.name": "kafka",
                "inter.broker.listener.name": "SASL_PLAINTEXT",
                "listener.name.sasl_plaintext.gssapi.sasl.jaas.config": kdc.format_entry(f"kafka/{HOSTS[broker]}"), **(options or {})})
        yield c


def run_kcat(address: str, *args: str, data: str = "") -> subprocess.CompletedProcess[str]:
    """As the principal of the last kinit.  With -E it goes on to the next address of localhost."""
    return subprocess.run(["kcat", "-b", address, "-m", "30", "-E", "-X", "security.protocol=SASL_PLAINTEXT",
                           "-X", "sasl.kerberos.min.time.before.relogin=0", *args],
                          input=data, capture_output=True, text=True, timeout=90 * PATIENCE, check=False)
