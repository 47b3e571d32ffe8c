#!/usr/bin/env python3
"""cli_produce.py - `weir topics produce`, checked with kcat and librdkafka's Python client."""
import ctypes
import json
import os
import pty
import random
import signal
import socket
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, Producer, TopicPartition
from lib.cluster import NEVER_FENCED, Cluster, expect, expect_eq, main, require_tools, test, wait_for
from lib.logins import Logins
from lib.records import LIMIT_S, SMALL, consume, consume_json, number_lines, produce, read_until, start


def read_with_kcat(c, topic, pattern):
    require_tools("kcat")
    return subprocess.run(["kcat", "-C", "-e", "-q", "-X", "fetch.wait.max.ms=10", "-b", c.bootstrap, "-t", topic,
                           "-f", pattern], stdout=subprocess.PIPE, timeout=LIMIT_S, check=True).stdout


def read_with_python(c, topic, partitions, count):
    reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "check", "enable.auto.commit": False})
    reader.assign([TopicPartition(topic, p, 0) for p in range(partitions)])
    got = []
    wait_for(lambda: got.extend(reader.consume(count, 0.1)) or len(got) >= count, 60, f"{count} records of {topic}")
    reader.close()
    records = [(m.partition(), m.offset(), m.timestamp()[1], m.key(), m.value(), m.headers()) for m in got]
    # confluent_kafka 1.7 drops a reference to None for each null header, which would abort Python at its exit.
    for _ in range(sum(len(headers or ()) for *_, headers in records)):
        ctypes.pythonapi.Py_IncRef(ctypes.py_object(None))
    return sorted(records)


@test
def flags_shape_the_records():
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "2")
        said = produce(c, "t", "-p", 1, "-K", r"\t", "--null", "-", "-H", "a=1", "-H", "a=x=y", "--timestamp",
                       "2020-01-01T00:00:00.5Z", data=b"k\tv\tw\n-\tno key\ngone\t-\n\t\n")
        expect_eq(said, b"produced 4 records to t\n", "the summary")
        totals = json.loads(produce(c, "t", "-p", 1, "-k", "one", "-d", "", "--timestamp", 1577836800501, "-o", "json",
                                    data=b"\xff\xfe\r\n"))
        expect_eq(totals["items"], [{"partition": "t-1", "records": 1, "first_offset": 4, "last_offset": 4}], "totals")
        expect_eq(read_with_kcat(c, "t", "%p %T %K %k %S %s %h|"),
                  b"1 1577836800500 1 k 3 v\tw a=1,a=x=y|1 1577836800500 -1  6 no key a=1,a=x=y|"
                  b"1 1577836800500 4 gone -1  a=1,a=x=y|1 1577836800500 0  0  a=1,a=x=y|"
                  b"1 1577836800501 3 one 4 \xff\xfe\r\n |", "what kcat reads")


@test
def keys_choose_the_partitions_of_java():
    hashes = {"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536,
              "a-little-bit-longer-string": -1486304829, "abc": 479470107}    # of Kafka's Utils.murmur2
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "13")
        produce(c, "t", "-K", ":", data="".join(f"{key}:\n" for key in hashes).encode())
        expect_eq({r["key"]: r["partition"] for r in consume_json(c, "t")},
                  {key: (h & 0x7fffffff) % 13 for key, h in hashes.items()}, "partitions by key")


@test
def every_codec_and_acks_keeps_the_order():
    with Cluster(controller_conf=NEVER_FENCED) as c:
        for number, (codec, acks) in enumerate((("none", 0), ("gzip", 1), ("snappy", "all"), ("lz4", -1), ("zstd", 1))):
            c.weir("topics", "create", codec, "--replicas", "1,2,3")
            lines = b"".join(b"%d %s\n" % (i, b"x" * 200) for i in range(300))
            produce(c, codec, "-z", codec, "--acks", acks, data=lines)
            expect_eq(consume(c, codec, "-f", "-n", 300), lines, f"the records with {codec}")
            expect_eq(read_with_kcat(c, codec, "%s\n"), lines, f"what kcat reads with {codec}")
            expect_eq(c.log_bytes(1, codec)[22] & 7, number, f"the codec of the first batch with {codec}")


@test
def json_lines_copy_a_topic_byte_for_byte():
    rng = random.Random(28)
    samples = [None, b"", b"\0", b"null", b'{"base64":"AA=="}', '\u00e9\U0001f600\u2028\x7f"\\\n'.encode(),
               b"\xed\xa0\x80", bytes(range(256)), rng.randbytes(300000)]
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "from", "to", "-p", "3")
        writer = Producer({"bootstrap.servers": c.bootstrap, "log_level": 0})
        for i, (key, value) in enumerate((k, v) for k in samples[:-1] for v in samples):
            headers = [(rng.choice(["", "h", "\u00e9\n"]), rng.choice(samples[:-1])) for _ in range(i % 4)]
            writer.produce("from", value, key, partition=i % 3, timestamp=1500000000000 - i, headers=headers)
        expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")
        lines = consume(c, "from", "-o", "jsonl")
        produce(c, "to", "-i", "jsonl", data=lines)
        expect(read_with_python(c, "to", 3, 72) == read_with_python(c, "from", 3, 72), "the copy differs")
        produce(c, "to", data=b'{"topic":"from","value":"v"}\n', says="add --input jsonl")

        c.weir("topics", "create", "narrow", "-p", "1")
        line = json.dumps({"partition": 2, "key": "\0\U0001f600", "value": None, "headers": {"a": "1"}}).encode()
        produce(c, "narrow", "-i", "jsonl", data=line, code=1, says=("line 1:", "--repartition"))
        produce(c, "narrow", "-i", "jsonl", "--repartition", "-H", "b=2", "--timestamp", "@1500000000000",
                data=b"\xef\xbb\xbf" + line + b"\r\n\r\n")
        expect_eq(read_with_python(c, "narrow", 1, 1),
                  [(0, 0, 1500000000000, "\0\U0001f600".encode(), None, [("a", b"1"), ("b", b"2")])], "the record")


@test
def a_failure_names_its_line():
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "1", "-c", "max.message.bytes=2000")
        c.weir("topics", "create", "table", "-p", "1", "-c", "cleanup.policy=compact")
        produce(c, "t", data=number_lines(0, 5000) + b"x" * 3000 + b"\nafter\n", code=1,
                says=("line 5001:", "max.message.bytes=2000", "produced 5000 records"))
        produce(c, "t", "-z", "lz4", "-d", "", data=random.Random(1).randbytes(3000), code=1,
                says=("record 1:", "MESSAGE_TOO_LARGE", "max.message.bytes"))
        produce(c, "t", "-K", ":", data=b"k:5000\nbare\n", code=1, says=("line 2:", "--null NULL and write NULL:value"))
        produce(c, "t", "-i", "jsonl", data=b'{"value":"5001"}\n\n{"valeu":"x"}\n', code=1, says=("line 3:", "valeu"))
        produce(c, "t", data="a\nb\n".encode("utf-16"), code=1, says="UTF-16")
        produce(c, "t", "/dev/zero", code=1, says=("line 1:", "64 MiB"))
        produce(c, "t", "-d", "")
        produce(c, "t", c.dir, code=1, says="cannot read")
        expect_eq(consume(c, "t"), number_lines(0, 5002), "exactly the records before each failure")
        produce(c, "t", "--timestamp", "2200-01-01", data=b"v\n", code=1, says=("line 1:", "--timestamp now"))
        produce(c, "table", data=b"v\n", code=1, says=("line 1:", "needs a key"))
        produce(c, "typo", data=b"v\n", code=7, says="no topic typo")
        expect("typo" not in c.weir("topics", "list").stdout, "the missing topic was created")
        produce(c, "t", "-p", 1, code=7, says="no partition t-1")
        produce(c, "t", os.path.join(c.dir, "absent"), code=7, says="cannot open")
        for flags in (("--acks", 2), ("-z", "brotli"), ("-d", r"\q"), ("-K", ""), ("-H", "x"), ("-i", "xml"),
                      ("--timestamp", "soon"), ("--timestamp", 1798349000),
                      ("-X", "acks=0"), ("-X", "no.such=1"), ("-i", "jsonl", "-K", ":")):
            produce(c, "t", *flags, code=2, says="error:")
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            nowhere = f"127.0.0.1:{closed.getsockname()[1]}"
            produce(c, "t", "-b", nowhere, "--timeout", 3600, code=3, says=nowhere)
            consume(c, "t", "-b", nowhere, "--timeout", 3600, code=3, says=nowhere)


@test
def a_large_record_passes_where_the_topic_allows_it():
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "1", "-c", "max.message.bytes=20000000")
        value = random.Random(2).randbytes(10000000)
        produce(c, "t", "-d", "", data=value)
        expect(consume(c, "t", "-F", "%s") == value, "the record differs")


@test
def each_line_is_sent_when_it_arrives():
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "1")
        keyboard, terminal = pty.openpty()
        with start(c, "produce", "t", stdin=terminal) as child:
            for offset in range(2):
                os.write(keyboard, b"%d\n" % offset)
                expect_eq(read_until(child.stdout.fileno(), b"\n"), b"t-0 offset %d\n" % offset, "the acknowledgement")
            os.write(keyboard, b"\x04")
            expect_eq(child.wait(LIMIT_S), 0, "exit code after Ctrl-D")
        os.close(keyboard)
        os.close(terminal)
        with start(c, "produce", "t", stdin=subprocess.PIPE) as child:
            child.stdin.write(b"2\nhalf a li")
            expect_eq(consume(c, "t", "-f", "-n", 3), b"0\n1\n2\n", "the records while the pipe is open")
            child.send_signal(signal.SIGINT)
            expect_eq(child.wait(LIMIT_S), -signal.SIGINT, "exit status of an interrupted import")
        expect_eq(consume(c, "t"), b"0\n1\n2\n", "the records after the interruption")


@test
def a_killed_leader_loses_and_repeats_nothing():
    with Cluster() as c:
        c.weir("topics", "create", "t", "--replicas", "1,2,3", "-c", "min.insync.replicas=2")
        with start(c, "produce", "t", "--timeout", 300, stdin=subprocess.PIPE) as writer, \
                start(c, "consume", "t", "-f", "-n", 4000) as reader:
            writer.stdin.write(number_lines(0, 2000))
            first = read_until(reader.stdout.fileno(), b"\n")
            c.kill(1)
            _, said = writer.communicate(number_lines(2000, 4000), LIMIT_S)
            expect_eq(writer.returncode, 0, f"exit code of produce ({said})")
            expect_eq(first + reader.communicate(timeout=LIMIT_S)[0], number_lines(0, 4000), "the records")
        with start(c, "produce", "t", "-X", "message.timeout.ms=500", stdin=subprocess.PIPE) as writer:
            c.weir("configs", "set", "topics/t", "min.insync.replicas=3")
            writer.stdin.write(b"refused\n")    # and the pipe stays open
            expect_eq(writer.wait(LIMIT_S), 3, "exit code without an acknowledgement")
            expect(b"line 1:" in writer.stderr.read(), "the error does not name the line")


@test
def credentials_and_acls_apply():
    with Logins(brokers=1) as c:
        c.weir("topics", "create", "t", "hidden", "-p", "1")

        def log_in(how, **other):
            login = c.login(how, **other)
            return "-b", login["servers"][0], "--command-config", login["properties"]

        alice, certificate = log_in("SCRAM-SHA-512"), log_in("certificate")
        produce(c, "t", data=b"admin\n")
        for principal in ("alice", "CN=alice"):
            c.weir("acls", "allow", principal, "describe", "topics/t")
        for login in (alice, certificate):
            produce(c, "t", *login, data=b"denied\n", code=5, says=("line 1:", "TOPIC_AUTHORIZATION_FAILED", " write topics/t"))
            consume(c, "t", *login, code=5, says=("TOPIC_AUTHORIZATION_FAILED", " read topics/t"))
        produce(c, "hidden", *alice, data=b"denied\n", code=5, says="TOPIC_AUTHORIZATION_FAILED")
        consume(c, "hidden", *alice, code=5, says="TOPIC_AUTHORIZATION_FAILED")
        for principal in ("alice", "CN=alice"):
            c.weir("acls", "allow", principal, "read,write", "topics/t")
        produce(c, "t", *alice, data=b"scram\n")
        produce(c, "t", *certificate, data=b"certificate\n")
        for login in (alice, certificate):    # without any ACL on a group
            expect_eq(consume(c, "t", *login), b"admin\nscram\ncertificate\n", "the records")
        consume(c, "t", "-g", "g", *alice, code=5, says=("GROUP_AUTHORIZATION_FAILED", "allow alice read groups/g"))
        wrong = log_in("SCRAM-SHA-256", password="wrong")
        expect_eq(c.weir("topics", "list", *wrong, check=False).returncode, 3, "another command's exit code")
        produce(c, "t", *wrong, data=b"x\n", code=3, says="alice")
        consume(c, "t", *wrong, code=3, says="alice")


if __name__ == "__main__":
    main()
