"""tier.py - a cluster with tiered storage and fast timers, and what tests ask about its two tiers."""
import contextlib
import os
import shutil
import tempfile

from confluent_kafka import Consumer, KafkaError, TopicPartition

from .clients import producer
from .cluster import PATIENCE, Cluster, Failed, expect_eq, wait_for
from .msg import call

LATEST, EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = -1, -2, -4, -5, -6
FAST = {"remote.log.storage.system.enable": "true", "remote.log.manager.task.interval.ms": 50,
        "log.retention.check.interval.ms": 100, "offsets.topic.num.partitions": 3,
        "transaction.state.log.num.partitions": 3}
TINY = {"remote_storage_enable": "true", "internal_segment_bytes": 16384, "local_retention_bytes": 1,
        "remote_copy_interval_ms": 200}

# The processes of a test must reach only the endpoints that it names.
for variable in [v for v in os.environ if v.startswith("AWS_") or v.lower().endswith("_proxy")]:
    del os.environ[variable]


def make_value(number, size=1000):
    return (b"%d " % number).ljust(size, b".")


class Tiered(Cluster):
    """`store` is a directory, which outlives the cluster, or a dict of remote.storage.* options.
    Without it the cluster has a directory of its own."""

    def __init__(self, brokers=3, conf=None, store=None, **more):
        self.owns_store = store is None
        self.store_dir = None if isinstance(store, dict) else store or tempfile.mkdtemp(prefix="weir-store-")
        options = {"remote.storage.url": f"file://{self.store_dir}"} if self.store_dir else store
        self.store_url = options["remote.storage.url"]
        super().__init__(brokers, {**FAST, **options, **(conf or {})}, **more)

    def __exit__(self, *exception):
        try:
            super().__exit__(*exception)
        finally:
            if self.owns_store and not os.environ.get("KEEP"):
                shutil.rmtree(self.store_dir, ignore_errors=True)

    def create_tiered(self, topic, **more):
        """Takes create()'s arguments.  A config that is None keeps the broker's default."""
        arguments = {"rf": min(self.n, 3), **TINY, **{k.replace(".", "_"): v for k, v in more.items()}}
        self.create(topic, **{k: v for k, v in arguments.items() if v is not None})

    def wait_uploaded(self, topic, end, partition=0):
        """Until the store has the records below `end`."""
        wait_for(lambda: get_offset(self, topic, LATEST_TIERED, partition) >= end - 1, 60,
                 f"the upload of {topic}-{partition} below {end}")

    def wait_only_remote(self, topic, end=1, partition=0):
        """Until the leader's disk has no record below `end`; its active segment may stay.  Returns the local start."""
        wait_for(lambda: get_offset(self, topic, EARLIEST_LOCAL, partition) >= end, 60,
                 f"the local start of {topic}-{partition} to reach {end}")
        return get_offset(self, topic, EARLIEST_LOCAL, partition)

    def list_objects(self, suffix=(".log", ".index")):
        """The paths in a directory store; those of a partition from the oldest to the newest."""
        return sorted(os.path.join(base, name) for base, _, names in os.walk(self.store_dir)
                      for name in names if name.endswith(suffix))

    @contextlib.contextmanager
    def store_outage(self):
        """Every request to a directory store fails within the block."""
        os.rename(self.store_dir, self.store_dir + ".away")
        try:
            yield
        finally:
            os.rename(self.store_dir + ".away", self.store_dir)


def get_offset(c, topic, timestamp, partition=0):
    """ListOffsets at the leader, whichever broker that is."""
    topics = [{"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}]
    version = 11 if timestamp == EARLIEST_PENDING else 9

    def ask_brokers():
        for broker in c.brokers:
            with contextlib.suppress(OSError, Failed):
                found = call(c, "ListOffsets", version, broker, replica_id=-1, topics=topics)["topics"][0]["partitions"][0]
                if not found["error_code"]:
                    return found
        return None
    return wait_for(ask_brokers, 30, f"offset {timestamp} of {topic}-{partition}")["offset"]


def write_records(c, topic, numbers, partition=0, size=1000, timestamp=0):
    """Writes make_value() of each number, in batches that fit tiny segments."""
    p, errors = producer(c, enable_idempotence=True, batch_size=4096), []
    for number in numbers:
        p.produce(topic, make_value(number, size), partition=partition, timestamp=timestamp,
                  on_delivery=lambda error, _: error and errors.append(str(error)))
    expect_eq((p.flush(60 * PATIENCE), errors[:3]), (0, []), "records not acknowledged")


def read_records(c, topic, partition=0, offset=EARLIEST, isolation="read_committed"):
    """(offset, value) of each record up to the end.  OFFSET_OUT_OF_RANGE fails the test."""
    consumer = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "none", "enable.auto.commit": False,
                         "log_level": 0, "enable.partition.eof": True, "isolation.level": isolation,
                         "check.crcs": True, "fetch.wait.max.ms": 50, "auto.offset.reset": "error"})
    records = []

    def is_at_end():
        for m in consumer.consume(10000, 0.05):
            if not m.error():
                records.append((m.offset(), m.value()))
            elif m.error().code() == KafkaError._PARTITION_EOF:
                return True
            elif m.error().code() == KafkaError._AUTO_OFFSET_RESET:
                raise Failed(f"{topic}-{partition}: {m.error()}")
        return False
    with contextlib.closing(consumer):
        consumer.assign([TopicPartition(topic, partition, offset)])
        wait_for(is_at_end, 60, f"the end of {topic}-{partition}")
    return records
