#!/usr/bin/env python3
"""audit_tables.py - every API, control request and console route leaves an audit event if it changes something or is denied.

The tables are read from the source, so a new row must be audited, or be listed here as one that changes nothing."""
import contextlib
import os
import pathlib
import re
import socket
import struct
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from lib import web
from lib.audit import DATA, POST, make_cluster, read_files, search
from lib.cluster import PATIENCE, expect, expect_eq, main, test
from lib.msg import APIS, Line, call_at
from lib.scram import LoggedIn
from lib.secure import Secure
from lib.wire import read_exactly, uuid_bytes, uvarint

TOP = pathlib.Path(__file__).resolve().parents[2]
SECRET = "hunter2-hunter2"
AUTHORIZATION_ERRORS = {29, 30, 31, 53, 65}
# audit.py has the logins, the fetches that return records, and the topics that Metadata creates.
CHANGES_NOTHING = re.compile(r".*Describe.*|List.*|Read.*|Sasl.*|.*Fetch|.*Telemetry.*|ApiVersions|Metadata|Heartbeat|FindCoordinator|"
                             r"OffsetForLeaderEpoch|Weir(Control|Storage|Client.*|SlowRequests|MirrorStatus|Replicate)")
DATA_PLANE = re.compile(r"Produce|(Join|Sync)Group|.*GroupHeartbeat|ShareAcknowledge|InitProducerId|Add.*ToTxn|EndTxn|"
                        r"TxnOffsetCommit|.*ShareGroupState|WeirMirrorOffsets")
CONTROL_CHANGES_NOTHING = re.compile(r"(describe|read|check|search)_.*|prove|register_broker")
NUMBERS = {"acks": 1, "begin": True, "resource_type": 2, "broker_id": 77, "timeout_ms": 1000}


def read_source(pattern):
    return "".join(path.read_text() for path in sorted(TOP.glob(pattern)))


def list_apis(path):
    """Each API of the table in that file, with its lowest and its highest version."""
    names, text = {name.upper(): name for name in APIS}, read_source(path)
    rows = re.findall(r"\{ API_(\w+), (\d+), (\d+),", text)
    expect(rows and len(rows) == text.count("{ API_"), f"cannot read the rows of {path}")
    return [(names[key.replace("_", "")], int(version)) for key, *versions in rows for version in sorted(set(versions))]


def fill_fields(fields, topic_id):
    def fill(f):
        if f.kind == "struct":
            return fill_fields(f.fields, topic_id)
        samples = {"str": SECRET if re.search("value|metadata", f.name) else "t", "bytes": SECRET, "records": SECRET, "uuid": topic_id}
        return samples.get(f.kind, 0 if f.is_array else NUMBERS.get(f.name, f.empty()))
    return {f.name: [fill(f)] if f.is_array else fill(f) for f in fields if f.tag is None}


def is_denied(response):
    if isinstance(response, dict):
        return any(v in AUTHORIZATION_ERRORS if key.endswith("error_code") else is_denied(v) for key, v in response.items())
    return isinstance(response, list) and any(map(is_denied, response))


def list_control_requests():
    """Each body of Request by its name, with all required fields."""
    messages = dict(re.findall(r"^message (\w+) \{(.*?)^\}", read_source("proto/cluster/*.proto"), re.S | re.M))

    def encode(kind, number):
        if kind in messages:
            fields = re.findall(r"(?:required|optional(?= bool purge)) (\w+) \w+ = (\d+)", messages[kind])
            body = b"".join(encode(*field) for field in fields)
        elif kind in ("string", "bytes"):
            body = b"t" if kind == "string" else SECRET.encode()
        else:
            return uvarint(int(number) << 3) + uvarint(77 if "int" in kind else 1)
        return uvarint(int(number) << 3 | 2) + uvarint(len(body)) + body
    rows = re.findall(r"^ +(\w+) (\w+) = (\d+);", messages["Request"], re.M)
    expect(len(rows) > 40, f"only these control requests: {rows}")
    return [(name, kind, encode(kind, number)) for kind, name, number in rows]


def connect(c, user):
    return LoggedIn(c, user, SECRET) if user else Line(c.brokers[1]["address"])


def walk_apis(c, user):
    """Returns how many requests were denied.  Each has its own client id, and its own connection."""
    topic_id = uuid_bytes(c.json("topics", "describe", "t")["items"][0]["id"])
    requests = [(f"{api}-{version}", api, version, fill_fields(APIS[api][0]["request"], topic_id), not CHANGES_NOTHING.fullmatch(api))
                for api, version in sorted(list_apis("broker/api/table.c"), key=lambda row: row[0] == "DeleteTopics")]
    requests += [(name, "WeirControl", 0, {"payload": payload}, not CONTROL_CHANGES_NOTHING.fullmatch(name))
                 for name, _, payload in list_control_requests()]
    wanted = set()
    for name, api, version, fields, is_change in requests:
        with connect(c, user) as line:
            line.name = name.encode()
            if (user or is_change) and is_denied(line.ask(api, version, **fields)):
                wanted.add((name, "denial"))
            elif is_change and DATA_PLANE.fullmatch(api):
                wanted.add((name, "data"))
            if is_change and not DATA_PLANE.fullmatch(api):
                wanted.add((name, "admin"))
    events = search(c, "--principal", user or "ANONYMOUS", "--address", "127.0.0.1")
    found = {(e.get("client_id"), re.sub("read|write", "data", e["category"])) for e in events}
    expect_eq(wanted - found, set(), "requests without an event")
    denied = {name for name, category in wanted if category == "denial"}
    expect_eq([e for e in events if e.get("client_id") in denied and e["outcome"] != "denied"], [], "wrong outcomes")
    return len(denied)


def walk_routes(c, **how):
    text = read_source("broker/http/server.c")
    routes = re.findall(r'\{ "(/[^"]*)", (\w+),', text)
    expect(routes and len(routes) == text.count('{ "/'), "cannot read the routes")
    wanted = set()
    for path, kind in routes:
        query = f"topic=t&partition=0&group=g&broker=77&to=latest&name=ssl.key.password&value={SECRET}&key={SECRET}&q={SECRET}"
        status = web.get(c, 1, f"{path}?{query}", **(POST if kind == "ACTION" else {}), **how)[0]
        if kind == "ACTION":
            wanted.add((path, "admin", status == 403))
        if status == 403:
            wanted.add((path, "denial", True))
    found = {(e["action"], e["category"], e["outcome"] == "denied") for e in search(c, "--action", "/*")}
    expect_eq(wanted - found, set(), "routes without an event")
    return sum(category == "denial" for _, category, _ in wanted)


def walk_controller(c):
    address, wanted = c.nodes[101]["address"], set()
    for name, kind, payload in list_control_requests():
        if CONTROL_CHANGES_NOTHING.fullmatch(name):
            continue
        wanted.add(("controller-101", kind))
        with contextlib.closing(socket.create_connection(address.rsplit(":", 1), timeout=30 * PATIENCE)) as s:
            s.sendall(struct.pack(">iBq", 9 + len(payload), 1, 1) + payload)
            read_exactly(s, 4)
    for api, version in list_apis("common/meta/envelope_apis.c"):
        if not CHANGES_NOTHING.fullmatch(api):
            wanted.add(("broker-1", api))
            call_at(address, api, version, **fill_fields(APIS[api][0]["request"], bytes(16)))
    found = {(e["node"], e["action"]) for e in search(c, "--category", "admin") if e["via"] == "controller"}
    expect_eq(wanted - found, set(), "requests to the controller without an event")


@test
def every_change_leaves_an_event():
    with make_cluster(conf=DATA) as c:
        c.weir("topics", "create", "t")
        walk_routes(c)
        walk_controller(c)
        walk_apis(c, None)
        expect(SECRET not in read_files(c), "a secret is in the audit log")


@test
def every_denial_leaves_an_event():
    with make_cluster(Secure) as c:
        c.weir("topics", "create", "t")
        c.add_user("nobody", SECRET)
        expect(walk_apis(c, "nobody") > 150, "too few requests were denied")
        expect(walk_routes(c, login=f"nobody:{SECRET}") > 15, "too few routes were denied")
        expect(SECRET not in read_files(c), "a secret is in the audit log")


if __name__ == "__main__":
    main()
