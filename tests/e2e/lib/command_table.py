"""command_table.py - a row for each command that uses a cluster, and the state that the rows expect.

Brokers 1 and 2 have all replicas; broker 3 is a spare.  Broker 1 leads every partition 0 and coordinates g1 and w1,
broker 2 every partition 1, g2 and w2, so a complete list needs both.  A row that changes something has its own topic,
group or mirror.  Commands run in the cluster's directory, and every_command.py fills in the {names}.
"""
import itertools
import json
import pathlib
import shutil

from telemetry import encode_metric, encode_payload, push, subscribe

from .clients import producer
from .cluster import PATIENCE, Failed, expect_eq, wait_for
from .members import consumer
from .mirror import wait_caught_up
from .msg import Line


class Row:
    """`shows` are regular expressions for stdout, without double quotes and with one blank for each run of white space.

    effect: a command for the direct listener, and an expression that its output must come to match.
    before: a function of the cluster that establishes the row's precondition.
    event:  a function of the cluster that causes the output.  The command runs until it is interrupted.
    feed:   lines for stdin, with a long pause between them.
    """

    def __init__(self, line, *shows, code=0, effect=None, before=None, event=None, feed=()):
        self.line, self.shows, self.code = line, shows, code
        self.effect, self.before, self.event, self.feed = effect, before, event, feed
        self.is_long = bool(event or feed or "{long" in line)


def lacks(text):
    return f"^(?!.*{text})"


def append_to(topic):
    return lambda c: c.weir("topics", "produce", topic, f"{c.dir}/late.txt", "-p", "1")


def swap_leader(topic):
    return lambda c: c.weir("leaders", "elect", f"{topic}-0", "--to", str(3 - c.partition(topic)["leader"]))


def reassign(c, plan):
    path = pathlib.Path(c.dir, "placement.json")
    path.write_text(json.dumps({"version": 1, "partitions": plan}))
    c.weir("replicas", "reassign", "--plan", str(path))


def displace_leader(c):
    """Broker 2 leads t-0, although broker 1 is preferred."""
    c.weir("leaders", "elect", "t-0", "--to", "2")
    reassign(c, [{"topic": "t", "partition": 0, "replicas": [1, 2]}])


def create_topic(prefix):
    """Each call creates another topic, so that a command that missed one event sees the next."""
    numbers = itertools.count()
    return lambda c: c.weir("topics", "create", f"{prefix}{next(numbers)}")


def remove_folder(name):
    return lambda c: shutil.rmtree(pathlib.Path(c.dir, name), ignore_errors=True)


def wait_for_moves(c):
    wait_for(lambda: not c.json("replicas", "status")["items"], 60, "the reassignments to end")


def wait_for_quorum(c):
    wait_for(lambda: c.weir("cluster", "can-restart", "101", check=False).returncode == 0, 60, "the voters to catch up")


def lead_quorum_from_101(c):
    wait_for_quorum(c)
    c.weir("quorum", "transfer-leader", "101")
    wait_for_quorum(c)


def stop_spare_broker(c):
    """A new controller notices the kill only if the broker has connected to it."""
    wait_for(lambda: c.json("brokers", "describe", "3")["connected"], 60, "broker 3 to reach the controller")
    c.kill(3)
    wait_for(lambda: c.json("brokers", "describe", "3")["state"] == "fenced", 60, "broker 3 to be fenced")


def stop_controllers(c):
    c.weir("topics", "create", "last")    # returns once all brokers have the current metadata
    for node in c.nodes.keys() - c.brokers.keys():
        c.kill(node)


# These read files, manage local processes or print text.
NO_CLUSTER = {
    "cluster describe-errors", "metadata snapshot list", "storage adopt", "backup list", "backup prune", "backup verify",
    "log dump", "log verify", "log segments", "log index", "log compare", "chaos plans", "chaos faults", "chaos check",
    "profile show", "profile list", "profile describe", "profile create", "profile use", "profile delete",
    "local status", "local up", "local kill", "local pause", "local resume", "local restart", "local down", "local purge",
    "local env", "local logs", "cheat", "version", "help", "completion", "man", "reference", "kafka-storage",
    # These need a cluster of `weir node init`: node_setup.py
    "node init", "node join", "node leave", "node reset", "node renew", "node client", "node agent",
    "node token create", "node token list", "node token revoke",
    # These need a cluster with an object store: cli_tier.py
    "tier status", "tier verify", "tier restore",
}

SOURCE = "--source-config client.properties"
BENCH = "--rate 50 --duration {long_bench} --warmup 0 --connections 2"
BENCH_RESULT = r"\([1-9]\d* records? in .* Errors (0|\d+:( (NOT_LEADER_OR_FOLLOWER|LEADER_CHANGED) \d+,?)+; leader changes)"
ALL_RECORDS = [rf"\br{partition}-{i}\b" for partition, count in enumerate((7, 11)) for i in range(count)]

# These may run at the same time, in any order.  The slow ones are first.
INDEPENDENT = [
    Row("chaos run --plan plan.properties --for {long} --dir chaos --yes -o json", "lost: ?0", "acknowledged: ?[1-9]",
        before=remove_folder("chaos")),
    Row(f"bench produce bench-produce {BENCH} --yes", BENCH_RESULT),
    Row(f"bench consume t {BENCH}", BENCH_RESULT),
    Row(f"bench latency bench-latency {BENCH} --yes", BENCH_RESULT),
    Row("bench app bench-app --rate 50 --duration {long_bench} --warmup 0 --producers 1 --consumers 1 --yes",
        BENCH_RESULT, "read once by each subscription"),
    Row("topics produce fed -p 1", feed=("first", "second"), effect=("topics consume fed", "^first second$")),
    Row("topics consume followed --follow", "late", event=append_to("followed")),
    Row("topics consume joined --follow -g follower", "late", event=append_to("joined")),
    Row("topics consume queue --follow --share -g workers", "late", event=append_to("queue")),
    Row("partitions offsets watched-1 --watch=300ms", r"watched 1 \d leader 0 [1-9]", event=append_to("watched")),
    Row("isr watch swapped", "swapped-0", event=swap_leader("swapped")),
    Row("events --follow", "late-event", event=create_topic("late-event")),
    Row("metadata log dump --follow", "late-topic", event=create_topic("late-topic")),
    Row("debug trace t-1 --for {long}", r"\b11\b"),
    Row("cluster top --interval {long}", r"\b1 up( \d+){4} ", r"\b2 up( \d+){4} "),
    Row("quotas top --interval {long}", "probe-1", "probe-2"),

    Row("mirror describe shown --partitions", r"shown-0 \d \w+ 0 7 ", r"shown-1 \d \w+ 0 11 "),
    Row(f"mirror verify shown {SOURCE}", "shown 0 same 0 7", "shown 1 same 0 11"),
    Row(f"mirror create added --from {{source}} {SOURCE} --topics added", "added 2 yes", effect=("topics list", "added")),
    Row("mirror alter altered --limit 5MB/s", effect=("mirror describe altered", "B/s")),
    Row("mirror pause paused", effect=("mirror describe paused", "^mirror paused: paused")),
    Row("mirror resume resumed", effect=("mirror describe resumed", "^mirror resumed: active")),
    Row(f"mirror promote promoted {SOURCE} --yes", effect=("mirror describe promoted", "promoted promoted")),
    Row(f"mirror failover failed {SOURCE} --yes", effect=("mirror describe failed", "failed failed-over")),
    Row(f"mirror reverse reversed {SOURCE} --reverse-from {{direct}} --reverse-config direct.properties --yes",
        "reversed-0 rejoin 7", "reversed-1 rejoin 11"),
    Row(f"mirror can-stop-source retired {SOURCE}", "records ok - 18 are equal"),
    Row("mirror delete removed --yes", effect=("mirror list", lacks("removed"))),

    Row("backup create new-backup t", effect=("backup verify new-backup", "records 18, .* intact")),
    Row("backup restore backup t --as restored --no-acls", effect=("topics consume restored", "(?=.*r0-6).*r1-10")),
    Row("doctor", "{broker_1} responds", "{broker_2} responds"),
    Row("cluster info", "{cluster_id}"),
    Row("cluster id", "^{cluster_id}$"),
    Row("cluster id -b {broker_2},{broker_1}", "^{cluster_id}$"),
    Row("cluster features", "metadata.version"),
    Row("cluster features upgrade metadata.version=30", "30 30 unchanged"),
    Row("cluster features downgrade metadata.version=30", "30 30 unchanged"),
    Row("brokers list", " 1 up ", " 2 up ", " 3 drained "),
    Row("brokers describe 2", r"\bup\b", "{broker_2}"),
    Row("brokers logdirs", "broker-1/data", "broker-2/data", "broker-3/data"),
    Row("brokers api-versions 2", "Produce", "ShareFetch"),

    Row("topics list t", " t 2 2 1 0 0"),
    Row("topics describe t", " - 0 7 7 0", " - 0 11 11 0"),
    Row("topics find t --under-replicated", "FOUND$"),
    Row("topics create created -p 2", effect=("topics list created", "created 2")),
    Row("topics alter grown -p 3", effect=("topics list grown", "grown 3")),
    Row("topics clone t cloned", effect=("topics list cloned", "cloned 2")),
    Row("topics delete doomed --yes", effect=("topics list", lacks(" doomed"))),
    Row("topics undelete undeleted", effect=("topics consume undeleted", "(?=.*r0-6).*r1-10")),
    Row("topics consume t", *ALL_RECORDS),
    Row("topics consume t -g reader", *ALL_RECORDS, effect=("groups export reader", "t,0,7,.*t,1,11")),
    Row("topics consume t --share -g sharers", *ALL_RECORDS),
    Row("topics redrive letters --originals --to redriven", "redriven 1", effect=("topics consume redriven", "^r1-4$")),
    Row("topics trim trimmed --before 6 --yes", effect=("topics consume trimmed", lacks(r"r\d-5") + "(?=.*r0-6).*r1-6")),
    Row("topics compact table", r"table-0 2 \d+ B \d+ B \d+ compacted", r"table-1 1 \d+ B \d+ B \d+ compacted"),
    Row("topics compaction table", r"table-0 1 \d", r"table-1 2 \d"),
    Row("trash list listed", "listed.* 18 "),
    Row("trash restore lost --as found", effect=("topics consume found", "(?=.*r0-6).*r1-10")),
    Row("trash purge junk --yes", effect=("trash list", lacks("junk"))),
    Row("storage usage t", r" t 4 \d+", "broker-2/data"),

    Row("partitions list t", r" t 0 [12] \d+ \d,\d", r" t 1 [12] \d+ \d,\d"),
    Row("partitions describe t-1", "high watermark 11", "leader yes up 11 0", "follower yes up 11 0"),
    Row("partitions epochs t-1", r" 0 [12] 0 \S+ - created"),
    Row("partitions offsets t", r"t 0 \d leader 0 7 7 7", r"t 1 \d leader 0 11 11 11"),
    Row("partitions verify t --dir .", r"t-0 2 0 7 7 \d+ \d+ equal", r"t-1 2 0 11 11 \d+ \d+ equal"),
    Row("partitions resolve", "RESULT$"),
    Row("leaders list", r" [12] \d\d ", " 3 0 0 0$"),
    Row("isr list t", r" t 0 [12] \d+ \d,\d \d,\d -", r" t 1 [12] \d+ \d,\d \d,\d -"),
    Row("isr describe t-1", r" 1 in \S+ \w+ 11 0", r" 2 in \S+ \w+ 11 0"),
    Row("isr history t-1", "0 created"),

    Row("groups describe g2", "t 0 2 7 5", "t 1 3 11 8"),
    Row("groups describe s2", "t 0 0 7 7", "t 1 0 11 11"),
    Row("groups members m2", "instance-m2"),
    Row("groups plan t --members 2", "1 0 t-0", "1 0 t-1"),
    Row("groups reset-offsets reset --to latest --yes", effect=("groups export reset", "t,0,7,.*t,1,11")),
    Row("groups reset-offsets s4 t --share --to latest --yes", effect=("groups export s4", "t,0,7.*t,1,11")),
    Row("groups import import.csv --yes", effect=("groups export imported", "t,1,5")),
    Row("groups delete-offsets cleared t-1 --yes", effect=("groups export cleared", "t,0,2,$")),
    Row("groups remove-member m4 --all --yes", "instance-m4", effect=("groups list", lacks(r"m4 \S* ?[Ss]table"))),
    Row("groups delete dropped --yes", effect=("groups list", lacks(" dropped"))),
    Row("txn list", r"\bw1 ", r"\bw2 "),
    Row("txn describe w2", "Ongoing", "open 0", "open 1"),
    Row("txn producers open", "(open 0 .*){3}", "(open 1 .*){3}"),
    Row("txn abort w4 --yes", effect=("txn describe w4", lacks("[Oo]ngoing"))),

    Row("clients list", "probe-1", "probe-2"),
    Row("clients metrics", "probe.gauge1", "probe.gauge2"),
    Row("requests slow --limit 1000", r"\dZ 1 [A-Z]", r"\dZ 2 [A-Z]"),
    Row("audit --action Start", "broker-1:1 ", "broker-2:1 ", "controller-103:1 "),
    Row("quotas list", "alice"),
    Row("quotas set --user bob produce=20MB/s", effect=("quotas list", "bob")),
    Row("users list", "alice"),
    Row("users add bob --password-file password", effect=("users list", "bob")),
    Row("users password alice --password-file password --iterations 4097", effect=("users list", "4,?097")),
    Row("users remove carol --yes", effect=("users list", lacks("carol"))),
    Row("acls list", "alice"),
    Row("acls allow bob read topics/t", effect=("acls list bob", "allow")),
    Row("acls deny dave write topics/t", effect=("acls list dave", "deny")),
    Row("acls remove carol --yes", effect=("acls list", lacks("carol"))),
    Row("acls test alice read topics/t", "read yes"),
    Row("acls explain alice topics/t", "read yes", "write no"),
    Row("configs get brokers/2 log.dirs", "broker-2/data"),
    Row("configs describe topics/table cleanup.policy", "compact"),
    Row("configs set topics/tuned retention.ms=86400001", effect=("configs list topics/tuned", "86400001")),
    Row("configs unset topics/table segment.ms", effect=("configs list topics/table", lacks("segment.ms"))),

    Row("quorum describe", r"101 \w+ up", r"102 \w+ up", r"103 \w+ up"),
    Row("quorum status", "3 of 3 respond"),
    Row("quorum replication", r"101 \w+ up", r"102 \w+ up", r"103 \w+ up"),
    Row("metadata snapshot show", "table"),
    Row("metadata snapshot save saved.weir", effect=("topics list --saved saved.weir", "table")),
    Row("metadata ls /topics", "table"),
    Row("metadata cat /topics/table", "/topics/table/1 replicas [12],[12]"),
    Row("metadata diff 1", "/topics/table", code=1),

    Row("kafka-topics --list", " table "),
    Row("kafka-topics --describe --topic t", "Partition: 0 Leader: [12]", "Partition: 1 Leader: [12]"),
    Row("kafka-topics --create --topic k-created --partitions 2", effect=("topics list k-created", "k-created 2")),
    Row("kafka-topics --alter --topic k-grown --partitions 3", effect=("topics list k-grown", "k-grown 3")),
    Row("kafka-topics --delete --topic k-doomed", effect=("topics list", lacks("k-doomed"))),
    Row("kafka-configs --describe --broker 2 --all", "broker-2/data"),
    Row("kafka-configs --describe --entity-type users", "alice"),
    Row("kafka-configs --alter --topic tuned --add-config segment.ms=86400002", effect=("configs list topics/tuned", "86400002")),
    Row("kafka-acls --list", "User:alice"),
    Row("kafka-acls --add --allow-principal User:erin --operation Read --topic t", effect=("acls list", "erin")),
    Row("kafka-broker-api-versions", r"id: 1 [^>]*> \( Produce", r"id: 2 [^>]*> \( Produce"),
    Row("kafka-get-offsets --topic t", "^t:0:7 t:1:11$"),
    Row("kafka-metadata-quorum describe --status", "{cluster_id}"),
    Row("kafka-consumer-groups --describe --group g1", "g1 t 0 2 7 5", "g1 t 1 3 11 8"),
    Row("kafka-consumer-groups --describe --group m2 --members", "instance-m2"),
    Row("kafka-consumer-groups --reset-offsets --group k-reset --all-topics --to-latest --execute",
        effect=("groups export k-reset", "t,0,7,.*t,1,11")),
    Row("kafka-consumer-groups --delete-offsets --group k-cleared --topic t:1", effect=("groups export k-cleared", "t,0,2,$")),
    Row("kafka-consumer-groups --delete --group k-dropped", effect=("groups list", lacks("k-dropped"))),
    Row("kafka-transactions list", r"w1 \d \d+ Ongoing", r"w2 \d \d+ Ongoing"),
    Row("kafka-transactions describe --transactional-id w2", "open-0", "open-1"),
    Row("kafka-transactions describe-producers --topic open --partition 1", r"StartOffset( \S+){18}$"),
    Row("kafka-transactions find-hanging --topic open", r"Duration\(min\)$"),
]

# These judge or list the whole cluster, so they run before anything changes.
OVERVIEWS = [
    Row("debug bundle bundle", "cluster health 0", "brokers logdirs 0", "topics describe 0", "doctor 0",
        before=remove_folder("bundle")),
    Row("cluster health", "^HEALTHY", "brokers 3 of 3 up"),
    # The direct listener bypasses authentication, which is the only finding.
    Row("cluster check", "brokers ok 3 of 3 up", " 0 brokers silent", "security warning",
        lacks("(?<!security) (warning|critical|unknown) "), code=1),
    Row("cluster can-restart 3", "^YES broker 3"),
    Row("cluster restart --exec false --allow-downtime --dry-run", "broker 3, controller 101", "nothing was restarted"),
    Row("node list", r" 2 \S+ broker up \d", r" 103 \S+ voter up \d"),
    Row("balancer status", "mode advise"),
    Row("balancer plan", " 2 - up ", " 3 - leaving "),
    Row("groups list", r"\bg1 ", r"\bg2 "),
    Row("groups lag", "g1 Empty 0 2 2 13", "g2 Empty 0 2 2 13", r"s2 Empty 0 2 \S+ 18"),
    Row("groups export", "g1,t,0,2", "g1,t,1,3", "g2,t,0,2", "g2,t,1,3"),
    Row("kafka-groups --list", r"\bg1 ", r"\bg2 "),
    Row("kafka-consumer-groups --list", r"\bg1\b", r"\bg2\b"),
    Row("mirror list", "shown (active 1 2 0 0 0 B|waiting 1 2 0)"),    # a new leader waits for the source
    Row("configs list", "topics/table cleanup.policy compact"),
    Row("kafka-consumer-groups --describe --all-groups", "g1 t 1 3 11 8", "g2 t 0 2 7 5"),
]

# These affect the whole cluster, so they run last and one by one.
SEQUENTIAL = [
    Row("leaders elect t-0 --to 1", "t-0 leader 2 -> 1", before=displace_leader),
    Row("kafka-leader-election --election-type preferred --topic t --partition 0", "Successfully completed .* t-0",
        before=displace_leader),
    Row("leaders balance", "t-0 leader 2 -> 1", before=displace_leader),
    Row("leaders move --from 2", effect=("partitions list t", " t 0 1 .* t 1 1 ")),
    Row("brokers undrain 3", r"done \d+ partitions"),
    Row("brokers drain 3", r"done \d+ partitions"),
    Row("replicas set-factor tuned 1", "done 2 partitions"),
    Row("replicas reassign --topics tuned --to 1", r"done \d partition"),
    Row("kafka-reassign-partitions --execute --reassignment-json-file moves.json", "broker-2/data", "Successfully started"),
    Row("kafka-reassign-partitions --verify --reassignment-json-file moves.json", "k-moved-0 is completed", before=wait_for_moves),
    Row("replicas status", "no reassignment"),
    Row("replicas cancel", "no matching reassignment"),
    Row("replicas rebalance", r"done \d+ partition"),
    Row("balancer apply --yes", " 2 - up ", " 3 - leaving "),
    Row("balancer pause", "activity paused"),
    Row("balancer resume", "activity (?!paused)"),
    Row("balancer cancel", "mode advise"),
    Row("brokers fence 3", effect=("brokers describe 3", "fenced")),
    Row("brokers unfence 3", effect=("brokers describe 3", lacks(" fenced"))),
    Row("quorum transfer-leader 102", "102 takes over", before=lead_quorum_from_101),
    Row("quorum remove-voter 103 --yes", "103 has no vote", before=wait_for_quorum),
    Row("quorum add-voter 103", "103 votes"),
    Row("brokers unregister 3 --yes", "-> unregistered", before=stop_spare_broker),
    Row("quorum recover recovered --id 101 --from-brokers --yes", "only voter of cluster {cluster_id}", "2 of 2 brokers", before=stop_controllers),
]

MIRRORS = ("shown", "altered", "paused", "resumed", "promoted", "failed", "reversed", "removed", "retired")
TRASH = ("undeleted", "listed", "lost", "junk")
FILLED = ("t", "trimmed", "table", *TRASH)
EMPTY = ("bench-app", "bench-produce", "bench-latency", "fed", "followed", "joined", "queue", "watched", "swapped",
         "grown", "doomed", "letters", "redriven", "open", "tuned", "k-grown", "k-doomed", "k-moved")
GROUPS = ("g1", "g2", "reset", "cleared", "dropped", "k-reset", "k-cleared", "k-dropped")
FILES = {
    "direct.properties": "security.protocol=PLAINTEXT\n",
    "late.txt": "late\n",
    "password": "a long password\n",
    "groups.csv": "group,topic,partition,offset\n" + "".join(f"{group},t,0,2\n{group},t,1,3\n" for group in GROUPS),
    "import.csv": "group,topic,partition,offset\nimported,t,1,5\n",
    "letter.jsonl": json.dumps({"value": None, "headers": [{"key": f"__dlq.errors.{key}", "value": value} for key, value in
                                                         (("topic", "t"), ("partition", "1"), ("offset", "4"))]}) + "\n",
    "moves.json": json.dumps({"version": 1, "partitions": [{"topic": "k-moved", "partition": 0, "replicas": [1]}]}),
    "plan.properties": "rate=50\npartitions=2\nreplication.factor=2\nquiet.duration=100ms\nworkloads=idempotent\n",
}


def fill_topics(c, topics):
    writer = producer(c, enable_idempotence=True)
    for topic in topics:
        for partition, count in enumerate((7, 11)):
            for i in range(count):
                writer.produce(topic, f"r{partition}-{i}", "key", partition)
    expect_eq(writer.flush(60 * PATIENCE), 0, "records in flight")


def create_topics(c):
    c.weir("topics", "create", *FILLED, *EMPTY, "-p", "2")
    c.weir("configs", "set", "topics/table", "cleanup.policy=compact", "segment.ms=86400000")
    fill_topics(c, FILLED)
    c.weir("topics", "produce", "letters", f"{c.dir}/letter.jsonl", "-i", "jsonl")
    c.weir("topics", "delete", *TRASH, "--yes")
    c.weir("backup", "create", f"{c.dir}/backup", "t")


def create_groups(c):
    c.weir("groups", "import", f"{c.dir}/groups.csv", "--yes")
    for group, topic in (("s2", "t"), ("s4", "t"), ("sharers", "t"), ("workers", "queue")):
        c.weir("groups", "reset-offsets", group, topic, "--share", "--to", "earliest", "--yes")
    for group in ("m2", "m4"):    # a static member stays in its group when it closes
        member = consumer(c, group, group_instance_id=f"instance-{group}", session_timeout_ms=1800000, max_poll_interval_ms=1800000)
        member.subscribe(["t"])
        wait_for(lambda member=member: member.poll(0.1), 60, f"the member of {group} to read")
        member.close()


def open_transactions(c):
    for name in ("w1", "w2", "w4"):
        writer = producer(c, transactional_id=name, transaction_timeout_ms=900000)
        writer.list_topics("open", 60 * PATIENCE)
        writer.init_transactions(60 * PATIENCE)
        writer.begin_transaction()
        for partition in (0, 1):
            writer.produce("open", name, partition=partition)
        expect_eq(writer.flush(60 * PATIENCE), 0, "records in flight")


def create_users(c):
    for user in ("alice", "carol"):
        c.weir("users", "add", user, "--password-file", f"{c.dir}/password", "--iterations", "4096")
        c.weir("acls", "allow", user, "read", "topics/t")
    c.weir("quotas", "set", "--user", "alice", "produce=10MB/s")


def provoke_slow_request(line):
    """Asks for ever more topics, until the request is slow on this machine."""
    for size in (2 ** n for n in range(13, 20)):
        line.ask("Metadata", 4, topics=[{"name": f"absent-{i}"} for i in range(size)], allow_auto_topic_creation=False)
        if line.ask("WeirSlowRequests", 0, until_ms=2 ** 62)["matches"]:
            return
    raise Failed("no request was slow")


def connect_clients(c):
    c.weir("configs", "set", "client-metrics/probes", "metrics=probe.", "interval.ms=3600000", "match=client_id=probe-.*")
    for broker in (1, 2):
        line = c.stack.enter_context(Line(c.brokers[broker]["address"], f"probe-{broker}"))
        expect_eq(push(line, subscribe(line), encode_payload(encode_metric(f"probe.gauge{broker}", 1.0))), 0, "the push's error")
        provoke_slow_request(line)


def create_mirrors(c, source):
    source.weir("topics", "create", *MIRRORS, "added", "-p", "2", "-r", "1")
    fill_topics(source, MIRRORS)
    for name in MIRRORS:
        c.weir("mirror", "create", name, "--from", source.proxies[1].address, "--source-config", source.client_file,
               "--topics", name, "-r", "2", "--no-wait")
    for name in MIRRORS:
        wait_caught_up(c, source, name)
    c.weir("mirror", "pause", "resumed")
    c.weir("mirror", "alter", "retired", "--exclude-topics", ".*")
    c.weir("mirror", "failover", "retired", "--yes")
    c.weir("mirror", "failover", "removed", "--yes", "--source-config", source.client_file)


def place_leaders(c):
    plan = [{"topic": p["topic"], "partition": p["partition"], "replicas": [2, 1] if p["partition"] else [1, 2]}
            for p in c.json("partitions", "list")["items"]]
    reassign(c, plan)
    wait_for(lambda: all(len(p["isr"]) == 2 for p in c.json("partitions", "list")["items"]), 60, "all replicas to be in sync")
    c.weir("leaders", "elect", "--all", "--preferred")


def prepare(c, source):
    for name, text in FILES.items():
        pathlib.Path(c.dir, name).write_text(text)
    pathlib.Path(c.dir, "recovered").mkdir()
    c.weir("brokers", "drain", "3")
    create_topics(c)
    create_groups(c)
    open_transactions(c)
    create_users(c)
    connect_clients(c)
    create_mirrors(c, source)
    place_leaders(c)
    wait_for(lambda: c.weir("cluster", "health", check=False).returncode == 0, 60, "a healthy cluster")
