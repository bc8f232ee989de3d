"""Searches for the faults with which a test fails.

`redrill hunt --client` starts pytest again for each drill, as a host of the simulation. That pytest runs only this
test, and its exit code is the result. The hunt chooses the faults, so the test has no control requests.
"""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

import pytest

from . import _simulated
from ._cluster import SurroundingCluster
from ._results import DrillError

# It is set for the inner pytest.
INSIDE = "REDRILL_HUNT"

# How much of the inner pytest's output a failure shows.
LAST_LINES = 60


def is_inside() -> bool:
    return INSIDE in os.environ


class HuntedCluster(SurroundingCluster):
    """The cluster of the hunt in which this process runs."""

    def __init__(self) -> None:
        self.addresses = os.environ["REDRILL_NODES"].split(",")
        self.url = os.environ["REDRILL_URL"]
        self.certificate = os.environ.get("REDRILL_CERTIFICATE")
        url = urlsplit(self.url)
        self.host, self.port = url.hostname or "", url.port or 0
        self.user, self.password = (unquote(it) if it else None for it in (url.username, url.password))
        self._last_seen = {}
        self._is_over = False
        signal.signal(signal.SIGTERM, lambda *_: setattr(self, "_is_over", True))

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        # The test may have passed, and pytest must still say so with its exit code.
        signal.signal(signal.SIGTERM, signal.SIG_IGN)

    def is_over(self) -> bool:
        return self._is_over

    def _request(self, method: str, path: str, keys: Mapping[str, object] | None = None) -> Any:
        raise DrillError("with hunt=, redrill chooses the faults. Let the test work until drill.is_over()")


class HuntedTest(_simulated.Substitute):
    """`command` gives the command of `redrill hunt` for a client, its folder, and the name of that client."""

    def __init__(self, *, command: Callable[[str], tuple[list[str], Path, str]], **keys: Any) -> None:
        super().__init__(**keys)
        self._command = command

    def runtest(self) -> None:
        # A cache would make one run depend on another.
        inner = ["env", f"{INSIDE}=1", *self._inner_pytest(), "--tb=short", "-p", "no:cacheprovider"]
        try:
            command, folder, program = self._command(shlex.join(inner))
        except DrillError as error:
            raise pytest.fail.Exception(str(error), pytrace=False) from None
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", check=False)
        if done.returncode != 0:
            pytest.fail(f"{_traceback(folder, program, done.stdout)}{done.stdout}{done.stderr}", pytrace=False)


def _traceback(folder: Path, program: str, printed: str) -> str:
    """The output of the test in the run whose report the hunt has named."""
    for log in folder.glob(f"*/logs/{program}.log"):
        if str(log.parent.parent / "report.html") in printed:
            return "\n".join(log.read_text(encoding="utf-8").splitlines()[-LAST_LINES:]) + "\n\n"
    return ""
