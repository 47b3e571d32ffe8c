"""web.py - questions to a node's port for people and monitors."""
import base64
import http.client
import json
import re

from lib.cluster import PATIENCE, expect_eq

CONF = {"http.listener": "127.0.0.1:0"}
CONTROLLER_CONF = {"controller.http.listener": "127.0.0.1:0"}


def port(c, node):
    return int(re.findall(r" http ready .*port=(\d+)", c.log_text(node))[-1])


def get(c, node, path, method="GET", login=None, tls=None, headers=None, host="127.0.0.1", body=None):
    """Status, content type, body.  login: "user:password"; tls: a context."""
    at = {"host": host, "port": port(c, node), "timeout": 30 * PATIENCE}
    line = http.client.HTTPSConnection(**at, context=tls) if tls else http.client.HTTPConnection(**at)
    who = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if login else {}
    try:
        line.request(method, path, body, headers={**who, **(headers or {})})
        r = line.getresponse()
        return r.status, r.headers["Content-Type"], r.read().decode()
    finally:
        line.close()


def get_json(c, node, path, **how):
    code, _, text = get(c, node, path, **how)
    expect_eq(code, 200, f"{path}: {text}")
    return json.loads(text)
