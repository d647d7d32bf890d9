"""Prints the processor seconds that each kind of process has used so far, as lines 'KIND SECONDS', for 'scripts/bench training'.

A process that has ended counts for the one that has waited for it.
"""

import collections
import os
from pathlib import Path

REGIONFS_KINDS = {"run": "run", "agent": "agents", "mount": "nodes", "meta": "nodes"}


def kind_of(process: Path) -> str:
    words = (process / "cmdline").read_bytes().decode(errors="replace").split("\0")
    if "io.regionfs.cli.Main" in words:
        return REGIONFS_KINDS.get(words[words.index("io.regionfs.cli.Main") + 1], "run")
    return "training" if "train.py" in words and "python" in Path(words[0]).name else "others"


def main() -> None:
    seconds: dict[str, float] = collections.defaultdict(float)
    for process in Path("/proc").glob("[0-9]*"):
        try:
            ticks = (process / "stat").read_text().rpartition(")")[2].split()[11:15]
            if process.name != str(os.getpid()):
                seconds[kind_of(process)] += sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")
        except OSError:
            continue  # it has ended
    for kind, used in sorted(seconds.items()):
        print(kind, f"{used:.2f}")


if __name__ == "__main__":
    main()
