"""The manual's table and picture of 'scripts/bench training', and its lines of the README."""

import chart
from page_text import Headline, number, table
from rows import TRAINING_LINKS, TRAINING_WAYS, Figures

COSTS = {
    "s": "Whole job, s", "first_step_s": "To the first step, s", "first_epoch_s": "First epoch, s",
    "later_epoch_s": "A later epoch, s", "saving_s": "Stalls for saving, s", "sent_MiB": "Sent by the server, MiB"}
# With the page cache of each host, the direct way takes the inputs from the server three times in four epochs.
MOST_DIRECT_TRANSFERS = 3.1


def lost_pages(figures: Figures) -> list[str]:
    """A machine that drops idle pages slows the direct way where the link is the limit."""
    transfers = figures["training_small_50_direct"]["sent_ratio"]
    return [] if transfers <= MOST_DIRECT_TRANSFERS else [
        "The measuring machine drops idle pages from its page cache. At 50 Mbit/s, the direct job therefore fetched its inputs "
        f"{transfers:.1f} times instead of 3 times, which favours RegionFS."]


def section(figures: Figures) -> list[str]:
    note = (
        "[The example job](examples/training) resumes on four hosts, and trains for four epochs over 239 MiB of inputs on a "
        "MooseFS server. The job is small, so the server's link is limited to imitate a busy server. "
        "Each row is [one run](contributing/benchmarks.md#the-training-benchmark).")
    return ["## A training job", note, table(["Server's link", "The job runs", *COSTS.values()], [
        [rate, label, *(number(figures[f"training_small_{link}_{way}"][cost]) for cost in COSTS)]
        for link, rate in TRAINING_LINKS.items() for way, label in TRAINING_WAYS.items()]), *lost_pages(figures)]


def line(figures: Figures, workload: str, link: str) -> Headline:
    ours, direct = (number(figures[f"training_small_{link}_{way}"]["s"]) for way in ("regionfs", "direct"))
    return Headline(workload, f"{ours} s", f"directly on the server: {direct} s")


def picture(figures: Figures) -> str:
    def jobs(link: str) -> list[chart.Duration]:
        ways = {label: figures[f"training_small_{link}_{way}"] for way, label in TRAINING_WAYS.items()}
        return [chart.Duration(label, way["s"], way["first_step_s"]) for label, way in ways.items()]

    return chart.draw_durations(
        {f"Server's link: {rate}": jobs(link) for link, rate in TRAINING_LINKS.items()},
        "From submission to the last durable checkpoint, for four epochs on four hosts. The pale part ends with the first step.")
