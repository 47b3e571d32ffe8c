#!/usr/bin/env python3
"""cli_schemas.py - `weir topics consume` and `produce` with a schema registry."""
import base64
import json
import os
import struct
import sys
import tempfile
from pathlib import Path
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Producer
from lib import mirror
from lib.certs import Authority
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.records import LIMIT_S, SMALL, consume, consume_json, produce, read_until, start
from lib.schema_registry import SchemaRegistry, encode_avro_long, encode_avro_text, frame

CITY = {"type": "record", "name": "City", "fields": [{"name": "name", "type": "string"}]}
ORDER = {"type": "record", "name": "Order", "fields": [{"name": "n", "type": "long"}, {"name": "to", "type": "City"}]}
PROTO = 'syntax = "proto3"; import "c.proto"; message First { int32 n = 1; } message Second { City to = 1; }'
TEA = frame(1, encode_avro_text("tea"))
SECRET = "s3cret"


def write_records(c, topic, *records):
    """Creates the topic.  A record is a value, or the arguments of Producer.produce."""
    c.weir("topics", "create", topic, "-p", "1")
    writer = Producer({"bootstrap.servers": c.bootstrap, "log_level": 0})
    for record in records:
        writer.produce(topic, **(record if isinstance(record, dict) else {"value": record}))
    expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")


def register_orders(registry):
    registry.register("t-key", '"string"')
    registry.register("shop/city", CITY)
    return registry.register("t-value", ORDER, references=[{"name": "City", "subject": "shop/city", "version": 1}])


def register_proto(registry):
    registry.register("c.proto", 'syntax = "proto3"; message City { string name = 1; }', "PROTOBUF")
    return registry.register("proto", PROTO, "PROTOBUF", [{"name": "c.proto", "subject": "c.proto", "version": 1}])


def encode_order(n, city):
    return encode_avro_long(n) + encode_avro_text(city)


@test
def records_are_decoded_and_searched():
    with Cluster(**SMALL) as c, SchemaRegistry() as registry:
        avro, proto, plain = register_orders(registry), register_proto(registry), registry.register("j", {}, "JSON")
        first, decode = frame(avro, encode_order(4711, "Köln")), ("t", "--schema-registry", registry.url)
        write_records(c, "t", {"key": TEA, "value": first}, frame(99, b"\6lost"), first[:-1], {"key": TEA}, b"text",
                      frame(proto, b"\2\2\n\6\n\4Oslo"), frame(plain, b'{"to":\n"K\\u00f6ln \\"Ost\\""}'),
                      {"value": b"\n\6\n\4Bern", "headers": {"__value_schema_id": registry.make_header(proto) + b"\2\2"}})
        stored, got = consume_json(c, "t"), consume_json(c, *decode)
        expect_eq(stored[0]["value"], {"base64": base64.b64encode(first).decode()}, "a value without the flag")
        expect("value_schema" not in stored[0], "a new key without the flag")
        expect_eq([r["value"] for r in got],
                  [{"n": 4711, "to": {"name": "Köln"}}, stored[1]["value"], stored[2]["value"], None, "text",
                   {"to": {"name": "Oslo"}}, {"to": 'Köln "Ost"'}, {"to": {"name": "Bern"}}], "the values")
        expect_eq([r["offset"] for r in got if r["key"] == "tea"], [0, 3], "the records with keys")
        expect_eq([r["offset"] for r in got if "error" in (r["value_schema"] or {})], [1, 2], "the records with notes")
        expect_eq(got[0]["value_schema"], {"id": str(avro), "type": "AVRO"}, "a value's schema")
        expect_eq(json.loads(consume(c, *decode, "-o", "json")), {"kind": "DecodedRecordList", "version": 1, "items": got}, "-o json")
        expect_eq(consume(c, *decode, "-n", 2, "-F", r"%k %K %k{hex} %s\n", says="1 key or value was not").decode(),
                  f'"tea" 9 {TEA.hex()} {{"n":4711,"to":{{"name":"Köln"}}}}\n'
                  " -1  [schema 99: the registry has no such schema] lost\n", "formatted records")
        expect_eq(consume(c, "t", "--decode", "-n", 1, says="--schema-registry URL").decode(),
                  f"[schema {avro}: no schema registry is configured] Köln\n", "a value without a registry")
        for flags, offsets in ((("KÖLN",), b"06"), (("4711",), b"0"), (('"ost"',), b"6"), (("tea",), b"03"),
                               (("lost",), b"1"), (("schema",), b"7"), (("oslo", "-n", 1), b"5"), (("Paris",), b"")):
            expect_eq(consume(c, *decode, "-F", "%o", "--search", *flags), offsets, f"the matches of {flags}")
        consume(c, *decode, "--search", "Paris", says="the first: the registry has no such schema")
        expect_eq(consume(c, "t", "--search", "TEXT"), b"text\n", "a search without decoding")
        consume(c, "t", "--search", "x", "-g", "g", code=2, says="--search or --group")

        write_records(c, "numbers", *({"key": struct.pack(">q", i << 32), "value": TEA} for i in range(5000)))
        registry.requests.clear()
        expect_eq([r["value"] for r in consume_json(c, "numbers", *decode[1:])], ["tea"] * 5000, "values of integer keys")
        expect(len(registry.requests) < 1000, f"{len(registry.requests)} lookups for integer keys")


@test
def json_lines_are_encoded():
    with Cluster(**SMALL) as c, SchemaRegistry() as registry:
        avro, proto = register_orders(registry), register_proto(registry)
        plain, url = registry.register(":.eu:j", {}, "JSON"), ("--schema-registry", registry.url)
        order, deep = b'{"n":9007199254740993,"to":{"name":"Rom"}}', b"[" * 50 + b"]" * 50
        payload = encode_order(2**53 + 1, "Rom")
        write_records(c, "t", {"value": payload, "headers": {"__value_schema_id": registry.make_header(avro), "a": "b"}})
        c.weir("topics", "create", "copy", "other", "-p", "1")
        produce(c, "t", *url, "--key-schema", "latest", "--value-schema", "latest", "-K", "|", "--null", "-",
                data=b'\xef\xbb\xbf"tea"|' + order + b'\r\n\r\n"tea"|-\r\n')
        lines = consume(c, "t", *url, "-o", "jsonl")
        produce(c, "copy", "-i", "jsonl", data=lines, code=1, says="encode it with --value-schema")
        produce(c, "copy", *url, "-i", "jsonl", "--key-schema", 1, "--value-schema", "t-value:1", data=lines)
        expect_eq(consume(c, "copy", "-F", "%k%s%h;", "--null", "-"),
                  b"-%sa=b;%s;%s-;" % (frame(avro, payload), TEA + frame(avro, payload), TEA), "the copy")

        encode = ("other", *url, "--value-schema")
        produce(c, *encode, "proto", "--value-message", "Second", data=b'{"to":{"name":"Oslo"}}')
        produce(c, *encode, ":.eu:j", "-i", "jsonl", data=b'{"value": %s }' % deep)
        produce(c, *encode, avro, data=order + b'\n{"n":"x"}\n' + order, code=1, says="line 2: cannot encode the value")
        produce(c, *encode, plain, "-i", "jsonl", data=consume(c, "copy", "--decode", "-o", "jsonl"), code=1,
                says="was not decoded")
        for args, code, says in (((*encode, "latest"), 7, "other-value"), ((*encode, 99), 7, "no such schema"),
                                 ((*encode, avro, "--value-message", "M"), 1, "only Protobuf"),
                                 (("other", *url), 2, "--value-schema"), (("other", "--key-schema", 1), 2, "needs a registry"),
                                 (("other", "--key-message", "M"), 2, "needs --key-schema")):
            produce(c, *args, data=order, code=code, says=says)
        registry.is_down = True
        produce(c, *encode, avro, data=order, code=3, says=registry.url)
        expect_eq(consume(c, "other", "-F", "%s"),
                  frame(proto, b"\2\2\n\6\n\4Oslo") + frame(plain, deep) + frame(avro, payload), "the encoded values")


@test
def reading_continues_while_the_registry_is_down_or_slow():
    with Cluster(**SMALL) as c, SchemaRegistry() as registry, SchemaRegistry() as dead:
        register_orders(registry)
        write_records(c, "t", *[TEA] * 500)
        dead.is_down = registry.is_down = True
        with start(c, "consume", "t", "--schema-registry", registry.url, "--from", -1, "-f") as child:
            expect(read_until(child.stdout.fileno(), b"\n").endswith(b"] tea\n"), "no note in an outage")
            registry.is_down = False
            wait_for(lambda: produce(c, "t", data=TEA) and read_until(child.stdout.fileno(), b"\n") == b'"tea"\n',
                     60, "decoding to resume")
        expect_eq(consume(c, "t", "-n", 1, "--schema-registry", f"{dead.url}, {registry.url}/"), b'"tea"\n', "a second URL")
        registry.responding.clear()
        expect_eq(consume(c, "t", "-n", 500, "--schema-registry", registry.url).count(b"in time] tea\n"), 500, "the notes")


@test
def credentials_and_tls_reach_only_their_registry():
    with Cluster(**SMALL) as c, tempfile.TemporaryDirectory() as d, mock.patch.dict(
            os.environ, XDG_CONFIG_HOME=d, XDG_STATE_HOME=d):
        ca, path = Authority(d), f"{d}/client.properties"
        ca.issue(f"{d}/both.pem")
        write_records(c, "t", TEA)

        def check(says, url, *options, flags=(), code=0):
            Path(path).write_text("\n".join([f"schema.registry.url={url}", *options]))
            done = c.weir("topics", "consume", "t", "--decode", "--command-config", path, *flags, check=False)
            text = done.stdout + done.stderr
            expect(done.returncode == code and says in text and SECRET not in text, f"{url} with {options}: {text}")

        user = f"basic.auth.user.info=ann:{SECRET}"
        trust, key = f"schema.registry.ssl.truststore.location={ca.pem}", f"schema.registry.ssl.keystore.location={d}/both.pem"
        with SchemaRegistry(f"{d}/both.pem", ca.pem, f"ann:{SECRET}") as secure, SchemaRegistry(token=SECRET) as bearer, \
                SchemaRegistry() as other:
            for registry in (secure, bearer, other):
                register_orders(registry)
            with_user = secure.url.replace("//", f"//ann:{SECRET}@")
            check('"tea"', with_user, trust, key)
            check("TLS handshake failed", with_user, key)
            check(f"[schema 1: {secure.url}", with_user, trust)
            check("status 401", secure.url, trust, key, user + "x")
            check("schema.registry.ssl", secure.url, trust + "x", code=2)
            check("USER:PASSWORD", secure.url, f"basic.auth.user.info={SECRET}", code=2)
            check("USER_INFO", secure.url, "basic.auth.credentials.source=SASL_INHERIT", code=2)
            for url in (f"{other.url}/{SECRET}@x", f"file://{path}", other.url.removeprefix("http://")):
                check("must be like", url, code=2)
            with mock.patch.dict(os.environ, http_proxy=other.url, no_proxy="", NO_PROXY=""):
                check('"tea"', bearer.url, f"bearer.auth.token={SECRET}")
            bearer.redirect_to = other.url
            check("redirects are not followed", bearer.url, user)
            expect_eq(other.requests, [], "requests to a proxy or after a redirect")
            check('"tea"', secure.url, trust, key, user, flags=("--schema-registry", other.url))
            expect_eq(other.authorizations, {None}, "the credentials that another registry got")

            c.weir("profile", "create", "file", "--command-config", path)
            c.weir("profile", "create", "flag", "--schema-registry", other.url)
            with mock.patch.object(c, "bootstrap", None):
                for name in ("file", "flag"):
                    read = ("topics", "consume", "t", "--profile", name)
                    expect_eq(c.weir(*read, "--decode").stdout, '"tea"\n', f"profile {name}")
                    expect_eq(c.weir(*read).stdout.encode(), TEA + b"\n", f"profile {name} without the flag")
                shown = c.weir("profile", "describe", "file").stdout
            expect(secure.url in shown and SECRET not in shown, shown)


@test
def groups_and_share_groups_decode_committed_records():
    conf = {**SMALL["conf"], "share.coordinator.state.topic.num.partitions": 1}
    with Cluster(**{**SMALL, "conf": conf}) as c, SchemaRegistry() as registry:
        register_orders(registry)
        write_records(c, "t", frame(99, b""), None)
        writer = Producer({"bootstrap.servers": c.bootstrap, "transactional.id": "x", "log_level": 0})
        writer.init_transactions(LIMIT_S)
        for text, finish in (("aborted", writer.abort_transaction), ("kept", writer.commit_transaction)):
            writer.begin_transaction()
            writer.produce("t", encode_avro_text(text), headers={"__value_schema_id": registry.make_header(1)})
            writer.flush(LIMIT_S)
            finish(LIMIT_S)
        c.weir("configs", "set", "groups/queue", "share.auto.offset.reset=earliest", "share.isolation.level=read_committed")
        for group in (("-g", "g"), ("-g", "queue", "--share")):
            read = ("t", "--schema-registry", registry.url, "--null", "-", *group)
            expect_eq(sorted(consume(c, *read, "-f", "-n", 3).splitlines()),
                      [b'"kept"', b"-", b"[schema 99: the registry has no such schema]"], f"the records of {group}")
            expect_eq(consume(c, *read), b"", f"the rest of {group}")


@test
def backups_and_mirrors_warn_when_they_leave_out_the_schemas():
    with mirror.pair() as (source, copy), tempfile.TemporaryDirectory() as d:
        def warns(c, *args):
            return "leaves out _schemas" in c.weir(*args).stderr

        backup = (source, "backup", "create", f"{d}/backup")
        plan = (copy, "mirror", "create", "plan", "--from", source.bootstrap, "--dry-run", "--topics")
        write_records(source, "t", TEA)
        expect_eq([warns(*backup, "t"), warns(*plan, "t")], [False, False], "warnings without a registry")
        write_records(source, "_schemas")
        expect_eq([warns(*backup, "t"), warns(*backup, "t", "_schemas"), warns(*backup)], [True, False, False], "backups")
        expect_eq([warns(*plan, "t"), warns(*plan, ".*", "--exclude-topics", "_.*"), warns(*plan, ".*")],
                  [True, True, False], "mirrors")
        mirror.create(copy, source, topics="_schemas")
        wait_for(lambda: not warns(*plan, "t"), 60, "no warning once another mirror copies the topic")


if __name__ == "__main__":
    main()
