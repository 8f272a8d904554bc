"""The steps as Prefect tasks in one process, recorded by a local Prefect server."""
import json
import os
import sys

os.environ.update(
    PREFECT_HOME=sys.argv[2],
    PREFECT_LOGGING_LEVEL="ERROR",
    PREFECT_SERVER_ANALYTICS_ENABLED="false",
    PREFECT_SERVER_EPHEMERAL_STARTUP_TIMEOUT_SECONDS="180",
    DO_NOT_TRACK="1",
)
from prefect import flow, task


@task
def increment(n):
    return n + 1


@flow
def chain(steps):
    n = 0
    for _ in range(steps):
        n = increment(n)
    return n


@flow
def parallel(steps):
    return sum(increment.map(range(steps)).result())


print("ready", flush=True)
for line in sys.stdin:
    request = json.loads(line)
    assert {"chain": chain, "parallel": parallel}[request["shape"]](request["steps"]) == request["expected"]
    print("ready", flush=True)
