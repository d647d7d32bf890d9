"""Reads JUnit's XML reports for scripts/test.

reports.py NAME DIRECTORY...  prints the sums and each failure; exits with 1 if a test failed or none ran
"""

import re
import sys
import xml.etree.ElementTree as ElementTree
from pathlib import Path


def failures_of(case: ElementTree.Element) -> list[str]:
    test = case.get("classname", "").rpartition(".")[2] + "#" + re.split(r"[({]", case.get("name", ""))[0]
    causes = [problem.get("message") or problem.get("type") or "" for problem in case if problem.tag in ("failure", "error")]
    return [f"{test}: {' '.join(cause.split())[:300]}" for cause in causes]


def main(name: str, *directories: str) -> int:
    reports = sorted(report for directory in directories for report in Path(directory).glob("TEST-*.xml"))
    cases = [case for report in reports for case in ElementTree.parse(report).iter("testcase")]
    failures = [failure for case in cases for failure in failures_of(case)]
    skipped = sum(case.find("skipped") is not None for case in cases)
    print(f"== {name}{len(cases)} tests, {len(failures)} failed, {skipped} skipped")
    for failure in failures:
        print(f"== {name}failed: {failure}")
    return 0 if cases and not failures else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
