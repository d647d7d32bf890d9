"""Puts a node into a memory cgroup beside a job that takes a part of the reserve, so that all its cached copies give way.

usage: large_job.py NODE-PROCESS MILLISECONDS

Does nothing where no such group can be made. If other faults fill the group, the kernel kills the job and not the node.
"""

import contextlib
import mmap
import multiprocessing
import os
import signal
import sys
import time
from pathlib import Path

LIMIT_BYTES, JOB_BYTES = 640 << 20, 512 << 20
ROOT = Path("/sys/fs/cgroup")


def job(group: Path, seconds: float) -> None:
    Path("/proc/self/oom_score_adj").write_text("1000")
    (group / "cgroup.procs").write_text(str(os.getpid()))
    with mmap.mmap(-1, JOB_BYTES, flags=mmap.MAP_PRIVATE) as memory:
        memory[::mmap.PAGESIZE] = b"x" * (JOB_BYTES // mmap.PAGESIZE)
        time.sleep(seconds)


def main(node: str, seconds: float) -> None:
    controller, limit = ("memory", "memory.limit_in_bytes") if (ROOT / "memory").is_dir() else ("", "memory.max")
    groups = dict(line.split(":", 2)[1:] for line in Path(f"/proc/{node}/cgroup").read_text().splitlines())
    former = ROOT / controller / groups.get(controller, "/").lstrip("/")
    # In version 2, a group with processes cannot limit the groups below it.
    group = (former if controller else ROOT) / f"regionfs-chaos-{os.getpid()}"
    with contextlib.ExitStack() as undo:
        try:
            group.mkdir()
            undo.callback(group.rmdir)
            (group / limit).write_text(str(LIMIT_BYTES))
        except OSError as error:
            print(f"no memory cgroup: {error}")
            return
        undo.callback(move_all, group, former)
        (group / "cgroup.procs").write_text(node)
        program = multiprocessing.get_context("fork").Process(target=job, args=(group, seconds), daemon=True)
        program.start()
        program.join()


def move_all(group: Path, target: Path) -> None:
    for process in (group / "cgroup.procs").read_text().split():
        with contextlib.suppress(ProcessLookupError):
            (target / "cgroup.procs").write_text(process)


signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
main(sys.argv[1], int(sys.argv[2]) / 1000)
