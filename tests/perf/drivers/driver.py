"""driver.py - the benchmark driver for librdkafka, through confluent-kafka; __init__.py describes its commands."""
import functools
import itertools
import os
import sys
import threading
import time
import traceback

from confluent_kafka import Consumer, Producer, TopicPartition

output_lock = threading.Lock()


def print_line(*words):
    with output_lock:
        print(" ".join(map(str, words)), flush=True)


def report(event, member, partitions=()):
    print_line(event, member, time.time_ns() // 1000, *(p.partition for p in partitions))


def run_member(leave, member, bootstrap, topic, group, protocol):
    report("joining", member)
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group, "group.protocol": protocol})
    consumer.subscribe([topic], on_assign=lambda _, partitions: report("assigned", member, partitions),
                       on_revoke=lambda _, partitions: report("revoked", member, partitions))
    while not leave.is_set():
        consumer.poll(1)
    report("leaving", member)
    consumer.close()


@functools.cache
def prepare_commit(name, bootstrap, topic):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": name, "enable.auto.commit": False})
    offsets = itertools.count(1)
    consumer.subscribe([topic])
    while not consumer.assignment():
        consumer.poll(0.1)
    return lambda: consumer.commit(offsets=[TopicPartition(topic, 0, next(offsets))], asynchronous=False)


@functools.cache
def prepare_transaction(name, bootstrap, topic):
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": name})
    producer.init_transactions()
    producer.list_topics(topic)

    def transact():
        producer.begin_transaction()
        for partition in range(3):
            producer.produce(topic, bytes(100), partition=partition)
        producer.commit_transaction()
    return transact


def repeat(kind, bootstrap, topic, clients, seconds):
    prepare = {"commit": prepare_commit, "transact": prepare_transaction}[kind]
    prepared = [prepare(f"{kind}-{os.getpid()}-{i}", bootstrap, topic) for i in range(int(clients))]
    durations = []
    start = time.monotonic()

    def run(operation):
        while (before := time.monotonic()) < start + float(seconds):
            operation()
            durations.append(round((time.monotonic() - before) * 1e6))
    threads = [threading.Thread(target=run, args=(operation,)) for operation in prepared]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print_line("done", round((time.monotonic() - start) * 1e6), *durations)


def exit_on_error(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def main():
    threading.excepthook = exit_on_error
    leave = {}
    for command, *words in map(str.split, sys.stdin):
        if command == "join":
            leave[words[0]] = threading.Event()
            threading.Thread(target=run_member, args=(leave[words[0]], *words), daemon=True).start()
        elif command == "leave":
            leave.pop(words[0]).set()
        else:
            repeat(command, *words)
    os._exit(0)


if __name__ == "__main__":
    main()
