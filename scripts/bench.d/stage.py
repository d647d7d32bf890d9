"""Stages a job by hand on one host, as well as a user without RegionFS can.

usage: stage.py MIB|DISK INPUTS CHECKPOINTS COMMAND...

Copies the last checkpoint and up to MIB of the inputs into /dev/shm, in parallel. The other inputs become symlinks.
With the absolute path DISK, all inputs go into that directory instead, unless an earlier job has left them there.
The command gets both directories as arguments. Its checkpoints are copied back while it runs.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

COPIES = 16
PASS_SECONDS = 0.5


def files_below(top: Path) -> list[Path]:
    return [Path(directory, name) for directory, _, names in os.walk(top) for name in names]


def stage_in(source: Path, target: Path, room: int) -> None:
    lock = threading.Lock()

    def fits(size: int) -> bool:
        nonlocal room
        with lock:
            room -= size
            return room >= 0

    def stage(file: Path) -> None:
        copy = target / file.relative_to(source)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if room > 0 and fits(file.stat().st_size):
            shutil.copyfile(file, copy)
        else:
            copy.symlink_to(file)

    with ThreadPoolExecutor(COPIES) as threads:
        list(threads.map(stage, files_below(source)))


def copy_back(source: Path, target: Path, stored: dict[Path, int]) -> None:
    """Stores the files whose times differ from those in 'stored'."""
    for file in files_below(source):
        try:
            changed = file.stat().st_mtime_ns
            if stored.get(file) != changed:
                copy = target / file.relative_to(source)
                copy.parent.mkdir(parents=True, exist_ok=True)
                with file.open("rb") as reading, copy.open("wb") as writing:
                    shutil.copyfileobj(reading, writing, 1 << 20)
                    writing.flush()
                    os.fsync(writing.fileno())
                stored[file] = changed
        except FileNotFoundError:
            continue  # the command has renamed or removed it


def main() -> None:
    room, inputs, checkpoints = sys.argv[1], Path(sys.argv[2]).resolve(), Path(sys.argv[3]).resolve()
    with tempfile.TemporaryDirectory(dir="/dev/shm") as local:
        own_inputs, own_checkpoints = Path(local, "inputs"), Path(local, "checkpoints")
        if steps := [marker.parent for marker in checkpoints.glob("*/.metadata")]:
            last = max(steps, key=lambda step: int(step.name))
            stage_in(last, own_checkpoints / last.name, sys.maxsize)
        if room.isdigit():
            stage_in(inputs, own_inputs, int(room) << 20)
        elif not (own_inputs := Path(room, "inputs")).exists():
            stage_in(inputs, Path(room, "staging"), sys.maxsize)
            Path(room, "staging").rename(own_inputs)
        stored = {file: file.stat().st_mtime_ns for file in files_below(own_checkpoints)}
        command = subprocess.Popen([*sys.argv[4:], str(own_inputs), str(own_checkpoints)])
        while command.returncode is None:
            try:
                command.wait(PASS_SECONDS)
            except subprocess.TimeoutExpired:
                pass
            copy_back(own_checkpoints, checkpoints, stored)
    sys.exit(command.returncode)


if __name__ == "__main__":
    main()
