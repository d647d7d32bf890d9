"""A barrier of flags in a mapping, with msync and refresh: barrier.py RANK RANKS FILE ROUNDS"""
import mmap
import os
import sys
import time

CELLS, MOST_RANKS = 1 << 16, 4096

rank, ranks, rounds = int(sys.argv[1]), int(sys.argv[2]), int(sys.argv[4])
fd = os.open(sys.argv[3], os.O_RDWR | os.O_CREAT, 0o666)
os.ftruncate(fd, 8 * CELLS + MOST_RANKS)
shared = mmap.mmap(fd, 0)
table = memoryview(shared)[:8 * CELLS].cast("q")
reached = memoryview(shared)[8 * CELLS:]  # each rank counts its barriers in one byte, because a word may arrive in parts


def barrier() -> None:
    """Afterwards, this rank sees what all ranks have stored before."""
    last = reached[rank]
    shared.flush()
    reached[rank] = (last + 1) % 256
    shared.flush()
    while last in reached[:ranks]:
        time.sleep(0.0002)
        os.getxattr(fd, "user.regionfs.refresh")
    os.getxattr(fd, "user.regionfs.refresh")  # the page of the counts may be newer than the others


for number in range(1, rounds + 1):
    for cell in range(rank, CELLS, ranks):
        table[cell] = number
    barrier()
    if set(table) != {number}:
        sys.exit(f"round {number}: the table has old cells")
    barrier()
