"""s3.py - real S3 servers on loopback, MinIO and SeaweedFS, which micromamba installs into the tests' cache.

    with Minio() as s3, Tiered(store=s3.make_options()) as c: ...
"""
import contextlib
import hashlib
import hmac
import http.client
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from urllib.parse import quote, urlencode
from xml.etree import ElementTree

from .cluster import Skipped, expect, expect_eq, require_tools, wait_for
from .ports import PORT_STEP, free_base_port

sys.path.append(str(Path(__file__).resolve().parents[2] / "lib"))
import cache

BUCKET, REGION, KEY_ID, SECRET = "tier", "us-east-1", "weir", "weir/test+secret"
# Only the installer may use a proxy.  Other processes must reach only the endpoints that a test names.
INSTALLER_ENV = dict(os.environ)
for variable in [v for v in os.environ if v.startswith("AWS_") or v.lower().endswith("_proxy")]:
    del os.environ[variable]


def install_program(package, version, program):
    def fill(folder):
        require_tools("micromamba")
        with tempfile.TemporaryDirectory() as work:
            done = subprocess.run(["timeout", "300", "micromamba", "create", "-qy", "-r", work, "-p", f"{work}/env",
                                   "--override-channels", "-c", "conda-forge", f"{package}={version}"],
                                  env=INSTALLER_ENV, capture_output=True, text=True)
            if done.returncode:
                raise Skipped(f"micromamba cannot install {package}: {' '.join(done.stderr.split())[-200:]}")
            shutil.copy(f"{work}/env/bin/{program}", folder)
    return cache.fill_once(f"servers-{os.uname().machine}", f"{package}-{version}", fill) / program


def compute_signature(secret, method, target, headers):
    """Signature version 4 over all of `headers`, whose names are in lower case."""
    path, _, query = target.partition("?")
    names, now = sorted(headers), headers["x-amz-date"]
    request = "\n".join([method, path, query, *(f"{n}:{headers[n]}" for n in names), "", ";".join(names),
                         headers["x-amz-content-sha256"]])
    scope = [now[:8], REGION, "s3", "aws4_request"]
    text = "\n".join(["AWS4-HMAC-SHA256", now, "/".join(scope), hashlib.sha256(request.encode()).hexdigest()])
    key = f"AWS4{secret}".encode()
    for part in [*scope, text]:
        key = hmac.digest(key, part.encode(), "sha256")
    return f"{'/'.join(scope)},SignedHeaders={';'.join(names)},Signature={key.hex()}"


def make_headers(method, host, target):
    headers = {"host": host, "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
               "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())}
    signature = compute_signature(SECRET, method, target, headers)
    return {**headers, "authorization": f"AWS4-HMAC-SHA256 Credential={KEY_ID}/{signature}"}


class Server:
    """A server with the empty bucket BUCKET.  Its objects survive kill() and start()."""

    def __enter__(self):
        self.program = install_program(*self.package)
        self.dir = Path(tempfile.mkdtemp(prefix="weir-s3-"))
        self.port, self.process = free_base_port(2), None
        self.host = f"127.0.0.1:{self.port}"
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.start()
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.dir, ignore_errors=True)

    def start(self):
        arguments, env = self.prepare_command()
        with open(self.dir / "output", "w") as output:
            self.process = subprocess.Popen([self.program, *arguments], env={"HOME": self.dir, **env}, cwd=self.dir,
                                            stdout=output, stderr=output)
        wait_for(self.is_writable, 120, f"{self.package[0]} to accept an object")

    def is_writable(self):
        expect(self.process.poll() is None, f"the S3 server exited: {(self.dir / 'output').read_text()[-500:]}")
        with contextlib.suppress(OSError, http.client.HTTPException):
            self.request("PUT")
            return self.request("PUT", "probe", bytes(4096))[0] == 200 and self.request("DELETE", "probe")[0] == 204
        return False

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def make_options(self, prefix="weir"):
        return {"remote.storage.url": f"s3://{BUCKET}/{prefix}", "remote.storage.s3.endpoint": f"http://{self.host}",
                "remote.storage.s3.access.key.id": KEY_ID, "remote.storage.s3.secret.access.key": SECRET}

    def write_config(self, prefix="weir"):
        """Returns the path of a file for --store-config."""
        with tempfile.NamedTemporaryFile("w", dir=self.dir, suffix=".properties", delete=False) as f:
            f.writelines(f"{name}={value}\n" for name, value in self.make_options(prefix).items())
        return f.name

    def request(self, method, key="", body=None, query=None):
        """Returns the status and the body."""
        target = quote(f"/{BUCKET}/{key}".rstrip("/"))
        if query:
            target += "?" + urlencode(sorted(query.items()), quote_via=quote)
        with contextlib.closing(http.client.HTTPConnection(self.host, timeout=60)) as connection:
            connection.request(method, target, body, make_headers(method, self.host, target))
            response = connection.getresponse()
            return response.status, response.read()

    def list_objects(self, prefix=""):
        """The size of each object, by its key in the bucket."""
        sizes, query = {}, {"list-type": 2, "prefix": prefix}
        while query.get("continuation-token", True):
            status, body = self.request("GET", query=query)
            expect_eq(status, 200, "the status of a listing")
            page = ElementTree.fromstring(body)
            sizes |= {o.findtext("{*}Key"): int(o.findtext("{*}Size")) for o in page.findall("{*}Contents")}
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")
        return sizes


class Minio(Server):
    package = ("minio-server", "2025.01.20.14.49.07", "minio")

    def prepare_command(self):
        return (["server", "--address", self.host, "--certs-dir", "certs", "data"],
                {"MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_SITE_REGION": REGION,
                 "MINIO_UPDATE": "off", "MINIO_BROWSER": "off"})


class Seaweed(Server):
    package = ("seaweedfs", "4.18", "weed")

    def prepare_command(self):
        user = {"name": "weir", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}],
                "actions": ["Admin", "Read", "Write", "List"]}
        (self.dir / "s3.json").write_text(json.dumps({"identities": [user]}))
        arguments = ["server", f"-dir={self.dir}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3",
                     "-s3.port.iceberg=0", "-s3.config=s3.json", "-master.volumeSizeLimitMB=256", "-volume.max=64"]
        for port, part in enumerate(["s3", "master", "volume", "filer"], self.port):
            arguments += [f"-{part}.port={port}", f"-{part}.port.grpc={port + PORT_STEP}"]
        return arguments, {}
