"""Measures restarts of a node, and a mount with -o restart beside one without. Prints JSON."""

import json
import os
import re
import signal
import statistics
import time
from collections.abc import Callable
from pathlib import Path

from restarts import REGIONFS, mount, mounts, node_of, pause_of, run  # type: ignore[import]

REPEATS = 5
MIB = 1 << 20


def seconds(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


def small_files(here: Path) -> None:
    directory = here / f"small-{here.name}"
    directory.mkdir(exist_ok=True)
    files = [directory / str(number) for number in range(2000)]
    for file in files:
        file.write_bytes(bytes(4096))
    for file in files:
        file.read_bytes()
        file.unlink()


def transfers(here: Path) -> None:
    block = bytes(MIB)
    with open(here / "large", "r+b", buffering=0) as file:
        for _ in range(4):
            for offset in range(0, 64 * MIB, MIB):
                os.pwrite(file.fileno(), block, offset)
            for offset in range(0, 64 * MIB, MIB):
                os.pread(file.fileno(), MIB, offset)


def speed(load: Callable[[Path], None], work: Path) -> float:
    """With the option, as a multiple of the speed without. The first pair warms up."""
    pairs = [(seconds(lambda: load(work / "plain")), seconds(lambda: load(work / "a"))) for _ in range(REPEATS + 1)]
    return statistics.median(plain / held for plain, held in pairs[1:])


def holder_bytes(work: Path) -> int:
    holder = next((work / "run").glob("*-a.holder")).read_text().split()[0]
    return 1024 * int(re.findall(r"VmRSS:\s*(\d+)", Path(f"/proc/{holder}/status").read_text())[0])


def main() -> None:
    with mounts() as work:
        service = mount(work, "b", None, "")
        fresh = seconds(lambda: mount(work, "plain", service, "transport=threads"))
        mount(work, "a", service, "transport=threads,restart")
        (work / "b" / "large").write_bytes(bytes(64 * MIB))
        figures = {"mount": fresh, "small": speed(small_files, work), "transfers": speed(transfers, work)}
        a = work / "a"
        planned, crashes = [], []
        for _ in range(REPEATS):
            planned.append(pause_of(work, a, lambda: run(REGIONFS, "restart", a)))
            crashes.append(pause_of(work, a, lambda: os.kill(node_of(work, a), signal.SIGKILL)))
            time.sleep(1.5)
        figures |= {"planned": statistics.median(planned), "crash": statistics.median(crashes), "holder": holder_bytes(work)}
        print(json.dumps(figures))


main()
