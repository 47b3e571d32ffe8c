"""old_source.py - a proxy that makes a cluster of one broker look like Kafka 2.8 without topic ids.

It can also be out of service, and change the records of Fetch responses, though not their length.
"""
import contextlib
import socket
import socketserver
import struct
import threading
from collections.abc import Callable
from typing import Any, Self

from .msg import APIS, Codec
from .ports import free_base_port
from .wire import Reader

NAMES = {key: name for name, (_, key, _) in APIS.items()}
HIGHEST_VERSIONS = {"Fetch": 12, "Metadata": 11, "ListOffsets": 6, "OffsetFetch": 7}


def read_frame(connection: socket.socket) -> bytes:
    size = connection.recv(4, socket.MSG_WAITALL)
    frame = connection.recv(struct.unpack(">i", size)[0], socket.MSG_WAITALL) if len(size) == 4 else b""
    if not frame or len(frame) < struct.unpack(">i", size)[0]:
        raise ConnectionError("closed")
    return frame


class OldSource:
    def __init__(self, broker_address: str) -> None:
        host, port = broker_address.rsplit(":", 1)
        self.broker = (host, int(port))
        self.port = free_base_port()
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.is_down = False
        self.versions = dict(HIGHEST_VERSIONS)
        self.change_configs: Callable[[bytes], bytes] = lambda response: response
        self.change_acls: Callable[[bytes], bytes] = lambda response: response
        self.change_records: Callable[[bytes], bytes] = lambda records: records
        self.n_empty_fetches = 0    # so many responses lose their records, as with throttled tiered storage
        self.fetches: list[dict[str, Any]] = []    # the requests

    def __enter__(self) -> Self:
        proxy = self

        class Handler(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                with contextlib.suppress(OSError), socket.create_connection(proxy.broker) as broker:
                    proxy.relay(self.request, broker)

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True

        self.server = Server(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *error: object) -> None:
        self.is_down = True
        self.server.shutdown()
        self.server.server_close()

    def relay(self, client: socket.socket, broker: socket.socket) -> None:
        while (request := read_frame(client)) and not self.is_down:
            broker.sendall(struct.pack(">i", len(request)) + request)
            response = self.rewrite(request, read_frame(broker))
            if self.is_down:
                return
            client.sendall(struct.pack(">i", len(response)) + response)

    def rewrite(self, request: bytes, response: bytes) -> bytes:
        key, version, _, client_id_bytes = struct.unpack_from(">hhih", request)
        name = NAMES.get(key)
        if version > self.versions.get(name, version):
            raise ConnectionError("unsupported version")
        if name == "DescribeConfigs":
            return self.change_configs(response)
        if name == "DescribeAcls":
            return self.change_acls(response)
        if name not in ("ApiVersions", "Metadata", "Fetch"):
            return response
        sides, _, flexible = APIS[name]
        codec = Codec(version, flexible)
        header = 5 if codec.compact and name != "ApiVersions" else 4
        body = codec.take(Reader(response[header:]), sides["response"])
        if name == "ApiVersions":
            body = {"api_keys": [{**api, "max_version": self.versions.get(NAMES[api["api_key"]], api["max_version"])}
                                 for api in body["api_keys"]]}
        elif name == "Metadata":
            body["brokers"] = [{**broker, "port": self.port} for broker in body["brokers"]]
            body["topics"] = [{**topic, "topic_id": bytes(16)} for topic in body["topics"]]
        elif self.n_empty_fetches > 0:
            self.n_empty_fetches -= 1
            for topic in body["responses"]:
                topic["partitions"] = [{**partition, "records": b""} for partition in topic["partitions"]]
        else:
            self.fetches.append(codec.take(Reader(request[10 + client_id_bytes + codec.compact:]), sides["request"]))
            for topic in body["responses"]:
                for partition in topic["partitions"]:
                    if records := partition["records"]:
                        response = response.replace(records, self.change_records(records))
            return response
        return bytes(response[:header] + codec.put(sides["response"], body))
