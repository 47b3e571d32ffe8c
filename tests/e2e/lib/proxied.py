"""proxied.py - a cluster whose SASL listener is advertised at proxies, which can hold or drop requests.

The brokers, and the methods of Cluster, use the PLAINTEXT listener, which no proxy affects.
"""
import contextlib
import os
import socket
import socketserver
import struct
import threading

from .cluster import Cluster
from .old_source import NAMES, read_frame
from .ports import PORT_STEP, bind_port, free_base_port

LOGIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.broker_port)) as broker:
            for side in (broker, self.request):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            responses = threading.Thread(target=self.relay_responses, args=[broker], daemon=True)
            responses.start()
            with contextlib.suppress(OSError):
                self.relay_requests(broker)
            broker.shutdown(socket.SHUT_RDWR)
            responses.join()

    def relay_requests(self, broker):
        while request := read_frame(self.request):
            self.server.before_request(NAMES[struct.unpack_from(">h", request)[0]])
            if not self.server.is_silent:
                broker.sendall(struct.pack(">i", len(request)) + request)

    def relay_responses(self, broker):
        with contextlib.suppress(OSError):
            while data := broker.recv(65536):
                self.request.sendall(data)
        if not self.server.is_silent:
            with contextlib.suppress(OSError):
                self.request.shutdown(socket.SHUT_RDWR)


class Proxy(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 256

    def __init__(self, port, broker_port):
        super().__init__(("127.0.0.1", port), Relay)
        self.address, self.broker_port = f"127.0.0.1:{port}", broker_port
        self.is_silent = False
        self.before_request = lambda api: None    # the request waits until this returns
        threading.Thread(target=self.serve_forever, args=[0.1], daemon=True).start()

    def __exit__(self, *error):
        self.shutdown()
        self.server_close()


def add_listeners(c, broker, port, closed_port):
    """Uses port to port+2; the first is the proxy's."""
    direct = c.brokers[broker]["address"]
    listeners = [("PLAINTEXT", direct, direct), ("PROXIED", f"127.0.0.1:{port + 1}", f"127.0.0.1:{port}")]
    if closed_port:    # the first of its protocol: a broker always registers the inter-broker listener first
        listeners.insert(1, ("UNREACHABLE", f"127.0.0.1:{port + 2}", f"127.0.0.1:{closed_port}"))
    options = {"listeners": ",".join(f"{name}://{bound}" for name, bound, _ in listeners),
               "advertised.listeners": ",".join(f"{name}://{advertised}" for name, _, advertised in listeners),
               "listener.security.protocol.map":
                   "UNREACHABLE:SASL_PLAINTEXT,PROXIED:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
               "inter.broker.listener.name": "PLAINTEXT", "sasl.enabled.mechanisms": "PLAIN",
               **{f"listener.name.{name.lower()}.plain.sasl.jaas.config": f'{LOGIN} user_admin="secret";'
                  for name, _, _ in listeners if name != "PLAINTEXT"}}
    with open(os.path.join(c.brokers[broker]["dir"], "broker.properties"), "a") as f:
        f.writelines(f"{key}={value}\n" for key, value in options.items())


class ProxiedCluster(Cluster):
    """Adds `proxies` by broker id, and `client_file` with the properties for them."""

    def __init__(self, *args, unreachable_listener=False, **more):
        super().__init__(*args, **more)
        self.unreachable_listener = unreachable_listener
        self.proxies = {}
        self.client_file = os.path.join(self.dir, "client.properties")

    def __enter__(self):
        super().__enter__()
        with contextlib.ExitStack() as stack:
            stack.push(super().__exit__)
            with open(self.client_file, "w") as f:
                f.write("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
                        f'sasl.jaas.config={LOGIN} username="admin" password="secret";\n')
            closed_port = stack.enter_context(bind_port(0)).getsockname()[1]    # bound, but not listening
            base = free_base_port(self.n)
            for i, broker in enumerate(self.brokers):
                port = base + i * PORT_STEP
                self.proxies[broker] = stack.enter_context(Proxy(port, port + 1))
                add_listeners(self, broker, port, closed_port if self.unreachable_listener else None)
                self.restart(broker)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *error):
        self.stack.__exit__(*error)
