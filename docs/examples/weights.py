"""One host publishes weights again and again, and others map the newest: weights.py trainer|reader FILE VERSIONS"""
import array
import mmap
import os
import sys

import regionfs

WEIGHTS = 1 << 18

role, path, versions = sys.argv[1], sys.argv[2], int(sys.argv[3])
fd = os.open(f"{path}.version", os.O_RDWR | os.O_CREAT, 0o666)
os.ftruncate(fd, 8)
published = regionfs.Word(fd, 0)

if role == "trainer":
    for version in range(1, versions + 1):
        with open(f"{path}.new", "wb") as new:
            array.array("f", [version] * WEIGHTS).tofile(new)
        os.rename(f"{path}.new", path)  # readers keep the version that they have mapped
        published.swap(version)
else:
    version = 0
    while version < versions:
        version = published.wait_at_least(version + 1, timeout=60)  # a slow reader skips versions
        with open(path, "rb") as file:
            weights = memoryview(mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)).cast("f")
        if len(weights) != WEIGHTS or len(set(weights)) != 1 or weights[0] < version:
            sys.exit(f"version {version}: the weights are old or mixed")
