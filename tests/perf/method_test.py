#!/usr/bin/env python3
"""method_test.py - the method of comparison, on scripted rounds."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import expect, expect_eq, main, test
from method import Plan, Result, Row, format_row, has_settled, run_rounds

SPEED, DELAY = Row("speed", "x", more_is_better=True), Row("delay", "x")


def run_script(plan, **values):
    """Returns the result and the order in which the peers ran."""
    order = []

    def bind(name):
        return lambda: order.append(name) or {"x": values[name].pop(0)}
    return run_rounds({name: bind(name) for name in values}, "x", plan, log=lambda _: None), "".join(order)


def format_cells(row, unsettled=(), **values):
    rounds = {name.replace("_", " "): [{"x": x} for x in v] for name, v in values.items()}
    return [cell.strip() for cell in format_row(row, Result(rounds, list(unsettled))).split("|")[2:-1]]


@test
def three_rounds_in_a_row_must_agree():
    for values, want in ([], False), ([5, 5], False), ([1, 100, 110, 105], True), ([100, 111, 105], False), \
            ([100, 108, 116], False), ([5, 5, 5, 9], False):
        expect_eq(has_settled(values), want, values)


@test
def warm_up_rounds_are_not_counted_and_peers_take_turns():
    result, order = run_script(Plan(rounds=3), a=[20, 50, 80, 82, 84, 1, 2, 3], b=[9, 9, 9, 4, 5, 6])
    expect_eq(order, "aaaaa" "bbb" "ab" "ba" "ab", "order")
    expect_eq([[r["x"] for r in rounds] for rounds in result.rounds.values()], [[1, 2, 3], [4, 5, 6]], "rounds")
    expect_eq(result.unsettled, [], "unsettled peers")


@test
def a_warm_up_that_never_settles_ends_and_is_reported():
    result, order = run_script(Plan(rounds=1, max_warmups=4), a=[1, 2, 4, 8, 16], b=[1, 5, 5, 5, 5])
    expect_eq((order, result.unsettled), ("aaaabbbbab", ["a"]), "order and unsettled peers")
    expect_eq(format_cells(SPEED, ["Weir"], Weir=[1])[-1], "Weir did not settle", "note")
    expect_eq(run_script(Plan(rounds=1, max_warmups=0), a=[1])[0].unsettled, [], "without a warm-up")


@test
def the_better_kafka_median_counts_in_each_row():
    values = {"Kafka_defaults": [10, 20, 900], "Kafka_tuned": [40, 50, 30], "Weir": [80, 70, 95]}
    expect_eq(format_cells(SPEED, **values), ["40 (30 to 50)", "tuned", "80 (70 to 95)", "2.0x", ""], "speed")
    expect_eq(format_cells(DELAY, **values), ["20 (10 to 900)", "defaults", "80 (70 to 95)", "0.25x", ""], "delay")


@test
def a_floor_is_reported_and_never_counts_as_kafka():
    expect_eq(format_cells(SPEED, Kafka_tuned=[10], Weir=[20], the_floor=[30]),
              ["10", "tuned", "20", "2.0x", "the floor: 30, 3.0x"], "cells")


@test
def a_ratio_above_ten_needs_a_cause():
    for kafka, weir, is_flagged in (10, 1, False), (11, 1, True), (1, 11, True):
        note = format_cells(DELAY, Kafka_tuned=[kafka], Weir=[weir])[-1]
        expect(("FIND THE CAUSE" in note) == is_flagged, f"{kafka} to {weir}: {note!r}")
    expect_eq(format_cells(Row("gap", "x", cause="a timeout"), Kafka_tuned=[50], Weir=[1])[-1], "a timeout", "note")


@test
def a_missing_peer_or_a_zero_gives_no_ratio():
    expect_eq(format_cells(SPEED, Weir=[3]), ["-", "-", "3.0", "-", ""], "Weir alone")
    expect_eq(format_cells(SPEED, Kafka_tuned=[3]), ["3.0", "tuned", "-", "-", ""], "Kafka alone")
    expect_eq(format_cells(DELAY, Kafka_tuned=[3], Weir=[0])[3], "-", "ratio to zero")


main()
