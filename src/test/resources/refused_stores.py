"""The cases of MarkedFilesIT: refused_stores.py CASE REGIONFS THERE HERE

THERE and HERE are one directory on two hosts, with a quota of 1 MiB. This host's mappings exceed it.
"""

import errno
import mmap
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from multiprocessing import Pipe

import regionfs

SIZE = 4 << 20
PAGE = mmap.PAGESIZE
LAST = SIZE - PAGE
command, there, here = sys.argv[2:]


def outcome(call: Callable[..., object], *arguments: object) -> str:
    try:
        call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno or 0]
    return "ok"


def expect(found: object, wanted: object) -> None:
    assert found == wanted, f"{found} instead of {wanted}"


def status(*words: str) -> int:
    return subprocess.run(words, stdout=subprocess.DEVNULL).returncode


def raises_sigbus(array: mmap.mmap) -> bool:
    child = os.fork()
    if child == 0:
        os._exit(array[LAST])
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == -signal.SIGBUS


def make() -> int:
    """The first page is for words, and has memory."""
    fd = os.open(f"{here}/f", os.O_RDWR | os.O_CREAT | os.O_EXCL)
    os.pwrite(fd, bytes(PAGE), 0)
    os.ftruncate(fd, SIZE)
    return fd


def overfill(array: mmap.mmap) -> None:
    """Dies of SIGBUS if a write-back marks the file meanwhile, so it runs in a child."""
    child = os.fork()
    if child == 0:
        array[PAGE:] = b"x" * (SIZE - PAGE)
        os._exit(0)
    os.waitpid(child, 0)
    os.getxattr(here, "user.regionfs.write_back")


def reads_fail() -> None:
    """The readers have the zeros in their pages already."""
    os.close(make())
    earlier = [os.open(f"{there}/f", os.O_RDONLY | flags) for flags in (0, os.O_DIRECT)]
    seen = mmap.mmap(earlier[0], 0, prot=mmap.PROT_READ)
    expect((os.pread(earlier[0], SIZE, 0), seen[:]), (bytes(SIZE), bytes(SIZE)))
    array = mmap.mmap(os.open(f"{here}/f", os.O_RDWR), 0)
    overfill(array)

    expect(subprocess.run(["tar", "--sparse", "-cf-", "-C", there, "f"], capture_output=True).returncode, 2)
    copy = os.open(f"{there}/copy", os.O_WRONLY | os.O_CREAT)
    for fd in [*earlier, os.open(f"{there}/f", os.O_RDWR), os.open(f"{here}/f", os.O_RDONLY)]:
        expect(outcome(os.preadv, fd, [mmap.mmap(-1, PAGE)], LAST), "EIO")
        expect(outcome(os.copy_file_range, fd, copy, PAGE, LAST), "EIO")
        expect(outcome(os.lseek, fd, LAST, os.SEEK_DATA), "EIO")
        expect(os.fstat(fd).st_size, SIZE)
    assert raises_sigbus(seen)
    expect(status("cp", f"{there}/f", "/dev/null"), 1)
    expect([status("sync", f"{there}/f") for _ in range(2)], [1, 0])
    expect(seen[:], os.pread(earlier[0], SIZE, 0))


def restart() -> None:
    """The next process of each node takes over descriptors that are older than the mark."""
    fd = make()
    reader = os.open(f"{there}/f", os.O_RDONLY)
    array = mmap.mmap(fd, 0)
    other = worker(fd)
    overfill(array)
    for directory in (here, there):
        expect(status(command, "restart", os.path.dirname(directory)), 0)
    expect([outcome(os.pread, one, PAGE, LAST) for one in (fd, reader)], ["EIO", "EIO"])
    expect(outcome(array.flush), "EDQUOT")
    expect([other() for _ in range(2)], ["EDQUOT", "ok"])


def unnamed_file() -> None:
    fd = os.open(here, os.O_RDWR | os.O_TMPFILE)
    os.ftruncate(fd, SIZE)
    array = mmap.mmap(fd, 0)
    overfill(array)
    expect(outcome(os.pread, fd, PAGE, LAST), "EIO")
    os.ftruncate(fd, 0)
    expect(os.pread(fd, PAGE, 0), b"")


def sealed_file() -> None:
    fd = make()
    with mmap.mmap(fd, 0) as array:
        overfill(array)
    outcome(os.close, fd)
    while outcome(lambda: os.close(os.open(f"{here}/f", os.O_WRONLY))) != "EPERM":
        time.sleep(0.2)
    expect([status("cat", f"{directory}/f") for directory in (here, there)], [1, 1])
    expect(status("sync", f"{there}/f"), 1)
    expect([status("cat", f"{directory}/f") for directory in (here, there)], [0, 0])


def worker(fd: int) -> Callable[[], str]:
    """A process that makes a release whenever the result is called."""
    ours, theirs = Pipe()
    if os.fork() == 0:
        ours.close()
        while theirs.poll(900) and theirs.recv():
            theirs.send(outcome(regionfs.Word(fd, 0).add, 1))
        os._exit(0)
    workers.append(ours.send)

    def release() -> str:
        ours.send(True)
        return str(ours.recv())

    return release


def releases_fail() -> None:
    fd = make()
    array = mmap.mmap(fd, 0)
    others = [worker(fd), worker(os.open(f"{there}/f", os.O_RDWR))]
    overfill(array)
    second = os.open(f"{here}/f", os.O_RDWR)
    for _ in range(2):
        expect([outcome(regionfs.Word(one, 0).add, 1) for one in (fd, second)], ["EDQUOT", "EDQUOT"])
        expect([release() for release in others], ["EDQUOT", "EDQUOT"])
    assert status(command, "counter", f"{there}/f", "--add", "1") == 1
    expect(regionfs.Word(fd, 0).load(), 0)

    expect(status(command, "quota", "set", here, "--bytes", "16M"), 0)
    expect(outcome(array.flush), "EDQUOT")
    array[PAGE:] = b"y" * (SIZE - PAGE)
    expect(regionfs.Word(second, 0).add(1), 0)
    for release in others:
        assert release() != "ok"
        expect(release(), "ok")
    expect(worker(fd)(), "ok")
    expect(status(command, "counter", f"{there}/f", "--add", "1"), 0)
    with open(f"{there}/f", "rb") as file:
        expect(file.read().count(b"y"), SIZE - PAGE)


def barrier_is_broken() -> None:
    """A party that cannot arrive must not leave the others waiting."""
    fd = make()
    overfill(mmap.mmap(fd, 0))
    barrier = regionfs.Barrier(fd, 0, parties=2)
    expect(outcome(barrier.wait), "EDQUOT")
    assert barrier.broken


workers: list[Callable[[bool], None]] = []
try:
    globals()[sys.argv[1]]()
finally:
    for tell in workers:
        tell(False)
