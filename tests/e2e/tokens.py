#!/usr/bin/env python3
"""tokens.py - OAUTHBEARER: who has a signed token of the right provider gets in until it ends, and nobody else."""
import json
import os
import sys
import time
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Producer
from lib.certs import Authority, openssl
from lib.clients import producer, send_ok
from lib.cluster import Cluster, Failed, expect, expect_eq, free_base_port, main, test, wait_for
from lib.msg import Line
from lib.provider import ISSUER, Provider, Site, text
from lib.web_proxy import WebProxy

OPTIONS = """
listeners=PLAINTEXT://{inside},CLIENTS://{outside}
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
sasl.oauthbearer.jwks.endpoint.url=file://{keys}
sasl.oauthbearer.expected.audience=weir
sasl.oauthbearer.expected.issuer={issuer}
sasl.oauthbearer.clock.skew.seconds=0
"""


class Tokens(Cluster):
    """A broker with a second listener, for clients with a token; `provider` makes them."""

    def __init__(self):
        super().__init__(brokers=1)

    def __enter__(self):
        super().__enter__()
        try:
            self.provider = Provider(self.dir)
            self.provider.add("first")
            self.outside = f"127.0.0.1:{free_base_port(1)}"
            self.restart_with(OPTIONS.format(inside=self.bootstrap, outside=self.outside, keys=self.provider.file, issuer=ISSUER))
            self.create("t", rf=1)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def restart_with(self, *options):
        with open(os.path.join(self.brokers[1]["dir"], "broker.properties"), "a", encoding="utf-8") as f:
            f.writelines(f"{line}\n" for line in options)
        self.restart(1)

    def offer(self, kid, authzid="", **claims):
        """A connection that has sent a token; `verdict` has the answer."""
        line = Line(self.outside)
        line.ask("SaslHandshake", 1, mechanism="OAUTHBEARER")
        line.send("SaslAuthenticate", 1, auth_bytes=f"n,{authzid},\1auth=Bearer {self.provider.token(kid, **claims)[0]}\1\1".encode())
        return line

    def says(self, words):
        wait_for(lambda: words in self.log_text(1), 20, f"a line that says: {words}")

    def login(self, get):
        """librdkafka asks for a token whenever the last one is about to end."""
        return {"bootstrap.servers": self.outside, "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: get()}

    def refused_for(self, why, token):
        """The client hears only that; the log has the reason."""
        said = []
        p = Producer({**self.login(lambda: token), "error_cb": said.append, "log_level": 0})
        p.produce("t", b"must not arrive")
        wait_for(lambda: p.poll(0.05) or any("uthentication" in e.str() for e in said), 15, f"a refusal for: {why}")
        p.purge()
        wait_for(lambda: any("authentication failed" in line and why in line for line in self.log_text(1).splitlines()), 10,
                 f"a line that says: {why}")


def trusting(truststore):
    return f'sasl.jaas.config=OAuthBearerLoginModule required ssl.truststore.location="{truststore}";'


def verdict(line):
    with line:
        try:
            got = line.receive("SaslAuthenticate", 1)
        except (ConnectionError, Failed):
            return "closed"
    return "refused" if got["error_code"] or got["auth_bytes"] else "in"


@test
def a_signed_token_lets_in_and_no_other():
    with Tokens() as c:
        token = c.provider.token
        send_ok(producer(c, **c.login(lambda: token("first"))), "t", b"hello")
        forged, ends = token("first")
        head, _, rest = forged.partition(".")
        other = text(json.dumps({"iss": ISSUER, "aud": "weir", "sub": "admin", "iat": 1, "exp": ends}).encode())
        c.refused_for("signature is wrong", (f"{head}.{other}.{rest.partition('.')[2]}", ends))
        c.refused_for("expected.audience: its aud is", token("first", aud="another"))
        c.refused_for("expected.issuer", token("first", iss="https://elsewhere.example.org"))
        none = text(b'{"alg":"none"}')
        c.refused_for("is not signed as", (f"{none}.{other}.", ends))

        expect_eq(verdict(c.offer("first", lives=-60, iat=1)), "refused", "an expired token")
        c.says("the token has expired")    # although the client sent no final message
        expect_eq(verdict(c.offer("first", "a=alice")), "in", "the subject as authorization id")
        expect_eq(verdict(c.offer("first", "a=admin")), "refused", "another authorization id")
        c.says("the authorization id differs")


@test
def keys_come_and_go_without_a_restart():
    with Tokens() as c:
        c.provider.add("second")
        send_ok(producer(c, **c.login(lambda: c.provider.token("second"))), "t", b"a new key")
        c.provider.publish(["second"])
        wait_for(lambda: verdict(c.offer("first")) == "refused", 20, "the old key to go")
        c.refused_for("no key in the key set matches", c.provider.token("first"))
        os.remove(c.provider.file)
        os.mkfifo(c.provider.file)
        c.says("not a regular file")
        expect_eq(verdict(c.offer("second")), "in", "with a pipe in the place of the keys")
        c.provider.publish([])
        c.says("no usable key")
        expect_eq(verdict(c.offer("second")), "refused", "after the last key was withdrawn")


@test
def keys_come_from_a_web_server_that_is_trusted():
    with Tokens() as c:
        ca = Authority(c.dir, days=20)
        ca.issue(ca.path("site.pem"))
        with Site(c.provider, ca.path("site.pem")) as site:
            c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={site.url}", f"ssl.truststore.location={ca.pem}")
            expect_eq((verdict(c.offer("first")), site.asked), ("closed", 0), "with a server that nobody vouches for")
            c.says("the TLS handshake failed")
            openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=other",
                    "-keyout", ca.path("other.pem"), "-out", ca.path("other.pem"))
            with Site(c.provider, ca.path("other.pem")) as other:
                c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={other.url}", trusting(ca.path("other.pem")))
                expect_eq((verdict(c.offer("first")), other.asked), ("closed", 0), "with a certificate for another host")
                c.says("does not match")
            c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={site.url}", trusting(ca.pem))
            expect_eq(verdict(c.offer("first")), "in", "with its authority")
            wait_for(lambda: "CN=ca of its identity provider ends" in c.weir("cluster", "check", check=False).stdout,
                     20, "a warning about the provider's CA")
            c.provider.add("second")
            expect_eq(verdict(c.offer("second")), "in", "the first token of a new key")
            asked = site.asked
            expect_eq([verdict(c.offer("second")) for _ in range(5)], ["in"] * 5, "more of them")
            expect_eq(site.asked, asked, "questions for keys that are known")

            c.provider.add("third")
            c.provider.publish(["second"])
            begun = time.monotonic()
            expect_eq({verdict(line) for line in [c.offer("third") for _ in range(20)]}, {"refused"}, "an unknown key")
            expect(site.asked - asked <= time.monotonic() - begun + 1, f"strangers made it ask {site.asked - asked} times")


@test
def health_tells_of_keys_that_cannot_be_read():
    def wait_for_result(result, words):
        wait_for(lambda: any((f["check"], f["result"]) == ("token keys", result) and words in f["detail"]
                             for f in c.json("cluster", "check", check=False)["items"]), 30, f"{result}: {words}")
    down = b"HTTP/1.1 503 Down\r\nContent-Length: 0\r\n\r\n"
    with Tokens() as c, Site(c.provider) as site:
        site.instead = down
        c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={site.url}", "sasl.oauthbearer.jwks.endpoint.refresh.ms=1000")
        wait_for_result("critical", "broker 1: its listener CLIENTS has no OAuth keys")
        site.instead = None
        wait_for_result("ok", "has its keys")
        site.instead = down
        wait_for_result("warning", "status 503")


@test
def a_web_server_in_trouble_leaves_the_keys_and_holds_nobody_up():
    with Tokens() as c, Site(c.provider) as site:
        c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={site.url}", "sasl.oauthbearer.jwks.endpoint.refresh.ms=1000")
        wait_for(lambda: site.asked >= 2, 20, "the keys to be asked for again by themselves")
        site.instead = b"HTTP/1.1 302 Found\r\nContent-Length: 0\r\n\r\n"
        c.says("status 302")
        c.provider.add("second")
        for site.instead, why in (b"HTTP/1.1 200 OK\r\n\r\n" + bytes(2 << 20), "too long"), (b"HTTP", "not answer in time"):
            new = c.offer("second")
            expect_eq((verdict(c.offer("first")), verdict(new)), ("in", "closed"), f"a known key and a new one: {why}")
            c.says(why)
        asked, waiting = site.asked, c.offer("second")
        wait_for(lambda: site.asked > asked, 20, "a question that gets no answer")
        site.instead = None
        c.restart(1)
        waiting.socket.close()
        expect_eq(verdict(c.offer("second")), "in", "after a stop while a login waited")


def redirect(url, size=5):
    return f"HTTP/1.1 307 Moved\r\nLocation: {url}\r\nContent-Length: {size}\r\nConnection: close\r\n\r\n".encode() + bytes(size)


@test
def redirects_are_followed_but_never_to_less_security():
    with Tokens() as c:
        ca = Authority(c.dir)
        ca.issue(ca.path("site.pem"))
        with Site(c.provider) as first, Site(c.provider, ca.path("site.pem")) as secure, Site(c.provider) as plain:
            first.instead = b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + redirect(secure.url)
            c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={first.url}", trusting(ca.pem))
            wait_for(lambda: verdict(c.offer("first")) == "in", 20, "keys behind 1xx responses and a redirect to https")
            c.provider.add("second")
            for site, site.instead, why in ((secure, redirect(plain.url), "that is not https"),
                                            (first, redirect(f"file://{c.provider.file}"), "that is not http or https"),
                                            (first, redirect(first.url), "more than 5 times"),
                                            (first, redirect(first.url, 400000), "too long")):
                wait_for(lambda why=why: verdict(c.offer("second")) != "closed" or why in c.log_text(1), 20, why)
                expect_eq(verdict(c.offer("second")), "closed", f"a new key after: {why}")
            expect_eq(plain.asked, 0, "requests in the clear after https")


@test
def no_keys_come_from_a_provider_whose_certificate_is_revoked():
    with Tokens() as c:
        ca = Authority(c.dir)
        for name in ("site.pem", "other.pem"):
            ca.issue(ca.path(name))
        crl = ca.path("crl.pem")
        ca.revoke(ca.path("site.pem"), crl)
        with Site(c.provider, ca.path("site.pem")) as site:
            c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={site.url}", f'{trusting(ca.pem)[:-1]} ssl.crl.location="{crl}";')
            c.says("certificate revoked")
            expect_eq((verdict(c.offer("first")), site.asked), ("closed", 0), "a login, and the requests to the provider")
            ca.revoke(ca.path("other.pem"), crl)
            wait_for(lambda: verdict(c.offer("first")) == "in", 60, "the keys, with a list that names another certificate")


@test
def keys_come_through_the_proxy_of_the_environment():
    with Tokens() as c:
        ca = Authority(c.dir)
        ca.issue(ca.path("site.pem"))
        with Site(c.provider, ca.path("site.pem")) as site, WebProxy(site.server_port, "weir:s3cret") as proxy:
            def restart(**variables):
                with mock.patch.dict(os.environ, variables):
                    c.restart_with(f"sasl.oauthbearer.jwks.endpoint.url={site.url}", trusting(ca.pem))

            restart(https_proxy=f"http://weir:wr0ng@{proxy.address}")
            c.says("the proxy responds with status 407")
            expect("wr0ng" not in c.log_text(1), "the proxy's password is in the log")
            restart(https_proxy=f"http://weir:wr0ng@{proxy.address}", no_proxy="127.0.0.1")
            wait_for(lambda: verdict(c.offer("first")) == "in", 20, "keys past the proxy")
            expect_eq(proxy.tunnels, 0, "tunnels with no_proxy")
            restart(https_proxy=f"http://weir:s3cret@{proxy.address}")
            wait_for(lambda: verdict(c.offer("first")) == "in", 20, "keys through the proxy")
            expect(proxy.tunnels > 0, "the proxy was bypassed")


@test
def a_connection_lasts_as_long_as_its_tokens():
    """As librdkafka does from 2.2 on, and Java: log in again on the same connection."""
    def log_in(line, lives):
        expect_eq(line.ask("SaslHandshake", 1, mechanism="OAUTHBEARER")["error_code"], 0, "handshake")
        token, _ = c.provider.token("first", lives=lives)
        got = line.ask("SaslAuthenticate", 1, auth_bytes=f"n,,\1auth=Bearer {token}\1\1".encode())
        expect_eq((got["error_code"], got["auth_bytes"]), (0, b""), "login")
        expect(lives * 1000 - 5000 < got["session_lifetime_ms"] <= lives * 1000, f"{got} for a token of {lives} s")

    def is_served(line):
        try:
            return line.ask("Metadata", 1, topics=[]) is not None
        except (OSError, Failed):
            return False
    with Tokens() as c, Line(c.outside) as line:
        log_in(line, 60)
        time.sleep(1.1)    # sooner a client may not
        log_in(line, 6)
        expect(is_served(line), "Metadata after the second login")
        wait_for(lambda: not is_served(line), 20, "the end of the connection with its token")


if __name__ == "__main__":
    main()
