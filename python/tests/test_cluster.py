import asyncio
from dataclasses import replace

import pytest
from redis import RedisCluster

from redrill import AsyncCluster, Cluster, DrillError

pytestmark = pytest.mark.drill("quick.toml", speed=10)


def test_each_wait_returns_the_next_failover(drill: Cluster) -> None:
    drill.step(crash="m1")
    assert drill.nodes()["m1"].process == "down"
    assert drill.wait_for_failover().nodes == ["r1", "m1"]
    drill.step(run="CLUSTER FAILOVER TAKEOVER", on="r2")
    assert drill.wait_for_failover().nodes == ["r2", "m2"]
    assert drill.nodes()["r1"].slots == [[0, 5460]]
    assert 'crash = "m1"' in drill.stop().drill.read_text()


def test_a_service_works_while_the_test_waits(drill: Cluster) -> None:
    with RedisCluster.from_url(drill.url) as redis:
        drill.step(stall="r1", for_="500ms")
        healthy = drill.wait_for("healthy", meanwhile=lambda: redis.incr("calls"))
        assert healthy.time_ms >= drill.wait_for("fault").time_ms + 500
        assert redis.get("calls")


def test_an_async_function_runs_while_the_test_waits(drill: Cluster) -> None:
    loops = []

    async def work() -> None:
        loops.append(asyncio.get_running_loop())

    async def in_async_test() -> None:
        await AsyncCluster(drill).wait_for("healthy", meanwhile=work)
        assert loops[-1] is asyncio.get_running_loop()
        with pytest.raises(TypeError, match="async_drill"):
            drill.wait_for("healthy", meanwhile=work)

    drill.wait_for("healthy", meanwhile=work)
    drill.wait_for("healthy", meanwhile=lambda: asyncio.wait_for(work(), 60))
    assert len(loops) >= 2 and len(set(loops)) == 1
    asyncio.run(in_async_test())


def test_a_fault_ends_on_request(drill: Cluster) -> None:
    stall = drill.step(stall="r1")
    drill.step(crash="r2")
    drill.heal(stall)
    assert [drill.nodes()[name].process for name in ("r1", "r2")] == ["running", "down"]
    drill.heal()
    drill.wait_for("healthy")


@pytest.mark.drill(overrides={"config.requirepass": "S3cret@/", "config.masterauth": "S3cret@/"})
def test_the_url_has_the_password_and_no_file_has_it(drill: Cluster) -> None:
    with RedisCluster.from_url(drill.url) as redis:
        assert redis.set("foo", "bar")
    result = drill.stop()
    assert "S3cret" not in result.text
    files = [path for path in result.folder.rglob("*") if path.is_file()]
    assert [file.name for file in files if b"S3cret" in file.read_bytes()] == []


def test_an_unknown_number_of_lost_writes_is_a_problem_unless_any_is_accepted(drill: Cluster) -> None:
    result = drill.stop()
    run = {**result.summary["runs"][0], "lower_bounds": {"lost-acked-writes": "a slot has moved"}}
    unknown = replace(result, summary={**result.summary, "runs": [run]})
    assert "unknown: a slot has moved" in str(unknown.problem())
    assert unknown.problem(None) is None


def test_mistakes_are_errors_with_a_way_out(drill: Cluster) -> None:
    with pytest.raises(DrillError, match="did you mean `kill-master`"):
        Cluster("kill-mastr")
    with pytest.raises(DrillError, match="did you mean `crash`"):
        drill.step(crsh="m1")
    with pytest.raises(TimeoutError, match="the cluster is healthy"):
        drill.wait_for_failover(timeout=0.05, meanwhile=drill.events)
    drill.stop()
    with pytest.raises(DrillError, match="over"):
        drill.nodes()
