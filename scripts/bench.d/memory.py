"""The programs of 'scripts/bench memory'.

    memory.py prepare|run ROW ROUND ARRAY-MIB HOME:SECOND:THIRD WITNESSES DAEMONS

'prepare' makes the row's files on the home. 'run' prints the program's result, and in a second line its costs as JSON.
WITNESSES are one process on each host, whose network namespaces count the bytes on the wire.
"""
import fcntl
import importlib
import json
import mmap
import multiprocessing
import os
import sys
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import free_memory

numpy = importlib.import_module("numpy")  # the checker of types need not have it

STEP, ROW, ROUND, ARRAY_MIB = sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
HOSTS = HOME, SECOND, THIRD = range(3)
DIRECTORIES = [Path(directory) for directory in sys.argv[5].split(":")]
WITNESSES, DAEMONS = sys.argv[6].split(), sys.argv[7].split()

MIB = 1 << 20
WORDS_OF_MIB = MIB // 8
PATIENCE_SECONDS = 10

STEPS, INPUT_MIB, COUNTERS = 5, 32, MIB // 4
TABLES_MIB = len(HOSTS) ** 2

BUFFERS, BUFFER_BYTES, RING_MIB = 30, 64 << 10, 96


def counters() -> list[float]:
    """Seconds, the bytes that the hosts have sent, and the daemons' processor seconds."""
    interfaces = [line.split() for pid in WITNESSES for line in Path(f"/proc/{pid}/net/dev").read_text().splitlines()]
    stats = [Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in DAEMONS]
    return [time.monotonic(), sum(int(words[9]) for words in interfaces if words[0] in ("eth0:", "delay0:")),
            sum(int(words[11]) + int(words[12]) for words in stats) / os.sysconf("SC_CLK_TCK")]


@dataclass(frozen=True)
class Rank:
    """A program's process on one host."""

    host: int
    barrier: Any
    costs: Any

    def path(self, name: str) -> Path:
        return DIRECTORIES[self.host] / name

    def wait(self) -> None:
        self.barrier.wait(PATIENCE_SECONDS)

    @contextmanager
    def measured(self) -> Iterator[None]:
        self.wait()
        before = counters()
        self.wait()
        yield
        self.wait()
        if self.host == SECOND:
            self.costs[:] = [now - then for now, then in zip(counters(), before)]


def random_words(*seed: int, count: int = WORDS_OF_MIB, below: int = 1 << 63) -> Any:
    return numpy.random.default_rng(seed).integers(below, size=count, dtype="uint64")


def create(name: str, mib: int) -> None:
    path, words = DIRECTORIES[HOME] / name, random_words(0)
    if not path.exists():
        with path.open("wb") as file:
            for number in range(mib):
                file.write(words * numpy.uint64(2 * number + 1))
            file.flush()
            os.fsync(file.fileno())


def mapped(path: Path, writable: bool = True, cold: bool = False) -> mmap.mmap:
    with path.open("r+b" if writable else "rb") as file:
        if cold:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_WRITE if writable else mmap.ACCESS_READ)


@contextmanager
def locked(file: int, kind: int) -> Iterator[None]:
    fcntl.flock(file, kind)
    yield
    fcntl.flock(file, fcntl.LOCK_UN)


def scan(rank: Rank) -> int:
    rows = numpy.frombuffer(mapped(rank.path("array"), writable=False, cold=True), "uint64").reshape(ARRAY_MIB, -1)
    with rank.measured():
        return zlib.crc32(rows.sum(axis=1))


def update(rank: Rank) -> int:
    memory, added = mapped(rank.path("array"), cold=True), random_words(ROUND)
    with rank.measured():
        for row in numpy.frombuffer(memory, "uint64").reshape(ARRAY_MIB, -1):
            row += added
        memory.flush()
    return 0


def update_at_random(rank: Rank, count: int, advice: int) -> int:
    memory = mapped(rank.path("array"), cold=True)
    memory.madvise(advice)
    words = numpy.frombuffer(memory, "uint64")
    places = random_words(ROUND, count, count=count, below=len(words))
    with rank.measured():
        numpy.add.at(words, places, numpy.uint64(1))
        memory.flush()
    return 0


def count_keys(words: Any, step: int) -> Any:
    """The map: reads the whole input, and counts the keys that this step selects. Returns a table for each reducer."""
    keys = words[words.view("uint8")[::8] % STEPS == step] >> numpy.uint64(8)
    counts = numpy.bincount((keys % (len(HOSTS) * COUNTERS)).astype("int64"), minlength=len(HOSTS) * COUNTERS)
    return counts.reshape(len(HOSTS), COUNTERS)


def map_reduce(rank: Rank, one_file: bool, by_lock: bool) -> int:
    """In each step, each host stores a table for each reducer. After a barrier it sums the tables for itself."""
    path = rank.path(f"{ROW}-{ROUND}")
    memory = mapped(path)
    separate = None if one_file else mapped(rank.path("input"), writable=False)
    lock = os.open(path, os.O_RDWR) if by_lock else -1

    def tables() -> Any:
        return numpy.frombuffer(memory, "int32", TABLES_MIB * COUNTERS).reshape(len(HOSTS), len(HOSTS), COUNTERS)

    def own_input() -> Any:
        first_mib = rank.host * INPUT_MIB + (TABLES_MIB if one_file else 0)
        return numpy.frombuffer(separate or memory, "uint64", INPUT_MIB * WORDS_OF_MIB, first_mib * MIB)

    own_input().sum()
    result = 0
    with rank.measured():
        for step in range(STEPS):
            tables()[rank.host] = count_keys(own_input(), step)
            memory.flush()
            if by_lock:
                rank.wait()
                with locked(lock, fcntl.LOCK_SH):
                    sums = tables()[:, rank.host].sum(axis=0)
            else:
                memory.close()
                rank.wait()
                memory = mapped(path)
                sums = tables()[:, rank.host].sum(axis=0)
            result = zlib.crc32(sums, result)
            rank.wait()
    return result


def hand_over(rank: Rank, by_mapping: bool) -> int:
    """The third host stores a buffer under a lock, and the second host takes it under that lock."""
    path, result = rank.path(f"{ROW}-{ROUND}"), 0
    file, memory = os.open(path, os.O_RDWR), mapped(path) if by_mapping else None
    if memory:
        memory[::mmap.PAGESIZE]
    with rank.measured():
        for number in range(BUFFERS):
            at = number % 8 * BUFFER_BYTES
            if rank.host == THIRD:
                data = random_words(ROUND, number, count=BUFFER_BYTES // 8).tobytes()
                with locked(file, fcntl.LOCK_EX):
                    if memory:
                        memory[at:at + BUFFER_BYTES] = data
                        memory.flush()
                    else:
                        os.pwrite(file, data, at)
                        os.fdatasync(file)
            rank.wait()
            if rank.host == SECOND:
                with locked(file, fcntl.LOCK_SH):
                    result = zlib.crc32(memory[at:at + BUFFER_BYTES] if memory else os.pread(file, BUFFER_BYTES, at), result)
            rank.wait()
    return result


@dataclass(frozen=True)
class Program:
    """The files have their sizes in MiB."""

    run: Callable[[Rank], int]
    hosts: tuple[int, ...]
    files: dict[str, int]
    useful_bytes: int


def on_array(run: Callable[[Rank], int], useful_bytes: int = ARRAY_MIB * MIB) -> Program:
    return Program(run, (SECOND,), {"array": ARRAY_MIB}, useful_bytes)


def at_random(count: int, advice: int) -> Program:
    return on_array(partial(update_at_random, count=count, advice=advice), 8 * count)


def on_tables(one_file: bool, by_lock: bool) -> Program:
    own, inputs = f"{ROW}-{ROUND}", len(HOSTS) * INPUT_MIB
    files = {own: TABLES_MIB + inputs} if one_file else {own: TABLES_MIB, "input": inputs}
    return Program(partial(map_reduce, one_file=one_file, by_lock=by_lock), tuple(HOSTS), files, STEPS * TABLES_MIB * MIB)


def on_ring(by_mapping: bool) -> Program:
    return Program(
        partial(hand_over, by_mapping=by_mapping), (SECOND, THIRD), {f"{ROW}-{ROUND}": RING_MIB}, BUFFERS * BUFFER_BYTES)


PROGRAMS = {
    "scan": on_array(scan),
    "update": on_array(update),
    "random": at_random(2000, mmap.MADV_NORMAL),
    "random_advised": at_random(5000, mmap.MADV_RANDOM),
    "handover": on_ring(by_mapping=True),
    "handover_copied": on_ring(by_mapping=False),
    "mapreduce": on_tables(one_file=False, by_lock=False),
    "mapreduce_one_file": on_tables(one_file=True, by_lock=False),
    "mapreduce_locked": on_tables(one_file=True, by_lock=True)}


def prepare(program: Program) -> None:
    for earlier in DIRECTORIES[HOME].glob("*-*"):
        earlier.unlink()
    for name, mib in program.files.items():
        create(name, mib)
    free_memory.warm(2 * sum(program.files.values()))  # here, because 'run' has a memory limit


def run(program: Program) -> None:
    context = multiprocessing.get_context("fork")
    barrier, costs, results = context.Barrier(len(program.hosts)), context.Array("d", 3), context.Array("q", len(HOSTS))

    def on(host: int) -> None:
        results[host] = program.run(Rank(host, barrier, costs))

    ranks = [context.Process(target=on, args=(host,)) for host in program.hosts]
    for rank in ranks:
        rank.start()
    for rank in ranks:
        rank.join()
    if any(rank.exitcode for rank in ranks):
        sys.exit(f"the processes have ended with {[rank.exitcode for rank in ranks]}")
    seconds, sent, busy = costs.get_obj()
    print(*results.get_obj())
    print(json.dumps({"s": seconds, "wire_ratio": sent / program.useful_bytes, "daemons_s": busy}))


if __name__ == "__main__":
    {"prepare": prepare, "run": run}[STEP](PROGRAMS[ROW])
