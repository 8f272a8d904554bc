"""Asks DuckDB which tables a statement reads or changes, without running it."""

import json
import re
from collections.abc import Iterator
from typing import Optional

import duckdb
from dbt_common.exceptions import DbtRuntimeError

from .database import Cursor, macros_in, schemas_on_path, views_in
from .names import named_in, normalize, with_macros
from .protocol import DATABASES, Json, catalogue_name

# dbt puts a comment with the node's id, such as model.shop.orders, before each statement.
QUERY_COMMENT = re.compile(r"^\s*/\*.*?\*/", re.DOTALL)
COMPUTED_NAME = re.compile(r"\bquery(_table)?\s*\((?!\s*'(?:[^']|'')*'\s*\))")
ROWID = re.compile(r"\browid\b", re.IGNORECASE)
# A statement whose plan has one of these errors fails by itself.
OWN_ERRORS = ("binder", "catalog", "parser")


def plan_of(cursor: Cursor, sql: str) -> str:
    """The plan before it is optimised, or the reason why there is none, as JSON."""
    try:
        return str(cursor.execute("select json_serialize_plan(?::varchar)", [sql]).fetchall()[0][0])
    except duckdb.Error as error:
        return json.dumps({"error": True, "error_type": type(error).__name__})


def objects_in(value: object) -> Iterator[Json]:
    waiting = [value]
    while waiting:
        each = waiting.pop()
        if isinstance(each, dict):
            yield each
            waiting += each.values()
        elif isinstance(each, list):
            waiting += each


def tables_in_plan(plan: Json) -> set[str]:
    tables = (each for each in objects_in(plan) if "table" in each and each.get("catalog") in DATABASES)
    return {catalogue_name(each["schema"], each["table"]) for each in tables}


def tables_in_text(cursor: Cursor, sql: str, tables: set[str]) -> tuple[set[str], str]:
    """Returns those of `tables` that it names, also through views and macros, and the text with the definitions of these."""
    views = {view.name: view for view in views_in(cursor)}
    macros = macros_in(cursor)
    schemas = schemas_on_path(cursor)
    parts = [QUERY_COMMENT.sub("", sql)]
    while True:
        text = normalize(with_macros(";".join(parts), macros))
        named_views = [views.pop(name) for name in named_in(text, set(views), schemas)]
        if not named_views:
            return named_in(text, tables, schemas), text
        parts += [view.view_sql for view in named_views]
        schemas |= {view.schema for view in named_views}


def refuse_rowid(cursor: Cursor, sql: str, unordered: set[str]) -> None:
    """In plain dbt, the greatest rowid is that of the last insert. The cluster moves rows when it changes or compacts a table."""
    if not unordered or not ROWID.search(sql):
        return
    query = "select schema_name, table_name from duckdb_columns() where lower(column_name) = 'rowid'"
    with_column = {catalogue_name(*row) for row in cursor.execute(query).fetchall()}
    for name in sorted(tables_in_text(cursor, sql, unordered - with_column)[0]):
        raise DbtRuntimeError(f"the rowid of {name} does not follow its inserts, since the cluster may have moved its rows; order by a column instead")


def tables_used_by(cursor: Cursor, sql: str, tables: set[str]) -> Optional[set[str]]:
    """Those of `tables` that the statement uses. None if that can't be known.

    DuckDB gives no plan of a pivot, or of a statement that reads a CSV file. Their text is searched instead.
    """
    plan = json.loads(plan_of(cursor, sql))
    if not plan["error"]:
        return tables_in_plan(plan) & tables
    named, text = tables_in_text(cursor, sql, tables)
    return None if COMPUTED_NAME.search(text) and plan["error_type"] not in OWN_ERRORS else named
