"""The fixture `drill`, and the marker that names its drill."""

import re
import zlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from ._cluster import Cluster
from ._results import DrillError

# The cluster of a test, and how many writes it may lose.
RUNNING = pytest.StashKey[tuple[Cluster, int]]()


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "drill(name, max_lost_writes=0, **options): the drill of the fixture `drill`; see redrill.Cluster"
    )


@pytest.fixture
def drill(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """The cluster of the drill that `@pytest.mark.drill` names. The test fails if it loses acknowledged writes."""
    marker = request.node.get_closest_marker("drill")
    if marker is None or len(marker.args) != 1:
        pytest.fail('name one drill for this test, such as @pytest.mark.drill("kill-master")', pytrace=False)
    options = {"out": _folder(request.node), **marker.kwargs}
    max_lost_writes = options.pop("max_lost_writes", 0)
    files = (folder / marker.args[0] for folder in (request.path.parent, request.config.rootpath))
    try:
        cluster = Cluster(next(filter(Path.is_file, files), marker.args[0]), **options)
    except DrillError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with cluster:
        request.node.stash[RUNNING] = cluster, max_lost_writes
        yield cluster
        if RUNNING in request.node.stash:
            # The test has failed by itself. pytest shows this text with its error.
            print(cluster.stop().text)


@pytest.hookimpl(trylast=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Judges the drill after the test has returned. In the teardown of the fixture, the test would count as passed."""
    if RUNNING in item.stash:
        cluster, max_lost_writes = item.stash[RUNNING]
        del item.stash[RUNNING]
        if problem := cluster.stop().problem(max_lost_writes):
            pytest.fail(problem, pytrace=False)


def _folder(test: pytest.Item) -> Path:
    """Each test has its own folder, so that tests can run in parallel."""
    name = re.sub(r"\W+", "-", test.name, flags=re.ASCII)[:80].strip("-")
    return test.config.rootpath / "redrill-out" / f"{name}-{zlib.crc32(test.nodeid.encode()):08x}"
