#!/usr/bin/env python3
"""app_test.py - the search, the verdicts and the chart of app.py, on scripted figures."""
import os
import sys
from xml.etree import ElementTree

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from keyed import chart, search
from keyed.report import KAFKA, RELEASED, Rounds, Target, format_row
from lib.cluster import expect, expect_eq, main, test
from method import FLOOR, WEIR


def find_verdict(rounds: Rounds, target: Target) -> str:
    return format_row("row", rounds, "x", target).split("|")[-2].strip()


@test
def the_search_alternates_and_ends_just_below_each_limit() -> None:
    limits, order = {"none": 0, "low": 700, "high": 90000, "all": 10**9}, []

    def passes(name: str, rate: int) -> bool:
        order.append(name)
        return rate <= limits[name]
    for name, rate in search.find_highest_rates(dict.fromkeys(limits, 4000), passes).items():
        expect(rate <= min(limits[name], search.MAX_RATE) <= rate * search.PRECISION, f"{name}: {rate}")
    expect_eq(order[:8], 2 * list(limits), "order")


@test
def repeated_searches_change_the_order() -> None:
    order = []

    def passes(name: str, _rate: int) -> bool:
        order.append(name)
        return True
    rates = dict.fromkeys("abcd", search.MAX_RATE)
    counts = {"a": 3, "b": 3, "c": 1, "d": 0}
    expect_eq(search.repeat_search(rates, passes, counts), {name: n * [rates[name]] for name, n in counts.items()}, "results")
    expect_eq("".join(order), "abcbaab", "order")


@test
def a_verdict_needs_every_round_of_both_systems() -> None:
    rounds = {WEIR: [{"x": 4}], RELEASED: [{"x": 10}], FLOOR: [{"x": 1}]}
    expect_eq(find_verdict(rounds, Target(0.5, RELEASED)), "0.40, met (the floor: 0.10)", "a ratio")
    expect_eq(find_verdict(rounds, Target(5, is_minimum=True)), "4.00, MISSED (the floor: 1.00)", "a minimum")
    expect_eq(find_verdict(rounds, Target(1, KAFKA)), "not measured", "no base")
    expect_eq(find_verdict({WEIR: [{"x": 4}, {}]}, Target(5)), "not measured", "a failed round")


@test
def a_verdict_says_when_the_host_withheld_the_cores() -> None:
    def judge(*stolen: float) -> str:
        rounds = {WEIR: [{"x": 4}], RELEASED: [{"x": 10, "stolen_cores": cores} for cores in stolen], KAFKA: []}
        return find_verdict(rounds, Target(0.5, RELEASED))
    expect_eq(judge(0, 0.9, 0.1), "0.40, met", "one disturbed round of three")
    expect_eq(judge(0, 0.9, 0.7), "0.40, met; UNRELIABLE: the host withheld 0.70 cores", "two of three")


@test
def every_point_lies_inside_the_chart() -> None:
    first = {2000: {"p50_ms": 1.0, "p99_ms": 1.0}}
    for curve in first, {**first, 256000: {"p50_ms": 0.3, "p99_ms": 9000.0}}:
        dots = ElementTree.fromstring(chart.draw_chart({WEIR: curve}, {}, "rate")).findall(".//{*}circle")
        expect_eq(len(dots), 2 + 2 * len(curve), "dots of the legend and of both panels")
        for dot in dots:
            expect(0 < int(dot.attrib["cx"]) < chart.WIDTH and 0 < int(dot.attrib["cy"]) <= chart.BOTTOM, str(dot.attrib))


main()
