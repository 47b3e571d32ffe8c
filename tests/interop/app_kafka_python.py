#!/usr/bin/env python3
"""app_kafka_python.py - an application on kafka-python."""
from apps.fetch import python
from apps.story import application, main

application("kafka_python", python("kafka-python", "kafka_python.py"))
main()
