"""Reads each file of some directories once, as the workers of a data loader do, and prints the files per second.

usage: epoch.py MOST SEED DIRECTORY...

Each directory has a process of its own, which reads at most MOST files. SEED shuffles them; 0 keeps the order of their names.
"""

import multiprocessing
import os
import random
import sys
import time


def read(paths: list[str]) -> None:
    for path in paths:
        with open(path, "rb", buffering=0) as file:
            file.read()


def files_of(directory: str, most: int, seed: int) -> list[str]:
    paths = [os.path.join(directory, name) for name in sorted(os.listdir(directory))]
    if seed:
        random.Random(seed).shuffle(paths)
    return paths[:most]


def main() -> None:
    shares = [files_of(directory, int(sys.argv[1]), int(sys.argv[2])) for directory in sys.argv[3:]]
    with multiprocessing.Pool(len(shares)) as workers:
        start = time.monotonic()
        workers.map(read, shares, chunksize=1)
        print(sum(map(len, shares)) / (time.monotonic() - start))


if __name__ == "__main__":
    main()
