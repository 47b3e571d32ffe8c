#!/usr/bin/env python3
"""kafka_connect.py - two workers of Kafka Connect copy a file into a topic and the topic into a file."""
import json
import os
import urllib.error
import urllib.request

from apps.fetch import java
from apps.jvm import LOG4J, VERSION, Program, kill_each_broker, properties
from apps.kafka_server import SMALL_JVM
from apps.story import Cluster, expect, expect_eq, free_base_port, main, test, wait_for

STRINGS = "org.apache.kafka.connect.storage.StringConverter"


class Worker(Program):
    # The file connectors load in no later runtime than their own.
    java = java(f"connect-{VERSION}", *(f"org.apache.kafka:{a}:{VERSION}" for a in ("connect-runtime", "connect-file")), *LOG4J) + SMALL_JVM

    def __init__(self, c, port, **options):
        topics = {f"{t}_storage_topic": f"connect-{t}" for t in ("offset", "config", "status")}
        self.url = f"http://127.0.0.1:{port}"
        super().__init__(c, f"worker-{port}", "org.apache.kafka.connect.cli.ConnectDistributed",
                         properties(c, f"worker-{port}.properties", bootstrap_servers=c.bootstrap, group_id="workers",
                                    key_converter=STRINGS, value_converter=STRINGS, listeners=self.url,
                                    offset_flush_interval_ms=200, scheduled_rebalance_max_delay_ms=1000,
                                    plugin_discovery="service_load", rest_advertised_host_name="127.0.0.1", **topics, **options))

    def ask(self, path, body=None):
        """What it answers; None: not now."""
        self.is_up()
        try:
            r = urllib.request.Request(self.url + path, json.dumps(body).encode() if body else None,
                                       {"Content-Type": "application/json"}, method="PUT" if body else "GET")
            with urllib.request.urlopen(r, timeout=10) as answer:
                return json.load(answer)
        except (urllib.error.URLError, OSError):
            return None

    def task(self, connector):
        """host:port of the worker whose task runs."""
        got = self.ask(f"/connectors/{connector}/status")
        return next((t["worker_id"] for t in got["tasks"] if t["state"] == "RUNNING"), None) if got else None


class Pipe:
    """What is written at one end must come out at the other, in order."""

    def __init__(self, c):
        self.source, self.sink, self.written = os.path.join(c.dir, "source.txt"), os.path.join(c.dir, "sink.txt"), 0

    def create_connectors(self, worker):
        kind = "org.apache.kafka.connect.file.FileStream"
        wait_for(lambda: worker.ask("/connectors/source/config", {"connector.class": f"{kind}SourceConnector", "topic": "lines",
                                                                  "file": self.source}), 300, "the source")
        wait_for(lambda: worker.ask("/connectors/sink/config", {"connector.class": f"{kind}SinkConnector", "topics": "lines",
                                                                "file": self.sink}), 300, "the sink")

    def write(self, n=500):
        with open(self.source, "a") as f:
            f.writelines(f"line {self.written + i}\n" for i in range(n))
        self.written += n

    def lines(self):
        with open(self.sink) as f:
            return f.read().split("\n")[:-1]

    def wait(self):
        wait_for(lambda: os.path.exists(self.sink) and f"line {self.written - 1}" in self.lines(), 300,
                 f"{self.written} lines to arrive")


@test
def a_pair_of_workers_copies_and_takes_over():
    with Cluster() as c, Worker(c, free_base_port(1)) as one, Worker(c, free_base_port(1) + 1) as other:
        pipe = Pipe(c)
        pipe.write()
        wait_for(lambda: one.ask("/connectors") == [] and other.ask("/connectors") == [], 90, "two workers")
        pipe.create_connectors(one)
        pipe.wait()
        expect_eq(pipe.lines(), [f"line {i}" for i in range(pipe.written)], "lines")

        runs = wait_for(lambda: one.task("source"), 30, "the source's task")
        victim, heir = (one, other) if one.url.endswith(runs) else (other, one)
        victim.process.kill()
        pipe.write()
        wait_for(lambda: heir.task("source") not in (None, runs), 90, "the other worker to take over")
        pipe.wait()

        def copy():
            pipe.write()
            pipe.wait()
        kill_each_broker(c, copy)
        got = pipe.lines()
        expect_eq(sorted(set(got), key=got.index), [f"line {i}" for i in range(pipe.written)], "lines, each once")
        heir.end()


if __name__ == "__main__":
    main()
