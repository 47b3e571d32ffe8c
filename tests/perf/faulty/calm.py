"""The story calm: neither full load nor equally slow disks may change a leader or an ISR."""
from faulty.loads import start_bench
from faulty.machine import SLOW, inject_fault
from faulty.neighbours import flush_segments
from weir_bench import Load

SETTINGS = {"log.retention.check.interval.ms": 1000}    # by default a disk would be full before the first check
BOUNDED = {"segment.bytes": 64 << 20, "retention.bytes": 64 << 20, "file.delete.delay.ms": 0}


def run_story(report, cluster, seconds, can_delay):
    light = Load(seconds=seconds, warmup=0, rate=6, connections=3, record_size=100, batch_size=200)

    def run_phase(label, topic, load):
        """The durable topic makes each broker wait for syncs all the time."""
        with (cluster.count_changes(report, label), start_bench(cluster, topic, load) as wait_for_load,
              start_bench(cluster, "durable", light) as wait_for_durable):
            figures, durable = wait_for_load(), wait_for_durable()
        errors = figures["errors"] + durable["errors"]
        report.add_row(f"{label}: records/s; durable p99, ms; errors",
                       f"{figures['records_s']:,.0f}; {durable.get('p99_us', 0) / 1000:,.0f}; {errors}", "no errors", not errors)

    cluster.create_topic("busy", 6, BOUNDED)
    cluster.create_topic("light", 3)
    cluster.create_topic("durable", 3, cluster.durable)
    run_phase(f"{seconds:g} s of full load", "busy", Load(seconds=seconds, warmup=0))
    if can_delay:
        flush_segments(cluster)    # or the slow disks would begin with unequal backlogs
        cluster.wait_healthy()
        with inject_fault(SLOW, *cluster.disks.values()):
            run_phase(f"{seconds:g} s with all disks slow", "light", light)
