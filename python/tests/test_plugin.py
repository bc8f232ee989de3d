import re
from pathlib import Path

import pytest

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


def test_the_example_of_the_readme_passes(pytester: pytest.Pytester) -> None:
    readme = (Path(__file__).parent.parent / "README.md").read_text()
    example = re.findall(r"```python\n(.*?)```", readme, re.DOTALL)[0]
    sooner = {"config.cluster-node-timeout": 1000, "step.1.at": "2s", "step.1.jitter": "0s"}
    pytester.makepyfile(example.replace('"kill-master"', f'"kill-master", overrides={sooner}'))
    pytester.runpytest().assert_outcomes(passed=1)


def test_a_test_must_name_its_drill(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("def test_nothing(drill): pass")
    pytester.runpytest().stdout.fnmatch_lines(["name one drill for this test*"])
