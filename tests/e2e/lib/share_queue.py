"""share_queue.py - one topic and one share group that starts at its beginning, for tests of single requests."""
import contextlib
import select

from lib.clients import producer
from lib.cluster import NEVER_FENCED, PATIENCE, Cluster, expect, expect_eq, wait_for
from lib.share_consumer import SHARE_CONF, Session, ShareConsumer, configure_group, find_leaders

FOREVER_MS = 600000


class Queue:
    """Topic "t" and group "g".  Leaders do not check membership, so sessions need not join."""

    def __init__(self, c, stack):
        self.c, self.stack = c, stack
        self.partitions = list(find_leaders(c, "t"))
        self.first = self.partitions[0]

    def write(self, n, partition=0, size=1, key=None):
        """One batch of n records."""
        errors = []
        for i in range(n):
            self.writer.produce("t", b"x" * size, key=key and key(i), partition=partition,
                                on_delivery=lambda error, _: error and errors.append(error))
        expect_eq((self.writer.flush(60 * PATIENCE), errors), (0, []), "records that were not written")

    def connect(self, broker=1, **more):
        return self.stack.enter_context(Session(self.c.brokers[broker]["address"], "g", **more))

    def open(self, **more):
        """A session of all partitions, which has acquired nothing yet."""
        session = self.connect(**more)
        got = session.fetch(self.partitions, max_records=0)
        expect_eq((got.error, got.errors), (0, {}), "errors of a new session")
        return session


@contextlib.contextmanager
def queue_of(partitions=1, assignment=None, conf=None, topic=None, **group_configs):
    """Three brokers with an assignment, otherwise one."""
    options = {"num.network.threads": 2, "share.coordinator.write.timeout.ms": FOREVER_MS, **SHARE_CONF, **(conf or {})}
    with Cluster(3 if assignment else 1, options, NEVER_FENCED) as c, contextlib.ExitStack() as stack:
        c.create("t", assignment, partitions, 1, **(topic or {}))
        configure_group(c, "g", **{"share_auto_offset_reset": "earliest", "share_record_lock_duration_ms": FOREVER_MS,
                                   **group_configs})
        with ShareConsumer(c, "g", "t"):    # its join initializes the group's state
            queue = Queue(c, stack)
        queue.writer = producer(c, linger_ms=10000)
        queue.writer.list_topics("t", 30)
        yield queue


def take(session, *args, **fields):
    """The response to a fetch that waits for records."""
    got = session.fetch(*args, max_wait_ms=FOREVER_MS, **fields)
    expect_eq((got.error, got.errors, got.ack_errors), (0, {}, {}), "errors of the fetch")
    expect(got.records or got.gaps, "a fetch ended its wait without records")
    return got


def take_all(session, n, **fields):
    """At least n records."""
    records = []
    while len(records) < n:
        records += take(session, **fields).records
    return records


def settle(session, acks, **fields):
    got = session.acknowledge(acks, **fields)
    expect_eq((got.error, got.errors), (0, {}), "errors of the acknowledgement")


def start_poll(session, **fields):
    """Sends a fetch that waits, and checks that it has no response yet."""
    session.start_fetch(max_wait_ms=FOREVER_MS, **fields)
    expect(not select.select([session.socket], [], [], 0.1)[0], "the fetch did not wait")


def expect_nothing(session):
    got = session.fetch(max_wait_ms=100)
    expect_eq((got.error, got.errors, got.records), (0, {}, []), "a fetch with nothing to acquire")


def wait_errors(session, errors):
    """Returns the response whose partitions have these errors."""
    return wait_for(lambda: (got := session.fetch(max_wait_ms=20)).errors == errors and got, 30, f"errors {errors}")
