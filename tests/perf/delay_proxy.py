"""delay_proxy.py - a process on loopback that delays each HTTP request.  It splices, so it copies no bytes."""
import contextlib
import fcntl
import multiprocessing
import os
import socket
import threading
import time

PIPE_BYTES, BURST_S = 1 << 20, 0.001


class Link:
    """A limit on the bandwidth of all connections together."""

    def __init__(self, mb_s):
        self.mb_s, self.free_at, self.lock = mb_s, 0, threading.Lock()

    def wait_for_bytes(self, n):
        with self.lock:
            now = time.monotonic()
            self.free_at = max(self.free_at, now) + n / 1e6 / self.mb_s
            seconds = self.free_at - now
        if seconds > BURST_S:
            time.sleep(seconds)


def forward_bytes(source, target, delay_s, link):
    """Clients do not pipeline, so a request always begins a read."""
    out, into = os.pipe()
    fcntl.fcntl(into, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
    with contextlib.suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while start := source.recv(8, socket.MSG_PEEK):
            if start.startswith((b"GET /", b"PUT /", b"DELETE /")):
                time.sleep(delay_s)
            n = os.splice(source.fileno(), into, PIPE_BYTES)
            link.wait_for_bytes(n)
            while n:
                n -= os.splice(out, target.fileno(), n)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)
    os.close(out)
    os.close(into)


def serve_connections(listener, port, delay_s, mb_s):
    link = Link(mb_s)
    for client, _ in iter(listener.accept, None):
        server = socket.create_connection(("127.0.0.1", port))
        for direction in ((client, server, delay_s), (server, client, 0)):
            threading.Thread(target=forward_bytes, args=(*direction, link)).start()


@contextlib.contextmanager
def run_proxy(port, delay_s, mb_s):
    """Yields the proxy's HOST:PORT."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        process = multiprocessing.get_context("fork").Process(target=serve_connections, args=(listener, port, delay_s, mb_s))
        process.start()
        try:
            yield f"127.0.0.1:{listener.getsockname()[1]}"
        finally:
            process.kill()
            process.join()
