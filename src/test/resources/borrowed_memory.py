"""Programs of BorrowedMemoryCases. Arguments: a function, the mounts of owner and borrower, and directories."""
import errno
import fcntl
import mmap
import os
import resource
import sys
import time

SIZE = 1 << 20
FAR = (64 << 10) // 8  # a word of the second stripe
name, own_mount, other_mount, *directories = sys.argv[1:]


def words(fd, **how):
    return memoryview(mmap.mmap(fd, SIZE, **how)).cast('q')


def lend():
    fd = os.open(here, os.O_RDWR | os.O_CREAT)
    os.ftruncate(fd, SIZE)
    return words(fd)


def read(fd, index):
    return int.from_bytes(os.pread(fd, 8, index * 8), sys.byteorder)


def write(fd, index, word):
    os.pwrite(fd, word.to_bytes(8, sys.byteorder), index * 8)


def soon(condition):
    """The kernel's own write-back comes after 30 s."""
    end = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.001)


def exchange(memory, borrower, word):
    memory[FAR] = word
    soon(lambda: read(borrower, FAR) == word)
    write(borrower, FAR + 1, word)
    soon(lambda: memory[FAR + 1] == word)


def each_open():
    memory = lend()
    for word in range(1, 9):
        memory[0] = memory[FAR] = word
        borrower = os.open(there, os.O_RDONLY if word < 5 else os.O_RDWR)
        assert (read(borrower, 0), read(borrower, FAR)) == (word, word)
        if word % 2:
            os.close(borrower)


def both_ways():
    memory = lend()
    borrower = os.open(there, os.O_RDWR)
    for word in range(1, 5):
        exchange(memory, borrower, word)


def reader_first():
    with open(here, 'wb') as file:
        file.truncate(SIZE)
    borrowed = words(os.open(there, os.O_RDONLY), prot=mmap.PROT_READ)
    assert borrowed[FAR] == 0
    memory = lend()
    for word in (1, 2):
        memory[FAR] = word
        soon(lambda: borrowed[FAR] == word)


def pages_stay():
    memory = lend()
    borrower = os.open(there, os.O_RDWR)
    exchange(memory, borrower, 1)

    def undisturbed():
        assert memory[-1] == 0
        exchange(memory, borrower, memory[FAR] + 1)
        before = resource.getrusage(resource.RUSAGE_SELF).ru_majflt
        return memory[-1] == 0 and resource.getrusage(resource.RUSAGE_SELF).ru_majflt == before
    soon(undisturbed)  # the end of the owner's lease may drop them once


def sent():
    writer = os.open(here, os.O_WRONLY | os.O_CREAT)
    os.write(writer, b'0')
    senders = [os.open(there, flags) for flags in (os.O_RDONLY, os.O_RDWR)]
    out, into = os.pipe()
    for sender, text in zip(senders * 2, (b'1', b'2', b'33', b'444')):
        os.pwrite(writer, text, 0)
        soon(lambda: os.read(out, os.sendfile(into, sender, 0, 9)) == text)


def truncated_after_a_failure():
    """The kernel's own truncation is ignored, and the program's is made."""
    with open(here, 'wb') as file:
        file.write(b'here')
    for flags, size in ((0, 2), (os.O_DIRECT, 1), (os.O_DIRECT, 99)):
        fd = os.open(there, os.O_RDWR | flags)
        fcntl.fcntl(fd, fcntl.F_SETFL, os.O_DIRECT)
        os.truncate(here, 14)
        try:
            os.pwrite(fd, b'x', 1 << 47)
            raise AssertionError('written')
        except OSError as error:
            assert error.errno == errno.EFBIG
        assert os.path.getsize(here) == 14
        os.ftruncate(fd, size)
        assert os.path.getsize(here) == size
        os.close(fd)


def owner():
    memory = lend()
    memory[0] = 42
    print('ready', flush=True)
    sys.stdin.read()
    soon(lambda: memory[1])
    print(memory[1])


def restarted():
    """Waits for a line after each restart."""
    memory = lend()
    borrower = os.open(there, os.O_RDWR)
    exchange(memory, borrower, 1)
    print('ready', flush=True)
    for word, _ in enumerate(sys.stdin, 2):
        exchange(memory, borrower, word)
        print('ready', flush=True)


os.umask(0)
for directory in directories:
    here, there = (f'{mount}/{directory}/{name}' for mount in (own_mount, other_mount))
    globals()[name]()
