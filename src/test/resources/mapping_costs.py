"""mapping_costs.py PROGRAM HERE HOME THIRD: runs on the host of HERE. The three are one directory in three mounts."""
import contextlib
import fcntl
import mmap
import os
import sys
import time

MIB = 1 << 20
program, *directories = sys.argv[1:]
here, home, third = (f'{directory}/{program}' for directory in directories)


def on_the_wire(column):
    with open('/proc/net/dev') as interfaces:
        return sum(int(line.split()[column]) for line in interfaces if 'eth' in line)


def create(size):
    with open(home, 'wb') as file:
        file.write(bytes(size))


def scattered_stores():
    """Each pattern changes every page, but leaves gaps."""
    size = 4 * MIB
    for pattern in b'\1\2\0\0', b'\3\0', b'\4' * 255 + b'\0', b'\5' + bytes(1023):
        create(size)
        data = pattern * (size // len(pattern))
        with open(here, 'r+b') as file, mmap.mmap(file.fileno(), 0) as memory:
            before = on_the_wire(9)
            memory[:] = data
            memory.flush()
            sent = on_the_wire(9) - before
        with open(third, 'rb') as file:
            assert file.read() == data
        print(f'a pattern of {len(pattern)}: {sent / size:.3f} times the bytes')
        assert sent <= 1.25 * size
        os.unlink(home)


def small_writes():
    """The reader touches all its pages, and asks for the file's attributes. The first write ends its lease."""
    size, writes = 48 * MIB, 4
    create(size)
    for mode, access in ('rb', mmap.ACCESS_READ), ('r+b', mmap.ACCESS_WRITE):
        for writer in home, third:
            with open(here, mode) as file, mmap.mmap(file.fileno(), 0, access=access) as memory:
                memory[::mmap.PAGESIZE]
                before = on_the_wire(1)
                for at in range(8, size, size // writes + 65536):
                    value, deadline = memory[at] + 1, time.time() + 60
                    descriptor = os.open(writer, os.O_WRONLY)
                    os.pwrite(descriptor, bytes([value]), at)
                    os.close(descriptor)
                    while memory[at] != value:
                        assert time.time() < deadline, 'a write does not show'
                        time.sleep(0.01)
                    os.fstat(file.fileno())
                    memory[::mmap.PAGESIZE]
                share = (on_the_wire(1) - before) / writes / size
            print(f'{mode}, written at {writer}: {share:.2%} of the mapping for each write')
            assert share <= 0.01
    os.unlink(home)


def updates():
    """However a program brings its mapping up to date, it sees the write at once, and fetches only that page."""
    size, writes = 16 * MIB, 4

    def lock(file):
        fcntl.lockf(file, fcntl.LOCK_SH, 8)
        fcntl.lockf(file, fcntl.LOCK_UN, 8)

    def map_again(mode, access):
        with open(here, mode) as file:
            file.seek(0, os.SEEK_END)
            mmap.mmap(file.fileno(), 0, access=access).close()

    ways = {
        'a lock': lock,
        'getxattr': lambda file: os.getxattr(file.fileno(), 'user.regionfs.refresh'),
        'setxattr': lambda file: os.setxattr(file.fileno(), 'user.regionfs.refresh', b''),
        'an open to write': lambda file: os.close(os.open(here, os.O_WRONLY)),
        'a mapping to read': lambda file: map_again('rb', mmap.ACCESS_READ),
        'a mapping to store': lambda file: map_again('r+b', mmap.ACCESS_WRITE),
    }
    create(size)
    for mode, access in ('rb', mmap.ACCESS_READ), ('r+b', mmap.ACCESS_WRITE):
        for writer in home, third:
            with open(here, mode) as file, mmap.mmap(file.fileno(), 0, access=access) as memory, open(writer, 'r+b', 0) as far:
                for _ in range(2):
                    memory[::mmap.PAGESIZE]
                    time.sleep(0.2)
                for name, update in ways.items():
                    before = on_the_wire(1)
                    for at in range(8, size, size // writes + 65536):
                        value = (memory[at] + 1) % 256
                        os.pwrite(far.fileno(), bytes([value]), at)
                        if access == mmap.ACCESS_WRITE:
                            memory[at + 1] = value
                        update(file)
                        assert memory[at] == value, f'{mode}, written at {writer}: stale after {name}'
                        memory[::mmap.PAGESIZE]
                    share = (on_the_wire(1) - before) / writes / size
                    print(f'{mode}, written at {writer}, {name}: {share:.2%} of the mapping for each write')
                    assert share <= 0.01
    os.unlink(home)


def mapped_again():
    """Between two rounds nothing is open. Both hosts store into one page, so its twin has to be right."""
    size, rounds, before = 16 * MIB, 6, 0
    create(size)
    with open(third, 'r+b', 0) as far:
        for step in range(1, rounds + 2):
            with open(here, 'r+b') as file:
                file.seek(0, os.SEEK_END)
                with mmap.mmap(file.fileno(), 0) as memory:
                    pages = memory[::mmap.PAGESIZE]
                    assert [pages[256 * done] for done in range(step)] == list(range(step)), f'stale in round {step}'
                    os.pwrite(far.fileno(), bytes([step]), step * MIB)
                    memory[step * MIB + 1] = step
                    memory.flush()
            assert os.pread(far.fileno(), 2, step * MIB) == bytes([step, step])
            time.sleep(0.1)
            before = before or on_the_wire(1)
    share = (on_the_wire(1) - before) / rounds / size
    print(f'{share:.2%} of the mapping for each round')
    assert share <= 0.01
    os.unlink(home)


def stored_alone():
    """The only writer changes the file's times, and asks for them."""
    size = 16 * MIB
    create(size)
    time.sleep(0.5)  # until the service has heard of the close, opens are not cached
    with open(here, 'r+b') as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[::mmap.PAGESIZE]
        before = on_the_wire(1)
        for step in range(1, 5):
            memory[0] = step
            memory.flush()
            os.fstat(file.fileno())
            memory[::mmap.PAGESIZE]
        assert on_the_wire(1) - before <= 0.04 * size, on_the_wire(1) - before
    os.unlink(home)


def sent_after_a_write():
    """Only mappings keep their pages when a lease ends. A descriptor that sends must not, even beside a mapping."""
    size = 4 * MIB
    out, into = os.pipe()
    for beside_a_mapping in [False, True] * 3:
        create(size)
        time.sleep(0.5)  # until the service has heard of the close, opens are not cached
        with contextlib.ExitStack() as stack:
            if beside_a_mapping:
                mapped = stack.enter_context(open(here, 'rb'))
                stack.enter_context(mmap.mmap(mapped.fileno(), 0, access=mmap.ACCESS_READ))[::mmap.PAGESIZE]
            sender = stack.enter_context(open(here, 'rb'))
            sender.read()
            descriptor = os.open(home, os.O_WRONLY)
            os.pwrite(descriptor, b'new', 0)
            os.close(descriptor)
            os.sendfile(into, sender.fileno(), 0, 3)
            assert os.read(out, 3) == b'new', f'beside a mapping: {beside_a_mapping}'
        os.unlink(home)


globals()[program]()
