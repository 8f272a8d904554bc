"""Finds the tables that models read without ref() or source().

This searches the statements that dbt has run for the names of the tables. Comments and strings count too: a parent too many makes a model stale
too early, but a missing one leaves it fresh with old rows.
"""

import re
from collections import defaultdict
from collections.abc import Iterable

from .database import dbt_cursor, macros_in, schemas_on_path, tables_in_files
from .names import named_in, normalize, with_macros
from .progress import Event
from .project import Node, Project, kind_of
from .protocol import Json

# With these, the text of a statement does not tell which table it reads.
COMPUTED_NAMES = re.compile(r"\bquery(_table)?\s*\(|\bsearch_path\b|\bset\s+schema\b|(^|;|\*/)\s*use\s")


class Reads:
    def __init__(self, project: Project) -> None:
        self.project = project
        self.statements: dict[str, list[str]] = defaultdict(list)

    def on_event(self, event: Event) -> None:
        if event.info.name == "SQLQuery":
            self.statements[event.data.node_info.unique_id].append(event.data.sql)

    def by_model(self, nodes: Iterable[Node], needs: Json) -> dict[str, set[str]]:
        """The tables that each model may have read. `nodes` are in the order in which they have finished."""
        built = self.project.by_name(nodes)
        fetched = {*needs["sources"], *needs["own"], *(name for names in needs["unnamed"].values() for name in names)}
        # The rows that this run replaces are no input, so a model counts only once it is built.
        readable = tables_in_files() - set(built)
        with dbt_cursor() as cursor:
            macros = macros_in(cursor)
            on_path = schemas_on_path(cursor)
        reads: dict[str, set[str]] = {}
        for name, node in built.items():
            text = normalize(with_macros(self.sql_of(node), macros))
            # DuckDB looks for the tables of a view in its own schema too.
            schemas = on_path | {node.schema} if kind_of(node) == "view" else on_path
            found = named_in(text, readable, schemas)
            if getattr(node, "language", "sql") != "sql" or COMPUTED_NAMES.search(text):
                found |= fetched & readable
            reads[name] = found
            readable.add(name)
        return reads

    def sql_of(self, node: Node) -> str:
        """With the queries that its ephemeral parents have run while they were compiled."""
        ancestors = self.project.ancestors_of(node, ("ephemeral",))
        nodes = [node, *(each for each in ancestors if kind_of(each) == "ephemeral")]
        statements = [sql for each in nodes for sql in self.statements[each.unique_id]]
        return ";".join([getattr(node, "compiled_code", None) or "", *statements])
