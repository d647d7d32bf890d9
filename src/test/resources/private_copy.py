"""Compares a writable cache with a `cp -a` of its origin. PrivateCopyIT uses it.

origin SEED DIR             makes an origin
change SEED PLAIN CACHE...  makes the same seeded calls in the copy and in the cache, each through one of its mounts
held SEED PLAIN CACHE...    opens, maps and locks files through all mounts, and only then changes them
same PLAIN TREE...          compares whole trees
"""

import errno
import fcntl
import functools
import hashlib
import mmap
import os
import random
import shutil
import stat
import struct
import sys
from typing import Callable, Dict, List, Tuple

STEPS = int(os.environ.get("STEPS", "150"))
SIZES = [0, 0, 1, 4097, 262145, (2 << 20) + 1]
NAMES = ["a", "b c", ".lock", "line\nbreak", "\udcff", "index", "x" * 200]
MODES = [0o644, 0o600, 0o755, 0o444]
OPENS = [os.O_WRONLY, os.O_RDWR, os.O_RDWR | os.O_CREAT, os.O_WRONLY | os.O_APPEND, os.O_WRONLY | os.O_CREAT | os.O_TRUNC]

# The origin's times are before the first, those that calls set are between both, and the clock is after the second.
SET_TIMES = (1_200_000_000 * 10**9, 1_300_000_000 * 10**9)

Call = Callable[[str], object]


def paths(top: str) -> List[str]:
    found = (os.path.join(at, name) for at, directories, files in os.walk(top) for name in directories + files)
    return sorted(os.path.relpath(path, top) for path in found)


def make_origin(chance: random.Random, top: str) -> None:
    directories = [top]
    os.mkdir(top)
    for number in range(120):
        path = f"{chance.choice(directories)}/{chance.choice(NAMES)}{number}"
        if number % 7 == 0:
            os.mkdir(path)
            directories.append(path)
        elif number % 7 == 1:
            os.symlink(f"missing{number}", path)
        else:
            with open(path, "wb") as file:
                file.truncate(chance.choice(SIZES))
                file.write(chance.randbytes(min(os.path.getsize(path), 70_000)))
            os.chmod(path, chance.choice(MODES))
    for name in [".", *paths(top)]:
        os.utime(f"{top}/{name}", ns=(0, chance.randrange(SET_TIMES[0])), follow_symlinks=False)


def outcome(call: Call, path: str) -> object:
    try:
        return call(path)
    except OSError as error:
        return errno.errorcode[error.errno or 0]


def describe(path: str) -> object:
    found = os.lstat(path)
    common = oct(found.st_mode), found.st_mtime_ns if found.st_mtime_ns <= SET_TIMES[1] else "now"
    if stat.S_ISLNK(found.st_mode):
        return common, found.st_nlink, os.readlink(path)
    xattrs = {name: os.getxattr(path, name) for name in os.listxattr(path) if name.startswith("user.test")}
    if stat.S_ISDIR(found.st_mode):
        return common, xattrs, sorted(os.listdir(path))
    with open(path, "rb") as file:
        return common, xattrs, found.st_nlink, found.st_size, hashlib.sha256(file.read()).hexdigest()


def require_same(plain: str, tree: str, names: List[str], story: str) -> None:
    for name in names:
        expected, found = outcome(describe, f"{plain}/{name}"), outcome(describe, f"{tree}/{name}")
        if expected != found:
            sys.exit(ascii(f"{story}: {tree}/{name} is {found} instead of {expected}"))


def through(path: str, flags: int, use: Callable[[int], object]) -> object:
    descriptor = os.open(path, flags | os.O_NOFOLLOW, 0o644)
    try:
        return use(descriptor)
    finally:
        os.close(descriptor)


def store(descriptor: int) -> None:
    if os.fstat(descriptor).st_size > 0:
        with mmap.mmap(descriptor, 1) as mapping:
            mapping[0] ^= 1
            mapping.flush()
        os.utime(descriptor)  # filesystems differ in when a store moves the time


def replace(path: str, data: bytes) -> None:
    with open(path + ".new", "wb") as file:
        file.write(data)
    os.replace(path + ".new", path)


def make_anew(path: str) -> None:
    shutil.rmtree(path)
    os.mkdir(path)


def choose(chance: random.Random, plain: str) -> Tuple[str, Call, List[str]]:
    """A call that takes the top directory, and the names that it may change."""
    names = paths(plain)
    directories = [".", *(name for name in names if stat.S_ISDIR(os.lstat(f"{plain}/{name}").st_mode))]
    old = chance.choice(names)
    new = chance.choice([chance.choice(names), f"{chance.choice(directories)}/{chance.choice(NAMES)}"])
    data, size, flags = chance.randbytes(chance.choice([1, 5000])), chance.choice(SIZES), chance.choice(OPENS)
    mode = chance.choice([0o755, 0o750, 0o700] if old in directories else MODES)
    time = chance.randrange(*SET_TIMES)
    calls: Dict[str, Call] = {
        f"write {flags:o}": lambda top: through(f"{top}/{old}", flags, lambda file: os.write(file, data)),
        f"open {flags:o}": lambda top: through(f"{top}/{old}", flags, lambda file: os.fstat(file).st_size),
        "create": lambda top: through(f"{top}/{new}", os.O_WRONLY | os.O_CREAT, lambda file: os.pwrite(file, data, size)),
        "store": lambda top: through(f"{top}/{old}", os.O_RDWR, store),
        f"truncate {size + 2}": lambda top: os.truncate(f"{top}/{old}", size + 2),
        "replace": lambda top: replace(f"{top}/{old}", data),
        "unlink": lambda top: os.unlink(f"{top}/{old}"),
        "rmdir": lambda top: os.rmdir(f"{top}/{old}"),
        "mkdir": lambda top: os.mkdir(f"{top}/{new}"),
        "symlink": lambda top: os.symlink("missing", f"{top}/{new}"),
        "rename": lambda top: os.rename(f"{top}/{old}", f"{top}/{new}"),
        "link": lambda top: os.link(f"{top}/{old}", f"{top}/{new}", follow_symlinks=False),
        "chmod": lambda top: os.chmod(f"{top}/{old}", mode),
        "fchmod": lambda top: through(f"{top}/{old}", os.O_RDONLY, lambda file: [os.fchmod(file, one) for one in (0o711, mode)]),
        "utime": lambda top: os.utime(f"{top}/{old}", ns=(time, time), follow_symlinks=False),
        "setxattr": lambda top: os.setxattr(f"{top}/{old}", "user.test", data[:20]),
        "removexattr": lambda top: os.removexattr(f"{top}/{old}", "user.test"),
    }
    if old in directories and len(paths(f"{plain}/{old}")) < 15:
        calls["rm -r"] = lambda top: shutil.rmtree(f"{top}/{old}")
        calls["rm -r and mkdir"] = lambda top: make_anew(f"{top}/{old}")
    what = chance.choice(list(calls))
    return f"{what} {old} {new}", calls[what], [old, new, os.path.dirname(old), os.path.dirname(new)]


def is_directory_of_origin(path: str) -> bool:
    return stat.S_ISDIR(os.lstat(path).st_mode) and outcome(lambda at: os.getxattr(at, "user.regionfs.origin"), path) != "ENODATA"


def change(seed: str, plain: str, caches: List[str]) -> None:
    chance = random.Random(seed)
    for step in range(STEPS):
        what, call, names = choose(chance, plain)
        story = f"seed {seed}, step {step}, {what}"
        for cache in chance.sample(caches, chance.randrange(len(caches) + 1)):
            require_same(plain, cache, names, "before " + story)  # so that kernels have what the call outdates
        cache = chance.choice(caches)
        found = outcome(call, cache)
        if found != "EXDEV" or not is_directory_of_origin(f"{cache}/{names[0]}"):
            expected = outcome(call, plain)
            if found != expected:
                sys.exit(ascii(f"{story}: {found} instead of {expected}"))
        for cache in caches:
            require_same(plain, cache, names, story)


class Holder:
    """A program that has opened a file before its first change. It sees the file only through that descriptor and its mapping."""

    def __init__(self, path: str, writes: bool, maps: bool) -> None:
        self.writes = writes
        self.descriptor = os.open(path, os.O_RDWR if writes else os.O_RDONLY)
        self.number = os.fstat(self.descriptor).st_ino
        access = mmap.ACCESS_WRITE if writes else mmap.ACCESS_READ
        self.mapping = mmap.mmap(self.descriptor, 0, access=access) if maps and self.size() else None

    def size(self) -> int:
        return os.fstat(self.descriptor).st_size

    def lock(self, kind: int, start: int, length: int) -> None:
        fcntl.fcntl(self.descriptor, fcntl.F_OFD_SETLK, struct.pack("hhqqi4x", kind, os.SEEK_SET, start, length, 0))

    def store(self, offset: int, data: bytes) -> None:
        if self.writes and self.mapping and offset + len(data) <= min(len(self.mapping), self.size()):
            self.acquire()
            self.mapping[offset:offset + len(data)] = data
            self.mapping.flush()
            os.utime(self.descriptor)  # as in store()

    def acquire(self) -> None:
        self.lock(fcntl.F_RDLCK, 1 << 40, 1)
        self.lock(fcntl.F_UNLCK, 1 << 40, 1)

    def look(self) -> object:
        found = os.fstat(self.descriptor)
        read = hashlib.sha256(os.pread(self.descriptor, found.st_size + 1, 0)).hexdigest()
        self.acquire()
        mapped = self.mapping and hashlib.sha256(self.mapping[:min(len(self.mapping), found.st_size)]).hexdigest()
        return found.st_ino == self.number, oct(found.st_mode), found.st_nlink, found.st_size, read, mapped

    def close(self) -> None:
        if self.mapping:
            self.mapping.close()
        os.close(self.descriptor)


def choose_held(chance: random.Random) -> Tuple[str, Callable[[Holder, str], object]]:
    """A call that takes a holder, and the path of its file in that holder's mount."""
    data, offset, size = chance.randbytes(chance.choice([1, 5000])), chance.choice([0, 4090, 262144]), chance.choice(SIZES)
    kind, start = chance.choice([fcntl.F_RDLCK, fcntl.F_WRLCK, fcntl.F_UNLCK]), chance.randrange(3)
    flock = chance.choice([fcntl.LOCK_SH, fcntl.LOCK_EX, fcntl.LOCK_UN])
    calls: Dict[str, Callable[[Holder, str], object]] = {
        f"pwrite {offset}": lambda holder, path: os.pwrite(holder.descriptor, data, offset),
        f"store {offset}": lambda holder, path: holder.store(offset, data),
        f"ftruncate {size}": lambda holder, path: os.ftruncate(holder.descriptor, size),
        "fallocate": lambda holder, path: os.posix_fallocate(holder.descriptor, offset, len(data)),
        "append by name": lambda holder, path: through(path, os.O_WRONLY | os.O_APPEND, lambda file: os.write(file, data)),
        "overwrite by name": lambda holder, path: through(path, os.O_WRONLY | os.O_TRUNC, lambda file: os.write(file, data)),
        "fchmod": lambda holder, path: os.fchmod(holder.descriptor, 0o660),
        "rename": lambda holder, path: os.rename(path, path + ".moved"),
        "unlink": lambda holder, path: os.unlink(path),
        f"lock {kind} {start}": lambda holder, path: holder.lock(kind, start, 2),
        f"flock {flock}": lambda holder, path: fcntl.flock(holder.descriptor, flock | fcntl.LOCK_NB),
    }
    what = chance.choice([*calls, *list(calls)[-2:] * 2])
    return what, calls[what]


def held(seed: str, plain: str, caches: List[str]) -> None:
    chance = random.Random(seed)
    files = [name for name in paths(plain) if stat.S_ISREG(mode := os.lstat(f"{plain}/{name}").st_mode) and mode & stat.S_IWUSR]
    for name in chance.sample(files, min(len(files), STEPS // 6)):
        ways = [(cache, writes, chance.random() < 0.7) for cache in caches for writes in (False, True)]
        pairs = [
            [(Holder(f"{top}/{name}", writes, maps), f"{top}/{name}") for top in (plain, cache)] for cache, writes, maps in ways
        ]
        story = f"seed {seed}, {name}"
        if outcome(lambda path: bool(os.getxattr(path, "user.regionfs.origin")), f"{caches[0]}/{name}") is not True:
            sys.exit(ascii(f"{story}: opening it has copied it"))
        for _ in range(8):
            for index in chance.sample(range(len(pairs)), chance.randrange(len(pairs) + 1)):
                expected, found = (holder.look() for holder, _ in pairs[index])
                if found != expected:
                    sys.exit(ascii(f"{story}: holder {index} finds {found} instead of {expected}"))
            what, call = choose_held(chance)
            index = chance.randrange(len(pairs))
            story += f", {what} by {index}"
            expected, found = (outcome(functools.partial(call, holder), path) for holder, path in pairs[index])
            if found != expected:
                sys.exit(ascii(f"{story}: {found} instead of {expected}"))
        for index, pair in enumerate(pairs):
            expected, found = (holder.look() for holder, _ in pair)
            if found != expected:
                sys.exit(ascii(f"{story}: in the end, holder {index} finds {found} instead of {expected}"))
            for holder, _ in pair:
                holder.close()


if __name__ == "__main__":
    os.umask(0o022)
    if sys.argv[1] == "origin":
        make_origin(random.Random(sys.argv[2]), sys.argv[3])
    elif sys.argv[1] == "change":
        change(sys.argv[2], sys.argv[3], sys.argv[4:])
    elif sys.argv[1] == "held":
        held(sys.argv[2], sys.argv[3], sys.argv[4:])
    else:
        for one in sys.argv[3:]:
            require_same(sys.argv[2], one, [".", *paths(sys.argv[2])], "at the end")
