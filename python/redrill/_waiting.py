"""The parts of `wait_for` that do not depend on asyncio."""

import inspect
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

from ._results import Event

# The pause between two calls of `meanwhile`.
PAUSE_S = 0.01


@dataclass
class Waiting:
    """One call of `wait_for`."""

    what: str | None
    timeout_s: float
    ask: Callable[[float], Event]
    """Waits for the event for some seconds, and raises TimeoutError then."""
    began: float = field(default_factory=time.monotonic)

    def poll(self, patience_s: float) -> Event | None:
        """None if the event has not happened yet. Raises TimeoutError if the whole time is over."""
        try:
            return self.ask(min(patience_s, self.timeout_s))
        except TimeoutError as error:
            if patience_s >= self.timeout_s or time.monotonic() - self.began >= self.timeout_s:
                raise TimeoutError(f"waited {self.timeout_s} s for {self.what}: {error}") from None
            return None


def begin(meanwhile: Callable[[], object] | None) -> Awaitable[Any] | None:
    """Calls the user's function. If that is async, its work is done only when the result is awaited."""
    result = meanwhile() if meanwhile else None
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("`meanwhile` is a generator, so its code would never run: pass a function without `yield`")
    return result if inspect.isawaitable(result) else None
