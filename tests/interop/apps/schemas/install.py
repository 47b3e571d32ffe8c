"""install.py - confluent-kafka with its three serializers, which Debian's version lacks."""
import os
import sys

from apps.fetch import ask, name_content, need, once, read_pinned_version

PACKAGES = (f"confluent-kafka[avro,json,protobuf]=={read_pinned_version('confluent-kafka')}", "fastavro==1.16.0",
            "jsonschema==4.26.0", "protobuf==7.37.1", "googleapis-common-protos==1.76.1", "grpcio-tools==1.86.1")


def restart_with_serializers():
    """Replaces this process with the Python whose pip installed the packages.  There, it returns."""
    if "SERIALIZERS_INSTALLED" in os.environ:
        return
    need("python3")
    folder = once(name_content("confluent-serializers", PACKAGES, ask("python3", "--version")),
                  lambda d: ask("python3", "-m", "pip", "install", "-q", "--target", d, "--only-binary=:all:", *PACKAGES))
    os.execvpe("python3", ["python3", *sys.argv], {**os.environ, "PYTHONPATH": folder, "SERIALIZERS_INSTALLED": "1"})
