"""The fixtures `drill` and `async_drill`, and the marker that names their drill.

pytest loads this file in every run, also for tests without a drill. So it uses nothing that pytest 6.2 lacks.
"""

from __future__ import annotations

import re
import zlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from ._async_cluster import AsyncCluster
from ._cluster import Cluster
from ._results import DrillError

# For each test that has not returned: its cluster, and how many writes it may lose.
RUNNING: dict[pytest.Item, tuple[Cluster, int | None]] = {}


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "drill(name=None, max_lost_writes=0, **options): sets up the fixture `drill`; see redrill.Cluster"
    )


@pytest.fixture
def drill(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """The cluster of the drill that `@pytest.mark.drill` names. The test fails if it loses acknowledged writes."""
    marker = request.node.get_closest_marker("drill") or pytest.mark.drill.mark
    if len(marker.args) > 1:
        pytest.fail('name one drill for this test, such as @pytest.mark.drill("kill-master")', pytrace=False)
    options = {"out": _folder(request.node), **marker.kwargs}
    max_lost_writes = options.pop("max_lost_writes", 0)
    name = marker.args[0] if marker.args else options.pop("name", None)
    try:
        cluster = _start(request.node, name, max_lost_writes, options)
    except DrillError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with cluster:
        RUNNING[request.node] = cluster, max_lost_writes
        yield cluster
        if RUNNING.pop(request.node, None):
            # pytest shows this text with the error of the test.
            print(cluster.stop(failed="the test did not reach its end").details)


@pytest.fixture
def async_drill(drill: Cluster) -> AsyncCluster:
    """The same for an async test."""
    return AsyncCluster(drill)


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Judges the drill after the test has returned. In the teardown of the fixture, the test would count as passed."""
    if item in RUNNING:
        cluster, max_lost_writes = RUNNING.pop(item)
        if problem := cluster.stop().problem(max_lost_writes):
            pytest.fail(problem, pytrace=False)


def _start(test: pytest.Item, name: str | None, max_lost_writes: int | None, options: dict[str, Any]) -> Cluster:
    root = test.config.rootpath
    # pytest 7 has renamed `fspath`.
    folders = (Path(getattr(test, "path", None) or test.fspath).parent, root, Path.cwd())
    for file in (folder / name for folder in folders if name):
        if file.is_file():
            return Cluster(file, **options)
    # The limit of the test replaces that of a library drill, so that the report has the verdict of the test.
    limits = [] if max_lost_writes is None else [f"max <= {max_lost_writes}"]
    overrides = {"expect.lost-acked-writes": limits, **(options.pop("overrides", None) or {})}
    return Cluster(name, overrides=overrides, **options)


def _folder(test: pytest.Item) -> Path:
    """Each test has its own folder, so that tests can run in parallel."""
    name = re.sub(r"\W+", "-", test.name, flags=re.ASCII)[:80].strip("-")
    return test.config.rootpath / "redrill-out" / f"{name}-{zlib.crc32(test.nodeid.encode()):08x}"
