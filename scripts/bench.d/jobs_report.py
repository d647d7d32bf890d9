"""The table and the figures of the part 'jobs', for report.py."""

import json
from pathlib import Path
from statistics import geometric_mean, median

from rows import JOB_CLUSTERS

Row = dict[str, float | None]
UNCACHED = "_uncached"
# Against the peers' defaults, by cluster: the geometric mean and the worst job.
TARGETS = {"two": (1.0, 0.55), "two_c2": (1.4, 0.8), "eight_c2": (1.0, 0.5)}
RATIOS = {"ratio": "x defaults", "of_uncached": "x uncached", "new_of_uncached": "new x unc.", "new_of_warm": "new x warm"}


def samples(directory: Path, name: str, job: str, figure: str = "s") -> list[float]:
    """One for each round; none if the job has failed in any."""
    results = [json.loads(file.read_text())[job] for file in directory.glob(f"{name}.*")]
    return [] if any("error" in result for result in results) else [result[figure] for result in results]


def job_row(job: str, sources: dict[str, Path]) -> Row:
    """Medians of seconds. A spread is the range of the rounds, divided by their median."""
    row: Row = {}
    times: dict[str, float] = {}
    for name, directory in sources.items():
        if rounds := samples(directory, name, job):
            times[name] = median(rounds)
            row[f"{name}_spread"] = (max(rounds) - min(rounds)) / times[name]
        row[name] = times.get(name)
    warm, new = times.pop("regionfs"), times.pop("new")
    default = min((time for name, time in times.items() if not name.endswith(UNCACHED)), default=None)
    uncached = min((time for name, time in times.items() if name.endswith(UNCACHED)), default=None)
    return {
        "ratio": default and default / warm, "of_uncached": uncached and uncached / warm,
        "new_of_uncached": uncached and uncached / new, "new_of_warm": warm / new, **row,
        **{kind: median(samples(sources["regionfs"], "regionfs", job, kind)) for kind in ("calls", "commits")}}


def cell(row: Row, column: str) -> str:
    value, spread = row.get(column), row.get(f"{column}_spread")
    if value is None:
        return "failed" if column in row and column not in RATIOS else ""
    if spread is not None:
        return f"{value:.2f} ({spread:.0%})"
    return f"{value:.2f}" if column in RATIOS else f"{value:.0f}"


def print_table(cluster: str, rows: dict[str, Row], columns: list[str]) -> None:
    print(f"{JOB_CLUSTERS[cluster]}: seconds (spread), and speed as a multiple of the best peer's")
    print(f"{'':11}" + "".join(f"{RATIOS.get(name, 'uncached' if name.endswith(UNCACHED) else name):>12}" for name in columns))
    for job, row in rows.items():
        print(f"{job:11}" + "".join(f"{cell(row, column):>12}" for column in columns))
    if cluster in TARGETS and (mean := rows["mean"]["ratio"]):
        for name, value, target in zip(("mean", "worst"), (mean, min(ratios_of(rows, "ratio"))), TARGETS[cluster]):
            print(f"{name} of '{RATIOS['ratio']}' at least {target:.2f}: {'met' if value >= target else 'MISSED'}")
    elif cluster in TARGETS:
        print("no verdict on the targets: a job lacks a peer's time")
    print("warm after {warm_up_rounds} rounds, whose jobs took {warm_up_s:.0f} s".format_map(rows["mean"]))


def warm_up(directory: Path) -> Row:
    rounds = [json.loads(file.read_text()) for file in (directory / "new.1", *directory.glob("warming.*"))]
    return {"warm_up_rounds": len(rounds), "warm_up_s": sum(job["s"] for jobs in rounds for job in jobs.values())}


def ratios_of(rows: dict[str, Row], ratio: str) -> list[float]:
    return [value for row in rows.values() if (value := row[ratio])]


def mean_of(rows: dict[str, Row], ratio: str) -> float | None:
    """None unless every job has this ratio: a job that all peers have failed has none."""
    values = ratios_of(rows, ratio)
    return geometric_mean(values) if len(values) == len(rows) else None


def report(results: Path) -> dict[str, Row]:
    figures = {}
    for cluster in JOB_CLUSTERS:
        ours, theirs = results / cluster, results / ("two" if cluster == "disk" else cluster)
        if not (ours / "done").exists():
            continue
        peers = (theirs / "done").read_text().split()[1:] if (theirs / "done").exists() else []
        sources = {"regionfs": ours, "new": ours, **dict.fromkeys(sorted(peers), theirs)}
        rows = {job: job_row(job, sources) for job in json.loads((ours / "new.1").read_text())}
        rows["mean"] = {ratio: mean_of(rows, ratio) for ratio in RATIOS}
        rows["mean"].update(warm_up(ours))
        print_table(cluster, rows, [*sources, *RATIOS, "calls", "commits"])
        figures.update({f"jobs_{cluster}_{job}": row for job, row in rows.items()})
    return figures
