"""A program of scripts/chaos: works in a directory until its standard input ends.

usage: worker.py KIND DIRECTORY HOST HOSTS SEED PAUSE

HOSTS counts all that write the file, also programs that use the library. PAUSE is the longest time between two calls, in seconds.

A timer sends it harmless signals all the time. A byte on its standard input asks for a large append at once.

Writes a ledger to its standard output: 'begin TIME CALL' before each call, and after it 'end TIME OUTCOME', which is
  done ...           acknowledged, with what was read or written
  refused ERRNO      it did not happen
  unknown ERRNO ...  it may have happened, or may still
Times are of the monotonic clock, in nanoseconds.
"""

import contextlib
import errno
import fcntl
import hashlib
import itertools
import mmap
import os
import random
import select
import signal
import struct
import sys
import time
from typing import Callable, Iterator

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../src/main/python"))
import regionfs

PAGE = 4096
BLOCKS = 32
BLOCK_SPACING = 4 * PAGE
MOST_NAMES = 100
MOST_SMALL_FILES = 20
# The sizes of the files of 'refused'. The last is beyond the quota.
ARRAY_PAGES = (2, 4, 8, 40)
TICK_SECONDS = 3
# From this size on, 'streamed' closes its file and begins another.
STREAM_BYTES = 256 << 10
# On an overloaded machine, a burst ends early.
BURST_SECONDS = 1
# Between the words that 'unheld' stores: those of all hosts are in one page.
WORD_SPACING = 64
# How long registers are used, and how long one host has a directory of them for itself.
REGISTER_SECONDS, TURN_SECONDS = 20, 5
SIGNAL_SECONDS = 0.7
# An append that may be killed is killed after this time.
KILL_SECONDS = 1.5
BARRIER_SECONDS = 3
# A large record repeats its sum of 64 bytes so often: from 16 KiB to nearly 1 MiB. Those of all programs fit the quota.
LEAST_SUMS, MOST_SUMS, SUMS_OF_PROGRAM = 257, 16_000, 128_000

kind, directory, host, hosts, seed, pause = sys.argv[1:]
host, hosts, pause = int(host), int(hosts), float(pause)
random.seed(f"{seed} {kind} {directory} {host}")
orders = []


def say(*words):
    os.write(1, (" ".join(str(word) for word in words) + "\n").encode())


def begin(*call):
    say("begin", time.monotonic_ns(), *call)


def end(*outcome):
    say("end", time.monotonic_ns(), *outcome)


def name_of(error):
    return errno.errorcode.get(error.errno, error.errno)


class File:
    """The one file of a kind; opened anew after an error, as its mount may be another."""

    def __init__(self, flags):
        self.flags = flags
        self.fd = None

    def open(self):
        if self.fd is None:
            self.fd = os.open(os.path.join(directory, kind), self.flags)
        return self.fd

    def close(self):
        if self.fd is not None:
            fd, self.fd = self.fd, None
            try:
                os.close(fd)
            except OSError:
                pass  # the mount that it was of is gone


def append():
    """Appends numbered records. The file may be opened without an answer: then nothing was written."""
    file = File(os.O_WRONLY | os.O_APPEND)
    number, left = 0, SUMS_OF_PROGRAM
    while True:
        number += 1
        sums = 1
        if left >= MOST_SUMS and (orders or random.random() < 0.02):
            sums = MOST_SUMS if orders else int(LEAST_SUMS * (MOST_SUMS / LEAST_SUMS) ** random.random())
            left -= sums
        orders.clear()
        text = f"{host} {number} "
        record = (text + hashlib.sha256(text.encode()).hexdigest() * sums + "\n").encode()
        begin("append", number, sums)
        try:
            fd = file.open()
        except OSError as error:
            end("refused", name_of(error))
            yield
            continue
        write = write_or_be_killed if sums == 1 and random.random() < 0.2 else write_record
        if not write(fd, record):
            file.close()
        yield


def write_record(fd, record, afterwards=lambda: None):
    """Returns false after an error."""
    try:
        try:
            written = os.write(fd, record)
        finally:
            afterwards()
        end("done") if written == len(record) else end("unknown", "SHORT", written)
        return True
    except OSError as error:
        end("unknown", name_of(error))
        return False


def write_or_be_killed(fd, record):
    """In a process that a signal ends if it has to wait. Its record must not arrive after later ones."""
    child = os.fork()
    if child == 0:
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.setitimer(signal.ITIMER_REAL, KILL_SECONDS)
        os._exit(not write_record(fd, record, lambda: signal.setitimer(signal.ITIMER_REAL, 0)))
    status = os.waitpid(child, 0)[1]
    if os.WIFSIGNALED(status):
        end("unknown", f"SIGNAL{status}")
    return status == 0


def blocks():
    """Writes versions of the blocks that are this host's, and reads those of all."""
    file = File(os.O_RDWR)
    versions = {block: 0 for block in range(host - 1, BLOCKS, hosts)}
    while True:
        writes = random.random() < 0.4
        block = random.choice(list(versions)) if writes else random.randrange(BLOCKS)
        if writes:
            versions[block] += 1
            begin("write", block, versions[block])
        else:
            begin("read", block)
        try:
            fd = file.open()
            if writes:
                word = struct.pack("<IHH", versions[block], block, host)
                written = os.pwrite(fd, word * (PAGE // len(word)), block * BLOCK_SPACING)
                end("done") if written == PAGE else end("unknown", "SHORT")
            else:
                end("done", version_in(os.pread(fd, PAGE, block * BLOCK_SPACING), block))
        except OSError as error:
            end("unknown", name_of(error))
            file.close()
        yield


def version_in(page, block):
    """What was read: a version, or 'torn' and those that it is a mixture of."""
    if len(page) != PAGE:
        return f"torn: {len(page)} bytes"
    words = {struct.unpack_from("<IHH", page, at) for at in range(0, PAGE, 8)}
    if len(words) > 1:
        return "torn: " + ",".join(str(word[0]) for word in sorted(words))
    version, written_to, _ = words.pop()
    return version if version == 0 or written_to == block else f"torn: block {written_to}"


def names():
    """Claims names that all hosts want at the same time; makes, renames and removes names of its own."""
    made, moved, number, last = [], [], 0, 0
    while True:
        now = int(time.monotonic() / TICK_SECONDS)
        if now != last:
            last = now
            change(("claim", f"claim-{now}"), make)
        else:
            choice = random.randrange(5)
            if len(moved) > MOST_NAMES:
                change(("remove", moved.pop(random.randrange(len(moved)))), os.remove)
            elif choice < 2 or not made:
                number += 1
                name = f"own-{host}-{number}"
                if change(("make", name), make):
                    made.append(name)
            elif choice < 4 or not moved:
                name = made.pop(random.randrange(len(made)))
                if change(("rename", name, "moved-" + name), os.rename):
                    moved.append("moved-" + name)
            else:
                change(("remove", moved.pop(random.randrange(len(moved)))), os.remove)
        yield


def make(path):
    os.close(os.open(path, os.O_CREAT | os.O_EXCL | os.O_WRONLY, 0o644))


def change(call, action):
    begin(*call)
    try:
        action(*(os.path.join(directory, kind, name) for name in call[1:]))
        end("done")
        return True
    except OSError as error:
        end("refused" if error.errno in (errno.EEXIST, errno.ENOENT) else "unknown", name_of(error))
        return False


def counter():
    """Counts in a file under a lock of fcntl, which is the kind that the library takes."""
    file = File(os.O_RDWR)

    def add(fd, wrote):
        value = int.from_bytes(os.pread(fd, 8, 0), "little") + 1
        wrote.append(value)
        os.pwrite(fd, value.to_bytes(8, "little"), 0)

    while True:
        begin("add")
        if not add_under_lock(file, add, fcntl.lockf):
            file.close()
        yield


def add_under_lock(file, add, lock):
    wrote = []
    try:
        fd = file.open()
        lock(fd, fcntl.LOCK_EX)
        try:
            os.fsync(fd)  # fails if the lock was lost since, also where the kernel itself reads and writes the file
            add(fd, wrote)
        finally:
            lock(fd, fcntl.LOCK_UN)
        end("done", *wrote)
        return True
    except OSError as error:
        end("unknown" if wrote else "refused", name_of(error), *wrote)
        return False


def atomic() -> Iterator[None]:
    """Adds to the word to which the library's programs add."""
    file = File(os.O_RDWR)
    while True:
        begin("add")
        try:
            end("done", regionfs.Word(file.open(), 0).add(1) + 1)
        except OSError as error:
            end("refused" if file.fd is None else "unknown", name_of(error))
            file.close()
        yield


class TicketBarrier(regionfs.Barrier):
    """Remembers what an arrival has found, which names its round."""

    def _meet(self, *arguments: object) -> tuple[int, int]:
        self.ticket, word = super()._meet(*arguments)
        return self.ticket, word


def barrier() -> Iterator[None]:
    """Meets the programs of all hosts, and resets the barrier if it is broken."""
    file = File(os.O_RDWR)
    while True:
        begin("meet", hosts)
        arriving = False
        try:
            fresh = file.fd is None
            shared = TicketBarrier(file.open(), 0, hosts)
            if fresh or shared.broken:  # after an error, its last arrival may still count
                shared.reset()
            arriving = True
            index = shared.wait(BARRIER_SECONDS)
            end("done", "passed", shared.ticket // hosts, index)
        except regionfs.BrokenBarrierError:
            end("done", "broken", shared.ticket // hosts)
        except OSError as error:
            end("unknown" if arriving else "refused", name_of(error))
            file.close()
        yield


def mapped():
    """Counts in a mapping under a lock, in a process of its own: a page that cannot be read ends it with SIGBUS."""

    def add(fd, wrote):
        with mmap.mmap(fd, PAGE) as page:
            value = int.from_bytes(page[:8], "little") + 1
            wrote.append(value)
            page[:8] = value.to_bytes(8, "little")
            page.flush()

    while True:
        begin("add")
        child = os.fork()
        if child == 0:
            add_under_lock(File(os.O_RDWR), add, fcntl.flock)
            os._exit(0)
        status = os.waitpid(child, 0)[1]
        if status != 0:
            accept_lost_stores()
            end("unknown", f"SIGNAL{status}")
        yield


def accept_lost_stores() -> None:
    """A program may have died between a failed write-back and its msync. Nobody can read the file until a sync."""
    file = File(os.O_RDWR)
    with contextlib.suppress(OSError):
        os.fsync(file.open())
    file.close()


def unheld():
    """Stores versions of words through a mapping whose descriptor is closed; reads those of all hosts."""
    versions = mmap.mmap(-1, BLOCKS * 8)  # shared with the child
    while True:
        child = os.fork()
        if child == 0:
            store_and_read(versions)
            os._exit(0)
        status = os.waitpid(child, 0)[1]
        if status != 0:  # only a store can have ended it
            accept_lost_stores()
            end("unknown", f"SIGNAL{status}")
        yield


def store_and_read(versions):
    """Ends with an error, as the mapping may be of a mount that is gone; or when the program is to end."""
    page = None
    while go_on():
        writes = random.random() < 0.5
        block = random.randrange(host - 1, BLOCKS, hosts) if writes else random.randrange(BLOCKS)
        version = int.from_bytes(versions[block * 8 : block * 8 + 8], "little") + 1
        begin(*(("write", block, version) if writes else ("read", block)))
        file = File(os.O_RDWR)
        try:
            if writes:
                if page is None:
                    page = mmap.mmap(file.open(), PAGE)
                    file.close()
                word = version.to_bytes(8, "little")
                versions[block * 8 : block * 8 + 8] = word
                page[block * WORD_SPACING : block * WORD_SPACING + 8] = word
                page.flush()
                end("done")
            else:
                # Opening brings mappings up to date, with which 'read' agrees.
                end("done", int.from_bytes(os.pread(file.open(), 8, block * WORD_SPACING), "little"))
        except OSError as error:
            end("unknown", name_of(error))
            return
        finally:
            file.close()


def registers():
    """Sets, makes, reads and removes symlinks that all hosts use. Their targets are values that are written once."""
    number = 0
    while True:
        number += 1
        now = int(time.monotonic())
        turn = host + now // TURN_SECONDS if random.random() < 0.98 else random.randrange(hosts)
        place = f"{now // REGISTER_SECONDS}-{turn % hosts}"
        name, value = f"register-{random.randrange(3)}", f"{host}.{number}"
        action = random.choice((set_register, make_register, get_register, get_register, remove_register))
        begin(action.__name__.partition("_")[0], f"{place}/{name}", value)
        path = os.path.join(directory, kind, place)
        try:
            # What follows is about this directory, also if another mount replaces its own.
            parent = current(os.open(path, os.O_DIRECTORY) if os.path.isdir(path) else make_directory(path))
            if action == set_register:
                os.symlink(value, "new-" + value, dir_fd=parent)
        except OSError as error:
            end("refused", name_of(error))
            yield
            continue
        try:
            end("done", action(parent, name, value))
        except OSError as error:
            end("unknown", name_of(error))
        finally:
            os.close(parent)
        yield


def current(parent):
    """Fails for a blocked directory, which shows old names. Otherwise no later answer is older than this call."""
    try:
        os.getxattr(parent, "user.unset")
    except OSError as error:
        if error.errno != errno.ENODATA:
            os.close(parent)
            raise
    return parent


def make_directory(path):
    try:
        os.mkdir(path)
    except FileExistsError:
        pass  # another host was faster
    return os.open(path, os.O_DIRECTORY)


def set_register(parent, name, value):
    os.rename("new-" + value, name, src_dir_fd=parent, dst_dir_fd=parent)
    return "set"


def make_register(parent, name, value):
    try:
        os.symlink(value, name, dir_fd=parent)
        return "made"
    except FileExistsError:
        return "exists"


def get_register(parent, name, _):
    try:
        return os.readlink(name, dir_fd=parent)
    except FileNotFoundError:
        return "none"


def remove_register(parent, name, _):
    try:
        os.remove(name, dir_fd=parent)
        return "removed"
    except FileNotFoundError:
        return "none"


def fill():
    """Makes and removes files of a few pages, under a quota that is too small for those of all hosts."""
    made, number = [], 0
    while True:
        if len(made) > random.randrange(6):
            begin("remove", made[0])
            try:
                os.remove(os.path.join(directory, kind, made[0]))
                end("done")
                made.pop(0)
            except FileNotFoundError as error:
                end("refused", name_of(error))
                made.pop(0)
            except OSError as error:
                end("unknown", name_of(error))
        else:
            number += 1
            name, size = f"{host}-{number}", random.randint(1, 8) * PAGE
            made.append(name)
            begin("fill", name, size // PAGE)
            try:
                with open(os.path.join(directory, kind, name), "xb", buffering=0) as file:
                    written = file.write(b"f" * size)
                end("done") if written == size else end("unknown", "SHORT")
            except OSError as error:
                end("refused" if error.errno == errno.EDQUOT else "unknown", name_of(error))
        yield


def evict():
    """Stores files in a full directory that evicts, reads those of all hosts, and renames some out before they go."""
    cache, number = os.path.join(directory, kind, "cache"), 0
    while True:
        number += 1
        action = random.choices((store_entry, load_entry, keep_entry), (8, 4, 1))[0]
        begin(action.__name__.partition("_")[0], f"{host}-{number}")
        try:
            end("done", *action(cache, f"{host}-{number}"))
        except (FileNotFoundError, IndexError):  # evicted, or nothing is there
            end("refused", "ENOENT")
        except OSError as error:
            end("unknown", name_of(error))
        yield


def content_of(name):
    digest = hashlib.sha256(name.encode()).digest()
    return digest * (PAGE // len(digest) * (1 + digest[0] % 8))


def any_entry(cache):
    return random.choice([name for name in os.listdir(cache) if not name.startswith("new-")])


def store_entry(cache, name):
    with open(os.path.join(cache, "new-" + name), "xb") as file:
        file.write(content_of(name))
    os.rename(os.path.join(cache, "new-" + name), os.path.join(cache, name))
    return []


def load_entry(cache, _):
    name = any_entry(cache)
    with open(os.path.join(cache, name), "rb") as file:
        return [name, "whole" if file.read() == content_of(name) else "wrong"]


def keep_entry(cache, _):
    name = any_entry(cache)
    os.rename(os.path.join(cache, name), os.path.join(cache, "..", "kept", name))
    return [name, len(content_of(name))]


def refused() -> Iterator[None]:
    """Fills mapped files beyond a quota, and never asks for errors. A file of any host is whole, or has a mark and cannot be read."""
    while True:
        if random.random() < 0.5:
            begin("store")
            child = os.fork()
            if child == 0:
                answer(store_array)
                os._exit(0)
            status = os.waitpid(child, 0)[1]
            if status != 0:
                end("unknown", f"SIGNAL{status}")
        else:
            name = f"array-{random.randint(1, hosts)}"
            begin("copy", name)
            answer(copy_array, name)
        yield


def answer(action: Callable[..., object], *arguments: str) -> None:
    try:
        end("done", action(os.path.join(directory, kind), *arguments))
    except OSError as error:
        end("refused" if error.errno == errno.ENOENT else "unknown", name_of(error))


def store_array(path: str) -> int:
    """For a process of its own. It stays within one mount, because stores end with their node."""
    parent = os.open(path, os.O_DIRECTORY)
    new, size = f"new-{host}", random.choice(ARRAY_PAGES) * PAGE
    with contextlib.suppress(FileNotFoundError):
        os.remove(new, dir_fd=parent)
    fd = os.open(new, os.O_CREAT | os.O_EXCL | os.O_RDWR, 0o644, dir_fd=parent)
    os.ftruncate(fd, size)
    if random.random() < 0.5:
        os.setxattr(fd, "user.regionfs.word", b"8")
    with mmap.mmap(fd, size) as array:
        for at in range(0, size, PAGE):
            array[at : at + PAGE] = b"s" * PAGE
        os.getxattr(parent, "user.regionfs.write_back")
        os.rename(new, f"array-{host}", src_dir_fd=parent, dst_dir_fd=parent)
    return size // PAGE


def copy_array(path: str, name: str) -> str:
    with open(os.path.join(path, name), "rb") as file:
        try:
            mark = os.getxattr(file.fileno(), "user.regionfs.lost_stores")
        except OSError as error:
            if error.errno != errno.ENODATA:
                raise
        else:
            with contextlib.suppress(OSError):
                if not mark.startswith(b"HOST_LOST") and os.pread(file.fileno(), 1, 0):
                    return "wrong"
            return "marked"
        return "whole" if file.read() in [b"s" * pages * PAGE for pages in ARRAY_PAGES] else "wrong"


def small():
    """Makes small files and removes some, in directories that only this host uses. A file repeats its name."""
    made, number = [], 0
    while True:
        if len(made) > MOST_SMALL_FILES or (made and random.random() < 0.2):
            change(("remove", made.pop(random.randrange(len(made)))), os.remove)
        else:
            number += 1
            # A check of the copies recalls the directory. The next one is delegated again.
            name, times = f"{host}-{number // 20}/{number}", random.randint(1, 1000)
            begin("put", name, times)
            path = os.path.join(directory, kind, name)
            try:
                if not os.path.isdir(os.path.dirname(path)):
                    os.mkdir(os.path.dirname(path))
                with open(path, "xb", buffering=0) as file:
                    written = file.write((name * times + "\n").encode())
                end("done") if written == len(name) * times + 1 else end("unknown", "SHORT")
                made.append(name)
            except OSError as error:
                end("unknown", name_of(error))
        yield


def streamed() -> Iterator[None]:
    """Writes files on the next host in bursts, which are buffered, and reads those of all hosts while they grow."""
    fd, number, size = None, 0, 0
    while True:
        path = os.path.join(directory, kind)
        if random.random() < 0.5:
            begin("follow")
            answer(follow_stream)
            yield
            continue
        if fd is None:
            number, size = number + 1, 0
        name, ends = f"{host}/{number}", size > STREAM_BYTES
        pieces = [random.choice((1, 100, PAGE, 20_000)) for _ in range(0 if ends else random.randrange(10, 30))]
        action = random.choice(("sync", "close")) if ends else "burst"
        begin(action, name)
        deadline = time.monotonic() + BURST_SECONDS
        try:
            if fd is None:
                with contextlib.suppress(FileNotFoundError):
                    os.remove(os.path.join(path, f"{host}/{number - 2}"))
                flags = os.O_CREAT | os.O_EXCL | os.O_WRONLY | random.choice((0, os.O_APPEND))
                fd = os.open(os.path.join(path, name), flags, 0o644)
            for piece in pieces:
                if os.write(fd, stream_bytes(name, size, piece)) != piece:
                    raise OSError(errno.EMSGSIZE, "short write")
                size += piece
                if time.monotonic() > deadline:
                    break
            if action == "sync":
                os.fsync(fd)
            if ends:
                closing, fd = fd, None
                os.close(closing)
            end("done", size)
        except OSError as error:
            end("unknown", name_of(error))
            if fd is not None:
                with contextlib.suppress(OSError):
                    os.close(fd)
            fd = None
        yield


def stream_bytes(name: str, offset: int, count: int) -> bytes:
    unit = hashlib.sha256(name.encode()).hexdigest()[:61].encode()
    return (unit * (count // len(unit) + 2))[offset % len(unit) :][:count]


def follow_stream(path: str) -> str:
    """Says how long the newest file of some host is."""
    writer = str(random.randint(1, hosts))
    name = f"{writer}/{max(map(int, os.listdir(os.path.join(path, writer))), default=0)}"
    with open(os.path.join(path, name), "rb", buffering=0) as file:
        size = os.fstat(file.fileno()).st_size
        try:
            content = file.readall()
        except OSError:
            os.getxattr(file.fileno(), "user.regionfs.lost_stores")
            return f"{name} marked"
        return f"{name} {size}" if len(content) >= size and content == stream_bytes(name, 0, len(content)) else "wrong"


def go_on():
    """Waits between two calls. Returns false if the program is to end."""
    if not select.select([0], [], [], random.uniform(0.1 * pause, pause))[0]:
        return True
    order = os.read(0, 1)
    orders.extend(order)
    return bool(order)


def mount_id(fd):
    with open(f"/proc/self/fdinfo/{fd}") as lines:
        return next(line for line in lines if line.startswith("mnt_id"))


def through_mounts(path):
    """Yields for each step a way to the path that stays within one mount, dead or alive.

    A user's dead mount goes before the next one comes. What the bare directory says meanwhile is no answer of RegionFS.
    """
    point = path
    while not os.path.ismount(point):
        point = os.path.dirname(point)
    bare, root = mount_id(os.open(os.path.dirname(point), os.O_PATH)), os.open(point, os.O_PATH)
    while True:
        now = os.open(point, os.O_PATH)
        if mount_id(now) != bare:
            os.dup2(now, root)
        os.close(now)
        yield f"/proc/self/fd/{root}/{os.path.relpath(path, point)}"


def start_signals():
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, SIGNAL_SECONDS, SIGNAL_SECONDS)


KINDS = {
    "append": append,
    "blocks": blocks,
    "names": names,
    "registers": registers,
    "counter": counter,
    "atomic": atomic,
    "barrier": barrier,
    "mapped": mapped,
    "unheld": unheld,
    "fill": fill,
    "evict": evict,
    "refused": refused,
    "small": small,
    "streamed": streamed,
}
start_signals()
os.register_at_fork(after_in_child=start_signals)
ways = through_mounts(directory) if os.getuid() != 0 else itertools.repeat(directory)
directory = next(ways)
for _ in KINDS[kind]():
    if not go_on():
        break
    directory = next(ways)
os._exit(0)  # not waiting for files whose home is away
