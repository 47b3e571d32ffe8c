#!/usr/bin/env python3
"""kafka_mirror_kraft.py - mirrors of three brokers of Apache Kafka 4.4."""
from apps.mirror_cases import run_cases

run_cases("4.4.0")
