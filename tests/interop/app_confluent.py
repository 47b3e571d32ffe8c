#!/usr/bin/env python3
"""app_confluent.py - an application on confluent-kafka, which is librdkafka in Python."""
from apps.fetch import python
from apps.story import application, main

application("confluent", python("confluent-kafka", "confluent.py"), protocols=("classic", "consumer"))
main()
