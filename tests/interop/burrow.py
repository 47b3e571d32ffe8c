#!/usr/bin/env python3
"""burrow.py - Burrow, which reads __consumer_offsets itself, sees the lag that `weir groups lag` tells."""
import json
import os
import socket
import subprocess
import urllib.error
import urllib.request

from apps.fetch import need
from apps.story import Cluster, expect_eq, free_base_port, main, test, wait_for
from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer, send_ok

CONF = """[general]
pidfile="{dir}/burrow.pid"
[logging]
filename="{dir}/burrow.log"
[zookeeper]
servers=["127.0.0.1:{nobody}"]
root-path="/"
[client-profile.weir]
kafka-version="2.1.0"
[cluster.weir]
class-name="kafka"
servers=[{servers}]
client-profile="weir"
topic-refresh=1
offset-refresh=1
[consumer.weir]
class-name="kafka"
cluster="weir"
servers=[{servers}]
client-profile="weir"
[httpserver.default]
address="127.0.0.1:{port}"
[storage.default]
class-name="inmemory"
min-distance=1
"""


def lags(url, group):
    """partition: lag, of those that Burrow knows."""
    try:
        with urllib.request.urlopen(f"{url}/v3/kafka/weir/consumer/{group}/lag", timeout=5) as answer:
            return {p["partition"]: p["current_lag"] for p in json.load(answer)["status"]["partitions"]}
    except (urllib.error.URLError, OSError):
        return {}


@test
def burrow_sees_the_same_lag():
    with Cluster() as c:
        c.create("t", partitions=3)
        p = producer(c)
        for i in range(60):
            send_ok(p, "t", b"x", partition=i % 3)
        port = free_base_port(1)
        nobody = socket.create_server(("127.0.0.1", 0))     # Burrow insists on a ZooKeeper, and does well without its answers
        with open(os.path.join(c.dir, "burrow.toml"), "w") as f:
            f.write(CONF.format(dir=c.dir, port=port, nobody=nobody.getsockname()[1], servers=",".join(f'"{s}"' for s in c.bootstrap.split(","))))
        with open(os.path.join(c.dir, "burrow.out"), "w") as out:
            burrow = subprocess.Popen(["Burrow", "-config-dir", c.dir], stdout=out, stderr=out)
        try:
            reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": "g"})
            for done in ((1, 2, 3), (5, 20, 4)):
                reader.commit(offsets=[TopicPartition("t", n, o) for n, o in enumerate(done)], asynchronous=False)
                ours = {p["partition"]: p["lag"] for p in c.json("groups", "describe", "g")["items"]}
                expect_eq(ours, {n: 20 - o for n, o in enumerate(done)}, "lag as weir tells it")
                wait_for(lambda want=ours: lags(f"http://127.0.0.1:{port}", "g") == want, 40, f"Burrow to see {ours}")
        finally:
            burrow.terminate()
            burrow.wait(30)
            nobody.close()


need("Burrow")
main()
