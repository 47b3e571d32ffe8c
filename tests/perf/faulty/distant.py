"""The story distant: every node is far from all others. The clients are near, so the times are the cluster's."""
import contextlib
import statistics
import time

from faulty.clusters import WeirOnDisks
from faulty.machine import HOST, mount_disks
from faulty.network import FAR_VARIABLES, HOST_NAME, ONE_WAY_S, run_name_server, run_slow_link
from faulty.producers import run_producers
from lib.cluster import wait_for
from outage import pause_broker as pause_node


@contextlib.contextmanager
def report_duration(report, label, target):
    start = time.monotonic()
    yield
    report.add_row(f"{label}, s", time.monotonic() - start, target)


def watch_health(report, cluster, producers, seconds):
    verdicts = []
    with cluster.count_changes(report, "no fault"):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            verdicts.append(cluster.is_healthy())
            time.sleep(1)
    report.add_row("no fault: healthy verdicts", f"{sum(verdicts)} of {len(verdicts)}", "all", all(verdicts))
    median = statistics.median(latency for _, latency in producers.list_latencies("default"))
    report.add_row("no fault: median acknowledgement, ms", 1000 * median, "a round trip or more", median >= 2 * ONE_WAY_S)


def hang_controller(report, cluster, topic):
    def change_config():
        return cluster.run_weir("configs", "set", f"topics/{topic}", "segment.ms=86400000", "--timeout", "5").returncode == 0
    with cluster.count_changes(report, "active controller hangs"):
        with (pause_node(cluster, cluster.query_weir("quorum", "status")["leader"]),
              report_duration(report, "active controller hangs: a config is changed after", "fails over")):
            wait_for(change_config, 60, "another active controller")
        cluster.wait_healthy()


def kill_leader(report, cluster, producers, topic):
    leader, start = cluster.wait_in_sync(topic)[0], time.monotonic()
    cluster.kill(leader)
    time.sleep(0.5)    # so that the wait includes records that were sent after the kill
    producers.wait_for_outcomes()
    for (_, name), client in producers.clients.items():
        report.add_row(f"leader killed: longest gap, {name}, s", client.find_gap("acked", start), "fails over")
    with report_duration(report, "leader restarted: healthy after", "rejoins"):
        cluster.restart(leader)


def run_story(report, system, commands, seconds):
    with (run_slow_link(), run_name_server(), mount_disks(HOST) as disks,
          WeirOnDisks(system, disks, host=HOST_NAME, variables=FAR_VARIABLES) as cluster):
        report.add_row("start: healthy after, s", time.monotonic() - cluster.started, "forms")
        with run_producers(report, cluster, commands, {"default": {}}) as producers:
            topic = next(iter(producers.clients.values())).topic
            watch_health(report, cluster, producers, seconds)
            hang_controller(report, cluster, topic)
            kill_leader(report, cluster, producers, topic)
