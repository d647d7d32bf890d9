"""The programs of 'scripts/bench writes'. Host 2 writes a file, whose open and close count. Prints JSON with the rate.

    writes.py prepare|ROW regionfs|moosefs MOUNT_OF_HOST_1 MOUNT_OF_HOST_2

On RegionFS, host 1 then checks every byte.
"""
import errno
import json
import os
import random
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import free_memory

STEP, IS_REGIONFS, ONE, TWO = sys.argv[1], sys.argv[2] == "regionfs", Path(sys.argv[3]), Path(sys.argv[4])
KIB, MIB = 1 << 10, 1 << 20
HOME = "user.regionfs.home"
ATTEMPTS = 3


@dataclass(frozen=True)
class Row:
    directory: str
    block_bytes: int
    mib: int = 128
    seconds: float = 0.5  # the writes end early after this time
    overwrites: bool = False
    is_random: bool = False
    flags: int = os.O_WRONLY

    def offsets(self) -> Sequence[int]:
        offsets = range(0, self.mib * MIB - self.block_bytes + 1, self.block_bytes)
        return random.Random(0).sample(offsets, len(offsets)) if self.is_random else offsets

    def block(self) -> bytearray:
        return bytearray(b"\7" * self.block_bytes)


ROWS = {
    "sequence_4k": Row("remote", 4 * KIB),
    "sequence_128k": Row("remote", 128 * KIB),
    "sequence_1m": Row("remote", MIB),
    "overwrite": Row("remote", 128 * KIB, overwrites=True),
    "spill": Row("local", 128 * KIB, mib=320, seconds=100),
    "replicas": Row("replicas", 128 * KIB),
    "replicas_in_sync": Row("replicas_in_sync", 128 * KIB),
    "append": Row("remote", 40, mib=1, flags=os.O_WRONLY | os.O_APPEND),
    "random_4k": Row("remote", 4 * KIB, mib=32, overwrites=True, is_random=True)}


def prepare() -> None:
    for directory in {row.directory for row in ROWS.values()}:
        (TWO / directory).mkdir()
    if not IS_REGIONFS:
        return
    (ONE / "host-1").touch()
    os.setxattr(TWO / "remote", HOME, os.getxattr(ONE / "host-1", HOME))
    for directory in "replicas", "replicas_in_sync":
        os.setxattr(TWO / directory, "user.regionfs.replicas", b"2")
    try:
        os.setxattr(TWO / "replicas", "user.regionfs.writebehind", b"1")
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.EPERM, errno.ENOTSUP):
            raise
        print(f"{TWO} has no write-behind: {error.strerror}", file=sys.stderr)


def stamp(block: bytearray, offset: int) -> bytearray:
    block[:8] = offset.to_bytes(8, "little")
    return block


def write(row: Row, path: Path) -> tuple[int, float]:
    """The number of writes, and their seconds."""
    block, offsets, count = row.block(), row.offsets(), 0
    free_memory.warm(2 * row.mib)
    began = time.perf_counter()
    file = os.open(path, row.flags)
    for count, offset in enumerate(offsets, 1):
        if os.pwrite(file, stamp(block, offset), offset) != len(block):
            sys.exit(f"{STEP}: a short write to {path}")
        if time.perf_counter() - began > row.seconds:
            break
    os.close(file)
    return count, time.perf_counter() - began


def check(row: Row, path: Path, count: int) -> None:
    found, block = path.read_bytes(), row.block()
    size = row.mib * MIB if row.overwrites else count * len(block)
    if len(found) != size or not all(found.startswith(stamp(block, offset), offset) for offset in row.offsets()[:count]):
        sys.exit(f"{STEP}: {path} has wrong bytes")


def attempt(row: Row) -> dict[str, float] | None:
    """None if the file began on the wrong host, because the memory of the last one was not free yet."""
    name, is_remote = f"{row.directory}/file", row.directory == "remote"
    with open((ONE if IS_REGIONFS and is_remote else TWO) / name, "wb") as file:
        file.writelines(b"\1" * MIB for _ in range(row.mib if row.overwrites else 0))
    count, seconds = write(row, TWO / name)
    is_placed = not IS_REGIONFS or (os.getxattr(TWO / name, HOME) == os.getxattr(TWO / "host-1", HOME)) == is_remote
    if IS_REGIONFS:
        check(row, ONE / name, count)
    (TWO / name).unlink()
    return {"MB_per_s": count * row.block_bytes / seconds / 1e6} if is_placed else None


def measure(row: Row) -> None:
    for _ in range(ATTEMPTS):
        if rate := attempt(row):
            print(json.dumps({"write": rate}))
            return
        time.sleep(2)
    sys.exit(f"{STEP}: the file has the wrong home")


if __name__ == "__main__":
    if STEP == "prepare":
        prepare()
    else:
        measure(ROWS[STEP])
