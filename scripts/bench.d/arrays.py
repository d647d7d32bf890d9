"""arrays.py ROUNDS MIB HOME HERE THIRD: prints the figures of each round as JSON. The last three are mounts of one cluster."""
import importlib
import json
import mmap
import os
import statistics
import sys
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

import hogwild

numpy = importlib.import_module("numpy")  # the checker of types need not have it

MIB = 1 << 20
ROUNDS, SIZE = int(sys.argv[1]), int(sys.argv[2]) * MIB
FILES = HOME, HERE, THIRD = [Path(mount) / "array" for mount in sys.argv[3:]]
NUMBERS_OF_HOST = SIZE // 16 // 4
WORDS = 3
LONGEST_PAUSE = 2


def numbers(host: int, dense: bool) -> Any:
    """Token ids, or numbers of which no byte is zero."""
    tokens = numpy.random.default_rng(host).integers(50_000, size=NUMBERS_OF_HOST, dtype="int32")
    return tokens | 0x01010101 if dense else tokens


def fill_share(host: int, dense: bool) -> tuple[float, float]:
    share = numbers(host, dense)
    array = numpy.memmap(FILES[host], dtype="int32", mode="r+", shape=(len(FILES), NUMBERS_OF_HOST))
    start = time.monotonic()
    array[host] = share
    array.flush()
    return start, time.monotonic()


def fill(dense: bool) -> float:
    """Returns MB per second."""
    hosts, size = range(len(FILES)), len(FILES) * NUMBERS_OF_HOST * 4
    HOME.write_bytes(b"\0")
    os.truncate(HOME, size)
    with ProcessPoolExecutor(len(FILES)) as pool:
        spans = list(pool.map(fill_share, hosts, [dense] * len(FILES)))
    if HOME.read_bytes() != b"".join(numbers(host, dense).tobytes() for host in hosts):
        sys.exit("the array has wrong numbers: no figures")
    HOME.unlink()
    return size / 1e6 / (max(end for _, end in spans) - min(start for start, _ in spans))


def until_seen(memory: mmap.mmap, writer: int) -> float:
    """Returns milliseconds."""
    word, start = os.urandom(8), time.monotonic()
    os.pwrite(writer, word, len(memory) - 8)
    while memory[-8:] != word:
        if time.monotonic() - start > 60:
            sys.exit("the mapping does not show a word: no figures")
        time.sleep(0.0005)
    return (time.monotonic() - start) * 1e3


def words(name: str, size: int) -> dict[str, list[float]]:
    """Each word is written as soon as the last one is seen, so it waits for a whole pause between two polls."""
    with HOME.open("wb", 0) as near:
        for _ in range(size // MIB):
            near.write(b"x" * MIB)
        with THIRD.open("r+b", 0) as far, HERE.open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
            memory[::mmap.PAGESIZE]
            time.sleep(LONGEST_PAUSE)
            figures = {
                f"word_{name}_{place}": [
                    statistics.median(until_seen(memory, writer.fileno()) for _ in range(WORDS)) for _ in range(ROUNDS + 1)]
                for place, writer in (("home", near), ("third", far))}
    HOME.unlink()
    return figures


def training() -> dict[str, list[float]]:
    """The errors of Hogwild on three hosts, and in the memory of one."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as local:
        places = {"hogwild": (FILES, True), "hogwild_shm": ([Path(local) / "array"] * len(FILES), False)}
        return {name: [hogwild.final_error(*place) for _ in range(ROUNDS + 1)] for name, place in places.items()}


if __name__ == "__main__":
    # Round 0 warms up.
    tokens, dense = zip(*((fill(False), fill(True)) for _ in range(ROUNDS + 1)))
    print(json.dumps({"tokens": tokens, "dense": dense, **words("small", MIB), **words("large", SIZE), **training()}))
