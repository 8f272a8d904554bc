"""The parsed project: the nodes that this run builds, and the tables that they need."""

import json
from collections.abc import Iterable
from typing import Any, Optional

from dbt.adapters.duckdb.utils import SourceConfig

from .layout import Location, layout_of
from .profile import RESERVED_DATABASES
from .protocol import Failure, Json, catalogue_name, quoted_name, schema_of
from .tool import Dbt

# A model, seed, snapshot, test, source or hook of dbt's manifest.
Node = Any
# The tables that nodes read without naming them, by `key_of` the node. The key of hooks is empty.
Unnamed = dict[str, list[str]]

RUNNABLE = ("model", "seed", "snapshot", "test", "unit_test")
# Nodes of these kinds don't read their own earlier rows.
REBUILT = ("table", "view", "seed", "test")


def kind_of(node: Node) -> str:
    return str(node.resource_type if node.resource_type in ("source", "unit_test") else node.config.materialized)


def key_of(node: Node) -> str:
    """It has the checksum, because a changed model may no longer read what it did."""
    if node.resource_type == "operation":
        return ""
    checksum = getattr(getattr(node, "checksum", None), "checksum", "")
    return f"{node.unique_id} {checksum[:16]}"


def location_of(node: Node) -> Location:
    label = f"{node.source_name}.{node.name}" if node.resource_type == "source" else node.name
    return Location(node.database, node.schema, node.identifier, f"the {node.resource_type} {label}")


class Project:
    def __init__(self, dbt: Dbt) -> None:
        self.attached = dbt.profile.attached
        self.manifest = dbt.runner.manifest = dbt.result_of("project", "parse")
        declared = [node for node in [*self.manifest.sources.values(), *self.manifest.nodes.values()] if self.name_of(node)]
        self.layout = layout_of([location_of(node) for node in declared], dbt.profile)
        for node in declared:
            if node.database.lower() in RESERVED_DATABASES:
                node.database = dbt.profile.database
                node.relation_name = quoted_name(node.database, node.schema, node.identifier)
        self.nodes: dict[str, Node] = {**self.manifest.nodes, **self.manifest.sources, **getattr(self.manifest, "unit_tests", {})}
        self.own = self.by_name(self.manifest.nodes.values())
        self.sources = self.by_name(self.manifest.sources.values())
        self.selected = self.select(dbt)
        for node in self.selected:
            self.refuse_outside(node)

    def select(self, dbt: Dbt) -> list[Node]:
        ids = list(self.nodes)
        if dbt.selection or self.manifest.selectors:
            lines = dbt.result_of("project", "ls", *dbt.selection, "--output", "json", "--output-keys", "unique_id", "--log-level", "none")
            ids = [json.loads(line)["unique_id"] for line in lines]
        selected = [self.nodes[each] for each in ids if each in self.nodes and self.nodes[each].resource_type in RUNNABLE]
        if not selected:
            raise Failure("project", f"the project has nothing to build{' with ' if dbt.selection else ''}{' '.join(dbt.selection)}")
        return selected

    def refuse_outside(self, node: Node) -> None:
        if kind_of(node) == "external":
            problem = f"the model {node.name} is external, so it would write a file outside the job's transaction"
            raise Failure("project", f"{problem}; make it a table, and export that with a later task")
        if getattr(node, "relation_name", None) and node.database.lower() in self.attached:
            problem = f"{node.name} would be written to the attached database {node.database}, outside the job's transaction"
            raise Failure("project", f"{problem}; remove its database")

    def refuse_replaced_sources(self, built_before: list[str], existing: list[str]) -> None:
        """The job's schema takes the place of the profile's, so a model can get the name of a source that plain dbt keeps apart from it."""
        foreign = set(existing) - set(built_before)
        for name, node in self.by_name(self.selected).items():
            source = self.sources.get(name)
            if source is None:
                continue
            ancestors = self.ancestors_of(node, ("ephemeral", "view", "table", "incremental", "snapshot"))
            if name in foreign or any(each is source for each in ancestors):
                problem = f"{location_of(node).label} would replace {name}, which is {location_of(source).label}"
                raise Failure("project", f'{problem}; give the task another schema with "output": {{ "schema": … }}, or rename {node.name}')

    def name_of(self, node: Node) -> Optional[str]:
        """None unless the node is a table or view in the file."""
        if not getattr(node, "relation_name", None) or node.database.lower() in self.attached:
            return None
        if node.resource_type == "source" and any(key in SourceConfig.create_from_source(node) for key in ("external_location", "plugin")):
            return None
        return catalogue_name(node.schema, node.identifier)

    def by_name(self, nodes: Iterable[Node]) -> dict[str, Node]:
        named = ((self.name_of(node), node) for node in nodes)
        return {name: node for name, node in named if name}

    def parents_of(self, node: Node, through: tuple[str, ...] = ("ephemeral",)) -> dict[str, Node]:
        """The tables and views that a node reads, directly or through models of these kinds."""
        return self.by_name(self.ancestors_of(node, through))

    def ancestors_of(self, node: Node, through: tuple[str, ...]) -> list[Node]:
        found: dict[str, Node] = {}
        waiting = list(getattr(node.depends_on, "nodes", []))
        while waiting:
            parent = self.nodes.get(waiting.pop())
            if parent is None or parent.unique_id in found:
                continue
            found[parent.unique_id] = parent
            if kind_of(parent) in through:
                waiting += parent.depends_on.nodes
        return list(found.values())

    def needs(self, unnamed: Unnamed) -> Json:
        """`Needs` of duckdb-contract.ts."""
        keys = {"", *map(key_of, self.nodes.values())}
        unnamed = {key: names for key, names in unnamed.items() if key in keys}
        hooks = [node for node in self.nodes.values() if node.resource_type == "operation"]
        built = self.by_name(self.selected)
        read = {name for node in self.selected + hooks for name in self.parents_of(node, ("ephemeral", "view"))}
        history = {name for name, node in built.items() if kind_of(node) not in REBUILT}
        all_names = [*self.own, *self.sources, *(name for names in unnamed.values() for name in names)]
        return {
            "schemas": sorted(set(map(schema_of, all_names))),
            "sources": sorted(read - set(self.own)),
            "own": sorted(history | (read & set(self.own)) - set(built)),
            "unnamed": unnamed,
            "layout": self.layout,
        }
