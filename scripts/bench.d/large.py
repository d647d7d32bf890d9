"""usage: large.py ORIGIN METRICS MIB,MIB FILES,FILES

Runs each workload at both sizes on the three hosts of scripts/cluster, and prints the rows of the report as JSON.
ORIGIN is a new directory for the origins of caches. METRICS is the address at which each host serves its metrics.
"""

import json
import mmap
import os
import random
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parent.parent
MIB, PAGE, STRIPE = 1 << 20, 4096, 256 << 10
HOSTS = ("1", "2", "3")
COPIES = {"striped": 1, "replicated": 2, "sealed": 2, "cached": 2}
MOST_RATIO = 1.3
# Nodes ask the service when their metrics are read, so fewer calls than this say nothing.
OWN_CALLS = 25
# Renewals depend on the time, not on the work.
CALLS = re.compile(r'^regionfs_(?:data_calls_total|meta_calls_seconds_count(?!\S*"(?:renew|membership)")\S*) (\S+)', re.M)

Steps = Iterator[tuple[str, Callable[[], None]]]


@dataclass(frozen=True)
class Cost:
    seconds: float
    processor_seconds: float
    calls: int


def cluster(*words: object) -> str:
    return subprocess.check_output([SCRIPTS / "cluster", *map(str, words)], text=True).strip()


class Hosts:
    def __init__(self, metrics: str) -> None:
        self.url = f"http://{metrics}/metrics"
        self.mounts = [Path(cluster("mount-dir", host)) for host in HOSTS]
        self.pids = [cluster("pid", host) for host in (*HOSTS, "meta1")]

    def metrics(self, pid: str) -> str:
        return subprocess.check_output(["nsenter", "-t", pid, "-n", "curl", "-fsS", "--noproxy", "*", self.url], text=True)

    def calls(self) -> int:
        return sum(int(float(count)) for pid in self.pids for count in CALLS.findall(self.metrics(pid)))

    def used_bytes(self, index: int) -> float:
        return float(re.findall(r"^regionfs_memory_used_bytes (\S+)", self.metrics(self.pids[index]), re.M)[0])

    def processor_seconds(self) -> float:
        stats = (Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split() for pid in self.pids)
        return sum(int(stat[11]) + int(stat[12]) for stat in stats) / os.sysconf("SC_CLK_TCK") + time.process_time()

    def await_empty(self) -> None:
        """Hosts free removed files in the background, and tell the others with their next renewals."""
        deadline = time.monotonic() + 120
        while any(self.used_bytes(index) for index in range(len(HOSTS))):
            if time.monotonic() > deadline:
                sys.exit("the hosts have not freed the removed files")
            time.sleep(0.5)
        time.sleep(2)

    def measure(self, step: Callable[[], None]) -> Cost:
        calls, processor, start = self.calls(), self.processor_seconds(), time.monotonic()
        step()
        return Cost(time.monotonic() - start, self.processor_seconds() - processor, self.calls() - calls)


def stamp(number: int) -> bytes:
    return (number + 1).to_bytes(8, "little")


def write(path: Path, size: int) -> None:
    block = bytearray(MIB)
    with path.open("wb") as file:
        for offset in range(0, size, MIB):
            for at in range(0, MIB, STRIPE):
                block[at:at + 8] = stamp(offset + at)
            file.write(block)


def write_sparse(path: Path, size: int) -> None:
    """The same bytes, for an origin that should not fill the disk."""
    with path.open("wb") as file:
        file.truncate(size)
        for offset in range(0, size, STRIPE):
            os.pwrite(file.fileno(), stamp(offset), offset)


def read(path: Path, offsets: Iterable[int], length: int) -> None:
    with open(os.open(path, os.O_RDONLY | os.O_DIRECT), "rb") as file, mmap.mmap(-1, length) as block:
        for offset in offsets:
            if os.preadv(file.fileno(), [block], offset) != length or block[:8] != stamp(offset):
                sys.exit(f"{path} has wrong bytes at {offset}")


def shuffled(numbers: range) -> list[int]:
    return random.Random(1).sample(numbers, len(numbers))


def data_steps(hosts: Hosts, origins: Path, kind: str, name: str, mebibytes: int) -> Steps:
    """One file, whose copies have this size in all. The first host makes it, and the last reads it."""
    hosts.await_empty()
    size = max(1, mebibytes // COPIES[kind]) * MIB
    directory, remote = hosts.mounts[0] / name, hosts.mounts[-1] / name / "data"
    regionfs = partial(cluster, "exec", HOSTS[0], "--", SCRIPTS / "regionfs")
    if kind == "cached":
        (origins / name).mkdir(parents=True)
        write_sparse(origins / name / "data", size)
        regionfs("cache", "add", "--share", origins / name, directory)
    else:
        directory.mkdir()
        if kind == "striped":
            os.setxattr(directory, "user.regionfs.stripe", f"{len(HOSTS)}x{STRIPE >> 10}K".encode())
        if kind == "replicated":
            os.setxattr(directory, "user.regionfs.replicas", b"2")
        yield "write", partial(write, directory / "data", size)
    if kind == "replicated" and hosts.used_bytes(2) > hosts.used_bytes(1):
        remote = hosts.mounts[1] / name / "data"  # the host without a copy
    if kind == "sealed":
        regionfs("seal", directory / "data")
    yield "in_order", partial(read, remote, range(0, size, MIB), MIB)
    yield "at_random", partial(read, remote, shuffled(range(0, size, STRIPE)), PAGE)
    if kind == "cached":
        regionfs("cache", "remove", directory)
    shutil.rmtree(origins / name if kind == "cached" else directory)


def plain_steps(hosts: Hosts, name: str, mebibytes: int) -> Steps:
    """Half of the data on each of the first two hosts. The last reads both."""
    hosts.await_empty()
    size = max(1, mebibytes // 2) * MIB
    paths = [mount / f"{name}.{number}" for number, mount in enumerate(hosts.mounts[:2])]

    def write_both() -> None:
        for path in paths:
            write(path, size)

    def read_both(offsets: Iterable[int], length: int) -> None:
        for path in paths:
            read(hosts.mounts[-1] / path.name, offsets, length)

    yield "write", write_both
    yield "in_order", partial(read_both, range(0, size, MIB), MIB)
    yield "at_random", partial(read_both, shuffled(range(0, size, STRIPE)), PAGE)
    for path in paths:
        path.unlink()


def file_steps(hosts: Hosts, name: str, count: int) -> Steps:
    """Files of one page. Each step runs on a host that has not seen them."""
    def create(directory: Path) -> None:
        for number in range(count):
            (directory / f"{number:08}").write_bytes(stamp(number).ljust(PAGE))

    def read_files(directory: Path, numbers: Iterable[int]) -> None:
        for number in numbers:
            if (directory / f"{number:08}").read_bytes() != stamp(number).ljust(PAGE):
                sys.exit(f"file {number} in {directory} has wrong bytes")

    (hosts.mounts[0] / name).mkdir()
    yield "write", partial(create, hosts.mounts[0] / name)
    yield "in_order", partial(read_files, hosts.mounts[1] / name, range(count))
    yield "at_random", partial(read_files, hosts.mounts[2] / name, shuffled(range(count)))


def compare(hosts: Hosts, kind: str, steps: Callable[[str, int], Steps], sizes: str) -> dict[str, dict[str, float]]:
    """Two rows for each step. Their ratios are the large size's cost for each byte or file to the small size's."""
    small, large = map(int, sizes.split(","))
    for _, step in steps(f"{kind}-warm-up", max(1, small // 2)):
        step()
    before, after = ({name: hosts.measure(step) for name, step in steps(f"{kind}-{size}", size)} for size in (small, large))
    rows = {}
    for name, one in before.items():
        two = after[name]
        print(f"{kind} {name}: {one.seconds:.2f} and {two.seconds:.2f} s, {one.calls} and {two.calls} calls", file=sys.stderr)
        rows[f"large_{kind}_{name}"] = {
            "ratio": two.seconds / one.seconds * small / large, "at_most": MOST_RATIO,
            "processor_ratio": two.processor_seconds / one.processor_seconds * small / large,
            "small_s": one.seconds, "large_s": two.seconds}
        rows[f"large_{kind}_{name}_calls"] = {
            "ratio": two.calls / max(OWN_CALLS, one.calls) * small / large, "at_most": MOST_RATIO,
            "small": one.calls, "large": two.calls}
    return rows


def main(origins: str, metrics: str, data_sizes: str, file_counts: str) -> None:
    hosts = Hosts(metrics)
    rows = compare(hosts, "plain", partial(plain_steps, hosts), data_sizes)
    for kind in COPIES:
        rows.update(compare(hosts, kind, partial(data_steps, hosts, Path(origins), kind), data_sizes))
    rows.update(compare(hosts, "files", partial(file_steps, hosts), file_counts))
    json.dump(rows, sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
