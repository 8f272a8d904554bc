"""Keeps the project from using a table whose rows have not been fetched.

Such a *stub* is an empty table, so that the catalogue looks like plain dbt's. Nothing fails when it is read. So each statement is checked before it
runs, and one that uses a stub ends the attempt. The next attempt has that table's rows.
"""

import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Optional
from unittest.mock import patch

import duckdb
from dbt.adapters.duckdb.environments.local import DuckDBCursorWrapper
from dbt_common.events.contextvars import get_node_info
from dbt_common.exceptions import DbtRuntimeError

from .database import IN_FILES, Cursor, dbt_cursor
from .names import WORD
from .plans import QUERY_COMMENT, refuse_rowid, tables_in_text, tables_used_by
from .project import Node, Project, Unnamed, key_of, kind_of
from .protocol import DATABASES, Json, catalogue_name, schema_of

# dbt replaces a table by renaming it and the new one.
SWAP = re.compile(r"__dbt_(tmp|backup)\b")
# These give the number of a table's rows without reading them.
ROW_COUNTS = {"estimated_size", "storage_info", "pragma_storage_info"}
UNKNOWN_TABLES = "a statement with a pivot or a CSV file can't compute the name of a table; move query() or query_table() to a model of its own"


def split(cursor: Cursor, sql: str) -> list[tuple[str, str]]:
    """The text and the type of each statement. A later one may need what an earlier one creates, so it can't be checked before."""
    try:
        statements = [(each.query, each.type.name) for each in cursor.extract_statements(sql)]
    except duckdb.Error:
        return [(sql, "")]
    if len(statements) == 1:
        return [(sql, statements[0][1])]
    # DuckDB expands a pivot to statements without text.
    return statements if statements and all(text for text, _ in statements) else [(sql, "")]


class Stubs:
    def __init__(self, project: Project, stubs: list[Json], unordered: set[str]) -> None:
        self.project = project
        self.unordered = unordered
        self.names = {stub["name"] for stub in stubs}
        # An earlier task of the job writes these, and only their rows tell their columns.
        self.without_columns = {stub["name"] for stub in stubs if not stub["hasColumns"]}
        self.wanted: Unnamed = {}
        # The stubs that the build has dropped, or replaced with tables of its own.
        self.replaced: list[str] = []
        self.ids: Optional[dict[str, int]] = None
        self.checked: set[str] = set()
        self.lock = threading.Lock()

    @contextmanager
    def guarded(self) -> Iterator[None]:
        execute = DuckDBCursorWrapper.execute

        def execute_checked(wrapper: DuckDBCursorWrapper, sql: str, bindings: object = None) -> object:
            node = self.current_node()
            loads_seed = bindings is not None and node is not None and node.resource_type == "seed"
            refuse_rowid(wrapper._cursor, sql, self.unordered)
            if not self.names or loads_seed:
                return execute(wrapper, sql, bindings)
            self.note_ids(wrapper._cursor)
            statements = split(wrapper._cursor, sql) if bindings is None else [(sql, "")]
            for text, statement_type in statements:
                self.check(wrapper._cursor, node, text, statement_type)
                result = execute(wrapper, text, bindings)
            return result

        with patch.object(DuckDBCursorWrapper, "execute", execute_checked):
            yield

    def current_node(self) -> Optional[Node]:
        return self.project.nodes.get(get_node_info().get("unique_id", ""))

    def check(self, cursor: Cursor, node: Optional[Node], sql: str, statement_type: str) -> None:
        """A query may go on without the rows, so that one attempt finds all the tables that a macro asks in turn."""
        self.checked.add(sql)
        if statement_type in ("TRANSACTION", "DROP") or (statement_type == "ALTER" and SWAP.search(sql)):
            return
        used = tables_in_text(cursor, sql, self.names)[0] if statement_type == "ALTER" else tables_used_by(cursor, sql, self.names)
        if used is None:
            raise DbtRuntimeError(UNKNOWN_TABLES)
        self.want(cursor, node, used | self.asked_about(sql))
        if statement_type != "SELECT":
            self.stop_if_wanting(node)

    def asked_about(self, sql: str) -> set[str]:
        """The stubs of which the catalogue would give the statement wrong facts."""
        words = set(WORD.findall(QUERY_COMMENT.sub("", sql).lower()))

        def named(names: set[str]) -> set[str]:
            return {name for name in names if words.issuperset(WORD.findall(name.split(".")[-1]))}

        if not words & ROW_COUNTS:
            return named(self.without_columns)
        schemas = {schema_of(name) for name in [*self.project.own, *self.project.sources]}
        return named(self.names) or {name for name in self.names if schema_of(name) in schemas or schema_of(name) in words}

    def want(self, cursor: Cursor, node: Optional[Node], names: set[str]) -> None:
        left = names & set(self.remaining(cursor)) if names else set()
        if left:
            key = key_of(node) if node else ""
            with self.lock:
                self.wanted[key] = sorted({*self.wanted.get(key, []), *left})

    def stop_if_wanting(self, node: Optional[Node]) -> None:
        # A hook's query may have run without its rows, and all nodes come after that.
        names = self.wanted.get(key_of(node) if node else "") or self.wanted.get("")
        if names:
            raise DbtRuntimeError(f"the rows of {', '.join(names)} have not been fetched yet")

    def note_ids(self, cursor: Cursor) -> None:
        with self.lock:
            if self.ids is None:
                self.ids = {name: table_id for name, table_id, _ in list_tables(cursor) if name in self.names}

    def remaining(self, cursor: Cursor) -> dict[str, int]:
        """The number of rows in each stub that no new table has replaced."""
        ids = self.ids or {}
        return {name: rows for name, table_id, rows in list_tables(cursor) if ids.get(name) == table_id}

    def check_after_build(self, nodes: list[Node]) -> None:
        """Also leaves only the remaining stubs in `names`."""
        with dbt_cursor() as cursor:
            self.note_ids(cursor)
            remaining = self.remaining(cursor)
            self.replaced = sorted(self.names - set(remaining))
            self.names = set(remaining)
            # A Python model can insert rows without a query in the log.
            self.want(cursor, None, {name for name, rows in remaining.items() if rows > 0})
            # A view may have to be published with its rows.
            for node in self.project.by_name(nodes).values():
                if self.names and kind_of(node) == "view":
                    self.want(cursor, node, tables_used_by(cursor, f"from {node.relation_name}", self.names) or set())


def list_tables(cursor: Cursor) -> list[tuple[str, int, int]]:
    """The name, the id and the number of rows of each."""
    query = f"select schema_name, table_name, table_oid, estimated_size from duckdb_tables() where {IN_FILES}"
    return [(catalogue_name(schema, table), table_id, rows) for schema, table, table_id, rows in cursor.execute(query, [DATABASES]).fetchall()]
