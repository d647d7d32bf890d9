"""The access patterns of IO500: the system calls of ior and mdtest with their POSIX backend. Each phase checks what it reads.

    io500.py ROW DIRECTORY...

Each DIRECTORY is the same new directory, in the mount of another host. Prints JSON with the rate of each phase.
The ranks shift as with 'ior -C' and 'mdtest -N 1', so a rank uses what the ranks after it have made. All paths are absolute.
"""
import json
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import free_memory
from jobs import Job, Rank, expect, run_ranks

CREATE = os.O_CREAT | os.O_RDWR
Rates = dict[str, dict[str, float]]


@contextmanager
def opened(path: str, flags: int) -> Iterator[int]:
    """Python's own open() makes further system calls."""
    file = os.open(path, flags, 0o664)
    try:
        yield file
    finally:
        os.close(file)


def stamp(block: bytearray, item: int) -> bytearray:
    block[:8] = block[-8:] = item.to_bytes(8, "little")
    return block


@dataclass(frozen=True)
class Ior:
    request_bytes: int
    requests: int  # of all ranks
    is_shared: bool

    def path(self, rank: Rank, shift: int) -> str:
        return f"{os.getcwd()}/file" + ("" if self.is_shared else f".{(rank.number + shift) % rank.ranks:08}")

    def seek(self, file: int, rank: Rank, item: int) -> None:
        os.lseek(file, (item if self.is_shared else item // rank.ranks) * self.request_bytes, os.SEEK_SET)

    def write(self, rank: Rank) -> None:
        block = bytearray(b"\7" * self.request_bytes)
        with opened(self.path(rank, 0), CREATE) as file:
            for item in rank.share(self.requests):
                self.seek(file, rank, item)
                expect(os.write(file, stamp(block, item)), len(block), f"bytes of write {item}")
            os.fsync(file)

    def read(self, rank: Rank) -> None:
        block, wanted = bytearray(self.request_bytes), bytearray(b"\7" * self.request_bytes)
        with opened(self.path(rank, 1), os.O_RDONLY) as file, open(file, "rb", buffering=0, closefd=False) as source:
            for item in rank.share(self.requests, 1):
                self.seek(file, rank, item)
                expect(source.readinto(block), len(block), f"bytes of read {item}")
                expect(block, stamp(wanted, item), f"request {item}")

    def run(self, places: list[Path]) -> Rates:
        total, rates = self.requests * self.request_bytes, {}
        if self.is_shared:  # on MooseFS, the loser of a race to create it gets EEXIST even without O_EXCL
            (places[0] / "file").touch()
        for phase in self.write, self.read:
            free_memory.warm(2 * total >> 20)
            rates[phase.__name__] = {"MB_per_s": total / run_ranks(phase, places) / 1e6}
        for file in places[0].iterdir():
            file.unlink()
        return rates


@dataclass(frozen=True)
class Mdtest:
    file_bytes: int
    files: int  # of all ranks
    is_shared: bool

    def tree(self, rank: Rank, shift: int) -> str:
        return f"{os.getcwd()}/test-dir/tree.{0 if self.is_shared else (rank.number + shift) % rank.ranks}"

    def items(self, rank: Rank, shift: int) -> Iterator[tuple[int, str]]:
        """The files that a later rank creates. It does so in the directory that the rank after it has made."""
        tree = self.tree(rank, shift + 1)
        return ((item, f"{tree}/file.{item % rank.ranks}.{item // rank.ranks}") for item in rank.share(self.files, shift))

    def prepare(self, rank: Rank) -> None:
        if rank.number == 0:
            os.mkdir(os.path.dirname(self.tree(rank, 0)))
        rank.meet()
        if rank.number == 0 or not self.is_shared:
            os.mkdir(self.tree(rank, 0))

    def create(self, rank: Rank) -> None:
        block = bytearray(self.file_bytes)
        for item, path in self.items(rank, 0):
            with opened(path, CREATE) as file:
                if block:
                    expect(os.write(file, stamp(block, item)), len(block), f"bytes of {path}")

    def stat(self, rank: Rank) -> None:
        for _, path in self.items(rank, 1):
            expect(os.stat(path).st_size, self.file_bytes, f"size of {path}")

    def read(self, rank: Rank) -> None:
        wanted = bytearray(self.file_bytes)
        for item, path in self.items(rank, 2):
            with opened(path, os.O_RDONLY) as file:
                expect(os.read(file, len(wanted)), stamp(wanted, item), path)

    def remove(self, rank: Rank) -> None:
        for _, path in self.items(rank, 3):
            os.unlink(path)

    def run(self, places: list[Path]) -> Rates:
        phases: list[Job] = [self.create, self.stat, *([self.read] if self.file_bytes else []), self.remove]
        run_ranks(self.prepare, places)
        rates = {phase.__name__: {"per_s": self.files / run_ranks(phase, places)} for phase in phases}
        for tree in (places[0] / "test-dir").iterdir():
            tree.rmdir()
        return rates


ROWS: dict[str, Callable[[list[Path]], Rates]] = {
    "ior_easy": Ior(2 << 20, 128, is_shared=False).run,
    "ior_hard": Ior(47_008, 2000, is_shared=True).run,
    "mdtest_easy": Mdtest(0, 2000, is_shared=False).run,
    "mdtest_hard": Mdtest(3901, 1000, is_shared=True).run}


def main() -> None:
    places = [Path(place) for place in sys.argv[2:]]
    places[0].mkdir()
    print(json.dumps(ROWS[sys.argv[1]](places)))


if __name__ == "__main__":
    main()
