"""The fixtures `drill` and `async_drill`, and the marker that names their drill.

pytest loads this file in every run, also for tests without a drill. So it uses nothing that pytest 6.2 lacks.
"""

from __future__ import annotations

import os
import re
import zlib
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from . import _hunt, _serve, _simulated
from ._async_cluster import AsyncCluster
from ._cluster import Cluster, SurroundingCluster
from ._results import DrillError

# For each test that has not returned: its cluster, and how many writes it may lose.
RUNNING: dict[pytest.Item, tuple[Cluster, int | None]] = {}


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "drill(name=None, max_lost_writes=0, simulated=False, seeds=1, hunt=None, **options): sets up the fixture "
        "`drill`; see redrill.Cluster",
    )
    if _simulated.is_inside() or _hunt.is_inside():
        # pytest-xdist cannot start its workers here, and the reports belong to the outer pytest.
        vars(config.option).update(dist="no", xmlpath=None, usepdb=False)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for index, test in enumerate(items):
        marker = test.get_closest_marker("drill")
        if not marker or not test.parent or _simulated.is_inside() or _hunt.is_inside():
            continue
        if marker.kwargs.get("hunt") is not None:
            command = partial(_hunt_command, test)
            items[index] = _hunt.HuntedTest.from_parent(test.parent, name=test.name, test=test, command=command)
        elif marker.kwargs.get("simulated"):
            plan = partial(_plan, test)
            items[index] = _simulated.SimulatedTest.from_parent(test.parent, name=test.name, test=test, plan=plan)


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    if _simulated.is_inside():
        _simulated.write_report(report)


@pytest.fixture
def drill(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """The cluster of the drill that `@pytest.mark.drill` names. The test fails if it loses acknowledged writes."""
    if _simulated.is_inside() or _hunt.is_inside():
        with _hunt.HuntedCluster() if _hunt.is_inside() else SurroundingCluster() as surrounding:
            yield surrounding
        return
    try:
        name, max_lost_writes, options = _marked(request.node)
        if "seeds" in options:
            raise DrillError("in real time, a test runs once: add simulated=True, or remove `seeds`")
        cluster = Cluster(name, **options)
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


def _marked(test: pytest.Item) -> tuple[str | Path | None, int | None, dict[str, Any]]:
    """The drill of a test, how many writes it may lose, and the other options."""
    marker = test.get_closest_marker("drill") or pytest.mark.drill.mark
    if len(marker.args) > 1:
        raise DrillError('name one drill for this test, such as @pytest.mark.drill("kill-master")')
    options = {"out": _folder(test), **marker.kwargs}
    options.pop("simulated", None)
    if options.get("hunt") is None:
        options.pop("hunt", None)
    max_lost_writes = options.pop("max_lost_writes", 0)
    name = marker.args[0] if marker.args else options.pop("name", None)
    folders = (_simulated.file_of(test).parent, test.config.rootpath, Path.cwd())
    for file in (folder / name for folder in folders if name):
        if file.is_file():
            return file, max_lost_writes, options
    # The limit of the test replaces that of a library drill, so that the report has the verdict of the test.
    limits = [] if max_lost_writes is None else [f"max <= {max_lost_writes}"]
    loss = ["any"] if max_lost_writes is None else []
    options["overrides"] = {"expect.lost-acked-writes": limits, "expect.loss": loss, **(options.get("overrides") or {})}
    return name, max_lost_writes, options


def _plan(test: pytest.Item) -> _simulated.Plan:
    name, max_lost_writes, options = _marked(test)
    first, seeds, only = options.pop("seed", 0), options.pop("seeds", 1), os.environ.get("REDRILL_SEED")
    if only and not only.strip().isdecimal():
        raise DrillError(f"REDRILL_SEED is {only!r}, but it must be a seed such as 17")
    first, seeds = (int(only), 1) if only else (first, seeds)
    seeds = range(first, first + seeds) if isinstance(seeds, int) else seeds
    if not isinstance(seeds, range) or not seeds:
        raise DrillError("`seeds` must be a number from 1, or a range")
    folder = Path(options.pop("out")).absolute()
    return _simulated.Plan(partial(_serve.command, name, **options), seeds, max_lost_writes, folder)


def _hunt_command(test: pytest.Item, client: str) -> tuple[list[str], Path, str]:
    name, _, options = _marked(test)
    drills = options.pop("hunt")
    if type(drills) is not int or drills < 1:
        raise DrillError("`hunt` is the number of drills to try, such as hunt=50")
    if unknown := options.keys() - {"out", "overrides", "server", "load_module"}:
        raise DrillError(f"hunt= cannot be combined with {', '.join(sorted(unknown))}")
    folder, regressions = Path(options.pop("out")).absolute(), test.config.rootpath / "redrill-regressions.toml"
    options |= {"client": client, "seeds": drills, "out": folder, "regressions": regressions}
    program = _folder(test).name[-40:]
    return _serve.hunt_command(name, program=program, **options), folder, program


def _folder(test: pytest.Item) -> Path:
    """Each test has its own folder, so that tests can run in parallel."""
    name = re.sub(r"\W+", "-", test.name, flags=re.ASCII)[:80].strip("-")
    return test.config.rootpath / "redrill-out" / f"{name}-{zlib.crc32(test.nodeid.encode()):08x}"
