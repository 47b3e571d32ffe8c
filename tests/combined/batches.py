"""Writes record batches, and reads a partition as consumers of both isolation levels do."""
import collections
import struct
import time

from adopt import crc32c
from lib.share_consumer import read_batches
from lib.wire import uvarint
from model import Pending, Record, View

TRANSACTIONAL, CONTROL = 0x10, 0x20


def check_response(fields, request, accepted=()):
    """Returns the error code.  Other errors than the accepted ones are retried."""
    if fields["error_code"] not in (0, *accepted):
        raise Pending(f"{request}-fails", f"error {fields['error_code']} {fields.get('error_message') or ''}")
    return fields["error_code"]


def encode_batch(values, attributes, producer_id, epoch, sequence):
    now_ms = int(time.time() * 1000)
    body = struct.pack(">hiqqqhii", attributes, len(values) - 1, now_ms, now_ms, producer_id, epoch, sequence, len(values))
    for i, text in enumerate(b"%d" % value for value in values):
        record = b"\0\0" + uvarint(2 * i) + b"\1" + uvarint(2 * len(text)) + text + b"\0"
        body += uvarint(2 * len(record)) + record
    return struct.pack(">qiibI", 0, len(body) + 9, 0, 2, crc32c(body)) + body


Batch = collections.namedtuple("Batch", "last epoch attributes producer values is_aborted")


def decode_batches(response):
    data, at = response["records"] or b"", 0
    aborted = {(t["producer_id"], t["first_offset"]) for t in response["aborted_transactions"] or []}
    while at < len(data):
        base, length, epoch, attributes, delta, producer = struct.unpack_from(">qii5xhi16xq", data, at)
        begun = {(p, first) for p, first in aborted if p == producer and first <= base + delta}
        if attributes & CONTROL:
            aborted -= begun
        values = {offset: int(value) for offset, (_, value) in read_batches(data[at:at + 12 + length]).items()}
        yield Batch(base + delta, epoch, attributes, producer, values, bool(begun and attributes & TRANSACTIONAL))
        at += 12 + length


def list_offset(site, topic, timestamp):
    topics = [{"name": topic, "partitions": [{"timestamp": timestamp}]}]
    got = site.call_leader(topic, "ListOffsets", 9, replica_id=-1, topics=topics)["topics"][0]["partitions"][0]
    check_response(got, "ListOffsets")
    return got["offset"]


def send_fetch(site, topic, offset, read_committed):
    topics = [{"topic": topic, "partitions": [{"fetch_offset": offset, "partition_max_bytes": 1 << 20}]}]
    return site.call_leader(topic, "Fetch", 12, isolation_level=read_committed, topics=topics)["responses"][0]["partitions"][0]


def fetch(site, topic, offset, read_committed):
    """Returns the batches from the offset on, and the offset at which this isolation level ends."""
    batches = []
    while True:
        got = send_fetch(site, topic, offset, read_committed)
        check_response(got, "Fetch")
        end = got["last_stable_offset" if read_committed else "high_watermark"]
        more = list(decode_batches(got))
        batches += more
        if (more[-1].last + 1 if more else offset) >= end:
            return batches, end
        if not more:
            raise Pending("Fetch-fails", f"no records at offset {offset}, before the end {end}")
        offset = more[-1].last + 1


def select_visible(batches, start):
    return {value for b in batches if not b.is_aborted for offset, value in b.values.items() if offset >= start}


def read_view(site, topic):
    start = list_offset(site, topic, -2)
    committed, stable = fetch(site, topic, start, True)
    batches, end = fetch(site, topic, start, False)
    records, markers = {}, {}
    for b in reversed(batches):
        if b.attributes & CONTROL:
            markers[b.producer] = b.last
        records |= {offset: Record(value, markers.get(b.producer) if b.attributes & TRANSACTIONAL else offset)
                    for offset, value in b.values.items() if offset >= start}
    return View(records, select_visible(committed, start), start, stable, end, batches[-1].epoch if batches else None)
