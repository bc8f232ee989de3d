#!/usr/bin/env python3
"""Uses a library with its default settings, and prints what the service saw as JSON.

usage: service.py limits|lock HOST:PORT SECONDS

Needs `pip install redis==8.2.1 limits==5.8.0`. The keys have the tag {b}, so they belong to the first of three masters.
"""

import json
import sys
import time
from collections import Counter
from collections.abc import Callable

import limits
from redis import RedisCluster
from redis.exceptions import RedisClusterException, RedisError

PAUSE_S = 0.1

# One call of the service, and a function that describes the state at the end.
Service = tuple[Callable[[], object], Callable[[], object]]


def rate_limiter(address: str) -> Service:
    storage = limits.storage.storage_from_string(f"redis+cluster://{address}")
    limiter = limits.strategies.MovingWindowRateLimiter(storage)
    limit = limits.parse("1000/hour")
    return (
        lambda: limiter.hit(limit, "{b}"),
        lambda: {"counted": limit.amount - limiter.get_window_stats(limit, "{b}").remaining},
    )


def lock(address: str) -> Service:
    redis = RedisCluster.from_url(f"redis://{address}")
    held = redis.lock("{b}:held", timeout=3600)
    held.acquire()

    def call() -> None:
        with redis.lock("{b}:lock", timeout=2):
            pass

    return call, lambda: {"still_held": held.extend(1)}


def main() -> None:
    library, address, seconds = sys.argv[1:]
    call, state = {"limits": rate_limiter, "lock": lock}[library](address)
    errors: Counter[str] = Counter()
    calls, gap = 0, 0.0
    began = last = time.monotonic()
    while time.monotonic() < began + float(seconds):
        try:
            call()
            now = time.monotonic()
            calls, gap, last = calls + 1, max(gap, now - last), now
        except (RedisError, RedisClusterException) as error:
            errors[type(error).__name__] += 1
        time.sleep(PAUSE_S)
    gap = round(max(gap, time.monotonic() - last), 1)
    print(json.dumps({"library": library, "calls": calls, "errors": errors, "longest_gap_s": gap, "state": state()}))


main()
