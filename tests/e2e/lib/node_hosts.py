"""node_hosts.py - hosts of `weir node` as directories and processes, each with a loopback address as its name."""
import os
import re
import socket
import ssl
import struct
import subprocess
import tempfile
from pathlib import Path

from lib.cluster import PATIENCE, WEIR, expect, wait_for
from lib.ports import is_free, reserve_block
from lib.preload import build_preload

HTTP_OFFSET = 312
CLIENTS, CONTROLLER, BROKERS, AGENT = range(4)
SANITIZER_REPORT = r"ERROR: \w+Sanitizer|runtime error:|assertion failed"


class Host:
    def __init__(self, root, name, port):
        self.root, self.name, self.port, self.processes = root, name, port, {}
        self.keys, self.log = root / "var/lib/weir-agent", Path(f"{root}.log")
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("WEIR_")} | {"XDG_STATE_HOME": str(root / "state")}
        self.flags = ["--root", str(root), "--name", name, "--port", str(port)]

    def weir(self, *args, code=0, says="", feed="", env=None):
        done = subprocess.run([WEIR, *map(str, args)], input=feed, capture_output=True, text=True, env=self.env | (env or {}),
                              timeout=120 * PATIENCE, check=False)
        output = done.stdout + done.stderr
        expect(code in (None, done.returncode) and says in output and not re.search(SANITIZER_REPORT, output),
               f"{args}: exit code {done.returncode}: {output}")
        return done.stdout

    def node(self, *args, **expected):
        return self.weir("node", *args, "--root", self.root, **expected)

    def init(self, *flags, **expected):
        found = re.search(r"weir1\.\S+", self.weir("node", "init", *self.flags, *flags, **expected))
        return found and found[0]

    def join(self, *args, **expected):
        self.weir("node", "join", *self.flags, *args, **expected)

    def create_token(self, *flags):
        return self.node("token", "create", *flags).strip()

    def start(self, *only):
        roles = {path.name.split("-")[0]: path for path in self.root.glob("etc/weir/*-*.properties")}
        commands = {role: [f"{WEIR}-{role}", path] for role, path in roles.items()}
        with self.log.open("a") as log:
            for role, command in (commands | {"agent": [WEIR, "node", "agent", "--root", self.root]}).items():
                if role not in self.processes and (role in only or not only):
                    self.processes[role] = subprocess.Popen(command, stdout=log, stderr=log, env=self.env)

    def stop(self, *roles, kill=False):
        for role in roles or ("agent", "broker", "controller"):
            if process := self.processes.pop(role, None):
                (process.kill if kill else process.terminate)()
                process.wait(60 * PATIENCE)

    def wait_for_output(self, command, pattern, count=1):
        wait_for(lambda: len(re.findall(pattern, self.weir(*command.split(), code=None))) == count, 60, f"{count} of {pattern} in {command}")

    def wait_for_nodes(self, brokers, voters):
        self.wait_for_output("node list", r"broker +up", brokers)
        self.wait_for_output("quorum status", f"{voters} of {voters} respond")
        self.wait_for_output("cluster check", "its join|last join", 0)

    def read_files(self):
        return {path: path.read_bytes() for folder in (self.root / "etc", self.keys) for path in folder.rglob("*") if path.is_file()}

    def connect(self, offset, key_store=None):
        context = ssl.create_default_context(cafile=self.keys / "ca.pem")
        if key_store:
            context.load_cert_chain(key_store)
        return context.wrap_socket(socket.create_connection((self.name, self.port + offset), 30 * PATIENCE), server_hostname=self.name)


class Hosts:
    def __enter__(self):
        self.temporary = tempfile.TemporaryDirectory(prefix="weir-node-")
        self.dir, self.all = Path(self.temporary.name), []
        first, _ = reserve_block()
        self.ports = (p for p in range(first, first + 300, 4) if all(is_free(p + i) for i in (*range(4), HTTP_OFFSET, HTTP_OFFSET + 1)))
        return self

    def add(self, like=None):
        number = len(self.all) + 1
        address = (like.name, like.port) if like else (f"127.0.0.{number}", next(self.ports))
        self.all.append(Host(self.dir / f"host-{number}", *address))
        return self.all[-1]

    def start_first(self, *flags):
        host = self.add()
        token = host.init(*flags)
        host.start()
        host.wait_for_output("node token list", "valid")
        host.wait_for_nodes(1, 1)
        return host, token

    def start_next(self, *args, like=None):
        host = self.add(like)
        host.join(*args)
        host.start()
        host.wait_for_output("node list", f"{host.name} .*broker +up")
        return host

    def shift_clock(self, seconds):
        """Returns the variables for a process whose clock is ahead."""
        shift = self.dir / "shift"
        shift.write_bytes(struct.pack("q", seconds))
        return {**build_preload("shifted_clock", self.dir), "SHIFTED_CLOCK": str(shift)}

    def __exit__(self, kind, value, traceback):
        with self.temporary:
            for host in self.all:
                host.stop(kill=True)
            for log in sorted(self.dir.glob("*.log")):
                text = log.read_text(errors="replace")
                report = re.search(SANITIZER_REPORT, text)
                if kind:
                    print(log.name, *text.splitlines()[-8:], sep="\n    ")
                expect(not report, report and text[report.start():][:3000])
