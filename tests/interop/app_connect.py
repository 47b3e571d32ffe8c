#!/usr/bin/env python3
"""app_connect.py - a worker of Kafka Connect copies a file through a topic.  kafka_connect.py adds failures."""
import os

from apps.story import Cluster, expect_eq, free_base_port, main, test, wait_for
from kafka_connect import Pipe, Worker
from lib.cluster import NEVER_FENCED
from lib.mirror import CONF
from lib.moved import positions

OPTIONS = {"offset.storage.partitions": 1, "status.storage.partitions": 1,
           **{f"{topic}.storage.replication.factor": 1 for topic in ("config", "offset", "status")},
           "session.timeout.ms": 120000}    # a worker that drops out on a loaded machine would repeat lines


def read_source_offsets(worker):
    return [entry["offset"]["position"] for entry in (worker.ask("/connectors/source/offsets") or {}).get("offsets", [])]


@test
def connect_copies_a_file_and_stores_its_offsets():
    with Cluster(1, CONF, NEVER_FENCED) as c, Worker(c, free_base_port(1), **OPTIONS) as worker:
        c.create("lines", rf=1)
        pipe = Pipe(c)
        pipe.create_connectors(worker)
        wait_for(lambda: worker.task("source") and worker.task("sink"), 300, "both tasks to run")
        pipe.write()
        pipe.wait()
        expect_eq(pipe.lines(), [f"line {i}" for i in range(pipe.written)], "lines")
        wait_for(lambda: read_source_offsets(worker) == [os.path.getsize(pipe.source)], 120, "the source's offset")
        wait_for(lambda: positions(c, "connect-sink", "lines", 1) == [pipe.written], 120, "the sink's offset")


main()
