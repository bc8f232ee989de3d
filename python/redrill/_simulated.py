"""Runs a test in simulated time.

For each seed, `redrill serve --client` starts pytest again, as a host of the simulation. That pytest runs only this
test, with its fixtures, and writes down how it has ended. The outer one sets up no fixture, and only reports.
"""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from ._results import DrillError, Result

# The file in which the inner pytest writes a line for each phase of the test.
REPORTS = "REDRILL_TEST_REPORTS"

# With these exit codes, redrill has judged the run.
JUDGED = (0, 100, 102, 103)


def is_inside() -> bool:
    return REPORTS in os.environ


def write_report(report: pytest.TestReport) -> None:
    sections = "".join(f"\n--- {title} ---\n{text}" for title, text in report.sections)
    text = report.longrepr[2] if isinstance(report.longrepr, tuple) else report.longreprtext + sections
    outcome = "failed" if report.skipped and hasattr(report, "wasxfail") else report.outcome
    with Path(os.environ[REPORTS]).open("a", encoding="utf-8") as file:
        file.write(json.dumps({"when": report.when, "outcome": outcome, "text": text}) + "\n")


@dataclass(frozen=True)
class Plan:
    command: Callable[..., list[str]]
    """The command of `redrill serve` with further options."""
    seeds: range
    max_lost_writes: int | None
    folder: Path


class Substitute(pytest.Item):
    """Takes the place of a test that another pytest runs."""

    def __init__(self, *, test: pytest.Item, **keys: Any) -> None:
        super().__init__(**keys)
        self._test = test
        self.own_markers = test.own_markers
        self.keywords.update(test.keywords)

    def reportinfo(self) -> Any:
        return self._test.reportinfo()

    def _address(self) -> str:
        return "::".join([os.path.relpath(file_of(self._test)), *self.nodeid.split("::", 1)[1:]])

    def _inner_pytest(self) -> list[str]:
        settings = ["-c", str(self.config.inipath)] if self.config.inipath else []
        return [sys.executable, "-m", "pytest", "-q", f"--rootdir={self.config.rootpath}", *settings, self._address()]


class SimulatedTest(Substitute):
    def __init__(self, *, plan: Callable[[], Plan], **keys: Any) -> None:
        super().__init__(**keys)
        self._plan = plan

    def runtest(self) -> None:
        try:
            plan = self._plan()
            with ThreadPoolExecutor(os.cpu_count()) as threads:
                try:
                    problems = list(threads.map(lambda seed: self._problem(plan, seed, None), plan.seeds))
                finally:
                    threads.shutdown(cancel_futures=True)
            failed = [seed for seed, problem in zip(plan.seeds, problems, strict=True) if problem]
            if not failed:
                return
            # Only this run writes a report, which takes as long as a run.
            problem = self._problem(plan, failed[0], plan.folder) or (
                f"{problems[plan.seeds.index(failed[0])]}\n\nThe seed passed when it ran again, so the test depends on "
                "something outside of the simulation."
            )
        except DrillError as error:
            raise pytest.fail.Exception(str(error), pytrace=False) from None
        shown = ", ".join(map(str, failed[:10])) + (", ..." if failed[10:] else "")
        repeat = f"REDRILL_SEED={failed[0]} pytest {shlex.quote(self._address())}"
        pytest.fail(
            f"{len(failed)} of {len(plan.seeds)} seeds failed: {shown}\n\n{problem}\n\nrepeat it with: {repeat}",
            pytrace=False,
        )

    def _problem(self, plan: Plan, seed: int, out: Path | None) -> str | None:
        """Why the test fails with this seed; None if it passes."""
        with tempfile.NamedTemporaryFile("r", encoding="utf-8") as file:
            done = subprocess.run(
                plan.command(seed=seed, out=out, client=shlex.join(self._inner_pytest())),
                env={**os.environ, REPORTS: file.name},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                encoding="utf-8",
                check=False,
            )
            reports = [json.loads(line) for line in file]
        if done.returncode not in JUDGED:
            raise DrillError(f"the drill did not run:\n{done.stderr}")
        result = Result(plan.folder, json.loads(done.stdout), done.stderr)
        for report in reports:
            if report["outcome"] == "skipped":
                pytest.skip(report["text"].removeprefix("Skipped: "))
            if report["outcome"] == "failed":
                return f"{report['text']}\n\n{result.details}"
        if not any(report["when"] == "teardown" for report in reports):
            return f"the test did not reach its end\n\n{result.details}"
        return result.problem(plan.max_lost_writes)


def file_of(test: pytest.Item) -> Path:
    # pytest 7 has renamed `fspath`.
    return Path(getattr(test, "path", None) or test.fspath)
