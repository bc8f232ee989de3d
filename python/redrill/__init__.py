"""Runs your service against a simulated Redis Cluster that fails as a drill says."""

from ._async_cluster import AsyncCluster
from ._cluster import Cluster
from ._results import DrillError, Event, EventKind, Fault, Node, Result

__all__ = ["AsyncCluster", "Cluster", "DrillError", "Event", "EventKind", "Fault", "Node", "Result"]
