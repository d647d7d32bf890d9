"""Programs of FetchAheadIT, which run on host 2. usage: PROGRAM PATH_AT_HOST_1 PATH_AT_HOST_2"""
import mmap
import os
import random
import re
import sys
import time
import urllib.request
from typing import Callable, NamedTuple

MIB = 1 << 20
STEP = 32 << 10  # causes the same requests on every kernel
SIZE = 48 * MIB
program, there, here = sys.argv[1:]
model = bytearray(random.Random(1).randbytes(SIZE))


class Cost(NamedTuple):
    reads: int
    pieces: int
    reads_from_pieces: int
    moved: int


def counts() -> Cost:
    text = urllib.request.urlopen('http://127.0.0.1:9470/metrics').read().decode()
    names = 'requests_seconds_count{[^}]*"read"', 'ahead_fetches_total', 'ahead_reads_total', 'read_bytes_total'
    return Cost(*(int(sum(map(float, re.findall(rf'^regionfs_{name}\S* (\S+)$', text, re.M)))) for name in names))


def cost_of(work: Callable[[], None]) -> Cost:
    before = counts()
    work()
    return Cost(*(now - earlier for now, earlier in zip(counts(), before)))


def make(path: str = there) -> None:
    with open(path, 'wb') as file:
        file.write(model)


def open_cached(flags: int) -> int:
    """Opens the file until the kernel caches it, which needs a lease. It then has no pages."""
    deadline = time.monotonic() + 60
    while True:
        file = os.open(here, flags)
        os.pread(file, 1, 0)
        if cost_of(lambda: read(file, 0, 1)).reads == 0:
            os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
            return file
        os.close(file)
        assert time.monotonic() < deadline, 'no lease'
        time.sleep(0.1)


def read(file: int, offset: int, length: int) -> None:
    assert os.pread(file, length, offset) == model[offset:offset + length], f'wrong bytes at {offset}'


def scan(file: int, start: int = 0, end: int = SIZE) -> None:
    for offset in range(start, end, STEP):
        read(file, offset, STEP)


def scan_mapping(file: int) -> None:
    with mmap.mmap(file, 0, prot=mmap.PROT_READ) as mapping:
        for offset in range(0, SIZE, STEP):
            assert mapping[offset:offset + STEP] == model[offset:offset + STEP], f'wrong bytes at {offset}'


def in_sequence() -> None:
    make()
    for flags in os.O_RDONLY, os.O_RDWR:
        for reader in scan, scan_mapping:
            file = open_cached(flags)
            cost = cost_of(lambda: reader(file))
            os.close(file)
            print(reader.__name__, flags, cost)
            # Each MiB takes one fetch after the start, for which a GiB has 176 to spare.
            assert cost.pieces + cost.reads - cost.reads_from_pieces <= SIZE // MIB + 48, cost
            assert cost.moved <= SIZE + 2 * MIB, cost


def in_turns() -> None:
    """One thread reads 2 to 8 parts of the file in turn, through one descriptor or one mapping."""
    def scan_parts(take: Callable[[int], bytes]) -> None:
        for step in range(0, len(model) // streams, STEP):
            for offset in range(step, len(model), len(model) // streams):
                assert take(offset) == model[offset:offset + STEP], f'wrong bytes at {offset}'

    def by_read() -> None:
        scan_parts(lambda offset: os.pread(file, STEP, offset))

    def by_mapping() -> None:
        with mmap.mmap(file, 0, prot=mmap.PROT_READ) as mapping:
            scan_parts(lambda offset: mapping[offset:offset + STEP])

    model.extend(model[::-1])
    make()
    for streams in 2, 3, 8:
        for reader in by_read, by_mapping:
            file = open_cached(os.O_RDONLY)
            cost = cost_of(reader)
            os.close(file)
            print(reader.__name__, streams, cost)
            # Each stream reads about 2 MiB before its first piece, and may fetch half as much as it has read in vain.
            assert cost.reads_from_pieces >= cost.reads * 2 / 3, cost
            assert cost.moved <= len(model) * 3 / 2, cost


def write(path: str, offset: int, data: bytes) -> None:
    file = os.open(path, os.O_WRONLY)
    os.pwrite(file, data, offset)
    os.close(file)


def changed_ahead() -> None:
    def store(offset: int, data: bytes) -> None:
        with mmap.mmap(file, 0) as mapping:
            mapping[offset:offset + len(data)] = data
            mapping.flush()
        os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)

    make()
    for flags, change in ((os.O_RDONLY, lambda offset, data: write(there, offset, data)),
                          (os.O_RDONLY, lambda offset, data: write(here, offset, data)),
                          (os.O_RDWR, lambda offset, data: os.pwrite(file, data, offset)),
                          (os.O_RDWR, store)):
        file = open_cached(flags)
        assert cost_of(lambda: scan(file, 0, 8 * MIB)).pieces > 0
        offset = 9 * MIB - 100
        model[offset:offset + 8] = data = os.urandom(8)
        change(offset, data)
        scan(file, 8 * MIB, 16 * MIB)
        os.close(file)


def at_random() -> None:
    make()
    file = open_cached(os.O_RDONLY)
    for record in random.Random(2).sample(range(SIZE // MIB), 24):
        assert cost_of(lambda: scan(file, record * MIB, record * MIB + MIB // 2)).pieces == 0


def direct() -> None:
    make()
    os.close(open_cached(os.O_RDONLY))
    file = os.open(here, os.O_RDONLY | os.O_DIRECT)
    assert cost_of(lambda: scan(file)).pieces == 0


def without_a_lease() -> None:
    make()
    file = open_cached(os.O_RDONLY)
    with open(there, 'r+b'):
        assert cost_of(lambda: scan_mapping(file)).pieces == 0


def without_a_cache() -> None:
    make()
    time.sleep(1)  # a lease could be had
    file = os.open(here, os.O_RDONLY)
    assert cost_of(lambda: scan(file)).pieces == 0
    assert cost_of(lambda: scan_mapping(file)).pieces == 0


def at_home() -> None:
    make(here)
    file = open_cached(os.O_RDONLY)
    assert cost_of(lambda: scan(file)).pieces == 0


globals()[program]()
os.unlink(there)
