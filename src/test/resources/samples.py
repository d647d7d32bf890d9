"""The programs of SamplesIT. They run on the second host: samples.py TEST OTHER-MOUNT OWN-MOUNT."""

import fcntl
import os
import re
import struct
import sys
import urllib.request
from collections.abc import Callable, Iterable

FILES = 40
test, there, here = sys.argv[1:]


def flush_requests() -> int:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://127.0.0.1:9470/metrics") as page:
        lines = page.read().decode().splitlines()
    return sum(int(float(line.split()[-1])) for line in lines if re.match('regionfs_requests_seconds_count.*"flush"', line))


def received_bytes() -> int:
    with open("/proc/net/dev") as devices:
        return sum(int(line.split(":")[1].split()[0]) for line in devices if ":" in line and "lo:" not in line)


def content(number: int) -> bytes:
    return bytes([number]) * (100_000 + 3_000 * number)


def read(directory: str, numbers: Iterable[int]) -> None:
    for number in numbers:
        with open(f"{here}/{directory}/{number}", "rb") as file:
            assert file.read() == content(number), number


def growth(count: Callable[[], int], work: Callable[[], None]) -> int:
    before = count()
    work()
    return count() - before


def warm() -> None:
    for directory in "cache", "sealed":
        assert growth(received_bytes, lambda: read(directory, range(0, FILES, 2))) > len(content(0))
        for number in range(1, FILES, 2):
            read(directory, [number])
            moved = growth(received_bytes, lambda: read(directory, [number - 1, number]))
            assert moved < len(content(0)) / 2, (directory, number, moved)


def drop_pages() -> None:
    for number in range(FILES):
        fd = os.open(f"{here}/cache/{number}", os.O_RDONLY)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
        os.close(fd)


def cold() -> None:
    """Prints the bytes that it has read, and those that this host has received."""
    drop_pages()
    print(sum(len(content(number)) for number in range(FILES)), growth(received_bytes, lambda: read("cache", range(FILES))))
    drop_pages()  # 'warm' begins with cold files


def flushes() -> None:
    def open_all() -> None:
        for directory in "cache", "sealed":
            for number in range(FILES):
                os.close(os.open(f"{here}/{directory}/{number}", os.O_RDONLY))

    print(growth(flush_requests, open_all))


def is_locked(fd: int) -> bool:
    found = fcntl.fcntl(fd, fcntl.F_OFD_GETLK, struct.pack("hhqqixxxx", fcntl.F_WRLCK, 0, 0, 0, 0))
    return bool(struct.unpack("hhqqixxxx", found)[0] != fcntl.F_UNLCK)


def locks() -> None:
    for number in range(FILES):
        own, name = f"{here}/sealed/{number}", f"{here if number % 2 else there}/sealed/{number}"
        asker = os.open(name, os.O_RDONLY)

        holder = os.open(own, os.O_RDONLY)
        fcntl.flock(holder, fcntl.LOCK_EX)
        os.close(holder)
        fcntl.flock(asker, fcntl.LOCK_EX | fcntl.LOCK_NB)

        holder = os.open(own, os.O_RDONLY)
        fcntl.lockf(holder, fcntl.LOCK_SH)
        assert number > 1 or is_locked(asker)
        if number % 4 < 2:
            os.close(os.open(own, os.O_RDONLY))
            assert not is_locked(asker), "the close of another descriptor ends the lock"
        os.close(holder)
        assert not is_locked(asker), number
        os.close(asker)


def write() -> None:
    for directory in here, f"{there}/sealed":
        os.makedirs(directory, exist_ok=True)
        for number in range(FILES):
            with open(f"{directory}/{number}", "wb") as file:
                file.write(content(number))


{"warm": warm, "cold": cold, "flushes": flushes, "locks": locks, "write": write}[test]()
