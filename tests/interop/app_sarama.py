#!/usr/bin/env python3
"""app_sarama.py - an application on Sarama."""
from apps.fetch import go, go_program
from apps.story import application, main

FOLDER = go("sarama-1.63.0", "github.com/IBM/sarama@v1.63.0", "github.com/xdg-go/scram@v1.4.1")
application("sarama", [go_program(FOLDER, "sarama.go", "conf.go")])
main()
