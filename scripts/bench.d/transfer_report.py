"""The rows of 'scripts/bench latency', 'writes', 'io500' and 'untuned', for report.py."""

import json
from collections.abc import Callable
from pathlib import Path
from statistics import geometric_mean
from typing import Any

from rows import DELAYS, LATENCY, UNTUNED, UNTUNED_KINDS, Figures

# The median of what a function makes of each round's number.
MedianOf = Callable[[Callable[[int], float]], float]

# The rows of 'writes' with each delay, and those of 'io500' with all delays.
WRITES_IN_MEAN, IO500_IN_MEAN = 8, 22
# For two hosts, by row, phase and delay.
IO500_TARGETS = {
    ("ior_hard", "write", 200): 0.8,
    ("mdtest_easy", "create", 0): 1.5, ("mdtest_easy", "create", 200): 1.5,
    ("mdtest_hard", "remove", 0): 0.5, ("mdtest_hard", "remove", 200): 0.5}


def medians(files: Path, filesystems: list[str], unit: str, median_of: MedianOf) -> dict[str, float]:
    """A file's last line is its figure. Its name ends with the filesystem and the round."""
    def median(filesystem: str) -> float:
        return median_of(lambda number: float(Path(f"{files}.{filesystem}.{number}").read_text().split()[-1]))

    return {f"{filesystem}_{unit}": median(filesystem) for filesystem in filesystems}


def latency(results: Path, median_of: MedianOf) -> Figures:
    filesystems, figures = (results / "done").read_text().split(), {}
    for delay in (delay for delay in DELAYS if (results / f"{delay}.done").exists()):
        for row in LATENCY:
            rates = medians(results / f"{row}.{delay}", filesystems, "MB_per_s", median_of)
            speed: dict[str, Any] = {"ratio": None}
            if "moosefs" in filesystems:
                speed = {"ratio": rates["regionfs_MB_per_s"] / rates["moosefs_MB_per_s"]}
                speed |= {} if row.startswith("write") else {"at_least": 1.4}
            figures[f"latency_{row}_{delay}us"] = speed | rates
    return figures


def compared(files: Path, filesystems: list[str], median_of: MedianOf) -> Figures:
    """The phases of a row. Each file has their rates as JSON, by phase and unit."""
    def rates(filesystem: str, number: int) -> dict[str, dict[str, float]]:
        return dict(json.loads(Path(f"{files}.{filesystem}.{number}").read_text()))

    def phase_row(phase: str, unit: str) -> dict[str, Any]:
        def median(filesystem: str) -> float:
            return median_of(lambda number: rates(filesystem, number)[phase][unit])

        row = {filesystem: median(filesystem) for filesystem in filesystems}
        return {
            "ratio": row["regionfs"] / row["moosefs"] if "moosefs" in row else None,
            **({"of_against": row["regionfs"] / row["against"]} if "against" in row else {}),
            **{f"{filesystem}_{unit}": rate for filesystem, rate in row.items()}}

    return {phase: phase_row(phase, unit) for phase, units in rates("regionfs", 1).items() for unit in units}


def with_target(row: dict[str, Any], target: float | None) -> dict[str, Any]:
    return {"ratio": row["ratio"], "at_least": target} | row if target and row["ratio"] else row


def mean_row(rows: Figures, count: int, target: float) -> dict[str, Any]:
    """The target holds only for the mean of all rows."""
    ratios = [row["ratio"] for row in rows.values() if row["ratio"]]
    mean = {"ratio": geometric_mean(ratios) if ratios else None, "rows": len(ratios)}
    return with_target(mean, target if len(ratios) == count else None)


def measured(results: Path) -> list[tuple[str, int]]:
    """The rows and delays, in the order of the run."""
    return [(row, int(delay)) for row, delay in map(str.split, (results / "rows").read_text().splitlines())]


def writes(results: Path, median_of: MedianOf) -> Figures:
    filesystems = (results / "done").read_text().split()
    figures: Figures = {}
    in_sync: Figures = {}
    for name, delay in measured(results):
        row, key = compared(results / f"{name}.{delay}", filesystems, median_of)["write"], f"writes_{name}_{delay}us"
        if name != "replicas_in_sync":
            figures[key] = with_target(row, 1.3)
        else:  # MooseFS promises less, so the target is the speed of another checkout
            in_sync[key] = ({"of_against": row["of_against"], "at_least": 0.95} if "of_against" in row else {}) | row
    return figures | in_sync | {"writes_mean": mean_row(figures, WRITES_IN_MEAN * len(DELAYS), 2.0)}


def io500(results: Path, median_of: MedianOf) -> Figures:
    filesystems, hosts = (results / "done").read_text().split(), int(results.name)
    figures: Figures = {}
    for name, delay in measured(results):
        for phase, row in compared(results / f"{name}.{delay}", filesystems, median_of).items():
            target = IO500_TARGETS.get((name, phase, delay)) if hosts == 2 else None
            figures[f"io500_{hosts}_{name}_{phase}_{delay}us"] = with_target(row, target)
    return figures | {f"io500_{hosts}_mean": mean_row(figures, IO500_IN_MEAN, 1.5)}


def untuned(results: Path, median_of: MedianOf) -> Figures:
    filesystems, figures = (results / "done").read_text().split(), {}
    for row in (f"{program}_{kind}" for program in UNTUNED for kind in UNTUNED_KINDS):
        seconds = medians(results / row, [*filesystems, "tmpfs"], "s", median_of)
        ratio = seconds["moosefs_s"] / seconds["regionfs_s"] if "moosefs" in filesystems else None
        figures[f"untuned_{row}"] = {"ratio": ratio, **seconds}
    return figures


def report(out: Path, median_of: MedianOf) -> Figures:
    figures: Figures = {}
    if (out / "latency/done").exists():
        figures |= latency(out / "latency", median_of)
    if (out / "writes/done").exists():
        figures |= writes(out / "writes", median_of)
    for done in sorted(out.glob("io500/*/done"), key=lambda file: int(file.parent.name)):
        figures |= io500(done.parent, median_of)
    if (out / "untuned/done").exists():
        figures |= untuned(out / "untuned", median_of)
    return figures
