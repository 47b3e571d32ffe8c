"""Real producers at a steady rate, each on its own topic, and the delays of their records."""
import collections
import contextlib
import itertools
import time

from faulty.machine import repeat_in_background
from lib.clients import values
from lib.cluster import expect, wait_for
from outage import Client
from peers import ENDS_WITH_PARENT

PARTITIONS = 3
SEND_EVERY_S = 0.03    # to each partition


class Producers:
    def __init__(self):
        self.clients = {}    # by the kind of topic and the client's name
        self.sent = {}       # the time of each record; all clients send the same ones

    def send_records(self):
        records = [f"{partition} {len(self.sent)}" for partition in range(PARTITIONS)]
        self.sent.update(dict.fromkeys(records, time.monotonic()))
        for client in self.clients.values():
            client.send_records(records)

    def wait_for_outcomes(self):
        """Waits until each record sent so far is acknowledged or has failed."""
        records = set(self.sent)

        def is_done(client):
            expect(client.process.poll() is None, f"the client of {client.topic} has exited")
            return len(records - {text for _, text in client.events["acked"]}) <= len(client.events["failed"])
        wait_for(lambda: all(map(is_done, self.clients.values())), 90, "all records to be acknowledged")

    def list_latencies(self, kind):
        """Each record's time and latency on that kind of topic. One without an acknowledgement counts until now."""
        sent, now = self.sent.copy(), time.monotonic()
        acks = [{text: at for at, text in client.events["acked"]} for (k, _), client in self.clients.items() if k == kind]
        return [(at, acked.get(record, now) - at) for acked in acks for record, at in sent.items()]

    def check_logs(self, report, cluster):
        lost = repeated = failed = 0
        for client in self.clients.values():
            stored = collections.Counter(v.decode() for p in range(PARTITIONS) for v in values(cluster, client.topic, p))
            lost += sum(text not in stored for _, text in client.events["acked"])
            repeated += stored.total() - len(stored)
            failed += len(client.events["failed"])
        report.add_row("records lost; duplicated; failed", f"{lost}; {repeated}; {failed} of {len(self.sent) * len(self.clients):,}",
                       "0; 0; 0", lost + repeated + failed == 0)


def is_blocked(client):
    """Whether a partition has had no acknowledgement in the last second."""
    since = time.monotonic() - 1
    recent = itertools.takewhile(lambda event: event[0] > since, reversed(client.events["acked"]))
    return len({text.split()[0] for _, text in recent}) < PARTITIONS


@contextlib.contextmanager
def run_producers(report, cluster, commands, configs):
    """Runs each client on each kind of topic in `configs`, and checks the logs at the end."""
    producers = Producers()
    with contextlib.ExitStack() as running:
        for kind, name in itertools.product(configs, commands):
            topic = f"{kind}-{name}"
            cluster.create_topic(topic, PARTITIONS, configs[kind])
            client = Client(topic, [*ENDS_WITH_PARENT, *commands[name], cluster.bootstrap, topic, ""], f"{cluster.dir}/{topic}.err")
            running.callback(client.kill)
            producers.clients[kind, name] = client
        producers.send_records()
        producers.wait_for_outcomes()
        with repeat_in_background(producers.send_records, SEND_EVERY_S):
            time.sleep(1)
            producers.wait_for_outcomes()
            yield producers
        producers.wait_for_outcomes()
    producers.check_logs(report, cluster)
