"""Reads JUnit's XML reports for scripts/test.

reports.py result NAME DIRECTORY...  prints the sums and each failure; exits with 1 if a test failed or none ran
reports.py timeouts DIRECTORY...     prints options of JUnit's launcher that select the failed tests; exits with 1
                                     unless there are a few, and each of them only ran out of time
"""

import re
import sys
import xml.etree.ElementTree as ElementTree
from dataclasses import dataclass
from pathlib import Path

TIMEOUT_TYPES = ("io.regionfs.testing.TimedOut", "java.util.concurrent.TimeoutException")
# A failed assertion that a time-out carries along in its stack trace.
FAILED_ASSERTION = re.compile(r"^\s*(Suppressed|Caused by): [\w.$]*(Assertion|MultipleFailures)\w*Error\b", re.MULTILINE)
# More time-outs than these are no accident.
MAX_RETRIED = 5


@dataclass(frozen=True)
class Failure:
    test: str
    cause: str
    timed_out: bool
    selector: str


def failures_of(case: ElementTree.Element) -> list[Failure]:
    class_name = case.get("classname", "")
    test = class_name.rpartition(".")[2] + "#" + re.split(r"[({]", case.get("name", ""))[0]
    # Only JUnit's own launcher reports an id. Of Maven's reports the whole class is selected.
    unique_id = re.search(r"^unique-id: (.*)$", "\n".join(out.text or "" for out in case.iter("system-out")), re.MULTILINE)
    selector = f"--select-unique-id={unique_id[1]}" if unique_id else f"--select-class={class_name}"
    return [
        Failure(
            test,
            " ".join((problem.get("message") or problem.get("type") or "").split())[:300],
            problem.get("type") in TIMEOUT_TYPES and not FAILED_ASSERTION.search(problem.text or ""),
            selector,
        )
        for problem in case
        if problem.tag in ("failure", "error")
    ]


def read_cases(directories: list[str]) -> list[ElementTree.Element]:
    reports = sorted(report for directory in directories for report in Path(directory).glob("TEST-*.xml"))
    return [case for report in reports for case in ElementTree.parse(report).iter("testcase")]


def result(name: str, cases: list[ElementTree.Element]) -> bool:
    failures = [failure for case in cases for failure in failures_of(case)]
    skipped = sum(case.find("skipped") is not None for case in cases)
    print(f"== {name}{len(cases)} tests, {len(failures)} failed, {skipped} skipped")
    for failure in failures:
        print(f"== {name}{'timed out' if failure.timed_out else 'failed'}: {failure.test}: {failure.cause}")
    return bool(cases) and not failures


def timeouts(cases: list[ElementTree.Element]) -> bool:
    failures = [failure for case in cases for failure in failures_of(case)]
    if not 0 < len(failures) <= MAX_RETRIED or not all(failure.timed_out for failure in failures):
        return False
    print(*sorted({failure.selector for failure in failures}), sep="\n")
    return True


def main(arguments: list[str]) -> int:
    match arguments:
        case ["result", name, *directories]:
            return 0 if result(name, read_cases(directories)) else 1
        case ["timeouts", *directories]:
            return 0 if timeouts(read_cases(directories)) else 1
    print(__doc__, file=sys.stderr)
    return 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
