#!/usr/bin/env python3
"""kafka_telemetry.py - kafka-client-metrics.sh manages a subscription, and Java and librdkafka clients push their metrics."""
import contextlib
import re
import subprocess
from collections.abc import Iterator

from apps.fetch import java, python
from apps.story import PATIENCE, Cluster, expect, expect_eq, main, test, wait_for
from lib import web

JAVA = java("kafka-tools-4.4.0", "org.apache.kafka:kafka-tools:4.4.0")
PUSHER = python("confluent-kafka", "pusher.py")
TOOLS = "org.apache.kafka.tools."


def run_tool(c: Cluster, *args: str) -> str:
    done = subprocess.run([*JAVA, TOOLS + "ClientMetricsCommand", "--bootstrap-server", c.bootstrap, *args],
                          capture_output=True, text=True, timeout=240 * PATIENCE, check=False)
    expect_eq(done.returncode, 0, f"{args}: {done.stdout}{done.stderr}")
    return done.stdout


@contextlib.contextmanager
def run_client(*command: str) -> Iterator[subprocess.Popen]:
    """The client must exit without an error when its standard input ends."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as process:
        try:
            yield process
            process.stdin.close()
            expect_eq(process.wait(60 * PATIENCE), 0, "the client's exit code")
        finally:
            process.kill()


def read_metric(c: Cluster, client: str, name: str) -> float:
    """The largest value of the client's series."""
    rows = c.json("clients", "metrics", "--client-id", client, "--metric", name)["items"]
    return max((r["value"] for r in rows if r["metric"] == "org.apache.kafka." + name), default=-1)


@test
def java_and_librdkafka_push_what_the_tool_subscribes_to():
    with Cluster(brokers=1, conf=web.CONF) as c:
        c.create("t", rf=1)
        run_tool(c, "--alter", "--name", "all", "--metrics", "org.apache.kafka.producer.,org.apache.kafka.producer.node.",
                 "--interval", "500", "--match", "client_id=(java|rdkafka)-.*")
        expect_eq(run_tool(c, "--list").split(), ["all"], "subscriptions")
        expect("interval.ms=500" in run_tool(c, "--describe", "--name", "all"), "the description")
        with run_client(*PUSHER, c.bootstrap), run_client(
                *JAVA, TOOLS + "ConsoleProducer", "--bootstrap-server", c.bootstrap, "--topic", "t",
                "--command-property", "client.id=java-producer") as console:
            for total in (3, 6):    # in two pushes
                console.stdin.write(b"a\nb\nc\n")
                console.stdin.flush()
                wait_for(lambda total=total: read_metric(c, "java-", "producer.record.send.total") == total, 120, f"{total} records")
            expect_eq(read_metric(c, "java-", "producer.record.error.total"), 0, "Java's errors")
            wait_for(lambda: read_metric(c, "java-", "producer.request.latency.max") >= 0, 60, "Java's latency")
            wait_for(lambda: read_metric(c, "rdkafka-producer", "producer.node.request.latency.max") >= 0, 60, "librdkafka's latency")

            c.weir("configs", "set", "client-metrics/all", "metrics=*")
            wait_for(lambda: read_metric(c, "rdkafka-consumer", "consumer.coordinator.assigned.partitions") == 1, 120,
                     "the metrics of the changed subscription")
            text = web.get(c, 1, "/metrics")[2]
            for pattern in (r'^kafka_client_producer_record_send_total\{.*client_id="java-producer".*\} 6$',
                            r'^kafka_client_producer_node_request_latency_max\{.*client_id="rdkafka-producer".*node_id="1"\}',
                            r'^weir_telemetry_client_info\{.*software="confluent-kafka-python".*group_id="rdkafka"\} 1$'):
                expect(re.search(pattern, text, re.M), f"/metrics lacks {pattern}")
        expect_eq(re.findall(r"^weir_telemetry_dropped_total.* [1-9]\d*$", web.get(c, 1, "/metrics")[2], re.M), [], "dropped")
        expect("rejected the metrics" not in c.log_text(1), "a payload was rejected")
        run_tool(c, "--delete", "--name", "all")
        expect("client-metrics/" not in c.weir("configs", "list").stdout, "the subscription was not deleted")


main()
