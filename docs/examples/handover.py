"""Hands buffers from one host to another: handover.py producer|consumer FILE ROUNDS"""
import mmap
import os
import sys

import regionfs

BUFFER = 1 << 20

role, path, rounds = sys.argv[1:]
fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o666)
os.ftruncate(fd, BUFFER + 16)
buffer = mmap.mmap(fd, BUFFER)
filled, emptied = regionfs.Word(fd, BUFFER), regionfs.Word(fd, BUFFER + 8)

for number in range(1, int(rounds) + 1):
    content = bytes([number % 256]) * BUFFER
    if role == "producer":
        buffer[:] = content
        filled.add(1)  # whoever sees the new count also sees all earlier stores into the buffer
        emptied.wait_at_least(number, timeout=60)
    else:
        filled.wait_at_least(number, timeout=60)
        if buffer[:] != content:
            sys.exit(f"round {number}: the buffer has old bytes")
        emptied.add(1)
