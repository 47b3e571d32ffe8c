"""provider.py - an identity provider: keys, tokens that they have signed, and a web server on loopback."""
import base64
import http.server
import json
import os
import ssl
import subprocess
import threading
import time

ISSUER = "https://login.example.org"


def text(b):
    return base64.urlsafe_b64encode(b).rstrip(b"=").decode()


class Provider:
    """Keys made by openssl(1), and tokens signed with them."""

    def __init__(self, folder):
        self.folder, self.file = folder, os.path.join(folder, "jwks.json")
        self.keys = {}

    def openssl(self, *args, data=None):
        return subprocess.run(["openssl", *args], input=data, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              check=True).stdout

    def add(self, kid):
        path = os.path.join(self.folder, f"{kid}.pem")
        self.openssl("genrsa", "-out", path, "2048")
        modulus = self.openssl("rsa", "-in", path, "-noout", "-modulus").decode().strip().partition("=")[2]
        self.keys[kid] = {"kty": "RSA", "kid": kid, "use": "sig", "alg": "RS256", "n": text(bytes.fromhex(modulus)),
                          "e": "AQAB"}
        self.publish(self.keys)

    def publish(self, kids):
        with open(self.file + ".new", "w", encoding="utf-8") as f:
            json.dump({"keys": [self.keys[k] for k in kids]}, f)
        os.rename(self.file + ".new", self.file)

    def token(self, kid, user="alice", lives=300, **claims):
        now = int(time.time())
        head = {"alg": "RS256", "kid": kid}
        body = {"iss": ISSUER, "aud": "weir", "sub": user, "iat": now, "exp": now + lives, **claims}
        signed = ".".join(text(json.dumps(part).encode()) for part in (head, body))
        sig = self.openssl("dgst", "-sha256", "-sign", os.path.join(self.folder, f"{kid}.pem"), data=signed.encode())
        return f"{signed}.{text(sig)}", now + lives


class Site(http.server.ThreadingHTTPServer):
    """Serves a provider's keys in chunks, over TLS if it has a `pem`; or the bytes `instead`, and then nothing.
    Brokers that start from now on inherit no proxy variable."""

    def __init__(self, provider, pem=None):
        super().__init__(("127.0.0.1", 0), Keys)
        for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
            del os.environ[name]
        self.provider, self.instead, self.asked = provider, None, 0
        self.url = f"http{'s' if pem else ''}://127.0.0.1:{self.server_port}/keys?of=weir"
        if pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """Brokers hang up on what they do not like."""


class Keys(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if not self.server.url.endswith(f"//{self.headers['Host']}{self.path}"):
            return self.send_error(404)
        with open(self.server.provider.file, "rb") as f:
            chunks = b"".join(b"%x\r\n%s\r\n" % (len(part), part) for part in (f.read(100), f.read(), b""))
        instead = self.server.instead
        self.server.asked += 1
        self.wfile.write(instead or b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks)
        return self.rfile.read(1)
