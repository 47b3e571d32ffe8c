#!/usr/bin/env python3
"""image.py - the container image is built, and the nodes of compose.yml and of deploy/kubernetes run in it: each with a
network address and a volume of its own, as the image's user, on a root that is read-only.

No engine and no registry are needed: buildah builds on a Debian from debootstrap, and this script stands in for compose and
the kubelet.  It takes minutes, so only with IMAGE=1; IMAGE=again takes the last build, which is kept in build/image."""
import contextlib
import functools
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kit.manifests import TOP, compose, objects, parse_yaml, pods
from lib import kafka_container
from lib.cluster import Skipped, expect, expect_eq, main, test, wait_for

WORK = os.path.join(TOP, "build/image")
BUILDAH = ["buildah", "--root", f"{WORK}/store", "--runroot", f"{WORK}/run", "--storage-driver", "vfs"]
ENTER = """mount -o bind,ro "$1" "$1" && mount --bind "$2" "$1/var/lib/weir" && mount --bind "$3" "$1/etc/hosts" &&
{ [ ! -d "$2.tmp" ] || mount --bind "$2.tmp" "$1/tmp"; } && mount --bind /dev/null "$1/dev/null" &&
mount -t proc proc "$1/proc" && root=$1 user=$4 && shift 4 && exec chroot --userspec="$user" "$root" "$@" """


def run(*words):
    done = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=1800)
    expect_eq(done.returncode, 0, f"{' '.join(words)}: {done.stdout[-1000:]}{done.stderr[-2000:]}")
    return done.stdout.strip()


def build():
    shutil.rmtree(WORK, ignore_errors=True)
    base = run(*BUILDAH, "from", "scratch")
    root = run(*BUILDAH, "mount", base)
    os.chmod(root, 0o755)
    run("debootstrap", "--variant=minbase", "bookworm", root)
    shutil.copytree("/etc/apt/apt.conf.d", f"{root}/etc/apt/apt.conf.d", dirs_exist_ok=True)
    run(*BUILDAH, "commit", "--rm", base, "localhost/debian")
    recipe = f"{TOP}/deploy/container/Dockerfile"
    run(*BUILDAH, "build", "--isolation", "chroot", "--pull-never", "--build-arg", "BASE=localhost/debian",
        "--ignorefile", f"{recipe}.dockerignore", "-f", recipe, "-t", "localhost/weir", TOP)
    run(*BUILDAH, "from", "--pull-never", "--name", "node", "localhost/weir")


@functools.cache
def image():
    """Its files, and its user."""
    root = run(*BUILDAH, "mount", "node")
    with open(f"{root}/etc/hosts", "a", encoding="utf-8"):
        return root, json.loads(run(*BUILDAH, "inspect", "node"))["OCIv1"]["config"]["User"]


class Network:
    """{host name: command} on a bridge."""

    def __init__(self, commands, has_tmp=False):
        self.has_tmp = has_tmp
        self.commands, self.running, self.dir = commands, {}, tempfile.mkdtemp(prefix="weir-image-")

    def __enter__(self):
        run("ip", "link", "add", "nodes", "up", "type", "bridge")
        with open(f"{self.dir}/hosts", "w", encoding="utf-8") as hosts:
            hosts.write("127.0.0.1 localhost\n")
            for i, name in enumerate(self.commands, 1):
                hosts.write(f"192.0.2.{i} {name} {name}.default.svc\n")
                run("cp", "-a", f"{image()[0]}/var/lib/weir", f"{self.dir}/{name}")
                if self.has_tmp:
                    run("install", "-d", "-m", "1777", f"{self.dir}/{name}.tmp")
                run("ip", "netns", "add", name)
                run("ip", "link", "add", "up", "master", "nodes", "type", "veth", "peer", "name", "eth0", "netns", name)
                for words in (f"address add 192.0.2.{i}/24 dev eth0", "link set eth0 up", "link set lo up"):
                    run("ip", "-n", name, *words.split())
        for name in self.commands:
            self.start(name)
        return self

    def __exit__(self, _, why, __):
        for name, p in self.running.items():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(p.pid, signal.SIGKILL)
            p.wait()
            run("ip", "netns", "delete", name)
            if why:
                print(run("tail", "-v", f"{self.dir}/{name}.log"))
        run("ip", "link", "delete", "nodes")
        shutil.rmtree(self.dir)

    def inside(self, name, *words):
        root, user = image()
        return ["ip", "netns", "exec", name, "sh", "-c", ENTER, "_", root, f"{self.dir}/{name}", f"{self.dir}/hosts", user, *words]

    def start(self, name):
        with open(f"{self.dir}/{name}.log", "ab") as log:
            self.running[name] = subprocess.Popen(self.inside(name, *self.commands[name]), stdout=log, stderr=log, start_new_session=True)

    def wait_ready(self, name):
        probe = [w.replace("$$", "$") for w in compose()["broker-1"]["healthcheck"]["test"][1:]]
        wait_for(lambda: subprocess.run(self.inside(name, *probe), stderr=subprocess.DEVNULL).returncode == 0, 60, name)


def live_through(commands, broker, page):
    """The `weir` commands of the page, before and after an update of every node."""
    with open(f"{TOP}/deploy/{page}/README.md", encoding="utf-8") as f:
        create, health = [shlex.split(c, comments=True) for c in re.findall(r"^.* exec .*? (weir .*)", f.read(), re.M)]
    with Network(commands) as net:
        for name in commands:
            net.wait_ready(name)
        run(*net.inside(broker, *create))
        for name in commands:
            net.running[name].terminate()
            expect_eq(net.running[name].wait(60), 0, f"exit status of {name}")
            net.start(name)
            net.wait_ready(name)
        expect("HEALTHY" in run(*net.inside(broker, *health)), "not healthy")
        expect(subprocess.run(net.inside(broker, *create), capture_output=True).returncode, "the topic could be made again")


def require_image():
    if not os.environ.get("IMAGE"):
        raise Skipped("takes minutes: IMAGE=1 make packages T=image")
    if not os.environ.get("IMAGE_INSIDE"):
        raise Skipped("needs root, buildah, debootstrap and iproute2")


@test
def compose_nodes_make_a_cluster():
    require_image()
    live_through({name: shlex.split(s["command"]) for name, s in compose().items()}, "broker-1", "container")


@test
def kubernetes_pods_make_a_cluster():
    require_image()
    live_through({f"{name}-{i}.{s['spec']['serviceName']}": command for kind, name, s in objects() if kind == "StatefulSet"
                  for i, command in enumerate(pods(s))}, "weir-broker-0.weir-broker", "kubernetes")


@test
def variables_of_kafkas_image_make_a_node():
    require_image()
    variables = {**compose("single-node.yml")["broker"]["environment"], "KAFKA_LOG_DIRS": "/var/lib/weir/data"}
    command = json.loads(run(*BUILDAH, "inspect", "node"))["OCIv1"]["config"]["Cmd"]
    expect(os.path.getsize(f"{image()[0]}/etc/ssl/certs/ca-certificates.crt"), "no CA certificates")
    with Network({"broker": ["env", *(f"{k}={v}" for k, v in variables.items()), *command]}) as net:
        create = net.inside("broker", "/opt/kafka/bin/kafka-topics.sh", "--bootstrap-server", "localhost:9092", "--create", "--topic", "t")
        wait_for(lambda: subprocess.run(create, capture_output=True).returncode == 0, 60, "a topic")
        net.running["broker"].terminate()
        expect_eq(net.running["broker"].wait(60), 0, "exit status")


def await_ready_line(net):
    wait_for(lambda: kafka_container.READY.search(Path(net.dir, "broker.log").read_text()), 60, "the ready line")
    for tool in ("kafka-broker-api-versions", "/opt/kafka/bin/kafka-broker-api-versions.sh"):
        expect("\tProduce(0)" in run(*net.inside("broker", tool, "--bootstrap-server", "localhost:9092")), tool)


@test
def testcontainers_starts_a_node():
    require_image()
    command = ["env", *(f"{k}={v}" for k, v in kafka_container.VARIABLES.items()), *kafka_container.COMMAND]
    with Network({"broker": command}, has_tmp=True) as net:
        kafka_container.copy_script(Path(net.dir, "broker.tmp", Path(kafka_container.SCRIPT_PATH).name))
        await_ready_line(net)
        run(*net.inside("broker", "kafka-topics.sh", "--bootstrap-server", "broker:9093", "--create", "--topic", "t"))


@test
def the_pages_format_command_creates_a_user():
    require_image()
    example = re.search(r"```text\n(command:.*?)```", Path(TOP, "deploy/container/README.md").read_text(), re.S)[1]
    with Network({"broker": parse_yaml(example)[0]["command"]}, has_tmp=True) as net:
        await_ready_line(net)
        expect("alice" in run(*net.inside("broker", "weir", "users", "list", "-b", "localhost:9092")), "no user")
        net.running["broker"].terminate()
        expect_eq(net.running["broker"].wait(60), 0, "exit status")


if __name__ == "__main__":
    if not os.environ.get("IMAGE") or os.geteuid() or not all(map(shutil.which, ("buildah", "debootstrap", "ip"))):
        main()    # reports the skips
    elif os.environ.get("IMAGE_INSIDE"):
        run("mount", "-t", "tmpfs", "tmpfs", "/run")    # names of namespaces end with this process
        main()
    else:
        with contextlib.suppress(Skipped):
            objects()    # downloads kubectl while there is a network
        if os.environ["IMAGE"] != "again":
            build()
        os.execvpe("unshare", ["unshare", "-n", "-m", sys.executable, *sys.argv], {**os.environ, "IMAGE_INSIDE": "1"})
