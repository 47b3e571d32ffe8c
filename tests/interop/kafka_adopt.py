#!/usr/bin/env python3
"""kafka_adopt.py - Apache Kafka's brokers write their directories and end; Weir goes on with them."""
import glob
import hashlib
import json
import os
import shutil
import subprocess
import tempfile

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka import admin as A

from apps.fetch import java
from apps.story import expect_eq, wait_for
from lib.cluster import PORT_STEP, WEIR, Cluster, expect, free_base_port, main, test
from lib.member import NOT_HERE, coordinator
from lib.msg import call_at
from lib.share_consumer import ACCEPT, RELEASE, ShareConsumer, configure_group

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
# Java's hashes of these names are negative, and their absolute values select other partitions than their lower 31 bits.
CONSUMER_GROUP, SHARE_GROUP = "invoicing", "packers"
SHARE_GROUPS = [SHARE_GROUP, "workers", "couriers"]
TOPICS = {"orders": 3, "table": 1, "paid": 1, "again": 1}
OPTIONS = """controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
share.coordinator.state.topic.num.partitions=7
group.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=500
log.cleaner.dedupe.buffer.size=4000000
log.index.size.max.bytes=120000
metadata.log.max.record.bytes.between.snapshots=4000
initial.broker.registration.timeout.ms=600000
broker.session.timeout.ms=120000
controller.quorum.fetch.timeout.ms=20000
controller.quorum.election.timeout.ms=5000
controller.quorum.request.timeout.ms=20000
"""


class Kafka:
    """Three brokers that are controllers, too; or, apart, with a controller of their own that knows KIP-853."""

    def __init__(self, version, home, apart):
        self.java = java(f"kafka-server-{version}", f"org.apache.kafka:kafka_2.13:{version}")
        self.dir, self.apart, self.base, self.nodes = home, apart, free_base_port(4), {}
        self.bootstrap = ",".join(self.address(n) for n in (1, 2, 3))
        self.brokers = {n: {"address": self.address(n)} for n in (1, 2, 3)}
        self.has_share_groups = version >= "4.4"

    def address(self, n, controller=0):
        return f"127.0.0.1:{self.base + PORT_STEP * (n - 1) + controller}"

    def start(self, n):
        roles = {} if n == 4 else {"broker": f"PLAINTEXT://{self.address(n)}"}
        if n == 4 or not self.apart:
            roles["controller"] = f"CONTROLLER://{self.address(n, 1)}"
        quorum = f"bootstrap.servers={self.address(4, 1)}" if self.apart else \
            "voters=" + ",".join(f"{i}@{self.address(i, 1)}" for i in (1, 2, 3))
        path = f"{self.dir}/{n}.properties"
        with open(path, "w") as f:
            f.write(f"{OPTIONS}node.id={n}\nprocess.roles={','.join(roles)}\nlisteners={','.join(roles.values())}\n"
                    f"controller.quorum.{quorum}\nlog.dirs={self.dir}/{n}\n")
        subprocess.run([*self.java, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", path,
                        "--add-scram", "SCRAM-SHA-256=[name=alice,password=secret]", *["--standalone"] * (n == 4)],
                       check=True, capture_output=True, timeout=300)
        with open(f"{self.dir}/{n}.out", "w") as out:
            self.nodes[n] = subprocess.Popen([*self.java, "kafka.Kafka", path], stdout=out, stderr=out)

    def is_up(self):
        expect(all(p.poll() is None for p in self.nodes.values()), "one of Kafka's nodes has ended")
        try:
            return len(A.AdminClient(conf(self)).list_topics(timeout=3).brokers) == 3
        except KafkaException:
            return False

    def live(self):
        """What was there at the end.  Apart they stop in order, otherwise they are killed."""
        try:
            for n in [4] * self.apart + [1, 2, 3]:
                self.start(n)
            wait_for(self.is_up, 600, "Kafka's brokers")
            found = fill(self)
            for n in sorted(self.nodes) * self.apart:
                self.nodes[n].terminate()
                self.nodes[n].wait(300)
            return found
        finally:
            for p in self.nodes.values():
                p.kill()
            for p in self.nodes.values():
                p.wait()


def conf(c, **more):
    return {"bootstrap.servers": c.bootstrap, "log_level": 0, **{k.replace("_", "."): v for k, v in more.items()}}


def done(futures):
    return [f.result() for f in futures.values()]


def send(p, topic, values, keys=50):
    failed = []
    for i, v in enumerate(values):
        p.produce(topic, v, key=str(i % keys), on_delivery=lambda e, _: e and failed.append(e))
    expect_eq((p.flush(300), failed), (0, []), f"records of {topic} that are not acknowledged")


def read(c, topic):
    """[partition, offset, digest] of all that is committed."""
    r = Consumer(conf(c, group_id="none", enable_partition_eof=True, enable_auto_commit=False))
    r.assign([TopicPartition(topic, p, -2) for p in range(TOPICS[topic])])
    got, ended = [], set()

    def is_read():
        for m in r.consume(5000, 0.2):
            if not m.error():
                got.append([m.partition(), m.offset(), hashlib.sha1(m.key() + m.value()).hexdigest()])
            elif m.error().code() == KafkaError._PARTITION_EOF:
                ended.add(m.partition())
        return len(ended) == TOPICS[topic]
    wait_for(is_read, 300, f"{topic} to be read")
    r.close()
    return sorted(got)


def give_rights(k):
    read_topic = {"operation": 3, "permission_type": 3}
    call_at(k.address(1), "CreateAcls", 3, creations=[
        {"resource_type": 2, "resource_name": "orders", "principal": who, "host": "*", **read_topic} for who in ("User:alice", "User:bob")])
    call_at(k.address(1), "DeleteAcls", 3, filters=[{"resource_type_filter": 2, "principal_filter": "User:bob", **read_topic}])
    call_at(k.address(1), "AlterClientQuotas", 1, entries=[
        {"entity": [{"entity_type": "user", "entity_name": "alice"}], "ops": [{"key": "producer_byte_rate", "value": 123456}]}])


def fill_share_groups(k):
    """Of the ten records, 0 to 2 and 6 are accepted, and the others are released once."""
    for group in SHARE_GROUPS:
        configure_group(k, group, share_auto_offset_reset="earliest", share_delivery_count_limit=7)
        with ShareConsumer(k, group, "again") as consumer:
            records = sorted(consumer.take(10, 300), key=lambda r: r.offset)
            consumer.settle([*records[:3], records[6]], ACCEPT)
            consumer.settle([*records[3:6], *records[7:]], RELEASE)
    got = call_at(k.address(1), "UpdateFeatures", 2, timeout_ms=60000,
                  feature_updates=[{"feature": "share.version", "max_version_level": 1, "upgrade_type": 2}])
    expect_eq(got["error_code"], 0, f"lowering share.version: {got}")


def check_share_groups(c, had_them):
    levels = {f["name"]: f["max_version_level"] for f in call_at(c.brokers[1]["address"], "ApiVersions", 3, client_software_name="test",
                                                                 client_software_version="1")["finalized_features"]}
    expect_eq(levels["share.version"], 1 if had_them else 2, "share.version")
    if not had_them:
        return
    expect("7" in c.weir("configs", "get", f"groups/{SHARE_GROUP}", "share.delivery.count.limit").stdout, "the group's config")

    def describe():
        home = coordinator(c, SHARE_GROUP)
        got = home and call_at(home, "ShareGroupDescribe", 1, group_ids=[SHARE_GROUP])["groups"][0]
        return got and got["error_code"] not in NOT_HERE and (got["error_code"], got["group_state"])
    expect_eq(wait_for(describe, 60, "the share group's coordinator"), (0, "Empty"), "the share group")
    for group in SHARE_GROUPS:
        with ShareConsumer(c, group, "again") as consumer:
            expect_eq(sorted((r.offset, r.deliveries) for r in consumer.take(6)), [(n, 2) for n in (3, 4, 5, 7, 8, 9)],
                      f"the deliveries of {group}")


def fill(k):
    admin, small = A.AdminClient(conf(k)), {"segment.bytes": "1048576"}
    configs = {"orders": {**small, "retention.ms": "999999999", "preallocate": "true"},
               "table": {**small, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"}}
    done(admin.create_topics([A.NewTopic("again", 2, 3)], operation_timeout=60))
    done(admin.delete_topics(["again"], operation_timeout=60))
    done(admin.create_topics([A.NewTopic(t, n, 3, config=configs.get(t, {})) for t, n in TOPICS.items()], operation_timeout=60))
    give_rights(k)
    done(admin.alter_configs([A.ConfigResource("broker", "1", set_config={"log.cleaner.threads": "2", "plugin.of.ours": "1"})]))
    p = Producer(conf(k, enable_idempotence=True, batch_size=20000, compression_type="lz4"))
    for topic, n in (("orders", 5000), ("table", 2500), ("again", 10)):
        send(p, topic, [os.urandom(1000) for _ in range(n)])
    t = Producer(conf(k, transactional_id="payer", transaction_timeout_ms=900000))
    t.init_transactions(300)
    for end in (t.commit_transaction, t.abort_transaction, t.commit_transaction, lambda _: None):
        t.begin_transaction()
        send(t, "paid", [os.urandom(10) for _ in range(5)])
        end(300)
    r = Consumer(conf(k, group_id=CONSUMER_GROUP, enable_auto_commit=False))
    r.subscribe(["orders"])
    wait_for(lambda: r.poll(0.2) or r.assignment(), 300, "the group")
    r.commit(offsets=[TopicPartition("orders", i, 100 + i) for i in range(3)], asynchronous=False)
    r.close()
    if k.has_share_groups:
        fill_share_groups(k)

    def is_compacted(n):
        last = max(int(os.path.basename(f)[:20]) for f in glob.glob(f"{k.dir}/{n}/table-0/*.log"))
        with open(f"{k.dir}/{n}/cleaner-offset-checkpoint") as f:
            return f"table 0 {last}\n" in f.read()
    wait_for(lambda: all(map(is_compacted, (1, 2, 3))), 300, "Kafka to compact")
    return {topic: read(k, topic) for topic in TOPICS}


def files(home):
    return {f: (os.stat(f).st_size, os.stat(f).st_mtime_ns) for base, _, names in os.walk(home)
            for f in (os.path.join(base, n) for n in names)}


def adopt(code, *args):
    got = subprocess.run([WEIR, "storage", "adopt", *args], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
    expect_eq(got.returncode, code, got.stdout + got.stderr)
    return got.stdout + got.stderr


def expect_refusal(c):
    got = subprocess.run([WEIR + "-broker", *glob.glob(c.brokers[1]["dir"] + "/*.properties")],
                         capture_output=True, text=True, timeout=60)
    expect(got.returncode and "weir storage adopt" in got.stderr, f"a broker on Kafka's directory: {got.stderr}")


def take_over(c, home, n_internal):
    """The local cluster lends its files of options."""
    c.weir("local", "down")
    data = {n: os.path.join(node["dir"], "data") for n, node in c.nodes.items()}
    for n, path in data.items():
        shutil.rmtree(path)
        if n in c.brokers:
            shutil.move(f"{home}/{n}", path)
    expect_refusal(c)
    dirs = [data[n] for n in c.brokers] + glob.glob(f"{home}/4")
    into, before = ["--into", data[101] + "/weir-controller", "--id", "101"], files(c.dir)
    expect("controllers" in adopt(6, dirs[0], *into, "--yes"), "one broker's word is taken for the newest")
    expect("plugin.of.ours" in adopt(6, *dirs, *into), "what stays behind is not named")
    adopt(0, *dirs, *into, "--dry-run")
    expect_eq(files(c.dir), before, "files, before anybody said yes")
    adopt(0, dirs[2], "--yes")
    told = json.loads(adopt(0, *dirs, *into, "--yes", "-o", "json"))
    expect_eq((told["cluster_id"], told["topics"], told["acls"]), (CLUSTER_ID, len(TOPICS) + n_internal, 1), "what is told")
    c.check_files()
    c.weir("local", "up")
    c.refresh()
    expect("stop" in adopt(6, *dirs, "--yes"), "directories in use")


def logs_in(c):
    """With the password that Kafka knew, at a second listener."""
    address = f"127.0.0.1:{free_base_port(1)}"
    with open(glob.glob(c.brokers[1]["dir"] + "/*.properties")[0], "a") as f:
        f.write(f"listeners=PLAINTEXT://{c.brokers[1]['address']},SASL_PLAINTEXT://{address}\nsasl.enabled.mechanisms=SCRAM-SHA-256\n")
    c.restart(1)
    alice = A.AdminClient(conf(c, bootstrap_servers=address, security_protocol="SASL_PLAINTEXT", sasl_mechanisms="SCRAM-SHA-256",
                               sasl_username="alice", sasl_password="secret"))
    expect("orders" in alice.list_topics(timeout=30).topics, "alice sees no topic")


def goes_on(home, had, had_share_groups):
    with Cluster() as c:
        take_over(c, home, 2 + had_share_groups)
        for topic in TOPICS:
            c.wait_isr(topic, [1, 2, 3])
            got = read(c, topic)
            last = -50 if topic == "table" else 0     # each replica has compacted by itself
            expect(got and got[last:] == had[topic][last:], f"{topic}: {len(got)} records, Kafka had {len(had[topic])}")
        expect_eq(glob.glob(c.dir + "/*/data/*-stray"), [], "directories of other topics' ids")
        expect_eq(c.json("cluster", "info")["cluster_id"], CLUSTER_ID, "cluster")
        state = c.weir("metadata", "snapshot", "show", "-o", "jsonl").stdout
        for word in ("999999999", "123456", "compact", "log.cleaner.threads", "User:alice"):
            expect(word in state, f"{word} has not come along")
        r = Consumer(conf(c, group_id=CONSUMER_GROUP))
        expect_eq([p.offset for p in r.committed([TopicPartition("orders", i) for i in range(3)], 60)], [100, 101, 102], "offsets")
        r.close()
        check_share_groups(c, had_share_groups)
        t = Producer(conf(c, transactional_id="payer"))    # aborts what was open
        t.init_transactions(60)
        t.begin_transaction()
        send(t, "paid", [b"new"])
        t.commit_transaction(60)
        wait_for(lambda: len(read(c, "paid")) == 11, 60, "what was committed, and nothing else")
        c.weir("topics", "compact", "table")
        expect_eq(read(c, "table"), had["table"][-50:], "the table")
        p = Producer(conf(c, enable_idempotence=True))
        for n in c.brokers:
            c.weir("cluster", "health", "--until-healthy", "60s", timeout=70)
            c.kill(n)
            send(p, "orders", [b"new"] * 10)
            expect_eq(len(read(c, "orders")), 5000 + 10 * n, f"records without broker {n}")
            c.restart(n)
        logs_in(c)


def story(version, apart):
    with tempfile.TemporaryDirectory(prefix="weir-adopt-") as home:
        kafka = Kafka(version, home, apart)
        goes_on(home, kafka.live(), kafka.has_share_groups)


@test
def kafka_4_4_stopped_in_order():
    story("4.4.0", apart=True)


@test
def kafka_4_4_killed():
    story("4.4.0", apart=False)


@test
def kafka_3_9_stopped_in_order():
    story("3.9.1", apart=True)


@test
def kafka_3_9_killed():
    story("3.9.1", apart=False)


if __name__ == "__main__":
    main()
