"""The options of `redrill serve`."""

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
    """An option that is None is left out, and a list repeats its option."""
    drill = WITHOUT_STEPS if drill is None else drill
    arguments = [find_command(), "serve", *(["--manual"] if manual else [])]
    for name, value in options.items():
        values = value if isinstance(value, list | tuple) else [value]
        flag = "--" + name.replace("_", "-")
        arguments += [flag if one is True else f"{flag}={one}" for one in values if one is not None]
    if not Path(drill).is_file():
        # With `manual` the test chooses the steps, so no limit of the drill fits.
        arguments += ["--set=expect={}"] if manual else [f"--set=expect.{name}=[]" for name in CLIENT_MEASURES]
    arguments += [f"--set={path}={json.dumps(to, ensure_ascii=False)}" for path, to in (overrides or {}).items()]
    return [*arguments, "--", os.fspath(drill)]
