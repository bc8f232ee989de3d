"""Finds the command `redrill`."""

import os
import shutil
from contextlib import suppress
from importlib import metadata

from ._results import DrillError


def find_command() -> str:
    """$REDRILL, or the command of this package, which is not on the PATH unless its environment is activated."""
    if chosen := os.environ.get("REDRILL"):
        return chosen
    with suppress(metadata.PackageNotFoundError):
        for file in metadata.files("redrill") or []:
            if file.name in ("redrill", "redrill.exe") and os.path.isfile(file.locate()):
                return str(file.locate())
    if found := shutil.which("redrill"):
        return found
    raise DrillError("the command `redrill` is missing: install the wheel, or set REDRILL to its path")
