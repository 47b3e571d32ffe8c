"""What the scenarios share: a reader who types the pages, a producer that never pauses, and steps that build on each other."""
import collections
import functools
import json
import re
import subprocess
import threading

from lib.cluster import Failed, Skipped, expect, expect_eq, test, wait_for
from markdown import blocks, list_hosts

from .host import ADDRESSES, LAB, SECONDS, USER, Host

PARTITIONS = 6
# By default, librdkafka waits a minute for a host that has gone silent.  It also counts a broker as down until it
# next needs that broker, so without -E kcat exits during a quick rolling restart, although no write has failed.
PRODUCER_OPTIONS = ("-E -X enable.idempotence=true -X socket.timeout.ms=8000 -X socket.connection.setup.timeout.ms=5000 "
                    "-X topic.metadata.refresh.interval.ms=2000")
FAILED_STEPS = []


def step(function):
    """A test that needs the state that the earlier ones have left."""
    @functools.wraps(function)
    def run_step():
        if FAILED_STEPS:
            raise Skipped(f"{FAILED_STEPS[0]} has failed")
        try:
            function()
        except Skipped:
            raise
        except Exception:
            FAILED_STEPS.append(function.__name__)
            for host in filter(Host.find_init, map(Host, ADDRESSES)):
                print(host.try_run("journalctl -q -p warning -n 15; journalctl -q -n 10")[1])
            raise
    return test(run_step)


class Page:
    """Types a page's blocks unchanged, except that TOKEN stands for the last token that was printed."""

    def __init__(self, path):
        self.path, self.token = path, "TOKEN"
        self.left = [(list_hosts(kind), "\n".join(lines)) for kind, _, lines in blocks(path) if list_hosts(kind)]

    def type_block(self, words):
        """Runs the first remaining block with these words on each of its hosts, and returns their outputs."""
        found = [block for block in self.left if words in block[1]]
        expect(found, f"{self.path} has no further block with `{words}`")
        self.left.remove(found[0])
        names, script = found[0]
        outputs = [Host(name).run(re.sub(r"\bTOKEN\b", self.token, script), USER) for name in names]
        self.token = [self.token, *re.findall(r"weir1\.\S+", "\n".join(outputs))][-1]
        return outputs


def list_items(host, command):
    return json.loads(host.run(f"weir {command} -o json 2>/dev/null"))["items"]


def wait_until_whole(host, brokers=3):
    """Until three voters and all brokers are up, and every partition has three replicas in sync."""
    def is_whole():
        try:
            voters = [one["state"] for one in list_items(host, "quorum describe") if one["role"] in ("leader", "voter")]
            return (voters == ["up"] * 3 and [one["state"] for one in list_items(host, "brokers list")] == ["up"] * brokers
                    and all(len(one["isr"]) == len(one["replicas"]) == 3 for one in list_items(host, "partitions list")))
        except Failed:
            return False
    wait_for(is_whole, 180, f"three voters, {brokers} brokers and full ISRs")
    host.run("weir cluster health --until-healthy 2m")


class Producer:
    """An idempotent kcat on the client's host, which writes numbered records to the topic `steady` until finish()."""

    def __init__(self):
        self.host, self.log = Host("client"), LAB / "producer.log"
        self.sent, self.stopping = 0, threading.Event()
        self.feeder = threading.Thread(target=self.feed_records, daemon=True)
        self.process = None

    def start(self, admin, kcat):
        admin.run(f"weir topics create steady --partitions {PARTITIONS}")
        with self.log.open("w") as log:
            self.process = subprocess.Popen(self.host.wrap_script(f"{kcat} -P -t steady -K: -vv {PRODUCER_OPTIONS}", USER),
                                            stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0)
        self.feeder.start()
        self.expect_progress()

    def feed_records(self):
        while not self.stopping.wait(0.02) and self.process.poll() is None:
            self.process.stdin.write(f"{self.sent}:{'x' * 500}\n".encode())    # long, because kcat reads in blocks
            self.sent += 1

    def count_acknowledged(self):
        text = self.log.read_text()
        if "Delivery failed" in text or self.process.poll():
            raise Failed(f"a write failed: {[line for line in text.splitlines() if 'Message delivered' not in line][-10:]}")
        return text.count("Message delivered")

    def expect_progress(self):
        """Every partition must acknowledge new records."""
        def count_by_partition():
            self.count_acknowledged()
            return collections.Counter(re.findall(r"delivered to partition (\d+)", self.log.read_text()))
        for _ in range(2):    # the first acknowledgements may have been in flight
            before = count_by_partition()
            wait_for(lambda old=before: len(count_by_partition() - old) == PARTITIONS, SECONDS, "writes to every partition")

    def finish(self, kcat):
        """Every record must be acknowledged, and be read once and in order."""
        self.expect_progress()
        self.stopping.set()
        self.feeder.join(SECONDS)
        self.process.stdin.close()
        self.process.wait(SECONDS)
        expect_eq(self.count_acknowledged(), self.sent, "acknowledged records")
        self.host.run(f"{kcat} -C -t steady -e -q -f '%p %k\\n' >~/read", USER)
        records = [tuple(map(int, line.split())) for line in (self.host.disk / "home" / USER / "read").read_text().splitlines()]
        expect(sorted(key for _, key in records) == list(range(self.sent)), f"{self.sent} records sent, {len(records)} read")
        expect(sorted(records, key=lambda record: record[0]) == sorted(records), "records were reordered")
