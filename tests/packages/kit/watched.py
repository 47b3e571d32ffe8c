"""watched.py - a cluster whose nodes answer over HTTP, with something to see: a topic, and a group that is behind."""
import glob
import os
import subprocess
import sys
import urllib.error
import urllib.request

TOP = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), *[".."] * 3))
sys.path.insert(0, os.path.join(TOP, "tests/e2e"))
from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer, send_ok
from lib.cluster import Cluster
from lib.web import port

CONTROLLER = 101


def watched(conf=None, kind=Cluster, **kw):
    at = "127.0.0.1:0"
    return kind(conf={"http.listener": at, **(conf or {})}, controller_conf={"controller.http.listener": at}, **kw)


def address(c, node):
    return f"127.0.0.1:{port(c, node)}"


def get(c, node, path):
    with urllib.request.urlopen(f"http://{address(c, node)}{path}", timeout=10) as r:
        return r.read().decode()


def give_news(c, topic="orders", group="billing", records=20):
    """Written by a producer; the group has read three of them."""
    c.create(topic, [[1, 2, 3], [2, 3, 1]], retention_ms=86400000)
    p = producer(c)
    for i in range(records):
        send_ok(p, topic, b"x" * 100, partition=i % 2)
    reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group, "enable.auto.commit": False})
    reader.commit(offsets=[TopicPartition(topic, 0, 3)], asynchronous=False)
    reader.close()


def program(name, package):
    """Its path: of this machine, or out of Debian's package, which is not installed; None: not to be had."""
    for folder in os.environ["PATH"].split(":"):
        if os.access(os.path.join(folder, name), os.X_OK):
            return os.path.join(folder, name)
    where = os.path.join(TOP, "build/tools", package)
    path = os.path.join(where, "usr/bin", name)
    if not os.path.exists(path):
        os.makedirs(where, exist_ok=True)
        subprocess.run(["apt-get", "download", package], cwd=where, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        for deb in glob.glob(f"{where}/*.deb"):
            subprocess.run(["dpkg", "-x", deb, where], check=True)
            os.unlink(deb)
    return path if os.path.exists(path) else None
