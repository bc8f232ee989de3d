import json
import re
from pathlib import Path

import pytest
from redis import RedisCluster

from redrill import Cluster

README = re.findall(r"```python\n(.*?)```", (Path(__file__).parent.parent / "README.md").read_text(), re.DOTALL)

# A script that writes counts once, and one that only reads does not count.
LOSES_TWO_WRITES = """
import pytest, redis

@pytest.mark.drill("empty.toml", speed=10, overrides={"config.cluster-node-timeout": 1000})
def test_order(drill):
    drill.step(block={"from": "m3", "to": "r3"}, port="client")
    drill.step(block={"from": "r3", "to": "m3"}, port="client")
    client = redis.RedisCluster.from_url(drill.url)
    client.set("foo", "paid")
    writes_thrice = client.register_script("for _, key in ipairs(KEYS) do redis.call('incr', key) end")
    writes_thrice(keys=["{foo}a", "{foo}b", "{foo}c"])
    client.eval("return redis.call('get', KEYS[1])", 1, "foo")
    drill.step(crash="m3")
    drill.wait_for_failover()
"""


def test_lost_writes_fail_the_test_with_the_path_of_the_report(pytester: pytest.Pytester) -> None:
    pytester.makefile(".toml", empty='name = "empty"')
    pytester.makepyfile(LOSES_TWO_WRITES)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1)
    assert Path(re.findall(r"acknowledged writes lost: 2; see (.*)", result.stdout.str())[0]).is_file()
    assert "PASS" not in result.stdout.str()


def test_the_first_example_of_the_readme_reads_from_the_new_master(pytester: pytest.Pytester) -> None:
    owner = '    assert redis.get_node_from_key("order:1").name == drill.nodes()["r3"].address\n'
    pytester.makepyfile(README[0] + owner)
    pytester.runpytest().assert_outcomes(passed=1)


def test_the_async_example_of_the_readme_passes(pytester: pytest.Pytester) -> None:
    example = README[2].replace("def test_orders_work_on_a_slow_link", "def example")
    pytester.makepyfile(f"import asyncio\n{example}\ndef test_it(async_drill): asyncio.run(example(async_drill))")
    pytester.runpytest().assert_outcomes(passed=1)


def test_a_failed_test_does_not_pass_in_its_output_or_its_report(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("def test_wrong(drill): assert False")
    result = pytester.runpytest()
    result.assert_outcomes(failed=1)
    assert "PASS" not in result.stdout.str()
    [summary] = pytester.path.glob("redrill-out/*/summary.json")
    assert json.loads(summary.read_text())["outcome"] == "expectation-missed"


RUNS_ITS_OWN_STEP = """
import pytest

@pytest.mark.drill("own.toml", manual=True, speed=10, max_lost_writes=None)
def test_failover(drill):
    drill.step(crash="m2")
    drill.wait_for_failover()
"""


def test_a_limit_of_the_user_counts_although_no_step_of_its_drill_has_run(pytester: pytest.Pytester) -> None:
    keys = "config.cluster-node-timeout = 2000\nexpect.failover-time = 'max < 1s'\nstep = [{ at = '1s', crash = 'm1' }]"
    pytester.makefile(".toml", own=keys)
    pytester.makepyfile(RUNS_ITS_OWN_STEP)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1)
    assert "failover-time max < 1s" in result.stdout.str()


@pytest.mark.drill("kill-master", manual=True)
def test_a_test_of_latency_alone_passes(drill: Cluster) -> None:
    drill.step(degrade={"between": ["clients", "all"], "delay": "20ms"})
    with RedisCluster.from_url(drill.url) as redis:
        redis.set("foo", "bar")


SIMULATED = """
import os, random, time, pytest

@pytest.fixture
def began():
    return time.monotonic()

@pytest.mark.drill(server="redis-server", simulated=True, seeds=3, overrides={"config.repl-diskless-sync-delay": 0})
def test_waits(drill, began):
    with pytest.raises(TimeoutError):
        drill.wait_for_failover(timeout=20)
    assert round(time.monotonic() - began) == 20
    seed = int(os.environ["REDRILL_SEED"])
    assert seed != 1
"""


def test_a_simulated_test_names_its_failing_seed_with_the_assertion(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    pytester.makepyfile(test_it=SIMULATED)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(
        ["1 of 3 seeds failed: 1", "E * assert 1 != 1", "repeat it with: REDRILL_SEED=1 pytest test_it.py::test_waits"]
    )
    assert len(list(pytester.path.glob("redrill-out/*/report.html"))) == 1
    monkeypatch.setenv("REDRILL_SEED", "2")
    pytester.runpytest().assert_outcomes(passed=1)


HUNTED = """
import socket, pytest

ONE_NODE = {"cluster.masters": 1, "cluster.replicas-per-master": 0, "duration": "1s"}

@pytest.mark.drill(hunt=1, overrides=ONE_NODE)
def test_counts(drill):
    assert not drill.is_over()
    with socket.create_connection((drill.host, drill.port), timeout=8) as link:
        link.sendall(b"INCR orders\\r\\n")
        assert link.recv(9) == b":1\\r\\n"
"""


def test_a_hunt_shows_the_traceback_and_the_fault_and_keeps_a_regression(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(test_it=HUNTED)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["E * TimeoutError*", "The smallest drill has 1 step:", "*write to orders*"])
    assert "test_counts" in (pytester.path / "redrill-regressions.toml").read_text()


def test_the_simulated_example_of_the_readme_passes(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(README[1].replace("seeds=50", "seeds=1"))
    pytester.runpytest().assert_outcomes(passed=1)


@pytest.mark.drill(
    server="redis-server",
    overrides={"config.tls-cluster": "yes", "config.tls-replication": "yes", "config.user": ["app on >p@ss ~* +@all"]},
    max_lost_writes=None,
)
def test_the_url_has_the_user_and_the_certificate(drill: Cluster) -> None:
    with RedisCluster.from_url(drill.url) as redis:
        assert drill.url.startswith("rediss://")
        assert redis.acl_whoami(target_nodes="default-node") == "app"
    assert "not checked" in (drill.stop().lost_writes_unknown or "")
