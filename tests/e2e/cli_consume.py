#!/usr/bin/env python3
"""cli_consume.py - `weir topics consume`: ranges, formats, transactions and groups."""
import fcntl
import json
import os
import pty
import signal
import struct
import subprocess
import sys
import termios
import tty

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
from confluent_kafka import Consumer, Producer, TopicPartition
from lib.cluster import Cluster, expect, expect_eq, main, test, wait_for
from lib.records import LIMIT_S, SMALL, consume, consume_json, number_lines, produce, read_until, start

BASE_MS = 1577836800000    # 2020-01-01


def get_committed(c, group, topic, partitions=1):
    reader = Consumer({"bootstrap.servers": c.bootstrap, "group.id": group})
    found = reader.committed([TopicPartition(topic, p) for p in range(partitions)], LIMIT_S)
    reader.close()
    return [p.offset for p in found]


def count_unread(pipe):
    return struct.unpack("i", fcntl.ioctl(pipe, termios.FIONREAD, b"\0" * 4))[0]


@test
def ranges_select_exactly_their_records():
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "other", "empty", "-p", "2")
        writer = Producer({"bootstrap.servers": c.bootstrap, "log_level": 0})
        for i in range(20):
            writer.produce("t", b"%d" % i, partition=0, timestamp=BASE_MS + 1000 * i)
        writer.produce("t", b"one", partition=1)
        writer.produce("other", b"two", partition=1)
        expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")
        for flags, first, end in (((), 0, 20), (("--from", 5, "--until", 8), 5, 8), (("--from", -3), 17, 20),
                                  (("--from", -99, "--until", -18), 0, 2), (("--from", 18, "--until", 99), 18, 20),
                                  (("--from", 99), 0, 0), (("--from", "latest"), 0, 0), (("-n", 0), 0, 0),
                                  (("--from", 2, "-n", 3), 2, 5), (("--from", "1h"), 0, 0), (("--until", "1h"), 0, 20),
                                  (("--from", "2020-01-01T00:00:03.5Z", "--until", f"@{BASE_MS + 7000}"), 4, 7),
                                  (("--from", "2019-01-01"), 0, 20), (("--until", "2019-01-01"), 0, 0)):
            expect_eq(consume(c, "t", "-p", 0, *flags), number_lines(first, end), f"the records of {flags}")
        expect_eq(sorted(consume(c, "t", "other", "empty", "t", "--from", -1, "-F", r"%t-%p=%s\n").split()),
                  [b"other-1=two", b"t-0=19", b"t-1=one"], "the last records of several topics")
        expect_eq(json.loads(consume(c, "empty", "-o", "json"))["items"], [], "an empty topic")
        expect_eq(json.loads(consume(c, "t", "-p", 0, "-o", "json"))["items"], consume_json(c, "t", "-p", 0), "-o json")
        c.weir("topics", "trim", "t-0", "--before", "15", "--yes")
        expect_eq(consume(c, "t", "-p", 0, "--from", 10, says="offsets 10 to 14 were deleted"), number_lines(15, 20),
                  "the records after a trim")
        consume(c, "t", "typo", code=7, says="no topic typo")
        consume(c, "t", "-p", 2, code=7, says="no partition t-2")
        for flags in (("--from", "soon"), ("--from", "@1798349000"), ("--from", 5, "--until", 4), ("-f", "--until", 4), ("-F", "%z"),
                      ("-o", "csv"), ("-F", "%s", "-o", "jsonl"), ("-g", "g", "-p", 0), ("--isolation-level", "x"),
                      ("-X", "enable.auto.commit=true")):
            consume(c, "t", *flags, code=2, says="error:")


@test
def markers_and_gaps_do_not_keep_a_range_open():
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "1")
        writer = Producer({"bootstrap.servers": c.bootstrap, "transactional.id": "w", "log_level": 0,
                           "transaction.timeout.ms": 900000})
        writer.init_transactions(LIMIT_S)
        for value, end in ((b"kept", writer.commit_transaction), (b"aborted", writer.abort_transaction), (b"open", None)):
            writer.begin_transaction()
            writer.produce("t", value)
            expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")
            if end:
                end(LIMIT_S)
        for flags in ((), ("--until", 2), ("--until", 3), ("-g", "g")):
            expect_eq(consume(c, "t", *flags), b"kept\n", f"committed records with {flags}")
        expect_eq(get_committed(c, "g", "t"), [4], "the offset, which is after the last marker")
        for start_at, note in ((-1, "no record has these offsets"), (-1, "holds back t-0 from offset 4"), (4, "holds back t-0")):
            expect_eq(consume(c, "t", "--from", start_at, says=note), b"", "a range without a committed record")
        expect_eq(consume(c, "t", "--isolation-level", "read_uncommitted"), b"kept\naborted\nopen\n", "all records")
        writer.abort_transaction(LIMIT_S)
        wait_for(lambda: c.weir("topics", "consume", "t", "--from", "latest").stderr == "", 60, "no note without a transaction")

        c.weir("topics", "create", "table", "-p", "1", "-c", "cleanup.policy=compact")
        produce(c, "table", "-K", ":", data=b"a:first\n" + b"b:old\n" * 8 + b"b:new\n")
        c.weir("topics", "compact", "table")
        for flags, want in (((), b"first\nnew\n"), (("--until", 5), b"first\n"), (("--from", 2, "--until", 5), b"")):
            expect_eq(consume(c, "table", *flags), want, f"compacted records with {flags}")


@test
def a_terminal_gets_escapes_and_a_pipe_the_bytes():
    raw = b"\x1b[2J\xc2\x9b\xff\r\xc3\xa9"
    shown = rb"\x1b[2J\x9b\xff\r" + b"\xc3\xa9"
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "1")
        writer = Producer({"bootstrap.servers": c.bootstrap, "log_level": 0})
        writer.produce("t", raw, raw, headers=[("\x07", raw)])
        expect_eq(writer.flush(LIMIT_S), 0, "unacknowledged records")
        pattern = r"%k\t%s\t%h\n"
        expect_eq(consume(c, "t", "-F", pattern), b"%s\t%s\t\x07=%s\n" % (raw, raw, raw), "the bytes in a pipe")
        expect_eq(consume(c, "t", "-o", "wide").split(b"\t")[3:5], [shown, shown], "the columns of -o wide")
        screen, terminal = pty.openpty()
        tty.setraw(terminal)
        with start(c, "consume", "t", "-F", pattern, stdout=terminal) as child:
            expect_eq(read_until(screen, b"\n"), b"%s\t%s\t\\x07=%s\n" % (shown, shown, shown), "the text on a terminal")
            expect_eq(child.wait(LIMIT_S), 0, "exit code")
        os.close(screen)
        os.close(terminal)


@test
def following_prints_new_records_until_it_is_stopped():
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "1")
        produce(c, "t", data=b"0\n")
        with start(c, "consume", "t", "-f") as stopped, start(c, "consume", "t", "-f") as closed, \
                start(c, "consume", "t", "-f", "--from", 2, "-n", 1) as counted:
            for child in (stopped, closed):
                read_until(child.stdout.fileno(), b"0\n")
            closed.stdout.close()
            expect_eq(closed.wait(LIMIT_S), -signal.SIGPIPE, "exit status of an idle consumer whose pipe closed")
            produce(c, "t", data=b"1\n2\n")
            expect_eq(read_until(stopped.stdout.fileno(), b"2\n"), b"1\n2\n", "the new records")
            expect_eq(counted.communicate(timeout=LIMIT_S)[0], b"2\n", "a range that began beyond the end")
            stopped.send_signal(signal.SIGTERM)
            expect_eq(stopped.wait(LIMIT_S), 0, "exit code after SIGTERM")
        with start(c, "consume", "t", "-f") as child:
            read_until(child.stdout.fileno(), b"2\n")
            c.weir("topics", "alter", "t", "-p", "2")
            produce(c, "t", "-p", 1, data=b"new\n")
            expect_eq(read_until(child.stdout.fileno(), b"\n"), b"new\n", "the record of a new partition")
            c.weir("topics", "delete", "t", "--yes")
            expect_eq(child.wait(LIMIT_S), 7, "exit code after the topic was deleted")


@test
def a_group_commits_what_was_printed():
    lines = b"".join(b"%099d\n" % i for i in range(5000))    # much more than a pipe holds
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "1")
        produce(c, "t", data=lines)
        expect_eq(consume(c, "t", "-g", "g", "-n", 7), lines[:700], "the first records")
        expect_eq(get_committed(c, "g", "t"), [7], "the offset after --count")

        with start(c, "consume", "t", "-g", "g") as child:
            expect_eq(read_until(child.stdout.fileno(), b"09\n"), lines[700:1000], "the next records")
            os.read(child.stdout.fileno(), 50)
            child.stdout.close()
            expect_eq(child.wait(LIMIT_S), -signal.SIGPIPE, "exit status after the pipe closed")
        expect_eq(get_committed(c, "g", "t"), [10], "the offset after the pipe closed within a record")

        with open("/dev/full", "wb") as full, start(c, "consume", "t", "-g", "g", stdout=full) as child:
            expect_eq(child.wait(LIMIT_S), 1, "exit code on a full disk")
            expect(b"cannot write the output" in child.stderr.read(), "the error does not name the output")
        expect_eq(get_committed(c, "g", "t"), [10], "the offset after nothing could be written")

        with start(c, "consume", "t", "-g", "g") as child:    # its reader is stalled
            wait_for(lambda: count_unread(child.stdout), 60, "output")
            child.send_signal(signal.SIGINT)
            expect_eq(child.wait(LIMIT_S), -signal.SIGINT, "exit status after SIGINT")
        expect_eq(get_committed(c, "g", "t"), [10], "the offset after SIGINT, with nothing read")
        expect(consume(c, "t", "-g", "g", "--from", 0, says="committed offsets") == lines[1000:],
               "the remaining records differ")
        expect_eq(consume(c, "t", "-g", "g"), b"", "the records of a group that has read all")


@test
def members_share_partitions_and_hand_them_over():
    quick = ("-g", "g", "-f", "-X", "heartbeat.interval.ms=200")
    with Cluster(**SMALL) as c:
        c.weir("topics", "create", "t", "-p", "2")
        paths = [os.path.join(c.dir, name) for name in ("first", "second")]

        def read_printed(path):
            with open(path, "rb") as f:
                return [int(line) for line in f.read().split(b"\n")[:-1]]

        def write_and_await(first):
            for p in range(2):
                produce(c, "t", "-p", p, data=number_lines(first + 10 * p, first + 10 * p + 10))
            wait_for(lambda: sum(len(read_printed(path)) for path in paths) >= first + 20, 60, "the records")

        def is_shared():
            members = c.json("groups", "members", "g")["items"]
            return len(members) == 2 and all(m["partitions"] for m in members)

        with open(paths[0], "wb") as one, open(paths[1], "wb") as two, \
                start(c, "consume", "t", *quick, stdout=one, stderr=subprocess.DEVNULL) as first:
            write_and_await(0)
            with start(c, "consume", "t", *quick, stdout=two, stderr=subprocess.DEVNULL) as second:
                wait_for(is_shared, 60, "each member to have a partition")
                write_and_await(20)
                second.send_signal(signal.SIGINT)
                expect_eq(second.wait(LIMIT_S), 0, "exit code of the second member")
            write_and_await(40)
            wait_for(lambda: get_committed(c, "g", "t", 2) == [30, 30], 60, "a commit while following")
            first.send_signal(signal.SIGINT)
            expect_eq(first.wait(LIMIT_S), 0, "exit code of the first member")
        expect_eq(len(read_printed(paths[1])), 10, "records of the second member")
        expect_eq(sorted(read_printed(paths[0]) + read_printed(paths[1])), list(range(60)), "all records, once each")


@test
def a_group_member_ends_while_its_broker_hangs():
    with Cluster(1) as c:
        c.create("t", rf=1)
        produce(c, "t", data=(b"x" * 999 + b"\n") * 60_000)    # more than the client reads ahead
        flags = ["-g", "g", "--from", "earliest", "--timeout", "2s", "-X", "session.timeout.ms=15000", "-b", c.bootstrap]
        with subprocess.Popen([c.program, "topics", "consume", "t", *flags], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as member:
            try:
                member.stdout.readline()
                c.pause(1)
                _, errors = member.communicate(timeout=LIMIT_S)
            finally:
                member.kill()
                c.resume(1)
        expect(member.returncode == 3 and b"no record after offset" in errors, f"exit code {member.returncode}: {errors}")


if __name__ == "__main__":
    main()
