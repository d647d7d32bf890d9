"""Hogwild: three processes fit a sparse linear model by SGD, in one shared mapping and without a lock."""
import math
import mmap
import os
import random
import time
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from typing import Any

WEIGHTS, FEATURES, STEPS = 20_000, 10, 100_000
RATE, NOISE = 0.05, 0.01


def true_weights() -> list[float]:
    pick = random.Random(0)
    return [pick.gauss(0, 1) for _ in range(WEIGHTS)]


def train(path: Path, seed: int, start: float) -> None:
    truth, pick = true_weights(), random.Random(seed)
    with path.open("r+b") as file, mmap.mmap(file.fileno(), 0) as memory, memoryview(memory).cast("f") as floats:
        weights: Any = floats  # the checker of types takes all views for views of integers
        time.sleep(max(0, start - time.monotonic()))
        for _ in range(STEPS):
            sample = [(int(pick.random() * WEIGHTS), 1 if pick.random() < 0.5 else -1) for _ in range(FEATURES)]
            error = sum((weights[i] - truth[i]) * x for i, x in sample) + pick.gauss(0, NOISE)
            for i, x in sample:
                weights[i] -= RATE * error * x
        memory.flush()


def final_error(paths: Sequence[Path], whole_words: bool) -> float:
    """The root mean square error of the weights. Each path names the same file for one process."""
    paths[0].write_bytes(bytes(4 * WEIGHTS))
    if whole_words:
        os.setxattr(paths[0], "user.regionfs.word", b"4")
    with ProcessPoolExecutor(len(paths)) as pool:
        list(pool.map(train, paths, range(1, len(paths) + 1), [time.monotonic() + 0.3] * len(paths)))
    weights = memoryview(paths[0].read_bytes()).cast("f")
    paths[0].unlink()
    return math.dist(weights, true_weights()) / math.sqrt(WEIGHTS)
