"""web_proxy.py - an HTTP proxy on loopback that tunnels to one port, for clients with its password."""
import base64
import http.server
import select
import socket
import threading


class WebProxy(http.server.ThreadingHTTPServer):
    def __init__(self, target_port: int, credentials: str) -> None:
        super().__init__(("127.0.0.1", 0), Tunnel)
        self.target_port = target_port
        self.authorization = "Basic " + base64.b64encode(credentials.encode()).decode()
        self.address = f"127.0.0.1:{self.server_port}"
        self.tunnels = 0
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


class Tunnel(http.server.BaseHTTPRequestHandler):
    server: WebProxy

    def do_CONNECT(self) -> None:
        if self.headers["Proxy-Authorization"] != self.server.authorization:
            self.send_error(407)
        elif self.path != f"127.0.0.1:{self.server.target_port}":
            self.send_error(403)
        else:
            self.server.tunnels += 1
            with socket.create_connection(("127.0.0.1", self.server.target_port)) as target:
                self.send_response(200)
                self.end_headers()
                relay(self.connection, target)


def relay(one: socket.socket, other: socket.socket) -> None:
    """Copies bytes both ways until one side closes or both are silent."""
    while ready := select.select([one, other], [], [], 30)[0]:
        data = ready[0].recv(65536)
        if not data:
            return
        (other if ready[0] is one else one).sendall(data)
