"""The manual's table and the README's line of 'scripts/bench memory'."""

import statistics

from page_text import number, table, times
from rows import MEMORY, Figures


def measured(figures: Figures) -> Figures:
    return {row: figures[f"memory_{row}"] for row in MEMORY if f"memory_{row}" in figures}


def section(figures: Figures) -> list[str]:
    def seconds(values: dict[str, float], key: str) -> str:
        if key not in values:
            return "failed"
        return number(values[key]) + (f" ({values[f'{key}_spread']:.0%})" if f"{key}_spread" in values else "")

    lines = [
        [MEMORY[row], seconds(values, "regionfs_s"), seconds(values, "moosefs_s"),
         times(values["ratio"]) if values["ratio"] else "",
         "; ".join(number(values[key]) for key in ("regionfs_wire_ratio", "moosefs_wire_ratio") if key in values),
         number(values["tmpfs_s"])]
        for row, values in measured(figures).items()]
    note = (
        "An ordinary user's programs map files of another host, [under a memory limit](benchmarks.md#the-memory-benchmark). "
        "*Failed* means that the program got a wrong result, was killed, or stalled.")
    head = ["Program", "RegionFS, s", "MooseFS, s", "Speed-up", "Bytes on the wire for a useful one: RegionFS; MooseFS",
            "`/dev/shm` without a limit, s"]
    return ["## Remote memory", note, table(head, lines)] if lines else []


def headline(figures: Figures) -> list[list[str]]:
    ratios = [values["ratio"] for values in measured(figures).values() if values["ratio"]]
    if not ratios:
        return []
    speed = f"{statistics.geometric_mean(ratios):.1f}× (mean of {len(ratios)}; worst {times(min(ratios))})"
    return [["Programs that use other hosts' memory under a memory limit", "MooseFS", speed]]
