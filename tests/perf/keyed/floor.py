"""The floor as a peer: three processes of tests/perf/floor_cluster, which live as long as their one topic."""
import contextlib
import itertools
import os
import shutil
import socket
import subprocess
import tempfile
from typing import Self

from method import FLOOR
from peers import BUILD, ENDS_WITH_PARENT, NODES, Failed, Peer, Settings

LOOPBACK = "127.0.0.1"


class Floor(Peer):
    name = FLOOR
    program = os.path.join(BUILD, "tests/perf/floor_cluster")

    def __init__(self, listen_host: str = LOOPBACK, connect_host: str = LOOPBACK, pause_us: int = 0) -> None:
        """The hosts are those of the links between the nodes. Clients always use loopback."""
        self.listen_host, self.connect_host, self.pause_us = listen_host, connect_host, pause_us
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        self.dir = tempfile.mkdtemp(prefix="weir-floor-")
        return self

    def __exit__(self, *error: object) -> None:
        self.kill_nodes()
        shutil.rmtree(self.dir)

    def pids(self) -> dict[int, int]:
        return {node: process.pid for node, process in self.processes.items()}

    def kill(self, node: int) -> None:
        with self.processes.pop(node) as process:
            process.kill()

    def kill_nodes(self) -> None:
        for node in list(self.processes):
            self.kill(node)

    def restart(self, node: int) -> None:
        raise Failed("the floor has no recovery")

    def connect_pair(self) -> tuple[socket.socket, socket.socket]:
        with socket.create_server((self.listen_host, 0)) as server:
            return socket.create_connection((self.connect_host, server.getsockname()[1]), 10), server.accept()[0]

    def create_topic(self, topic: str, partitions: int = 6, config: Settings | None = None) -> None:
        with contextlib.ExitStack() as opened:
            sockets = {node: [opened.enter_context(socket.create_server((LOOPBACK, 0), backlog=1024))] for node in NODES}
            ports = [sockets[node][0].getsockname()[1] for node in NODES]
            for pair in itertools.combinations(NODES, 2):
                for node, end in zip(pair, self.connect_pair()):
                    sockets[node].append(opened.enter_context(end))
            for node in NODES:
                home, fds = f"{self.dir}/{topic}/{node}", [s.fileno() for s in sockets[node]]
                os.makedirs(home)
                command = [*ENDS_WITH_PARENT, self.program, home, topic, *map(str, (partitions, *fds, *ports, self.pause_us))]
                self.processes[node] = subprocess.Popen(command, pass_fds=fds)
        self.bootstrap = ",".join(f"{LOOPBACK}:{port}" for port in ports)

    def delete_topic(self, topic: str) -> None:
        self.kill_nodes()
        shutil.rmtree(f"{self.dir}/{topic}")
