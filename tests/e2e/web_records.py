#!/usr/bin/env python3
"""web_records.py - the routes that create a topic, and that produce, decode and search records."""
import concurrent.futures
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
from urllib.parse import urlencode

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from lib.certs import Authority
from lib.clients import producer, send_ok, values
from lib.cluster import BUILD, Cluster, expect, expect_eq, is_alive, main, test, wait_for
from lib.members import consumer
from lib.schema_registry import SchemaRegistry, encode_avro_long, encode_avro_text, frame
from lib.secure import Secure
from lib.web import CONF, get, get_json, port

SMALL = {**CONF, "num.network.threads": 2, "offsets.topic.num.partitions": 1, "http.actions.enable": "true"}
PERSON = {"type": "record", "name": "Person", "fields": [{"name": "name", "type": "string"}, {"name": "id", "type": "long"}]}
ALICE = encode_avro_text("Alice") + encode_avro_long(4711)
PASSWORD = "sesame-1234"


def act(c, action, body=None, login=None, **query):
    code, _, text = get(c, 1, f"/v1/actions/{action}?{urlencode(query)}", method="POST", headers={"X-Weir-Action": "1"},
                        body=json.dumps(body) if isinstance(body, dict) else body, login=login)
    return f"{code} {text.strip()}"


def expect_response(got, code, phrase):
    expect(got.startswith(str(code)) and phrase in got, f"wanted {code} with {phrase!r}, got {got}")


def search(c, end, **query):
    """Returns the matches in t-0 by offset, and how many records were not decoded."""
    found, undecoded, start = {}, 0, 0
    while start < end:
        page = get_json(c, 1, "/v1/search?" + urlencode({"topic": "t", "ranges": f"0:{start}-{end}", "decode": "true", **query}))
        [part] = page["partitions"]
        expect(part["next"] > start, f"no progress: {page}")
        found |= {m["offset"]: m for m in part["messages"]}
        undecoded, start = undecoded + page.get("undecoded", 0), part["next"]
    return found, undecoded


def fill_topic(c, *records):
    c.create("t", rf=1)
    p = producer(c)
    for record in records:
        send_ok(p, "t", **(record if isinstance(record, dict) else {"value": record}))
    return len(records)


@test
def text_is_found_without_a_registry():
    with Cluster(brokers=1, conf=SMALL) as c:
        n = fill_topic(c, json.dumps('Müller 😀 "q"'), "MÜLLER Łódź Οδός Київ", r"C:\new a\/b \ud83d \u00f", frame(7, ALICE),
                       {"key": (-42).to_bytes(4, "big", signed=True), "value": None},
                       {"key": (2 ** 53 + 1).to_bytes(8, "big"), "value": "€" * 6000}, {"key": "abcd", "value": b"\xff"})
        for text, want in (("müller", [0, 1]), ('😀 "q"', [0]), (r"M\u00fc", [0]), ("łÓDŹ ΟΔΌΣ кИЇВ", [1]), (b"\x9cller", [1]),
                           (r"c:\new", [2]), ("a/b", [2]), ("muller", []), ("alice", [3]), ("-42", [4]), ("9007199254740993", [5])):
            expect_eq(list(search(c, n, text=text)[0]), want, f"records with {text}")
        found, undecoded = search(c, n)
        expect_eq((undecoded, found[3]["value"]["schema_id"], found[3]["value"]["text"]), (1, "7", "Alice"), "the undecoded record")
        expect_eq([found[i]["key"]["format"] for i in (4, 5, 6)], ["int32", "int64", "text"], "formats of keys")
        expect_eq((found[5]["value"]["text"], found[5]["value"]["truncated"]), ("€" * 5461, True), "a long value")
        expect_eq(list(search(c, n, decode="", text="müller")[0][0]["value"]), ["bytes", "base64"], "keys without decode=true")


@test
def records_are_decoded_over_tls_with_credentials():
    with tempfile.TemporaryDirectory() as folder:
        ca, pem = Authority(folder), f"{folder}/both.pem"
        ca.issue(pem)
        options = {"basic.auth.user.info": f"weir:{PASSWORD}", "ssl.truststore.location": ca.pem, "ssl.keystore.location": pem}
        with (SchemaRegistry(pem, ca.pem, f"weir:{PASSWORD}") as registry,
              Cluster(brokers=1, conf=SMALL | {f"schema.registry.{k}": v for k, v in {**options, "url": registry.url}.items()}) as c):
            person, word = registry.register("t-value", PERSON), registry.register("t-key", {"type": "string"})
            n = fill_topic(c, {"key": frame(word, encode_avro_text("k1")), "value": frame(person, ALICE)},
                           frame(99, ALICE), frame(person, ALICE[:3]),
                           {"value": ALICE, "headers": {"__value_schema_id": registry.make_header(person)}},
                           frame(person, encode_avro_text("x" * 20000) + encode_avro_long(4711)))
            found, undecoded = search(c, n, text='"id":4711')
            expect_eq((list(found), undecoded), ([0, 3, 4], 2), "matches, and undecoded records")
            expect_eq([(i, m["value"]["schema_id"]) for i, m in search(c, n)[0].items() if "note" in m["value"]],
                      [(1, "99"), (2, "1")], "records with a note")
            first = get_json(c, 1, "/v1/messages?topic=t&partition=0&decode=true")["messages"][0]
            expect_eq([json.loads(first[part]["text"]) for part in ("key", "value")], ["k1", {"name": "Alice", "id": 4711}], "the record")
            shown = get(c, 1, "/v1/configs?broker=1")[2]
            expect("basic.auth.user.info" in shown and PASSWORD not in shown + c.log_text(1), "the password is shown")


@test
def bad_registry_options_are_refused():
    with tempfile.TemporaryDirectory() as folder:
        for options, phrase in ((f"url=http://weir:{PASSWORD}@127.0.0.1:1", "basic.auth.user.info"), ("url=127.0.0.1:1", "https://HOST:PORT"),
                                (f"url=https://127.0.0.1:1\nschema.registry.ssl.truststore.location={folder}/absent", "absent")):
            with open(f"{folder}/broker.properties", "w") as f:
                f.write(f"node.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs={folder}\n"
                        f"controller.quorum.bootstrap.servers=127.0.0.1:1\nschema.registry.{options}\n")
            done = subprocess.run([f"{BUILD}/weir-broker", f.name, "--check-config"], capture_output=True, text=True, timeout=60, check=False)
            expect(done.returncode == 1 and phrase in done.stderr and PASSWORD not in done.stderr, f"{options}: {done.stderr}")


@test
def a_hung_registry_holds_up_only_decoding():
    with (SchemaRegistry() as registry, concurrent.futures.ThreadPoolExecutor(24) as pool,
          Cluster(brokers=1, conf={**SMALL, "schema.registry.url": registry.url}) as c):
        n = fill_topic(c, *[frame(registry.register("t-value", PERSON), ALICE)] * 3, frame(2, ALICE))
        registry.responding.clear()
        waiting = [pool.submit(get, c, 1, "/v1/search?topic=t&ranges=0:0-3&decode=true") for _ in range(24)]
        wait_for(lambda: registry.requests, 60, "a lookup")
        expect_eq(len(search(c, n, decode="")[0]), n, "records without decoding")
        responses = [w.result() for w in waiting]
        expect_eq({code for code, _, _ in responses}, {200, 429}, "statuses of more searches than the queue takes")
        pages = [json.loads(text) for code, _, text in responses if code == 200]
        expect(all(p["undecoded"] == p["scanned"] for p in pages), f"undecoded records are not counted: {pages}")
        expect_eq(min(p["scanned"] for p in pages), 1, "records of the page whose time ran out")
        registry.responding.set()
        wait_for(lambda: search(c, 3)[1] == 0, 120, "decoding to resume")
        registry.responding.clear()
        pool.submit(search, c, n)
        wait_for(lambda: "/ids/2" in registry.requests[-1], 60, "another lookup")
        os.kill(c.nodes[1]["pid"], signal.SIGTERM)
        wait_for(lambda: not is_alive(c.nodes[1]["pid"]), 60, "the broker to stop")
        expect("clean=1" in c.log_text(1).rpartition(" stopped ")[2], "the stop was not clean")


def post_raw(c, length, *pieces):
    with socket.create_connection(("127.0.0.1", port(c, 1)), timeout=60) as s:
        s.sendall(f"POST /v1/actions/produce?topic=one HTTP/1.1\r\nX-Weir-Action: 1\r\nContent-Length: {length}\r\n\r\n".encode())
        for piece in pieces:
            get(c, 1, "/livez")    # every shard has then read what came before
            s.sendall(piece)
        return s.makefile().read().removeprefix("HTTP/1.1 ")


@test
def topics_are_created_written_and_counted():
    with Cluster(brokers=2, conf=SMALL) as c:
        for name, partitions in (("t", 7), ("one", 1)):
            expect_response(act(c, "create-topic", topic=name, partitions=partitions, replicas=2), 200, "created")
        for query, body, code, phrase in (({"topic": "t"}, None, 409, "exists"), ({}, None, 400, "topic=NAME"),
                                          ({"topic": "u", "replicas": 65537}, None, 400, "too large"),
                                          ({"topic": "u"}, {"config": []}, 400, "configs"),
                                          ({"topic": "u"}, {"configs": [{"key": "nonsense", "value": "1"}]}, 409, "nonsense")):
            expect_response(act(c, "create-topic", body, **query), code, phrase)
        chunked = {"X-Weir-Action": "1", "Transfer-Encoding": "chunked"}
        expect_eq(get(c, 1, "/v1/actions/create-topic?topic=u", method="POST", headers=chunked)[0], 400, "a body that is not read")
        java, chosen = producer(c, partitioner="murmur2"), {}
        for key in ["käse-und-brötchen"[:i] for i in range(16)]:
            java.produce("t", "x", key=key, on_delivery=lambda _, m, key=key: chosen.update({key: m.partition()}))
        expect_eq(java.flush(60), 0, "unsent records")
        for key, partition in chosen.items():
            expect_response(act(c, "produce", {"key": key, "value": "x"}, topic="t"), 200, f"partition {partition} ")
        expect_eq(get_json(c, 1, "/v1/offsets?topic=t")["records"], 32, "the record count")

        send_ok(java, "one", "first")
        for body in (None, "{", "[]", {"value": 1}, {"value": "", "kye": ""}, {"value": "", "headers": [{"value": ""}]}):
            expect_response(act(c, "produce", body, topic="one"), 400, "body")
        expect_response(act(c, "produce", {"value": ""}, topic="one", partition=1), 404, "no such partition")
        expect_response(post_raw(c, 262145), 413, "256 KiB")
        expect_response(post_raw(c, -1), 400, "Content-Length")
        expect_response(post_raw(c, 14, b'{"value"', b':"ab"}'), 200, "offset 1")
        for value in (None, "", "\0" + "x" * 250000):
            expect_response(act(c, "produce", {"value": value}, topic="one"), 200, "Written")
        expect(values(c, "one") == [b"first", b"ab", None, b"", b"\0" + b"x" * 250000], "the values differ")

        for group, topics in (("both", ["t", "one"]), ("other", ["t"])):
            reader = consumer(c, group)
            reader.commit(offsets=[TopicPartition(t, chosen["k"] if t == "t" else 0, 1) for t in topics], asynchronous=False)
            reader.close()
        expect_eq([(g["group"], g["lag"]) for g in get_json(c, 1, "/v1/groups?topic=one")["groups"]], [("both", 4)], "readers")
        expect_response(act(c, "produce", {"value": "x"}, topic="__consumer_offsets"), 409, "internal")


@test
def actions_need_the_users_own_acls():
    with Secure(brokers=1, conf=SMALL) as c:
        c.add_user("alice", PASSWORD)
        login = f"alice:{PASSWORD}"
        expect_response(act(c, "create-topic", topic="t"), 401, "")
        expect_eq(get(c, 1, "/v1/groups?visible=true&topic=t", login=login)[0], 403, "the readers of a hidden topic")
        for action, operation, body in (("create-topic", "create", None), ("produce", "write", {"value": "private-words"})):
            expect_response(act(c, action, body, login, topic="t"), 403, f"User:alice {operation} topics/t")
            c.weir("acls", "allow", "alice", operation, "topics/t")
            wait_for(lambda action=action, body=body: act(c, action, body, login, topic="t").startswith("200"), 60, action)
        expect("private-words" not in c.log_text(1), "the record is in the log")


if __name__ == "__main__":
    main()
