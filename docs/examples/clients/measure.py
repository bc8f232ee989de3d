"""Runs the clients of this folder through drills on a real server, and prints a row in Markdown for each pair.

usage: measure.py SEEDS DRILL[,DRILL...] CLIENT...

A client is a library with its options, such as `ioredis` or "redis tuned". REDRILL and SERVER select the programs.
"""

import json
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

FOLDER = Path(__file__).resolve().parent

# The interpreter and the script of each library.
PROGRAMS = {
    "redis": (sys.executable, "write.py"),
    "valkey": (sys.executable, "write.py"),
    "ioredis": ("node", "write.js"),
    "node-redis": ("node", "write.js"),
    "redis-rb": ("ruby", "write.rb"),
    "phpredis": ("php", "write.php"),
}


def runs(seeds: str, drill: str, client: str) -> list[Any]:
    interpreter, script = PROGRAMS[client.split()[0]]
    program = [interpreter, str(FOLDER / script)]
    with tempfile.TemporaryDirectory() as out:
        command = [os.environ.get("REDRILL", "redrill"), "run", drill, "--seeds", seeds, "--format", "json"]
        command += ["--server", os.environ.get("SERVER", "redis-server"), "--out", out]
        # Most of the time goes into the library, which reads all slots again after each error. So it writes seldom.
        command += ["--set", "workload.clients=[]", "--client", f"{shlex.join(program)} {client} seldom"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    if not done.stdout:
        print(f"{drill}, {client}: {done.stderr}", file=sys.stderr)
        return []
    return list(json.loads(done.stdout)["runs"])


def gaps(measured: list[Any]) -> str:
    """The median, the 95th percentile and the maximum of the longest write gap of each run."""
    each = [[it["write_gap_ms"] for it in run["outages"] if it.get("write_gap_ms") is not None] for run in measured]
    longest = sorted(max(it) / 1000 for it in each if it)
    if not longest:
        return "-"
    values = [statistics.median(longest), longest[len(longest) * 95 // 100], longest[-1]]
    return ", ".join(f"{it:.1f}" for it in values) + " s"


def seeds_of(found: list[Any]) -> str:
    return f"{len(found)} (seed {found[0]['seed']})" if found else "0"


def main(seeds: str, drills: str, *clients: str) -> None:
    print("| drill | client | runs | write gap | hung | lost writes | failed |\n" + "| --- " * 7 + "|")
    for drill in drills.split(","):
        for client in clients:
            every = runs(seeds, drill, client)
            measured = [run for run in every if "outages" in run]
            hung = [
                run for run in measured if any(it["write_gap_is_open"] and not it["is_open"] for it in run["outages"])
            ]
            lost = [run for run in measured if run["lost_acked_writes"]]
            failed = [run for run in every if run["error"] or run.get("client_errors")]
            cells = [drill, client, str(len(every)), gaps(measured), *map(seeds_of, (hung, lost, failed))]
            print("| " + " | ".join(cells) + " |", flush=True)


if len(sys.argv) < 4:
    sys.exit(__doc__)
if any(client.partition(" ")[0] not in PROGRAMS for client in sys.argv[3:]):
    sys.exit(f"A client begins with one of: {', '.join(PROGRAMS)}")
main(*sys.argv[1:])
