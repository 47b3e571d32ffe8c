#!/usr/bin/env python3
"""unregistered_broker.py - a broker without metadata does not keep clients waiting."""
import os
import socket
import struct
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from lib.cluster import BUILD, PATIENCE, Cluster, expect, expect_eq, free_base_port, main, test, wait_for

METADATA_REQUEST = struct.pack(">ihhihi", 14, 3, 1, 1, -1, 0)


def request_metadata(port: int) -> str:
    """Raises TimeoutError if the broker holds the request."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=60 * PATIENCE) as s:
            s.sendall(METADATA_REQUEST)
            return "response" if s.recv(4) else "closed"
    except ConnectionRefusedError:
        return ""


@contextmanager
def run_broker(c: Cluster, node: int, *options: str) -> Iterator[int]:
    port, path = free_base_port(), f"{c.dir}/extra-{node}"
    with open(f"{path}.properties", "w") as f:
        f.write("\n".join([f"node.id={node}", f"listeners=PLAINTEXT://127.0.0.1:{port}", f"log.dirs={path}",
                           f"controller.quorum.bootstrap.servers={c.nodes[101]['address']}", *options]))
    with open(f"{path}.out", "w") as log:
        broker = subprocess.Popen([os.path.join(BUILD, "weir-broker"), f"{path}.properties"], stdout=log, stderr=log)
    try:
        yield port
    finally:
        broker.terminate()
        broker.wait(60 * PATIENCE)


@test
def clients_are_turned_away_until_the_broker_has_metadata() -> None:
    with Cluster(brokers=1) as c:
        with run_broker(c, 2, "cluster.id=AAAAAAAAQACAAAAAAAAAAQ") as port:
            expect_eq(wait_for(lambda: request_metadata(port), 30, "the broker to listen"), "closed", "a refused broker")
            expect_eq(request_metadata(port), "closed", "the next client")
            c.weir("topics", "list", "-b", f"127.0.0.1:{port},{c.bootstrap}")
            alone = c.weir("topics", "list", "-b", f"127.0.0.1:{port}", check=False)
            expect_eq(alone.returncode, 3, alone.stderr)
            expect("Kafka" not in alone.stderr, alone.stderr)
        c.pause(101)
        with run_broker(c, 3) as port:
            expect_eq(wait_for(lambda: request_metadata(port), 30, "the broker to listen"), "closed", "without a controller")
            c.resume(101)
            wait_for(lambda: request_metadata(port) == "response", 60, "the broker to serve")


main()
