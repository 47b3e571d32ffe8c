#!/usr/bin/env python3
"""monitor.py - what deploy/prometheus and deploy/grafana ask for is there, in the samples of a live cluster and in the
answers of a real Prometheus; and so is what the dashboards ask for that people bring along from Kafka.

BOARDS=DIR: every query of the dashboards in that folder is asked, too: Strimzi's, kafka_exporter's and those of Grafana's
Kafka mixin, which no package has."""
import glob
import json
import os
import re
import subprocess
import sys
import tempfile
import urllib.parse
import urllib.request

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from kit.programs import find_program
from kit.watched import CONTROLLER, TOP, add_share_group, address, get, give_news, watched
from lib import web
from lib.cluster import expect, expect_eq, free_base_port, main, test, wait_for
from lib.share_consumer import SHARE_CONF
from lib.tier import Tiered

RULES = os.path.join(TOP, "deploy/prometheus")

# By Strimzi's dashboards of Kafka and KRaft and by kafka_exporter's.  Not here: what is about Java and containers.
ASKED_BY_OTHERS = """
kafka_server_replicamanager_leadercount kafka_server_replicamanager_partitioncount
kafka_server_replicamanager_underreplicatedpartitions kafka_cluster_partition_atminisr kafka_cluster_partition_underminisr
kafka_cluster_partition_replicascount kafka_log_log_size kafka_server_socket_server_metrics_connection_count
kafka_server_brokertopicmetrics_bytesin_total kafka_server_brokertopicmetrics_bytesout_total
kafka_server_brokertopicmetrics_messagesin_total kafka_server_brokertopicmetrics_totalproducerequests_total
kafka_server_brokertopicmetrics_failedproducerequests_total kafka_server_brokertopicmetrics_totalfetchrequests_total
kafka_server_brokertopicmetrics_failedfetchrequests_total process_open_fds
kafka_controller_kafkacontroller_activecontrollercount kafka_controller_kafkacontroller_offlinepartitionscount
kafka_controller_controllerstats_uncleanleaderelections_total kafka_server_raftmetrics_current_state
kafka_server_raftmetrics_current_leader kafka_server_raftmetrics_current_epoch kafka_server_raftmetrics_high_watermark
kafka_server_raftmetrics_log_end_offset kafka_server_raftmetrics_current_vote kafka_server_raftmetrics_commit_latency_avg
kafka_server_raftmetrics_append_records_rate kafka_server_raftmetrics_fetch_records_rate
kafka_server_raftchannelmetrics_incoming_byte_total kafka_server_raftchannelmetrics_outgoing_byte_total
kafka_server_raftchannelmetrics_request_total kafka_server_raftchannelmetrics_response_total
kafka_network_socketserver_networkprocessoravgidle_percent kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent
kafka_brokers kafka_broker_info kafka_topic_partitions kafka_topic_partition_current_offset
kafka_topic_partition_oldest_offset kafka_topic_partition_leader kafka_topic_partition_replicas
kafka_topic_partition_in_sync_replica kafka_topic_partition_leader_is_preferred
kafka_topic_partition_under_replicated_partition kafka_consumergroup_current_offset kafka_consumergroup_lag
kafka_consumergroup_current_offset_sum kafka_consumergroup_lag_sum kafka_consumergroup_members
""".split()
if os.path.exists("/proc/self/io"):
    ASKED_BY_OTHERS += [f"kafka_server_kafkaserver_linux_disk_{way}_bytes" for way in ("read", "write")]
THEIR_LABELS = 'namespace="weir",container="kafka",strimzi_io_cluster="main",strimzi_io_name="main-kafka",kubernetes_pod_name=~"main-.+"'
# What somebody would choose at the top of a dashboard; of the rest, all.
CHOSEN = {"cluster": "main", "strimzi_cluster_name": "main", "kubernetes_namespace": "weir", "instance": "weir", "__rate_interval": "20s"}


def adapt_mixin_query(query):
    """As the manual says: another job, and all instances."""
    job = 'job="integrations/kafka"'
    return query.replace(job, 'job=~"weir.*"').replace("$instance", ".+") if job in query else query


def queries_of_others():
    found = []
    for path in glob.glob(f"{os.environ['BOARDS']}/*.json") if "BOARDS" in os.environ else ():
        with open(path, encoding="utf-8") as f:
            json.load(f, object_hook=lambda o: found.append(o["expr"]) if o.get("expr") else None)
    of_kafka = [adapt_mixin_query(q) for q in found if not re.search(r"\b(jvm|container|kubelet)_|zookeeper", q)]
    if found:
        print(f"{len(of_kafka)} queries of BOARDS; {len(found) - len(of_kafka)} more are about Java, containers and ZooKeeper")
    return [*of_kafka, *(f"{name}{{{THEIR_LABELS}}}" for name in ASKED_BY_OTHERS), 'kafka_topic_partitions{instance="weir"}']


def dashboards():
    """{title of a panel: its expressions}"""
    out = {}
    for path in glob.glob(f"{TOP}/deploy/grafana/*.json"):
        with open(path, encoding="utf-8") as f:
            board = json.load(f)
        for p in board["panels"]:
            out[f"{board['title']}: {p['title']}"] = [t["expr"] for t in p["targets"]]
    return out


def names_in(text):
    return set(re.findall(r"\b(?:kafka|weir|process)_[a-z_]+\b", text))


def names_of(c):
    text = "".join(get(c, n, p) for n in c.brokers for p in ("/metrics", "/metrics/detail")) + get(c, CONTROLLER, "/metrics")
    return set(re.findall(r"^([a-z_]+)[{ ]", text, re.M))


@test
def every_name_is_in_a_scrape():
    with open(f"{RULES}/alerts.yml", encoding="utf-8") as f:
        rules = re.findall(r"expr: (.*(?:\n {10}.*)*)", f.read())
    asked = set(ASKED_BY_OTHERS).union(*(names_in(r) for r in rules),
                                       *(names_in(e) for exprs in dashboards().values() for e in exprs))
    with watched(SHARE_CONF) as c, Tiered(1, web.CONF) as source:
        give_news(c)
        add_share_group(c)
        c.weir("mirror", "create", "dr", "--from", source.bootstrap, "--topics", "copied-.*")
        late = {"kafka_consumergroup_lag", "weir_sharegroup_backlog", "weir_mirror_partitions", "weir_disk_state"}
        wait_for(lambda: late <= names_of(c), 40, "the groups, the mirror and the first disk report")
        expect_eq(sorted(asked - names_of(c) - names_in(web.get(source, 1, "/metrics")[2])), [], "names that no node has")


@test
def alerts_are_raised_when_they_should():
    promtool = find_program("promtool")
    for what in (["check", "rules", "alerts.yml"], ["check", "config", "prometheus.yml"], ["test", "rules", "alerts_test.yml"]):
        done = subprocess.run([promtool, *what], cwd=RULES, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        expect_eq(done.returncode, 0, f"promtool {' '.join(what)}: {done.stdout}")
    with open(f"{RULES}/alerts.yml", encoding="utf-8") as f, open(f"{RULES}/alerts_test.yml", encoding="utf-8") as t:
        examples = t.read()
        expect_eq([a for a in re.findall(r"alert: (\w+)", f.read()) if f"alertname: {a}\n" not in examples], [],
                  "alerts without an example")


def config(c, rules):
    """Ours, for this cluster, and in a hurry."""
    with open(f"{RULES}/prometheus.yml", encoding="utf-8") as f:
        text = f.read()
    for name, node in (("broker-1:9404", 1), ("broker-2:9404", 2), ("broker-3:9404", 3), ("controller-101:9405", CONTROLLER)):
        text = text.replace(name, address(c, node))
    return re.sub("scrape_interval: .*", "scrape_interval: 1s", text).replace("alerts.yml", rules)


@test
def dashboards_show_values():
    prometheus = find_program("prometheus")
    with watched(SHARE_CONF) as c, tempfile.TemporaryDirectory(prefix="weir-prometheus-") as d:
        give_news(c)
        add_share_group(c)
        at = f"127.0.0.1:{free_base_port()}"
        c.weir("topics", "consume", "orders")
        with open(f"{RULES}/kafka_mixin.yml", encoding="utf-8") as f, open(f"{d}/mixin.yml", "w", encoding="utf-8") as hurried:
            mixin = f.read()
            hurried.write(mixin.replace("interval: 15s", "interval: 1s"))
        with open(f"{d}/conf.yml", "w", encoding="utf-8") as f:
            f.write(config(c, f"{RULES}/alerts.yml, {d}/mixin.yml"))
        with open(f"{d}/log", "wb") as log:
            p = subprocess.Popen([prometheus, f"--config.file={d}/conf.yml", f"--storage.tsdb.path={d}/data",
                                  f"--web.listen-address={at}"], stdout=log, stderr=log)

        def ask(query):
            url = f"http://{at}/api/v1/query?" + urllib.parse.urlencode({"query": query})
            try:
                with urllib.request.urlopen(url, timeout=10) as r:
                    return json.load(r)["data"]["result"]
            except OSError:
                return None

        empty = [re.sub(r"\$(\w+)", lambda m: CHOSEN.get(m.group(1), ".+"), q) for q in sum(dashboards().values(), queries_of_others())]
        empty += [f'{name}{{kafka_cluster="main"}}' for name in re.findall(r"record: (\w+)", mixin)]
        empty += ['sum(kafka_server_brokertopicmetrics_messagesinpersec{topic!~"__.*"}) == 20',
                  "sum(kafka_server_kafkaserver_brokerstate) == 9",
                  'kafka_network_requestmetrics_remotetimems{request="FetchFollower",quantile="0.95"} > 0']

        def all_have_values():
            empty[:] = [q for q in empty if not ask(q)]
            return not empty
        try:
            wait_for(all_have_values, 40, empty)
            wait_for(lambda: len(ask('kafka_log_log_size{topic="orders"}')) == 6, 20, "the size of every replica")
            groups = ask('sum by (consumergroup, topic) (kafka_consumergroup_lag{instance="weir"})')
            expect_eq([(g["metric"], g["value"][1]) for g in groups], [({"consumergroup": "billing", "topic": "orders"}, "7")], "lag")
            expect_eq(ask("sum(kafka_controller_kafkacontroller_activecontrollercount)")[0]["value"][1], "1", "controllers")
            firing = ask('ALERTS{alertstate="firing"}')
            expect(not firing, f"alerts of a cluster that is well: {firing}")
        finally:
            p.terminate()
            p.wait()


if __name__ == "__main__":
    main()
