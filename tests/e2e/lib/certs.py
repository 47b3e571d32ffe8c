"""certs.py - an authority and the certificates that it signs, made with openssl in a directory."""
import os
import subprocess
import tempfile
import time
from pathlib import Path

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
[server_only]
basicConstraints=CA:FALSE
authorityKeyIdentifier=keyid:always
subjectAltName=IP:127.0.0.1,DNS:localhost
extendedKeyUsage=serverAuth
[signing]
database=index
serial=serial
new_certs_dir=.
default_md=sha256
policy=any_name
[any_name]
commonName=optional
"""


def openssl(*args, cwd=None):
    return subprocess.run(["openssl", *args], check=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          timeout=60, cwd=cwd).stdout


def format_date(days_from_now):
    return time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + days_from_now * 86400))


class Authority:
    def __init__(self, directory, name="ca", days=365):
        self.dir, self.serial = os.path.abspath(directory), 0
        self.conf = self.path("openssl.cnf")
        with open(self.conf, "w") as f:
            f.write(CONF)
        self.key, self.pem = self.path(f"{name}.key"), self.path(f"{name}.pem")
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-config", self.conf,
                "-extensions", "ca", "-subj", f"/CN={name}", "-days", str(days), "-keyout", self.key, "-out", self.pem)

    def path(self, name):
        return os.path.join(self.dir, name)

    def issue(self, to, subject="/O=Acme/CN=broker", days=90, extensions="leaf", starts_in_s=0):
        """A new key and its certificate in one PEM file, which replaces the old one at once; its serial
        number, as Python's ssl writes it."""
        self.serial += 1
        key, request, cert = (self.path(f"new.{end}") for end in ("key", "csr", "crt"))
        openssl("req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-config", self.conf,
                "-subj", subject, "-keyout", key, "-out", request)
        # Only `openssl ca` makes an expired certificate in every version of OpenSSL 3.
        with tempfile.TemporaryDirectory() as d:
            Path(d, "index").touch()
            Path(d, "serial").write_text(f"{self.serial:08X}\n")
            openssl("ca", "-batch", "-notext", "-preserveDN", "-config", self.conf, "-name", "signing", "-extensions", extensions,
                    "-cert", self.pem, "-keyfile", self.key, "-startdate", format_date(min(days - 1, starts_in_s / 86400)),
                    "-enddate", format_date(days), "-in", request, "-out", cert, cwd=d)
        with open(to + ".new", "wb") as out:
            for part in (key, cert):
                with open(part, "rb") as f:
                    out.write(f.read())
        os.replace(to + ".new", to)
        return self.serial

    def pkcs12(self, pem, to, password):
        openssl("pkcs12", "-export", "-in", pem, "-out", to, "-passout", f"pass:{password}")

    def revoke(self, pem, to):
        """Writes a revocation list that names the certificate in `pem`."""
        with tempfile.TemporaryDirectory() as d:
            Path(d, "index").touch()
            signing = ("ca", "-config", self.conf, "-name", "signing", "-cert", self.pem, "-keyfile", self.key)
            openssl(*signing, "-revoke", pem, cwd=d)
            openssl(*signing, "-gencrl", "-crldays", "7", "-out", to + ".new", cwd=d)
        os.replace(to + ".new", to)
