#!/usr/bin/env python3
"""kafka_share_cli.py - `weir topics consume --share` and the queue workload of `weir chaos`, pointed at Apache Kafka."""
from apps.kafka_server import KafkaServer
from apps.story import Cluster, expect, main, test

# isort: split
import cli_share
from chaos_queue import QUEUE, SHORT_SESSIONS
from chaos_run import Run

OPTIONS = {
    **cli_share.CONF, "share.coordinator.state.topic.replication.factor": 1, "share.coordinator.state.topic.min.isr": 1,
    **SHORT_SESSIONS, "group.share.record.lock.duration.ms": 3000,
}


class Kafka(KafkaServer):
    n = 1
    create = Cluster.create


@test
def the_command_reads_a_share_group():
    cli_share.check_limits_and_actions(kafka)
    cli_share.check_dead_letters_and_gaps(kafka)
    cli_share.check_readers(kafka)
    expect(any(cli_share.outlasts_lock(kafka, f"slow-{i}") for i in range(8)), "a slow reader's record was never accepted")
    cli_share.check_new_group(kafka)


@test
def the_queue_workload_finds_no_anomaly():
    with Run(QUEUE, "-b", kafka.bootstrap, "--yes", "--for", "12s") as run:
        verdict = run.finish(0, "passed")
        expect(all(verdict["queue"].values()), verdict)
        expect("warning" not in run.read("progress"), run.read("progress"))


with Kafka(OPTIONS) as kafka:
    main()
