"""The traffic of production.toml in SimPy, without faults, a history or checks.

Each request takes four hops and has a timeout, and a write also waits for a sync.
"""

import random
from collections.abc import Generator

import simpy

RATE = 5000
SECONDS = 60
KEYS = 10_000

Steps = Generator[simpy.Event, object, None]

env = simpy.Environment()
store: dict[int, float] = {}
latencies: list[float] = []


def wait(most_ms: int) -> simpy.Event:
    return env.timeout(random.uniform(1, most_ms) / 1000)


def request() -> Steps:
    began = env.now
    yield wait(3)
    yield wait(5)
    if random.random() < 0.2:
        yield wait(4)
        store[random.randrange(KEYS)] = began
    yield wait(5)
    yield wait(3)
    latencies.append(env.now - began)


def call() -> Steps:
    yield env.process(request()) | env.timeout(0.5)


def load() -> Steps:
    while True:
        yield env.timeout(random.expovariate(RATE))
        env.process(call())


if __name__ == "__main__":
    random.seed(1)
    env.process(load())
    env.run(SECONDS)
