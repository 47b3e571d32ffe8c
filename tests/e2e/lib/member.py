"""member.py - a member of a consumer group of the new protocol (KIP-848), as clients are: it beats as often as it is
told, lets go of what is taken from it, and says so at once.  No library of Debian speaks it yet."""
import threading
import time
import uuid

from lib.cluster import PATIENCE, Failed
from lib.msg import Line, call_at

NOT_HERE = {14, 15, 16}     # the coordinator is somewhere else, or not ready
BEGIN_ANEW = {25, 110}      # UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH


def coordinator(c, group):
    """host:port of the group's coordinator, asked of whoever runs; None: not now."""
    for node in list(c.brokers.values()):
        try:
            got = call_at(node["address"], "FindCoordinator", 4, key_type=0, coordinator_keys=[group])["coordinators"][0]
            if got["error_code"] == 0:
                return f"{got['host']}:{got['port']}"
        except (OSError, Failed):
            pass
    return None


class Member(threading.Thread):
    def __init__(self, c, group, topics=(), pattern=None, instance=None, assignor=None):
        super().__init__(daemon=True)
        self.c, self.group, self.id, self.instance = c, group, str(uuid.uuid4()), instance
        self.topics, self.pattern, self.assignor = list(topics), pattern, assignor
        self.epoch, self.owned, self.given, self.taken, self.fenced = 0, {}, 0, 0, 0
        self.has_news, self.error, self.end, self.line = False, None, None, None
        self.wake = threading.Event()
        self.start()

    def fields(self, epoch, full):
        out = {"group_id": self.group, "member_id": self.id, "member_epoch": epoch, "instance_id": self.instance,
               "topic_partitions": None, "subscribed_topic_names": None}
        if full:
            out.update(rebalance_timeout_ms=60000, subscribed_topic_names=self.topics, server_assignor=self.assignor,
                       subscribed_topic_regex=self.pattern)
        if full or self.has_news:
            out["topic_partitions"] = [{"topic_id": t, "partitions": sorted(p)} for t, p in self.owned.items() if p]
        return out

    def take(self, assignment):
        new = {t["topic_id"]: set(t["partitions"]) for t in assignment["topic_partitions"]}
        old, self.owned = self.owned, new
        self.given += sum(len(p - old.get(t, set())) for t, p in new.items())
        self.taken += sum(len(p - new.get(t, set())) for t, p in old.items())
        self.has_news = True

    def beat(self, full):
        """How long to wait: the interval counts from the last heartbeat, not from its answer."""
        sent = time.monotonic()
        got = self.line.ask("ConsumerGroupHeartbeat", 1, **self.fields(self.epoch, full))
        self.error = got["error_code"] or None
        if got["error_code"] in BEGIN_ANEW:
            self.epoch, self.owned, self.fenced = 0, {}, self.fenced + 1
            return 0
        if got["error_code"]:
            raise OSError(f"{got['error_code']} {got['error_message']}")
        self.epoch, self.has_news = got["member_epoch"], False
        if got["assignment"] is not None:
            self.take(got["assignment"])
        return 0 if self.has_news else max(sent + got["heartbeat_interval_ms"] / 1000 - time.monotonic(), 0)

    def run(self):
        full = True
        while self.end is None:
            try:
                if not self.line:
                    self.line, full = Line(coordinator(self.c, self.group) or "127.0.0.1:1", "member"), True
                wait = self.beat(full or self.epoch == 0)
                full = self.epoch == 0
            except (OSError, Failed):
                self.hang_up()
                wait = 0.05
            self.wake.wait(wait)
        if self.end and self.line:
            self.line.ask("ConsumerGroupHeartbeat", 1, **self.fields(self.end, False))
        self.hang_up()

    def hang_up(self):
        if self.line:
            self.line.socket.close()
        self.line = None

    def leave(self, epoch=-1):
        """-2: a static member that will be back; 0: without a word, as a process that is killed."""
        self.end = epoch
        self.wake.set()
        self.join(30 * PATIENCE)
        self.owned = {}

    def partitions(self):
        return {(t, p) for t, numbers in self.owned.items() for p in numbers}


def is_shared(members, partitions):
    """Everything is read, nothing by two, nobody has two more than another, and the rebalance is over: a member that
    keeps its partitions hears of the new epoch only with its next heartbeat."""
    if len({m.epoch for m in members}) > 1 or any(m.has_news for m in members):
        return False
    owned = [m.partitions() for m in members]
    sizes = list(map(len, owned))
    return sum(sizes) == partitions == len(set().union(*owned)) and max(sizes) - min(sizes) < 2
