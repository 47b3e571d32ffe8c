"""audit.py - clusters with an audit log, and their events."""
import pathlib

from lib import web
from lib.cluster import Cluster

CONF = {**web.CONF, "http.actions.enable": "true", "group.initial.rebalance.delay.ms": 0,
        **{f"{topic}.num.partitions": 1 for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")}}
DATA = {"audit.log.reads": "true", "audit.log.writes": "true"}
POST = {"method": "POST", "headers": {"X-Weir-Action": "1"}}


def enable_audit(c):
    """Call it before the cluster starts."""
    c.audit_dir = pathlib.Path(c.dir, "audit")
    c.conf, c.controller_conf = ({**conf, "audit.log.dir": c.audit_dir} for conf in (c.conf, c.controller_conf))
    return c


def make_cluster(kind=Cluster, brokers=1, conf=None, **more):
    return enable_audit(kind(brokers, {**CONF, **(conf or {})}, **more))


def search(c, *flags):
    return [item["event"] for item in c.json("audit", "--limit", "100000", *flags)["items"]]


def read_files(c, node=""):
    return "".join(path.read_text() for path in sorted(c.audit_dir.glob(f"{node}*.jsonl")))
