"""The programs of 'scripts/bench latency'. A row prints its MB/s.

    latency.py create|check|ROW FILE MIB

Each MiB of the file has the same bytes, and the writes store them again. So all rows can use one file, and check what they read.
"""
import mmap
import os
import random
import sys
import time
from collections.abc import Callable
from functools import partial
from io import FileIO

import free_memory

STEP, PATH, FILE_MIB = sys.argv[1], sys.argv[2], int(sys.argv[3])
MIB = 1 << 20
CONTENT = random.Random(0).randbytes(MIB)


def require(is_right: bool) -> None:
    if not is_right:
        sys.exit(f"{STEP}: {PATH} has wrong bytes")


def read(file: FileIO, block_bytes: int) -> int:
    block = bytearray(block_bytes)
    total = sum(iter(lambda: file.readinto(block) or 0, 0))
    require(total == FILE_MIB * MIB and block == CONTENT[-block_bytes:])
    return total


def scan(file: FileIO) -> int:
    with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as pages:
        require(pages[::4096] == CONTENT[::4096] * FILE_MIB)
    return FILE_MIB * MIB


def write(file: FileIO, block_bytes: int, mib: int) -> int:
    """The fsync counts, so a filesystem gains nothing by what is only on its way."""
    blocks = [CONTENT[at:at + block_bytes] for at in range(0, MIB, block_bytes)]
    total = sum(file.write(block) or 0 for _ in range(mib) for block in blocks)
    os.fsync(file.fileno())
    require(total == mib * MIB)
    return total


ROWS: dict[str, Callable[[FileIO], int]] = {
    "read_4k": partial(read, block_bytes=4096),
    "read_1m": partial(read, block_bytes=MIB),
    "scan": scan,
    "write_128k": partial(write, block_bytes=128 << 10, mib=max(1, FILE_MIB // 2)),
    "write_1m": partial(write, block_bytes=MIB, mib=FILE_MIB)}


def measure() -> None:
    with FileIO(PATH, "r+" if STEP.startswith("write") else "r") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        free_memory.warm(2 * FILE_MIB)
        began = time.perf_counter()
        moved = ROWS[STEP](file)
        print(moved / (time.perf_counter() - began) / 1e6)


def main() -> None:
    if STEP == "create":
        with FileIO(PATH, "w") as file:
            write(file, MIB, FILE_MIB)
    elif STEP == "check":
        with open(PATH, "rb") as source:
            require(all(source.read(MIB) == CONTENT for _ in range(FILE_MIB)) and not source.read(1))
    else:
        measure()


if __name__ == "__main__":
    main()
