"""manifests.py - what deploy/kubernetes gives to a cluster.  `yaml` is None where it is not installed."""
import os
import subprocess
import sys

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
sys.path.insert(0, os.path.join(TOP, "tests/e2e"))
from lib.cluster import expect_eq

try:
    import yaml
except ImportError:
    yaml = None


def objects():
    """[(kind, name, object)] as kubectl would send them."""
    done = subprocess.run(["kubectl", "kustomize", f"{TOP}/deploy/kubernetes"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True)
    expect_eq(done.returncode, 0, done.stdout)
    return [(o["kind"], o["metadata"]["name"], o) for o in yaml.safe_load_all(done.stdout)]


def pods(s):
    """The commands of a StatefulSet's pods, with what Kubernetes puts in."""
    name, template = s["metadata"]["name"], s["spec"]["template"]["spec"]["containers"][0]
    for i in range(s["spec"]["replicas"]):
        yield [w.replace("$(NAME)", f"{name}-{i}").replace("$(INDEX)", str(i)) for w in template["command"]]
