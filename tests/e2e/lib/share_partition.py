"""share_partition.py - the stored state of a share partition, through the requests that brokers send to its coordinator."""
import base64

from lib.cluster import wait_for
from lib.msg import call

RETRIABLE = (3, 14, 15, 16)


class SharePartition:
    """One share partition; every request goes to its coordinator, and is retried while that moves."""

    def __init__(self, c, group, topic, broker=1):
        self.c, self.group, self.broker = c, group, broker
        self.topic_id = wait_for(lambda: (t := call(c, "Metadata", 12, broker=broker, topics=[{"name": topic}])["topics"][0])
                                 and not t["error_code"] and t["topic_id"], 30, f"the id of {topic}")

    def find(self):
        raw = getattr(self.topic_id, "bytes", self.topic_id)
        key = f"{self.group}:{base64.urlsafe_b64encode(raw).decode().rstrip('=')}:0"
        return call(self.c, "FindCoordinator", 6, broker=self.broker, key_type=2, coordinator_keys=[key])["coordinators"][0]["node_id"]

    def try_once(self, api, version, coordinator, **fields):
        topics = [{"topic_id": self.topic_id, "partitions": [{"partition": 0, **fields}]}]
        return call(self.c, api, version, broker=coordinator, group_id=self.group, topics=topics)["results"][0]["partitions"][0]

    def request(self, api, version, **fields):
        def respond():
            try:
                got = (coordinator := self.find()) > 0 and self.try_once(api, version, coordinator, **fields)
            except ConnectionError:
                return None
            return got and got["error_code"] not in RETRIABLE and got
        return wait_for(respond, 60, f"a response to {api}")

    def initialize(self, epoch, start):
        return self.request("InitializeShareGroupState", 0, state_epoch=epoch, start_offset=start)["error_code"]

    def write(self, start, *batches, state_epoch=1, leader_epoch=0):
        names = ("first_offset", "last_offset", "delivery_state", "delivery_count")
        return self.request("WriteShareGroupState", 1, state_epoch=state_epoch, leader_epoch=leader_epoch, start_offset=start,
                            delivery_complete_count=2, state_batches=[dict(zip(names, b, strict=True)) for b in batches])["error_code"]

    def read(self, leader_epoch=0):
        got = self.request("ReadShareGroupState", 0, leader_epoch=leader_epoch)
        return got["error_code"] or (got["start_offset"], [tuple(b.values()) for b in got["state_batches"]])

    def summarize(self):
        got = self.request("ReadShareGroupStateSummary", 1, leader_epoch=-1)
        return got["state_epoch"], got["start_offset"], got["delivery_complete_count"]
