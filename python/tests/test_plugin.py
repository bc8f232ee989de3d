import re
from pathlib import Path

import pytest

LOSES_A_WRITE = """
import pytest, redis

@pytest.mark.drill("empty.toml", speed=10, overrides={"config.cluster-node-timeout": 1000})
def test_order(drill):
    drill.step(block={"from": "m3", "to": "r3"}, port="client")
    drill.step(block={"from": "r3", "to": "m3"}, port="client")
    redis.RedisCluster.from_url(drill.url).set("foo", "paid")
    drill.step(crash="m3")
    drill.wait_for_failover()
"""


def test_a_lost_write_fails_the_test_with_the_path_of_the_report(pytester: pytest.Pytester) -> None:
    pytester.makefile(".toml", empty='name = "empty"')
    pytester.makepyfile(LOSES_A_WRITE)
    result = pytester.runpytest()
    result.assert_outcomes(failed=1)
    assert Path(re.findall(r"acknowledged writes lost: 1; see (.*)", result.stdout.str())[0]).is_file()


def test_the_example_of_the_readme_passes(pytester: pytest.Pytester) -> None:
    readme = (Path(__file__).parent.parent / "README.md").read_text()
    example = re.findall(r"```python\n(.*?)```", readme, re.DOTALL)[0]
    sooner = {"config.cluster-node-timeout": 1000, "step.1.at": "2s", "step.1.jitter": "0s"}
    pytester.makepyfile(example.replace('"kill-master"', f'"kill-master", overrides={sooner}'))
    pytester.runpytest().assert_outcomes(passed=1)


def test_a_test_must_name_its_drill(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("def test_nothing(drill): pass")
    pytester.runpytest().stdout.fnmatch_lines(["name one drill for this test*"])
