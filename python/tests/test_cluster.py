import pytest
from redis import RedisCluster

from redrill import Cluster, DrillError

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
