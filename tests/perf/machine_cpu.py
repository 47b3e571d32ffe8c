"""The CPU time of the whole machine since its boot, summed over the cores."""
import os
from pathlib import Path

COLUMNS = ("user", "nice", "system", "idle", "iowait", "irq", "softirq", "steal")


def sum_columns_s(*names: str) -> float:
    ticks = Path("/proc/stat").read_text().split()[1:]
    return sum(int(ticks[COLUMNS.index(name)]) for name in names) / os.sysconf("SC_CLK_TCK")


def read_busy_cpu_s() -> float:
    """Includes the kernel's write-back, which no process is charged for."""
    return sum_columns_s("user", "nice", "system", "irq", "softirq")


def read_stolen_cpu_s() -> float:
    """The time for which a virtual machine had work, but its host did not run it."""
    return sum_columns_s("steal")
