"""Finds the tables that models read without ref() or source().

A stub reports such a read, but a table that has its rows does not. So this searches the statements that dbt has run for the names of the file's
tables. Comments and strings count too: a parent too many makes a model stale too early, but a missing one leaves it fresh with old rows.
"""

import re
from collections import defaultdict
from collections.abc import Iterable

from .database import macros_in_file, schemas_on_path, tables_in_file
from .progress import Event
from .project import Node, Project, kind_of
from .protocol import DATABASE, Json, catalogue_name, schema_of

# With these, the text of a statement does not tell which table it reads.
COMPUTED_NAMES = re.compile(r"\bquery(_table)?\s*\(|\bsearch_path\b|\bset\s+schema\b|(^|;|\*/)\s*use\s")
WORD = re.compile(r"\w+")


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
        readable = tables_in_file() - set(built)
        macros = macros_in_file()
        on_path = {"main", *schemas_on_path()}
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


def with_macros(sql: str, macros: list[tuple[str, str]]) -> str:
    """Appends the definitions of the DuckDB macros that it calls, directly or through others."""
    lowered = sql.lower()
    called = [macro for macro in macros if re.search(rf'(?<!\w){re.escape(macro[0])}"?\s*\(', lowered)]
    if not called:
        return sql
    others = [macro for macro in macros if macro not in called]
    return with_macros(";".join([sql, *(definition for _, definition in called)]), others)


def normalize(sql: str) -> str:
    """Gives each name one spelling. A quote becomes a space, because it may be all that separates a name from a keyword."""
    unquoted = sql.lower().replace('"', " ")
    return ".".join(part.rstrip().lstrip(" \t") for part in unquoted.split("."))


def named_in(text: str, tables: set[str], schemas: set[str]) -> set[str]:
    """`schemas` are those whose tables need no qualifier."""
    words = set(WORD.findall(text))
    found: set[str] = set()
    for name in tables:
        table = name.split(".")[-1]
        if not words.issuperset(WORD.findall(table)):
            continue
        schema = schema_of(name)
        qualifiers = ["public", "main", "default"] if schema == "public" else [schema]
        patterns = [rf"(?<!\w){re.escape(each)}\.\s*" for each in qualifiers]
        if any(catalogue_name(each, table) == name for each in schemas):
            patterns += [rf"(?<!\w){DATABASE}\.\s*", r"(?<![\w.])"]
        if re.search(rf"({'|'.join(patterns)}){re.escape(normalize(table))}(?!\w)", text):
            found.add(name)
    return found
