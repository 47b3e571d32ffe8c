"""Producers and groups that live through a whole sequence.

They keep their producer ids, sequences, transactions, memberships and share sessions as client libraries do.  They
send requests only when a step tells them to, so that a sequence can be replayed.
"""
import uuid

from batches import TRANSACTIONAL, check_response, encode_batch, fetch, list_offset, select_visible
from lib.member import BEGIN_ANEW
from lib.share_consumer import ACCEPT, ShareConsumer, configure_group
from model import ABORTED, COMMITTED, OPEN, UNKNOWN, Pending
from sites import INTERNAL

OFFSETS, TRANSACTIONS, _ = INTERNAL
OUT_OF_ORDER_SEQUENCE, DUPLICATE_SEQUENCE, UNKNOWN_PRODUCER = 45, 46, 59
SEQUENCE_LOST = (OUT_OF_ORDER_SEQUENCE, UNKNOWN_PRODUCER)
# A new leader may wait a minute for the earlier batches of a producer that it does not know.  After this many
# attempts, a little over a second, the producer begins a new epoch, as it would after its delivery timeout.
ATTEMPTS_BEHIND_GAP = 15
FENCED = (47, 48, 49, 90, 120)    # the epoch, the transaction or the producer id is no longer valid


class Client:
    def __init__(self, world, site):
        self.world, self.site = world, site

    def retry(self, attempt, *args):
        return self.world.retry(lambda: attempt(*args), self.site.update_leaders)


class Producer(Client):
    transactional_id = None

    def __init__(self, world, site):
        super().__init__(world, site)
        self.attempts_behind_gap = 0
        self.retry(self.register)

    def register(self):
        broker = self.site.partitions[TRANSACTIONS].leader if self.transactional_id else -1
        got = self.site.call(broker if broker > 0 else self.site.list_running()[0], "InitProducerId", 4,
                             transactional_id=self.transactional_id, transaction_timeout_ms=900000)
        check_response(got, "InitProducerId")
        self.id, self.epoch, self.sequences = got["producer_id"], got["producer_epoch"], {}

    def send_batch(self, topic, values):
        """Returns 0, or an error that a retry of the same batch does not cure."""
        sequence = self.sequences.get(topic, 0)
        batch = encode_batch(values, TRANSACTIONAL if self.transactional_id else 0, self.id, self.epoch, sequence)
        got = self.site.call_leader(
            topic, "Produce", 9, transactional_id=self.transactional_id, acks=-1, timeout_ms=20000,
            topic_data=[{"name": topic, "partition_data": [{"records": batch}]}])["responses"][0]["partition_responses"][0]
        is_behind_gap = "earlier batches may still arrive" in (got["error_message"] or "")
        self.attempts_behind_gap = self.attempts_behind_gap + 1 if is_behind_gap else 0
        if self.attempts_behind_gap >= ATTEMPTS_BEHIND_GAP:
            return UNKNOWN_PRODUCER
        error = check_response(got, "Produce", (DUPLICATE_SEQUENCE, *SEQUENCE_LOST, *FENCED))
        if error not in (0, DUPLICATE_SEQUENCE):
            return error
        self.sequences[topic] = sequence + len(values)
        self.site.logs[topic].acknowledged |= {v: None if error else got["base_offset"] + i for i, v in enumerate(values)}
        return 0


class IdempotentProducer(Producer):
    def write(self, topics, count):
        for topic in topics:
            self.retry(self.deliver, topic, self.world.make_values(count, COMMITTED))

    def deliver(self, topic, values):
        error = self.send_batch(topic, values)
        if error in SEQUENCE_LOST:    # KIP-360
            self.epoch, self.sequences = self.epoch + 1, {}
        elif error:
            self.register()
        check_response({"error_code": error}, "Produce")


class TransactionalProducer(Producer):
    transactional_id = "app"

    def __init__(self, world, site):
        super().__init__(world, site)
        self.values, self.is_fenced = [], False

    def add_partition(self, topic):
        got = self.site.call_leader(
            TRANSACTIONS, "AddPartitionsToTxn", 3, v3_and_below_transactional_id=self.transactional_id,
            v3_and_below_producer_id=self.id, v3_and_below_producer_epoch=self.epoch,
            v3_and_below_topics=[{"name": topic, "partitions": [0]}])
        error = got["results_by_topic_v3_and_below"][0]["results_by_partition"][0]["partition_error_code"]
        return check_response({"error_code": error}, "AddPartitionsToTxn", FENCED)

    def write(self, topics):
        """Begins or continues a transaction.  After an error the application aborts it, and begins another."""
        if self.is_fenced:
            self.retry(self.register)
            self.is_fenced = False
        for topic in topics:
            values = self.world.make_values(2, OPEN)
            self.values += values
            if error := self.retry(self.add_partition, topic) or self.retry(self.send_batch, topic, values):
                self.abandon()
                raise Pending("transaction-fails", f"error {error} for {self.site} {topic}")

    def end(self, commit):
        def send():
            got = self.site.call_leader(TRANSACTIONS, "EndTxn", 3, transactional_id=self.transactional_id,
                                        producer_id=self.id, producer_epoch=self.epoch, committed=commit)
            return check_response(got, "EndTxn", FENCED)
        if self.values:
            self.is_fenced = bool(self.retry(send))
            self.set_outcome(ABORTED if not commit else UNKNOWN if self.is_fenced else COMMITTED)

    def abandon(self):
        self.set_outcome(ABORTED)
        self.is_fenced = True

    def set_outcome(self, outcome):
        self.world.outcomes |= dict.fromkeys(self.values, outcome)
        self.values = []


class SimpleConsumer(Client):
    """Assigns its partitions itself, and commits offsets without leader epochs."""
    group, member, epoch = "simple", "", -1

    def join(self):
        pass

    def leave(self):
        pass

    def read_topic(self, topic):
        self.join()
        got = self.site.call_leader(OFFSETS, "OffsetFetch", 7, group_id=self.group,
                                    topics=[{"name": topic, "partition_indexes": [0]}])
        check_response(got, "OffsetFetch")
        stored = got["topics"][0]["partitions"][0]
        check_response(stored, "OffsetFetch")
        # A position beyond the end is reset to the end, as clients do by default.
        position = min(max(stored["committed_offset"], list_offset(self.site, topic, -2)), list_offset(self.site, topic, -1))
        batches, _ = fetch(self.site, topic, position, True)
        self.site.logs[topic].receive(self.group, select_visible(batches, position), self.world.outcomes)
        if batches:
            offset = {"committed_offset": batches[-1].last + 1, "committed_leader_epoch": batches[-1].epoch if self.member else -1}
            got = self.site.call_leader(OFFSETS, "OffsetCommit", 9, group_id=self.group, member_id=self.member,
                                        generation_id_or_member_epoch=self.epoch, topics=[{"name": topic, "partitions": [offset]}])
            check_response(got["topics"][0]["partitions"][0], "OffsetCommit")
        with self.world.name_log(self.site, topic):
            self.site.logs[topic].check_received(self.group, Pending)

    def read(self, topics):
        for topic in topics:
            self.retry(self.read_topic, topic)


class GroupConsumer(SimpleConsumer):
    """A member of a consumer group (KIP-848), which commits leader epochs too."""
    group = "members"

    def __init__(self, world, site):
        super().__init__(world, site)
        self.member, self.epoch, self.assigned = str(uuid.uuid4()), 0, []

    def send_heartbeat(self, epoch):
        got = self.site.call_leader(
            OFFSETS, "ConsumerGroupHeartbeat", 1, group_id=self.group, member_id=self.member, member_epoch=epoch,
            rebalance_timeout_ms=600000, subscribed_topic_names=sorted(self.site.logs), topic_partitions=self.assigned)
        if check_response(got, "ConsumerGroupHeartbeat", BEGIN_ANEW) or epoch < 0:
            self.epoch, self.assigned = 0, []
        else:
            self.epoch = got["member_epoch"]
            self.assigned = got["assignment"]["topic_partitions"] if got["assignment"] else self.assigned

    def join(self):
        self.send_heartbeat(self.epoch)
        if {t["topic_id"] for t in self.assigned} != {self.site.partitions[topic].topic_id for topic in self.site.logs}:
            raise Pending("assignment", f"the only member of {self.group} lacks a topic of {self.site}")

    def leave(self):
        if self.epoch:
            self.retry(self.send_heartbeat, -1)


class ShareGroupConsumer(Client):
    group = "share"

    def __init__(self, world, site):
        super().__init__(world, site)
        configure_group(site, self.group, share_auto_offset_reset="earliest", share_isolation_level="read_committed")
        self.consumer = ShareConsumer(site, self.group)

    def poll(self, topics):
        logs = {self.site.partitions[topic].topic_id: log for topic, log in self.site.logs.items()}
        self.consumer.topics, self.consumer.leaders = sorted(self.site.logs), {}
        self.consumer.send_heartbeat(self.consumer.epoch)
        records = self.consumer.poll(max_wait_ms=10)
        for record in records:
            logs[record.partition[0]].receive(self.group, [int(record.value)], self.world.outcomes)
        self.consumer.acknowledge(records, ACCEPT)
        for topic in topics:
            with self.world.name_log(self.site, topic):
                self.site.logs[topic].check_received(self.group, Pending)

    def read(self, topics):
        if topics:
            self.retry(self.poll, topics)

    def close_sessions(self):
        for broker in list(self.consumer.sessions):
            self.consumer.drop_session(broker)

    def leave(self):
        def send():
            self.consumer.send_heartbeat(-1)
            if self.consumer.epoch > 0:
                raise Pending("ShareGroupHeartbeat-fails", "the member cannot leave")
        self.close_sessions()
        if self.consumer.epoch > 0:
            self.retry(send)
        self.consumer = ShareConsumer(self.site, self.group)
