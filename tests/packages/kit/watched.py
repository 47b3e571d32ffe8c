"""watched.py - a cluster whose nodes answer over HTTP, with something to see: a topic, and a group that is behind."""
import os
import urllib.error
import urllib.request

from confluent_kafka import Consumer, TopicPartition
from lib.clients import producer, send_ok
from lib.cluster import Cluster, wait_for
from lib.web import port

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
CONTROLLER = 101


def watched(conf=None, kind=Cluster, controller_conf=None, **kw):
    at = "127.0.0.1:0"
    return kind(conf={"http.listener": at, **(conf or {})},
                controller_conf={"controller.http.listener": at, **(controller_conf or {})}, **kw)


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


def add_share_group(c, topic="orders", group="workers"):
    """It has all records in its backlog.  The first attempts may find no coordinator."""
    args = ("groups", "reset-offsets", group, topic, "--to", "earliest", "--share", "--yes")
    wait_for(lambda: c.weir(*args, check=False).returncode == 0, 60, "the share group")
