"""A cluster for asyncio. Its requests run in threads, so your service goes on meanwhile."""

import os
from asyncio import to_thread
from collections.abc import Callable
from typing import Any

from ._cluster import Cluster
from ._results import Event, EventKind, Fault, Node, Result
from ._waiting import PAUSE_S, begin

# A thread cannot be cancelled, so none waits for longer than this.
POLL_S = 0.2


class AsyncCluster:
    """The members of `Cluster`, with methods to await: `async with AsyncCluster("kill-master") as drill`.

    It takes the arguments of `Cluster` and starts in `async with`, or it takes a `Cluster` that runs.
    """

    def __init__(self, drill: str | os.PathLike[str] | Cluster | None = None, **options: Any) -> None:
        self._drill = drill
        self._options = options

    async def __aenter__(self) -> "AsyncCluster":
        if not isinstance(self._drill, Cluster):
            self._drill = await to_thread(Cluster, self._drill, **self._options)
        return self

    async def __aexit__(self, error: type[BaseException] | None, *_: object) -> None:
        await to_thread(self._cluster.__exit__, error)

    @property
    def _cluster(self) -> Cluster:
        if not isinstance(self._drill, Cluster):
            raise RuntimeError("the cluster has not started: write `async with AsyncCluster(...) as drill:`")
        return self._drill

    @property
    def url(self) -> str:
        return self._cluster.url

    @property
    def host(self) -> str:
        return self._cluster.host

    @property
    def port(self) -> int:
        return self._cluster.port

    @property
    def user(self) -> str | None:
        return self._cluster.user

    @property
    def certificate(self) -> str | None:
        return self._cluster.certificate

    @property
    def password(self) -> str | None:
        return self._cluster.password

    @property
    def addresses(self) -> list[str]:
        return self._cluster.addresses

    def is_over(self) -> bool:
        return self._cluster.is_over()

    async def nodes(self) -> dict[str, Node]:
        return await to_thread(self._cluster.nodes)

    async def events(self) -> list[Event]:
        return await to_thread(self._cluster.events)

    async def step(self, **keys: object) -> Fault:
        return await to_thread(self._cluster.step, **keys)

    async def heal(self, fault: Fault | None = None) -> None:
        await to_thread(self._cluster.heal, fault)

    async def wait_for(
        self,
        event: EventKind | None = None,
        *,
        node: str | None = None,
        text: str | None = None,
        timeout: float = 60,
        meanwhile: Callable[[], object] | None = None,
    ) -> Event:
        waiting = self._cluster._waiting(event, node, text, timeout)
        while True:
            found = await to_thread(waiting.poll, PAUSE_S if meanwhile else POLL_S)
            if work := begin(meanwhile):
                await work
            if found:
                return self._cluster._seen(found, event, node, text)

    async def wait_for_failover(self, *, timeout: float = 60, meanwhile: Callable[[], object] | None = None) -> Event:
        return await self.wait_for("failover", timeout=timeout, meanwhile=meanwhile)

    async def stop(self, *, failed: str | None = None) -> Result:
        return await to_thread(self._cluster.stop, failed=failed)
