"""Counts the reads that one node sends to another before it has any answer. Runs on the host that has the files.

usage: reads_in_flight.py DIRECTORY READING-NODE SERVING-NODE

The directory is named 'cached' or 'sealed'. A sealed file is fetched only once.
Stopped processes stand for a link with a long delay, because netem is missing from many kernels.
"""
import concurrent.futures
import contextlib
import itertools
import os
import re
import signal
import sys
import time
import urllib.request
from pathlib import Path

READERS = 64
directory, reading, serving = Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3])


def calls():
    text = urllib.request.urlopen('http://127.0.0.1:9470/metrics').read().decode()
    return float(re.search(r'^regionfs_data_calls_total (\S+)$', text, re.M)[1])


@contextlib.contextmanager
def stopped(node):
    os.kill(node, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(node, signal.SIGCONT)


def drop_pages(sample):
    with sample.open('rb') as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def in_flight(samples):
    if directory.name == 'cached':
        for sample in samples:
            drop_pages(sample)
    with concurrent.futures.ThreadPoolExecutor(READERS) as readers:
        before = calls()
        with stopped(serving):
            contents = readers.map(Path.read_bytes, samples)
            time.sleep(0.8)
            with stopped(reading):
                os.kill(serving, signal.SIGCONT)
                deadline = time.monotonic() + 0.8  # before the calls time out
                while (count := calls() - before) < READERS and time.monotonic() < deadline:
                    time.sleep(0.05)
        assert all(contents)
    return count


def is_kept_here(sample):
    sample.read_bytes()
    before = calls()
    for _ in range(8):  # more than the calls of an audit
        drop_pages(sample)
        sample.read_bytes()
    return calls() - before >= 8


# The first rounds make the connections and threads.
files, counts = list(directory.iterdir()), []
if directory.name == 'cached':
    files = 10 * list(itertools.islice(filter(is_kept_here, files), READERS))
while files and max(counts, default=0) < READERS:
    counts.append(in_flight([files.pop() for _ in range(READERS)]))
print(counts)
assert max(counts) >= READERS
