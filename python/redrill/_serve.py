"""The options of `redrill serve` and `redrill hunt`."""

import json
import os
from collections.abc import Mapping
from pathlib import Path

from ._command import find_command

WITHOUT_STEPS = Path(__file__).with_name("cluster.toml")

# What drills of the library expect of their own clients, which do not run here.
CLIENT_MEASURES = ("write-gap", "failed-operations", "dual-master-time")

File = str | os.PathLike[str]
Overrides = Mapping[str, object]


def command(
    drill: File | None, *, manual: bool = False, overrides: Overrides | None = None, **options: object
) -> list[str]:
    drill = WITHOUT_STEPS if drill is None else drill
    arguments = [find_command(), "serve", *(["--manual"] if manual else []), *_flags(options)]
    if not Path(drill).is_file():
        # With `manual` the test chooses the steps, so no limit of the drill fits.
        arguments += ["--set=expect={}"] if manual else [f"--set=expect.{name}=[]" for name in CLIENT_MEASURES]
    return [*arguments, *_sets(overrides), "--", os.fspath(drill)]


def hunt_command(
    drill: File | None, *, program: str, overrides: Overrides | None = None, **options: object
) -> list[str]:
    """The name of the `program` tells its regressions from those of other tests."""
    name = f"--set=program=[{{ name = {json.dumps(program)} }}]"
    drills = [] if drill is None else ["--", os.fspath(drill)]
    return [find_command(), "hunt", "--shard=1/1", *_flags(options), name, *_sets(overrides), *drills]


def _flags(options: Mapping[str, object]) -> list[str]:
    """An option that is None is left out, and a list repeats its option."""
    arguments = []
    for name, value in options.items():
        values = value if isinstance(value, list | tuple) else [value]
        flag = "--" + name.replace("_", "-")
        arguments += [flag if one is True else f"{flag}={one}" for one in values if one is not None]
    return arguments


def _sets(overrides: Overrides | None) -> list[str]:
    return [f"--set={path}={json.dumps(to, ensure_ascii=False)}" for path, to in (overrides or {}).items()]
