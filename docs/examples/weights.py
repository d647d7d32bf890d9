"""One host publishes weights again and again, and others map the newest: weights.py trainer|reader DIRECTORY VERSIONS"""
import array
import mmap
import sys

import regionfs

WEIGHTS = 1 << 18

role, path, versions = sys.argv[1], sys.argv[2], int(sys.argv[3])

if role == "trainer":
    for number in range(1, versions + 1):
        with regionfs.publish(path) as directory:
            (directory / "weights").write_bytes(array.array("f", [number] * WEIGHTS))
else:
    for version in regionfs.follow(path, timeout=60):  # a slow reader skips versions
        with open(version.path / "weights", "rb") as file:
            weights = memoryview(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)).cast("f")
        if len(weights) != WEIGHTS or set(weights) != {version.number}:
            sys.exit(f"version {version.number}: the weights are old or mixed")
        if version.number == versions:
            break
