"""Reads files that are named by their numbers, shuffled, as a data loader does. Prints what one of them costs, as JSON.

usage: samples.py DIRECTORY FILES BYTES [PID...]

The processor time is that of this program and of the processes that serve it.
"""

import json
import os
import random
import sys
import time
from pathlib import Path


def processor_ns(pids: list[str]) -> int:
    """The fields utime and stime of a process also count its threads that have ended."""
    ticks = sum(int(field) for pid in pids for field in Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13])
    return time.process_time_ns() + ticks * 10**9 // os.sysconf("SC_CLK_TCK")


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
