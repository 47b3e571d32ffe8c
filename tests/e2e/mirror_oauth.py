#!/usr/bin/env python3
"""A mirror of a source that takes only OAUTHBEARER, with tokens from an https endpoint."""
import base64
import json
from pathlib import Path
from urllib.parse import parse_qs

from lib import mirror
from lib.certs import Authority
from lib.cluster import expect, expect_eq, main, test, wait_for
from lib.kerberos import add_sasl_listener
from lib.provider import ISSUER, Keys, Provider, Site
from lib.records import number_lines, produce

SECRET, LIFETIME_S = "hush:hush", 5


class Tokens(Keys):
    def do_POST(self) -> None:
        form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        is_right = (self.headers["Authorization"] == f"Basic {base64.b64encode(f'reader:{SECRET}'.encode()).decode()}" and
                    form == {"grant_type": ["client_credentials"], "scope": ["read a&b"]})
        token, _ = self.server.provider.token("key", "reader", self.server.lifetime_s)
        body = self.server.instead or json.dumps({"access_token": token, "expires_in": self.server.lifetime_s}).encode()
        self.server.asked += 1
        self.wfile.write(b"HTTP/1.0 %d -\r\nContent-Length: %d\r\n\r\n%s" % (200 if is_right else 401, len(body), body))


@test
def tokens_are_fetched_and_renewed_and_failures_are_explained() -> None:
    with mirror.pair() as (source, copy):
        provider, ca = Provider(source.dir), Authority(source.dir)
        provider.add("key")
        ca.issue(ca.path("site.pem"))
        address = add_sasl_listener(source, 1, {
            "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": f"file://{provider.file}",
            "sasl.oauthbearer.expected.audience": "weir", "sasl.oauthbearer.expected.issuer": ISSUER})
        source.weir("topics", "create", "t", "-p", "1")
        with Site(provider, ca.path("site.pem")) as site:
            site.RequestHandlerClass, site.lifetime_s = Tokens, 600
            path = Path(source.dir, "reader.properties")
            create = ("create", "m", "--from", address, "--topics", "t", "--source-config", str(path))
            good = (f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url={site.url}\n"
                    f'sasl.jaas.config=OAuthBearerLoginModule required clientId="reader" clientSecret="{SECRET}" scope="read a&b" '
                    f'extension_cluster="c1" ssl.truststore.location="{ca.pem}";\n')
            for text, site.instead, code, words in ((good.replace(SECRET, "wrong"), None, 5, "status 401"),
                                                    (good.replace("ssl.trust", "no.trust"), None, 5, "TLS handshake failed"),
                                                    (good.replace("https:", "ftp:"), None, 2, "does not begin with https://"),
                                                    (good, b'{"access_token":"a.b.c"}', 5, "refuses the token")):
                path.write_text(text)
                mirror.run(copy, *create, code=code, says=[words])
            site.instead = None
            copy.weir("mirror", *create)
            expect_eq(mirror.describe(copy)["security"], "SASL_PLAINTEXT, OAUTHBEARER", "the security")
            site.lifetime_s = LIFETIME_S
            copy.restart(1)
            produce(source, "t", data=number_lines(0, 10))
            mirror.wait_caught_up(copy, source, "t")
            site.instead = b"<html>"
            wait_for(lambda: "no access_token" in json.dumps(mirror.describe(copy)), 60, "a failed renewal")
            site.instead, site.lifetime_s = None, 600
            produce(source, "t", data=number_lines(0, 10))
            mirror.wait_caught_up(copy, source, "t")
            copy.weir("mirror", "verify", "m", "--source-config", str(path))
            mirror.promote(copy)
            expect(SECRET not in copy.log_text(1) + json.dumps(mirror.describe(copy)), "the secret is shown")


if __name__ == "__main__":
    main()
