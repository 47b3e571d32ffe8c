"""Helpers of the package tests. They build on tests/e2e/lib."""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "e2e"))
