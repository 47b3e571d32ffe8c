"""certs.py - an authority and the certificates that it signs, made with openssl in a directory."""
import os
import subprocess

CONF = """[req]
distinguished_name=dn
prompt=no
[dn]
CN=x
[ca]
basicConstraints=critical,CA:TRUE
keyUsage=critical,keyCertSign,cRLSign
subjectKeyIdentifier=hash
[leaf]
basicConstraints=CA:FALSE
authorityKeyIdentifier=keyid:always
subjectAltName=IP:127.0.0.1,DNS:localhost
"""


def openssl(*args):
    return subprocess.run(["openssl", *args], check=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          timeout=60).stdout


class Authority:
    def __init__(self, directory, name="ca"):
        self.dir, self.serial = directory, 0
        self.conf = self.path("openssl.cnf")
        with open(self.conf, "w") as f:
            f.write(CONF)
        self.key, self.pem = self.path(f"{name}.key"), self.path(f"{name}.pem")
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-config", self.conf,
                "-extensions", "ca", "-subj", f"/CN={name}", "-days", "30", "-keyout", self.key, "-out", self.pem)

    def path(self, name):
        return os.path.join(self.dir, name)

    def issue(self, to, subject="/O=Acme/CN=broker", days=90):
        """A new key and its certificate in one PEM file, which replaces the old one at once; its serial
        number, as Python's ssl writes it."""
        self.serial += 1
        key, request, cert = (self.path(f"new.{end}") for end in ("key", "csr", "crt"))
        openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-config", self.conf,
                "-subj", subject, "-keyout", key, "-out", request)
        openssl("x509", "-req", "-in", request, "-CA", self.pem, "-CAkey", self.key, "-extfile", self.conf,
                "-extensions", "leaf", "-days", str(days), "-set_serial", str(self.serial), "-out", cert)
        with open(to + ".new", "wb") as out:
            for part in (key, cert):
                with open(part, "rb") as f:
                    out.write(f.read())
        os.replace(to + ".new", to)
        return self.serial

    def pkcs12(self, pem, to, password):
        openssl("pkcs12", "-export", "-in", pem, "-out", to, "-passout", f"pass:{password}")
