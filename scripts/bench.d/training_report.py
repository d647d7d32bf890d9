"""Makes the figures of 'scripts/bench training' of the jobs' logs, in which a line of the job begins with its time."""

import re
import statistics
from pathlib import Path

from rows import TRAINING_CASES, TRAINING_DISK_WAYS, TRAINING_WAYS


def costs(log: str) -> dict[str, float]:
    def lines(pattern: str) -> list[list[float]]:
        return [[float(group) for group in found.groups()] for found in re.finditer(rf"^([\d.]+) {pattern}", log, re.MULTILINE)]

    [[start]], [[first]], [[end]] = lines("submitted"), lines("has trained"), lines("ended")
    [[_, sent, inputs]] = lines(r"sent (\d+) of (\d+)")
    saves = lines(r"saved .* in ([\d.]+) s")
    begins = [first, *(time for time, _ in saves)]
    epochs = [time - stall - begin for (time, stall), begin in zip(saves, begins)]
    return {
        "s": end - start, "first_step_s": first - start, "first_epoch_s": epochs[0], "later_epoch_s": statistics.mean(epochs[1:]),
        "saving_s": sum(stall for _, stall in saves), "end_s": end - saves[-1][0], "sent_MiB": sent / (1 << 20),
        "sent_ratio": sent / inputs}


def with_disks(directory: Path) -> dict[str, dict[str, float]]:
    logs = {way: directory / f"disk_50.{way}" for way in TRAINING_DISK_WAYS}
    if not all(log.exists() for log in logs.values()):
        return {}
    ways = {way: costs(log.read_text()) for way, log in logs.items()}
    return {
        "training_disk_50": {"ratio": ways["direct"]["s"] / ways["regionfs"]["s"], "at_least": 2},
        "training_disk_50_requeued": {"ratio": ways["regionfs_requeued"]["s"] / ways["staged_requeued"]["s"], "at_most": 1.15},
        "training_disk_50_reads": {"ratio": ways["regionfs"]["sent_ratio"], "at_most": 1.1},
        **{f"training_disk_50_{way}": each for way, each in ways.items()}}


def report(directory: Path) -> dict[str, dict[str, float]]:
    figures = with_disks(directory)
    for case in TRAINING_CASES:
        logs = {way: directory / f"{case}.{way}" for way in TRAINING_WAYS}
        if all(log.exists() for log in logs.values()):
            ways = {way: costs(log.read_text()) for way, log in logs.items()}
            ours, limited = ways["regionfs"], case.endswith("_50")
            figures[f"training_{case}"] = {"ratio": ways["direct"]["s"] / ours["s"], "at_least": 2 if limited else 0.8}
            figures[f"training_{case}_over_staged"] = {
                "ratio": ways["staged"]["s"] / ours["s"], **({"at_least": 1.3} if limited else {})}
            figures[f"training_{case}_reads"] = {"ratio": ours["sent_ratio"], "at_most": 1.1}
            figures |= {f"training_{case}_{way}": each for way, each in ways.items()}
    return figures
