"""Produce latency with a round trip of 2 ms between the servers. The clients stay near."""
import contextlib
import socket
import struct
import time
from collections.abc import Iterator

from faulty.clusters import WeirOnDisks
from faulty.machine import HOST, enter_namespaces, mount_disks, repeat_in_background
from faulty.network import FAR_ADDRESS, FAR_VARIABLES, HOST_NAME, OWN_ADDRESS, run_name_server, run_slow_link
from keyed.floor import Floor
from keyed.loads import Keyed
from keyed.rounds import measure_stolen_cores, open_topic
from method import Figures
from peers import Peer

ROUND_TRIP_S = 0.002
PROBE_INTERVAL_S = 0.02
SO_TIMESTAMP = 29


@contextlib.contextmanager
def run_network() -> Iterator[None]:
    """The process stays in the new namespaces, so no earlier cluster can be reached afterwards."""
    enter_namespaces()
    with run_slow_link(ROUND_TRIP_S / 2, loss=0, mtu=65535), run_name_server(lookup_s=0):
        yield


@contextlib.contextmanager
def probe_round_trips() -> Iterator[list[float]]:
    """The link is a thread that competes for the cores, so its delay is measured under the load. In milliseconds."""
    times: list[float] = []

    def send_probe() -> None:
        """A packet returns after one way. The kernel's timestamp leaves out this thread's wake-up."""
        sent = time.time()
        probe.sendto(b"probe", (FAR_ADDRESS, probe.getsockname()[1]))
        _, [(_, _, timeval)], _, _ = probe.recvmsg(16, 64)
        seconds, microseconds = struct.unpack("ll", timeval)
        times.append(2000 * (seconds + microseconds / 1e6 - sent))
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.bind((OWN_ADDRESS, 0))
        probe.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
        probe.settimeout(10)
        with repeat_in_background(send_probe, PROBE_INTERVAL_S):
            yield times


def measure_cluster(programs: str | None, is_far: bool, load: Keyed, seconds: float) -> Figures:
    """Without `programs` the cluster is the floor."""
    with mount_disks(HOST) as disks:
        peer: Peer
        if programs:
            peer = WeirOnDisks(programs, disks, host=HOST_NAME, variables=FAR_VARIABLES if is_far else {})
        else:
            peer = Floor(OWN_ADDRESS, FAR_ADDRESS) if is_far else Floor()
        with peer, open_topic(peer, load.partitions) as topic, probe_round_trips() as times, measure_stolen_cores() as host:
            p50 = load.run(peer, topic, seconds / 3, seconds)["ack_p50_ms"]
    # The lowest decile, because a probe delays the link's thread: by the median, the floor needs less than a round trip.
    return {"p50_ms": p50, "round_trip_ms": sorted(times)[len(times) // 10], **host}


def run_round(programs: str | None, load: Keyed, seconds: float) -> Figures:
    near = measure_cluster(programs, False, load, seconds)
    far = measure_cluster(programs, True, load, seconds)
    return {"near_ms": near["p50_ms"], "far_ms": far["p50_ms"], "round_trip_ms": far["round_trip_ms"],
            "round_trips": (far["p50_ms"] - near["p50_ms"]) / far["round_trip_ms"],
            "stolen_cores": max(near["stolen_cores"], far["stolen_cores"])}
