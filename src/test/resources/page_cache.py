"""Programs of PageCacheIT. Arguments: a function, one file as its home and as this host see it, this node's process."""
import concurrent.futures
import errno
import fcntl
import mmap
import multiprocessing
import os
import re
import signal
import struct
import sys
import time
import urllib.request

PAGE = 4096
KERNEL = tuple(map(int, re.findall(r'\d+', os.uname().release)[:2]))
name, there, here, node = sys.argv[1:]


def metric(pattern):
    text = urllib.request.urlopen('http://127.0.0.1:9470/metrics').read().decode()
    return sum(float(value) for value in re.findall('^regionfs_' + pattern + r'\S* (\S+)$', text, re.M))


def cost():
    return metric('requests_seconds_count{[^}]*"read"'), metric('read_bytes_total')


def until(what, condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, what
        time.sleep(0.02)


def is_cached(fd):
    """Direct descriptors send a request for each read."""
    os.pread(fd, 1, 0)
    before = cost()
    os.pread(fd, 1, 0)
    return cost() == before


def cached(data, flags=os.O_RDONLY):
    """Makes the file. Until the service has heard of its close, opens are direct."""
    with open(there, 'wb') as file:
        file.write(data)
    found = []

    def attempt():
        os.stat(here)
        found[:] = [os.open(here, flags)]
        return is_cached(found[0]) or os.close(found[0])
    until('a cached open', attempt)
    assert whole(found[0]) == data
    return found[0]


def whole(fd):
    return os.pread(fd, 16 << 20, 0)


def refaults():
    """How many pages the kernel has read again after it had reclaimed them."""
    with open('/proc/vmstat') as file:
        return int(re.search(r'workingset_refault\w*file (\d+)', file.read())[1])


def free(work):
    """The kernel may reclaim pages, and a busy machine may lose its lease.

    A file that is opened without a lease is not cached, so a gap in the node's lease spoils the first pass too.
    """
    for _ in range(5):
        until('the node has a lease', lambda: metric('cache_lease_age_seconds') > 0)
        began = time.monotonic()
        work()
        recalls, reclaimed, before = metric('page_cache_recalls_total'), refaults(), cost()
        work()
        reads, moved = (now - then for now, then in zip(cost(), before))
        pages = max(reads, moved / PAGE)
        if pages <= refaults() - reclaimed:
            return
        lasted = metric('cache_lease_age_seconds') >= time.monotonic() - began
        if lasted and metric('page_cache_recalls_total') == recalls:
            time.sleep(2)  # each processor adds its last refaults to /proc/vmstat only once a second
            assert pages <= refaults() - reclaimed, f'{reads} reads, {moved} bytes'
    raise AssertionError('no lease lasts, or no page')


def read_once():
    os.close(cached(b'text'))


def read_again():
    data = os.urandom(3 << 20)
    os.close(cached(data))

    def read_and_map():
        with open(here, 'rb') as file:
            assert file.read() == data
            with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapping:
                assert mapping[:] == data
        time.sleep(3)  # longer than a lease, and than the delay of the access time
    free(read_and_map)
    assert metric('page_cache_hits_total') > 0
    assert not is_cached(os.open(here, os.O_RDONLY | os.O_DIRECT))


def only_writer():
    data = bytearray(os.urandom(64 * PAGE))
    fd = cached(data, os.O_RDWR)

    def read_under_lock():
        fcntl.lockf(fd, fcntl.LOCK_SH)
        assert whole(fd) == data
        fcntl.lockf(fd, fcntl.LOCK_UN)
    for _ in range(5):  # the first locks may drop the pages
        read_under_lock()
    free(read_under_lock)
    direct, other = os.open(here, os.O_WRONLY), None
    for step in range(60):
        other = os.open(there, os.O_RDWR) if step == 20 else other
        at, text = step * 3001, os.urandom(step * 1500 + 1)
        os.pwrite([fd, direct, other or fd][step % 3], text, at)
        data[at:at + len(text)] = text
        assert whole(fd) == data, step
    assert whole(other) == data
    os.close(other)
    until('the lease is back', lambda: is_cached(fd))


def only_writer_in_own_directory():
    global there, here
    os.mkdir(there)
    there, here = there + '/file', here + '/file'
    os.close(cached(b'text'))
    for i in range(20):  # this host asks for the directory
        os.close(os.open(f'{here}.{i}', os.O_CREAT))
        time.sleep(0.1)
    fd = os.open(here, os.O_RDWR)
    free(lambda: whole(fd))
    os.pwrite(os.open(there, os.O_WRONLY), b'more text', 0)
    assert whole(fd) == b'more text'


def streamed():
    fd = cached(b'text', os.O_RDWR)
    for at in range(0, 20 << 20, 1 << 20):
        os.pwrite(fd, b's' * (1 << 20), at)
    assert whole(fd) == b's' * (16 << 20)
    assert is_cached(os.open(here, os.O_RDWR)) == (KERNEL < (6, 6))  # there it could not be mapped otherwise


def stores_after_writes():
    fd = cached(b'a' * 3 * PAGE, os.O_RDWR)
    mapping = mmap.mmap(fd, 0)
    assert mapping[0] == ord('a')
    os.pwrite(fd, b'b' * (PAGE + 10), 0)
    mapping[5] = mapping[PAGE + 5] = ord('a')  # as it was read, but not as it was written
    fcntl.flock(fd, fcntl.LOCK_EX)
    expected = bytearray(b'b' * (PAGE + 10) + b'a' * (2 * PAGE - 10))
    expected[5] = expected[PAGE + 5] = ord('a')
    assert whole(os.open(there, os.O_RDONLY)) == expected
    mapping[-1] = expected[-1] = ord('c')
    os.pwrite(os.open(there, os.O_WRONLY), b'd', 2 * PAGE)
    expected[2 * PAGE] = ord('d')
    assert whole(fd) == expected


def failed_direct_write():
    fd = cached(b'here', os.O_RDWR)
    fcntl.fcntl(fd, fcntl.F_SETFL, os.O_DIRECT)
    os.pwrite(os.open(there, os.O_WRONLY), b' and there', 4)
    try:
        os.pwrite(fd, b'x', 1 << 47)
        raise AssertionError('written')
    except OSError as error:
        assert error.errno == errno.EFBIG
    assert whole(fd) == b'here and there'


def failed_cached_write():
    fd = cached(b'a' * PAGE, os.O_RDWR)
    last = (1 << 47) - 2 * PAGE
    os.pwrite(fd, b'a' * PAGE, last)
    mapping = mmap.mmap(fd, PAGE, offset=last)
    assert mapping[0] == ord('a')
    try:
        os.pwrite(fd, b'b' * 3 * PAGE, last)
        raise AssertionError('written')
    except OSError as error:
        assert error.errno == errno.EFBIG
    assert mapping[:] == b'a' * PAGE
    mapping[0] = ord('c')
    mapping.flush()
    assert os.pread(os.open(there, os.O_RDONLY), PAGE, last) == b'c' + b'a' * (PAGE - 1)


def copied_at_home():
    os.close(cached(b'old'))
    source, target = os.open(there, os.O_RDONLY), os.open(there + '.copy', os.O_RDWR | os.O_CREAT)
    os.pwrite(os.open(here, os.O_WRONLY), b' and new', 3)
    while os.copy_file_range(source, target, 1 << 30):
        pass
    assert whole(target) == b'old and new'


def copied_to_another_mount():
    """The kernel sends no request for such a copy, nor for one that begins at the end that it knows."""
    with open(there, 'wb') as file:
        file.write(b'x' * 400000)
    source, target = os.open(there, os.O_RDONLY), os.open(here + '.copy', os.O_RDWR | os.O_CREAT)
    for text in b'y' * 300001, b'z':
        os.write(os.open(here, os.O_WRONLY | os.O_APPEND), text)
        if KERNEL < (6, 9) or os.environ.get('REGIONFS_WITHOUT'):  # no passthrough
            os.fstat(source)
        while os.copy_file_range(source, target, 1 << 30):
            pass
        assert whole(target) == whole(source)


def beside_readers(first, change, is_right):
    """Each reader checks its read against the steps that had ended before it, and begun before its end."""
    fd = cached(first)
    ended, begun, stop = (multiprocessing.Value('q', 0, lock=False) for _ in range(3))

    def read():
        while not stop.value:
            least = ended.value
            found = os.pread(fd, 1 << 16, 0)
            assert is_right(found, least, begun.value), (least, begun.value, len(found), found.count(0))
    readers = [multiprocessing.get_context('fork').Process(target=read, daemon=True) for _ in range(3)]
    for reader in readers:
        reader.start()
    writer = os.open(there, os.O_WRONLY)
    for step in range(1, 101):
        begun.value = step
        change(writer, step)
        ended.value = step
        time.sleep(0.005)
    stop.value = 1
    for reader in readers:
        reader.join()
        assert reader.exitcode == 0


def overwritten():
    beside_readers(bytes(2 * PAGE), lambda fd, step: os.pwrite(fd, struct.pack('q', step), 5000),
                   lambda found, least, most: least <= struct.unpack_from('q', found, 5000)[0] <= most)


def extended():
    beside_readers(b'x', lambda fd, step: os.pwrite(fd, b'x' * 99, step * 99 - 98),
                   lambda found, least, most: least * 99 < len(found) <= most * 99 + 1 and 0 not in found)


def truncated():
    beside_readers(b'x' * 60000, lambda fd, step: os.ftruncate(fd, 60000 - step * 99),
                   lambda found, least, most: least * 99 <= 60000 - len(found) <= most * 99)


def stopped():
    fd = cached(b'old')
    os.kill(int(node), signal.SIGSTOP)
    try:
        os.pwrite(os.open(there, os.O_WRONLY), b'new text', 0)
        reader = os.fork()
        if reader == 0:
            os._exit(whole(fd) != b'new text')
        time.sleep(0.2)
    finally:
        os.kill(int(node), signal.SIGCONT)
    assert os.waitpid(reader, 0)[1] == 0


def sent_and_copied():
    fd = cached(b'old')
    other = os.open(here, os.O_RDONLY)
    writer = os.open(there, os.O_WRONLY)
    os.pwrite(writer, b'new', 0)
    out, into = os.pipe()
    assert os.sendfile(into, fd, 0, 100) == 3 and os.read(out, 100) == b'new'
    time.sleep(0.5)  # the pages of that call are dropped first
    os.posix_fadvise(other, 0, 0, os.POSIX_FADV_WILLNEED)
    time.sleep(0.2)
    os.pwrite(writer, b'NEW', 0)
    until('pages that were read ahead are gone', lambda: os.sendfile(into, other, 0, 100) and os.read(out, 100) == b'NEW')
    for source in fd, os.open(here, os.O_RDONLY):
        size = os.fstat(source).st_size
        os.pwrite(writer, b'+' * 10000, size)
        target = os.open(here + '.copy', os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        while os.copy_file_range(source, target, 1 << 30):
            pass
        assert whole(target) == whole(source)
        os.pwrite(writer, b'more', size + 10000)
        until('a copy that had reached the end goes on', lambda: os.copy_file_range(source, target, 100) == 4)


def read_at_random():
    data = os.urandom(8 << 20)
    fd = cached(data)
    os.close(os.open(here, os.O_RDWR))  # drops the pages
    until('the lease is back', lambda: is_cached(fd))
    for _ in range(2):
        before = cost()[0]
        for step in range(2048):
            at = step * 1237 % 2048 * PAGE
            assert os.pread(fd, PAGE, at) == data[at:at + PAGE]
            time.sleep(0.001 if step < 200 else 0)
        assert cost()[0] - before < 1024
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)  # as if memory were short


def killed():
    fd = cached(bytes(8 << 20))
    readers = []
    for _ in range(4):
        readers.append(os.fork())
        try:
            while readers[-1] == 0:
                for at in range(0, 8 << 20, 1 << 16):
                    os.pread(fd, 1 << 16, at)
        except OSError as error:
            os._exit(error.errno not in (errno.ENOTCONN, errno.ECONNABORTED))
    os.open(there, os.O_WRONLY)
    before = cost()[0]
    until('pages are dropped and read', lambda: cost()[0] > before + 100)
    os.kill(int(node), signal.SIGKILL)
    assert [os.waitpid(reader, 0)[1] for reader in readers] == [0] * 4


def epochs():
    """The arguments are a directory of samples, and its cached or sealed copy."""
    def compare(sample):
        with open(f'{there}/{sample}', 'rb') as original, open(f'{here}/{sample}', 'rb') as copy:
            assert copy.read() == original.read(), sample

    with concurrent.futures.ThreadPoolExecutor(64) as readers:
        free(lambda: list(readers.map(compare, os.listdir(there))))


def kept_beyond_a_lease():
    """A chmod ends the lease as a full table does. Changes must show although size and mtime are as before."""
    def read():
        with open(here, 'rb') as file:
            return file.read()

    def needs_no_read():
        assert read() == data
        os.chmod(there, os.stat(there).st_mode ^ 1)
        before = cost()
        assert read() == data
        return cost() == before

    data = os.urandom(10_000)
    os.close(cached(data))
    for path, truncates in (there, False), (here, False), (there, True), (here, True):
        until('the pages outlast their lease', needs_no_read)
        times = os.stat(path)
        if truncates:
            kept = len(data.rstrip(b'\0')) // 2
            os.truncate(path, kept)
            os.truncate(path, len(data))
            data = data[:kept].ljust(len(data), b'\0')
        else:
            with open(path, 'r+b') as file, mmap.mmap(file.fileno(), 0) as pages:
                pages[:] = data = os.urandom(len(data))
        os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))
    until('the pages outlast their lease', needs_no_read)


globals()[name]()
