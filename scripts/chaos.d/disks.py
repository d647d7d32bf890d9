"""Part of scripts/chaos --disk: hurts a file of the hosts' disk cache every second, and now and then removes them all.

usage: disks.py DIRECTORY SEED
"""

import contextlib
import os
import random
import sys
import time
from pathlib import Path


def hurt(file: Path, chance: random.Random) -> None:
    with file.open("r+b") as opened:
        at = chance.randrange(max(1, os.fstat(opened.fileno()).st_size))
        if chance.random() < 0.5:
            opened.truncate(at)
        else:
            opened.seek(at)
            opened.write(chance.randbytes(8))


def main() -> None:
    top, chance = Path(sys.argv[1]), random.Random(sys.argv[2])
    while True:
        time.sleep(1)
        files = sorted(Path(directory, name) for directory, _, names in os.walk(top) for name in names)
        with contextlib.suppress(FileNotFoundError):  # a node has replaced it
            if chance.random() < 0.02:
                for file in files:
                    file.unlink()
            elif files:
                hurt(chance.choice(files), chance)


if __name__ == "__main__":
    main()
