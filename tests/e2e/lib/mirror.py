"""mirror.py - two clusters and a mirror between them.

    with pair() as (source, copy):
        source.weir("topics", "create", "t")
        create(copy, source)                  # named "m"
        wait_caught_up(copy, source, "t")
        expect_same_batches(copy, source, "t")
        promote(copy)

A source needs only the attribute `bootstrap`, so it may be Apache Kafka.  Offsets and batches are read
with plain Kafka requests over PLAINTEXT, independently of what the mirror reports.
"""
import contextlib
import functools
import json
import re
import struct
import subprocess

from lib import shape
from lib.cluster import WEIR, Cluster, Failed, expect, expect_eq, wait_for
from lib.msg import call_at

NAME = "m"
# Groups form at once, and the coordinators' topics are small.
CONF = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1}


@contextlib.contextmanager
def pair(source_brokers=1, copy_brokers=1, source_conf=None, copy_conf=None):
    with Cluster(source_brokers, {**CONF, **(source_conf or {})}) as source, \
         Cluster(copy_brokers, {**CONF, **(copy_conf or {})}) as copy:
        yield source, copy


def create(copy, source, *flags, name=NAME, topics=".*", groups=".*"):
    return copy.json("mirror", "create", name, "--from", source.bootstrap, "--topics", topics, "--groups", groups, *flags)


def describe(copy, *topics, name=NAME):
    """The shape is in `weir mirror describe --help`."""
    return copy.json("mirror", "describe", name, *topics)


def describe_topic(copy, topic, name=NAME):
    """None while the mirror has not created it."""
    return next((t for t in describe(copy, name=name)["topics"] if t["topic"] == topic), None)


def wait_topic_state(copy, topic, state, name=NAME, seconds=60):
    """active, paused, draining, stopping, promoted, failing-over, failed-over, detached or sealed."""
    def find():
        found = describe_topic(copy, topic, name)
        return found if found and found["state"] == state else None
    return wait_for(find, seconds, f"{topic} to be {state}")


def wait_partition_state(copy, topic, state, partition=0, name=NAME, seconds=60):
    """copying, idle, waiting, diverged, gap, stale or invalid.  Returns the partition's description."""
    def find():
        partitions = (describe_topic(copy, topic, name) or {}).get("partitions", [])
        return next((p for p in partitions if (p["partition"], p["state"]) == (partition, state)), None)
    return wait_for(find, seconds, f"{topic}-{partition} to be {state}")


def promote(copy, *args, name=NAME):
    return copy.weir("mirror", "promote", name, *args, timeout=120)


def failover(copy, *args, name=NAME):
    """Returns the report."""
    return copy.json("mirror", "failover", name, "--yes", *args)


def find_leaders(c, topic):
    """{partition: address}; None while the topic or one of its leaders is missing."""
    for address in c.bootstrap.split(","):
        try:
            metadata = call_at(address, "Metadata", 9, topics=[{"name": topic}], allow_auto_topic_creation=False)
        except (OSError, Failed):
            continue
        brokers = {b["node_id"]: f"{b['host']}:{b['port']}" for b in metadata["brokers"]}
        leaders = {p["partition_index"]: brokers.get(p["leader_id"]) for p in metadata["topics"][0]["partitions"]}
        return leaders if leaders and all(leaders.values()) else None
    return None


def read_offsets(c, topic, timestamp=-1):
    """The high watermarks, or with -2 the log starts, by partition; None while one is unknown."""
    offsets = []
    for partition, address in sorted((find_leaders(c, topic) or {}).items()):
        asked = [{"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}]
        try:
            found = call_at(address, "ListOffsets", 5, replica_id=-1, topics=asked)["topics"][0]["partitions"][0]
        except (OSError, Failed):
            return None
        if found["error_code"]:
            return None
        offsets.append(found["offset"])
    return offsets or None


def wait_caught_up(copy, source, *topics, seconds=60):
    """Until each topic has the source's partitions and high watermarks."""
    for topic in topics:
        def is_equal(topic=topic):
            ends = read_offsets(source, topic)
            return ends and ends == read_offsets(copy, topic)
        wait_for(is_equal, seconds, f"the copy of {topic} to catch up")


def fetch_batches(address, topic, partition):
    """None after an error, such as a change of leader."""
    asked = [{"name": topic, "partitions": [{"partition_index": partition, "timestamp": -2}]}]
    offset = call_at(address, "ListOffsets", 5, replica_id=-1, topics=asked)["topics"][0]["partitions"][0]["offset"]
    batches = []
    while True:
        asked = [{"topic": topic, "partitions": [{"partition": partition, "fetch_offset": offset, "partition_max_bytes": 8 << 20}]}]
        found = call_at(address, "Fetch", 12, topics=asked)["responses"][0]["partitions"][0]
        if found["error_code"]:
            return None
        data, at = found["records"] or b"", 0
        while at + 12 <= len(data) and (end := at + 12 + struct.unpack_from(">i", data, at + 8)[0]) <= len(data):
            batches.append(data[at:end])
            offset = struct.unpack_from(">q", data, at)[0] + struct.unpack_from(">i", data, at + 23)[0] + 1
            at = end
        if at == 0 or offset >= found["high_watermark"]:
            return batches


def read_batches(c, topic, partition=0):
    """The raw batches from the log start to the high watermark, markers included."""
    def read():
        leaders = find_leaders(c, topic)
        with contextlib.suppress(OSError):
            batches = leaders and fetch_batches(leaders[partition], topic, partition)
            return None if batches is None else [batches]
        return None
    return wait_for(read, 30, f"the batches of {topic}-{partition}")[0]


def expect_same_batches(copy, source, *topics):
    """Byte for byte, in every partition.  Returns the number of batches."""
    count = 0
    for topic in topics:
        for partition in wait_for(lambda topic=topic: find_leaders(source, topic), 30, f"the leaders of {topic}"):
            want, got = read_batches(source, topic, partition), read_batches(copy, topic, partition)
            for a, b in zip(want, got, strict=False):
                expect(a == b, f"{topic}-{partition} differs at offset {struct.unpack_from('>q', a)[0]}")
            expect_eq(len(got), len(want), f"batches of {topic}-{partition}")
            count += len(want)
    return count


def run(c, *args, code=0, says=()):
    """Runs `weir mirror`, and expects the exit code and the phrases.  Returns stdout and stderr together."""
    done = c.weir("mirror", *args, check=False, timeout=120)
    text = done.stdout + done.stderr
    expect_eq(done.returncode, code, f"exit code of mirror {' '.join(args)} ({text})")
    for phrase in [says] if isinstance(says, str) else says:
        expect(phrase in " ".join(text.split()), f"mirror {' '.join(args)} does not say {phrase!r}: {text}")
    return text


@functools.cache
def read_shapes():
    text = subprocess.run([WEIR, "reference"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return dict(re.findall(r"^## weir mirror ([\w-]+)\n.*?^`-o json`: `([^\n]*)`$", text, re.M | re.S))


def run_json(c, verb, *args, code=0):
    """The same with -o json, whose output must have the documented shape."""
    done = c.weir("mirror", verb, *args, "-o", "json", check=False, timeout=120)
    expect_eq(done.returncode, code, f"exit code of mirror {verb} {' '.join(args)} ({done.stdout}{done.stderr})")
    answer = json.loads(done.stdout)
    shape.check(answer, read_shapes()[verb])
    return answer
