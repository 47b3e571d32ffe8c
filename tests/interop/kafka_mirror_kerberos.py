#!/usr/bin/env python3
"""kafka_mirror_kerberos.py - Java clients log in with GSSAPI, and a Kerberos-only Apache Kafka is mirrored and promoted."""
import os
import subprocess
import types
from unittest import mock

from apps.jvm import properties, run
from apps.kafka_server import OPTIONS, SmallProgram
from apps.story import PATIENCE, expect, expect_eq, free_base_port, main, test, wait_for
from lib import mirror
from lib.kerberos import run_cluster, run_kcat, run_kdc

SESSION_S = int(4 * PATIENCE)


@test
def java_logs_in_renews_its_session_and_obeys_acls() -> None:
    with run_kdc() as kdc, run_cluster(kdc, 1, {"connections.max.reauth.ms": SESSION_S * 1000}) as c:
        def produce(principal: str, n: int) -> str:
            return subprocess.run([*SmallProgram.java, f"-Djava.security.krb5.conf={kdc.conf}", "org.apache.kafka.tools.VerifiableProducer",
                                   "--bootstrap-server", c.secure, "--command-config", kdc.write_client_file(principal), "--topic", "t",
                                   "--max-messages", str(n), "--throughput", "5"],
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=240 * PATIENCE, check=False).stdout

        kdc.add_principal("app/host1")
        c.weir("topics", "create", "t", "-p", "1")
        c.weir("acls", "allow", "app", "write", "topics/t")
        said = produce("app/host1", 15 * SESSION_S)
        expect_eq(mirror.read_offsets(c, "t"), [15 * SESSION_S], f"records; {said[-1500:]}")
        expect("authentication failed" not in c.log_text(1), "a login failed")
        said = produce("alice", 1)
        expect("AuthorizationException" in said, said)


@test
def a_kafka_with_only_kerberos_is_mirrored_and_promoted() -> None:
    with run_kdc() as kdc, run_cluster(kdc) as copy, \
         mock.patch.dict(os.environ, JAVA_TOOL_OPTIONS=f"-Djava.security.krb5.conf={kdc.conf}"):
        port, home = free_base_port(), types.SimpleNamespace(dir=kdc.dir)
        address, config = f"localhost:{port}", kdc.write_client_file("alice")
        path = properties(home, "kafka.properties", **{
            **OPTIONS, "log.dirs": f"{kdc.dir}/data", "controller.quorum.voters": f"1@localhost:{port + 1}",
            "listeners": f"CLIENTS://{address},CONTROLLER://localhost:{port + 1}", "inter.broker.listener.name": "CLIENTS",
            "listener.security.protocol.map": "CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "sasl.kerberos.service.name": "kafka",
            "listener.name.clients.gssapi.connections.max.reauth.ms": SESSION_S * 1000,
            **{f"listener.name.{name}.gssapi.sasl.jaas.config": kdc.format_entry("kafka/localhost") for name in ("clients", "controller")}})
        run("kafka.tools.StorageTool", "format", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", path)
        kdc.kinit("alice")
        lines = "".join(f"{i}\n" for i in range(100))
        with SmallProgram(home, "kafka", "kafka.Kafka", path) as kafka:
            wait_for(lambda: kafka.is_up() and "leader 1" in run_kcat(address, "-L", "-t", "t").stdout, 600, "Kafka to start")
            copy.weir("mirror", "create", "m", "--from", address, "--source-config", config, "--topics", "t", timeout=120)
            for n in (100, 200):
                expect_eq(run_kcat(address, "-P", "-t", "t", data=lines).returncode, 0, "kcat's exit code")
                wait_for(lambda n=n: mirror.read_offsets(copy, "t") == [n], 120, f"{n} records in the copy")
            copy.weir("mirror", "verify", "m", "--source-config", config, timeout=180)
            mirror.promote(copy)
        copy.weir("acls", "allow", "alice", "read,write", "topics/t")
        expect_eq(run_kcat(copy.secure, "-P", "-t", "t", data=lines).returncode, 0, "a write after the promotion")
        expect_eq(run_kcat(copy.secure, "-C", "-t", "t", "-e").stdout, 3 * lines, "the records")


if __name__ == "__main__":
    main()
