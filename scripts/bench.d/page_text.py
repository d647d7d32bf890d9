"""How the manual writes figures and tables."""

import statistics
from collections.abc import Sequence
from typing import NamedTuple


class Headline(NamedTuple):
    """A line of one of the README's tables."""

    workload: str
    regionfs: str
    baseline: str
    limit: str = ""


def number(value: float) -> str:
    """With three significant digits, or two below 1."""
    rounded = float(f"{value:.3g}" if abs(value) >= 1 else f"{value:.2g}")
    return f"{rounded:,.0f}" if abs(rounded) >= 100 else f"{rounded:g}"


def gigabytes(megabytes: float) -> str:
    return number(megabytes / 1000)


def times(ratio: float) -> str:
    return f"{ratio:.2g}×" if ratio < 10 else f"{ratio:.0f}×"


def mean(ratios: Sequence[float]) -> str:
    return times(statistics.geometric_mean(ratios))


def table(head: Sequence[str], lines: Sequence[Sequence[str]]) -> str:
    """Leaves out empty columns."""
    columns = [column for column in range(len(head)) if any(line[column] for line in lines)]
    top, *body = (f"| {' | '.join(cells[column] or '–' for column in columns)} |" for cells in (head, *lines))
    return "\n".join([top, "|" + "---|" * len(columns), *body])
