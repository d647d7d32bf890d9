"""Prints the seconds that small files take in a directory, and those of a large file."""
import os
import sys
import tempfile
import time
from pathlib import Path

with tempfile.TemporaryDirectory(dir=sys.argv[1]) as directory:
    os.chdir(directory)
    files = [Path(str(i)) for i in range(1500)]
    start = time.monotonic()
    for step in (lambda file: file.write_bytes(bytes(4096)), Path.read_bytes, Path.unlink):
        for one in files:
            step(one)
    middle = time.monotonic()
    assert os.system("dd if=/dev/zero of=large bs=1M count=256 status=none && dd if=large of=/dev/null bs=1M status=none") == 0
    print(f"{middle - start:.3f} {time.monotonic() - middle:.3f}")
