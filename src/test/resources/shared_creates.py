"""Programs of SharedCreatesIT. Arguments: a function, one directory as two hosts see it, a number."""
import errno
import itertools
import os
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

NOBODY = 65534
numbers = itertools.count()


def write(path, data, flags=os.O_TRUNC):
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags, 0o666)
    try:
        os.write(fd, data)
        return os.fstat(fd)
    finally:
        os.close(fd)


def read(path):
    with open(path, 'rb') as file:
        return file.read()


def error(call, *arguments):
    try:
        call(*arguments)
    except OSError as e:
        return e.errno
    return 0


def warm(directory, files=12):
    """Makes so many files that the node holds their closes back."""
    for _ in range(files):
        write(f'{directory}/warm-{next(numbers)}', b'w')


def both(work, a, b):
    with ThreadPoolExecutor(2) as threads:
        return list(threads.map(work, (a, b), ('a', 'b')))


def many(a, b, files):
    def make(directory, host):
        for i in range(files):
            assert write(f'{directory}/{host}{i}', b'x' * 1000).st_size == 1000
    both(make, a, b)


def existing(a, b, _):
    write(f'{b}/file', b'one')
    write(f'{b}/target', b'')
    os.symlink('target', f'{b}/link')
    os.mkdir(f'{b}/sub')
    warm(a)
    write(f'{a}/file', b'two', os.O_APPEND)
    assert read(f'{b}/file') == b'onetwo'
    warm(a)
    assert error(write, f'{a}/file', b'', os.O_EXCL) == errno.EEXIST
    warm(a)
    write(f'{a}/link', b'linked')
    assert read(f'{b}/target') == b'linked'
    warm(a)
    assert error(write, f'{a}/sub', b'') == errno.EISDIR
    warm(a)
    write(f'{a}/./sub/sub', b'below')
    assert read(f'{b}/sub/sub') == b'below'
    # A name that the kernel has in use is not dropped.
    with open(f'{a}/file', 'rb') as held:
        warm(a)
        write(f'{a}/file', b'three')
        assert os.readlink(f'/proc/self/fd/{held.fileno()}') == f'{a}/file'


def as_nobody(directory, work):
    """Relative paths, because nobody may not search the directories above the mount."""
    os.chdir(directory)
    os.setegid(NOBODY)
    os.seteuid(NOBODY)
    try:
        return work()
    finally:
        os.seteuid(0)
        os.setegid(0)


def acl(nobody):
    anybody = 0xffffffff
    entries = [(1, 7, anybody), (2, nobody, NOBODY), (4, 7, anybody), (16, 7, anybody), (32, 7, anybody)]
    return struct.pack('<I', 2) + b''.join(struct.pack('<HHI', *entry) for entry in entries)


def rights(a, b, _):
    os.umask(0)
    for i, (permit, forbid, close) in enumerate([
        (lambda: os.chmod(b, 0o777), lambda: os.chmod(b, 0o755), lambda: os.chmod(b, 0o700)),
        [lambda bits=bits: os.setxattr(b, 'system.posix_acl_access', acl(bits)) for bits in (7, 5, 0)],
    ]):
        write(f'{b}/old{i}', b'')
        permit()
        as_nobody(a, lambda: warm('.'))
        forbid()
        assert as_nobody(a, lambda: error(write, './new', b'')) == errno.EACCES
        assert as_nobody(a, lambda: error(write, f'./old{i}', b'kept')) == 0
        assert read(f'{b}/old{i}') == b'kept'
        close()
        assert as_nobody(a, lambda: error(write, f'./old{i}', b'')) == errno.EACCES


def times(a, b, _):
    for i in range(5):
        warm(a, 3)
        os.mkdir(f'{b}/sub{i}')
        made = write(f'{a}/file{i}', b'x' * i)
        here, there = os.stat(a), os.stat(b)
        assert (here.st_nlink, here.st_mtime_ns) == (3 + i, there.st_mtime_ns), (here, there)
        # Its close has not been sent yet.
        seen = os.stat(f'{b}/file{i}')
        assert (seen.st_size, seen.st_mtime_ns) == (i, made.st_mtime_ns), (seen, made)
        write(f'{a}/file{i}', b'a', os.O_APPEND)
        write(f'{b}/file{i}', b'b', os.O_APPEND)
        assert read(f'{a}/file{i}') == b'x' * i + b'ab'
    warm(a, 3)
    with open(f'{a}/open', 'wb') as file:
        os.chmod(f'{b}/open', 0o600)
        assert os.fstat(file.fileno()).st_mode & 0o777 == 0o600
        os.unlink(f'{b}/open')
        assert os.fstat(file.fileno()).st_nlink == 0


def fight(a, b, names):
    def take(directory, host):
        won = set()
        for i in range(names):
            warm(directory, 1)
            result = error(write, f'{directory}/lock{i}', host.encode(), os.O_EXCL)
            assert result in (0, errno.EEXIST), result
            won |= {i} if result == 0 else set()
            write(f'{directory}/log{i}', host.encode(), os.O_APPEND)
        return won
    first, second = both(take, a, b)
    assert first ^ second == set(range(names))
    assert all(sorted(read(f'{a}/log{i}')) == list(b'ab') for i in range(names))


def churn(a, b, rounds):
    """A name comes and goes, also between the kernel's two attempts at one open."""
    def work(directory, _):
        for _ in range(rounds):
            write(f'{directory}/name', b'x', os.O_APPEND)
            assert error(os.unlink, f'{directory}/name') in (0, errno.ENOENT)
    both(work, a, b)


globals()[sys.argv[1]](sys.argv[2], sys.argv[3], int(sys.argv[4]))
print('ok')
