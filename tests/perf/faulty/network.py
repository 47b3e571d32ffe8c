"""A slow, lossy link and a slow name server, inside the benchmark's namespaces. It needs no netem.

A TUN device returns each packet for FAR_ADDRESS later, with its addresses swapped. The search domain
decides whether a process resolves HOST_NAME slowly to that address, or at once to 127.0.0.1.
"""
import collections
import contextlib
import fcntl
import random
import select
import socket
import struct
import subprocess
import tempfile
import time

from faulty.machine import repeat_in_background

HOST_NAME = "weir-node"
FAR_VARIABLES = {"LOCALDOMAIN": "far.test"}
OWN_ADDRESS, FAR_ADDRESS = "192.0.2.1", "192.0.2.2"
ONE_WAY_S, LOSS, LOOKUP_S = 0.125, 0.01, 2
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
DNS_HEADER_BYTES = 12


def run_delay_line(source, delay_s, receive, send):
    """Passes each result of receive() but None to send(), that much later."""
    queue = collections.deque()

    def forward_packets():
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else 0.1
        if select.select([source], [], [], timeout)[0] and (packet := receive()):
            queue.append((time.monotonic() + delay_s, packet))
        while queue and queue[0][0] <= time.monotonic():
            send(queue.popleft()[1])
    return repeat_in_background(forward_packets, 0)


@contextlib.contextmanager
def run_slow_link(one_way_s=ONE_WAY_S, loss=LOSS, mtu=1500):
    def reflect_packet():
        packet = tun.read(65536)
        if packet[0] >> 4 != 4 or random.random() < loss:
            return None
        return packet[:12] + packet[16:20] + packet[12:16] + packet[20:]    # a swap keeps the checksums valid
    with open("/dev/net/tun", "r+b", buffering=0) as tun:
        fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", b"far0", IFF_TUN | IFF_NO_PI))
        subprocess.run(["ip", "address", "add", f"{OWN_ADDRESS}/24", "dev", "far0"], check=True)
        subprocess.run(["ip", "link", "set", "far0", "mtu", str(mtu), "up"], check=True)
        with run_delay_line(tun, one_way_s, reflect_packet, tun.write):
            yield


def build_dns_response(query, address):
    """One record for a question of type A, and none for other types (RFC 1035, 4.1)."""
    question = query[DNS_HEADER_BYTES:query.index(0, DNS_HEADER_BYTES) + 5]
    n_records = int(question[-4:-2] == b"\0\1")
    record = struct.pack(">HHHIH", 0xC000 | DNS_HEADER_BYTES, 1, 1, 0, 4) + socket.inet_aton(address)
    return query[:2] + struct.pack(">5H", 0x8180, 1, n_records, 0, 0) + question + record * n_records


@contextlib.contextmanager
def run_name_server(lookup_s=LOOKUP_S):
    def receive_query():
        query, client = server.recvfrom(512)
        if b"\3far\4test\0" in query:
            return build_dns_response(query, FAR_ADDRESS), client
        server.sendto(build_dns_response(query, "127.0.0.1"), client)
        return None
    with socket.socket(type=socket.SOCK_DGRAM) as server, contextlib.ExitStack() as mounted:
        server.bind(("127.0.0.1", 53))
        for path, text in (("/etc/resolv.conf", "nameserver 127.0.0.1\nsearch near.test"), ("/etc/nsswitch.conf", "hosts: files dns")):
            file = mounted.enter_context(tempfile.NamedTemporaryFile("w"))
            print(text, file=file, flush=True)
            subprocess.run(["mount", "--bind", file.name, path], check=True)
            mounted.callback(subprocess.run, ["umount", path], check=False)
        with run_delay_line(server, lookup_s, receive_query, lambda response: server.sendto(*response)):
            yield
