"""Hands buffers over by flags in a mapping, with msync and refresh: handover.py producer|consumer FILE ROUNDS"""
import mmap
import os
import sys
import time

BUFFER = 1 << 20
FILLED, EMPTIED = BUFFER, BUFFER + 1  # a flag is one byte, because a word may arrive in parts

role, path, rounds = sys.argv[1:]
fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o666)
os.ftruncate(fd, BUFFER + 2)
shared = mmap.mmap(fd, 0)


def release(flag: int, value: int) -> None:
    """Whoever acquires this value of the flag also sees all earlier stores."""
    shared.flush()
    shared[flag] = value
    shared.flush()


def acquire(flag: int, value: int) -> None:
    while shared[flag] != value:
        time.sleep(0.0002)
        os.getxattr(fd, "user.regionfs.refresh")
    os.getxattr(fd, "user.regionfs.refresh")  # the flag's page may be newer than the others


for number in range(1, int(rounds) + 1):
    turn = number % 256
    if role == "producer":
        shared[:BUFFER] = bytes([turn]) * BUFFER
        release(FILLED, turn)
        acquire(EMPTIED, turn)
    else:
        acquire(FILLED, turn)
        if shared[:BUFFER] != bytes([turn]) * BUFFER:
            sys.exit(f"round {number}: the buffer has old bytes")
        release(EMPTIED, turn)
