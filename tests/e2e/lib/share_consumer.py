"""share_consumer.py - share consumers over the raw wire.

    with ShareConsumer(c, "g", "t") as consumer:    # joins, and follows leaders and coordinators
        records = consumer.take(10)
        consumer.settle(records, ACCEPT)

Session is one share session on one connection, for tests of the protocol itself.  A partition is (topic id, number),
and an acknowledgement is (first offset, last offset, type or list of types).
"""
import collections
import struct
import threading
import uuid

from lib.cluster import Failed, expect_eq, wait_for
from lib.member import NOT_HERE, coordinator
from lib.msg import Line, call_at
from lib.wire import Reader

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
OPEN, CLOSE = 0, -1
GROUP_RESOURCE = 32
# Broker options: small internal topics, and locks as short as a test wants them.
SHARE_CONF = {"offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
              "group.share.min.record.lock.duration.ms": 100, "group.share.max.record.lock.duration.ms": 3600000}
RETRIED = {3, 6, 9, 56, 74, 75, 78, 100, 103}    # errors of a partition after which clients refresh their metadata

# Key and value are None in a compressed batch.
Record = collections.namedtuple("Record", "partition offset deliveries key value")


def call_any(c, api, version, **fields):
    """The response of the first broker that runs."""
    for node in c.brokers.values():
        try:
            return call_at(node["address"], api, version, **fields)
        except (OSError, Failed):
            pass
    raise Failed(f"no broker responds to {api}")


def find_leaders(c, *topics):
    """{partition: its leader}, in the order of the topics and of their partitions."""
    found = {t["name"]: t for t in call_any(c, "Metadata", 12, topics=[{"name": t} for t in topics],
                                            allow_auto_topic_creation=False)["topics"]}
    return {(found[t]["topic_id"], p["partition_index"]): p["leader_id"]
            for t in topics for p in sorted(found[t]["partitions"], key=lambda p: p["partition_index"])}


def configure_group(c, group, **configs):
    """share_auto_offset_reset="earliest" sets share.auto.offset.reset."""
    rows = [{"name": k.replace("_", "."), "config_operation": 0, "value": str(v)} for k, v in configs.items()]
    got = call_any(c, "IncrementalAlterConfigs", 1,
                   resources=[{"resource_type": GROUP_RESOURCE, "resource_name": group, "configs": rows}])["responses"][0]
    expect_eq((got["error_code"], got["error_message"]), (0, None), f"configs of group {group}")


def read_varint(r):
    n = r.uvarint()
    return n >> 1 ^ -(n & 1)


def read_batches(data):
    """{offset: (key, value)}, without transaction markers."""
    found, r = {}, Reader(data or b"")
    while r.at < len(r.data):
        base, length = r.take("qi")
        end = r.at + length
        attributes, last_delta, n = struct.unpack_from(">9xhi30xi", r.data, r.at)
        r.at += 49
        if attributes & 7:
            found.update({base + i: (None, None) for i in range(last_delta + 1)})
        for _ in range(0 if attributes & 0x27 else n):
            record_end = read_varint(r) + r.at
            r.take("b"), read_varint(r)
            offset = base + read_varint(r)
            found[offset] = tuple(None if (size := read_varint(r)) < 0 else r.take(f"{size}s") for _ in "kv")
            r.at = record_end
        r.at = end
    expect_eq(r.at, len(r.data), "bytes of whole batches")
    return found


def nest_by_topic(items):
    """[(topic id, partition entry)] as a request lists them."""
    topics = collections.defaultdict(list)
    for topic_id, entry in items:
        topics[topic_id].append(entry)
    return [{"topic_id": topic_id, "partitions": entries} for topic_id, entries in topics.items()]


def encode_acks(acks):
    return nest_by_topic((topic_id, {"partition_index": n, "acknowledgement_batches": [
        {"first_offset": first, "last_offset": last, "acknowledge_types": kind if isinstance(kind, list) else [kind]}
        for first, last, kind in ranges]}) for (topic_id, n), ranges in acks.items())


def make_acks(records, kind):
    acks = collections.defaultdict(list)
    for r in sorted(records, key=lambda r: r.offset):
        acks[r.partition].append((r.offset, r.offset, kind))
    return acks


class Response:
    """`records` are those that were acquired; `gaps` are acquired offsets that hold none."""

    def __init__(self, fields):
        self.fields, self.error = fields, fields["error_code"]
        self.partitions = {(t["topic_id"], p["partition_index"]): p for t in fields["responses"] for p in t["partitions"]}
        self.errors = {at: p["error_code"] for at, p in self.partitions.items() if p["error_code"]}
        self.ack_errors = {at: e for at, p in self.partitions.items() if (e := p.get("acknowledge_error_code", p["error_code"]))}
        self.records, self.gaps = [], []
        for at in self.partitions:
            stored = read_batches(self.partitions[at].get("records"))
            for first, last, deliveries in self.ranges(at):
                for offset in range(first, last + 1):
                    (self.records if offset in stored else self.gaps).append(
                        Record(at, offset, deliveries, *stored.get(offset, (None, None))))

    def ranges(self, partition):
        return [(a["first_offset"], a["last_offset"], a["delivery_count"])
                for a in self.partitions.get(partition, {}).get("acquired_records", [])]


class Session(Line):
    """It counts the epoch; `epoch=` sends another."""

    def __init__(self, address, group, member=None, version=2, client_id="test"):
        super().__init__(address, client_id)
        self.group, self.member, self.version, self.epoch = group, member or str(uuid.uuid4()), version, OPEN
        self.sent = None

    def start(self, api, acks, epoch, **fields):
        self.sent = api, self.epoch if epoch is None else epoch
        self.send(api, self.version, **{"group_id": self.group, "member_id": self.member, "topics": encode_acks(acks),
                                        "share_session_epoch": self.sent[1], **fields})

    def start_fetch(self, add=(), acks=None, forget=(), epoch=None, **fields):
        self.start("ShareFetch", {**dict.fromkeys(add, ()), **(acks or {})}, epoch, **{
            "min_bytes": 1, "max_records": 500, "batch_size": 500, "forgotten_topics_data": nest_by_topic(forget), **fields})

    def finish(self):
        api, epoch = self.sent
        got = Response(self.receive(api, self.version))
        if not got.error:
            self.epoch = epoch + 1
        return got

    def fetch(self, *args, **more):
        self.start_fetch(*args, **more)
        return self.finish()

    def acknowledge(self, acks, epoch=None, **fields):
        self.start("ShareAcknowledge", acks, epoch, **fields)
        return self.finish()


class ShareConsumer:
    """A member that sends heartbeats in the background, and reads its assignment from the leaders."""

    def __init__(self, c, group, *topics, version=2):
        self.c, self.group, self.topics, self.version, self.member = c, group, list(topics), version, str(uuid.uuid4())
        self.epoch, self.assigned, self.sessions, self.error = 0, set(), {}, None
        self.leaders, self.leaving = {}, threading.Event()
        self.sources = {}    # the broker that delivered a record
        self.heart = threading.Thread(target=self.keep_beating, daemon=True)

    def __enter__(self):
        wait_for(lambda: self.send_heartbeat(self.epoch) and self.assigned, 60, f"an assignment of group {self.group}")
        self.heart.start()
        return self

    def __exit__(self, *_):
        self.leaving.set()
        self.heart.join()
        for broker in list(self.sessions):
            self.drop_session(broker)
        self.send_heartbeat(-1)

    def send_heartbeat(self, epoch):
        """False: not now."""
        address = coordinator(self.c, self.group)
        try:
            got = address and call_at(address, "ShareGroupHeartbeat", 1, group_id=self.group, member_id=self.member,
                                      member_epoch=epoch, subscribed_topic_names=self.topics)
        except (OSError, Failed):
            return False
        if not got or got["error_code"] in NOT_HERE:
            return False
        self.error, self.epoch = got["error_code"], 0 if got["error_code"] else got["member_epoch"]
        if got["assignment"] is not None:
            self.assigned = {(t["topic_id"], n) for t in got["assignment"]["topic_partitions"] for n in t["partitions"]}
        return not self.error

    def keep_beating(self):
        while not self.leaving.wait(0.5):
            self.send_heartbeat(self.epoch)

    def drop_session(self, broker):
        """The broker releases what the session holds."""
        self.leaders = {}
        if broker in self.sessions:
            self.sessions.pop(broker).socket.close()

    def request(self, broker, send):
        """None: the broker or the session is gone."""
        try:
            if broker not in self.sessions:
                self.sessions[broker] = Session(self.c.brokers[broker]["address"], self.group, self.member, self.version)
            got = send(self.sessions[broker])
        except (OSError, Failed):
            got = None
        if got and not got.error:
            return got
        self.drop_session(broker)
        expect_eq({got.error if got else 122} - {122, 123}, set(), "error of the request")
        return None

    def poll(self, max_wait_ms=50, **fields):
        """One ShareFetch at each leader."""
        assigned, records = set(self.assigned), []
        if any(self.leaders.get(at, -1) < 0 for at in assigned):
            self.leaders = find_leaders(self.c, *self.topics)
        leaders = self.leaders
        for broker in sorted({leaders.get(at, -1) for at in assigned} - {-1}):
            add = [at for at in assigned if leaders.get(at) == broker]
            forget = [at for at in leaders if at not in add]
            got = self.request(broker, lambda s, a=add, f=forget: s.fetch(a, forget=f, max_wait_ms=max_wait_ms, **fields))
            if got:
                expect_eq(set(got.errors.values()) - RETRIED, set(), "errors of partitions that clients do not retry")
                self.leaders = {} if got.errors else self.leaders
                self.sources.update(dict.fromkeys(got.records + got.gaps, broker))
                records += got.records
                self.acknowledge(got.gaps, GAP)
        return records

    def take(self, n, seconds=60, **fields):
        """Polls until it holds at least n more records."""
        records = []
        wait_for(lambda: records.extend(self.poll(**fields)) or len(records) >= n, seconds, f"{n} records")
        return records

    def acknowledge(self, records, kind):
        """Returns the records whose acknowledgement was not confirmed."""
        unconfirmed = set(records)
        for broker in list(self.sessions):
            sent = [r for r in unconfirmed if self.sources[r] == broker]
            acks = make_acks(sent, kind)
            got = acks and self.request(broker, lambda s, a=acks: s.acknowledge(a, is_renew_ack=kind == RENEW))
            if got:
                unconfirmed -= {r for r in sent if r.partition not in got.ack_errors}
        return unconfirmed

    def settle(self, records, kind=ACCEPT):
        expect_eq(self.acknowledge(records, kind), set(), "records whose acknowledgement was not confirmed")
