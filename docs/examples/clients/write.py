"""Writes to the cluster in $REDRILL_URL until SIGTERM, and prints what the client experienced as JSON.

usage: write.py redis|valkey [asyncio] [tuned] [seldom] [check]

With `check`, it reads its keys again at the end.
"""

import asyncio
import inspect
import json
import os
import signal
import sys
import threading
import time
from importlib import import_module
from typing import Any

LIBRARY, *OPTIONS = sys.argv[1:]

# The pause between two writes.
PAUSE_S = 0.1 if "seldom" in OPTIONS else 0.02


def connect() -> Any:
    package = f"{LIBRARY}.asyncio" if "asyncio" in OPTIONS else LIBRARY
    options: dict[str, object] = {}
    if "tuned" in OPTIONS:
        # A silent node is noticed after one second.
        options = {"socket_timeout": 1, "socket_connect_timeout": 1}
    if "tuned" in OPTIONS and LIBRARY == "redis":
        # A failover of up to ten seconds is waited for. valkey-py would spend all these retries on the dead node.
        backoff = import_module(f"{LIBRARY}.backoff").ConstantBackoff(0.1)
        options["retry"] = import_module(f"{package}.retry").Retry(backoff, 100)
    cluster = getattr(import_module(f"{package}.cluster"), f"{LIBRARY.title()}Cluster")
    return cluster.from_url(os.environ["REDRILL_URL"], **options)


async def result_of(call: Any) -> Any:
    return await call if inspect.isawaitable(call) else call


async def main() -> None:
    is_over = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: is_over.set())
    client = connect()
    stored: list[int] = []
    errors: list[str] = []
    gap, last, number = 0.0, time.monotonic(), 0
    while not is_over.is_set():
        number += 1
        try:
            await result_of(client.set(f"python:{number}", number))
            stored.append(number)
            gap, last = max(gap, time.monotonic() - last), time.monotonic()
        except Exception as error:
            errors.append(type(error).__name__)
        await asyncio.sleep(PAUSE_S)
    lost = [it for it in stored if "check" in OPTIONS and await result_of(client.get(f"python:{it}")) is None]
    print(
        json.dumps(
            {
                "writes": len(stored),
                "errors": len(errors),
                "kinds": sorted(set(errors)),
                "longest_gap_s": round(gap, 2),
                "lost": len(lost) if "check" in OPTIONS else None,
            }
        )
    )


asyncio.run(main())
