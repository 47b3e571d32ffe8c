#!/usr/bin/env python3
"""object_store.py - the stores' calls: on a directory, on real MinIO, and on mocks with faults and credentials."""
import base64
import hashlib
import json
import os
import re
import signal
import struct
import subprocess
import tempfile
import time
from pathlib import Path
from urllib.parse import parse_qsl

from lib.certs import Authority
from lib.cluster import BUILD, expect, expect_eq, main, test, wait_for
from lib.preload import build_preload
from lib.s3 import KEY_ID, SECRET, Minio, compute_signature
from lib.s3_mock import DROP, HANG, Mock, Reply, make_error

WORK = tempfile.TemporaryDirectory()
HOME = Path(WORK.name)
DENIED, IO_ERROR, UNREACHABLE = "permission denied", "input/output error", "no route to host"
DATA = bytes(i % 251 for i in range(1000))
KEY = {"access_key_id": KEY_ID, "secret_access_key": SECRET}


class Store:
    """A store_driver process.  Options in lower case follow remote.storage.s3.; the others are variables."""

    def __init__(self, endpoint, url="s3://tier/p", **settings):
        options = [f"remote.storage.s3.{k.replace('_', '.')}={v}" for k, v in settings.items() if k.islower()]
        env = {**os.environ, "HOME": HOME, **{k: v for k, v in settings.items() if k.isupper()}}
        self.process = subprocess.Popen([f"{BUILD}/tests/e2e/store_driver", f"remote.storage.url={url}",
                                         f"remote.storage.s3.endpoint={endpoint}", *options],
                                        env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def __enter__(self):
        self.read_result()
        return self

    def __exit__(self, *_):
        self.process.communicate(timeout=120)
        expect_eq(self.process.returncode, 0, "the driver's exit code")

    def expect_refusal(self, error, cause):
        self.read_result(error, cause)
        self.__exit__()

    def read_result(self, error="ok", cause=""):
        got, why, result = self.process.stdout.readline().rstrip("\n").split("|")
        expect(got == error and cause in why and SECRET not in why, f"got {got}: {why}; want {error}: {cause}")
        return result

    def send(self, verb, key, at=0, size=-1):
        print(verb, at, size, key, file=self.process.stdin, flush=True)

    def call(self, verb, key, at=0, size=-1, error="ok", cause=""):
        self.send(verb, key, at, size)
        return self.read_result(error, cause)

    def list(self, folder):
        return sorted(self.call("list", folder).split(",")[:-1])


def shift_clock(seconds):
    """Moves the clock of the drivers that have the returned variables."""
    (HOME / "shift").write_bytes(struct.pack("q", seconds))
    return {**build_preload("shifted_clock", HOME), "SHIFTED_CLOCK": HOME / "shift"}


def check_contract(s):
    sizes = {"a/large": 3000000, "a/b/é +&%=<x": 1000, "empty": 0}
    for key, size in sizes.items():
        for verb in ("get", "size"):
            s.call(verb, key, error="not found", cause="missing")
        s.call("put", key, 0, size)
        s.call("put", key, 0, size)
        for other in ((0, size + 1), (1, size), (0, size - 1))[:3 if size else 1]:
            s.call("put", key, *other, error="already exists", cause="other content")
        expect_eq([s.call("size", key), s.call("get", key)], [str(size)] * 2, key)
        for beyond in ((0, size + 1), (size, 1), (size + 1, -1), (size + 1, 0)):
            s.call("get", key, *beyond, error="corrupt data", cause="truncated")
    for at, size, want in ((70000, 200000, 200000), (2999990, -1, 10), (3000000, -1, 0), (5, 0, 0)):
        expect_eq(int(s.call("get", "a/large", at, size)), want, f"bytes from {at}")
    s.call("get-full", "a/large", error="no space left")
    s.call("put-unreadable", "bad", 0, 200000, error=IO_ERROR, cause="source")
    s.call("put", "a/../x", 0, 1, error="invalid")
    expect_eq([s.list(folder) for folder in ("", "a/", "a/b/", "none/")],
              [["a/:0", "empty:0"], ["a/b/:0", "a/large:3000000"], ["a/b/é +&%=<x:1000"], []], "listings")
    expect_eq(sorted(s.call("race", "raced", 0, 100000).split(",")[:-1]), ["already exists"] * 7 + ["ok"], "racing puts")
    for key in [*sizes, "raced"] * 2:
        s.call("remove", key)
        s.call("size", key, error="not found")


def check_server(s3):
    endpoint = f"http://{s3.host}"
    with Store(endpoint, **KEY) as s:
        check_contract(s)
    for wrong, cause in (({"access_key_id": "nobody"}, "does not know the access key"),
                         ({"secret_access_key": SECRET + "x"}, "secret access key is wrong"), (shift_clock(3600), "clock")):
        with Store(endpoint, **KEY | wrong) as s:
            for verb in ("get", "put"):
                s.call(verb, "k", 0, 2000000, error=DENIED, cause=cause)
    with Store(endpoint, "s3://absent", **KEY) as s:
        for verb, key in (("get", "k"), ("size", "k"), ("list", "")):
            s.call(verb, key, error="invalid", cause="bucket does not exist")


@test
def directory_keeps_the_contract_and_leaves_nothing_after_a_crash():
    root = HOME / "root"
    with Store("", f"file://{root}") as s:
        for verb in ("put", "get", "size", "remove", "list"):
            s.call(verb, "k", 0, 1, error="invalid", cause="create or mount")
        root.mkdir()
        check_contract(s)
        for key in ("a/retried", "b/abandoned"):
            with Store("", f"file://{root}") as crashing:
                crashing.send("put-crash", key, 0, 200000)
            s.call("get", key, error="not found")
        expect_eq((len(list(root.glob("*/*/*"))), s.list("a/")), (2, []), "partial files, and listed ones")
        s.call("put", "a/retried", 0, 10)
        s.call("remove", "b/abandoned")
        expect_eq(sorted(root.rglob("*")), [root / "a", root / "a/retried"], "what is left")


@test
def minio_keeps_the_contract_and_mistakes_are_named():
    with Minio() as s3:
        check_server(s3)
        with Store(f"http://{s3.host}", region="eu-west-1", **KEY) as s:
            s.call("get", "k", error="invalid", cause="region is wrong")
            s3.kill()
            s.call("get", "k", error=UNREACHABLE, cause=f"check the endpoint http://{s3.host}")


@test
def put_is_retried_and_verified():
    md5, exists = hashlib.md5(DATA), make_error(412, "PreconditionFailed")
    stored = Reply(headers={"ETag": f'"{md5.hexdigest()}"'})
    with Mock() as m, Store(m.url, **KEY) as s:
        for error, *replies in (("ok", DROP, exists, Reply(body=DATA)),
                                ("ok", DROP, stored),    # now on a reused connection
                                ("ok", make_error(503, "SlowDown"), make_error(400, "BadDigest"), stored),
                                ("ok", make_error(200, "InternalError"), make_error(409, "Conflict"), stored),
                                ("ok", Reply(headers={"ETag": "1", "x-amz-server-side-encryption": "aws:kms"})),
                                ("already exists", Reply(), Reply(body=DATA[:-1])),
                                (IO_ERROR, exists, make_error(404, "NoSuchKey")),
                                (IO_ERROR, *[Reply(500)] * 4)):
            m.set_replies(*replies)
            s.call("put", "k", 0, len(DATA), error=error)
            expect_eq(len(m.requests), len(replies), "requests")
            expect_eq({(r.body, r.headers["if-none-match"], base64.b64decode(r.headers["content-md5"]))
                       for r in m.requests if r.method == "PUT"}, {(DATA, "*", md5.digest())}, "uploads")
        expect_eq(len({r.port for r in m.requests}), 1, "connections")


@test
def get_resumes_and_checks_the_range():
    def make_part(at, etag='"1"'):
        return Reply(206, DATA[at:], {"ETag": etag, "Content-Range": f"bytes {at}-999/1000"})
    cut, whole = Reply(body=DATA, cut_at=300), Reply(body=DATA)
    with Mock() as m, Store(m.url, **KEY) as s:
        for rest in (make_part(300), whole):
            m.set_replies(cut, rest)
            expect_eq((s.call("get", "k"), m.requests[1].headers["range"]), ("1000", "bytes=300-"), "a resumed get")
        expect_eq((s.call("get", "k", 400, 100), s.call("size", "k")), ("100", "1000"), "with Range ignored")
        s.call("get", "k", 990, 20, error="corrupt data")
        for rest, cause in ((make_part(301), "another range"), (make_part(300, '"2"'), "replaced")):
            m.set_replies(cut, rest)
            expect_eq(s.call("get", "k", error=IO_ERROR, cause=cause), "300", "bytes before the error")


@test
def listing_follows_its_tokens():
    def make_page(key, token):
        return Reply(body=f"<ListBucketResult><IsTruncated>{bool(token)}</IsTruncated><Contents><Key>p/{key}</Key><Size>1</Size>"
                          f"</Contents><NextContinuationToken>{token}</NextContinuationToken></ListBucketResult>".encode())
    with Mock(make_page("a", "x+/="), Reply(503), make_page("", "y"), make_page("b", "")) as m, Store(m.url, **KEY) as s:
        expect_eq(s.list(""), ["a:1", "b:1"], "entries")
        expect_eq(m.requests[2].target, "/tier/?continuation-token=x%2B%2F%3D&delimiter=%2F&list-type=2&prefix=p%2F", "query")
        m.set_replies(make_page("a", "same"))
        s.call("list", "", error=IO_ERROR, cause="does not end")


@test
def another_kind_of_server_confirms_nothing():
    with Mock() as m, Store(m.url, **KEY) as s:
        for status in (200, 302, 404):
            m.set_replies(Reply(status, b"<html>hello</html>", {"Location": m.url}))
            for verb in ("put", "get", "size", "remove", "list"):
                error = IO_ERROR if status == 200 and verb in ("get", "size", "list") else "invalid"
                s.call(verb, "k", 0, 1, error=error, cause="not that of an S3 server")
            expect_eq(len(m.requests), 5, "requests")


@test
def stalled_call_times_out_or_is_cancelled():
    with Mock(HANG) as m, Store(m.url, timeout_ms=100, **KEY) as s:
        s.call("put", "k", 0, 10, error="timed out", cause="does not answer")
    with Mock(HANG) as m, Store(m.url, timeout_ms=600000, **KEY) as s:
        s.send("get", "k")
        wait_for(lambda: m.requests, 30, "the request")
        s.process.send_signal(signal.SIGUSR1)
        s.read_result("closed")
        s.call("remove", "k", error="closed")
        expect_eq(len(m.requests), 1, "requests")


@test
def tls_needs_the_servers_ca():
    ca, stranger = Authority(HOME), Authority(HOME, "stranger")
    ca.issue(ca.path("server.pem"))
    with Mock(Reply(body=DATA), pem=ca.path("server.pem")) as m:
        with Store(m.url, **KEY) as s:
            s.call("get", "k", error=DENIED, cause="certificate")
        with Store(m.url, ca_file=stranger.pem, **KEY) as s:
            s.call("get", "k", error=DENIED, cause="remote.storage.s3.ca.file")
            os.replace(ca.pem, stranger.pem)
            expect_eq(s.call("get", "k"), "1000", "bytes with the renewed file")


# ---- credentials: key NAME has the secret NAME-secret and the token NAME-token ----------------------

def expect_key(s, m, name):
    s.call("get", "k")
    r = m.requests[-1]
    key, signature, names = re.search(r"=(\w+)/(.*Headers=(.*),.*)", r.headers["authorization"]).groups()
    signed = {n: r.headers[n] for n in names.split(";")}
    expect_eq((key, signed["x-amz-security-token"], signature),
              (name, f"{name}-token", compute_signature(f"{name}-secret", "GET", r.target, signed)), "credentials")


def make_fields(name, hours, token="Token"):
    return {"AccessKeyId": name, "SecretAccessKey": f"{name}-secret", token: f"{name}-token",
            "Expiration": time.strftime("%Y-%m-%dT%H:%M:%S.5Z", time.gmtime(time.time() + hours * 3600))}


def make_json(name, hours):
    return [Reply(body=json.dumps(make_fields(name, hours)).encode())]


def check_refresh(source, make_replies, **settings):
    """Returns the requests of a refresh, before which the token file has changed."""
    (HOME / "token").write_text("first")
    source.set_replies(*make_replies("one", 1))
    with Mock(Reply()) as m, Store(m.url, **shift_clock(0), **settings) as s:
        expect_key(s, m, "one")
        (HOME / "token").write_text("\ufeffsecond+\r\n", "utf-8")
        source.set_replies(*make_replies("two", 2))
        expect_key(s, m, "one")
        shift_clock(3000)
        expect_key(s, m, "two")
        requests = source.requests
        source.set_replies(make_error(403, "Revoked"))
        shift_clock(6000)
        expect_key(s, m, "two")
        shift_clock(7300)
        s.call("get", "k", error=DENIED, cause="HTTP 403 Revoked")
    return requests


@test
def variables_and_profiles_give_keys():
    def write_file(name):
        (HOME / "keys").write_text(f"\ufeff[work]\r\n; a comment\r\naws_access_key_id = {name}\r\naws_session_token={name}-token\r\n"
                                   f"aws_secret_access_key={name}-secret\r\n[work2]\r\naws_access_key_id=other\r\n", "utf-8")
    env = {"AWS_ACCESS_KEY_ID": "env", "AWS_SECRET_ACCESS_KEY": "env-secret", "AWS_SESSION_TOKEN": "env-token"}
    write_file("one")
    with Mock(Reply()) as m:
        for settings, name in ((env, "env"), ({"AWS_SHARED_CREDENTIALS_FILE": HOME / "keys", "AWS_PROFILE": "work"}, "one")):
            with Store(m.url, **settings) as s:
                expect_key(s, m, name)
        with Store(m.url, credentials_file=HOME / "keys", profile="work", **env, **shift_clock(0)) as s:
            write_file("two")
            shift_clock(60)
            expect_key(s, m, "two")
            write_file("three")
            m.set_replies(make_error(400, "ExpiredToken"), Reply())
            expect_key(s, m, "three")
        for settings, cause in (({}, "there are no credentials"), ({"access_key_id": "a"}, "secret access key is missing"),
                                ({"credentials_file": HOME / "keys"}, "no such profile"), ({"profile": "work"}, "cannot read"),
                                (env | {"AWS_SESSION_TOKEN": "a\nb"}, "not printable"),
                                ({"AWS_WEB_IDENTITY_TOKEN_FILE": "f", "AWS_ROLE_ARN": "r"}, "AWS_ENDPOINT_URL_STS")):
            Store(m.url, **settings).expect_refusal(DENIED, cause)


@test
def web_identity_is_refreshed():
    def make_xml(name, hours):
        text = "".join(f"<{k}>{v}</{k}>" for k, v in make_fields(name, hours, "SessionToken").items())
        for tag in ("Credentials", "AssumeRoleWithWebIdentityResult", "AssumeRoleWithWebIdentityResponse"):
            text = f"<{tag}>\n{text}</{tag}>"
        return [Reply(body=text.encode())]
    with Mock() as sts:
        [request] = check_refresh(sts, make_xml, AWS_ENDPOINT_URL_STS=sts.url, AWS_ROLE_ARN="arn:aws:iam::1:role/r",
                                  AWS_WEB_IDENTITY_TOKEN_FILE=HOME / "token")
    expect_eq(dict(parse_qsl(request.body.decode())),
              {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": "arn:aws:iam::1:role/r",
               "RoleSessionName": "weir", "WebIdentityToken": "second+"}, "the form")


@test
def container_role_is_refreshed():
    with Mock() as agent:
        [request] = check_refresh(agent, make_json, AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{agent.url}/v1",
                                  AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=HOME / "token")
    expect_eq((request.target, request.headers["authorization"]), ("/v1", "second+"), "the request")


@test
def instance_role_is_refreshed():
    roles = "/latest/meta-data/iam/security-credentials/"
    for setting in ("metadata_endpoint", "AWS_EC2_METADATA_SERVICE_ENDPOINT"):
        with Mock() as imds:
            requests = check_refresh(imds, lambda *key: [Reply(body=b"T"), Reply(body=b"r\n"), *make_json(*key)],
                                     **{setting: f"{imds.url}/"})
        expect_eq([(r.method, r.target, r.headers["x-aws-ec2-metadata-token"]) for r in requests],
                  [("PUT", "/latest/api/token", None), ("GET", roles, "T"), ("GET", f"{roles}r", "T")], "the requests")


if __name__ == "__main__":
    main()
