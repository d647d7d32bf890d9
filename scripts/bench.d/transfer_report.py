"""The rows of 'scripts/bench latency', 'untuned', 'round-trips' and 'ceilings', for report.py."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from rows import CEILINGS, DELAYS, LATENCY, ROUND_TRIPS, UNTUNED, UNTUNED_KINDS, Figures

# The median of what a function makes of each round's number.
MedianOf = Callable[[Callable[[int], float]], float]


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


def untuned(results: Path, median_of: MedianOf) -> Figures:
    filesystems, figures = (results / "done").read_text().split(), {}
    for row in (f"{program}_{kind}" for program in UNTUNED for kind in UNTUNED_KINDS):
        seconds = medians(results / row, [*filesystems, "tmpfs"], "s", median_of)
        ratio = seconds["moosefs_s"] / seconds["regionfs_s"] if "moosefs" in filesystems else None
        figures[f"untuned_{row}"] = {"ratio": ratio, **seconds}
    return figures


def round_trips(out: Path) -> Figures:
    figures = {}
    for row in ROUND_TRIPS:
        measured = json.loads((out / f"round_trips.{row}").read_text())
        large, small = measured["p50_us"], measured["baseline_p50_us"]
        figures[f"round_trips_{row}"] = {"ratio": large / small, "at_most": 1.2, "p50_us": large, "small_host_p50_us": small}
    return figures


def ceiling(row: str, rounds: list[dict[str, Any]], median_of: MedianOf) -> dict[str, Any]:
    middle = sorted(rounds, key=lambda one: float(one["rate"]))[len(rounds) // 2]
    unit, target = CEILINGS[row].unit, CEILINGS[row].at_least
    return {
        unit: median_of(lambda number: float(rounds[number - 1]["rate"])), **({"at_least": target} if target else {}),
        "thread": middle["thread"], "thread_share": middle["share"]}


def report(out: Path, median_of: MedianOf) -> Figures:
    figures: Figures = {}
    if (out / "latency/done").exists():
        figures |= latency(out / "latency", median_of)
    if (out / "untuned/done").exists():
        figures |= untuned(out / "untuned", median_of)
    if (out / "round_trips.done").exists():
        figures |= round_trips(out)
    if (out / "ceilings").exists():
        for row, rounds in json.loads((out / "ceilings").read_text()).items():
            figures[f"ceilings_{row}"] = ceiling(row, rounds, median_of)
    return figures
