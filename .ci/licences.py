#!/usr/bin/env python3
"""Prints the licences of all that the command contains on a target: crates, their C libraries, and fonts."""

import json
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
FILE_NAMES = ("LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE")


def cargo(arguments: str) -> str:
    return subprocess.check_output(["cargo", *arguments.split(), "--locked"], cwd=ROOT, encoding="utf-8")


def licence_texts(crate: Path) -> Iterator[str]:
    for path in sorted(crate.rglob("*")):
        if path.is_file() and path.name.upper().startswith(FILE_NAMES):
            yield path.read_text(encoding="utf-8", errors="replace").strip()
    # The licence of Lua is the last comment of its header.
    for path in crate.glob("lua-5.1.*/lua.h"):
        header = path.read_text(encoding="utf-8")
        yield header[header.rindex("/*") : header.rindex("*/") + 2]


def main(target: str) -> None:
    # Build dependencies count too, because one of them brings Lua.
    tree = cargo(f"tree --package redrill-cli --edges normal,build --prefix none --target {target}")
    used = {" ".join(line.split()[:2]) for line in tree.splitlines()}
    owners_by_text = defaultdict(list)
    owners_by_text[(ROOT / "reports/fonts/LICENSE-OFL.txt").read_text(encoding="utf-8")].append("the font Inter")

    print("redrill is built with the Rust standard library (MIT OR Apache-2.0), and with these crates.\n")
    for package in json.loads(cargo(f"metadata --format-version 1 --filter-platform {target}"))["packages"]:
        name = f"{package['name']} v{package['version']}"
        if name not in used or package["source"] is None:
            continue
        texts = list(dict.fromkeys(licence_texts(Path(package["manifest_path"]).parent)))
        if not texts and not package["license"]:
            sys.exit(f"{name} has no licence")
        print(f"{name}: {package['license'] or 'see below'}")
        if not texts:
            print("  Its package has no licence file.", *package["authors"], package["repository"] or "")
        for text in texts:
            owners_by_text[text].append(name)

    for text, owners in owners_by_text.items():
        print("", "=" * 80, *owners, "=" * 80, text, sep="\n")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: .ci/licences.py TARGET")
    main(sys.argv[1])
