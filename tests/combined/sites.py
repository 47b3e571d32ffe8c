"""One of the two clusters: its brokers, disks and topics, and the commands that were run against it."""
import collections
import contextlib
import json
import os
import re
import shlex
from pathlib import Path

from lib import mirror, tier
from lib.cluster import NEVER_FENCED, Cluster, Failed
from lib.msg import Line
from lib.share_consumer import SHARE_CONF
from model import Pending, Violation

BROKERS = (1, 2, 3)
INTERNAL = ("__consumer_offsets", "__transaction_state", "__share_group_state")
UNSAFE = 6    # an exit code of weir
# No timeout may change an ISR on a loaded machine.
CONF = {**mirror.CONF, **SHARE_CONF, "num.network.threads": 1, "num.io.threads": 2, "http.listener": "",
        "auto.create.topics.enable": "false", "replica.lag.time.max.ms": 600000, "replica.fetch.backoff.ms": 50,
        "log.journal.bytes": 1 << 18, "log.index.size.max.bytes": 1 << 16}
FACTORS = ("offsets.topic.replication.factor", "transaction.state.log.replication.factor",
           "share.coordinator.state.topic.replication.factor")
TIERED_TOPIC = {"remote.storage.enable": "true", "local.retention.ms": 1, "remote.copy.interval.ms": 50}

Partition = collections.namedtuple("Partition", "topic_id leader epoch replicas isr")


class Refused(Exception):
    """A command changed nothing, for a reason that the state of the cluster explains."""


class Site(Cluster):
    def __init__(self, name, coordinators, transcript, store_dir):
        super().__init__(len(BROKERS), CONF | dict.fromkeys(FACTORS, coordinators), NEVER_FENCED | {"min.insync.replicas": 1})
        self.store_dir = store_dir
        if store_dir:
            self.conf = tier.FAST | self.conf | {"remote.storage.url": f"file://{store_dir}"}
        self.name, self.transcript = name, transcript
        self.logs, self.deleted = {}, {}    # the model's logs, by topic name
        self.generations, self.n_kept = {}, None    # the backup's logs by generation, and its policy
        self.partitions, self.connections = {}, {}
        self.stopped, self.without_disk = set(), set()

    def __str__(self):
        return self.name

    def run(self, *args, refusals=()):
        """Runs `weir`, and returns its JSON output with stderr under "notes".  `refusals` are exit codes."""
        args = [str(arg) for arg in args]
        where = f"--dir {self.dir}" if args[0] == "local" else f"-b {self.bootstrap}"
        self.transcript.append(f"weir {shlex.join(args)} {where}")
        done = self.weir(*args, "-o", "json", check=False, timeout=150)
        if args[0] == "local":
            self.refresh()
        if not done.returncode:
            return json.loads(done.stdout or "{}") | {"notes": done.stderr}
        self.transcript[-1] += f"    # exit code {done.returncode}"
        if done.returncode in refusals:
            raise Refused
        raise Violation(f"{args[0]}-{args[1]}-fails", " ".join((done.stderr + done.stdout).split()))

    def locate_disk(self, broker, disk):
        return os.path.join(self.brokers[broker]["dir"], "data" if disk == 1 else "data2")

    def set_disks(self, broker, *disks):
        path = Path(self.brokers[broker]["dir"], "broker.properties")
        line = "log.dirs=" + ",".join(self.locate_disk(broker, disk) for disk in disks)
        self.transcript.append(f"sed -i \"s|^log.dirs=.*|{line}|\" {path}")
        path.write_text(re.sub(r"(?m)^log\.dirs=.*", line, path.read_text()))

    def reassign(self, *topics, flags=("--wait", "60s"), **fields):
        path = Path(self.dir, "plan.json")
        plan = json.dumps({"version": 1, "partitions": [{"topic": t, "partition": 0, **fields} for t in topics]})
        self.transcript.append(f"echo {json.dumps(plan)} >{path}")
        path.write_text(plan)
        self.run("replicas", "reassign", "--plan", path, *flags)

    @contextlib.contextmanager
    def pause_broker(self, broker):
        """It is fenced first, because no timeout takes it out of the ISRs."""
        self.run("brokers", "fence", broker, "--allow-unavailable")
        self.run("local", "pause", broker)
        self.stopped.add(broker)
        try:
            yield
        finally:
            self.run("local", "resume", broker)
        self.run("brokers", "unfence", broker)
        self.stopped.remove(broker)

    def note_deletion(self, topic):
        self.deleted[topic] = self.logs.pop(topic), self.partitions[topic]

    def list_running(self):
        return [broker for broker in BROKERS if broker not in self.stopped]

    def is_whole(self, brokers=BROKERS):
        return not set(brokers) & (self.stopped | self.without_disk)

    def is_online(self, *topics):
        return all(self.partitions[topic].leader > 0 for topic in topics)

    def list_online(self):
        return [topic for topic in sorted(self.logs) if self.is_online(topic)]

    def list_writable(self):
        return [topic for topic in self.list_online() if not self.logs[topic].source]

    def call(self, broker, api, version, **fields):
        """The connection stays open, because a group removes a member whose connection has closed."""
        if broker not in self.connections:
            self.connections[broker] = Line(self.brokers[broker]["address"])
        try:
            return self.connections[broker].ask(api, version, **fields)
        except (OSError, Failed):
            self.connections.pop(broker).socket.close()
            raise

    def close_connections(self):
        while self.connections:
            self.connections.popitem()[1].socket.close()

    def call_leader(self, topic, api, version, **fields):
        if not self.is_online(topic):
            raise Pending("offline", f"{self} {topic} has no leader")
        return self.call(self.partitions[topic].leader, api, version, **fields)

    def read_metadata(self, broker):
        got = self.call(broker, "Metadata", 12, topics=None, allow_auto_topic_creation=False)
        return sorted(b["node_id"] for b in got["brokers"]), {
            t["name"]: Partition(t["topic_id"], p["leader_id"], p["leader_epoch"], p["replica_nodes"], p["isr_nodes"])
            for t in got["topics"] for p in t["partitions"]}

    def update_leaders(self):
        self.partitions = self.partitions | self.read_metadata(self.list_running()[0])[1]

    def check_settled(self):
        """The brokers agree, and every replica that can be in sync is."""
        first, *others = map(self.read_metadata, self.list_running())
        brokers, partitions = first
        if brokers != self.list_running() or any(other != first for other in others):
            raise Pending("metadata", f"the brokers of {self} differ, or are fenced: {brokers} are in service")
        if partitions.keys() != {*self.logs, *INTERNAL}:
            raise Pending("topics", f"{self} has the topics {sorted(partitions)}, the model {sorted(self.logs)}")
        self.partitions = partitions
        for topic, p in partitions.items():
            # The internal topics are on the first disks, which stay.
            able = set(p.replicas) - self.stopped - (set() if topic in INTERNAL else self.without_disk)
            if p.leader < 0 and (able == set(p.replicas) or able & set(p.isr)):
                raise Pending("offline", f"{self} {topic} has no leader; replicas {p.replicas}, ISR {p.isr}")
            if p.leader > 0 and set(p.replicas) - self.stopped != set(p.isr):
                raise Pending("out-of-sync", f"{self} {topic} has the replicas {p.replicas} and the ISR {p.isr}")
