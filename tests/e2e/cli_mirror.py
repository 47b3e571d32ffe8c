#!/usr/bin/env python3
"""cli_mirror.py - the commands of `weir mirror`, their reports and their refusals.  `reverse` is in mirror_reverse.py."""
import contextlib
import os
import signal
import socket
import struct
import subprocess
import sys
import threading

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import TopicPartition
from lib import mirror, records, web
from lib.clients import producer, read_all, send_ok
from lib.cluster import PATIENCE, WEIR, Cluster, expect, expect_eq, free_base_port, main, test, wait_for
from lib.members import consumer
from lib.mirror import run, run_json
from lib.secure import Secure
from lib.wire import read_exactly

ESCAPE = "\x1b[2J"


def read_metadata(c):
    """Every change of a topic's state, and every order for a partition, changes one of these."""
    roles = [(t["topic"], t["state"], t["since"]) for t in mirror.describe(c)["topics"]]
    return roles, [p["leader_epoch"] for p in c.json("partitions", "list", *(role[0] for role in roles))["items"]]


def begin_transaction(c, name):
    p = producer(c, transactional_id=name, transaction_timeout_ms=600000)
    p.init_transactions(120)
    p.begin_transaction()
    return p


@contextlib.contextmanager
def old_broker():
    """Answers one ApiVersions request with the versions of Kafka 2.0."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        def serve():
            with server.accept()[0] as line:
                request = read_exactly(line, struct.unpack(">i", read_exactly(line, 4))[0])
                body = request[4:8] + struct.pack(">hi6h", 0, 2, 1, 0, 8, 3, 0, 6)
                line.sendall(struct.pack(">i", len(body)) + body)
        threading.Thread(target=serve, daemon=True).start()
        yield f"127.0.0.1:{server.getsockname()[1]}"


@test
def create_refuses_what_cannot_work():
    with mirror.pair() as (source, copy), old_broker() as old:
        good = ("--from", source.bootstrap, "--topics", ".*")
        for args, code, says in (
                (("m", "--topics", ".*"), 2, "add --from"),
                (("m", "--from", source.bootstrap), 2, "add --topics"),
                (("m", *good, "--topics", "*"), 2, "--topics is not a regular expression"),
                (("m", *good, "--groups", "a" * 5000), 2, "--groups is not a regular expression"),
                (("m", *good, "--limit", "fast"), 2, "50MB/s"),
                (("m", *good, "--acls=maybe"), 2, "--acls=false"),
                (("m", *good, "-r", "3"), 2, "only 1 broker"),
                (("m", *good, "--source-config", os.path.join(copy.dir, "absent")), 2, "cannot be read"),
                (("m", *good, "--from", copy.bootstrap), 2, "is this cluster"),
                (("m", *good, "--from", f"127.0.0.1:{free_base_port()}"), 3, "cannot use the source"),
                (("m", *good, "--from", source.nodes[101]["address"]), 1, "is not a broker"),
                (("m", *good, "--from", old), 1, "Apache Kafka 2.8 or later"),
                (("a/b", *good), 1, "a mirror's name")):
            run(copy, "create", *args, code=code, says=says)
        run(copy, "create", "m", *good, "--dry-run", says=("No topic", "would be created"))
        for args in (["describe"], ["alter", "--acls"], ["pause"], ["resume"], ["promote"], ["failover"], ["reverse"], ["delete"]):
            run(copy, args[0], "m", *args[1:], code=7, says="no mirror m")
        expect_eq(run_json(copy, "list")["items"], [], "the mirrors")
        run(copy, "create", "m", *good, "--from", f"PLAINTEXT://{source.bootstrap}", says="mirror m created")
        expect_eq(mirror.describe(copy)["from"], [source.bootstrap], "the stored addresses")
        run(copy, "create", "m", *good, code=1, says="already exists")
        run(copy, "delete", "m", code=6, says="--yes")
        expect_eq(run_json(copy, "delete", "m", "--dry-run")["items"][0]["result"], "would be deleted", "the dry run")
        run(copy, "delete", "m", "--yes", says="mirror m deleted")


@test
def a_mirror_is_shown_altered_paused_and_resumed():
    with mirror.pair(copy_conf=web.CONF) as (source, copy):
        source.weir("topics", "create", "t", "taken", "tmp", "other", "-p", "2", "-c", "unclean.leader.election.enable=true")
        copy.weir("topics", "create", "taken")
        records.produce(source, "t", "-p", "0", data=records.number_lines(0, 10))
        with contextlib.closing(consumer(source, f"g{ESCAPE}")) as reader:
            reader.commit(offsets=[TopicPartition("t", 0, 3)], asynchronous=False)
        flags = ("m", "--from", source.bootstrap, "--topics", "t.*", "--exclude-topics", "tmp")
        text = run(copy, "create", *flags, "--dry-run", says=("t 2 yes", "taken 2 no a topic of this name exists", "groups: g",
                                                              "unclean.leader.election.enable", "passwords", "--acls"))
        expect(ESCAPE not in text and "tmp" not in text, text)
        plan = run_json(copy, "create", *flags)
        expect_eq(([(t["topic"], t["copied"]) for t in plan["topics"]], plan["groups"]),
                  ([("t", True), ("taken", False)], [f"g{ESCAPE}"]), "the plan")
        mirror.wait_caught_up(copy, source, "t")
        mirror.wait_partition_state(copy, "t", "copying")
        done = copy.weir("topics", "delete", "t", "--dry-run", check=False)
        expect(done.returncode == 1 and "pause it first" in done.stderr, f"the dry run of a deletion: {done.stderr}")
        wait_for(lambda: (m := mirror.describe(copy))["lag_records"] == 0 and "taken" in [n["subject"] for n in m["notes"]], 60,
                 "no lag, and a note")
        expect_eq(run_json(copy, "describe", "m")["topics"][0]["partitions"][0]["end"], 10, "the end of t-0")
        expect_eq([(m["name"], m["topics"], m["partitions"]) for m in run_json(copy, "list")["items"]], [("m", 1, 2)], "the list")
        run(copy, "describe", "m", says=("t.* except tmp", "t active 2 0", "taken"))
        run(copy, "describe", "m", "t", "--partitions", says="t-0 1 copying 0 10 10 0")
        run(copy, "describe", "m", "taken", code=7, says="has no topic taken")
        expect_eq(run(copy, "describe", "m", "-o", "name"), "t\n", "the names")
        expect_eq([(t["topic"], t["read_only"]) for t in copy.json("topics", "list", "t", "taken")["items"]],
                  [("t", True), ("taken", False)], "the topics")
        expect("mirror m" in copy.weir("topics", "list").stdout and "read-only" in copy.weir("topics", "describe", "t").stdout, "no word")
        expect_eq(web.get_json(copy, 1, "/v1/topic?topic=t")["read_only_in"], "m", "the console's topic")
        expect_eq([(m["name"], m["lag_records"], len(m["topics"])) for m in web.get_json(copy, 1, "/v1/mirrors")["mirrors"]],
                  [("m", 0, 1)], "the console's mirrors")
        for words, offered in ((["pause", ""], "m\t\n"), (["pause", "m", ""], "t\tactive\n")):    # completion gives up quickly
            line = ("__complete", "-b", copy.bootstrap, "mirror", *words)
            wait_for(lambda line=line, offered=offered: copy.weir(*line).stdout == offered, 60, f"{offered!r} to be offered")

        run(copy, "alter", "m", code=2, says="name a setting")
        run(copy, "alter", "m", "--from", copy.bootstrap, code=1, says="belongs to cluster")
        run(copy, "alter", "m", "--topics", "other", "--dry-run", says=("other 2 yes", "would be altered"))
        run_json(copy, "alter", "m", "--exclude-topics", "", "--limit", "50MB/s", "--acls", "--from", source.bootstrap)
        run_json(copy, "alter", "m", "--acls=false", "--quotas")
        expect_eq(mirror.describe(copy)["settings"],
                  {"topics": "t.*", "exclude_topics": None, "groups": ".*", "acls": False, "quotas": True, "follow_deletions": False,
                   "limit": 50000000, "replication_factor": None}, "the settings")
        mirror.wait_caught_up(copy, source, "tmp")
        run(copy, "delete", "m", "--yes", code=1, says="read-only")

        run(copy, "pause", "m", "t", "--dry-run", says="topic t would be paused")
        expect_eq(run_json(copy, "pause", "m", "t", "t")["items"], [{"mirror": "m", "topic": "t", "result": "paused"}], "the pause")
        mirror.wait_partition_state(copy, "t", "idle")
        run(copy, "promote", "m", code=1, says="paused")
        run(copy, "pause", "m")
        expect_eq(run_json(copy, "list")["items"][0]["state"], "paused", "the state")
        records.produce(source, "t", "-p", "0", data=records.number_lines(10, 30))
        source.weir("topics", "trim", "t-0", "--before", "latest", "--yes")
        copy.weir("mirror", "resume", "m", check=False)    # it may know of the gap already
        mirror.wait_partition_state(copy, "t", "gap")
        run(copy, "describe", "m", says=("m: stopped", "t-0: gap:", "weir mirror resume m"))
        expect_eq(web.get_json(copy, 1, "/v1/mirrors")["mirrors"][0]["problems"][0]["state"], "gap", "the console's problem")
        run(copy, "promote", "m", code=6, says="t-0 is stopped")
        before = read_metadata(copy)
        run(copy, "resume", "m", code=6, says=("t-0 gap 10 30 20 missing here", "--yes"))
        expect_eq([(p["partition"], p["records"]) for p in run_json(copy, "resume", "m", "--dry-run")["items"]], [("t-0", 20)], "the gap")
        expect_eq(read_metadata(copy), before, "the metadata")
        run(copy, "resume", "m", "--yes")
        records.produce(source, "t", "-p", "0", data=b"after\n")
        mirror.wait_caught_up(copy, source, "t")


@test
def a_stale_copy_is_kept_on_request():
    with mirror.pair() as (source, copy):
        source.create("table", rf=1, cleanup_policy="compact", delete_retention_ms=1000)
        records.produce(source, "table", "-K", ":", data=b"gone:1\nkept:1\n")
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "table")
        run(copy, "pause", "m")
        mirror.wait_partition_state(copy, "table", "idle")
        records.produce(source, "table", "-K", ":", "--null", "NULL", data=b"gone:NULL\n")

        def has_lost_tombstone():
            records.produce(source, "table", "-K", ":", data=b"kept:2\n")
            source.weir("topics", "compact", "table")
            return b"gone" not in records.consume(source, "table", "-F", "%k")
        wait_for(has_lost_tombstone, 60, "the source to remove the tombstone")
        copy.weir("mirror", "resume", "m", check=False)
        mirror.wait_partition_state(copy, "table", "stale")
        run(copy, "resume", "m", "--dry-run", says="table-0 stale 0 2 2 moved to the trash, and copied again")
        run(copy, "resume", "m", "--keep-stale", "--yes", says="kept, though")
        mirror.wait_caught_up(copy, source, "table")
        expect(b"gone" in records.consume(copy, "table", "-F", "%k"), "the copy was not kept")


@test
def a_partition_that_stops_again_is_not_called_resumed():
    """The command races with the fetch that finds the gap, hence the rounds."""
    with mirror.pair() as (source, copy):
        source.create("t", rf=1)
        mirror.create(copy, source)
        for _ in range(8):
            records.produce(source, "t", data=b"copied\n")
            mirror.wait_caught_up(copy, source, "t")
            run(copy, "pause", "m")
            mirror.wait_partition_state(copy, "t", "idle")
            records.produce(source, "t", data=b"lost\n")
            source.weir("topics", "trim", "t-0", "--before", "latest", "--yes")
            output = copy.weir("mirror", "resume", "m", check=False).stdout
            expect("resumed" not in output, output)
            mirror.wait_partition_state(copy, "t", "gap")
            run(copy, "resume", "m", "--yes", "--no-wait")


@test
def a_stale_copy_that_is_kept_commits_no_aborted_record():
    with mirror.pair() as (source, copy):
        source.create("table", rf=1, cleanup_policy="compact", delete_retention_ms=1)
        p = producer(source, transactional_id="x")
        p.init_transactions(60)

        def begin(key):
            p.begin_transaction()
            p.produce("table", b"1", key=key)
            p.flush(60)
        records.produce(source, "table", "-K", ":", data=b"first:1\n")
        begin(b"aborted")
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "table")
        run(copy, "pause", "m")
        mirror.wait_partition_state(copy, "table", "idle")
        p.abort_transaction(60)

        def has_lost_marker():
            begin(b"committed")
            p.commit_transaction(60)
            source.weir("topics", "compact", "table")
            return 2 not in [int.from_bytes(b[:8], "big") for b in mirror.read_batches(source, "table")]
        wait_for(has_lost_marker, 60, "the source to remove the marker")
        records.produce(source, "table", "-K", ":", data=b"last:1\n")
        copy.weir("mirror", "resume", "m", check=False)
        for state in ("stale", "diverged", "stale"):
            mirror.wait_partition_state(copy, "table", state)
            run(copy, "resume", "m", "--keep-stale", "--yes")
        mirror.wait_caught_up(copy, source, "table")
        expect_eq({m.key() for m in read_all(copy, "table")}, {b"first", b"committed", b"last"}, "the keys of the copy")


@test
def resume_names_the_partitions_that_do_not_copy():
    with mirror.pair() as (source, copy):
        source.create("t", rf=1, partitions=2)
        mirror.create(copy, source)
        mirror.wait_caught_up(copy, source, "t")

        def resume_after_gap():    # repeated, because a busy machine may outlast the command's wait
            run(copy, "resume", "m", "--yes")
            run(copy, "pause", "m")
            records.produce(source, "t", "-p", "1", data=records.number_lines(0, 20))
            source.weir("topics", "trim", "t-1", "--before", "latest", "--yes")
            return run(copy, "resume", "m", "--yes")
        wait_for(lambda: "t-1 has stopped: the source deleted offsets" in resume_after_gap(), 60, "a warning of the gap")
        wait_for(lambda: "warning" not in run(copy, "resume", "m", "--yes"), 60, "a resume without a warning")
        mirror.wait_caught_up(copy, source, "t")

        run(copy, "pause", "m")
        source.kill(1)
        expect("warning" not in run(copy, "resume", "m", "t"), "a warning although the mirror stays paused")
        expect("warning" not in run(copy, "resume", "m", "--no-wait"), "a warning, so --no-wait has waited")
        run(copy, "resume", "m", says=("2 partitions are not copying", "t-0 does not copy yet", "holds for 1 more"))


@test
def promote_names_the_clients_waits_for_them_and_survives_an_interrupt():
    with mirror.pair() as (source, copy):
        source.weir("topics", "create", "busy", "quiet", "-p", "1")
        mirror.create(copy, source, groups="none")
        writer = begin_transaction(source, "billing")
        send_ok(writer, "busy", "open")
        mirror.wait_caught_up(copy, source, "busy", "quiet")
        stop = threading.Event()

        def write():
            plain = producer(source)
            while not stop.wait(0.05):
                send_ok(plain, "busy", "x")
        thread = threading.Thread(target=write, daemon=True)
        thread.start()
        with contextlib.closing(consumer(source, "readers", session_timeout_ms=300000, max_poll_interval_ms=600000)) as reader:
            reader.subscribe(["busy"])
            wait_for(lambda: reader.poll(0.1) or reader.assignment(), 60, "the consumer to join")
            reader.commit(offsets=[TopicPartition("busy", 0, 0)], asynchronous=False)
            before = read_metadata(copy)
            seen = wait_for(lambda: (s := run_json(copy, "promote", "m", "--dry-run")["source"])["growing"] and s, 60, "a growing end")
            stop.set()
            thread.join()
            expect_eq((seen["quiet"], [(p["transactional_id"], p["partitions"], p["open_transaction"]) for p in seen["producers"]],
                       [(g["group"], g["topics"], g["copied"]) for g in seen["groups"]]),
                      (False, [("billing", ["busy-0"], True)], [("readers", ["busy"], False)]), "the source's clients")
            run(copy, "failover", "m", "--dry-run", says=("(transactional id billing)", "open transaction", "offsets are not copied"))
            run(copy, "promote", "m", "quiet", "--dry-run", says="The source is quiet")
            expect_eq(read_metadata(copy), before, "the metadata after the dry runs")

        run(copy, "promote", "m", "quiet", says="quiet promoted")
        records.produce(copy, "quiet", data=b"x\n")
        run(copy, "promote", "m", "busy", "--wait", "1s", code=6, says="busy is active, and still read-only")
        expect_eq(run_json(copy, "promote", "m", "busy", "--no-wait")["topics"][0]["state"], "draining", "the state")
        run(copy, "resume", "m", says="mirror m resumed")
        expect_eq(mirror.describe_topic(copy, "busy")["state"], "active", "the state after resume")
        with subprocess.Popen([WEIR, "mirror", "promote", "m", "--wait", "1h", "-b", copy.bootstrap], stderr=subprocess.PIPE,
                              bufsize=0) as waiting:
            try:
                records.read_until(waiting.stderr.fileno(), b"transaction")
            finally:
                waiting.send_signal(signal.SIGTERM)
        expect_eq(mirror.describe(copy)["state"], "switching", "the state after the interrupt")
        writer.commit_transaction(120 * PATIENCE)
        expect_eq([t["state"] for t in run_json(copy, "promote", "m")["topics"]], ["promoted"] * 2, "the states")
        mirror.expect_same_batches(copy, source, "busy")
        run(copy, "promote", "m")
        expect_eq(run_json(copy, "list")["items"][0]["state"], "ended", "the state")
        run_json(copy, "delete", "m", "--yes")
        records.produce(copy, "busy", data=b"x\n")


@test
def failover_reports_the_lag_and_a_transaction_that_is_half_committed():
    with mirror.pair() as (source, copy):
        source.weir("topics", "create", "ahead", "behind", "-p", "1")
        mirror.create(copy, source)
        split, undecided = begin_transaction(source, "split"), begin_transaction(source, "undecided")
        for p in (split, undecided):
            for topic in ("ahead", "behind"):
                send_ok(p, topic, "split" if p is split else "undecided", timestamp=1000)
        mirror.wait_caught_up(copy, source, "ahead", "behind")
        run(copy, "pause", "m", "behind")
        mirror.wait_partition_state(copy, "behind", "idle")
        split.commit_transaction(120 * PATIENCE)
        wait_for(lambda: mirror.read_offsets(copy, "ahead") == [3] and mirror.describe_topic(copy, "behind")["lag_records"] == 1, 60,
                 "the commit marker in one copy, and the lag of the other")
        source.kill(1)
        run(copy, "failover", "m", "--dry-run", "--timeout", "600", says=("probably committed in ahead-0", "The source's clients are unknown"))
        run(copy, "failover", "m", code=6, says=("behind paused 1", "open in behind-0 from offset 0", "--yes"))
        report = run_json(copy, "failover", "m", "--yes", "--timeout", "600")
        expect_eq([(t["topic"], t["state"], t["lag_records"]) for t in report["topics"]],
                  [("ahead", "failed-over", 0), ("behind", "failed-over", 1)], "the topics")
        expect_eq(sorted((t["partition"], t["first_offset"], t["aborted"], t["committed_in"], t["checked"]) for t in report["transactions"]),
                  [("ahead-0", 1, True, [], True), ("behind-0", 0, True, ["ahead-0"], True), ("behind-0", 1, True, [], True)],
                  "the transactions")
        expect_eq([records.consume(copy, topic) for topic in ("ahead", "behind")], [b"split\n", b""], "the committed records")
        run(copy, "failover", "m", says="failed-over")
        run(copy, "reverse", "m", "--yes", code=3, says="a reversal needs the source")


@test
def create_checks_the_credentials_and_the_rights():
    with Secure(1, mirror.CONF) as source, Cluster(1, mirror.CONF) as copy:
        admin = ("--command-config", os.environ.pop("WEIR_COMMAND_CONFIG"))
        with open(admin[1], encoding="utf-8") as f:
            settings = f.read()

        def write_config(password):
            with open(os.path.join(copy.dir, "source.properties"), "w", encoding="utf-8") as f:
                f.write(f'{settings}\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required '
                        f'username="reader" password="{password}";\n')
            return "--source-config", f.name

        def allow(operation):
            source.weir("acls", "allow", "reader", operation, "topics/t", *admin)
        with open(source.path("password"), "w", encoding="utf-8") as f:
            f.write("the-right-password")
        source.weir("users", "add", "reader", "--password-file", f.name, *admin)
        source.weir("topics", "create", "t", *admin)
        flags = ("create", "m", "--from", source.bootstrap, "--topics", "t", "--acls")
        text = run(copy, *flags, code=3, says="security.protocol") + run(copy, *flags, *write_config("a-wrong-password"), code=5)
        config = write_config("the-right-password")
        allow("describe")
        text += run(copy, *flags, *config, code=5, says="denies READ")
        allow("read")
        allow("describe-configs")
        text += run(copy, *flags, *config, says=("t 1 yes", "denies DESCRIBE on the cluster"))
        mirror.wait_partition_state(copy, "t", "copying")
        text += run(copy, "promote", "m", "--dry-run", code=5, says="add --source-config")
        text += run(copy, "promote", "m", "--dry-run", *config, says="The source is quiet")
        text += run(copy, "alter", "m", "--from", source.bootstrap, code=2, says="add --source-config")
        text += run(copy, "alter", "m", *config) + run(copy, "alter", "m", "--limit", "0") + run(copy, "list", "-o", "wide")
        text += run(copy, "describe", "m", says="SASL_SSL") + run(copy, "describe", "m", "-o", "json")
        expect("-password" not in text, text)


if __name__ == "__main__":
    main()
