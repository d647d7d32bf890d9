"""Readers race with changes of a file's size: racing_readers.py SEED CHANGES HOME'S-DIRECTORY OTHER-HOST'S [BASE]

Each word of 8 bytes names its offset and the change that wrote it, and has no zero byte. One writer announces each change
before it begins and after it has returned. So a reader knows the versions of the file that existed during its call. The size
must lie between theirs, and each word must be from one of them.

All offsets count from BASE. A file first gets that much memory, so it spills over if a host has less.
"""
import ctypes
import mmap
import multiprocessing
import os
import random
import sys
import time
import traceback

BASE = int(sys.argv[5]) if len(sys.argv) > 5 else 0
WORD = 8
LARGEST = 160 << 10
PUNCH_HOLE = 3
libc = ctypes.CDLL(None, use_errno=True)
libc.fallocate.argtypes = ctypes.c_int, ctypes.c_int, ctypes.c_long, ctypes.c_long

GROWING = ['append'] * 4 + ['extend'] * 3 + ['gap', 'lengthen', 'allocate']
LOADS = {
    'appends': ['append'],
    'growth': GROWING,
    'truncations': GROWING + ['overwrite', 'punch', 'shorten', 'shorten'],
}


def words(change, start, end):
    return b''.join(b'%04x%04x' % (at // WORD, change) for at in range(start, end, WORD))


def plan(pick, kinds, count):
    """The changes, and the file after each. Number 0 fills the new file to just below the end of a stripe."""
    file = bytearray(words(0, 0, 60_000))
    changes, versions = [None], [bytes(file)]
    while len(changes) <= count and len(file) < LARGEST:
        kind, size = pick.choice(kinds), len(file)
        length = WORD * pick.randint(1, pick.choice([12, 12, 12, 40, 700]))
        inside = max(0, size - WORD * pick.randint(1, pick.choice([30, 30, 1500])))
        start = inside if kind in ('overwrite', 'punch', 'shorten') else size + WORD * pick.randint(1, 60) * (kind == 'gap')
        end = start + length
        if kind == 'shorten':
            del file[start:]
        elif kind == 'punch':
            file[start:end] = bytes(min(end, size) - start)
        else:
            file += bytes(max(0, end - size))
            if kind not in ('lengthen', 'allocate'):
                file[start:end] = words(len(changes), start, end)
        changes.append((kind, start, end))
        versions.append(bytes(file))
    return changes, versions


class Race:
    def __init__(self, seed, load, count, paths, writers):
        self.seed, self.load, self.paths, self.writers = seed, load, paths, writers
        self.changes, self.versions = plan(random.Random(seed), LOADS[load], count)
        self.begun, self.done, self.over = (multiprocessing.RawValue('i') for _ in range(3))

    def create(self):
        with open(self.paths[bool(BASE)], 'wb', buffering=0) as file:  # at its home it might get passthrough, and could not spill
            assert file.write(b'.' * BASE + self.versions[0]) == BASE + len(self.versions[0])
            assert not BASE or libc.fallocate(file.fileno(), PUNCH_HOLE, 0, BASE) == 0

    def write(self):
        pick = random.Random(self.seed)
        modes = os.O_RDWR, os.O_WRONLY, os.O_WRONLY | os.O_APPEND
        files = [[os.open(self.paths[host], mode) for mode in modes] for host in self.writers]
        for number, (kind, start, end) in enumerate(self.changes[1:], 1):
            cached, direct, appending = pick.choice(files)
            file, data = pick.choice([cached, direct]), self.versions[number][start:end]
            if file == cached and len(files) > 1:
                os.fstat(file)  # the kernel zeroes its pages from the size that it last saw, before it tells the node
            self.begun.value = number
            if kind == 'append':
                assert os.write(appending, data) == len(data)
            elif kind in ('shorten', 'lengthen'):
                os.ftruncate(file, BASE + len(self.versions[number]))
            elif kind in ('punch', 'allocate'):
                assert libc.fallocate(file, PUNCH_HOLE * (kind == 'punch'), BASE + start, end - start) == 0, ctypes.get_errno()
            else:
                assert os.pwrite(file, data, BASE + start) == len(data)
            self.done.value = number
            time.sleep(pick.choice([0, 0.0005, 0.002]))
            if self.over.value:
                break
        for file in sum(files, []):
            os.close(file)

    def check(self, got, offset, first, last):
        versions = self.versions[first:last + 1]
        if any(got == version[offset:] for version in versions):
            return
        during = f'after change {first} {self.changes[first]}, during {self.changes[first + 1:last + 1][:8]}'
        sizes = [max(offset, len(version)) for version in versions]
        assert min(sizes) <= offset + len(got) <= max(sizes), f'the file ends at {offset + len(got)}, not {sizes[:9]}, {during}'
        for at in range(offset, offset + len(got), WORD):
            word = got[at - offset:at - offset + WORD]
            assert any(word == version[at:at + WORD] for version in versions), f'{word} at {at} of {offset + len(got)}, {during}'

    def read(self, host, how, index, ready):
        pick = random.Random(f'{self.seed} {index}')
        path = self.paths[host]
        os.stat(path)
        file = os.open(path, os.O_RDONLY | os.O_DIRECT * (how == 'direct'))
        os.pread(file, 2 * LARGEST, BASE)
        ready.wait(120)
        over = False
        while not over:
            over, first = self.over.value, self.done.value
            offset = max(0, len(self.versions[first]) - WORD * pick.choice([1, 1, 40, 1500]))
            if how == 'mapped':
                if pick.random() < .5:  # an open can be the first to see a new size
                    os.close(file)
                    file = os.open(path, os.O_RDONLY)
                size = os.fstat(file).st_size
                with mmap.mmap(file, size, access=mmap.ACCESS_READ) as mapped:
                    got = mapped[BASE + offset:]
            else:
                got = os.pread(file, 2 * LARGEST, BASE + offset)
            self.check(got, offset, first, self.begun.value)
            time.sleep(pick.choice([0, 0, 0.001]))

    def reader(self, host, how, index, ready):
        try:
            self.read(host, how, index, ready)
        except Exception:
            self.over.value = 1
            ready.abort()
            sys.exit(f'{how} reader on host {host}: {traceback.format_exc(0)}')

    def run(self, host):
        # A mapping of a file that shrinks raises SIGBUS on any filesystem.
        kinds = ['cached', 'cached', 'direct'] + ['mapped'] * (self.load != 'truncations')
        ready = multiprocessing.Barrier(len(kinds) + 1)
        readers = [multiprocessing.Process(target=self.reader, args=(host, how, i, ready)) for i, how in enumerate(kinds)]
        for reader in readers:
            reader.start()
        try:
            ready.wait(120)
            self.write()
        finally:
            self.over.value = 1
            for reader in readers:
                reader.join()
        return [reader.exitcode for reader in readers]


def main(seed, count, *directories):
    home, other = 0, 1
    races = []
    for load in LOADS:
        for reading, writers in (other, [other]), (other, [home]), (other, [home, other]), (home, [home, other]):
            name = f'{seed}-{load}-read-on-{reading}-written-on-' + '-'.join(map(str, writers))
            race = Race(name, load, int(count), [f'{directory}/{name}' for directory in directories], writers)
            race.create()
            races.append((race, reading))
    time.sleep(1.5)  # a file that has just been written gets no lease, and so no cached descriptor
    failed = False
    for race, reading in races:
        began = time.monotonic()
        exits = race.run(reading)
        print(race.seed, f'FAILED {exits}' if any(exits) else 'ok', f'{time.monotonic() - began:.1f} s', flush=True)
        failed |= any(exits)
        os.remove(race.paths[home])
    sys.exit(failed)


if __name__ == '__main__':
    multiprocessing.set_start_method('fork')
    main(*sys.argv[1:5])
