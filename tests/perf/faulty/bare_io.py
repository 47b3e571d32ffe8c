#!/usr/bin/env python3
"""bare_io.py write|read FILE BYTES_PER_S SECONDS - a neighbour's file I/O, without a broker or a socket."""
import ctypes
import os
import sys
import time

BATCH_BYTES, READ_BYTES, WRITE_BACK_BYTES = 64 << 10, 1 << 20, 2 << 20
SYNC_FILE_RANGE_WRITE = 2


def pace_offsets(step, rate, seconds):
    start = time.monotonic()
    for offset in range(0, int(rate * seconds), step):
        time.sleep(max(0, start + offset / rate - time.monotonic()))
        yield offset


def write_file(fd, rate, seconds):
    """Preallocates and writes back as a log does, and leaves the file cold."""
    write_back, batch = ctypes.CDLL(None).sync_file_range, os.urandom(BATCH_BYTES)
    write_back.argtypes = [ctypes.c_int, ctypes.c_int64, ctypes.c_int64, ctypes.c_uint]
    os.posix_fallocate(fd, 0, int(rate * seconds))
    for offset in pace_offsets(BATCH_BYTES, rate, seconds):
        os.pwrite(fd, batch, offset)
        if offset and offset % WRITE_BACK_BYTES == 0:
            write_back(fd, offset - WRITE_BACK_BYTES, WRITE_BACK_BYTES, SYNC_FILE_RANGE_WRITE)
    os.fdatasync(fd)
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)


def read_file(fd, rate, seconds):
    buffer = bytearray(READ_BYTES)
    for offset in pace_offsets(READ_BYTES, rate, seconds):
        os.preadv(fd, [buffer], offset)


if __name__ == "__main__":
    action = {"write": write_file, "read": read_file}[sys.argv[1]]
    action(os.open(sys.argv[2], os.O_RDWR | os.O_CREAT, 0o600), *map(float, sys.argv[3:]))
