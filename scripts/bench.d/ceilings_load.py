"""The programs of 'scripts/bench ceilings': eight processes at once.

    ceilings_load.py STEP DIRECTORY MIB FILES
"""
import multiprocessing
import os
import random
import sys
from pathlib import Path

STEP, DIRECTORY, TOTAL_MIB, FILES = sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4])
RANKS, SAMPLE_BYTES = 8, 110_000
BLOCK = os.urandom(1 << 20)


def share(rank: int) -> range:
    """The MiB of a rank."""
    return range(rank * TOTAL_MIB // RANKS, (rank + 1) * TOTAL_MIB // RANKS)


def create_shards(rank: int) -> None:
    (DIRECTORY / str(rank)).touch()


def write_shards(rank: int) -> None:
    with (DIRECTORY / str(rank)).open("r+b", 0) as file:
        for _ in share(rank):
            file.write(BLOCK)


def read_shards(rank: int) -> None:
    """Up to Linux 6.18, a user's larger reads become requests of this size."""
    block = bytearray(128 << 10)
    with (DIRECTORY / str(rank)).open("rb", 0) as file:
        assert sum(iter(lambda: file.readinto(block) or 0, 0)) == len(share(rank)) << 20


def write_one_file(rank: int) -> None:
    file = os.open(DIRECTORY / "file", os.O_WRONLY | os.O_CREAT, 0o644)
    for mib in share(rank):
        os.pwrite(file, BLOCK, mib << 20)


def write_samples(rank: int) -> None:
    for number in range(rank, FILES, RANKS):
        (DIRECTORY / str(number)).write_bytes(BLOCK[:SAMPLE_BYTES])


def read_samples(rank: int) -> None:
    numbers = range(rank, FILES, RANKS)
    for number in random.sample(numbers, len(numbers)):
        assert len((DIRECTORY / str(number)).read_bytes()) == SAMPLE_BYTES


def main() -> None:
    steps = (create_shards, write_shards, read_shards, write_one_file, write_samples, read_samples)
    step = next(step for step in steps if step.__name__ == STEP)
    DIRECTORY.mkdir(exist_ok=True)
    ranks = [multiprocessing.get_context("fork").Process(target=step, args=(rank,)) for rank in range(RANKS)]
    for rank in ranks:
        rank.start()
    for rank in ranks:
        rank.join()
    sys.exit(any(rank.exitcode for rank in ranks))


if __name__ == "__main__":
    main()
