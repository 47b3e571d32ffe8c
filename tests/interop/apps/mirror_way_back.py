"""mirror_way_back.py - runs the recipe "The way back" as deploy/docs/moving-from-kafka.md has it."""
import contextlib
import itertools
import re
import shlex
import shutil
import subprocess
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition

from .fetch import APPS, java
from .jvm import JAVA, LOG4J, VERSION, Program
from .kafka_cluster import BROKERS, KafkaCluster
from .kafka_server import SMALL_JVM
from .mirror_workload import CHANGELOGS, COUNTS, LIMIT_S, PARTITIONS, REPARTITION, TOPIC_PATTERN, Workload, configure, create_topic
from .story import Cluster, expect, wait_for

# isort: split
from lib import mirror
from lib.moved import committed, positions
from lib.msg import call_at

PAGE = Path(APPS, "../../../deploy/docs/moving-from-kafka.md")
SCRIPTS = {"kafka-topics.sh": "TopicCommand", "kafka-get-offsets.sh": "GetOffsetShell", "kafka-console-producer.sh": "ConsoleProducer",
           "kafka-consumer-groups.sh": "consumer.group.ConsumerGroupCommand"}
START = "connect-mirror-maker.sh mm2.properties\n"
MOVED = f"{TOPIC_PATTERN}|large"


class MirrorMaker(Program):
    java = [*java(f"mirror-{VERSION}", f"org.apache.kafka:connect-mirror:{VERSION}",
                  f"org.apache.kafka:connect-runtime:{VERSION}", *LOG4J), *SMALL_JVM]


def read_recipe(weir: Cluster, kafka: KafkaCluster, groups: list[str]) -> list[str]:
    """The section's blocks, with the names of this test."""
    text = PAGE.read_text().split("## The way back")[1]
    for example, ours in {"weir1:9092": weir.bootstrap, "kafka1:9092": kafka.bootstrap, "$KAFKA": kafka.bootstrap,
                          "--topic payments": f"--topic payments --topic {REPARTITION}",
                          "orders|payments": MOVED, "billing": " --group ".join(groups)}.items():
        text = text.replace(example, ours)
    return re.findall(r"^```text\n(.*?)^```$", text, re.M | re.S)


def run_block(block: str) -> None:
    scripts = "".join(f'{name}() {{ {shlex.join([*JAVA, *SMALL_JVM])} org.apache.kafka.tools.{main} "$@"; }}\n'
                      for name, main in SCRIPTS.items())
    done = subprocess.run(["bash", "-eo", "pipefail", "-c", scripts + block], capture_output=True, text=True, timeout=LIMIT_S)
    expect(done.returncode == 0 and "Error" not in done.stdout, f"{block}: {done.stdout}{done.stderr}")


def read_records(c: Any, topic: str) -> list[Any]:
    return [(m.partition(), m.key(), m.value(), m.timestamp()) for m in itertools.chain(*committed(c, topic, PARTITIONS).values())]


def read_table(c: Any) -> dict[bytes, bytes]:
    return {m.key(): m.value() for m in committed(c, "table", 1)[0]}


def write_record(c: Any, topic: str, size: int) -> None:
    producer, errors = Producer(configure(c, message_max_bytes=8 << 20)), []
    producer.produce(topic, bytes(size), partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush(LIMIT_S)
    expect(errors == [None], f"writing to {topic}: {errors}")


def commit_start(c: Any, group: str, topic: str) -> None:
    with contextlib.closing(Consumer(configure(c, group_id=group))) as consumer:
        consumer.committed([TopicPartition(topic, 0)], LIMIT_S)  # waits for the coordinator
        consumer.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)


def has_members(kafka: KafkaCluster, groups: list[str]) -> bool:
    return any(g["group_id"] in groups and g["group_state"] != "Empty"
               for node in BROKERS for g in call_at(kafka.address(node), "ListGroups", 4)["groups"])


def mirror_maker_takes_the_clients_back(kafka: KafkaCluster) -> None:
    with Cluster(1, mirror.CONF) as weir:
        load = Workload(kafka, weir.dir)
        groups = [*load.groups, "counter"]
        options, prepare, move_groups = read_recipe(weir, kafka, groups)
        expect(prepare.endswith(START), "the recipe does not start MirrorMaker")
        Path(weir.dir, "mm2.properties").write_text(options)
        create_topic(kafka, "large", PARTITIONS, config={"max.message.bytes": str(4 << 20)})
        create_topic(kafka, "unmoved")
        write_record(kafka, "unmoved", 1)
        commit_start(kafka, "librdkafka", "unmoved")
        mirror.create(weir, kafka, topics=MOVED)
        load.run_on(kafka)
        mirror.promote(weir)
        load.run_on(weir)
        write_record(weir, "large", 3 << 20)

        run_block(prepare.removesuffix(START))
        with MirrorMaker(weir, "mirror-maker", "org.apache.kafka.connect.mirror.MirrorMaker", f"{weir.dir}/mm2.properties") as maker:
            for topic in ("orders", "payments", "large", *COUNTS, *CHANGELOGS):
                want = read_records(weir, topic)
                wait_for(lambda t=topic, w=want: maker.is_up() and len(read_records(kafka, t)) >= len(w), 600, f"{topic} in Kafka")
                expect(read_records(kafka, topic) == want, f"{topic} differs in Kafka")
            wait_for(lambda: read_table(kafka) == load.table, LIMIT_S, "the table in Kafka")
            maker.end()
        wait_for(lambda: not has_members(kafka, groups), LIMIT_S, "the sessions of the groups to end")
        run_block(move_groups)
        expect(positions(kafka, "librdkafka", "unmoved", 1) == [0], "the group skips a record of a topic that never moved")
        shutil.rmtree(load.state_dir)
        load.run_on(kafka)
        load.expect_exactly_once(kafka)
