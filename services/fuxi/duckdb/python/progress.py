"""Reports the state of each table, and the results of its tests, as `BuiltTable` of progress-contract.ts."""

import re
import threading
from typing import Any, Optional

from .project import Node, Project, kind_of
from .protocol import REQUEST, Failure, Json, send

# dbt's EventMsg, and the result in it if its node has finished.
Event = Any
EventResult = Any

STATES = {"success": "built", "error": "failed", "skipped": "skipped"}
TEST_RESULTS = {"pass": "passed", "warn": "warned", "fail": "failed", "error": "failed"}


class Progress:
    def __init__(self, project: Project) -> None:
        self.project = project
        self.lock = threading.Lock()
        built = project.by_name(node for node in project.selected if node.resource_type != "test")
        if len(built) > REQUEST["relationsMax"]:
            raise Failure("project", f"the run would build {len(built)} tables and views; at most {REQUEST['relationsMax']} are allowed")
        self.tables: dict[str, Json] = {name: {"table": name, "kind": kind_of(node), "state": "waiting"} for name, node in built.items()}
        send(tables=list(self.tables.values()))

    def on_event(self, event: Event) -> None:
        if event.info.name not in ("NodeStart", "NodeFinished"):
            return
        node = self.project.nodes.get(event.data.node_info.unique_id)
        if node is None:
            return
        result = event.data.run_result if event.info.name == "NodeFinished" else None
        with self.lock:
            table = self.count_test(node, result) if node.resource_type in ("test", "unit_test") else self.set_state(node, result)
            if table:
                send(tables=[table])

    def set_state(self, node: Node, result: EventResult) -> Optional[Json]:
        table = self.tables.get(self.project.name_of(node) or "")
        if table and result is None:
            table["state"] = "running"
        elif table:
            table.update(state=STATES.get(result.status, "failed"), ms=round(result.execution_time * 1000))
        return table

    def count_test(self, test: Node, result: EventResult) -> Optional[Json]:
        """A test counts for one table, also if it reads several."""
        attached = self.project.nodes.get(getattr(test, "attached_node", None) or "")
        subjects = self.project.by_name([attached] if attached else []) or self.project.parents_of(test)
        if result is None or result.status not in TEST_RESULTS or not subjects:
            return None
        name, subject = next(iter(subjects.items()))
        table = self.tables.setdefault(name, {"table": name, "kind": kind_of(subject), "state": "tested"})
        table.setdefault("tests", {"passed": 0, "warned": 0, "failed": 0})[TEST_RESULTS[result.status]] += 1
        if result.status == "pass" and is_key_test(test):
            table.setdefault("key", [test.column_name])
        return table


def is_key_test(test: Node) -> bool:
    metadata = getattr(test, "test_metadata", None)
    return bool(metadata and metadata.name == "unique" and not test.config.where and re.fullmatch(r"\w+", test.column_name or ""))
