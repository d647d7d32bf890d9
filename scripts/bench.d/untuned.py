"""The programs of 'scripts/bench untuned'. Each reads all files of a directory, and prints its checksum, then its seconds.

    untuned.py create|drop|PROGRAM DIRECTORY OUTPUT MIB

'create' fills the directory with inputs: in each format one file of so many MiB, and small ones. 'drop' drops the cached
pages of the directory's files. OUTPUT is a free name on a tmpfs.
"""
import importlib
import os
import shutil
import subprocess
import sys
import tarfile
import time
import zlib
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import free_memory

# The checker of types need not have them.
numpy = importlib.import_module("numpy")
safetensors = importlib.import_module("safetensors.numpy")

STEP, DIRECTORY, OUTPUT, LARGE_MIB = sys.argv[1], Path(sys.argv[2]), Path(sys.argv[3]), int(sys.argv[4])
SMALL_FILES, SMALL_BYTES, TENSORS = 300, 110_000, 16

# A program returns its result in pieces, which are looked at after its time has been taken.
Result = Iterable[Any]


def create() -> None:
    chance = numpy.random.default_rng(0)
    for kind, count, size in ("large", 1, LARGE_MIB << 20), ("small", SMALL_FILES, SMALL_BYTES):
        arrays, weights = DIRECTORY / f"{kind}-npy", DIRECTORY / f"{kind}-safetensors"
        arrays.mkdir(parents=True)
        weights.mkdir()
        for number in range(count):
            array = chance.random(size // 4, dtype="float32")
            numpy.save(arrays / f"{number:03}.npy", array)
            tensors = {f"layer{layer:02}": part for layer, part in enumerate(numpy.array_split(array, TENSORS))}
            safetensors.save_file(tensors, weights / f"{number:03}.safetensors")


def files_in(directory: Path) -> list[Path]:
    return sorted(directory.iterdir())


def copy() -> Result:
    subprocess.run(["cp", "-r", DIRECTORY, OUTPUT / "copy"], check=True)
    return (file.read_bytes() for file in files_in(OUTPUT / "copy"))


def members() -> Iterator[bytes]:
    with tarfile.open(OUTPUT / "archive") as archive:
        for name in sorted(archive.getnames()):
            if member := archive.extractfile(name):
                yield member.read()


def pack() -> Result:
    subprocess.run(["tar", "-cf", OUTPUT / "archive", "-C", DIRECTORY, "."], check=True)
    return members()


def sum_up() -> Result:
    return [subprocess.check_output(["sha256sum", *(file.name for file in files_in(DIRECTORY))], cwd=DIRECTORY)]


def load_arrays() -> Result:
    return [numpy.load(file) for file in files_in(DIRECTORY)]


def load_weights() -> Result:
    return [tensor for file in files_in(DIRECTORY) for _, tensor in sorted(safetensors.load_file(file).items())]


PROGRAMS: dict[str, Callable[[], Result]] = {
    "cp": copy, "tar": pack, "sha256sum": sum_up, "numpy": load_arrays, "safetensors": load_weights}


def drop_pages() -> None:
    """All programs share the large files. The small ones are new."""
    for path in files_in(DIRECTORY):
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure() -> None:
    is_large = DIRECTORY.name.startswith("large")
    if is_large:
        drop_pages()
    OUTPUT.mkdir()
    free_memory.warm(3 * (LARGE_MIB if is_large else SMALL_FILES * SMALL_BYTES >> 20))
    began = time.perf_counter()
    result = PROGRAMS[STEP]()
    seconds = time.perf_counter() - began
    checksum = 0
    for piece in result:
        checksum = zlib.crc32(piece, checksum)
    print(checksum, seconds, sep="\n")
    shutil.rmtree(OUTPUT)


if __name__ == "__main__":
    {"create": create, "drop": drop_pages}.get(STEP, measure)()
