"""schema_registry.py - a mock schema registry on loopback, for weir and for confluent-kafka's client.

    with SchemaRegistry() as registry:
        schema_id = registry.register("orders-value", {"type": "string"})
        value = frame(schema_id, encode_avro_text("tea"))

It returns each schema as it was registered, and checks no compatibility.
"""
import base64
import http.server
import json
import ssl
import struct
import sys
import threading
import urllib.parse
import uuid


def frame(schema_id, payload):
    return struct.pack(">bi", 0, schema_id) + payload


def encode_avro_long(number):
    rest, out = (number << 1) ^ (number >> 63), bytearray()
    while rest > 127:
        out.append(rest & 127 | 128)
        rest >>= 7
    return bytes([*out, rest])


def encode_avro_text(text):
    return encode_avro_long(len(text.encode())) + text.encode()


def make_error(code, message):
    return int(str(code)[:3]), {"error_code": code, "message": message}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        registry = self.server
        posted = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
        registry.requests.append(self.path)
        registry.authorizations.add(self.headers.get("Authorization"))
        registry.responding.wait()
        if registry.is_down:
            self.close_connection = True
            return
        if registry.redirect_to:
            status, response = 307, {}
        elif registry.authorization not in (None, self.headers.get("Authorization")):
            status, response = make_error(401, "Unauthorized")
        else:
            status, response = registry.route(self.path, posted)
        body = json.dumps(response).encode()
        self.send_response(status)
        if registry.redirect_to:
            self.send_header("Location", registry.redirect_to + self.path)
        self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class SchemaRegistry(http.server.ThreadingHTTPServer):
    """`certificate` is a PEM file with its key; with `client_ca`, clients need a certificate too."""

    def __init__(self, certificate=None, client_ca=None, user_info=None, token=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server_port}"
        self.authorization = token and f"Bearer {token}"
        if user_info:
            self.authorization = "Basic " + base64.b64encode(user_info.encode()).decode()
        self.schemas, self.subjects, self.lock = [], {}, threading.Lock()
        self.requests, self.authorizations = [], set()  # the paths and the headers that arrived
        self.is_down = False                            # closes connections without a response
        self.redirect_to = None                         # a base URL
        self.responding = threading.Event()             # requests hang while it is cleared
        self.responding.set()
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            if client_ca:
                context.verify_mode = ssl.CERT_REQUIRED
                context.load_verify_locations(client_ca)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.is_down = True
        self.responding.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        if not isinstance(sys.exception(), OSError):    # clients hang up and fail handshakes
            super().handle_error(request, client_address)

    def register(self, subject, schema, schema_type="AVRO", references=()):
        """Returns the id.  A reference is a dict with name, subject and version."""
        entry = {"schema": schema if isinstance(schema, str) else json.dumps(schema)}
        if schema_type != "AVRO":
            entry["schemaType"] = schema_type
        if references:
            entry["references"] = list(references)
        entry["guid"] = str(uuid.uuid5(uuid.NAMESPACE_OID, json.dumps(entry)))
        with self.lock:
            if entry not in self.schemas:
                self.schemas.append(entry)
            schema_id, versions = self.schemas.index(entry) + 1, self.subjects.setdefault(subject, [])
            if schema_id not in versions:
                versions.append(schema_id)
        return schema_id

    def make_header(self, schema_id):
        """Returns the value of a __value_schema_id header."""
        return b"\1" + uuid.UUID(self.schemas[schema_id - 1]["guid"]).bytes

    def list_versions(self, subject):
        return [{**self.schemas[schema_id - 1], "id": schema_id, "subject": subject, "version": version}
                for version, schema_id in enumerate(self.subjects.get(subject, []), 1)]

    def route(self, path, posted):
        match [urllib.parse.unquote(part) for part in path.partition("?")[0].split("/")[1:]]:
            case ["schemas", "ids", number]:
                found = self.schemas[int(number) - 1:int(number)]
            case ["schemas", "guids", guid]:
                found = [s for s in self.schemas if s["guid"] == guid]
            case ["subjects", subject, "versions"] if posted:
                schema_id = self.register(subject, posted["schema"], posted.get("schemaType") or "AVRO",
                                          posted.get("references"))
                found = [v for v in self.list_versions(subject) if v["id"] == schema_id]
            case ["subjects", subject] if posted:
                found = [v for v in self.list_versions(subject) if v["schema"] == posted["schema"]]
            case ["subjects", subject, "versions", version]:
                found = [v for v in self.list_versions(subject) if version in ("latest", str(v["version"]))]
            case _:
                return make_error(404, "Not found")
        return (200, found[-1]) if found else make_error(40403, "Schema not found")
