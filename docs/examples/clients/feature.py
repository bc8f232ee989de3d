"""Uses one feature of a client library, and tries again after every error.

usage: feature.py redis|valkey|glide plain|pipeline|transaction|blocking|subscribe|ssubscribe [tuned]

It fails if the feature does not work within 25 s after SIGTERM. Without `tuned`, all settings are the defaults.
"""

import asyncio
import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import Any

LIBRARY, FEATURE, *OPTIONS = sys.argv[1:]
TUNED = "tuned" in OPTIONS
SHARDED = FEATURE == "ssubscribe"
NODES = [(host, int(port)) for host, port in (node.rsplit(":", 1) for node in os.environ["REDRILL_NODES"].split(","))]
# Programs that share a cluster need different names.
NAME = os.environ.get("KEY_NAME", f"{LIBRARY}-{FEATURE}")
# One key on each of three shards. Only a pipeline uses them all.
KEYS = [f"{{{tag}}}{NAME}" for tag in "bca"]
KEY = KEYS[0]
PAUSE_S = 0.25
PATIENCE_S = 25
# A tuned subscriber starts again after this long without a message. Quiet channels need a heartbeat for that.
SILENCE_S = 5

library = import_module(LIBRARY)


class Client:
    """redis-py or valkey-py."""

    def __init__(self, tuned: bool) -> None:
        # This is the default of redis-py. valkey-py has it only with `from_url`.
        settings = {"socket_timeout": 5} if tuned else {}
        nodes = [library.cluster.ClusterNode(*node) for node in NODES]
        self.cluster = getattr(library, f"{LIBRARY.title()}Cluster")(startup_nodes=nodes, **settings)
        self.pubsub: Any = None
        self.heard_at = time.monotonic()

    def send(self) -> object:
        if FEATURE == "blocking":
            return self.cluster.rpush(KEY, "x")
        return (self.cluster.spublish if SHARDED else self.cluster.publish)(KEY, "x")

    def use(self) -> object:
        match FEATURE:
            case "plain":
                return self.cluster.set(KEY, "x")
            case "pipeline":
                with self.cluster.pipeline() as pipeline:
                    for key in KEYS:
                        pipeline.set(key, "x")
                    try:
                        return pipeline.execute()
                    except library.TimeoutError:
                        # A pipeline of valkey-py keeps its slot map if a connect times out.
                        if TUNED:
                            self.cluster.nodes_manager.initialize()
                        raise
            case "transaction":
                with self.cluster.pipeline(transaction=True) as transaction:
                    return transaction.set(KEY, "x").get(KEY).execute()
            case "blocking":
                return self.cluster.blpop([KEY], 2)
        return self.receive()

    def receive(self) -> bool:
        if TUNED and time.monotonic() - self.heard_at > SILENCE_S:
            self.heard_at = time.monotonic()
            self.cluster.nodes_manager.initialize()
            if self.pubsub is not None:
                self.pubsub.close()
            self.pubsub = None
        if self.pubsub is None:
            pubsub = self.cluster.pubsub()
            (pubsub.ssubscribe if SHARDED else pubsub.subscribe)(KEY)
            self.pubsub = pubsub
        message = (self.pubsub.get_sharded_message if SHARDED else self.pubsub.get_message)(timeout=1)
        if message is None or message["type"] not in ("message", "smessage"):
            return False
        self.heard_at = time.monotonic()
        return True


class Glide:
    """The asyncio client of valkey-glide, with its event loop in a thread."""

    loop = asyncio.new_event_loop()

    def __init__(self) -> None:
        self.config = library.GlideClusterClientConfiguration([library.NodeAddress(*node) for node in NODES])
        self.cluster = self.wait(library.GlideClusterClient.create(self.config))
        self.is_subscribed = False

    def wait(self, call: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(call, self.loop).result()

    def send(self) -> object:
        if FEATURE == "blocking":
            return self.wait(self.cluster.rpush(KEY, ["x"]))
        return self.wait(self.cluster.publish("x", KEY, sharded=SHARDED))

    def use(self) -> object:
        match FEATURE:
            case "plain":
                return self.wait(self.cluster.set(KEY, "x"))
            case "pipeline":
                pipeline = library.ClusterBatch(is_atomic=False)
                for key in KEYS:
                    pipeline.set(key, "x")
                return self.wait(self.cluster.exec(pipeline, raise_on_error=True))
            case "transaction":
                transaction = library.ClusterBatch(is_atomic=True).set(KEY, "x").get(KEY)
                return self.wait(self.cluster.exec(transaction, raise_on_error=True))
            case "blocking":
                return self.wait(self.cluster.blpop([KEY], 2))
        if not self.is_subscribed:
            self.wait((self.cluster.ssubscribe if SHARDED else self.cluster.subscribe)({KEY}))
            self.is_subscribed = True
        try:
            return self.wait(asyncio.wait_for(self.cluster.get_pubsub_message(), SILENCE_S if TUNED else None))
        except TimeoutError:
            silent, self.cluster = self.cluster, self.wait(library.GlideClusterClient.create(self.config))
            self.is_subscribed = False
            self.wait(silent.close())
            raise


def connect(tuned: bool) -> Client | Glide:
    return Glide() if LIBRARY == "glide" else Client(tuned)


def start(work: Callable[[], None]) -> None:
    threading.Thread(target=work, daemon=True).start()


def main() -> None:
    is_over, works = threading.Event(), threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: is_over.set())
    receives = FEATURE in ("blocking", "subscribe", "ssubscribe")
    problem, gap_s = "no reply or message", 0.0

    def send() -> None:
        # The sender is always tuned, so that a failure is that of the receiver.
        sender = connect(tuned=True)
        while True:
            with suppress(Exception):
                sender.send()
            time.sleep(PAUSE_S)

    def use() -> None:
        nonlocal problem, gap_s
        client = connect(TUNED)
        worked_at = time.monotonic()
        while True:
            try:
                result, problem = client.use(), "no reply or message"
            except Exception as error:
                result, problem = None, f"{type(error).__name__}: {error}"
            if result:
                gap_s, worked_at = max(gap_s, time.monotonic() - worked_at), time.monotonic()
                works.set()
            if not (result and receives):
                time.sleep(PAUSE_S)

    if LIBRARY == "glide":
        start(Glide.loop.run_forever)
    if receives:
        start(send)
    start(use)
    while not is_over.is_set():
        time.sleep(PAUSE_S)
    works.clear()
    has_recovered = works.wait(PATIENCE_S)
    print(f"longest gap: {gap_s:.1f} s" if has_recovered else f"stuck: {problem}", flush=True)
    # The other threads may hang in the library.
    os._exit(0 if has_recovered else 1)


main()
