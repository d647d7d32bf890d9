"""Stores into mappings race with a file's growth: mapped_writers.py SEED RECORDS DIRECTORY DIRECTORY

The directories are one, on two hosts. A log has a header with a counter for each host, and then records. Programs count in the
mapped header, and clear a field of the newest record. At the end the file must have every record, count and zero.
"""
import mmap
import multiprocessing
import os
import random
import sys
import time

HEADER = RECORD = 16
FULL = b'x' * RECORD


class Race:
    def __init__(self, seed, ways, count, paths):
        self.seed, self.ways, self.count, self.paths = seed, ways, count, paths
        self.end, self.over = multiprocessing.RawValue('i', HEADER), multiprocessing.RawValue('i')
        self.expected = multiprocessing.RawArray('c', HEADER + count * RECORD)
        self.ready = multiprocessing.Barrier(7)
        with open(paths[0], 'wb') as log:
            log.write(bytes(HEADER))

    def grow(self):
        pick = random.Random(self.seed)
        files = [[os.open(path, mode) for mode in (os.O_RDWR, os.O_WRONLY | os.O_APPEND)] for path in reversed(self.paths)]
        self.ready.wait(120)
        for at in range(HEADER, len(self.expected), RECORD):
            (file, appending), way = pick.choice(files), pick.choice(self.ways)
            if way == 'lengthen':
                os.ftruncate(file, at + RECORD)
            elif way == 'allocate':
                os.posix_fallocate(file, at, RECORD)
            else:
                if way == 'write':
                    os.fstat(file)  # as decision 60 asks
                assert (os.write(appending, FULL) if way == 'append' else os.pwrite(file, FULL, at)) == RECORD
                self.expected[at:at + RECORD] = FULL
            self.end.value = at + RECORD
            time.sleep(pick.choice([0, 0.001, 0.004]))
        for file in sum(files, []):
            os.close(file)

    def rounds(self):
        self.ready.wait(120)
        while not self.over.value:
            yield
            time.sleep(0.001)

    def count_up(self, host):
        with open(self.paths[host], 'r+b') as log, mmap.mmap(log.fileno(), HEADER) as header:
            for count, _ in enumerate(self.rounds()):
                header[8 * host:8 * host + 8] = self.expected[8 * host:8 * host + 8] = (64 * count).to_bytes(8, 'little')
                if count % 16 == 0:
                    header.flush()
            header.flush()

    def clear(self, host):
        with open(self.paths[host], 'r+b') as log:
            for _ in self.rounds():
                end = self.end.value
                if end > HEADER:
                    with mmap.mmap(log.fileno(), end) as mapped:
                        mapped[end - 1 - host] = self.expected[end - 1 - host] = 0

    def follow(self, host):
        file = os.open(self.paths[host], os.O_RDONLY)
        for _ in self.rounds():
            os.pread(file, 1 << 16, 0)

    def run(self):
        programs = [multiprocessing.Process(target=work, args=[host])
                    for host in (1, 0) for work in (self.count_up, self.clear, self.follow)]
        for program in programs:
            program.start()
        try:
            self.grow()
        finally:
            self.over.value = 1
            for program in programs:
                program.join()
        assert not any(program.exitcode for program in programs), [program.exitcode for program in programs]
        with open(self.paths[0], 'rb') as log:
            wrong = [(at, *pair) for at, pair in enumerate(zip(log.read(), self.expected.raw, strict=True)) if pair[0] != pair[1]]
        assert not wrong, f'{self.seed}: offset, stored and expected byte: {wrong[:20]}'


def grow_over_a_foreign_record(name, grow, directories):
    """No race: the page is read while the kernel still has the old size."""
    there, here = (f'{directory}/{name}' for directory in directories)
    with open(there, 'wb') as log:
        log.write(bytes(HEADER))
    time.sleep(0.3)
    with open(here, 'r+b', 0) as log, open(there, 'ab', 0) as other, mmap.mmap(log.fileno(), HEADER) as header:
        time.sleep(0.2)
        other.write(FULL)
        header[0] = 1
        grow(log.fileno())
        header[0] = 2
        header.flush()
    with open(there, 'rb') as log:
        assert log.read(HEADER + RECORD) == b'\2' + bytes(HEADER - 1) + FULL, name


def main(seed, count, *directories):
    for name, grow in (('lengthened', lambda file: os.ftruncate(file, 100)),
                       ('allocated', lambda file: os.posix_fallocate(file, 0, 100)),
                       ('written', lambda file: os.pwrite(file, FULL, 100)), ('touched', os.utime)):
        grow_over_a_foreign_record(name, grow, directories)
    for ways in ['append'], ['append', 'append', 'lengthen', 'allocate', 'write']:
        name = f'{seed}-{len(ways)}'
        Race(name, ways, int(count), [f'{directory}/{name}' for directory in directories]).run()


if __name__ == '__main__':
    multiprocessing.set_start_method('fork')
    main(*sys.argv[1:])
