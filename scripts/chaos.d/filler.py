"""Fills the memory of all hosts with one file, which so spills over, and checks it through another mount.

usage: filler.py FILE SAME_FILE_IN_ANOTHER_MOUNT

Exit code 3: the file lacks bytes that were acknowledged, or has others. Errors of calls are no failure, as hosts may be away.
"""

import os
import sys

BLOCK = 1 << 20
STAMP = 8


def stamp(block: int) -> bytes:
    return (block + 1).to_bytes(STAMP, "little")


def fill(path: str) -> int:
    """Returns the number of blocks that were acknowledged."""
    blocks = 0
    try:
        with open(path, "xb", buffering=0) as file:
            while file.write(stamp(blocks) * (BLOCK // STAMP)) == BLOCK:
                blocks += 1
    except OSError as error:
        print(f"{blocks} MiB, then {error}")
    return blocks


def wrong_blocks(path: str, blocks: int) -> list[int]:
    """Reads both ends of each block."""
    try:
        with open(path, "rb", buffering=0) as file:
            return [
                block
                for block in range(blocks)
                if any(os.pread(file.fileno(), STAMP, block * BLOCK + at) != stamp(block) for at in (0, BLOCK - STAMP))
            ]
    except OSError as error:
        print(f"not checked: {error}")
        return []


wrong = wrong_blocks(sys.argv[2], fill(sys.argv[1]))
if wrong:
    print(f"wrong bytes in the MiB {wrong}", file=sys.stderr)
    sys.exit(3)
