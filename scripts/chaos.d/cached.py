"""A program of scripts/chaos: keeps files of all hosts open and mapped, reads them, and now and then changes its own.

usage: cached.py KIND DIRECTORY HOST HOSTS SEED PAUSE

The arguments and the ledger are those of worker.py. Files are left alone for seconds, so other hosts cache them. Each name has
one writer, which numbers its changes. A file is known by the number of the change that made it. Its blocks repeat this number
and that of the change that wrote them. The calls are
  replace NAME FILE BLOCKS   a new file gets the name; BLOCKS are the numbers of its blocks
  remove NAME
  write NAME FILE BLOCKS     overwrites a block, appends one or truncates; the file may have lost its name
  open NAME                  reads through a new descriptor; the answer is 'none', or FILE SIZE LENGTH BLOCKS
  read NAME FILE OPENED      reads through a descriptor that was opened at that time
  load NAME FILE OPENED      the same through its mapping, after a refresh, a lock or an open
In one file of each host the blocks follow a hole, which sizes do not count. Readers scan it, so that their nodes
fetch the blocks ahead.
"""

import contextlib
import errno
import fcntl
import mmap
import os
import random
import select
import signal
import struct
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass

# No multiple of a page, so the end of a file moves within pages.
BLOCK = 3000
MOST_BLOCKS = 8
FILES_OF_A_HOST = 3
HOLE = 11 << 18
SCANNED = 9 << 18
SCAN_STEP = 32 << 10
MOST_HELD = 8
READS_IN_A_ROW = 3
# Between two changes by one host.
QUIET_SECONDS = (0.3, 3.0)
WORD = struct.Struct("<II")

kind, top = sys.argv[1:3]
host, hosts, pause = int(sys.argv[3]), int(sys.argv[4]), float(sys.argv[6])
random.seed(f"{sys.argv[5]} {kind} {top} {host}")


def path_of(name: str) -> str:
    return os.path.join(top, kind, name)


def start_of(name: str) -> int:
    return HOLE if name.endswith("-2") else 0


def size_of(fd: int, name: str) -> int:
    return max(0, os.fstat(fd).st_size - start_of(name))


def say(*words: object) -> None:
    os.write(1, (" ".join(str(word) for word in words) + "\n").encode())


def call(action: Callable[[], str], *request: object) -> bool:
    """Runs an action between its lines of the ledger. Returns whether it was acknowledged."""
    say("begin", time.monotonic_ns(), *request)
    try:
        answer = action()
    except OSError as error:
        say("end", time.monotonic_ns(), "unknown", errno.errorcode.get(error.errno or 0, error.errno))
        return False
    say("end", time.monotonic_ns(), "done", *answer.split())
    return True


def close(fd: int) -> None:
    with contextlib.suppress(OSError):  # the mount that it was of is gone
        os.close(fd)


def write_all(fd: int, data: bytes, offset: int) -> None:
    if os.pwrite(fd, data, offset) != len(data):
        raise OSError(errno.ENOSPC, "short write")


class Writer:
    """Changes the files of one name. It gives a file up when it does not know the outcome of a change."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.number = 0
        self.file = 0
        self.blocks: list[int] = []
        self.named = False
        self.fd: int | None = None

    def change(self) -> None:
        self.number += 1
        choice = random.random()
        if not self.blocks or (choice < 0.15 if self.named else self.fd is None or choice < 0.5):
            self.replace()
        elif self.named and choice < 0.3:
            self.remove()
        else:
            self.write()

    def release(self) -> None:
        if self.fd is not None:
            close(self.fd)
            self.fd = None

    def block(self) -> bytes:
        return WORD.pack(self.file, self.number) * (BLOCK // WORD.size)

    def replace(self) -> None:
        self.release()
        self.file, self.blocks = self.number, [self.number] * random.randint(1, MOST_BLOCKS)

        def action() -> str:
            new = path_of("new-" + self.name)
            with contextlib.suppress(FileNotFoundError):
                os.remove(new)
            with open(new, "xb", buffering=0) as file:
                write_all(file.fileno(), self.block() * len(self.blocks), start_of(self.name))
            os.rename(new, path_of(self.name))
            return self.sync_names()

        self.named = call(action, "replace", self.name, self.file, ",".join(map(str, self.blocks)))

    def remove(self) -> None:
        def action() -> str:
            if self.fd is None and random.random() < 0.5:
                self.fd = os.open(path_of(self.name), os.O_RDWR)
            os.remove(path_of(self.name))
            return self.sync_names()

        self.named = False
        if not call(action, "remove", self.name):
            self.blocks = []

    def sync_names(self) -> str:
        """So a loss of power does not undo what is acknowledged."""
        directory = os.open(path_of(""), os.O_DIRECTORY)
        try:
            os.fsync(directory)
        finally:
            close(directory)
        return ""

    def write(self) -> None:
        before = len(self.blocks)
        choice = random.random()
        truncates = choice < 0.25 and before > 1
        at = random.randrange(1, before) if truncates else before if choice < 0.6 and before < MOST_BLOCKS else -1
        if truncates:
            del self.blocks[at:]
        elif at == before:
            self.blocks.append(self.number)
        else:
            at = random.randrange(before)
            self.blocks[at] = self.number

        def action() -> str:
            if self.fd is None:
                self.fd = os.open(path_of(self.name), os.O_RDWR)
            if truncates:
                os.ftruncate(self.fd, start_of(self.name) + at * BLOCK)
            else:
                write_all(self.fd, self.block(), start_of(self.name) + at * BLOCK)
            os.fsync(self.fd)  # fails if the node is gone, also where the kernel itself writes the file
            return ""

        if not call(action, "write", self.name, self.file, ",".join(map(str, self.blocks))):
            self.blocks = []
        if self.named and random.random() < 0.8:
            self.release()


def describe(data: bytes, size: int, file: int) -> str:
    """FILE SIZE LENGTH BLOCKS. A block is its numbers, joined by '+': 0 for zeros, -1 for anything foreign."""
    blocks = []
    for start in range(0, len(data), BLOCK):
        block = data[start:start + BLOCK]
        words = set(WORD.iter_unpack(block[:len(block) - len(block) % WORD.size]))
        numbers = {number if owner == file or (owner, number) == (0, 0) else -1 for owner, number in words}
        blocks.append("+".join(map(str, sorted(numbers))) or "-1")
    return f"{file} {size} {len(data)} {','.join(blocks) or '-'}"


def read_all(fd: int, name: str) -> tuple[bytes, int]:
    """The size comes second, because asking for it could bring the kernel up to date."""
    data = os.pread(fd, (MOST_BLOCKS + 1) * BLOCK, start_of(name))
    return data, size_of(fd, name)


def approach_blocks(fd: int) -> None:
    """Stops before the kernel reads them. So the next read finds them in the node, unless they have changed."""
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
    for offset in range(0, SCANNED, SCAN_STEP):
        os.pread(fd, SCAN_STEP, offset)


@dataclass
class Held:
    name: str
    file: int
    opened: int
    fd: int
    writable: bool
    mapping: mmap.mmap | None = None

    def read(self) -> str:
        data, size = read_all(self.fd, self.name)
        if start_of(self.name) and random.random() < 0.2:
            approach_blocks(self.fd)
        return describe(data, size, self.file)

    def load(self) -> str:
        if self.mapping is None:
            self.mapping = mmap.mmap(self.fd, 0, prot=mmap.PROT_READ)
        elif (choice := random.randrange(3)) == 0:
            os.getxattr(self.fd, "user.regionfs.refresh")
        elif choice == 1:
            fcntl.flock(self.fd, fcntl.LOCK_SH)
            fcntl.flock(self.fd, fcntl.LOCK_UN)
        else:
            close(os.open(f"/proc/self/fd/{self.fd}", os.O_RDONLY))
        length = min(len(self.mapping), os.fstat(self.fd).st_size)
        # The kernel copies, so a page that cannot be read is EFAULT and not SIGBUS.
        with memoryview(self.mapping) as pages, pages[start_of(self.name):length] as wanted:
            copied = os.pwrite(scratch, wanted, 0)
        return describe(os.pread(scratch, copied, 0), size_of(self.fd, self.name), self.file)

    def release(self) -> None:
        if self.mapping is not None:
            with contextlib.suppress(OSError):
                self.mapping.close()
        close(self.fd)
        held.remove(self)


def open_and_read(name: str) -> str:
    # Only one name of each host gets descriptors for writing, which end the leases of other hosts.
    writable = name.endswith("-0") and random.random() < 0.1
    opened = time.monotonic_ns()
    try:
        fd = os.open(path_of(name), os.O_RDWR if writable else os.O_RDONLY)
    except FileNotFoundError:
        os.stat(path_of(""))  # fails if there is no mount
        return "none"
    try:
        data, size = read_all(fd, name)
    except OSError:
        close(fd)
        raise
    file: int = WORD.unpack_from(data)[0] if len(data) >= WORD.size else -1
    if len(held) < MOST_HELD:
        held.append(Held(name, file, opened, fd, writable))
    else:
        close(fd)
    return describe(data, size, file)


def read_one() -> None:
    if not held or random.random() < 0.3:
        name = f"{random.randint(1, hosts)}-{random.randrange(FILES_OF_A_HOST)}"
        call(lambda: open_and_read(name), "open", name)
        return
    one = random.choice(held)
    loads = random.random() < (0.02 if one.mapping is None else 0.5)
    done = call(one.load if loads else one.read, "load" if loads else "read", one.name, one.file, one.opened)
    if not done or random.random() < (0.2 if one.writable else 0.03):
        one.release()


def main() -> None:
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.7, 0.7)  # as in worker.py
    writers = [Writer(f"{host}-{number}") for number in range(FILES_OF_A_HOST)]
    for writer in writers:
        writer.change()
    due = 0.0
    while not select.select([0], [], [], random.uniform(0.1 * pause, pause))[0]:
        if time.monotonic() > due:
            random.choice(writers).change()
            due = time.monotonic() + random.uniform(*QUIET_SECONDS)
        for _ in range(READS_IN_A_ROW):
            read_one()
    os._exit(0)  # not waiting for files whose home is away


held: list[Held] = []
scratch = os.memfd_create("loaded")
main()
