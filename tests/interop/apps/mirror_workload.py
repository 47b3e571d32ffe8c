"""mirror_workload.py - applications that move from one cluster to another, and what they must have seen in the end.

An idempotent producer writes `orders` and the compacted `table`.  A transactional one writes `payments` and `table`, and
aborts every third transaction.  Groups read orders and payments; Migrate.java also counts the orders with Kafka Streams."""
import collections
import contextlib
import functools
import itertools
import os
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic

from .fetch import APPS
from .jvm import JAVA
from .kafka_server import SMALL_JVM
from .story import PATIENCE, expect, expect_eq, wait_for

# isort: split
from lib import mirror
from lib.moved import committed

PARTITIONS = 3
LIMIT_S = 300
COUNTS = ("counts-disk", "counts-memory")
CHANGELOGS = ("counter-disk-changelog", "counter-memory-changelog")
REPARTITION = "counter-digits-repartition"
TOPIC_PATTERN = "orders|payments|table|counts-.*|counter-.*"
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "3000", "min.cleanable.dirty.ratio": "0.01"}


def configure(c: Any, **options: Any) -> dict[str, Any]:
    return {"bootstrap.servers": c.bootstrap, "log_level": 0, **{k.replace("_", "."): v for k, v in options.items()}}


def create_topic(c: Any, name: str, partitions: int = 1, **more: Any) -> None:
    admin = AdminClient(configure(c))
    topic = NewTopic(name, partitions, **({} if "replica_assignment" in more else {"replication_factor": 3}), **more)

    def create() -> bool:
        """With ZooKeeper, a deleted topic exists for longer than Metadata shows it."""
        error = admin.create_topics([topic], operation_timeout=LIMIT_S, request_timeout=LIMIT_S)[name].exception()
        expect(not error or error.args[0].code() == KafkaError.TOPIC_ALREADY_EXISTS, f"creating {name}: {error}")
        return not error
    wait_for(create, LIMIT_S, f"{name} to be created")
    wait_for(lambda: mirror.read_offsets(c, name), LIMIT_S, f"the leaders of {name}")


def retry(call: Callable[[float], None]) -> None:
    for attempts_left in reversed(range(10)):
        try:
            return call(LIMIT_S)
        except KafkaException as why:
            if not attempts_left or not why.args[0].retriable():
                raise
    return None


@contextlib.contextmanager
def run_in_background(loop: Callable[[threading.Event], None]) -> Iterator[Callable[[], None]]:
    """Yields a function that raises the loop's exception, if it has had one."""
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(loop, stop)
        try:
            yield lambda: future.result() if future.done() else None
        finally:
            stop.set()
        future.result()


class Workload:
    def __init__(self, kafka: Any, home: str) -> None:
        self.home, self.protocols = home, ["classic"] if kafka.has_zookeeper else ["classic", "consumer"]
        self.groups = ["librdkafka", *(f"java-{protocol}" for protocol in self.protocols)]
        self.state_dir, self.log = f"{home}/state", f"{home}/java.out"
        self.written: dict[str, list[str]] = {"orders": [], "payments": []}
        self.table: dict[bytes, bytes | None] = {}
        self.read_by_librdkafka: list[str] = []
        self.checks: list[Callable[[], None]] = []
        self.transactions = itertools.count()
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", JAVA[-1], "-d", home, f"{APPS}/Migrate.java"],
                       check=True, timeout=LIMIT_S)
        self.java = [*JAVA[:-1], f"{JAVA[-1]}{os.pathsep}{home}", *SMALL_JVM, "Migrate"]
        for topic in ("orders", "payments", *COUNTS):
            create_topic(kafka, topic, PARTITIONS)
        create_topic(kafka, "table", config=COMPACTED)

    def write_orders(self, c: Any, stop: threading.Event) -> None:
        p, errors = Producer(configure(c, enable_idempotence=True, compression_type="lz4")), []
        send = functools.partial(p.produce, on_delivery=lambda error, _: error and errors.append(error))
        while not stop.wait(0.5):
            numbers = range(len(self.written["orders"]), len(self.written["orders"]) + 9)
            for n in numbers:
                key, value = b"order-%d" % (n % 23), None if n % 5 == 0 else b"%d" % n
                send("orders", str(n), partition=n % PARTITIONS)
                send("table", value, key)
                self.table[key] = value
            expect_eq((p.flush(LIMIT_S), errors), (0, []), "orders that are not acknowledged")
            self.written["orders"] += map(str, numbers)

    def write_payments(self, c: Any, stop: threading.Event) -> None:
        p = Producer(configure(c, transactional_id="payer", transaction_timeout_ms=LIMIT_S * 1000, compression_type="zstd"))
        retry(p.init_transactions)
        while not stop.wait(0.5):
            n = next(self.transactions)
            values, key = [f"{n}.{partition}" for partition in range(PARTITIONS)], b"payment-%d" % (n % 7)
            p.begin_transaction()
            for partition, value in enumerate(values):
                p.produce("payments", value, partition=partition)
            p.produce("table", b"%d" % n, key)
            p.flush(LIMIT_S)
            try:
                retry(p.abort_transaction if n % 3 == 2 else p.commit_transaction)
            except KafkaException as why:
                expect(why.args[0].txn_requires_abort(), f"transaction {n}: {why}")
                retry(p.abort_transaction)
                continue
            if n % 3 != 2:
                self.written["payments"] += values
                self.table[key] = b"%d" % n

    def consume(self, c: Any, stop: threading.Event) -> None:
        consumer = Consumer(configure(c, group_id="librdkafka", enable_auto_commit=False, auto_offset_reset="earliest",
                                      session_timeout_ms=120000))

        def commit() -> bool:
            with contextlib.suppress(KafkaException):
                return not any(p.error for p in consumer.commit(asynchronous=False))
            return False
        with contextlib.closing(consumer):
            consumer.subscribe(list(self.written))
            while not stop.is_set():
                messages = [m for m in consumer.consume(1000, 0.5) if not m.error()]
                self.read_by_librdkafka += [f"read librdkafka {m.topic()} {m.value().decode()}" for m in messages]
                if messages:
                    wait_for(commit, LIMIT_S, "librdkafka's commit")

    @contextlib.contextmanager
    def produce_to(self, c: Any) -> Iterator[None]:
        with run_in_background(functools.partial(self.write_orders, c)) as check_orders, \
             run_in_background(functools.partial(self.write_payments, c)) as check_payments:
            self.checks += [check_orders, check_payments]
            yield

    @contextlib.contextmanager
    def consume_from(self, c: Any) -> Iterator[None]:
        with open(self.log, "a") as out, run_in_background(functools.partial(self.consume, c)) as check, \
             subprocess.Popen([*self.java, c.bootstrap, "run", self.state_dir, *self.protocols], stdin=subprocess.PIPE,
                              stdout=out, stderr=out) as java:
            self.checks += [check, lambda: expect(not java.poll(), f"the Java clients have failed; see {self.log}")]
            try:
                yield
                java.communicate(timeout=LIMIT_S * PATIENCE)
                expect_eq(java.returncode, 0, "the exit code of the Java clients")
            finally:
                java.kill()

    @contextlib.contextmanager
    def watch(self, c: Any) -> Iterator[None]:
        """A Java consumer stays with this cluster, and must have read everything once in the end."""
        with open(f"{self.home}/watcher.out", "w") as out, \
             subprocess.Popen([*self.java, c.bootstrap, "watch"], stdout=out, stderr=out) as java:
            try:
                yield
                for topic, values in self.written.items():
                    self.wait(lambda t=topic, v=values: len(self.list_reads("watcher", t)) >= len(v), f"the watcher to read {topic}")
                    expect(sorted(self.list_reads("watcher", topic)) == sorted(values), f"the watcher has misread {topic}")
            finally:
                java.kill()

    def wait(self, condition: Callable[[], Any], what: str) -> None:
        def check_and_test() -> Any:
            for check in self.checks:
                check()
            return condition()
        wait_for(check_and_test, LIMIT_S, what)

    def wait_writes(self) -> None:
        """Until both producers have got further."""
        before = {topic: len(values) for topic, values in self.written.items()}
        self.wait(lambda: all(len(self.written[topic]) >= n + 18 for topic, n in before.items()), "the producers to write")

    def list_reads(self, group: str, topic: str) -> list[str]:
        with open(f"{self.home}/watcher.out" if group == "watcher" else self.log, errors="replace") as f:
            lines = [*f.read().splitlines(), *self.read_by_librdkafka]
        return [line.split()[-1] for line in lines if line.startswith(f"read {group} {topic} ")]

    def wait_reads(self, c: Any) -> None:
        """Until the groups and Streams have processed what is written by now."""
        written = {topic: set(values) for topic, values in self.written.items()}
        for group, topic in itertools.product(self.groups, written):
            self.wait(lambda g=group, t=topic: written[t] <= set(self.list_reads(g, t)), f"{group} to read {topic}")
        for topic in COUNTS:
            self.wait(lambda t=topic: sum(map(len, committed(c, t, PARTITIONS).values())) >= len(written["orders"]),
                      f"Streams to write {topic}")

    def run_on(self, c: Any) -> None:
        """The producers write for a while, and the consumers read to the end."""
        with self.consume_from(c):
            with self.produce_to(c):
                self.wait_writes()
            self.wait_reads(c)

    def expect_exactly_once(self, c: Any) -> None:
        for group, (topic, values) in itertools.product(self.groups, self.written.items()):
            got, want = collections.Counter(self.list_reads(group, topic)), collections.Counter(values)
            expect_eq((list(want - got), list(got - want)), ([], []), f"the lost and the surplus {topic} of {group}")
        totals = collections.Counter(value[-1] for value in self.written["orders"])
        for topic in COUNTS:
            counts = collections.defaultdict(list)
            for m in itertools.chain(*committed(c, topic, PARTITIONS).values()):
                counts[m.key().decode()].append(int(m.value()))
            for digit, total in totals.items():
                expect_eq(counts[digit], list(range(1, total + 1)), f"{topic} of the digit {digit}")
        latest = {m.key(): m.value() for m in committed(c, "table", 1)[0]}
        expect_eq(latest, self.table, "the latest values of the table")
