"""cleaner.py PID MOUNT: removes that node's memory of the replicated files in which the programs work."""
import sys
from pathlib import Path


def main(pid: str, mount: Path) -> None:
    words = Path("/proc", pid, "cmdline").read_text().split("\0")
    memory = Path(words[words.index("--memory-dir") + 1])
    files = [*mount.glob("round-*/copied/*"), *mount.glob("round-*/both/*")]
    names = {f"{file.stat().st_ino:016x}" for file in files}
    if not names:
        sys.exit(f"{mount} has no replicated files")
    for region in Path(f"/proc/{pid}/root{memory}").rglob("*"):
        if region.name in names:
            region.unlink(missing_ok=True)


main(sys.argv[1], Path(sys.argv[2]))
