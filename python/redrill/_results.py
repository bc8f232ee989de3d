"""What a cluster reports."""

import re
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

EventKind = Literal[
    "fault",
    "fault-ended",
    "fault-missed",
    "pfail",
    "fail",
    "election",
    "promotion",
    "failover",
    "start",
    "healthy",
    "log",
]


class DrillError(Exception):
    """redrill refused a drill or a request, or does not run."""


@dataclass(frozen=True)
class Node:
    """A node as it sees itself. One that is down keeps its last role, but has no slots."""

    name: str
    address: str
    zone: str
    process: Literal["running", "paused", "down"]
    role: Literal["master", "replica"]
    replica_of: str | None
    slots: list[list[int]]
    """The first and the last slot of each range."""


@dataclass(frozen=True)
class Event:
    number: int
    time_ms: int
    """The time of the drill, since the cluster has formed."""
    event: EventKind
    nodes: list[str]
    """The node that acts, then the one that it acts on. For a fault, its targets."""
    text: str


@dataclass(frozen=True)
class Fault:
    """A step that was started. Pass it to `heal`."""

    step: int
    """Its number in the report, from 1."""


@dataclass(frozen=True)
class Result:
    """The verdict of a drill that has ended."""

    folder: Path
    summary: dict[str, Any] = field(repr=False)
    """The content of summary.json."""
    text: str = field(repr=False)
    """What the command prints for people."""

    @property
    def report(self) -> Path:
        return self.folder / "report.html"

    @property
    def drill(self) -> Path:
        """A drill that repeats what happened."""
        return self.folder / "repeat.toml"

    @property
    def lost_writes(self) -> int:
        """Acknowledged writes that are missing at the end. A lower bound if `lost_writes_unknown` is set."""
        return int(self.summary["runs"][0].get("lost_acked_writes", 0))

    @property
    def lost_writes_unknown(self) -> str | None:
        """Why more writes may be lost; None if all were checked."""
        why: str | None = self.summary["runs"][0].get("lower_bounds", {}).get("lost-acked-writes")
        return why

    def problem(self, max_lost_writes: int | None = 0) -> str | None:
        """Why a test should fail, with the path of the report; None if it should pass."""
        if max_lost_writes is not None and self.lost_writes > max_lost_writes:
            why = f"acknowledged writes lost: {self.lost_writes}"
        elif max_lost_writes is not None and self.lost_writes_unknown:
            why = (
                f"the number of lost writes is unknown: {self.lost_writes_unknown} (max_lost_writes=None accepts that)"
            )
        elif self.summary["outcome"] != "pass" and not self._only_exceeds_default_loss(max_lost_writes):
            why = f"the drill did not pass: {self.summary['outcome']}"
        else:
            return None
        where = f"; see {self.report}" if self.report.is_file() else ""
        return f"{why}{where}\n\n{self.details}"

    def _only_exceeds_default_loss(self, max_lost_writes: int | None) -> bool:
        """The limit of the test replaces that default. But no number of writes allows the loss of `[data]`."""
        loss = self.summary["runs"][0].get("unexpected_loss")
        is_allowed = loss is not None and (max_lost_writes is None or loss["extent"] != "old-data")
        return is_allowed and len(self.summary["failures"]) == 1

    @property
    def details(self) -> str:
        """`text` for a test that has failed. A PASS of the cluster would contradict that, so it is left out."""
        return re.sub(r"^PASS\b.*\n(?:  .*\n)*", "", self.text, flags=re.MULTILINE)
