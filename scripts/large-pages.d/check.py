"""check.py MOUNT RANK: one of two programs, each on a host of its own, that take the same steps together."""
import fcntl
import itertools
import mmap
import os
import random
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

HOSTS = 2
MIB = 1 << 20
MOUNT, RANK = Path(sys.argv[1]), int(sys.argv[2])
EXAMPLES = Path(__file__).parents[2] / 'docs/examples'
meetings = itertools.count()


def until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 180
    while not condition():
        assert time.monotonic() < deadline, f'rank {RANK} has waited in vain until {what}'
        time.sleep(0.2)


def meet() -> None:
    number = next(meetings)
    (MOUNT / f'meeting-{number}-{RANK}').mkdir()
    until('the others come', lambda: all((MOUNT / f'meeting-{number}-{rank}').exists() for rank in range(HOSTS)))


def create(path: Path, home: int, data: bytes) -> None:
    if RANK == home:
        path.write_bytes(data)
    meet()


def plain_bytes(path: Path, home: int) -> None:
    data = bytearray(random.Random(home).randbytes(MIB + 4097))
    create(path, home, bytes(data))
    with path.open('r+b', 0) as file:
        os.pwrite(file.fileno(), bytes([RANK]) * 7001, 4095 + 7001 * RANK)
    data[4095:4095 + 7001 * HOSTS] = b''.join(bytes([rank]) * 7001 for rank in range(HOSTS))
    meet()
    assert path.read_bytes() == data


def holes(path: Path, home: int) -> None:
    create(path, home, b'x' * 300_000)
    if RANK == (home + 1) % HOSTS:
        os.truncate(path, 5000)
        with path.open('r+b', 0) as file:
            os.pwrite(file.fileno(), b'end', MIB)
    meet()
    assert path.read_bytes() == b'x' * 5000 + bytes(MIB - 5000) + b'end'
    with path.open('rb', 0) as file:
        hole = file.seek(0, os.SEEK_HOLE)
        assert RANK != home or hole == 5000 + -5000 % mmap.PAGESIZE, hole
        assert file.seek(hole, os.SEEK_DATA) == MIB


def appends(path: Path, home: int) -> None:
    lines = [b'%999d\n' % number for number in range(15 * HOSTS)]
    create(path, home, b'\n')
    with path.open('ab', 0) as file:
        for line in lines[RANK::HOSTS]:
            file.write(line)
    meet()
    assert sorted(path.read_bytes()[1:].splitlines(keepends=True)) == lines


def locks(path: Path, home: int) -> None:
    create(path, home, bytes(20_000))
    with path.open('r+b', 0) as file, mmap.mmap(file.fileno(), 0) as memory:
        for _ in range(5):
            fcntl.flock(file, fcntl.LOCK_EX)
            memory[-1] += 1
            fcntl.flock(file, fcntl.LOCK_UN)
    meet()
    assert path.read_bytes()[-1] == 5 * HOSTS


def nine_lines(path: Path, home: int) -> None:
    if RANK == home:
        assert subprocess.check_output([sys.executable, EXAMPLES / 'owner.py', path]).endswith(b' 84\n')
    elif RANK == (home + 1) % HOSTS:
        until('the owner has stored', lambda: path.exists() and path.read_bytes()[:1] == bytes([42]))
        assert subprocess.check_output([sys.executable, EXAMPLES / 'borrower.py', path]).endswith(b' 84\n')
    meet()


def stores_into_one_page(path: Path, home: int) -> None:
    each = 70_001
    create(path, home, bytes(each * HOSTS))
    expected = bytes(range(1, HOSTS + 1)) * each
    with path.open('r+b', 0) as file, mmap.mmap(file.fileno(), 0) as memory:
        assert memory[:] == bytes(len(memory))
        meet()
        memory[RANK::HOSTS] = bytes([RANK + 1]) * each
        meet()
        memory.flush()
        meet()
        os.pwrite(file.fileno(), bytes([RANK + 1]), RANK)  # a store by passthrough changes no time
        until('the mapping shows all stores', lambda: memory[:] == expected)
    assert path.read_bytes() == expected


def copies_and_stripes(path: Path, home: int) -> None:
    for name, value in ('replicas', b'2'), ('stripe', b'2'):
        if RANK == home:
            (path / name).mkdir(parents=True)
            os.setxattr(path / name, f'user.regionfs.{name}', value)
        plain_bytes(path / name / 'bytes', home)
        stores_into_one_page(path / name / 'stores', home)


for check in plain_bytes, holes, appends, locks, nine_lines, stores_into_one_page, copies_and_stripes:
    for host in range(HOSTS):
        check(MOUNT / f'{check.__name__}-{host}', host)
    print(f'rank {RANK}, pages of {mmap.PAGESIZE >> 10} KiB: {check.__name__.replace("_", " ")}: ok', flush=True)
