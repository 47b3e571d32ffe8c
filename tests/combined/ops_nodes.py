"""Operations on brokers, disks and replicas.  At most one broker of a cluster stays stopped."""
from model import Pending
from sites import BROKERS

CONTROLLER = 101
PLACEMENTS = ("1", "2", "3", "1,2", "2,3", "3,1")


def parse_brokers(text):
    return [int(broker) for broker in text.split(",")]


def find_used_sites(w):
    return [site for site in w.sites if site.logs or site.deleted]


def find_restarts(w):
    return [(site, node, how) for site in find_used_sites(w) for node in (*site.list_running(), CONTROLLER)
            for how in ("stop", "kill")]


def restart_node(w, site, node, how):
    w.run_under_load(site, lambda: site.run("local", "restart", node, *["--kill"] * (how == "kill")))


def find_cluster_restarts(w):
    return [(site, how) for site in find_used_sites(w) for how in ("stop", "kill")]


def restart_cluster(w, site, how):
    site.run("local", "down", *["--kill"] * (how == "kill"))
    site.run("local", "up")
    site.stopped.clear()


def find_kills(w):
    return [(site, broker) for site in find_used_sites(w) if not site.stopped for broker in BROKERS]


def kill_broker(w, site, broker):
    site.run("local", "kill", broker)
    site.stopped.add(broker)


def find_stopped(w):
    return [(site, broker) for site in w.sites for broker in site.stopped]


def start_broker(w, site, broker):
    site.run("local", "restart", broker)
    site.stopped.remove(broker)


def find_swaps(w):
    """Running brokers that share a partition with the stopped one."""
    return [(site, broker) for site, stopped in find_stopped(w) for broker in site.list_running()
            if any({broker, stopped} <= log.replicas.keys()
                   for log in [*site.logs.values(), *(log for log, _ in site.deleted.values())])]


def swap_brokers(w, site, broker):
    """Leaves only the stale replica running."""
    stopped, = site.stopped
    kill_broker(w, site, broker)
    start_broker(w, site, stopped)


def find_present_disks(w):
    return [(site, broker) for site in find_used_sites(w) for broker in BROKERS if site.is_whole([broker])]


def remove_disk(w, site, broker):
    site.set_disks(broker, 1)
    site.run("local", "restart", broker)
    site.without_disk.add(broker)
    for log in site.logs.values():    # until it is in sync again, the election of this broker may lose everything
        log.replicas.get(broker, {}).clear()


def find_missing_disks(w):
    return [(site, broker) for site in w.sites for broker in sorted(site.without_disk - site.stopped)]


def return_disk(w, site, broker):
    site.set_disks(broker, 1, 2)
    site.run("local", "restart", broker)
    site.without_disk.remove(broker)


def find_leaderless(w):
    return [(site, topic) for site in w.sites for topic in sorted(site.logs)
            if not site.is_online(topic) and set(site.partitions[topic].replicas) - site.stopped]


def elect_unclean(w, site, topic):
    got = site.run("leaders", "elect", f"{topic}-0", "--unclean", "--allow-data-loss",
                   refusals=(1, 6) if site.without_disk else ())
    leader, log = got["items"][0]["leader"], site.logs[topic]
    log.fall_back(log.replicas.get(leader, {}))


def find_moves(w):
    return [(site, topic, to) for site in w.sites for topic in site.list_online() for to in PLACEMENTS
            if site.is_whole(parse_brokers(to)) and parse_brokers(to) != site.partitions[topic].replicas]


def move_replicas(w, site, topic, to):
    w.run_under_load(site, lambda: site.reassign(topic, replicas=parse_brokers(to)))


def find_disk_moves(w):
    return [(site, topic, broker) for site in w.sites for topic in site.list_online()
            for broker in site.partitions[topic].replicas if site.is_whole(site.partitions[topic].replicas)]


def move_to_other_disk(w, site, topic, broker):
    def locate_replica(other_than=None):
        got = site.call(broker, "DescribeLogDirs", 4, topics=[{"topic": topic, "partitions": [0]}])
        found = [d["log_dir"] for d in got["results"] if any(t["partitions"] for t in d["topics"])]
        if len(found) != 1 or found == [other_than]:
            raise Pending("disk-move", f"{site} {topic}: broker {broker} has it in {found}")
        return found[0]
    old, replicas = w.retry(locate_replica), site.partitions[topic].replicas
    new = site.locate_disk(broker, 2 if old == site.locate_disk(broker, 1) else 1)
    w.run_under_load(site, lambda: site.reassign(topic, replicas=replicas, log_dirs=[new if b == broker else "any" for b in replicas]))
    w.retry(lambda: locate_replica(old))
