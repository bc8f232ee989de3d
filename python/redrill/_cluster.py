"""Starts `redrill serve`, and sends it control requests."""

import asyncio
import inspect
import json
import os
import subprocess
import tempfile
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import fields
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import quote, urlencode, urlsplit

from . import _serve
from ._results import DrillError, Event, EventKind, Fault, Node, Result
from ._waiting import PAUSE_S, Waiting, begin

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
        overrides: Mapping[str, object] | None = None,
        port: int = 0,
        out: str | os.PathLike[str] | None = None,
        server: _serve.File | Sequence[_serve.File] | None = None,
        load_module: _serve.File | Sequence[_serve.File] | None = None,
        bind: str | None = None,
        announce: str | None = None,
    ) -> None:
        self._folder = Path(out or Path("redrill-out", f"{Path(drill or 'cluster').stem}-serve")).absolute()
        self._result: Result | None = None
        command = _serve.command(
            drill,
            manual=manual,
            overrides=overrides,
            until_eof=True,
            port=port,
            speed=speed,
            seed=seed,
            engine=engine,
            out=self._folder,
            server=server,
            load_module=load_module,
            bind=bind,
            announce=announce,
        )
        ready = self._start(command)
        self._connect(ready["control"], ready["nodes"])

    def _connect(self, control: str, addresses: list[str]) -> None:
        self._loop: asyncio.AbstractEventLoop | None = None
        self._last_seen: dict[tuple[str | None, ...], int] = {}
        self._control = urlsplit(control)
        self.addresses: list[str] = addresses
        """`host:port` of all nodes."""
        # Drills mostly kill masters, so a replica is the better node to start from.
        replicas = [it for it, node in zip(addresses, self.nodes().values(), strict=True) if node.role == "replica"]
        address = (replicas or addresses[:1])[-1]
        host, _, port = address.rpartition(":")
        self.host: str = host
        self.port: int = int(port)
        login = self._request("GET", "/login")
        self.user: str | None = login["user"]
        """The first ACL user of the drill that is `on`."""
        self.password: str | None = login["password"]
        """That of `user`, or the `requirepass` of the drill."""
        self.certificate: str | None = login["certificate"] or os.environ.get("REDRILL_CERTIFICATE")
        """With TLS, a file with the authority, a certificate for clients, and its key."""
        user, password = (quote(it or "", safe="") for it in (self.user, self.password))
        place = f"{user}:{password}@{address}" if password else address
        files = urlencode(dict.fromkeys(("ssl_ca_certs", "ssl_certfile"), self.certificate))
        self.url: str = f"rediss://{place}?{files}" if login["tls"] else f"redis://{place}"
        """For `from_url` of redis-py and valkey-py, with all of the above."""

    def _start(self, command: list[str]) -> Any:
        """Returns the first line of the command."""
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
        the test's own time.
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

    def is_over(self) -> bool:
        """Whether the hunt's drill has ended. Then the test checks its data, and returns."""
        raise DrillError("without hunt=, the drill lasts until the test returns")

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
            with closing(HTTPConnection(self._control.netloc, timeout=None)) as connection:
                connection.request(method, self._control.path + path, body)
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


class SurroundingCluster(Cluster):
    """The cluster of the simulation in which this process runs."""

    def __init__(self) -> None:
        self._resources = ExitStack()
        self._messages = self._resources.enter_context(tempfile.TemporaryFile("a+", encoding="utf-8"))  # noqa: SIM115
        self._connect(os.environ["REDRILL_CONTROL"], os.environ["REDRILL_NODES"].split(","))

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        self._resources.close()

    def stop(self, *, failed: str | None = None) -> Result:
        raise DrillError("in simulated time, the drill ends when the test returns, and is judged then")


def _read(kind: type[Reply], values: Mapping[str, Any]) -> Reply:
    """Ignores the fields that a newer command adds."""
    return kind(**{field.name: values[field.name] for field in fields(kind)})
