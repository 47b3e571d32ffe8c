"""scram.py - a connection to a Secure cluster that has logged in with SCRAM (RFC 5802), for requests that libraries lack."""
import base64
import hashlib
import hmac
import ssl

from lib.msg import Line


class LoggedIn(Line):
    """`login` is the broker's last answer to it."""

    def __init__(self, c, user, password, extensions="", bits=256, broker=1):
        super().__init__(c.brokers[broker]["address"])
        context, sha = ssl.create_default_context(cafile=c.path("ca.pem")), f"sha{bits}"
        self.socket = context.wrap_socket(self.socket, server_hostname="localhost")
        self.ask("SaslHandshake", 1, mechanism=f"SCRAM-SHA-{bits}")
        first = f"n={user},r=nonce{extensions}"
        self.login = self.ask("SaslAuthenticate", 1, auth_bytes=f"n,,{first}".encode())
        if self.login["error_code"]:
            return
        challenge = self.login["auth_bytes"].decode()
        said = dict(part.split("=", 1) for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(sha, password.encode(), base64.b64decode(said["s"]), int(said["i"]))
        key, final = hmac.digest(salted, b"Client Key", sha), f"c=biws,r={said['r']}"
        mask = hmac.digest(hashlib.new(sha, key).digest(), f"{first},{challenge},{final}".encode(), sha)
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, mask))).decode()
        self.login = self.ask("SaslAuthenticate", 1, auth_bytes=f"{final},p={proof}".encode())


def password_of(token):
    """Of a delegation token, as CreateDelegationToken gave it."""
    return base64.b64encode(token["hmac"]).decode()
