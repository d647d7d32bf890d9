"""The manual's tables and the README's lines of 'scripts/bench programs', 'jobs', 'memory' and 'sync'."""

from typing import Any

from page_text import Headline, mean, number, table
from rows import JOB_CLUSTERS, JOBS, MEMORY, PEERS, PROGRAMS, SYNC, WORKLOADS, Figures

USER = "user_6.8"
CLUSTERS = ("two", "eight")


def fastest_peer(seconds: dict[str, Any]) -> tuple[float, str]:
    """A peer has no time for a job that it gets wrong. If all do so with their caches, their times without caches count."""
    for variant in "", "_uncached":
        if known := [(seconds[peer + variant], name) for peer, name in PEERS.items() if seconds.get(peer + variant)]:
            return min(known)
    raise KeyError("the time of a baseline")


def program_seconds(figures: Figures, program: str) -> dict[str, float]:
    row = figures[f"programs_{program}"]
    return {way: 1000 / row[way] if program == "shared_creates" else row[way] for way in (USER, "regionfs", "tmpfs", *PEERS)}


def programs(figures: Figures) -> list[str]:
    labels = PROGRAMS | WORKLOADS | {"shared_creates": "2 hosts create files in one directory, per 1,000 files"}
    rows = {label: program_seconds(figures, program) for program, label in labels.items()}
    ratios = [fastest_peer(row)[0] / row[USER] for row in rows.values()]
    note = (
        "The figures are seconds. A *remote* file is in another host's memory. In the geometric mean, RegionFS has "
        f"{mean(ratios)} the speed of the fastest of GlusterFS, MooseFS and sshfs. It is slower in "
        f"{sum(ratio < 1 for ratio in ratios)} of the {len(ratios)} rows.")
    return ["## Everyday programs", note, table(["Program", "RegionFS", "RegionFS as root", "Fastest baseline", "`/dev/shm`"], [
        [label, number(row[USER]), number(row["regionfs"]), baseline(row), number(row["tmpfs"])] for label, row in rows.items()])]


def baseline(seconds: dict[str, Any]) -> str:
    time, peer = fastest_peer(seconds)
    return f"{number(time)} ({peer})"


def job_rows(figures: Figures, cluster: str) -> list[dict[str, Any]]:
    return [figures[f"jobs_{cluster}_{job}"] for job in JOBS]


def jobs(figures: Figures) -> list[str]:
    two, eight = (mean([fastest_peer(row)[0] / row["regionfs"] for row in job_rows(figures, cluster)]) for cluster in CLUSTERS)
    note = (
        "One rank on each host changes the same directory or file in small steps. The figures are seconds, and RegionFS is "
        f"mounted by root. In the geometric mean, it has {two} the speed of the baseline on two hosts, and {eight} on eight. "
        "The baseline is the faster of GlusterFS and MooseFS on two hosts, and MooseFS on eight. It counts only if it gets "
        "the job right.")
    head = ["Job", *(f"{way}, {JOB_CLUSTERS[cluster]}" for cluster in CLUSTERS for way in ("RegionFS", "Baseline"))]
    return ["## Jobs that share one directory", note, table(head, [
        [label, *(cell for row in rows for cell in (number(row["regionfs"]), baseline(row)))]
        for label, *rows in zip(JOBS.values(), *(job_rows(figures, cluster) for cluster in CLUSTERS))])]


def memory(figures: Figures) -> list[str]:
    def cells(row: dict[str, float]) -> list[str]:
        return [number(row["regionfs_s"]), number(row["moosefs_s"]) if "moosefs_s" in row else "failed", number(row["tmpfs_s"])]

    note = (
        "Programs map files of another host, [under a memory limit of 512 MiB](contributing/benchmarks.md#the-memory-benchmark). "
        "The figures are seconds.")
    return ["## Remote memory", note, table(["Program", "RegionFS", "MooseFS", "`/dev/shm` without a limit"], [
        [label, *cells(figures[f"memory_{row}"])] for row, label in MEMORY.items()])]


def per_second(figures: Figures, row: str, way: str) -> str:
    return "" if row == "waiters" else number(1e6 / figures[f"sync_{row}"][f"{way}_wall_us"])


def sync(figures: Figures) -> list[str]:
    ways = ("regionfs", "redis")
    note = (
        "Python programs on three hosts use [RegionFS's objects](python.md), or a Redis server. "
        "The CPU time is that of all programs and servers for one operation.")
    head = ["Operation", "RegionFS, per second", "Redis, per second", "RegionFS, CPU time in µs", "Redis, CPU time in µs"]
    return ["## Counters, barriers and queues", note, table(head, [
        [label, *(per_second(figures, row, way) for way in ways), *(number(figures[f"sync_{row}"][f"{way}_us"]) for way in ways)]
        for row, label in SYNC.items()])]


def jobs_lines(figures: Figures) -> list[Headline]:
    lines = []
    for cluster, peers in zip(CLUSTERS, ("GlusterFS or MooseFS", "MooseFS")):
        rows = job_rows(figures, cluster)
        ours, theirs = sum(row["regionfs"] for row in rows), sum(fastest_peer(row)[0] for row in rows)
        lines.append(Headline(
            f"Ten jobs whose ranks on {JOB_CLUSTERS[cluster]} share one directory, as root", f"{number(ours)} s",
            f"{peers}: {number(theirs)} s"))
    return lines


def append_line(figures: Figures) -> Headline:
    row = program_seconds(figures, "append_sync")
    time, peer = fastest_peer(row)
    return Headline(
        "Append 5,000 lines to another host's log, with `O_SYNC`", f"{number(row[USER])} s", f"{peer}: {number(time)} s")


def queue_line(figures: Figures) -> Headline:
    ours, redis = (per_second(figures, "queue_small", way) for way in ("regionfs", "redis"))
    return Headline("Pass single small items through a queue", f"{ours} items/s", f"Redis: {redis} items/s")
