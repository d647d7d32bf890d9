"""Ranks on several hosts fill a table in rounds, and each reads all of it: barrier.py RANK RANKS FILE ROUNDS"""
import mmap
import os
import sys

import regionfs

CELLS = 1 << 16

rank, ranks, rounds = int(sys.argv[1]), int(sys.argv[2]), int(sys.argv[4])
fd = os.open(sys.argv[3], os.O_RDWR | os.O_CREAT, 0o666)
os.ftruncate(fd, 8 * CELLS + 8)
table = memoryview(mmap.mmap(fd, 8 * CELLS)).cast("q")
barrier = regionfs.Barrier(fd, 8 * CELLS, ranks)

for number in range(1, rounds + 1):
    for cell in range(rank, CELLS, ranks):
        table[cell] = number
    barrier.wait(timeout=60)  # afterwards, this rank sees what all ranks have stored before
    if set(table) != {number}:
        sys.exit(f"round {number}: the table has old cells")
    barrier.wait(timeout=60)
