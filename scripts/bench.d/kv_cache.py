"""Imitates the system calls of inference servers that share a KV cache in a directory. Each block that is loaded is checked.

    kv_cache.py rates PATTERN DIRECTORY...
    kv_cache.py hits PATTERN CACHE_MIB BLOCK_KIB DIRECTORY...

Each DIRECTORY is the same existing directory, in the mount of another host. PATTERN is lmcache or llmd.
'rates' prints JSON with the rate of each step. 'hits' streams cold blocks of twice the cache's size through the cache, and prints
the share of loads that found their block in a hot set. The hot set has a quarter of the cache's size.
"""
import hashlib
import json
import mmap
import multiprocessing
import os
import sys
import time
import uuid
from abc import ABC, abstractmethod
from array import array
from collections.abc import Callable
from functools import partial
from pathlib import Path

import free_memory
from io500 import Rates, opened
from jobs import Rank, expect, run_ranks

PAGE = 4096
STORED_MIB = 384
PROBED_BLOCKS = 600
CYCLES = 8


class Server(ABC):
    """One server's view of the cache. A block's name and contents follow from its key."""

    block_bytes: int  # for Llama 3.1 8B, which has 128 KiB per token

    def __init__(self, rank: Rank, block_bytes: int) -> None:
        self.top = os.getcwd()
        self.rank = rank
        self.buffer = mmap.mmap(-1, block_bytes, flags=mmap.MAP_PRIVATE | mmap.MAP_POPULATE)  # aligned for O_DIRECT
        self.buffer[:] = self.wanted = bytearray(b"\7" * block_bytes)

    @abstractmethod
    def path(self, digest: str) -> str: ...

    @abstractmethod
    def write(self, path: str) -> None: ...

    @abstractmethod
    def read(self, path: str) -> int: ...

    def path_of(self, key: str) -> str:
        return self.path(hashlib.sha256(key.encode()).hexdigest())

    def probe(self, key: str) -> bool:
        return os.path.exists(self.path_of(key))

    def store(self, key: str) -> None:
        if not self.probe(key):
            stamp(self.buffer, key)
            self.write(self.path_of(key))

    def load(self, key: str) -> bool:
        try:
            length = self.read(self.path_of(key))
        except FileNotFoundError:
            return False
        stamp(self.wanted, key)
        expect(length, len(self.wanted), f"bytes of block {key}")
        expect(self.wanted.startswith(self.buffer), True, f"block {key} is intact")
        return True


def stamp(block: bytearray | mmap.mmap, key: str) -> None:
    """Each page begins with a number that depends on the key and on the page's position."""
    first = int.from_bytes(hashlib.sha256(key.encode()).digest()[:7], "little")
    memoryview(block).cast("Q")[::PAGE // 8] = array("Q", range(first, first + len(block) // PAGE))


class LmCache(Server):
    """LMCache's filesystem adapter with 'relative_tmp_dir': one flat directory, buffered I/O, and 256 tokens per file."""

    block_bytes = 32 << 20

    def __init__(self, rank: Rank, block_bytes: int) -> None:
        super().__init__(rank, block_bytes)
        self.temporaries = f"{self.top}/tmp-{rank.number}"
        os.makedirs(self.temporaries, exist_ok=True)

    def path(self, digest: str) -> str:
        return f"{self.top}/model@0@{digest}.data"

    def write(self, path: str) -> None:
        temporary = f"{self.temporaries}/{os.path.basename(path)}"
        with open(temporary, "wb") as file:
            file.write(self.buffer)
        os.replace(temporary, path)

    def read(self, path: str) -> int:
        with open(path, "rb") as file:
            return file.readinto(self.buffer)


class LlmD(Server):
    """llm-d's connector as it is now part of vLLM: two levels of directories, O_DIRECT, and 16 tokens per file."""

    block_bytes = 2 << 20

    def path(self, digest: str) -> str:
        return f"{self.top}/model_r0/{digest[:3]}/{digest[3:5]}_g0/{digest}.bin"

    def write(self, path: str) -> None:
        temporary = f"{path}_{self.rank.number}.{os.getpid()}.tmp"
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with opened(temporary, os.O_CREAT | os.O_EXCL | os.O_WRONLY | os.O_TRUNC | os.O_DIRECT) as file:
            expect(os.write(file, self.buffer), len(self.buffer), f"bytes written to {temporary}")
        os.replace(temporary, path)

    def read(self, path: str) -> int:
        with opened(path, os.O_RDONLY | os.O_DIRECT) as file:
            return os.readv(file, [self.buffer])


PATTERNS: dict[str, type[Server]] = {"lmcache": LmCache, "llmd": LlmD}
Step = Callable[[Server], None]


def rates(pattern: type[Server], places: list[Path]) -> Rates:
    """A server loads and probes the blocks that the next server has stored."""
    run, blocks = uuid.uuid4(), (STORED_MIB << 20) // pattern.block_bytes

    def store(server: Server) -> None:
        for block in server.rank.share(blocks):
            server.store(f"{run}.{block}")

    def load(server: Server) -> None:
        for block in server.rank.share(blocks, 1):
            expect(server.probe(f"{run}.{block}") and server.load(f"{run}.{block}"), True, f"block {block} is there")

    def store_small(server: Server) -> None:
        for block in server.rank.share(PROBED_BLOCKS):
            server.store(f"{run}.small.{block}")

    def probe(server: Server) -> None:
        for block in server.rank.share(PROBED_BLOCKS, 1):
            expect(server.probe(f"{run}.small.{block}"), True, f"probe of block {block}")
            expect(server.probe(f"{run}.absent.{block}"), False, f"probe of absent block {block}")

    def seconds(step: Step, block_bytes: int) -> float:
        return run_servers(step, pattern, block_bytes, places)

    result: Rates = {}
    for step in store, load:
        free_memory.warm(2 * STORED_MIB)
        result[step.__name__] = {"MB_per_s": (STORED_MIB << 20) / seconds(step, pattern.block_bytes) / 1e6}
    seconds(store_small, PAGE)
    return result | {"probe": {"per_s": 2 * PROBED_BLOCKS / seconds(probe, PAGE)}}


def hit_ratio(pattern: type[Server], cache_bytes: int, block_bytes: int, places: list[Path]) -> float:
    """In each cycle, another server asks for a hot block. A block that is missing is stored again."""
    run, blocks = uuid.uuid4(), cache_bytes // 4 // block_bytes
    hits = multiprocessing.RawArray("i", len(places))

    def serve(cycle: int, server: Server) -> None:
        for block in server.rank.share(blocks, cycle):
            if server.probe(f"{run}.{block}") and server.load(f"{run}.{block}"):
                hits[server.rank.number] += 1
            else:
                server.store(f"{run}.{block}")
            if cycle:
                server.store(f"{run}.cold.{cycle}.{block}")

    for cycle in range(CYCLES + 1):
        run_servers(partial(serve, cycle), pattern, block_bytes, places)
    return int(sum(hits)) / (CYCLES * blocks)


def run_servers(step: Step, pattern: type[Server], block_bytes: int, places: list[Path]) -> float:
    """Seconds of the slowest server, without the allocation of its buffers."""
    seconds = multiprocessing.RawArray("d", len(places))

    def run(rank: Rank) -> None:
        server = pattern(rank, block_bytes)
        rank.meet()
        start = time.monotonic()
        step(server)
        seconds[rank.number] = time.monotonic() - start

    run_ranks(run, places)
    return float(max(seconds))


def main() -> None:
    match sys.argv[1:]:
        case ["rates", pattern, *places]:
            print(json.dumps(rates(PATTERNS[pattern], list(map(Path, places)))))
        case ["hits", pattern, cache_mib, block_kib, *places]:
            print(hit_ratio(PATTERNS[pattern], int(cache_mib) << 20, int(block_kib) << 10, list(map(Path, places))))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
