"""preload.py - builds a C file of this folder as a library for LD_PRELOAD."""
import os
import pathlib
import subprocess


def build_preload(name, folder):
    """Returns the environment variables that load it."""
    library = pathlib.Path(folder, f"{name}.so")
    if not library.exists():
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name(f"{name}.c")], check=True)
    return {"LD_PRELOAD": str(library), "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
