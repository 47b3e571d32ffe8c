"""The table of results: a row for each measure with its target, and a column for each system."""
import contextlib
import time
import traceback

from method import WEIR, format_number, log_progress
from peers import KAFKA_VERSION

TITLES = {"weir": WEIR, "kafka": f"Apache Kafka {KAFKA_VERSION}"}


class Table:
    def __init__(self):
        self.rows = {}    # by label and target: the cell of each system
        self.has_failed = False
        self.began = time.monotonic()

    def open_report(self, setting, system):
        return Report(self, setting, system)

    def print_rows(self):
        systems = list(dict.fromkeys(system for cells in self.rows.values() for system in cells))
        print("|", " | ".join(["measure", "target", *(TITLES.get(s, s) for s in systems)]), "|")
        print("|---" * (len(systems) + 2) + "|")
        for head, cells in self.rows.items():
            print("|", " | ".join([*head, *(cells.get(s, "-") for s in systems)]), "|", flush=True)


class Report:
    """The rows of one system in one setting. The targets bind only this tree's Weir."""

    def __init__(self, table, setting, system):
        self.table, self.setting, self.system = table, setting, system

    def add_row(self, label, value, target="", is_met=True):
        cell = format_number(value) if isinstance(value, float) else str(value)
        if not is_met and self.system == "weir":
            self.table.has_failed = True
            cell += " MISSED"
        self.table.rows.setdefault((f"{self.setting}, {label}", target), {})[self.system] = cell
        log_progress(f"{time.monotonic() - self.table.began:4.0f} s  {self.system}, {self.setting}, {label}: {cell}")

    @contextlib.contextmanager
    def catch_failure(self, story):
        """A story that fails does not cost the results of the others."""
        try:
            yield
        except Exception as why:
            traceback.print_exc()
            self.table.has_failed = True
            self.add_row(story, "FAILED: " + " ".join(str(why).split())[:200])
