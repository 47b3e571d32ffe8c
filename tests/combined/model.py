"""The model: which records a log must have, which it must hide, and which each group must receive.

It does no I/O.  A value is a number that is sent once.  A record that was acknowledged or read must stay at its
offset until an operation passes on a loss that its command announced.
"""
import collections
import copy

OPEN, COMMITTED, ABORTED, UNKNOWN = "open", "committed", "aborted", "unknown"

# decided_at is the offset of the transaction's marker, None before that, and the record's own offset without one.
Record = collections.namedtuple("Record", "value decided_at")
# One reading of a partition: {offset: Record}, the values that read_committed returns, the fetch's offsets, and the
# leader epoch of the last batch.
View = collections.namedtuple("View", "records visible start stable end epoch", defaults=[None])


class Violation(Exception):
    """The arguments are the name of the broken rule, and the details."""


class Pending(Violation):
    """A violation only if it lasts: high watermarks, markers and copies may be late."""


def forbid(values, rule, text, kind=Violation):
    if values:
        raise kind(rule, f"{text}: values {sorted(values)[:12]}")


def collect_values(records):
    return {record.value for record in records.values()}


class Progress:
    """The groups' progress.  A mirror's copy shares it with its source, because positions follow the mirror."""

    def __init__(self):
        self.received = collections.defaultdict(set)
        self.excused = set()    # trimmed or lost on one side, where a group may have passed their offsets


class Log:
    """The only partition of a topic."""

    def __init__(self, source=None):
        self.records = {}
        self.acknowledged = {}     # {value: offset or None} since the last reading
        self.view = View({}, set(), 0, 0, 0)
        self.absent = set()        # values that must not come back
        self.may_abort = set()     # values that may be hidden although their producer committed them
        self.seen = set()          # values of all readings
        self.hidden = set()        # committed values that an announced loss has aborted
        self.trimmed = {}
        self.replicas = {}         # {broker: its records when it was last in sync}
        self.was_cut = False
        self.was_purged = False
        self.source = source       # set while it is a read-only copy
        self.progress = source.progress if source else Progress()
        self.earlier = None        # a snapshot, for a restore to a point in time

    def check(self, view, outcomes, may_await_marker=False):
        """Compares a reading with the model, which then requires all of it.  `outcomes` is by value."""
        offsets = {record.value: offset for offset, record in view.records.items()}
        required = {record.value: offset for offset, record in self.records.items()} | self.acknowledged
        forbid([r.value for at, r in view.records.items() if offsets[r.value] != at], "duplicate", "stored twice")
        forbid(offsets.keys() - outcomes.keys(), "invented", "never sent")
        missing = {v for v, at in required.items() if v not in offsets or at not in (None, offsets[v])}
        kind = Violation if any((required[v] or 0) < view.end for v in missing) else Pending
        forbid(missing & self.acknowledged.keys(), "not-stored", "acknowledged, but not stored", kind)
        forbid(missing, "lost", f"missing from offsets {view.start} to {view.end}", kind)
        forbid(self.absent & offsets.keys(), "came-back", "removed, but readable", Pending)
        self.check_transactions(view, outcomes)
        if view.stable < view.end and not may_await_marker and not self.source:
            raise Pending("hanging", f"read_committed stops at offset {view.stable}, although no transaction is open")
        self.records, self.view, self.acknowledged = dict(view.records), view, {}
        self.seen |= offsets.keys()

    def check_transactions(self, view, outcomes):
        check_committed(view.visible, outcomes)
        if self.source:
            self.may_abort |= self.source.may_abort
        committed = {r.value for at, r in view.records.items() if at < view.stable and outcomes[r.value] == COMMITTED}
        self.hidden = committed - view.visible
        forbid(self.hidden - self.may_abort, "commit-hidden", "committed, but hidden from read_committed")

    def check_copied(self):
        here, there = self.view, self.source.view
        forbid([r.value for at, r in there.records.items()
                if here.records.get(at) != r and (at in here.records or r.value not in self.progress.excused)],
               "not-copied", "missing from the copy", Pending)
        if here.end != there.end or len({here.epoch, there.epoch} - {None}) > 1:
            raise Pending("not-copied", f"the copy ends at offset {here.end} in epoch {here.epoch}, "
                                        f"its source at {there.end} in {there.epoch}")

    def rejoin(self, source):
        self.source = source
        forbid(collect_values(self.records) - source.seen - self.progress.excused, "not-set-aside",
               "kept by a rejoin, although the new source never had them")

    def follow_trims(self):
        """A mirror that follows deletions may at any time remove the records that its source has removed."""
        trimmed = collect_values(self.source.trimmed)
        self.records = {at: r for at, r in self.records.items() if at >= self.source.view.start and r.value not in trimmed}

    def receive(self, group, values, outcomes):
        check_committed(values, outcomes)
        # A group passes hidden records for good, even if a replica with their commit marker leads later.
        self.progress.received[group].update(values, self.hidden)

    def check_received(self, group, kind=Violation):
        due = self.view.visible - self.progress.received[group] - self.progress.excused
        forbid(due, f"{group}-skips", f"never delivered to the group {group}", kind)

    def note_replicas(self, replicas, in_sync):
        self.replicas = {b: dict(self.records) if b in in_sync else self.replicas.get(b, {}) for b in replicas}

    def trim(self, before):
        removed = {at: self.records.pop(at) for at in list(self.records) if at < before}
        self.trimmed |= removed
        self.absent |= collect_values(removed)
        self.progress.excused |= collect_values(removed)

    def allow_aborts(self):
        self.may_abort |= {r.value for r in self.view.records.values() if r.decided_at is None}

    def fall_back(self, older):
        """An announced loss: only the records that are also in `older` must stay."""
        kept = {at: r for at, r in older.items() if at in self.records and self.records[at].value == r.value}
        self.progress.excused |= collect_values(self.records) - collect_values(kept)
        decided = {r.value for r in kept.values() if r.decided_at is not None}
        self.may_abort |= (collect_values(self.view.records) | collect_values(self.trimmed) | collect_values(older)) - decided
        self.records, self.absent, self.was_cut = kept, set(), True

    def cut(self, end):
        self.fall_back(slice_records(self.records, 0, end))

    def snapshot(self):
        """An independent log with these records and this progress, as a backup restores it."""
        saved = Log()
        saved.records, saved.view, saved.may_abort = dict(self.records), self.view, set(self.may_abort)
        saved.progress, saved.earlier = copy.deepcopy(self.progress), self.earlier
        saved.allow_aborts()
        return saved

    def rewind(self, last_value):
        """The log as it was at `earlier`, when `last_value` was the newest.  Later deliveries do not count."""
        log = self.snapshot()
        log.fall_back(self.earlier.records)
        log.absent = {value for value in collect_values(self.records) if value > last_value}
        log.progress.received = copy.deepcopy(self.earlier.progress.received)
        return log


def check_committed(values, outcomes):
    forbid([v for v in values if outcomes[v] in (OPEN, ABORTED)], "abort-visible",
           "read_committed returns records of an aborted or open transaction")


def slice_records(records, start, end):
    """A transaction whose marker lies beyond the slice is open in it."""
    return {at: r if r.decided_at is not None and r.decided_at < end else Record(r.value, None)
            for at, r in records.items() if start <= at < end}
