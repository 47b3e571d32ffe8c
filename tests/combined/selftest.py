#!/usr/bin/env python3
"""Unit tests of the model and the shrinker."""
import os
import sys

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "e2e"))
from lib.cluster import expect_eq, main, test
from model import ABORTED, COMMITTED, OPEN, Log, Pending, Record, View, Violation
from shrink import shrink

OUTCOMES = dict.fromkeys(range(1, 10), COMMITTED)


def make_view(*values, start=0):
    end = start + len(values)
    return View({at: Record(value, at) for at, value in enumerate(values, start)}, set(values), start, end, end)


def make_log(*values, source=None):
    log = Log(source)
    log.check(make_view(*values), OUTCOMES)
    return log


def expect_rule(rule, check, *args):
    try:
        check(*args)
        broken = None
    except Violation as why:
        broken = ("pending " if isinstance(why, Pending) else "") + why.args[0]
    expect_eq(broken, rule, "the broken rule")


@test
def records_stay_at_their_offsets():
    for rule, values in ((None, (1, 2, 3)), ("pending lost", (1,)), ("lost", (1, 3)), ("lost", (2, 1)),
                         ("duplicate", (1, 2, 2)), ("invented", (1, 2, 99))):
        expect_rule(rule, make_log(1, 2).check, make_view(*values), OUTCOMES)


@test
def an_acknowledged_record_is_stored():
    for offset in (0, None):
        log = make_log(1)
        log.acknowledged[2] = offset
        expect_rule("not-stored", log.check, make_view(1), OUTCOMES)


@test
def an_election_may_lose_only_the_records_that_its_replica_lacked():
    log = make_log(1)
    log.note_replicas([1, 2], {1, 2})
    log.check(make_view(1, 2), OUTCOMES)
    log.note_replicas([1, 2], {1})
    log.fall_back(log.replicas[2])
    expect_rule("lost", log.check, make_view(3), OUTCOMES)
    expect_rule(None, log.check, make_view(1, 3), OUTCOMES)
    expect_rule("lost", log.check, make_view(1, 2), OUTCOMES)


@test
def a_trim_removes_exactly_its_records():
    log = make_log(1, 2, 3)
    log.trim(1)
    expect_rule("pending came-back", log.check, make_view(1, 2, 3), OUTCOMES)
    expect_rule("lost", log.check, make_view(3, start=2), OUTCOMES)
    expect_rule(None, log.check, make_view(2, 3, start=1), OUTCOMES)


@test
def a_transaction_keeps_its_outcome():
    shown, hidden = (View({0: Record(1, 1)}, visible, 0, 2, 2) for visible in ({1}, set()))
    undecided = View({0: Record(1, None)}, set(), 0, 0, 1)
    for rule, view, outcome in ((None, shown, COMMITTED), (None, hidden, ABORTED), (None, undecided, OPEN),
                                ("abort-visible", shown, ABORTED), ("abort-visible", shown, OPEN),
                                ("commit-hidden", hidden, COMMITTED), ("pending hanging", undecided, ABORTED)):
        expect_rule(rule, Log().check, view, {1: outcome}, outcome == OPEN)
    expect_rule("abort-visible", Log().receive, "g", [1], {1: ABORTED})
    for rule, end in ((None, 1), ("commit-hidden", 2)):    # only the first cut removes the marker
        log = Log()
        log.check(shown, OUTCOMES)
        log.cut(end)
        expect_rule(rule, log.check, hidden, OUTCOMES)


@test
def a_group_receives_the_records_that_replace_a_cut():
    log = make_log(1, 2)
    log.receive("g", [1, 2], OUTCOMES)
    log.cut(1)
    log.check(make_view(1, 3, 4), OUTCOMES)
    log.receive("g", [4], OUTCOMES)
    expect_rule("g-skips", log.check_received, "g")
    log.receive("g", [1, 3], OUTCOMES)
    expect_rule(None, log.check_received, "g")


@test
def later_deliveries_count_for_a_copy_but_not_for_a_restore():
    log = make_log(1)
    log.earlier = log.snapshot()
    mirrored = make_log(1, source=log)
    log.check(make_view(1, 2), OUTCOMES)
    log.receive("g", [1, 2], OUTCOMES)
    expect_rule(None, mirrored.check_received, "g")
    expect_rule("pending not-copied", mirrored.check_copied)
    restored = log.snapshot().rewind(1)
    expect_rule("pending came-back", restored.check, make_view(1, 2), OUTCOMES)
    restored.check(make_view(1), OUTCOMES)
    expect_rule("g-skips", restored.check_received, "g")


STEPS = [(f"op{i % 5}", str(i)) for i in range(40)]


@test
def shrinking_leaves_the_steps_that_cause_the_failure():
    cause = [STEPS[3], STEPS[18], STEPS[31]]
    expect_eq(shrink(STEPS, lambda steps: steps if set(cause) <= set(steps) else None), cause, "the steps")


@test
def shrinking_is_bounded_and_keeps_a_failure_that_does_not_recur():
    tried = []
    expect_eq(shrink(STEPS, tried.append, attempts=7), STEPS, "the steps")
    expect_eq(len(tried), 7, "the attempts")


main()
