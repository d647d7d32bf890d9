"""Programs of SharedMappingsIT. Arguments: a function, the mounts of this host and of another, and directories to run it in."""
import ctypes
import errno
import fcntl
import mmap
import multiprocessing
import os
import random
import re
import sqlite3
import sys
import threading

PAGE = 4096
SIZE = 40 * PAGE
name, own_mount, other_mount, *directories = sys.argv[1:]


def whole(path):
    with open(path, 'rb') as file:
        return file.read()


def mapped(flags=os.O_RDWR):
    fd = os.open(here, flags)
    os.ftruncate(fd, SIZE)
    return fd, mmap.mmap(fd, SIZE)


def every_open():
    """New, empty and truncated files, and those that another host is writing."""
    def store(flags, text):
        fd, mapping = mapped(flags)
        with mapping, open(here, 'rb') as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as reader:
            mapping[-len(text):] = text
            assert reader[-len(text):] == text
            mapping.flush()
        os.close(fd)
        assert whole(there) == text.rjust(SIZE, b'\0'), text
    store(os.O_RDWR | os.O_CREAT | os.O_EXCL, b'new')
    store(os.O_RDWR | os.O_TRUNC, b'cut')
    os.unlink(here)
    writer = os.open(there, os.O_WRONLY | os.O_CREAT)
    store(os.O_RDWR, b'empty')
    store(os.O_RDWR, b'written')
    os.close(writer)


def mixed_changes():
    """Stores, writes and truncations under a lock, first by one host and then by two, while a thread reads without it."""
    pick, size, over = random.Random(1), 5 * PAGE, threading.Event()
    model = bytearray(size)
    with open(here, 'wb') as file:
        file.write(model)

    def read():
        while not over.wait(0.001):
            whole(here)
    reader, holders = threading.Thread(target=read, daemon=True), []
    reader.start()
    for path in here, there:
        fd = os.open(path, os.O_RDWR)
        os.ftruncate(fd, size)
        model = model.ljust(size, b'\0')
        holders.append((fd, mmap.mmap(fd, size)))
        assert holders[-1][1][:] == model
        for turn in range(150):
            fd, mapping = pick.choice(holders)
            fcntl.flock(fd, fcntl.LOCK_EX)
            for change in pick.choices(['store', 'write', 'truncate'], [4, 4, 1], k=4):
                start, data = pick.randrange(size - PAGE), bytes([pick.randrange(3)]) * pick.randrange(1, PAGE)
                end = start + len(data)
                if change == 'truncate':
                    os.ftruncate(fd, start)
                    model = model.ljust(start, b'\0')[:start]
                elif change == 'write':
                    os.pwrite(fd, data, start)
                    model = model.ljust(start, b'\0')
                    model[start:end] = data
                elif end <= len(model):
                    mapping[start:end] = model[start:end] = data
            got = mapping[:len(model)] if turn % 2 else os.pread(fd, size, 0)
            assert got == model, (path, turn, len(got), len(model), len(os.path.commonprefix([got, bytes(model)])))
            fcntl.flock(fd, fcntl.LOCK_UN)
    over.set()
    reader.join()


def whole_words() -> None:
    """Two hosts store into the same elements without a lock. No mapping and no read shows a value that nobody stored."""
    def race(path: str, kind: str, values: list[int], seed: int) -> None:
        pick, fd = random.Random(seed), os.open(path, os.O_RDWR)
        with mmap.mmap(fd, SIZE) as mapping, memoryview(mapping).cast(kind) as elements:
            for turn in range(20):
                for at in range(pick.randrange(9), len(elements), pick.choice([3, 7, 701])):
                    elements[at] = pick.choice(values)
                if pick.random() < 0.5:
                    mapping.flush()
                seen = set(elements if turn % 2 else memoryview(whole(path)).cast(kind))
                assert seen <= set(values), (path, kind, seed, seen - set(values))
    for kind, size in ('H', 2), ('I', 4), ('Q', 8):
        # Any mix of the last two is none of them.
        values = [0, 1, 1 << 8 * size - 8, int('5a' * size, 16), int('a5' * size, 16)]
        with open(here, 'wb') as file:
            file.truncate(SIZE)
        os.setxattr(here, 'user.regionfs.word', b'%d' % size)
        racers = [multiprocessing.get_context('fork').Process(target=race, args=(path, kind, values, size + host))
                  for host, path in enumerate([here, there])]
        for racer in racers:
            racer.start()
        for racer in racers:
            racer.join()
        assert [racer.exitcode for racer in racers] == [0, 0]
        assert set(memoryview(whole(there)).cast(kind)) == set(values)
        os.unlink(here)


def other_descriptors():
    """A mapping agrees with reads and writes of its host, also with those that pass the pages by."""
    fd, mapping = mapped(os.O_RDWR | os.O_CREAT)
    expected = bytearray(SIZE)
    writers = [os.open(here, flags) for flags in (os.O_WRONLY, os.O_RDWR, os.O_RDWR | os.O_DIRECT)]
    readers = [os.open(here, flags) for flags in (os.O_RDONLY, os.O_RDONLY | os.O_DIRECT, os.O_RDWR | os.O_APPEND)]
    for step in range(1, 19):
        at, text = step * 3001, bytes([step]) * (step * step * 250)
        mapping[at - 1:at + 1] = expected[at - 1:at + 1] = b'ss'  # the write replaces the second one
        os.pwrite(writers[step % 3], text, at)
        expected[at:at + len(text)] = text
        assert mapping[:] == expected, step
        mapping[step] = expected[step] = step
        assert os.pread(readers[step // 3 % 3], SIZE, 0) == expected, step
    os.ftruncate(fd, SIZE - 4)
    assert mapping[-5] == 0
    os.write(readers[2], b'tail')
    expected[-4:] = b'tail'
    assert mapping[:] == expected
    mapping.flush()
    assert whole(there) == expected


def locked_counter():
    """Two hosts count in one page, and each keeps a byte of its own there."""
    first = mapped(os.O_RDWR | os.O_CREAT)
    other = os.open(there, os.O_RDWR)
    hosts = [first, (other, mmap.mmap(other, SIZE))]
    for step in range(20):
        fd, mapping = hosts[step % 2]
        mapping[1 + step % 2] = step
        fcntl.flock(fd, fcntl.LOCK_EX)
        assert mapping[0] == mapping[-1] == step
        mapping[0] = mapping[-1] = step + 1
        fcntl.flock(fd, fcntl.LOCK_UN)
    assert whole(here)[:3] == whole(there)[:3] == bytes([20, 18, 19])


def fresh_reads():
    """Descriptors that can be mapped see each change of another host, and so does a mapping after an open."""
    fd = os.open(here, os.O_RDWR | os.O_CREAT)
    writer = os.open(there, os.O_RDWR)
    reader = os.open(here, os.O_RDONLY)
    expected = bytearray()
    for step in range(1, 25):
        if step % 4 == 0:
            del expected[len(expected) // 2:]
            os.ftruncate(writer, len(expected))
        else:
            at, text = len(expected) if step % 2 else 7, bytes([step]) * 3001
            os.pwrite(writer, text, at)
            expected[at:at + len(text)] = text
        assert os.pread([fd, reader, reader][step % 3], SIZE, 0) == expected, step
    mapping = mmap.mmap(fd, len(expected))
    assert mapping[:] == expected
    os.pwrite(writer, b'new', 0)
    os.close(os.open(here, os.O_RDONLY))
    assert mapping[:3] == b'new'


def appends():
    """Lines that cross pages stay whole, while the file is mapped."""
    _, mapping = mapped(os.O_RDWR | os.O_CREAT)
    assert mapping[0] == 0
    children = []
    for letter, path, mode in (b'a', here, os.O_RDWR), (b'b', here, os.O_WRONLY), (b'c', there, os.O_RDWR):
        children.append(os.fork())
        if children[-1] == 0:
            fd = os.open(path, mode | os.O_APPEND)
            os._exit(any(os.write(fd, letter * 9000 + b'\n') != 9001 for _ in range(15)))
    assert [os.waitpid(child, 0)[1] for child in children] == [0] * 3
    assert sorted(whole(here)[SIZE:].split()) == sorted([letter * 9000 for letter in (b'a', b'b', b'c')] * 15)


def padding():
    """A write of zeros behind a changed last page succeeds at once. Python's own call would hide an EINTR."""
    libc = ctypes.CDLL(None, use_errno=True)
    fd = os.open(here, os.O_RDWR | os.O_CREAT)
    os.write(fd, b'x' * 100)
    os.close(fd)
    fd = os.open(here, os.O_RDWR)
    mapping = mmap.mmap(fd, 100)

    def in_another_thread():
        thread = threading.Thread(target=mapping.flush)
        thread.start()
        thread.join()

    def lock():
        fcntl.flock(fd, fcntl.LOCK_EX)
        mapping[1] = mapping[0]
        fcntl.flock(fd, fcntl.LOCK_UN)
    steps = [mapping.flush, in_another_thread, lock, lambda: os.fsync(fd), lambda: os.close(os.dup(fd))] * 3
    for number, step in enumerate(steps):
        mapping[0] = number
        step()
        written = libc.pwrite(fd, bytes(8), ctypes.c_size_t(8), ctypes.c_long(100 + 8 * number))
        assert written == 8, (number, os.strerror(ctypes.get_errno()))
    mapping.flush()
    assert whole(there) == mapping[:] + bytes(8 * len(steps))


def uncached_padding():
    """The kernel keeps a last page that it has not read locked during a write. The node must not wait for it."""
    for data in bytes(100), b'y' * 100:
        with open(here, 'wb') as file:
            file.write(b'x' * (SIZE + 100))
        fd = os.open(here, os.O_RDWR)
        with mmap.mmap(fd, PAGE) as mapping:
            mapping[0] = ord('z')
            mapping.flush()
            os.posix_fadvise(fd, PAGE, 0, os.POSIX_FADV_DONTNEED)
            os.pwrite(fd, data, SIZE + 100)
        os.close(fd)
        assert whole(here) == whole(there) == b'z' + b'x' * (SIZE + 99) + data
        os.unlink(here)


def direct_descriptors():
    """Linux before 6.6 cannot map a descriptor whose reads and writes pass the pages by."""
    mapped(os.O_RDWR | os.O_CREAT)
    for flags in os.O_APPEND, os.O_DIRECT:
        try:
            mapping = mmap.mmap(os.open(here, os.O_RDWR | flags), SIZE)
        except OSError as error:
            assert error.errno == errno.ENODEV
            assert tuple(map(int, re.findall(r'\d+', os.uname().release)[:2])) < (6, 6)
            continue
        mapping[0] += 1
        mapping.flush()
        assert whole(there)[0] == mapping[0] > 0


def sealed():
    data = os.urandom(SIZE)
    with open(here, 'wb') as file:
        file.write(data)
    os.setxattr(here, 'user.regionfs.sealed', b'1')
    for path in here, there:
        assert mmap.mmap(os.open(path, os.O_RDONLY), SIZE, prot=mmap.PROT_READ)[:] == data


def cached_origin():
    for path in here, there:
        assert mmap.mmap(os.open(path, os.O_RDONLY), 0, prot=mmap.PROT_READ)[:] == whole(path) == b'0123456789' * 30000


def write_ahead_log():
    """SQLite's connections share the index of the log through a mapping."""
    connections = [sqlite3.connect(here, isolation_level=None) for _ in range(2)]
    assert connections[0].execute('pragma journal_mode=wal').fetchone() == ('wal',)
    connections[0].execute('create table t(x)')
    for row in range(6):
        connections[row % 2].execute('insert into t select count(*) from t')
    for connection in connections:
        connection.close()
    assert sqlite3.connect(there).execute('select x from t').fetchall() == [(row,) for row in range(6)]


def lmdb_commits():
    """LMDB reads through a mapping, and commits through a second descriptor that only writes."""
    import lmdb
    for turn, path in enumerate((there, here, there)):
        with lmdb.open(path, subdir=False, map_size=1 << 20) as database:
            for key in range(4 * turn, 4 * turn + 4):
                with database.begin(write=True) as change:
                    change.put(b'%d' % key, b'value')
                assert database.stat()['entries'] == key + 1


for directory in directories:
    print('in', directory, flush=True)
    here, there = (f'{mount}/{directory}/{name}' for mount in (own_mount, other_mount))
    globals()[name]()
