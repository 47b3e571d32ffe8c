#!/usr/bin/env python3
"""app_franz_go.py - an application on franz-go, with both protocols of consumer groups."""
from apps.fetch import franz_go, go_program
from apps.story import DELEGATED, MECHANISMS, application, main

application("franz_go", [go_program(franz_go(), "franz.go", "conf.go")], protocols=("classic", "consumer"),
            mechanisms=MECHANISMS + DELEGATED)
main()
