"""ports.py - loopback ports that no other test uses, even while a killed server is down.

Each test process reserves a block of ports by keeping the block's last port bound until it exits.
tests/lib/ports.c does the same for C tests.  The blocks lie below the range that the kernel gives
to clients, where a client could take a server's port during a restart.
"""
import functools
import itertools
import os
import socket

PORT_STEP = 100     # from one node's port to the next one's, as in `weir local up`
PORTS_PER_NODE = 4
FIRST_PORT, BLOCK_SIZE, BLOCKS = 10000, 800, 28

# Successive clusters of a process get different ports, so that a late client finds no server.
COLUMNS = itertools.cycle(range(0, PORT_STEP - PORTS_PER_NODE, PORTS_PER_NODE))


def bind_port(port, reuse=False):
    """Returns the bound socket, or None if the port is in use."""
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, reuse)
    try:
        s.bind(("127.0.0.1", port))
    except OSError:
        s.close()
        return None
    return s


def is_free(port):
    s = bind_port(port, reuse=True)    # as the servers do: connections in TIME_WAIT do not hold a port
    if s:
        s.close()
    return bool(s)


@functools.cache
def reserve_block():
    """Returns the first port of this process's block, and the socket that reserves it."""
    for i in range(BLOCKS):
        first = FIRST_PORT + (os.getpid() + i) % BLOCKS * BLOCK_SIZE
        lock = bind_port(first + BLOCK_SIZE - 1)
        if lock:
            return first, lock
    raise RuntimeError(f"{BLOCKS} other test processes hold all port blocks; lower JOBS")


def free_base_port(nodes=3):
    """Returns a base such that base to base+3, base+100 to base+103 and so on are free."""
    assert nodes * PORT_STEP <= BLOCK_SIZE
    first, _ = reserve_block()
    for column in itertools.islice(COLUMNS, PORT_STEP // PORTS_PER_NODE):
        base = first + column
        if all(is_free(base + node * PORT_STEP + i) for node in range(nodes) for i in range(PORTS_PER_NODE)):
            return base
    raise RuntimeError(f"no free ports from {first} to {first + BLOCK_SIZE}")
