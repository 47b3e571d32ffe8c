"""s3_mock.py - an HTTP server on loopback that gives scripted responses, for faults that real servers do not make on demand."""
import contextlib
import ssl
import threading
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

DROP, HANG = "drop", "hang"    # in place of a Reply


@dataclass
class Reply:
    status: int = 200
    body: bytes = b""
    headers: dict = field(default_factory=lambda: {"ETag": '"1"'})
    cut_at: int | None = None    # the connection closes after this much of the body


def make_error(status, code):
    return Reply(status, f"<Error><Code>{code}</Code><Message>a\nb</Message></Error>".encode(), {})


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError):    # the client hangs up on purpose
            super().handle()

    def respond(self):
        mock, body = self.server, self.rfile.read(int(self.headers.get("content-length", 0)))
        reply = mock.replies[min(len(mock.requests), len(mock.replies) - 1)]
        mock.requests.append(SimpleNamespace(method=self.command, target=self.path, headers=self.headers, body=body,
                                             port=self.client_address[1]))
        if reply == HANG:
            self.rfile.read()
        self.close_connection = reply in (DROP, HANG) or reply.cut_at is not None
        if isinstance(reply, Reply):
            self.send_response_only(reply.status)
            for header in {**reply.headers, "Content-Length": len(reply.body)}.items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(reply.body[:reply.cut_at])

    do_GET = do_PUT = do_POST = do_DELETE = respond


class Mock(ThreadingHTTPServer):
    def __init__(self, *replies, pem=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"{'https' if pem else 'http'}://127.0.0.1:{self.server_port}"
        self.set_replies(*replies)
        if pem:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pem)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def set_replies(self, *replies):
        """One for each request from now on; the last one repeats."""
        self.replies, self.requests = replies, []
