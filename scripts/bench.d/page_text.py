"""How the manual writes figures and tables."""

import statistics
from collections.abc import Mapping, Sequence


def number(value: float) -> str:
    if abs(value) >= 100 or float(value).is_integer():
        return f"{value:,.0f}"
    return f"{value:.3g}" if abs(value) >= 1 else f"{value:.2g}"


def times(ratio: float) -> str:
    return f"{number(ratio)}×"


def with_spread(values: Mapping[str, float], key: str) -> str:
    return number(values[key]) + (f" ({values[f'{key}_spread']:.0%})" if f"{key}_spread" in values else "")


def mean_and_worst(ratios: Sequence[float]) -> str:
    return f"{statistics.geometric_mean(ratios):.1f}× (mean of {len(ratios)}; worst {times(min(ratios))})"


def table(head: Sequence[str], lines: Sequence[Sequence[str]]) -> str:
    """Leaves out empty columns."""
    columns = [column for column in range(len(head)) if any(line[column] for line in lines)]
    top, *body = (f"| {' | '.join(cells[column] or '–' for column in columns)} |" for cells in (head, *lines))
    return "\n".join([top, "|" + "---|" * len(columns), *body])
