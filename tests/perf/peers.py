"""peers.py - the clusters that are compared: Kafka with its defaults, Kafka tuned, and Weir.

Each has three brokers and three controllers on loopback. Kafka's are three combined nodes, its
cheapest layout. All peers run during a comparison, because a restart would undo the warm-up.
"""
import abc
import contextlib
import functools
import glob
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Self

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from lib.certs import Authority
from lib.cluster import BUILD, PORT_STEP, Cluster, Failed, free_base_port, wait_for
from lib.tls import TLS_PORT, TlsCluster
from method import WEIR, Figures, Round

KAFKA_VERSION = "4.4.0"
NODES = (1, 2, 3)
KINDS = ("defaults", "tuned", "weir")
BENCH = os.path.join(BUILD, "tests/perf/rdkafka_bench")
ENDS_WITH_PARENT = ("setpriv", "--pdeathsig=KILL")    # a prefix for commands of the main thread
QUIET_CORES = 0.3    # all servers together, before a round begins

Settings = Mapping[str, object]

# The options that Kafka's own start scripts pass.
DEFAULT_JVM = ("-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15")
# For three nodes that share two cores; deploy/docs/performance.md gives the reasons.
TUNED_JVM = ("-Xms512m", "-Xmx512m", "-XX:+UseParallelGC", "-XX:+UseTransparentHugePages")
TUNED_SETTINGS: Settings = {
    "num.network.threads": 2,
    "num.io.threads": 2,
    "socket.send.buffer.bytes": -1,
    "socket.receive.buffer.bytes": -1,
    "replica.socket.receive.buffer.bytes": -1,
    "broker.session.timeout.ms": 2000,
    "broker.heartbeat.interval.ms": 400,
}
# Deleted data leaves the disk within a round instead of minutes later. Kafka ignores the last key.
PROMPT_DELETION: Settings = {"log.retention.check.interval.ms": 250, "log.segment.delete.delay.ms": 250,
                             "log.trash.retention.ms": 0}

POM = """<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>weir</groupId><artifactId>versus</artifactId><version>1</version><packaging>pom</packaging>
<dependencies>%s</dependencies></project>"""
ARTIFACTS = [("org.apache.kafka", a, KAFKA_VERSION) for a in ("kafka_2.13", "kafka-tools")] + \
    [("org.apache.logging.log4j", a, "2.26.1") for a in ("log4j-api", "log4j-core", "log4j-slf4j-impl")]


def kafka_jars() -> str:
    """The directory of Kafka's jars: $KAFKA_JARS, or fetched once with Maven."""
    jars = os.environ.get("KAFKA_JARS") or os.path.abspath("build/kafka/jars")
    if os.path.exists(os.path.join(jars, f"kafka_2.13-{KAFKA_VERSION}.jar")):
        return jars
    if glob.glob(os.path.join(jars, "kafka_2.13-*.jar")):
        raise Failed(f"{jars} holds another version of Kafka than {KAFKA_VERSION}")
    has_tools = shutil.which("mvn") and shutil.which("java")
    if not has_tools and subprocess.call(["sh", "deploy/setup.sh", "kafka"]):
        sys.exit(1)    # the script has said what is missing
    os.makedirs("build/kafka", exist_ok=True)
    with open("build/kafka/pom.xml", "w") as f:
        f.write(POM % "".join(f"<dependency><groupId>{g}</groupId><artifactId>{a}</artifactId>"
                              f"<version>{v}</version></dependency>" for g, a, v in ARTIFACTS))
    subprocess.run(["mvn", "-q", "-f", "build/kafka/pom.xml", "dependency:copy-dependencies",
                    f"-DoutputDirectory={jars}"], check=True)
    return jars


def parse_figures(line: str) -> dict[str, float]:
    return {key: float(value) for key, value in (word.split("=") for word in line.split())}


class Peer(abc.ABC):
    """A cluster that runs inside a `with` block. Brokers have the ids 1 to 3."""
    name: str
    dir: str
    bootstrap: str
    tls_bootstrap: str    # this and ca_file only with tls=True
    ca_file: str
    started: float        # time.monotonic() just before the first server was executed

    @abc.abstractmethod
    def __enter__(self) -> Self: ...

    @abc.abstractmethod
    def __exit__(self, *error: object) -> None: ...

    @abc.abstractmethod
    def pids(self) -> dict[int, int]:
        """The process of each running server, by node id."""

    @abc.abstractmethod
    def kill(self, node: int) -> None:
        """Sends SIGKILL and waits until the process is gone."""

    @abc.abstractmethod
    def restart(self, node: int) -> None:
        """Starts a killed broker and waits until it listens."""

    def cpu_s(self) -> float:
        """CPU time of all running servers."""
        return sum(time.clock_gettime(~pid << 3 | 2) for pid in self.pids().values())    # clock_getcpuclockid(3)

    def rss_mb(self, field: str = "VmRSS") -> float:
        """Resident memory of all running servers; with VmHWM, the sum of their peaks."""
        kib = 0
        for pid in self.pids().values():
            with open(f"/proc/{pid}/status") as f:
                kib += next(int(line.split()[1]) for line in f if line.startswith(field))
        return kib * 1024 / 1e6

    def find_active_controller(self) -> int | None:
        """The broker whose process is also the active controller, if there is one."""
        return None

    def admin(self) -> AdminClient:
        """A new client each time: an old one may still wait for a killed broker."""
        return AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 0})

    def create_topic(self, topic: str, partitions: int = 6, config: Settings | None = None) -> None:
        """Creates a topic with three replicas and waits until all are in sync."""
        admin = self.admin()
        new = NewTopic(topic, partitions, 3, config={"min.insync.replicas": "2", **(config or {})})

        def try_create() -> bool:
            try:
                admin.create_topics([new], request_timeout=20)[topic].result()
            except KafkaException as error:    # brokers may still be registering
                return bool(error.args[0].code() == KafkaError.TOPIC_ALREADY_EXISTS)
            return True
        wait_for(try_create, 90, f"{self.name} to create {topic}")
        self.wait_in_sync(topic)

    def delete_topic(self, topic: str) -> None:
        admin = self.admin()
        admin.delete_topics([topic], request_timeout=30)[topic].result()

    def wait_in_sync(self, topic: str) -> dict[int, int]:
        """Waits until every partition has a leader and a full ISR; returns the leader of each."""
        admin = self.admin()

        def find_leaders() -> dict[int, int]:
            partitions = admin.list_topics(timeout=30).topics.get(topic)
            found = list(partitions.partitions.values()) if partitions is not None else []
            is_ready = all(p.leader >= 0 and len(p.isrs) == len(p.replicas) for p in found)
            return {p.id: p.leader for p in found} if is_ready else {}
        return dict(wait_for(find_leaders, 120, f"{self.name} to have all replicas of {topic} in sync"))

    def run_client(self, *command: object) -> dict[str, float]:
        """Runs a client whose last line is key=value pairs; adds the servers' CPU time as server_cpu_s."""
        before = self.cpu_s()
        done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, timeout=600,
                              check=False)
        if done.returncode:
            raise Failed(f"{self.name}: {' '.join(map(str, command))}: exit {done.returncode}: {done.stdout}")
        return {**parse_figures(done.stdout.splitlines()[-1]), "server_cpu_s": self.cpu_s() - before}

    def bench(self, mode: str, topic: str, *args: object) -> dict[str, float]:
        """Runs rdkafka_bench without Nagle's algorithm, as the Java client and franz-go run."""
        return self.run_client(BENCH, mode, "-b", self.bootstrap, "-t", topic, "-X", "socket.nagle.disable=true", *args)


class Kafka(Peer):
    def __init__(self, tuned: bool = False, settings: Settings | None = None, tls: bool = False) -> None:
        self.name = "Kafka tuned" if tuned else "Kafka defaults"
        self.jvm: Sequence[str] = TUNED_JVM if tuned else DEFAULT_JVM
        self.settings = {**(TUNED_SETTINGS if tuned else {}), **(settings or {})}
        self.tls = tls
        self.jars = kafka_jars()
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        self.dir = tempfile.mkdtemp(prefix="weir-versus-")
        try:
            self.format_nodes()
            self.started = time.monotonic()
            for node in NODES:
                self.spawn_node(node)
            for node in NODES:
                self.wait_listening(node)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, *error: object) -> None:
        for node in list(self.processes):
            self.kill(node)
        if error and error[0]:
            for path in sorted(glob.glob(f"{self.dir}/*.out")):
                with open(path, errors="replace") as f:
                    sys.stderr.writelines(f"{self.name}, {os.path.basename(path)}: {x}" for x in f.readlines()[-10:])
        shutil.rmtree(self.dir, ignore_errors=True)

    def format_nodes(self) -> None:
        base = free_base_port()
        self.ports = {node: base + PORT_STEP * (node - 1) for node in NODES}
        self.bootstrap = ",".join(f"127.0.0.1:{port}" for port in self.ports.values())
        if self.tls:
            ca = Authority(self.dir)
            ca.issue(f"{self.dir}/node.pem")
            self.ca_file = ca.pem
            self.tls_bootstrap = ",".join(f"127.0.0.1:{port + TLS_PORT}" for port in self.ports.values())
        with open(f"{self.dir}/log4j2.properties", "w") as f:
            f.write("rootLogger.level=ERROR\nrootLogger.appenderRef.out.ref=out\n"
                    "appender.out.type=Console\nappender.out.name=out\n")
        for node in NODES:
            with open(f"{self.dir}/{node}.properties", "w") as f:
                f.writelines(f"{key}={value}\n" for key, value in self.build_settings(node).items())
        tools = [self.spawn_java(node, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "kafka.tools.StorageTool", "format",
                                 "-t", "MkU3OEVBNTcwNTJENDM2Qk", "-c") for node in NODES]
        if sum(abs(tool.wait()) for tool in tools):
            raise Failed(f"{self.name}: cannot format the log directories")

    def build_settings(self, node: int) -> Settings:
        port = self.ports[node]
        listeners = f"PLAINTEXT://127.0.0.1:{port}" + (f",SSL://127.0.0.1:{port + TLS_PORT}" if self.tls else "")
        return {
            "process.roles": "broker,controller",
            "node.id": node,
            "listeners": f"{listeners},CONTROLLER://127.0.0.1:{port + 1}",
            "advertised.listeners": listeners,
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL",
            "inter.broker.listener.name": "PLAINTEXT",
            "controller.quorum.voters": ",".join(f"{n}@127.0.0.1:{p + 1}" for n, p in self.ports.items()),
            "log.dirs": f"{self.dir}/{node}",
            "default.replication.factor": 3,
            "min.insync.replicas": 2,
            "initial.broker.registration.timeout.ms": 300000,    # a busy machine needs more than the default minute
            **({"ssl.keystore.type": "PEM", "ssl.keystore.location": f"{self.dir}/node.pem"} if self.tls else {}),
            **self.settings,
        }

    def spawn_java(self, node: int, *args: str) -> "subprocess.Popen[bytes]":
        with open(f"{self.dir}/{node}.out", "a") as out:
            return subprocess.Popen([*ENDS_WITH_PARENT, "java", f"-Dlog4j2.configurationFile={self.dir}/log4j2.properties",
                                     "-cp", f"{self.jars}/*", *args, f"{self.dir}/{node}.properties"],
                                    stdout=out, stderr=subprocess.STDOUT)

    def spawn_node(self, node: int) -> None:
        self.processes[node] = self.spawn_java(node, *self.jvm, "kafka.Kafka")

    def wait_listening(self, node: int) -> None:
        def is_listening() -> bool:
            if any(process.poll() is not None for process in self.processes.values()):
                raise Failed(f"{self.name}: a node has exited")
            with socket.socket() as s:
                return s.connect_ex(("127.0.0.1", self.ports[node])) == 0
        wait_for(is_listening, 300, f"{self.name}: node {node} to listen")

    def pids(self) -> dict[int, int]:
        return {node: process.pid for node, process in self.processes.items()}

    def find_active_controller(self) -> int:
        with open(f"{self.dir}/{min(self.processes)}/__cluster_metadata-0/quorum-state") as f:
            return int(json.load(f)["leaderId"])

    def kill(self, node: int) -> None:
        process = self.processes.pop(node)
        process.kill()
        process.wait()

    def restart(self, node: int) -> None:
        self.spawn_node(node)
        self.wait_listening(node)


class Weir(Peer):
    name = WEIR

    def __init__(self, settings: Settings | None = None, tls: bool = False, programs: str = BUILD) -> None:
        self.settings, self.tls, self.programs = dict(settings or {}), tls, programs
        self.killed: set[int] = set()

    def __enter__(self) -> Self:
        make = functools.partial(TlsCluster, client_auth="none") if self.tls else Cluster
        self.cluster: Any = make(conf=self.settings, controllers=len(NODES))
        self.cluster.program = os.path.abspath(os.path.join(self.programs, "weir"))
        self.started = time.monotonic()
        self.cluster.__enter__()
        self.dir, self.bootstrap = self.cluster.dir, self.cluster.bootstrap
        if self.tls:
            self.tls_bootstrap, self.ca_file = self.cluster.outside(), self.cluster.ca.pem
        return self

    def __exit__(self, *error: object) -> None:
        self.cluster.__exit__(*error)

    def pids(self) -> dict[int, int]:
        return {node: n["pid"] for node, n in self.cluster.nodes.items() if node not in self.killed}

    def kill(self, node: int) -> None:
        self.cluster.kill(node)
        self.killed.add(node)

    def restart(self, node: int) -> None:
        self.cluster.restart(node)
        self.killed.discard(node)


def make_peers(only: Sequence[str] | None = None, tuning: Settings | None = None, tls: bool = False,
               settings: Settings | None = None) -> list[Peer]:
    """The peers of the KINDS in `only`, not yet started. All get `settings`, the tuned Kafka also `tuning`."""
    def make_peer(kind: str) -> Peer:
        if kind == "tuned":
            return Kafka(True, {**(settings or {}), **(tuning or {})}, tls)
        return Weir(settings, tls) if kind == "weir" else Kafka(False, settings, tls)
    return [make_peer(kind) for kind in KINDS if kind in (only or KINDS)]


@contextlib.contextmanager
def run_peers(peers: Sequence[Peer]) -> Iterator[Sequence[Peer]]:
    with contextlib.ExitStack() as running:
        for peer in peers:
            running.enter_context(peer)
        yield peers


def wait_until_quiet(peers: Sequence[Peer]) -> None:
    """Lets the previous round's write-back, compilation and deletion end, for 2 s at most."""
    os.sync()
    for _ in range(20):
        before = sum(peer.cpu_s() for peer in peers)
        time.sleep(0.1)
        if sum(peer.cpu_s() for peer in peers) - before < 0.1 * QUIET_CORES:
            return


def bind_rounds(peers: Sequence[Peer], measure: Callable[[Peer], Figures]) -> dict[str, Round]:
    """The rounds for method.compare. Each adds idle_cores: the CPU that the other peers used meanwhile."""
    def run_round(peer: Peer) -> Figures:
        wait_until_quiet(peers)
        others = [other for other in peers if other is not peer]
        before, start = sum(other.cpu_s() for other in others), time.monotonic()
        figures = measure(peer)
        return {**figures, "idle_cores": (sum(other.cpu_s() for other in others) - before) / (time.monotonic() - start)}
    return {peer.name: functools.partial(run_round, peer) for peer in peers}
