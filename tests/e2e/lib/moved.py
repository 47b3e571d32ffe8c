"""moved.py - the history of a consume-transform-produce loop: is its output its input, each record once and in order?

Partition p of the input has the numbers 0, 1, 2 ..., each at the offset that it names.  A mover writes each to
partition p of the output, in the transaction that commits its group's offset.  Judged when the movers are at rest."""
import time

from confluent_kafka import Consumer, KafkaError, TopicPartition

from .cluster import PATIENCE, Failed
from .verdict import FINAL_READER, History

WORDS = {"never-sent": "without their offset", "duplicated": "twice", "reordered": "out of order"}


def client(c, group, isolation):
    return Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "isolation.level": isolation,
                     "enable.partition.eof": True, "enable.auto.commit": False, "log_level": 0})


def committed(c, topic, partitions, enough=None):
    """{partition: messages} up to the end, as a reader with isolation.level=read_committed gets them.

    A reader may never reach the end beside a producer, so it can also stop once it has passed offset `enough`."""
    r = client(c, "none", "read_committed")
    r.assign([TopicPartition(topic, p, 0) for p in range(partitions)])
    got, ended, end = {p: [] for p in range(partitions)}, set(), time.monotonic() + 60 * PATIENCE
    while len(ended) < partitions:
        if time.monotonic() > end:
            raise Failed(f"{topic} was not read to its end: {sorted(ended)}")
        for m in r.consume(1000, 0.2):
            if not m.error():
                got[m.partition()].append(m)
                if enough is not None and m.offset() >= enough:
                    ended.add(m.partition())
            elif m.error().code() == KafkaError._PARTITION_EOF:
                ended.add(m.partition())
    r.close()
    return got


def positions(c, group, topic, partitions):
    """How many records of each partition the group says that it has moved."""
    r = client(c, group, "read_uncommitted")
    got = r.committed([TopicPartition(topic, p) for p in range(partitions)], 60 * PATIENCE)
    r.close()
    return [max(p.offset, 0) for p in sorted(got, key=lambda p: p.partition)]


def anomalies_of(sink, partition, messages, moved):
    """The group's offset acknowledges the records before it."""
    history = History(sink, partition)
    for value in range(moved):
        history.add_send(value)
    history.add_reads(FINAL_READER, [(m.offset(), int(m.value())) for m in messages])
    return [f"{a['count']} {WORDS.get(a['type'], a['type'])}" for a in history.check()["anomalies"]]


def anomalies(c, group, source, sink, partitions):
    """In words; none: the history is one of exactly once."""
    got = committed(c, sink, partitions)
    found = [f"{sink}-{p}: {what}" for p, moved in enumerate(positions(c, group, source, partitions))
             for what in anomalies_of(sink, p, got[p], moved)]
    return found + [f"{sink}-{p['partition']}: no marker for offset {p['open_from']}"
                    for p in c.json("txn", "producers", sink, "--open")["items"]]
