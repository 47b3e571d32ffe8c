"""secure.py - a cluster of `weir local up --secure`: nobody gets in without a login."""
import os

from lib.cluster import Cluster

NAMES = ("WEIR_COMMAND_CONFIG", "KCAT_CONFIG")


def properties(path):
    with open(path) as f:
        return dict(line.rstrip("\n").split("=", 1) for line in f if line[0] not in "#\n")


class Secure(Cluster):
    """The shell has what `weir local env` says."""

    def __enter__(self):
        super().__enter__()
        os.environ.update({i["variable"]: i["value"] for i in self.json("local", "env")["items"]
                           if i["variable"] in NAMES})
        return self

    def __exit__(self, *what):
        super().__exit__(*what)
        for name in NAMES:
            os.environ.pop(name, None)

    def weir(self, *args, **more):
        return super().weir(*args, *(["--secure"] if args[:2] == ("local", "up") else []), **more)

    def path(self, name):
        return os.path.join(self.dir, "secure", name)

    def client(self, **other):
        return {**properties(self.path("kcat.conf")), **other}

    def add_user(self, name, password):
        with open(self.path("password"), "w") as f:
            f.write(password)
        self.weir("users", "add", name, "--password-file", f.name)
