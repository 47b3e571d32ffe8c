#!/usr/bin/env python3
"""A mirror of a source with TLS, SASL and ACLs."""
import contextlib
import json
import os
from pathlib import Path
from unittest import mock

from lib import mirror
from lib.certs import Authority, openssl
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.records import number_lines, produce
from lib.scram import LoggedIn, password_of
from lib.secure import NAMES, Secure, properties

PASSWORD, NEXT_PASSWORD = "first, secret = 1", "second-secret"
CONF = {**mirror.CONF, "connections.max.reauth.ms": 6000, "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "delegation.token.secret.key": "0123456789abcdef"}


class Source(Secure):
    """The administrator uses the brokers' own listener, which asks for a certificate and has no sessions that expire.
    Its properties are named on each command line, so that the copy's commands do not get them."""

    admin = ()
    n_records = 0

    def __enter__(self):
        super().__enter__()
        self.broker_file = os.path.join(self.brokers[1]["dir"], "broker.properties")
        self.ssl_address = properties(self.broker_file)["listeners"].rpartition("//")[2]
        with open(self.path("admin-ssl.properties"), "w") as f:
            f.write(Path(os.environ["WEIR_COMMAND_CONFIG"]).read_text())
            f.write("security.protocol=SSL\nssl.endpoint.identification.algorithm=\n")
        self.admin = ("--command-config", f.name, "-b", self.ssl_address)
        for name in NAMES:
            os.environ.pop(name, None)
        return self

    def weir(self, *args, **more):
        return super().weir(*args, *(() if args[0] == "local" else self.admin), **more)

    def write_config(self, mechanism="SCRAM-SHA-512", user="reader", password=PASSWORD, token="", **other):
        values = {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism, "ssl.truststore.location": self.path("ca.pem"),
                  "sasl.jaas.config": f'a.ScramLoginModule required username="{user}" password="{password}" {token};',
                  **{name.replace("_", "."): value for name, value in other.items()}}
        with open(self.path("reader.properties"), "w") as f:
            f.writelines(f"{name}={value}\n" for name, value in values.items())
        return f.name

    def restart_with_certificate(self, pem):
        with open(self.broker_file, "a") as f:
            f.write(f"listener.name.brokers.ssl.keystore.location={pem}\n")
        self.restart(1)

    def allow(self, operations, resource):
        self.weir("acls", "allow", "reader", operations, resource)

    def append(self):
        produce(self, "t", *self.admin, data=number_lines(0, 10))
        self.n_records += 10


@contextlib.contextmanager
def secure_pair():
    """The source's CA is also the only one of the copy's system."""
    with Source(brokers=1, conf=CONF) as source, \
         mock.patch.dict(os.environ, SSL_CERT_FILE=source.path("ca.pem"), XDG_STATE_HOME=source.path("state")), \
         Cluster(1, mirror.CONF) as copy:
        source.add_user("reader", PASSWORD)
        source.weir("topics", "create", "t", "-p", "1")
        source.append()
        yield source, copy


def wait_copied(copy, source):
    wait_for(lambda: mirror.read_offsets(copy, "t") == [source.n_records], 60, f"{source.n_records} records in the copy")


def describe(copy):
    return json.dumps(mirror.describe(copy))


def wait_problem(copy, *words):
    wait_for(lambda: all(word in describe(copy) for word in words), 60, f"describe to say {words}")


def expect_refusal(copy, args, code, says):
    done = copy.weir("mirror", *args, check=False)
    expect(done.returncode == code and says in done.stderr, f"{args}: exit {done.returncode}, not {code} {says!r}: {done.stderr}")
    expect("secret" not in done.stdout + done.stderr, f"{args} shows a password")


@test
def each_missing_permission_is_named_and_the_minimal_ones_suffice():
    with secure_pair() as (source, copy):
        config = source.write_config(ssl_truststore_location="")
        source.allow("read,describe-configs", "topics/t")
        source.allow("describe", "groups/g")
        source.weir("groups", "reset-offsets", "g", "t", "--to", "4", "--yes")
        source.weir("quotas", "set", "--user", "someone", "produce=1MB/s")
        mirror.create(copy, source, "--source-config", config, "--acls", "--quotas")
        wait_copied(copy, source)
        wait_for(lambda: '"offset":4' in copy.weir("groups", "export", "-o", "json", check=False).stdout, 60, "the group's offset")
        wait_problem(copy, "DESCRIBE on the cluster", "DESCRIBE_CONFIGS on the cluster")
        source.allow("describe,describe-configs", "cluster")
        wait_for(lambda: "denies" not in describe(copy), 60, "no missing permission")
        wait_for(lambda: "someone" in copy.weir("quotas", "list").stdout, 60, "the quota")
        wait_for(lambda: "reader" in copy.weir("acls", "list").stdout, 60, "the ACLs")
        expect_refusal(copy, ["verify", "m", "--source-config", config], 5, "the source may hide topics")
        copy.weir("mirror", "verify", "m", "t", "--source-config", config)
        Cluster.weir(source, "profile", "create", "east", "--command-config", config)
        copy.weir("mirror", "verify", "m", "t", "--source-profile", "east")
        expect_refusal(copy, ["verify", "m"], 2, "add --source-config FILE or --source-profile NAME")

        for operation in ("read", "describe-configs"):
            name = operation.upper().replace("-", "_")
            source.weir("acls", "deny", "reader", operation, "topics/*")
            source.append()
            wait_problem(copy, "denies", name)
            done = copy.weir("mirror", "verify", "m", "t", "--source-config", config, check=False)
            expect(done.returncode == 5 and f"denies {name} " in done.stdout, f"verify without {name}: {done}")
            source.weir("acls", "remove", "reader", operation, "topics/*", "--yes")
            wait_for(lambda: "denies" not in describe(copy), 60, "no missing permission")
        wait_copied(copy, source)


@test
def wrong_credentials_are_explained_and_changed_ones_are_taken():
    with secure_pair() as (source, copy):
        source.allow("read,describe-configs", "topics/t")
        stranger = Authority(source.dir, "stranger")
        create = ["create", "m", "--from", source.bootstrap, "--topics", "t", "--timeout", "20s", "--source-config"]
        for options, code, says in (({"password": "wrong-secret"}, 5, "did not authenticate user reader"),
                                    ({"ssl_truststore_location": stranger.pem}, 3, "not signed by a trusted CA"),
                                    ({"ssl_truststore_location": source.path("none.pem")}, 2, "cannot be read"),
                                    ({"mechanism": "GSSAPI"}, 2, "needs sasl.kerberos.service.name"),
                                    ({"mechanism": "OAUTHBEARER"}, 2, "needs sasl.oauthbearer.token.endpoint.url")):
            expect_refusal(copy, [*create, source.write_config(**options)], code, says)
        copy.weir("mirror", *create, source.write_config())
        os.remove(source.path("reader.properties"))
        wait_copied(copy, source)

        # Sessions last six seconds, so the open connections meet the new password.
        with open(source.path("password"), "w") as f:
            f.write(NEXT_PASSWORD)
        source.weir("users", "password", "reader", "--password-file", f.name)
        wait_problem(copy, "did not authenticate the mirror with SCRAM-SHA-512")
        with LoggedIn(source, "reader", NEXT_PASSWORD) as line:
            token = line.ask("CreateDelegationToken", 3, renewers=[])
        for options in ({"mechanism": "PLAIN", "password": NEXT_PASSWORD},
                        {"mechanism": "SCRAM-SHA-256", "user": token["token_id"], "password": password_of(token),
                         "token": "tokenauth=true"}):
            copy.weir("mirror", "alter", "m", "--source-config", source.write_config(**options))
            source.append()
            wait_copied(copy, source)

        # A client certificate from a PKCS12 file.
        with open(source.path("reader.pem"), "wb") as f:
            f.write(openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=reader",
                            "-CA", source.path("ca.pem"), "-CAkey", source.path("ca-key.pem"), "-keyout", "-"))
        stranger.pkcs12(f.name, source.path("reader.p12"), "store-secret")
        mutual = {"security_protocol": "SSL", "ssl_keystore_location": source.path("reader.p12"),
                  "ssl_keystore_password": "store-secret"}
        copy.weir("mirror", "alter", "m", "--from", source.ssl_address, "--source-config", source.write_config(**mutual))
        expect_eq(mirror.describe(copy)["security"], "SSL, client certificate", "the security")
        source.append()
        wait_copied(copy, source)

        # The source returns with a certificate for another name, and then with one of another CA.
        source.restart_with_certificate(source.path("reader.pem"))
        wait_problem(copy, "its certificate is not for 127.0.0.1")
        copy.weir("mirror", "alter", "m", "--source-config", source.write_config(**mutual, ssl_endpoint_identification_algorithm=""))
        source.append()
        wait_copied(copy, source)
        stranger.issue(source.path("stranger-broker.pem"))
        source.restart_with_certificate(source.path("stranger-broker.pem"))
        wait_problem(copy, "not signed by a trusted CA")
        shown = describe(copy) + "".join(copy.log_text(node) for node in copy.nodes)
        for secret in (PASSWORD, NEXT_PASSWORD, password_of(token), "PRIVATE KEY"):
            expect(secret not in shown, "a credential is shown or logged")
        expect("TLS handshake of an outgoing connection" not in shown, "each failed handshake is logged")


if __name__ == "__main__":
    main()
