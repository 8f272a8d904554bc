"""The steps as Dagster ops in one process, recorded by a local instance. The default executor, with a process for each op, is slower."""
import json
import sys

from dagster import DagsterInstance, job, op


@op
def increment(n):
    return n + 1


@op
def total(numbers):
    return sum(numbers)


def build(shape, steps):
    @job
    def graph():
        if shape == "parallel":
            total([increment.alias(f"step{n}")() for n in range(steps)])
            return
        n = increment.alias("step0")()
        for _ in range(steps - 1):
            n = increment(n)
        total([n])

    inputs = {f"step{n}": {"inputs": {"n": {"value": n}}} for n in range(steps if shape == "parallel" else 1)}
    return graph, {"ops": inputs, "loggers": {"console": {"config": {"log_level": "ERROR"}}}}


instance = DagsterInstance.local_temp(sys.argv[2], overrides={"telemetry": {"enabled": False}})
print("ready", flush=True)
for line in sys.stdin:
    request = json.loads(line)
    graph, config = build(request["shape"], request["steps"])
    assert graph.execute_in_process(config, instance).output_for_node("total") == request["expected"]
    print("ready", flush=True)
