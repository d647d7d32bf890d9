"""For RealOriginsIT: hung_readers.py SERVER-PID READERS stops the origin's server under that many reads."""

import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

MIB = 1 << 20
LENGTH = 256 << 10
server, readers = map(int, sys.argv[1:])

hung = os.open("mnt/cache/f", os.O_RDONLY)
with ThreadPoolExecutor(readers + 1) as threads:
    os.kill(server, signal.SIGSTOP)
    try:
        reads = [threads.submit(os.pread, hung, LENGTH, (16 + 4 * i) * MIB) for i in range(readers)]
        time.sleep(1)  # until they have all of the kernel's places for read-ahead
        assert threads.submit(Path("mnt/other/f").read_bytes).result(20) == bytes(MIB)
        assert not any(read.done() for read in reads)
    finally:
        os.kill(server, signal.SIGCONT)
    assert all(read.result() == bytes(LENGTH) for read in reads)
