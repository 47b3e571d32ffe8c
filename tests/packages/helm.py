#!/usr/bin/env python3
"""helm.py - installs the chart on a real control plane, and runs its pods as processes.  The tests share one release."""
import base64
import functools
import json
import re
import shlex
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent))
from kit.kubelet import ZONES, Kubelet
from kit.kubernetes import BRIDGE_ADDRESS, ControlPlane, enter_namespaces
from lib.certs import Authority, openssl
from lib.cluster import expect, expect_eq, main, test, wait_for

CHART = Path(__file__).resolve().parents[2] / "deploy/helm"
OUTSIDE_HOSTS = f"{BRIDGE_ADDRESS} b0.weir.test b1.weir.test\n"
ADDRESSES = [{"host": host, "port": 30000 + i} for i, host in enumerate(("b0.weir.test", "b1.weir.test", BRIDGE_ADDRESS))]
OPTIONS = {"num.network.threads": 1, "log.retention.bytes": 50_000_000_000, "controlled.shutdown.timeout.ms": 5000}
RECORDS = [str(i) for i in range(60)]


class Release(Kubelet):
    def try_upgrade(self, *settings: str, values: Any = None) -> subprocess.CompletedProcess[str]:
        return self.plane.run_helm("upgrade", "--install", "weir", str(CHART), "-n", self.namespace, "--reset-then-reuse-values", "-f", "-",
                                   *(f"--set={s}" for s in settings), values=values or {})

    def upgrade(self, *settings: str, values: Any = None) -> None:
        done = self.try_upgrade(*settings, values=values)
        expect_eq((done.returncode, done.stderr), (0, ""), f"helm upgrade {settings}")

    def expect_refusal(self, reason: str, *settings: str, values: Any = None) -> None:
        done = self.try_upgrade(*settings, values=values)
        expect(done.returncode and re.search(reason, done.stderr), f"{settings} {values}: no {reason!r} in {done.stderr!r}")

    def read_secrets(self) -> dict[str, dict[str, str]]:
        return {name: {key: base64.b64decode(value).decode() for key, value in s["data"].items()}
                for name, s in self.list_objects("secrets").items() if not name.startswith("sh.helm.")}

    def run_weir(self, command: str, stdin: str = "") -> str:
        return self.pods["weir-broker-0"].run_command("weir", *command.split(), stdin=stdin)

    def build_kcat(self, *words: str, outside: bool = False, login: tuple[str, str] | None = None) -> list[str]:
        """A client outside resolves no inside name, and the other way round."""
        secrets = self.read_secrets()
        user, password = login or ("admin", secrets["weir-auth"]["admin-password"])
        (self.folder / "ca.crt").write_text(secrets["weir-tls"]["ca.crt"])
        (self.folder / "hosts").write_text(OUTSIDE_HOSTS if outside else self.hosts)
        return ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', f"{self.folder}/hosts", "kcat",
                "-b", "b0.weir.test:30000" if outside else f"weir.{self.domain}:9092", "-m", "60", "-Xsecurity.protocol=sasl_ssl",
                f"-Xssl.ca.location={self.folder}/ca.crt", "-Xssl.endpoint.identification.algorithm=https",
                "-Xsasl.mechanism=SCRAM-SHA-512", f"-Xsasl.username={user}", f"-Xsasl.password={password}",
                "-Xsticky.partitioning.linger.ms=0", *words]

    def run_kcat(self, *words: str, **client: Any) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.build_kcat(*words, **client), input="\n".join(RECORDS), capture_output=True, text=True,
                              timeout=120, check=False)

    def expect_records(self, topic: str, records: list[str], **client: Any) -> None:
        done = self.run_kcat("-C", "-e", "-t", topic, **client)
        expect_eq(sorted(done.stdout.split(), key=int), records, f"records of {topic} ({done.stderr})")

    def fill_topic(self, topic: str, **client: Any) -> None:
        self.run_weir(f"topics create {topic} -p 3")
        done = self.run_kcat("-P", "-t", topic, **client)
        expect_eq(done.returncode, 0, done.stderr)
        self.expect_records(topic, RECORDS, **client)


@functools.cache
def start_plane() -> ControlPlane:
    plane = ControlPlane(Path(tempfile.mkdtemp(prefix="helm-")))
    for zone in ZONES:
        plane.call_api("POST", "/api/v1/nodes", {"metadata": {"name": zone, "labels": {"topology.kubernetes.io/zone": zone}}})
    return plane


@functools.cache
def install_release() -> Release:
    r = Release(start_plane(), "logs")
    r.upgrade(values={"broker": {"options": OPTIONS}})
    r.wait_for_rollout()
    r.fill_topic("kept")
    return r


@test
def commands_of_the_page_work_and_zones_are_racks() -> None:
    r = install_release()
    commands = re.findall(r"^(?:echo (.*) \| )?kubectl exec (?:-i )?(\S+) -- (.*)", (CHART / "README.md").read_text(), re.MULTILINE)
    expect_eq(len(commands), 4, "commands on the page")
    for stdin, pod, command in commands:
        r.pods[pod].run_command(*shlex.split(command, comments=True), stdin=stdin.strip('"'))
    alice = ("alice", "a long password")
    wait_for(lambda: r.run_kcat("-P", "-t", "orders", login=alice).returncode == 0, 60, "a write by alice")
    done = r.run_kcat("-C", "-e", "-t", "kept", login=alice)
    expect(not done.stdout and "authorization failed" in done.stderr, f"a topic without an ACL: {done}")
    expect_eq(tuple(b["rack"] for b in json.loads(r.run_weir("brokers list -o json"))["items"]), ZONES, "racks")
    expect("1002" in r.pods["weir-controller-0"].run_command("weir", "quorum", "describe"), "the third voter is missing")


@test
def budgets_allow_one_eviction_of_each_role() -> None:
    r = install_release()
    wait_for(lambda: [b["status"]["disruptionsAllowed"] for b in r.list_objects("poddisruptionbudgets", "apis/policy/v1").values()]
             == [1, 1], 60, "the budgets")
    for name, status in (("weir-broker-1", 201), ("weir-broker-2", 429), ("weir-controller-1", 201), ("weir-controller-2", 429)):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        expect_eq(r.plane.send_request("POST", f"{r.path}/pods/{name}/eviction", eviction)[0], status, f"eviction of {name}")
    r.wait_for_rollout()


@test
def scaling_keeps_secrets_and_pods_and_needs_a_drain() -> None:
    r = install_release()
    before = r.read_secrets(), dict(r.pods)
    r.upgrade("broker.replicas=4")
    r.wait_for_rollout()
    r.run_weir("replicas rebalance")
    r.expect_refusal("weir brokers drain 3", "broker.replicas=3")
    r.run_weir("brokers drain 3")
    r.upgrade("broker.replicas=3", "broker.drained={3}")
    r.wait_for_rollout()
    r.run_weir("brokers unregister 3 --yes")
    r.expect_refusal("lists broker 3, which would run", "broker.replicas=4")
    expect((r.read_secrets(), r.pods) == before, "scaling changed a Secret or restarted a pod")
    r.expect_records("kept", RECORDS)


@test
def an_update_under_writes_adds_outside_addresses() -> None:
    r = install_release()
    r.run_weir("topics create rolled -p 3")
    before, sent = set(r.pods.values()), list[str]()
    producer = subprocess.Popen(r.build_kcat("-P", "-E", "-t", "rolled", "-Xenable.idempotence=true"),
                                stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)

    def write_until_rolled_out() -> bool:
        sent.append(f"{len(sent):04096}")    # kcat reads its input in blocks
        print(sent[-1], file=producer.stdin, flush=True)
        is_done = r.is_rolled_out()
        (r.folder / "hosts").write_text(r.hosts)
        return is_done

    r.upgrade("image.tag=next", values={"external": {"addresses": ADDRESSES}})
    wait_for(write_until_rolled_out, 240, "the update")
    producer.communicate(timeout=120)
    expect_eq((producer.returncode, before & set(r.pods.values())), (0, set()), "kcat's status, and pods that were not replaced")
    r.expect_records("rolled", sent)
    for i in range(3):
        r.expose_service(r.list_objects("services")[f"weir-external-{i}"])
    r.fill_topic("outside", outside=True)
    listed = json.loads(r.run_kcat("-L", "-J", outside=True).stdout)["brokers"]
    expect_eq({b["id"]: b["name"] for b in listed}, {i: "{host}:{port}".format(**a) for i, a in enumerate(ADDRESSES)}, "addresses")


@test
def a_client_without_credentials_gets_nothing() -> None:
    r = install_release()
    r.upgrade(values={"external": {"type": "NodePort", "addresses": ADDRESSES}})
    r.wait_for_rollout()
    expect_eq(r.list_objects("services")["weir-external-1"]["spec"]["ports"][0]["nodePort"], 30001, "node port")
    commands = [r.build_kcat("-L", "-m", "3", "-d", "broker", "-b", f"weir-{role}-0.weir-{role}.{r.domain}:{port}",
                             f"-Xsecurity.protocol={protocol}", login=("admin", "wrong"))
                for role, port in (("broker", 9091), ("broker", 9092), ("broker", 9094), ("controller", 9093))
                for protocol in ("plaintext", "ssl", "sasl_ssl")]
    for client in [subprocess.Popen(c, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for c in commands]:
        output, log = client.communicate(timeout=120)
        expect(client.returncode and not output and "Connected to" in log, f"{client.args!r}: {output} {log[-500:]}")
    for name, path, status in (("broker", "/v1/topics", 401), ("broker", "/metrics", 401), ("controller", "/v1/cluster", 403)):
        expect_eq(r.pods[f"weir-{name}-0"].fetch_status(9404, path), status, f"{path} of a {name}")


@test
def renewal_needs_no_restart() -> None:
    r = install_release()
    old, pods = r.read_secrets(), dict(r.pods)
    r.upgrade("tls.generation=2")
    r.wait_for_rollout()
    new = r.read_secrets()
    expect_eq(([name for name in old if old[name] != new[name]], r.pods), (["weir-tls"], pods), "changed Secrets, and pods")
    wait_for(lambda: {ssl.get_server_certificate((p.address, 9404)) for p in pods.values()} == {new["weir-tls"]["tls.crt"]},
             60, "the new certificate on every node")
    r.expect_records("kept", RECORDS)


@test
def wrong_values_and_harmful_changes_are_refused() -> None:
    r = install_release()
    for setting, reason in (("controller.replicas=2", "controller.replicas.*1, 3, 5"),
                            ("broker.replica=4", "replica.*not allowed"),
                            ("controller.replicas=1", "controller.replicas cannot change from 3 to 1"),
                            ("clusterDomain=other", "clusterDomain cannot change"),
                            ("tls.existingSecret=other", "tls.existingSecret cannot change"),
                            ("auth.existingSecret=other", "auth.existingSecret cannot change"),
                            ("tls.subject=CN=other", "tls.subject needs tls.existingSecret"),
                            (r"controller.options.metadata\.log\.dir=/tmp", "cannot set metadata.log.dir")):
        r.expect_refusal(reason, setting)
    r.expect_refusal("each of the 3 brokers", values={"external": {"addresses": ADDRESSES[:2]}})
    r.expect_refusal("30000 twice", values={"external": {"addresses": ADDRESSES[:1] * 3}})
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    r.plane.call_api("POST", f"{r.path}/persistentvolumeclaims", {"metadata": {"name": "data-old-broker-0"}, "spec": claim})
    for verb, name, reason in (("template", "weir", "would generate new credentials"), ("install", "a.b", "part of host names"),
                               ("install", "old", "not created by this chart")):
        done = r.plane.run_helm(verb, name, str(CHART), "-n", r.namespace)
        expect(done.returncode and reason in done.stderr, f"helm {verb} {name}: {done.stderr}")
    for words in (("lint", "--strict"), ("template",)):
        done = r.plane.run_helm(*words, str(CHART), "--kube-version=1.28.0", "--set=auth.existingSecret=a,tls.existingSecret=t")
        expect_eq(done.returncode, 0, done.stdout + done.stderr)


@test
def storage_changes_as_the_refusal_describes() -> None:
    r = install_release()
    pods = dict(r.pods)
    r.expect_refusal("broker.storage cannot change.*--cascade=orphan", "broker.storage.size=1Ti")
    r.plane.call_api("DELETE", f"/apis/apps/v1/namespaces/{r.namespace}/statefulsets/weir-broker?propagationPolicy=Orphan")
    wait_for(lambda: "weir-broker" not in r.list_objects("statefulsets", "apis/apps/v1"), 120, "the StatefulSet's removal")
    r.upgrade("broker.storage.size=1Ti")
    r.wait_for_rollout()
    expect_eq(r.pods, pods, "pods")


@test
def a_reinstall_finds_its_records_and_secrets() -> None:
    r = install_release()
    before = r.read_secrets()
    values = json.loads(r.plane.run_helm("get", "values", "weir", "-n", r.namespace, "-o", "json").stdout)
    expect_eq(r.plane.run_helm("uninstall", "weir", "-n", r.namespace).returncode, 0, "helm uninstall")
    r.wait_for_rollout()
    r.expect_refusal("cannot change from 3 to 5", "controller.replicas=5", values=values)
    r.expect_refusal("removes broker 2", "broker.replicas=2", values=values)
    for name in ("weir-auth", "weir-ca"):
        secret = r.list_objects("secrets")[name]
        r.plane.call_api("DELETE", f"{r.path}/secrets/{name}")
        r.expect_refusal(f"{name} is .*restore it", values=values)
        del secret["metadata"]["resourceVersion"]
        r.plane.call_api("POST", f"{r.path}/secrets", secret)
    r.upgrade(values=values)
    for name in ("weir-broker-0", "weir-controller-0"):
        wait_for(lambda n=name: r.sync_pods(n) or (n in r.pods and r.pods[n].run_probe("livenessProbe")), 60, f"a live {name}")
        expect(not r.pods[name].run_probe("readinessProbe"), f"{name} is ready without a quorum")
    r.wait_for_rollout()
    r.expect_records("kept", RECORDS)
    r.upgrade("tls.existingSecret=weir-tls", "auth.existingSecret=weir-auth")
    expect(r.read_secrets() == before, "a Secret has changed")


@test
def secrets_in_the_form_of_cert_manager_work_without_zones() -> None:
    r = Release(start_plane(), "own", "k8s.test")
    r.plane.call_api("PATCH", f"/api/v1/nodes/{ZONES[0]}", {"metadata": {"labels": None}})
    r.folder.mkdir()
    ca = Authority(r.folder)
    names = ",".join(f"DNS:{name}.{r.domain}" for name in ("weir", "*.weir-broker", "*.weir-controller"))
    openssl("genrsa", "-traditional", "-out", "tls.key", "2048", cwd=r.folder)
    openssl("req", "-x509", "-config", ca.conf, "-key", "tls.key", "-CA", ca.pem, "-CAkey", ca.key, "-subj", "/O=Acme/CN=log",
            "-days", "90", "-addext", f"subjectAltName={names}", "-out", "tls.crt", cwd=r.folder)
    tls = {"ca.crt": Path(ca.pem).read_text(), **{key: (r.folder / key).read_text() for key in ("tls.crt", "tls.key")}}
    secrets = {"weir-tls": tls, "weir-auth": {"admin-password": "my own; $password", "cluster-secret": "a secret of enough length"}}
    for name, data in secrets.items():
        r.plane.call_api("POST", f"{r.path}/secrets", {"metadata": {"name": name}, "stringData": data})
    values = {"clusterDomain": "k8s.test", "controller": {"replicas": 1}, "auth": {"existingSecret": "weir-auth"},
              "broker": {"replicas": 2, "options": OPTIONS, "pod": {"affinity": {}, "tolerations": [{"operator": "Exists"}]}},
              "tls": {"existingSecret": "weir-tls", "subject": "CN=log,O=Acme"}}
    r.expect_refusal("CombinedPEM, or set tls.reload=false", values=values)
    r.upgrade("tls.reload=false", values=values)
    r.wait_for_rollout()
    r.run_weir("configs set brokers/ min.insync.replicas=2")    # a write then proves that followers are authorized
    r.fill_topic("own")
    expect_eq([b["rack"] for b in json.loads(r.run_weir("brokers list -o json"))["items"]], [None, ZONES[1]], "racks")
    expect(r.read_secrets() == secrets, "the chart has written a Secret")


if __name__ == "__main__":
    main(enter_namespaces)
