"""logins.py - a cluster that lets alice in with every mechanism, over TLS, and what a client must know for each."""
import os
import sys

from lib.certs import openssl
from lib.provider import ISSUER, Provider
from lib.scram import LoggedIn, password_of
from lib.secure import Secure, properties

SASL = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER")
MECHANISMS = (*SASL, "certificate")
DELEGATED = ("delegated-SCRAM-SHA-256", "delegated-SCRAM-SHA-512")
PASSWORD = "pass, word = 1"
JAVA = "org.apache.kafka.common.security"


class Logins(Secure):
    def __enter__(self):
        self.provider = Provider(self.dir)
        self.provider.add("key")
        self.conf = {"sasl.enabled.mechanisms": ",".join(SASL), "delegation.token.secret.key": os.urandom(16).hex(),
                     "sasl.oauthbearer.jwks.endpoint.url": f"file://{self.provider.file}",
                     "sasl.oauthbearer.expected.audience": "weir", "sasl.oauthbearer.expected.issuer": ISSUER}
        super().__enter__()
        try:
            self.add_user("alice", PASSWORD)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def login(self, how, **other):
        """servers and ca; pem, or else mechanism, user, password (or the token) and delegated; properties: all that for Java."""
        conf = {"servers": self.bootstrap.split(","), "ca": self.path("ca.pem")}
        if how == "certificate":
            conf.update(self.certificate())
        else:
            conf.update(mechanism=how.removeprefix("delegated-"), user="alice", password=PASSWORD, delegated=how in DELEGATED)
        if how == "OAUTHBEARER":
            conf["password"] = self.provider.token("key", lives=3600)[0]
        if how in DELEGATED:
            with LoggedIn(self, "alice", PASSWORD) as line:
                token = line.ask("CreateDelegationToken", 3, renewers=[])
            conf.update(user=token["token_id"], password=password_of(token))
        conf.update(other)
        with open(self.path(f"{how}.properties"), "w") as f:
            f.write(f"ssl.truststore.type=PEM\nssl.truststore.location={conf['ca']}\n{self.for_java(conf)}\n")
        return {**conf, "properties": f.name}

    def certificate(self):
        """The listener of the brokers asks for one."""
        with open(self.path("alice.pem"), "wb") as f:
            f.write(openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=alice",
                            "-CA", self.path("ca.pem"), "-CAkey", self.path("ca-key.pem"), "-keyout", "-"))
        listeners = properties(os.path.join(self.brokers[1]["dir"], "broker.properties"))["listeners"]
        return {"pem": f.name, "servers": [listeners.rpartition("//")[2]]}

    def for_java(self, conf):
        if "pem" in conf:
            return f"security.protocol=SSL\nssl.keystore.type=PEM\nssl.keystore.location={conf['pem']}"
        head = f"security.protocol=SASL_SSL\nsasl.mechanism={conf['mechanism']}\nsasl.jaas.config={JAVA}."
        if conf["mechanism"] != "OAUTHBEARER":
            return (f'{head}{"plain.Plain" if conf["mechanism"] == "PLAIN" else "scram.Scram"}LoginModule required '
                    f'username="{conf["user"]}" password="{conf["password"]}" tokenauth="{str(conf["delegated"]).lower()}";')
        with open(self.path("token"), "w") as f:
            f.write(conf["password"])
        os.environ["JDK_JAVA_OPTIONS"] = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://{f.name}"
        return (f"{head}oauthbearer.OAuthBearerLoginModule required;\nsasl.oauthbearer.token.endpoint.url=file://{f.name}\n"
                f"sasl.login.callback.handler.class={JAVA}.oauthbearer.OAuthBearerLoginCallbackHandler")
