"""Runs your service against a simulated Redis Cluster that fails as a drill says."""

from ._cluster import Cluster
from ._results import DrillError, Event, EventKind, Node, Result

__all__ = ["Cluster", "DrillError", "Event", "EventKind", "Node", "Result"]
