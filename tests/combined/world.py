"""Two clusters with their clients, and the comparison with the model that follows each step."""
import base64
import concurrent.futures
import contextlib
import tempfile
import time

from batches import read_view
from clients import GroupConsumer, IdempotentProducer, ShareGroupConsumer, SimpleConsumer, TransactionalProducer
from lib import mirror
from lib.cluster import Failed
from model import Log, Pending, Violation
from sites import BROKERS, INTERNAL, TIERED_TOPIC, Site


class World(contextlib.ExitStack):
    def __init__(self, timeout):
        super().__init__()
        self.timeout = timeout
        self.transcript, self.outcomes = [], {}
        self.sites, self.mirror, self.noted_time = [], None, None

    def start(self, coordinators, flush, tiered=None):
        """With one coordinator, groups and transactions are unavailable while broker 1 is stopped."""
        self.flush = flush
        for name in ("east", "west"):
            store_dir = tiered and self.enter_context(tempfile.TemporaryDirectory(prefix="weir-store-"))
            site = self.enter_context(Site(name, coordinators, self.transcript, store_dir))
            self.sites.append(site)
            self.callback(site.close_connections)
            self.transcript.append(f"weir local up --dir {site.dir}    # with the options of tests/combined/sites.py")
            self.retry(lambda site=site: create_internal_topics(site))
            if coordinators == 1:
                site.reassign(*INTERNAL, replicas=[1])
            site.run("local", "down")
            for broker in BROKERS:
                site.set_disks(broker, 1, 2)
            site.run("local", "up")
            self.retry(site.check_settled)
            site.producers = [IdempotentProducer(self, site)]
            site.transactional = TransactionalProducer(self, site)
            site.groups = {kind.group: kind(self, site) for kind in (SimpleConsumer, GroupConsumer, ShareGroupConsumer)}
            self.callback(site.groups["share"].close_sessions)
        self.create_topic(self.sites[0], "a", "1,2")
        self.create_topic(self.sites[0], "b", "3")

    def create_topic(self, site, topic, replicas):
        configs = {"flush.ack": self.flush} | (TIERED_TOPIC if site.store_dir else {})
        site.run("topics", "create", topic, "--replicas", replicas, *(word for k, v in configs.items() for word in ("-c", f"{k}={v}")))
        site.logs[topic] = Log()

    def make_values(self, count, outcome):
        values = [len(self.outcomes) + 1 + i for i in range(count)]
        self.outcomes |= dict.fromkeys(values, outcome)
        return values

    def retry(self, attempt, refresh=lambda: None):
        """Counts only its pauses towards the timeout, so a slow machine gets as many attempts as a fast one."""
        paused, deadline = 0, time.monotonic() + 10 * self.timeout
        while True:
            try:
                if paused:
                    refresh()
                return attempt()
            except (Pending, OSError, Failed) as why:
                if paused > self.timeout or time.monotonic() > deadline:
                    raise Violation(*(why.args if isinstance(why, Pending) else ("request-fails", str(why)))) from why
            pause = min(0.01 + paused / 3, 0.5)
            time.sleep(pause)
            paused += pause

    @contextlib.contextmanager
    def name_log(self, site, topic):
        try:
            yield
        except Violation as why:
            raise type(why)(why.args[0], f"{site} {topic}: {why.args[1]}") from None

    def check(self):
        for site in sorted(self.sites, key=lambda site: bool(self.mirror) and site is self.mirror.target):
            self.retry(lambda site=site: self.check_site(site))

    def check_site(self, site):
        site.check_settled()
        for topic in site.list_online():
            self.check_log(site, topic)
            if site.logs[topic].source:
                with self.name_log(site, topic):
                    self.check_copy(topic, site.logs[topic])

    def check_log(self, site, topic):
        log, partition = site.logs[topic], site.partitions[topic]
        relax = log.follow_trims if log.source and self.mirror.follows_deletions else lambda: None
        relax()
        with self.name_log(site, topic):
            log.check(read_view(site, topic), self.outcomes,
                      may_await_marker=bool(site.transactional.values) or not site.is_online(*INTERNAL))
        relax()
        log.note_replicas(partition.replicas, set(partition.isr) - site.stopped)

    def check_copy(self, topic, log):
        """A copy catches up, or the mirror says that it has stopped and the source gave it a reason."""
        m = self.mirror
        if m.state != "active" or not m.has_source(topic) or not m.source.is_online(topic) or topic in m.stopped:
            return
        try:
            log.check_copied()
        except Pending:
            if log.view.end > log.source.view.end:    # the source may have written a marker since it was read
                self.check_log(m.source, topic)
            if not (log.source.was_cut or log.source.view.start > log.view.end or log.was_cut or topic in m.interrupted):
                raise
            found = mirror.describe_topic(m.target, topic)
            if found["partitions"][0]["state"] not in ("diverged", "gap"):
                raise
            m.stopped.add(topic)

    def run_under_load(self, site, command):
        """The clients write and read while a command runs that must not lose anything."""
        writable, readable = site.list_writable(), site.list_online() if site.is_online(*INTERNAL) else []
        self.transcript.append("# the clients write and read during the next command")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(command)
            try:
                for group in site.groups.values():
                    for _ in range(2):
                        concurrent.futures.wait([running], 0.008)    # spreads the writes over the command's run
                        site.producers[0].write(writable, 1)
                    group.read(readable)
            finally:
                running.result()


def create_internal_topics(site):
    share_key = f"share:{base64.urlsafe_b64encode(bytes(range(16))).decode().rstrip('=')}:0"
    for key_type, key in enumerate(("simple", "app", share_key)):
        site.call(1, "FindCoordinator", 6, key_type=key_type, coordinator_keys=[key])
    site.check_settled()
