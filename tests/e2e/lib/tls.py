"""tls.py - clusters whose listeners speak TLS, with an authority of their own."""
import os
import socket
import ssl
import sys

from lib.certs import Authority
from lib.cluster import PATIENCE, Cluster

TLS_PORT = 2    # above the plain one; the next is a controller's


def shake(at, ca, pem, version=ssl.TLSVersion.TLSv1_3):
    """The version of TLS, and the serial number of the certificate that is shown."""
    context = ssl.create_default_context(cafile=ca)
    context.verify_flags |= ssl.VERIFY_X509_STRICT    # the default from Python 3.13 on
    context.minimum_version = context.maximum_version = version
    context.load_cert_chain(pem)
    with socket.create_connection(at, timeout=10 * PATIENCE) as s:
        with context.wrap_socket(s, server_hostname="localhost") as t:
            return t.version(), int(t.getpeercert()["serialNumber"], 16)


class TlsCluster(Cluster):
    """Brokers get a second listener while they run: one restart after the other."""

    def __init__(self, client_auth="required", **kw):
        super().__init__(**kw)
        self.client_auth = client_auth

    def __enter__(self):
        self.ca = Authority(self.dir)
        super().__enter__()
        try:
            for node in self.brokers.values():
                self.add_listener(node)
            for node in sorted(self.brokers):
                self.restart(node)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def add_listener(self, node):
        host, port = node["address"].split(":")
        keys = self.keys(node["id"])
        self.ca.issue(keys)
        with open(os.path.join(node["dir"], "broker.properties"), "a") as f:
            f.write(f"listeners=PLAINTEXT://{host}:{port},OUTSIDE://{host}:{int(port) + TLS_PORT}\n"
                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:SSL,CONTROLLER:PLAINTEXT\n"
                    f"ssl.keystore.type=PEM\nssl.keystore.location={keys}\n"
                    f"listener.name.outside.ssl.truststore.location={self.ca.pem}\n"
                    f"listener.name.outside.ssl.client.auth={self.client_auth}\n")

    def keys(self, node):
        return os.path.join(self.dir, f"broker-{node}.pem")

    def at(self, node):
        host, port = self.nodes[int(node)]["address"].split(":")
        return host, int(port) + TLS_PORT

    def outside(self):
        return ",".join("%s:%d" % self.at(node) for node in sorted(self.brokers))

    def client(self, name="alice"):
        """What librdkafka wants to know."""
        pem = os.path.join(self.dir, f"{name}.pem")
        if not os.path.exists(pem):
            self.ca.issue(pem, f"/O=Acme/CN={name}")
        return {"bootstrap.servers": self.outside(), "security.protocol": "ssl", "ssl.ca.location": self.ca.pem,
                "ssl.certificate.location": pem, "ssl.key.location": pem}

    def shake(self, node, version=ssl.TLSVersion.TLSv1_3):
        return shake(self.at(node), self.ca.pem, self.client()["ssl.certificate.location"], version)


class SealedCluster(Cluster):
    """Nothing is in the clear: clients, brokers and controllers show each other certificates."""

    def __init__(self, **kw):
        super().__init__(**kw)
        self.ca = Authority(self.dir)
        self.pem = os.path.join(self.dir, "node.pem")
        self.ca.issue(self.pem)
        files = {"ssl.keystore.location": self.pem, "ssl.truststore.location": self.ca.pem}
        self.conf = {"listener.security.protocol.map": "PLAINTEXT:SSL,CONTROLLER:SSL", "ssl.client.auth": "required",
                     **files}
        self.controller_conf = self.conf
        self.client_file = os.path.join(self.dir, "client.properties")
        with open(self.client_file, "w") as f:
            f.writelines(f"{k}={v}\n" for k, v in {"security.protocol": "SSL", **files}.items())

    def __enter__(self):
        os.environ["WEIR_COMMAND_CONFIG"] = self.client_file
        return super().__enter__()

    def __exit__(self, *what):
        super().__exit__(*what)
        os.environ.pop("WEIR_COMMAND_CONFIG", None)
