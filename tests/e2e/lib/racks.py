"""racks.py - a cluster with one broker in each rack, and the scenario that each client of follower fetching must pass."""
import pathlib
import re
import subprocess
from contextlib import contextmanager

from lib.clients import producer
from lib.cluster import NEVER_FENCED, PATIENCE, Cluster, expect_eq, wait_for
from lib.web import get

RACKS = {1: "a", 2: "b", 3: "c"}
SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
BYTES_OUT = r'^kafka_server_brokertopicmetrics_bytesout_total\{[^}]*topic="t"[^}]*\} (\d+)'


@contextmanager
def start_racks(**conf):
    """Yields a cluster whose broker 1 leads the topic t."""
    conf = {"replica.selector.class": SELECTOR, "http.listener": "127.0.0.1:0", "offsets.topic.num.partitions": 1,
            "transaction.state.log.num.partitions": 1, "num.network.threads": 2, **conf}
    with Cluster(conf=conf, controller_conf=NEVER_FENCED) as c:
        for broker, rack in RACKS.items():
            with open(f"{c.dir}/broker-{broker}/broker.properties", "a") as f:
                f.write(f"broker.rack={rack}\n")
            c.restart(broker)
        c.create("t", [[1, 2, 3]])
        yield c


def count_bytes_out(c, broker):
    return sum(map(int, re.findall(BYTES_OUT, get(c, broker, "/metrics")[2], re.M)))


def write_numbers(c, numbers):
    p = producer(c, enable_idempotence=True)
    for n in numbers:
        p.produce("t", str(n).encode(), partition=0)
    expect_eq(p.flush(60 * PATIENCE), 0, "records that were not acknowledged")


def check_rack_consumer(make_command, leaves_dead_follower=True):
    """make_command(cluster) prints each value of t on a line, from the beginning, as a consumer in rack c."""
    with start_racks() as c:
        write_numbers(c, range(500))
        output = pathlib.Path(c.dir, "read.txt")

        def wait_for_numbers(n):
            def read_numbers():
                return [int(x) for x in re.findall(r"^(\d+)\n", output.read_text(), re.M)]
            wait_for(lambda: n - 1 in read_numbers(), 90, f"{n} records to be read")
            expect_eq(read_numbers(), list(range(n)), "the records that were read")

        with output.open("w") as out, subprocess.Popen(make_command(c), stdout=out, stderr=subprocess.DEVNULL) as consumer:
            try:
                wait_for_numbers(500)
                write_numbers(c, range(500, 1000))
                wait_for_numbers(1000)
                expect_eq([b for b in RACKS if count_bytes_out(c, b)], [3], "the brokers that served the consumer")
                c.kill(3)
                write_numbers(c, range(1000, 1500))
                if not leaves_dead_follower:
                    c.restart(3)
                wait_for_numbers(1500)
                expect_eq(count_bytes_out(c, 2), 0, "bytes from the follower in another rack")
            finally:
                consumer.kill()
