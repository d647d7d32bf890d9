"""Reads files that are named by their numbers, shuffled, as a data loader does. Prints what one of them costs, as JSON.

usage: samples.py DIRECTORY FILES BYTES [PID...]

The processor time is that of this program and of the processes that serve it.
"""

import json
import random
import sys
import time
from pathlib import Path


def processor_ns(pids: list[str]) -> int:
    """The first number of schedstat is a thread's time on a processor."""
    total = time.process_time_ns()
    for pid in pids:
        for thread in Path(f"/proc/{pid}/task").iterdir():
            try:
                total += int((thread / "schedstat").read_text().split()[0])
            except (FileNotFoundError, ProcessLookupError):
                pass
    return total


def main() -> None:
    directory, files, size, pids = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4:]
    paths = [f"{directory}/{number}" for number in range(files)]
    random.shuffle(paths)
    used, start = processor_ns(pids), time.monotonic_ns()
    for path in paths:
        with open(path, "rb") as file:
            if len(file.read()) != size:
                sys.exit(f"{path} does not have {size} bytes")
    took, used = time.monotonic_ns() - start, processor_ns(pids) - used
    print(json.dumps({"us": took / files / 1e3, "processor_us": used / files / 1e3}))


if __name__ == "__main__":
    main()
