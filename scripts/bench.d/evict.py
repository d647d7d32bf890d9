"""Writes files of 1 MiB into a directory that evicts: while it is empty, and when it is full. Leaves it empty.

    evict.py DIRECTORY MIB-THAT-FIT

Prints the files per second as JSON.
"""
import contextlib
import itertools
import json
import os
import sys
import time

directory, room = sys.argv[1], int(sys.argv[2])
names = itertools.count()
content = os.urandom(1 << 20)


def write(count: int) -> float:
    start = time.monotonic()
    for _ in range(count):
        with open(os.path.join(directory, str(next(names))), "wb") as file:
            file.write(content)
    return count / (time.monotonic() - start)


empty = write(room * 3 // 4)
write(room // 2)
full = write(room)
left = os.listdir(directory)
for name in left:
    with contextlib.suppress(FileNotFoundError):
        os.remove(os.path.join(directory, name))
time.sleep(2)  # until all hosts know that the memory is free
print(json.dumps({"empty": empty, "full": full, "kept": len(left) / room}))
