"""Operations on tiered storage.  After `start ... tiered`, each cluster has a store, and new topics use it."""
import os

from batches import check_response, decode_batches, list_offset, send_fetch
from lib.tier import EARLIEST, EARLIEST_LOCAL, LATEST_TIERED
from model import Pending, Violation
from ops_clients import produce
from ops_nodes import find_moves, parse_brokers
from ops_topics import find_trims, trim_topic
from sites import TIERED_TOPIC

OFFSET_OUT_OF_RANGE = 1
CONFIGS = {"copying": TIERED_TOPIC | {"remote.log.copy.disable": "false", "internal.segment.bytes": 256},
           "stopped": {"remote.log.copy.disable": "true", "local.retention.ms": -2},
           "off": {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}}


def read_state(site, topic):
    """From the leader, because restores and mirrors create topics too."""
    resources = [{"resource_type": 2, "resource_name": topic, "configuration_keys": None}]
    got = site.call_leader(topic, "DescribeConfigs", 4, resources=resources)["results"][0]
    check_response(got, "DescribeConfigs")
    configs = {row["name"]: row["value"] for row in got["configs"]}
    if configs["remote.storage.enable"] == "false":
        return "off"
    if configs["remote.log.copy.disable"] == "true":
        return "stopped"
    return "copying" if configs["local.retention.ms"] == "1" else "defaults"    # an undeleted stray has lost its configs


def find_topics_in(w, *states):
    return w.retry(lambda: [(site, topic) for site in w.sites if site.store_dir for topic in site.list_online()
                            if read_state(site, topic) in states])


def set_state(w, site, topic, state):
    def check_state():
        if read_state(site, topic) != state or (state == "off" and list_offset(site, topic, LATEST_TIERED) >= 0):
            raise Pending("tier-state", f"the tiering of {site} {topic} is not {state}")
    site.run("configs", "set", f"topics/{topic}", *(f"{name}={value}" for name, value in CONFIGS[state].items()), "--yes")
    w.retry(check_state)


def offload(w):
    """Waits until the leaders have their records only in the store; open transactions and mirrors keep a segment."""
    def check_topics():
        for site, topic in topics:
            view = site.logs[topic].view
            if view.start < view.stable and list_offset(site, topic, LATEST_TIERED) < view.stable - 1:
                raise Pending("not-uploaded", f"{site} {topic} is not in the store up to offset {view.stable}")
            if view.stable == view.end and not site.logs[topic].source and list_offset(site, topic, EARLIEST_LOCAL) < view.end:
                raise Pending("still-local", f"{site} {topic} keeps records on disk that the store has")
    topics = find_topics_in(w, "copying")
    w.retry(check_topics, w.check)


def find_switches_off(w):
    return [(site, topic) for site, topic in find_topics_in(w, "copying", "stopped") if not site.logs[topic].source]


def switch_off(w, site, topic):
    """Only uploaded records may be lost.  The replicas have kept different parts of them, so a trim follows."""
    log = site.logs[topic]
    set_state(w, site, topic, "stopped")
    end = w.retry(lambda: list_offset(site, topic, LATEST_TIERED)) + 1
    set_state(w, site, topic, "off")
    if end > 0:
        site.run("topics", "trim", f"{topic}-0", "--before", end, "--yes")
        log.trim(end)


def check_start(site, topic):
    """Without the store, a fetch of the first record may fail or wait, but must not move the consumer past it."""
    if records := site.logs[topic].records:
        first = min(records)
        got = send_fetch(site, topic, first, False)
        offsets = {offset for batch in decode_batches(got) for offset in batch.values}
        if got["error_code"] == OFFSET_OUT_OF_RANGE or (offsets and first not in offsets) or list_offset(site, topic, EARLIEST) > first:
            raise Violation("outage-skips", f"{site} {topic} passes over offset {first} while the store is down")


DURING_OUTAGE = {
    "restart": lambda w, site, broker: site.run("local", "restart", broker, "--kill"),
    "move": lambda w, site, topic, to: site.reassign(topic, replicas=parse_brokers(to)),
    "trim": trim_topic,
}


def find_outages(w):
    restarts = [(site, broker) for site in w.sites if site.logs for broker in site.list_running()]
    return [(site, name, *args) for name, found in (("restart", restarts), ("move", find_moves(w)), ("trim", find_trims(w)))
            for site, *args in found if site.store_dir]


def move_store(w, source, target):
    w.transcript.append(f"mv {source} {target}")
    os.rename(source, target)


def run_without_store(w, site, name, *args):
    """The outage ends within the step, because the check that follows reads every record."""
    move_store(w, site.store_dir, site.store_dir + ".away")
    try:
        produce(w, site)
        DURING_OUTAGE[name](w, site, *args)
        w.retry(site.check_settled)
        produce(w, site)
        w.retry(lambda: [check_start(site, topic) for topic in site.list_writable()], site.update_leaders)
    finally:
        move_store(w, site.store_dir + ".away", site.store_dir)
