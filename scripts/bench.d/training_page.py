"""The manual's tables and picture of 'scripts/bench training'."""

import chart
from page_text import number, table, times
from rows import TRAINING_DISK_WAYS, TRAINING_INPUTS, TRAINING_LINKS, TRAINING_WAYS, Figures

CASE = ("Data set", "Server's link")
COSTS = {
    "s": "Whole job, s", "first_step_s": "To the first step", "first_epoch_s": "First epoch", "later_epoch_s": "A later epoch",
    "saving_s": "Stalls for saving", "end_s": "End", "sent_MiB": "From the server, MiB"}
# With the page cache of each host, the direct way takes the inputs from the server three times in four epochs.
MOST_DIRECT_TRANSFERS = 3.1


def has_lost_pages(figures: Figures, case: str) -> bool:
    """Whether the direct way was slowed by a machine that drops idle pages. That matters where the link is the limit."""
    return case.endswith("_50") and figures[f"training_{case}_direct"].get("sent_ratio", 0) > MOST_DIRECT_TRANSFERS


def speed_ups(figures: Figures) -> str:
    def ratio(name: str) -> str:
        return times(round(figures[name]["ratio"], 2))

    def later(case: str) -> str:
        return times(round(figures[f"{case}_direct"]["later_epoch_s"] / figures[f"{case}_regionfs"]["later_epoch_s"], 2))

    lines = []
    for inputs in TRAINING_INPUTS:
        for link, rate in TRAINING_LINKS.items():
            case = f"training_{inputs}_{link}"
            mark = " †" if has_lost_pages(figures, f"{inputs}_{link}") else ""
            lines.append([inputs, rate, ratio(case) + mark, ratio(f"{case}_over_staged"), later(case), ratio(f"{case}_reads")])
    return table([*CASE, "Speed vs. direct", "Speed vs. staged", "A later epoch's speed vs. direct", "Bytes read"], lines)


def costs(figures: Figures) -> str:
    return table([*CASE, "Way", *COSTS.values()], [
        [inputs, rate, way, *(number(round(figures[f"training_{inputs}_{link}_{way}"][cost], 1)) for cost in COSTS)]
        for inputs in TRAINING_INPUTS for link, rate in TRAINING_LINKS.items() for way in TRAINING_WAYS])


def with_disks(figures: Figures) -> list[str]:
    if "training_disk_50" not in figures:
        return []
    mark = " †" if has_lost_pages(figures, "disk_50") else ""
    cache = "[a disk cache](caching-reference.md#the-disk-cache)"
    note = f"With {cache}, a data set of five times the lent memory, and a link of 50 Mbit/s{mark}:"
    return [note, table(["Way", *COSTS.values()], [
        [way.replace("_", ", "), *(number(round(figures[f"training_disk_50_{way}"][cost], 1)) for cost in COSTS)]
        for way in TRAINING_DISK_WAYS])]


def section(figures: Figures) -> list[str]:
    note = (
        "[The example job](examples/training) resumes on four hosts and trains for four epochs, "
        "[in three ways](contributing/benchmarks.md#the-training-benchmark). The time runs from its submission to its end, when the last "
        "checkpoint is on the server. Each figure is from one run. Where RegionFS is slower than the direct way, "
        "[its start](#what-limits-the-speed) is the main cause. *Bytes read* compares what the server has sent to RegionFS with "
        "the inputs and the checkpoint to resume from. A † marks a case whose direct job "
        "[has lost cached pages](contributing/benchmarks.md#the-training-benchmark), which favours RegionFS.")
    return ["## A training job", note, speed_ups(figures), *with_disks(figures)]


def details(figures: Figures) -> list[str]:
    return ["## The phases of a training job", costs(figures)]


def loss(figures: Figures) -> list[str]:
    """A line of the README's table."""
    ratios = "; ".join(times(round(figures[f"training_{inputs}_unlimited"]["ratio"], 2)) for inputs in TRAINING_INPUTS)
    return ["A training job with a fast server: small and large data set", "the same job directly on the server", ratios]


def picture(figures: Figures) -> str:
    def jobs(case: str) -> list[chart.Duration]:
        ways = {label: figures[f"training_{case}_{way}"] for way, label in TRAINING_WAYS.items()}
        return [chart.Duration(label, way["s"], way["first_step_s"]) for label, way in ways.items()]

    return chart.draw_durations({
        title: {
            f"server's link: {rate}": jobs(f"{inputs}_{link}")
            for link, rate in TRAINING_LINKS.items() if not has_lost_pages(figures, f"{inputs}_{link}")}
        for inputs, title in TRAINING_INPUTS.items()},
        "From submission to the last durable checkpoint, for four epochs on four hosts. The pale part ends with the first step.")
