"""Operations on the mirror.  There is one at a time, and its pattern names exactly its topics."""
import contextlib

from clients import IdempotentProducer
from lib.mirror import NAME, describe_topic
from model import Log, Pending, Violation, collect_values
from ops_clients import produce, stop_consumers, write_in_transaction
from sites import INTERNAL, UNSAFE, Refused

SWITCH = ("--yes", "--wait", "90s")


class Mirror:
    def __init__(self, source, target, follows_deletions):
        self.source, self.target, self.follows_deletions = source, target, follows_deletions
        self.state = "active"       # or "paused", or "switched"
        self.origins = {}           # the source's log of each topic
        self.stopped = set()        # topics that it has reported as diverged or behind a gap
        self.interrupted = set()    # topics that were deleted at the source, and may be detached at any time

    def run(self, verb, *args, **options):
        return self.target.run("mirror", verb, NAME, *args, **options)

    def run_truncating(self, verb, *args):
        """Records that are only in the store cannot go to the trash, so their removal needs consent."""
        try:
            return self.run(verb, *args, refusals=[UNSAFE] if self.target.store_dir else ())
        except Refused:
            return self.run(verb, *args, "--accept-loss")

    def format_pattern(self):
        return "|".join(sorted(self.origins)) or "none"

    def has_source(self, topic):
        return self.source.logs.get(topic) is self.origins[topic]

    def list_copies(self):
        return [self.target.logs[topic] for topic in self.origins]

    def add_topics(self):
        topics = list_uncopied(self.source, self.target)
        for topic in topics:
            self.origins[topic] = self.source.logs[topic]
            self.target.logs[topic] = Log(self.origins[topic])
        return topics

    def remove_topic(self, topic):
        del self.origins[topic]
        self.stopped.discard(topic)
        self.interrupted.discard(topic)
        self.run("alter", "--topics", self.format_pattern())

    def is_target_online(self):
        return bool(self.origins) and self.target.is_online(*INTERNAL, *self.origins)

    def is_intact(self):
        return (self.is_target_online() and not self.stopped and not self.interrupted
                and self.source.is_online(*INTERNAL, *self.source.logs))


def require(*states, condition=lambda m: True):
    """The precondition of an operation without arguments."""
    return lambda w: [()] if w.mirror and w.mirror.state in states and condition(w.mirror) else []


def list_uncopied(source, target):
    return [topic for topic in source.list_online() if topic not in target.logs]


def find_directions(w):
    return [(source, target, deletions) for source, target in (w.sites, w.sites[::-1]) for deletions in ("keep", "follow")
            if not w.mirror and list_uncopied(source, target) and target.is_online(*INTERNAL)]


def create_mirror(w, source, target, deletions):
    m = w.mirror = Mirror(source, target, deletions == "follow")
    topics = m.add_topics()
    m.run("create", "--from", source.bootstrap, "--topics", m.format_pattern(), "-r", 2,
          *["--follow-deletions"] * m.follows_deletions)
    place_copies(w, topics)


def place_copies(w, topics):
    """The controller places them at random, and a replay must find them on the same brokers."""
    w.check()
    w.mirror.target.reassign(*topics, replicas=w.mirror.target.list_running()[:2])


def can_add_topics(m):
    return list_uncopied(m.source, m.target) and m.target.is_online(*INTERNAL)


def add_topics(w):
    topics = w.mirror.add_topics()
    w.mirror.run("alter", "--topics", w.mirror.format_pattern())
    place_copies(w, topics)


def release_topic(w, site, topic):
    """Prepares the deletion of a topic on either side."""
    m = w.mirror
    if not m or topic not in m.origins:
        return
    if site is m.source:
        m.interrupted.add(topic)
        return
    if m.state != "switched":
        m.run("pause", topic, refusals=[1, 6] if topic in m.interrupted else ())
    m.remove_topic(topic)


def is_deletion_followed(w, site, topic):
    m = w.mirror
    return m and m.follows_deletions and m.state != "switched" and site is m.source and topic in m.origins


def follow_deletion(w, topic):
    """The copy goes to the trash, or is detached if the mirror has just been out of touch with its source."""
    m = w.mirror

    def is_deleted():
        if topic not in m.target.read_metadata(m.target.list_running()[0])[1]:
            return True
        if (describe_topic(m.target, topic) or {}).get("state") != "detached":
            raise Pending("not-deleted", f"{m.target} {topic} does not follow the deletion of its source")
        return False
    if w.retry(is_deleted):
        m.target.note_deletion(topic)
        m.remove_topic(topic)


def pause_mirror(w):
    w.mirror.run("pause")
    w.mirror.state = "paused"


def can_resume(m):
    return m.is_target_online() and (m.state == "paused" or m.stopped)


def resume_mirror(w):
    m = w.mirror
    for row in m.run_truncating("resume", "--yes").get("items", []):
        log = m.target.logs[row["partition"].removesuffix("-0")]
        if row["state"] == "diverged":
            log.cut(row["from"])
        elif row["state"] == "gap":
            log.allow_aborts()
    m.state, m.stopped = "active", set()


def verify_mirror(w):
    w.mirror.run("verify")


def stop_applications(site):
    site.transactional.end(True)
    stop_consumers(site)


def finish_switch(w):
    """The source's idempotent producer keeps running and reaches the other cluster, as behind a DNS name."""
    m = w.mirror
    for log in m.list_copies():
        log.source = None
    moved = m.source.producers[0]
    moved.site = m.target
    m.target.producers[1:] = [moved]
    m.source.producers = [IdempotentProducer(w, m.source)]
    m.state, m.stopped = "switched", set()


def promote_mirror(w):
    stop_applications(w.mirror.source)
    w.mirror.run("promote", *SWITCH)
    finish_switch(w)


def fail_over(w):
    m = w.mirror
    aborted = {row["partition"].removesuffix("-0") for row in m.run("failover", *SWITCH)["transactions"]}
    for topic in aborted:
        # The copy may have grown since it was last read.
        m.target.logs[topic].may_abort |= collect_values(m.origins[topic].records) - collect_values(m.target.logs[topic].records)
        m.target.logs[topic].allow_aborts()
    finish_switch(w)


def reverse_mirror(w):
    m = w.mirror
    stop_applications(m.source)
    w.check()
    rows = m.run_truncating("reverse", *SWITCH)["items"]
    for row in rows:
        topic = row["partition"].removesuffix("-0")
        # A planned reversal may set aside only records that the new source has deleted.
        if row["set_aside"] and (m.state == "switched" or m.target.logs[topic].view.start >= row["source_end"]):
            m.origins[topic].cut(row["common_end"])
    if m.state != "switched":
        finish_switch(w)
    w.mirror = Mirror(m.target, m.source, m.follows_deletions)
    for topic, log in m.origins.items():
        w.mirror.origins[topic] = m.target.logs[topic]
        with w.name_log(m.source, topic):
            log.rejoin(m.target.logs[topic])


def undo_reversal(w):
    """An open transaction stops the reversal after it has sealed the source."""
    m = w.mirror
    write_in_transaction(w, m.source)
    w.check()
    with contextlib.suppress(Refused):
        m.run("reverse", "--yes", "--wait", "1ms", refusals=[UNSAFE])
        raise Violation("reversed", "the mirror was reversed during a transaction")
    m.run("reverse", "--undo")
    produce(w, m.source)


def delete_mirror(w):
    for site in w.sites:    # a reversal leaves the switched mirror at the other cluster
        if site.json("mirror", "list")["items"]:
            site.run("mirror", "delete", NAME, "--yes")
    w.mirror = None
