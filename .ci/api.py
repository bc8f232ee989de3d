#!/usr/bin/env python3
"""Compares what the documentation of the crate `redrill` shows with scenarios/public-api.txt; `--write` updates that list.

The documentation is the promise to users. It includes the crates that `redrill` re-exports, and leaves out what they hide.
"""

import difflib
import html
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LIST = ROOT / "scenarios/public-api.txt"
MEMBER = re.compile(
    r'id="(?:structfield|variant|method|tymethod|associatedconstant)\.[^"]*".*?'
    r'<(?:code|h[34] class="code-header")>(.*?)</(?:code|h[34])>',
    re.DOTALL,
)


def text(markup: str) -> str:
    words = " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())
    return words.replace("( ", "(").replace(", )", ")").removeprefix("pub ")


def items(pages: Path, prefix: str = "") -> Iterator[str]:
    """One line for each item, and an indented one for each of its fields, variants and methods."""
    for page in sorted(pages.rglob("*.*.html")):
        kind, name = page.name.split(".")[:2]
        markup = page.read_text(encoding="utf-8")
        declared = re.search(r'<pre class="rust item-decl">(.*?)</pre>', markup, re.DOTALL)
        if declared is None:  # a redirect
            continue
        path = prefix + "::".join([*page.relative_to(pages).parent.parts, name])
        if kind in ("struct", "enum", "trait"):
            yield f"{kind} {path}" + " (non-exhaustive)" * ("non_exhaustive" in declared[1])
        else:
            yield f"{path}: {text(declared[1])}"
        own = re.split(r'id="(?:trait-|synthetic-|blanket-)implementations"|id="deref-methods|id="implementors"', markup)[0]
        yield from (f"    {text(member)}" for member in MEMBER.findall(own))


def main() -> int:
    pages = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")) / "doc"
    for crate in ("redrill", "redrill_sim"):
        shutil.rmtree(pages / crate, ignore_errors=True)
    # The other packages and the examples turn on the features that the lints had, so no crate is checked again.
    packages = "-p redrill -p redrill-sim -p redrill-cli -p redrill-server -p your-service"
    command = f"cargo doc --quiet --locked --no-deps --lib --examples --all-features {packages}"
    subprocess.run(command.split(), cwd=ROOT, check=True)
    # The copy of `sim` in the pages of `redrill` lacks the modules that it re-exports from hidden ones.
    shutil.rmtree(pages / "redrill/sim")
    now = [*items(pages / "redrill"), *items(pages / "redrill_sim", "sim::")]
    if sys.argv[1:] == ["--write"]:
        LIST.write_text("\n".join(now) + "\n", encoding="utf-8")
        return 0
    changes = list(difflib.unified_diff(LIST.read_text(encoding="utf-8").splitlines(), now, lineterm=""))
    if changes:
        print(*changes, "If users' code still compiles, run .ci/api.py --write", sep="\n")
    return int(bool(changes))


if __name__ == "__main__":
    sys.exit(main())
