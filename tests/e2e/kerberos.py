#!/usr/bin/env python3
"""SASL GSSAPI against a real MIT KDC: clients, brokers, weir and mirrors."""
import json
import os
import signal
import struct
import subprocess
from pathlib import Path
from typing import Any

from lib import mirror
from lib.cluster import BUILD, Cluster, Skipped, expect, expect_eq, main, test, wait_for
from lib.kerberos import MODULE, REALM, run_cluster, run_kcat, run_kdc
from lib.msg import Line
from lib.records import number_lines, produce

RULES = "sasl.kerberos.principal.to.local.rules"
ILLEGAL_STATE, REFUSED = 34, 58


class Login:
    """One exchange, with the ticket cache."""

    def __init__(self, host: str = "localhost", is_mutual: bool = False) -> None:
        try:
            import gssapi
        except ImportError:
            raise Skipped("the Python module gssapi is not installed") from None
        flags = [gssapi.RequirementFlag.mutual_authentication if is_mutual else gssapi.RequirementFlag.integrity]
        self.context = gssapi.SecurityContext(name=gssapi.Name(f"kafka@{host}", gssapi.NameType.hostbased_service), flags=flags)
        self.ticket, self.choice = self.context.step(), b"\1\0\0\0ANONYMOUS"

    def run_on(self, line: Line) -> dict[str, Any]:
        """Returns the last response.  A broker takes one handshake a second on a connection."""
        wait_for(lambda: line.ask("SaslHandshake", 1, mechanism="GSSAPI")["error_code"] != ILLEGAL_STATE, 30, "a handshake")
        response = line.ask("SaslAuthenticate", 2, auth_bytes=self.ticket)
        if response["error_code"]:
            return response
        if not self.context.complete:
            self.context.step(response["auth_bytes"])
            response = line.ask("SaslAuthenticate", 2, auth_bytes=b"")
        expect_eq(self.context.unwrap(response["auth_bytes"]).message, b"\1\0\0\0", "the offer")
        return line.ask("SaslAuthenticate", 2, auth_bytes=self.context.wrap(self.choice, False).message)

    def expect_success(self, c: Cluster) -> None:
        with Line(c.secure) as line:
            expect_eq(self.run_on(line)["error_code"], 0, "the login")

    def expect_refusal(self, c: Cluster, cause: str) -> None:
        with Line(c.secure) as line:
            expect_eq(self.run_on(line)["error_code"], REFUSED, cause)
        wait_for(lambda: cause in c.log_text(1), 30, f"the log to say: {cause}")


def expect_failure(c: Cluster, args: tuple[str, ...], code: int, words: str) -> None:
    done = c.weir(*args, check=False)
    expect(done.returncode == code and words in done.stderr, f"{code} and {words!r} were expected: {done}")


@test
def clients_and_brokers_log_in_and_acls_apply_to_mapped_names() -> None:
    rules = r"RULE:[1:$1@$0](Svc-.*@WEIR\\.TEST)s/Svc-(.*)@.*/$1/L,RULE:[2:$2@$0](elsewhere@.*)s/@.*//,DEFAULT"
    with run_kdc() as kdc, run_cluster(kdc, 2, {RULES: rules}) as c:
        c.create("t", assignment=[[1, 2]], **{"min.insync.replicas": "2"})
        c.weir("acls", "allow", "pay", "read,write", "topics/t")
        # The last two resemble a broker.
        for principal in ("pay2", "kafka", "kafka/elsewhere"):
            kdc.add_principal(principal)
            kdc.kinit(principal)
            done = run_kcat(c.secure, "-L", "-t", "t")
            expect("Topic authorization failed" in done.stdout, f"{principal}: {done}")
        kdc.add_principal("Svc-Pay")
        kdc.kinit("Svc-Pay")
        expect_eq(run_kcat(c.secure, "-P", "-t", "t", "-X", "acks=all", data="from kcat\n").returncode, 0, "kcat's exit code")
        # The ticket cache of another user must not replace the keytab.
        kdc.kinit("alice")
        produce(c, "t", "-b", c.secure, "--command-config", kdc.write_client_file("Svc-Pay"), data=b"from weir\n")
        kdc.kinit("Svc-Pay")
        cached = ("-b", c.secure, "--command-config", kdc.write_client_file(None))
        expect_eq(c.weir("topics", "consume", "t", "--from", "earliest", "-n", "2", *cached).stdout, "from kcat\nfrom weir\n", "records")
        kdc.run("kdestroy")
        rdkafka_file = kdc.dir / "librdkafka.properties"
        rdkafka_file.write_text("security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name=kafka\n"
                                f"sasl.kerberos.principal=Svc-Pay\nsasl.kerberos.keytab={kdc.get_keytab('Svc-Pay')}\n")
        produce(c, "t", *cached[:3], rdkafka_file, data=b"x\n")
        expect_failure(c, ("topics", "list", *cached), 3, "run kinit")
        expect_failure(c, ("topics", "list", *cached[:3], kdc.write_client_file("alice", "kafak")), 3, "the service name differs")


@test
def a_hung_kdc_and_a_wrong_keytab_are_named() -> None:
    with run_kdc() as kdc, run_cluster(kdc, 2) as c:
        good, other = kdc.write_client_file("alice"), kdc.dir / "other.properties"
        other.write_text(Path(good).read_text().replace("alice@", "bob@"))
        command = ("topics", "list", "-b", c.secure, "--command-config")
        expect_failure(c, (*command, str(other)), 3, "alice.keytab cannot be used")

        other.write_text(Path(good).read_text().replace(f"{kdc.dir}/", ""))
        for folder, args in ((kdc.dir, ("profile", "create", "p", *command[2:], other)), ("/", (*command[:2], "--profile", "p"))):
            subprocess.run([f"{BUILD}/weir", *args], cwd=folder, env={**os.environ, "XDG_STATE_HOME": str(kdc.dir)},
                           stdout=subprocess.DEVNULL, timeout=120, check=True)

        kdc.process.send_signal(signal.SIGSTOP)
        c.restart(2)
        expect_failure(c, (*command, good, "--timeout", "3"), 3, "the KDC does not respond")
        wait_for(lambda: "the KDC does not respond" in c.weir("cluster", "health", check=False).stdout, 90, "health to name the KDC")


@test
def keys_rotate_and_refusals_name_their_cause() -> None:
    with run_kdc() as kdc, run_cluster(kdc, 1, {RULES: "RULE:[2:$1](kafka),RULE:[1:$1](alice)"}) as c:
        expect("ignores the realm" in c.log_text(1), "no warning about the rules")
        kdc.kinit("alice")
        old, older = Login(), Login()
        kdc.rotate_key("kafka/localhost")
        kdc.kinit("alice")
        Login(is_mutual=True).expect_success(c)
        old.expect_success(c)
        old.expect_refusal(c, "Request is a replay")
        kdc.run("kadmin.local", "ktremove", "-k", kdc.get_keytab("kafka/localhost"), "kafka/localhost", "old")
        older.expect_refusal(c, "the key version differs")
        Login("127.0.0.1").expect_refusal(c, "the service name differs")
        for field, value, cause in (("ticket", b"", "sent no ticket"), ("ticket", b"x" * 500000, "Invalid token"),
                                    ("choice", b"\4\1\0\0", "security layer is not supported")):
            login = Login()
            setattr(login, field, value)
            login.expect_refusal(c, cause)
        # The header of a ticket cache has the offset of the client's clock.
        with (kdc.dir / "tickets").open("r+b") as cache:
            cache.seek(8)
            cache.write(struct.pack(">i", 1000))
        Login().expect_refusal(c, "synchronize the clocks")
        kdc.add_principal("bob")
        kdc.kinit("bob")
        Login().expect_refusal(c, f"no rule in {RULES}")


@test
def a_star_accepts_every_key_in_the_keytab() -> None:
    with run_kdc() as kdc:
        entry = f'{MODULE} useKeyTab=true keyTab="{kdc.get_keytab("kafka/localhost")}" principal="*";'
        with run_cluster(kdc, 1, {"inter.broker.listener.name": "PLAINTEXT",
                                  "listener.name.sasl_plaintext.gssapi.sasl.jaas.config": entry}) as c:
            kdc.run("kadmin.local", "ktadd", "-k", kdc.get_keytab("kafka/localhost"), "kafka/127.0.0.1")
            kdc.kinit("alice")
            for login in (Login(), Login("127.0.0.1")):
                login.expect_success(c)
                login.expect_refusal(c, "Request is a replay")


@test
def large_tickets_renew_a_session_of_the_same_user() -> None:
    with run_kdc() as kdc, run_cluster(kdc, 1, {"connections.max.reauth.ms": 600000}) as c:
        kdc.add_principal("member", "+requires_preauth")
        kdc.kinit("member")
        expect(len(Login().ticket) > 64000, "the ticket is small")
        for _ in range(30):    # clients that leave during their login
            with Line(c.secure) as line:
                line.ask("SaslHandshake", 1, mechanism="GSSAPI")
                line.send("SaslAuthenticate", 2, auth_bytes=Login().ticket)
        with Line(c.secure) as line:
            for is_mutual in (False, True):
                expect_eq(Login(is_mutual=is_mutual).run_on(line)["session_lifetime_ms"], 600000, "the session")
                expect_eq(len(line.ask("Metadata", 4, topics=[])["brokers"]), 1, "brokers")
            kdc.kinit("alice")
            expect_eq(Login().run_on(line)["error_code"], REFUSED, "a renewal as another user")


@test
def a_mirror_renews_its_tickets_and_a_hung_kdc_holds_up_nothing_else() -> None:
    with run_kdc() as kdc, run_cluster(kdc, 1, {"connections.max.reauth.ms": 3000}) as source, run_cluster(kdc) as copy:
        def copy_records() -> None:
            produce(source, "t", data=number_lines(0, 10))
            mirror.wait_caught_up(copy, source, "t")

        def count_logins() -> int:
            return sum("AS_REQ" in line and "reader@" in line for line in (kdc.dir / "log").read_text().splitlines())

        kdc.add_principal("reader", "-maxlife", "6 seconds")
        kdc.kinit("alice")
        source.weir("topics", "create", "t", "-p", "1")
        for user in ("reader", "alice"):
            source.weir("acls", "allow", user, "read,describe-configs", "topics/t")
        create = ("mirror", "create", "m", "--from", source.secure, "--topics", "t", "--source-config")
        expect_failure(copy, (*create, kdc.write_client_file(None)), 2, "cannot use a ticket cache")
        copy.weir(*create, kdc.write_client_file("reader"))
        os.remove(kdc.get_keytab("reader"))
        copy_records()
        n_logins = count_logins()
        wait_for(lambda: count_logins() > n_logins + 1, 60, "new tickets")
        copy_records()

        copy.weir("topics", "create", "own", "-p", "1")
        copy.weir("acls", "allow", "alice", "write", "topics/own")
        Login().expect_success(copy)
        kdc.process.send_signal(signal.SIGSTOP)
        wait_for(lambda: "the KDC does not respond" in json.dumps(mirror.describe(copy)), 90, "the mirror to name the KDC")
        expect_eq(run_kcat(copy.secure, "-P", "-t", "own", data="x\n").returncode, 0, "kcat with its cached ticket")
        copy.restart(1)
        expect_eq(copy.log_text(1).count(" clean=1"), 2, "clean stops, with the one that added the listener")
        Login().expect_success(copy)
        kdc.process.send_signal(signal.SIGCONT)
        copy_records()
        mirror.promote(copy)


@test
def a_mistake_is_fatal_only_where_gssapi_is_needed() -> None:
    with run_kdc() as kdc:
        def check_file(options: str) -> subprocess.CompletedProcess[str]:
            path = kdc.dir / "server.properties"
            path.write_text(f"node.id=1\nlog.dirs={kdc.dir}/data\ncontroller.quorum.bootstrap.servers=127.0.0.1:1\n"
                            f"listeners=PLAINTEXT://127.0.0.1:2,SASL_PLAINTEXT://127.0.0.1:3\n{options}\n")
            env = {**os.environ, "KAFKA_OPTS": f"-Djava.security.auth.login.config={jaas} -Djava.security.krb5.conf={kdc.conf}"}
            del env["KRB5_CONFIG"]
            return subprocess.run([f"{BUILD}/weir-broker", path, "--check-config"], env=env, capture_output=True, text=True,
                                  timeout=60, check=False)

        jaas, entry = Path(kdc.dir, "jaas.conf"), kdc.format_entry("kafka/localhost")
        for module, options, words in ((f"{MODULE} useTicketCache=true;", "", "needs Krb5LoginModule"),
                                       (entry.replace(".keytab", ".missing"), "", ".missing"),
                                       (entry.replace("kafka/localhost", "kafka/other"), "", "kafka/other"),
                                       (entry.replace(".keytab", "${a}"), "", "placeholder"),
                                       (entry, f"{RULES}=RULE:[1:$1]((a))", "RULE:[1:$1]((a)) must be")):
            jaas.write_text(f"KafkaServer {{ {module} }};")
            for mechanisms, code in (("GSSAPI", 1), ("GSSAPI,SCRAM-SHA-256", 0)):
                done = check_file(f"sasl.enabled.mechanisms={mechanisms}\n{options}")
                expect(done.returncode == code and words in done.stderr, f"{mechanisms}, {words}: {done}")
        between_brokers = "sasl.enabled.mechanisms=GSSAPI\ninter.broker.listener.name=SASL_PLAINTEXT\n"
        for options, code, words in ((between_brokers, 0, "does not match the service name and the advertised host"),
                                     (f"{between_brokers}{RULES}=RULE:[1:$1]", 1, "other brokers would refuse"),
                                     ("sasl.kerberos.service.name=kafka", 0, "add GSSAPI to sasl.enabled.mechanisms")):
            done = check_file(options)
            expect(done.returncode == code and words in done.stderr, f"{options}: {done}")

        # The manual's example needs a keytab, which `make pages` lacks.
        kdc.add_principal("kafka/b1.example.org")
        example = (Path(__file__).resolve().parents[2] / "deploy/docs/kerberos.md").read_text().split("```")[1].removeprefix("text")
        example = example.replace("/etc/weir/kafka.keytab", kdc.get_keytab("kafka/b1.example.org"))
        done = check_file(example.replace("EXAMPLE.ORG", REALM).replace("sasl_ssl", "sasl_plaintext"))
        expect(done.returncode == 0 and "WARN" not in done.stderr, f"the manual's example: {done}")


if __name__ == "__main__":
    main()
