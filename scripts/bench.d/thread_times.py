"""The processor time of single threads, from /proc. For ceilings.py."""
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Thread:
    """The owner is the name of its process in a report, such as host-1."""

    owner: str
    name: str
    number: int


Times = dict[Thread, float]


def text_of(path: Path) -> str:
    """Empty if its thread has ended."""
    try:
        return path.read_text()
    except OSError:
        return ""


def threads_of(pid: int) -> list[Path]:
    try:
        return list(Path(f"/proc/{pid}/task").iterdir())
    except OSError:
        return []


def seconds_so_far(owner: str, pid: int) -> Times:
    """Source: proc(5). schedstat counts nanoseconds; a kernel without it has only the ticks of stat, 100 a second."""
    times = {}
    for thread in threads_of(pid):
        head, _, tail = text_of(thread / "stat").rpartition(")")
        if head:
            exact = text_of(thread / "schedstat").split()
            seconds = int(exact[0]) / 1e9 if exact else sum(map(int, tail.split()[11:13])) / 100
            times[Thread(owner, head.partition("(")[2], int(thread.name))] = seconds
    return times


def java_below(pid: int) -> list[int]:
    """The first JVMs among a process and its descendants."""
    if text_of(Path(f"/proc/{pid}/comm")) == "java\n":
        return [pid]
    children = (int(child) for thread in threads_of(pid) for child in text_of(thread / "children").split())
    return [found for child in children for found in java_below(child)]


def since(before: Times, now: Times) -> Times:
    """A thread of a pool takes the name of its task, so only its number identifies it."""
    earlier = {thread.number: seconds for thread, seconds in before.items()}
    latest = {thread.number: (thread, seconds) for thread, seconds in sorted(now.items(), key=lambda item: item[1])}
    return {thread: seconds - earlier.get(thread.number, 0) for thread, seconds in latest.values()}
