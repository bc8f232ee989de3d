"""Starts `redrill serve`, and sends it control requests."""

import asyncio
import inspect
import json
import os
import subprocess
import tempfile
from collections.abc import Awaitable, Callable, Mapping
from contextlib import ExitStack, closing
from dataclasses import fields
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import quote

from ._command import find_command
from ._results import DrillError, Event, EventKind, Fault, Node, Result
from ._waiting import PAUSE_S, Waiting, begin

WITHOUT_STEPS = Path(__file__).with_name("cluster.toml")

# What drills of the library expect of their own clients, which do not run here.
CLIENT_MEASURES = ("write-gap", "failed-operations", "dual-master-time")

Reply = TypeVar("Reply", Event, Node)


class Cluster:
    """The cluster of a drill on free ports of this machine. It accepts writes as soon as it is created.

    `drill` is a file, or a name from `redrill drills`. Without one, nothing fails until you call `step`. The other
    arguments are the options of `redrill serve`; `overrides` is `--set`, for example
    `{"config.cluster-node-timeout": 1000}`.
    """

    def __init__(
        self,
        drill: str | os.PathLike[str] | None = None,
        *,
        manual: bool = False,
        speed: float = 1,
        seed: int = 0,
        engine: str | None = None,
        overrides: Mapping[str, str | float | bool] | None = None,
        port: int = 0,
        out: str | os.PathLike[str] | None = None,
    ) -> None:
        drill = WITHOUT_STEPS if drill is None else drill
        self._loop: asyncio.AbstractEventLoop | None = None
        self._folder = Path(out or Path("redrill-out", f"{Path(drill).stem}-serve")).absolute()
        self._result: Result | None = None
        self._last_seen: dict[tuple[str | None, ...], int] = {}
        options = {"port": port, "speed": speed, "seed": seed, "engine": engine, "out": self._folder}
        arguments = [f"--{name}={value}" for name, value in options.items() if value is not None]
        if not Path(drill).is_file():
            # With `manual` the test chooses the steps, so no limit of the drill fits.
            arguments += ["--set=expect={}"] if manual else [f"--set=expect.{name}=[]" for name in CLIENT_MEASURES]
        arguments += [f"--set={path}={json.dumps(to, ensure_ascii=False)}" for path, to in (overrides or {}).items()]
        arguments += ["--manual"] if manual else []
        ready = self._start([*arguments, "--", os.fspath(drill)])
        self._control: str = ready["control"].removeprefix("http://")
        self.addresses: list[str] = ready["nodes"]
        """`host:port` of all nodes."""
        # Drills mostly kill masters, so a replica is the better node to start from.
        replicas = [node.address for node in self.nodes().values() if node.role == "replica"]
        host, _, last_port = (replicas or self.addresses[:1])[-1].rpartition(":")
        self.host: str = host
        self.port: int = int(last_port)
        self.password: str | None = self._request("GET", "/password")
        """The `requirepass` of the drill. `url` contains it."""
        login = f":{quote(self.password, safe='')}@" if self.password else ""
        self.url: str = f"redis://{login}{self.host}:{self.port}"

    def _start(self, arguments: list[str]) -> Any:
        """Returns the first line of the command."""
        command = [find_command(), "serve", "--until-eof", *arguments]
        with ExitStack() as resources:
            # A pipe that nobody reads could block the command.
            self._messages = resources.enter_context(tempfile.TemporaryFile("a+", encoding="utf-8"))
            # Ctrl-C must reach only this process, which then stops the drill.
            self._process = resources.enter_context(
                subprocess.Popen(
                    command,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=self._messages,
                    start_new_session=True,
                )
            )
            resources.callback(self._process.kill)
            line = self._process.stdout and self._process.stdout.readline()
            if not line:
                raise DrillError(f"the drill did not start:\n{self._text()}")
            self._resources = resources.pop_all()
        return json.loads(line)

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        if not self._messages.closed:
            self.stop(failed=f"it raised {error.__name__}" if error else None)

    def nodes(self) -> dict[str, Node]:
        """The nodes by name, with their present roles."""
        return {node["name"]: _read(Node, node) for node in self._request("GET", "/nodes")}

    def events(self) -> list[Event]:
        """Everything that has happened so far."""
        return [_read(Event, event) for event in self._request("GET", "/events")]

    def step(self, **keys: object) -> Fault:
        """Runs a step now: `step(crash="m1", restart_after="5s")`, `step(stall="m2", for_="3s")`.

        Without arguments it runs the next step of a drill with `manual=True`.
        """
        written = {key.rstrip("_").replace("_", "-"): value for key, value in keys.items()}
        return Fault(self._request("POST", "/steps", written)["step"])

    def heal(self, fault: Fault | None = None) -> None:
        """Ends a fault now, by default those of all steps: links work again, and processes continue or start."""
        self._request("POST", "/heal", {"step": fault.step} if fault else None)

    def wait_for(
        self,
        event: EventKind | None = None,
        *,
        node: str | None = None,
        text: str | None = None,
        timeout: float = 60,
        meanwhile: Callable[[], object] | None = None,
    ) -> Event:
        """Returns the first such event, even if it has happened already. The same call again returns the next one.

        "healthy" returns as soon as the cluster is healthy. `meanwhile` is called again and again, the last time after
        the event; all calls of an async function share one event loop. Raises TimeoutError after `timeout` seconds of
        real time.
        """
        waiting = self._waiting(event, node, text, timeout)
        while True:
            found = waiting.poll(PAUSE_S if meanwhile else timeout)
            if work := begin(meanwhile):
                self._run(work)
            if found:
                return self._seen(found, event, node, text)

    def _waiting(self, event: EventKind | None, node: str | None, text: str | None, timeout: float) -> Waiting:
        after = 0 if event == "healthy" else self._last_seen.get((event, node, text), 0)

        def ask(patience_s: float) -> Event:
            wanted = {"event": event, "node": node, "text": text, "after": after, "timeout": f"{patience_s:.3f}s"}
            return _read(Event, self._request("POST", "/wait", wanted))

        return Waiting(text or event, timeout, ask)

    def _seen(self, found: Event, *wanted: str | None) -> Event:
        self._last_seen[wanted] = found.number
        return found

    def _run(self, work: Awaitable[object]) -> None:
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            pass
        else:
            if inspect.iscoroutine(work):
                work.close()
            raise TypeError(
                "`meanwhile` is async, and this call blocks the event loop: "
                "await it on the fixture `async_drill`, or on a redrill.AsyncCluster"
            )
        if self._loop is None:
            self._loop = self._resources.enter_context(closing(asyncio.new_event_loop()))
        self._loop.run_until_complete(work)

    def wait_for_failover(self, *, timeout: float = 60, meanwhile: Callable[[], object] | None = None) -> Event:
        """Waits until a replica has replaced its master, and the cluster serves clients again. See `wait_for`."""
        return self.wait_for("failover", timeout=timeout, meanwhile=meanwhile)

    def stop(self, *, failed: str | None = None) -> Result:
        """Ends the drill, checks it and writes its report. Further calls return the same result.

        `failed` says why your service has failed. Then the drill does not pass.
        """
        if self._result is None:
            with self._resources:
                summary = self._request("POST", "/stop", {"failed": failed})
                self._process.wait()
                self._result = Result(self._folder, summary, self._text())
        return self._result

    def _request(self, method: str, path: str, keys: Mapping[str, object] | None = None) -> Any:
        if self._messages.closed:
            raise DrillError("the drill is over")
        body = json.dumps({key: value for key, value in keys.items() if value is not None}) if keys else None
        try:
            # urllib would send this to $http_proxy.
            with closing(HTTPConnection(self._control, timeout=None)) as connection:
                connection.request(method, path, body)
                response = connection.getresponse()
                text = response.read().decode().rstrip()
        except (OSError, HTTPException) as error:
            raise DrillError(f"redrill does not answer: {error}\n{self._text()}") from None
        if response.status == HTTPStatus.REQUEST_TIMEOUT:
            raise TimeoutError(text)
        if response.status != HTTPStatus.OK:
            raise DrillError(text)
        return json.loads(text)

    def _text(self) -> str:
        self._messages.seek(0)
        return self._messages.read()


def _read(kind: type[Reply], values: Mapping[str, Any]) -> Reply:
    """Ignores the fields that a newer command adds."""
    return kind(**{field.name: values[field.name] for field in fields(kind)})
