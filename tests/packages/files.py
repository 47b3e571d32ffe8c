#!/usr/bin/env python3
"""files.py - the files for containers: their nodes would start, and what belongs together does."""
import os
import re
import shlex
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kit.manifests import TOP, compose, objects, pods
from lib.cluster import BUILD, expect, expect_eq, main, test


def check_command(words):
    """Its program takes the options, and has nothing to say about them."""
    path = words[1].replace("/usr/share/weir", f"{TOP}/deploy/configs")
    done = subprocess.run([os.path.join(BUILD, words[0]), path, *words[2:], "--check-config"], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True)
    expect(done.returncode == 0 and "WARN" not in done.stdout, f"{' '.join(words)}: {done.stdout}")


def ids(commands):
    return [re.search(r"node\.id=(\d+)", " ".join(c)).group(1) for c in commands]


@test
def compose_nodes_would_start():
    services = compose()
    commands = [shlex.split(s["command"]) for s in services.values()]
    for c in commands:
        check_command(c)
    expect_eq([name.split("-")[1] for name in services], ids(commands), "ids and names")
    taken = [p.split(":")[1] for s in services.values() for p in s.get("ports", ())]
    expect_eq(len(set(taken)), len(taken), "ports of the machine")
    expect_eq(sum("build" in s for s in services.values()), 1, "services that build the image")


def check_pod(s, others):
    labels, box = s["spec"]["template"]["metadata"]["labels"], s["spec"]["template"]["spec"]["containers"][0]
    ports = {p["name"] for p in box["ports"]}
    for probe in ("readinessProbe", "livenessProbe"):
        expect(box[probe]["httpGet"]["port"] in ports, f"{probe} asks no port of the pod")
    expect_eq(s["spec"]["selector"]["matchLabels"], labels, "selector")
    budgets = [o for kind, _, o in others if kind == "PodDisruptionBudget" and o["spec"]["selector"]["matchLabels"] == labels]
    expect_eq([b["spec"]["maxUnavailable"] for b in budgets], [1], "disruption budgets")
    service = next(o for kind, name, o in others if kind == "Service" and name == s["spec"]["serviceName"])
    expect_eq((service["spec"]["selector"], service["spec"]["clusterIP"]), (labels, "None"), "its service")


@test
def kubernetes_pods_would_start():
    found = objects()
    sets = [o for kind, _, o in found if kind == "StatefulSet"]
    commands = [c for s in sets for c in pods(s)]
    for c in commands:
        check_command(c)
        expect(not re.search(r"[= ]listeners=\w+://[a-z]", " ".join(c)), f"binds to a name that DNS may not have yet: {c}")
    for s in sets:
        check_pod(s, found)
    expect_eq(len(set(ids(commands))), 6, "different ids")
    expect_eq([w.split("://")[1] for c in commands for w in c if "advertised.listeners" in w],
              [f"weir-broker-{i}.weir-broker.default.svc:9092" for i in range(3)], "names that resolve in every namespace")


if __name__ == "__main__":
    main()
