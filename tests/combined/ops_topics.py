"""Operations on topics: creation, deletion, trims and the trash."""
import base64

from model import Log, Pending, Violation, slice_records
from ops_mirror import follow_deletion, is_deletion_followed, release_topic
from ops_nodes import PLACEMENTS, find_moves, kill_broker, parse_brokers
from sites import BROKERS, UNSAFE, Refused

NAMES = "abcd"


def list_free_names(site):
    return [name for name in NAMES if name not in site.logs]


def choose_name(site, topic):
    """The topic's own name if it is free, or else another, as a list that may be empty."""
    return list_free_names(site)[:1] if topic in site.logs else [topic]


def find_creations(w):
    return [(site, name, to) for site in w.sites for name in list_free_names(site)[:1] for to in PLACEMENTS
            if site.is_whole(parse_brokers(to))]


def find_topics(w):
    return [(site, topic) for site in w.sites for topic in sorted(site.logs)]


def find_deletions(w):
    # The model could not tell when a mirror that is held up follows a deletion.
    return [(site, topic) for site, topic in find_topics(w)
            if not is_deletion_followed(w, site, topic) or (w.mirror.state == "active" and w.mirror.is_intact() and not site.stopped)]


def delete_topic(w, site, topic):
    release_topic(w, site, topic)
    site.run("topics", "delete", topic, "--yes")
    site.note_deletion(topic)
    if is_deletion_followed(w, site, topic):
        follow_deletion(w, topic)


def find_deletions_during_moves(w):
    """Moves that copy a replica, and keep the replication factor."""
    deletions = find_deletions(w)
    return [(site, topic, to) for site, topic, to in find_moves(w) if (site, topic) in deletions
            for old, new in [(set(site.partitions[topic].replicas), set(parse_brokers(to)))] if len(old) == len(new) and old != new]


def delete_during_move(w, site, topic, to):
    site.reassign(topic, replicas=parse_brokers(to), flags=("--throttle", "1B/s", "--no-wait"))
    delete_topic(w, site, topic)


def find_pausable_replicas(w):
    return [(site, topic, broker) for site in w.sites if site.is_whole() for topic in site.list_writable()
            if len(site.partitions[topic].replicas) == 2 and not is_deletion_followed(w, site, topic)
            for broker in site.partitions[topic].replicas]


def undelete_from_paused(w, site, topic, broker):
    """A paused broker misses writes and the deletion.  It then has the only replica that an undelete can reach."""
    other, = set(site.partitions[topic].replicas) - {broker}
    with site.pause_broker(broker):
        w.retry(site.check_settled)
        for _ in range(2):    # the response to its last fetch may bring it the first batch
            site.producers[0].write([topic], 1)
        w.retry(lambda: w.check_log(site, topic))
        delete_topic(w, site, topic)
    w.check()
    kill_broker(w, site, other)
    w.check()
    undelete_topic(w, site, topic, topic)


def find_deleted(w):
    return [(site, topic, name) for site in w.sites for topic in sorted(site.deleted) for name in choose_name(site, topic)]


def list_trash(site, topic, partition, reasons):
    """Returns the ids of this topic's items, and whether the trash has no others of that name."""
    items = site.json("trash", "list", check=False)["items"]
    topic_id = base64.urlsafe_b64encode(partition.topic_id).decode().rstrip("=")
    ids = [item["id"] for item in items if item["topic_id"] == topic_id and item["reason"] in reasons]
    return ids, ids == [item["id"] for item in items if item["topic"] == topic and item["reason"] in reasons]


def undelete_topic(w, site, topic, name):
    log, partition = site.deleted[topic]

    def choose_command():
        ids, is_only = list_trash(site, topic, partition, ("deleted", "stray"))
        if not ids and any(site.is_whole([broker]) for broker in partition.isr):
            raise Pending("not-in-trash", f"{site} {topic} was deleted, and is not in the trash")
        if not ids:
            raise Refused
        return ("topics", "undelete", topic) if is_only else ("trash", "restore", ids[0])
    command = (*w.retry(choose_command), *["--as", name] * (name != topic))
    n_replicas = len(partition.replicas)
    try:
        got = site.run(*command, refusals=[UNSAFE])
    except Refused:
        got = site.run(*command, "--accept-loss")
        n_replicas = len(BROKERS)    # a broker that missed the deletion does not know the assignment
        brokers = got["items"][0]["brokers"]
        log.fall_back(log.replicas.get(brokers[0], {}) if brokers and site.is_whole(brokers) else {})
    if "abort" in got["notes"]:
        log.allow_aborts()
    log.source, log.replicas = None, {}    # a stopped broker leaves its replica in the trash
    site.logs[name] = site.deleted.pop(topic)[0]
    w.retry(site.check_settled)
    if len(site.partitions[name].replicas) > n_replicas:
        raise Violation("replicas", f"{site} {name} had the replicas {partition.replicas}, and has {site.partitions[name].replicas}")


def find_trims(w):
    return [(site, topic, part) for site in w.sites for topic in site.list_writable() for part in ("half", "all")
            if len(site.logs[topic].records) > 1]


def trim_topic(w, site, topic, part):
    offsets = sorted(site.logs[topic].records)
    before = offsets[len(offsets) // 2] if part == "half" else offsets[-1] + 1
    site.run("topics", "trim", f"{topic}-0", "--before", before, "--yes")
    site.logs[topic].trim(before)


def find_removed_records(w):
    return [(site, topic, reason, name) for site, topic in find_topics(w) for name in list_free_names(site)[-1:]
            for reason, applies in (("trimmed", site.logs[topic].trimmed), ("truncated", site.logs[topic].was_cut))
            if applies and site.is_whole()]


def restore_records(w, site, topic, reason, name):
    origin, log = site.logs[topic], Log()
    is_known = reason == "trimmed" and not origin.was_cut    # otherwise replicas may have different records there
    is_kept = is_known and not origin.was_purged and not site.store_dir    # the trash gets only local records

    def find_item():
        ids, _ = list_trash(site, topic, site.partitions[topic], [reason])
        if not ids:
            raise Pending("not-in-trash", f"the trimmed records of {site} {topic} are not in the trash") if is_kept else Refused
        return ids[0]
    row = site.run("trash", "restore", w.retry(find_item), "--as", name, refusals=[UNSAFE])["items"][0]
    log.records = slice_records(origin.trimmed, row["start"], row["end"]) if is_known else {}
    decided = {record.value for record in log.records.values() if record.decided_at is not None}
    log.may_abort = w.outcomes.keys() - decided | origin.may_abort
    site.logs[name] = log


def find_purges(w):
    return [(site,) for site in w.sites
            if site.is_whole() and (site.deleted or any(log.trimmed for log in site.logs.values()))]


def purge_trash(w, site):
    site.run("trash", "purge", "--all", "--yes")
    site.deleted.clear()
    for log in site.logs.values():
        log.was_purged = True
