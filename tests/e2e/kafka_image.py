#!/usr/bin/env python3
"""kafka_image.py - the paths and tools of Apache Kafka's image, as Testcontainers and compose files use them, outside a container."""
import base64
import contextlib
import hashlib
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import kafka_container
from lib.cluster import BUILD, PATIENCE, expect, expect_eq, free_base_port, main, test, wait_for

SOURCES = Path(__file__).resolve().parents[2] / "deploy/container"
PROGRAMS = os.path.abspath(BUILD)
CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk"    # common in compose files, although it is no canonical UUID
FORMAT = f"/opt/kafka/bin/kafka-storage.sh format -t {CLUSTER_ID}"
STOCK = "/opt/kafka/config/server.properties"
JAAS = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="{0}" password="{0}-s3cret";'


class Image:
    """The image's paths below a temporary directory; ports 9092 to 9099 become free ones of the loopback address."""

    def __init__(self, root):
        self.root, self.running, base = Path(root), {}, free_base_port()
        self.ports = [base + step + i for step in (0, 100) for i in range(4)]
        self.env = {k: v for k, v in os.environ.items() if not k.startswith(("KAFKA_", "CLUSTER_ID", "WEIR_"))}
        self.env.update(PATH=f"{root}/usr/local/bin:{PROGRAMS}:{os.environ['PATH']}", WEIR_ROOT=root)
        for folder in ("usr/lib/weir/kafka-compat", "usr/bin", "tmp"):
            (self.root / folder).mkdir(parents=True)
        for tool in ("storage", "broker-api-versions", "topics", "configs"):
            (self.root / f"usr/lib/weir/kafka-compat/kafka-{tool}.sh").symlink_to(f"{PROGRAMS}/weir")
        (self.root / "usr/bin/weir-container").symlink_to(SOURCES / "weir-container")
        subprocess.run([SOURCES / "add-kafka-paths", root], check=True)

    def relocate(self, text):
        text = re.sub(r"(?<![\w/+])/(opt|etc|tmp)/", lambda m: f"{self.root}{m[0]}", text)
        return re.sub(r"[\w.]*:909(\d)", lambda m: f"127.0.0.1:{self.ports[int(m[1]) - 2]}", text)

    def write(self, name, *lines):
        (self.root / name).write_text(self.relocate("\n".join(lines)))

    def run(self, line, code=0, stdin=""):
        done = subprocess.run(shlex.split(self.relocate(line)), env=self.env, cwd=self.root, input=stdin, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=90 * PATIENCE, check=False)
        expect(done.returncode == code, f"{line}: exit code {done.returncode}: {done.stdout}")
        return done.stdout

    def start(self, name, line, **variables):
        with (self.root / f"{name}.out").open("wb") as log:
            self.running[name] = subprocess.Popen(
                shlex.split(self.relocate(line)), env={**self.env, **{k: self.relocate(v) for k, v in variables.items()}},
                cwd=self.root, stdout=log, stderr=log, start_new_session=True)

    def read_log(self, name):
        return (self.root / f"{name}.out").read_text()

    def wait_ready(self, name):
        wait_for(lambda: kafka_container.READY.search(self.read_log(name)), 60, f"the ready line of {name}")

    def stop(self, name):
        self.running[name].terminate()
        expect_eq(self.running[name].wait(60 * PATIENCE), 0, "exit status")
        del self.running[name]

    def read_data(self):
        return {path: path.read_bytes() for path in (self.root / "tmp").rglob("*") if path.is_file()}

    def write_node(self, node, roles, *lines):
        listeners = {"broker": f"SASL_PLAINTEXT://:{9090 + 2 * node}", "controller": f"CONTROLLER://:{9091 + 2 * node}"}
        self.write(f"{node}.properties", f"node.id={node}", f"process.roles={roles}", f"log.dirs=/tmp/{node}", "num.network.threads=2",
                   "listeners=" + ",".join(listeners[role] for role in roles.split(",")), "controller.listener.names=CONTROLLER",
                   "controller.quorum.bootstrap.servers=:9093,:9095", "inter.broker.listener.name=SASL_PLAINTEXT",
                   "sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
                   "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=" + JAAS.format("admin"), *lines)

    def write_client(self, user, bits):
        self.write(user, "security.protocol=SASL_PLAINTEXT", f"sasl.mechanism=SCRAM-SHA-{bits}", "sasl.jaas.config=" + JAAS.format(user))


@contextlib.contextmanager
def open_image():
    with tempfile.TemporaryDirectory(prefix="weir-e2e-", ignore_cleanup_errors=True) as root:
        image = Image(root)
        try:
            yield image
        except Exception:
            print(*(image.read_log(name)[-4000:] for name in image.running), sep="\n")
            raise
        finally:
            for process in image.running.values():
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()


@test
def testcontainers_starts_a_node():
    with open_image() as image:
        check = "kafka-broker-api-versions --bootstrap-server localhost:9092"
        expect("Request METADATA failed" in image.run(check, 1), "the health check of a stopped node")
        image.start("node", shlex.join(kafka_container.COMMAND), **kafka_container.VARIABLES)
        kafka_container.copy_script(Path(image.relocate(kafka_container.SCRIPT_PATH)), image.relocate(kafka_container.SCRIPT))
        image.wait_ready("node")
        image.run("/opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:9092 --create --topic t --replication-factor 1")
        expect("(id: 1 rack: null isFenced: false) -> (\n\tProduce(0): 0 to " in image.run(check), "the versions")
        image.run("weir topics produce t -b localhost:9092", stdin="hello\n")
        expect("hello" in image.run("weir topics consume t -b localhost:9092"), "the record")
        expect_eq(len(kafka_container.READY.findall(image.read_log("node"))), 1, "ready lines")
        expect("conf option" not in image.read_log("node"), "a variable was ignored")


@test
def the_default_command_uses_formatted_storage_and_a_deleted_user_stays_deleted():
    with open_image() as image:
        line = f"{FORMAT} -c {STOCK} --standalone --ignore-formatted --add-scram SCRAM-SHA-256=[name=alice,password=s3cret]"
        users = "kafka-configs.sh --bootstrap-server localhost:9093 --entity-type users"
        variables = {**kafka_container.VARIABLES, "CLUSTER_ID": CLUSTER_ID, "KAFKA_LOG4J_ROOT_LOGLEVEL": "ERROR",
                     "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://localhost:9099,BROKER://localhost:9093",
                     "KAFKA_METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS": "1"}
        for is_first in (True, False):
            expect_eq("--add-scram has no effect" in image.run(line), not is_first, "the warning")
            image.start("node", "/etc/kafka/docker/run", **variables)
            image.wait_ready("node")
            expect_eq("alice" in image.run(f"{users} --describe"), is_first, "the user exists")
            if is_first:
                image.run(f"{users} --alter --entity-name alice --delete-config SCRAM-SHA-256")
                expect("-> ERROR: " in image.run("kafka-broker-api-versions.sh --bootstrap-server localhost:9092"), "an unmapped port")
            image.stop("node")
        image.run("weir log verify /tmp/kraft-combined-logs")


@test
def initial_controllers_and_users_make_a_cluster_with_scram():
    salted = base64.b64encode(hashlib.pbkdf2_hmac("sha256", b"alice-s3cret", b"7q", 8192)).decode()
    with open_image() as image:
        ids = [image.run("kafka-storage random-uuid").strip() for _ in range(2)]
        expect(ids[0] != ids[1], "the ids are equal")
        for node in (1, 2):
            image.write_node(node, "broker,controller")
            image.run(f"{FORMAT} -c {node}.properties -I 1@localhost:9093:{ids[0]},2@localhost:9095:{ids[1]} "
                      "-S SCRAM-SHA-512=[password=admin-s3cret,name=admin] "
                      f"""-S 'SCRAM-SHA-256=[name=alice,iterations=8192,salt="N3E=",saltedpassword="{salted}"]'""")
        initial = image.root / "tmp/1/weir-controller/initial.properties"
        stored = b"".join(image.read_data().values()) + base64.b64decode(re.search("users=(.*)", initial.read_text())[1])
        expect(b"alice" in stored and b"s3cret" not in stored and base64.b64decode(salted) not in stored, "a password is stored")
        expect_eq(initial.stat().st_mode & 0o777, 0o600, "mode")
        image.write_client("admin", 512)
        image.write_client("alice", 256)
        check = "kafka-broker-api-versions --bootstrap-server localhost:9092 --command-config alice"
        image.start(1, "kafka-server-start.sh 1.properties")
        wait_for(lambda: all(text in image.read_log(1) for text in ("waiting for all configured voters", " shards=")), 60, "both servers")
        image.run(f"{check} --timeout 500", 1)
        expect(not kafka_container.READY.search(image.read_log(1)), "ready without a quorum")
        image.stop(1)
        for node in (1, 2):
            image.start(node, f"kafka-server-start.sh {node}.properties", KAFKA_PROCESS_ROLES="broker")
        for node in (1, 2):
            image.wait_ready(node)
        wait_for(lambda: image.run(check).count("\tProduce(0)") == 2, 60, "two brokers")
        at = "-b localhost:9092 --command-config admin"
        expect_eq(image.run(f"weir cluster id {at}").strip(), CLUSTER_ID, "cluster id")
        image.run("kafka-topics --bootstrap-server localhost:9092 --command-config admin --create --topic t --replication-factor 2 "
                  "--config min.insync.replicas=2")
        image.run(f"weir topics produce t {at}", stdin="replicated\n")
        expect(b"replicated" in (image.root / "tmp/1/t-0/00000000000000000000.log").read_bytes(), "the replica on broker 1")
        expect(b"replicated" in (image.root / "tmp/2/t-0/00000000000000000000.log").read_bytes(), "the replica on broker 2")


@test
def a_standalone_controller_starts_a_quorum_that_only_its_cluster_joins():
    with open_image() as image:
        for node, flags, logged in ((1, "--standalone", "is a voter"), (2, "-N", "is an observer"), (3, "-N -t other", "cannot join")):
            image.write_node(node, "controller")
            image.run(f"{FORMAT} -c {node}.properties {flags}")
            image.start(node, f"kafka-server-start {node}.properties")
            wait_for(lambda node=node, logged=logged: logged in image.read_log(node), 60, logged)
        for node in (3, 2, 1):
            image.stop(node)


@test
def a_refused_format_writes_nothing():
    with open_image() as image:
        image.write_node(1, "controller")
        image.write_node(2, "broker")
        image.write_node(3, "controller", "controller.quorum.voters=1@:9093,3@:9097", "cluster.admin.file=admin")
        for flags, cause in (
                ("-S SCRAM-SHA-1=[name=a,password=s3cret]", "mechanism"), ("-S SCRAM-SHA-256=[password=s3cret]", "name must"),
                ("-S SCRAM-SHA-256=[name=a,password=x,s3cret]", "comma"), ("-S SCRAM-SHA-256=[name=a]", "either password"),
                ("-S SCRAM-SHA-256=[name=a,password=s3cret,iterations=1]", "iterations"), ("-S s3cret", "write SCRAM"),
                ("-S SCRAM-SHA-256=[name=a,salt=N3E=,saltedpassword=YCE=]", "a hash"), ("-t 'a b'", "Invalid cluster id"),
                ("-f share.version=0", "always has"), ("-f other=1", "Unsupported feature"), ("-s -N", "exactly one"),
                ("-N", "its own cluster"), ("-I 1@localhost:9093", "takes ID@"), (f"-I x:{'A' * 22}", "is not id@"),
                ("--timeout 5", "does not take"), ("-c missing", "cannot read"), ("-c 1.properties", "exactly one"),
                ("-c 2.properties -s", "on a controller"), ("-c 3.properties -s", "names the first voters"),
                ("-c 3.properties -S SCRAM-SHA-256=[name=a,password=s3cret]", "not both")):
            said = image.run(f"{FORMAT} -c {STOCK} {flags}", 1)
            expect(cause in said and "s3cret" not in said, f"{flags}: {said}")
        expect_eq(list((image.root / "tmp").iterdir()), [], "files")
        expect("background" in image.run(f"kafka-server-start.sh -daemon {STOCK}", 1), "-daemon")


@test
def format_leaves_existing_directories_alone():
    with open_image() as image:
        line, info = f"{FORMAT} -c 1.properties -s", "kafka-storage info -c 1.properties"
        image.write_node(1, "broker,controller", "metadata.log.dir=/tmp/1")
        expect("does not exist" in image.run(info, 1), "info before a format")
        expect("--release-version has no effect" in image.run(f"{line} -r 4.0 -f kraft.version=1"), "the warning")
        expect(f"Found metadata: {{cluster.id={CLUSTER_ID}, " in image.run(info), "info after a format")
        before = image.read_data()
        expect("All of the log directories are already formatted." in image.run(f"{line} -g"), "--ignore-formatted")
        (image.root / "tmp/old/t-0").mkdir(parents=True)
        for option, flags, cause in (("", "", "already formatted"), ("", "-g -t other", "Invalid cluster.id"),
                                     ("node.id=2", "-g", "belongs to node 1"), ("log.dirs=/tmp/1,/tmp/new,/tmp/old", "-g", "has data")):
            image.write_node(1, "broker,controller", option)
            expect(cause in image.run(f"{line} {flags}", 1), cause)
        expect_eq(image.read_data(), before, "files")
        image.write_node(1, "broker,controller", "log.dirs=/tmp/1,/tmp/new")
        expect_eq(image.run(f"{line} -g").count("Formatting"), 1, "new directories")
        expect(before.items() < image.read_data().items(), "a file has changed")
        image.write("tmp/1/weir-controller/initial.properties", "users=AAAA", f"cluster.id={CLUSTER_ID}")
        expect("it is corrupt" in image.run("weir-controller 1.properties", 1), "a corrupt file")


if __name__ == "__main__":
    main()
