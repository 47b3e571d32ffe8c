"""Operations on backups.  Each cluster has one backup directory."""
import datetime
import os
import time

from lib.cluster import wait_for
from model import Violation
from ops_clients import stop_consumers
from ops_topics import choose_name, find_topics
from sites import INTERNAL


def note_time(w):
    """Takes a millisecond in which no client does anything, for `backup restore --until`."""
    now = time.time()
    wait_for(lambda: time.time() > now + 0.004, 10, "the clock to advance")
    text = datetime.datetime.fromtimestamp(now + 0.002, datetime.UTC).isoformat(timespec="milliseconds")
    w.noted_time = text.replace("+00:00", "Z"), len(w.outcomes)
    for site, topic in find_topics(w):
        site.logs[topic].earlier = site.logs[topic].snapshot()


def find_backups(w):
    return [(site,) for site in w.sites if site.logs and site.is_online(*INTERNAL, *site.logs)]


def locate_backup(site):
    return os.path.join(site.dir, "backup")


def get_newest(site):
    return site.generations[max(site.generations)] if site.generations else {}


def apply_policy(site):
    if site.n_kept:
        site.generations = dict(list(site.generations.items())[-site.n_kept:])
    found = sorted(row["generation"] for row in site.run("backup", "list", locate_backup(site))["items"])
    if found != list(site.generations):
        raise Violation("generations", f"the backup of {site} has the generations {found}, the model {list(site.generations)}")


def create_backup(w, site):
    site.run("backup", "create", locate_backup(site))
    site.generations[max(site.generations, default=0) + 1] = {topic: log.snapshot() for topic, log in site.logs.items()}
    apply_policy(site)


def find_prunings(w):
    return [(site, count) for site in w.sites for count in (1, 2) if len(site.generations) > 1]


def prune_backup(w, site, count):
    site.run("backup", "prune", locate_backup(site), "--keep", count)
    site.n_kept = count
    apply_policy(site)


def list_destinations(w, topics):
    return [(topic, site, name) for topic in sorted(topics)
            for site in w.sites if site.is_online(*INTERNAL) for name in choose_name(site, topic)]


def find_restores(w):
    return [(origin, *args) for origin in w.sites for args in list_destinations(w, get_newest(origin))]


def run_restore(origin, topic, site, name, *flags):
    stop_consumers(site)
    site.run("backup", "restore", locate_backup(origin), topic, *["--as", name] * (name != topic),
             "--replication-factor", len(site.list_running()), *flags)


def restore_backup(w, origin, topic, site, name):
    run_restore(origin, topic, site, name)
    site.logs[name] = get_newest(origin)[topic].snapshot()


def find_earlier_restores(w):
    return [(origin, generation, *args) for origin in w.sites for generation in list(origin.generations)[:-1]
            for args in list_destinations(w, origin.generations[generation])]


def restore_generation(w, origin, generation, topic, site, name):
    run_restore(origin, topic, site, name, "--generation", generation)
    site.logs[name] = origin.generations[generation][topic].snapshot()


def find_timed_restores(w):
    return [args for args in find_restores(w) if get_newest(args[0])[args[1]].earlier]


def restore_until(w, origin, topic, site, name):
    until, last_value = w.noted_time
    run_restore(origin, topic, site, name, "--until", until)
    site.logs[name] = get_newest(origin)[topic].rewind(last_value)
