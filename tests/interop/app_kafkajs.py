#!/usr/bin/env python3
"""app_kafkajs.py - an application on KafkaJS."""
from apps.fetch import node
from apps.story import application, main

application("kafkajs", node("kafkajs", "2.2.4", "kafkajs.js"))
main()
