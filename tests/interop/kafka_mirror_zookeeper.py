#!/usr/bin/env python3
"""kafka_mirror_zookeeper.py - mirrors of three brokers of Apache Kafka 2.8, with ZooKeeper."""
from apps.mirror_cases import run_cases

run_cases("2.8.2")
