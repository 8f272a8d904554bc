"""Opens the files of the private database, and lists what is in them."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any, NamedTuple

import duckdb
from dbt.adapters.duckdb.connections import DuckDBConnectionManager

from .protocol import DATABASES, FILE, OTHER_FILES, catalogue_name, quoted_name

# A connection of DuckDB, or what a plugin of dbt-duckdb has wrapped around one.
Cursor = Any

IN_FILES = "list_contains(?, database_name)"


class Relation(NamedTuple):
    database: str
    schema: str
    table: str
    # The statement that creates a view. Empty for a table.
    view_sql: str

    @property
    def name(self) -> str:
        return catalogue_name(self.schema, self.table)

    @property
    def quoted(self) -> str:
        return quoted_name(self.database, self.schema, self.table)


def connect_like_feitian() -> duckdb.DuckDBPyConnection:
    """Opens the files without the profile, external access or extensions. dbt must not have them open."""
    connection = duckdb.connect(str(FILE), read_only=True, config={"autoload_known_extensions": False})
    for name, file in OTHER_FILES.items():
        path = str(file).replace("'", "''")
        connection.execute(f"attach '{path}' as {quoted_name(name)}")
    connection.execute("set enable_external_access = false")
    return connection


@contextmanager
def dbt_cursor() -> Iterator[Cursor]:
    """A cursor of dbt's connection, with the settings of its profile."""
    with closing(DuckDBConnectionManager.env().handle()) as handle:
        yield handle.cursor()._cursor


def close_dbt_connection() -> None:
    if DuckDBConnectionManager._ENV:
        DuckDBConnectionManager.env().close()


def views_in(cursor: Cursor) -> list[Relation]:
    query = f"select database_name, schema_name, view_name, sql from duckdb_views() where {IN_FILES} and not internal"
    return [Relation(*row) for row in cursor.execute(query, [DATABASES]).fetchall()]


def relations_in(cursor: Cursor) -> list[Relation]:
    query = f"select database_name, schema_name, table_name, '' from duckdb_tables() where {IN_FILES}"
    tables = [Relation(*row) for row in cursor.execute(query, [DATABASES]).fetchall()]
    return tables + views_in(cursor)


def tables_in_files() -> set[str]:
    """With the views."""
    with dbt_cursor() as cursor:
        return {relation.name for relation in relations_in(cursor)}


def macros_in(cursor: Cursor) -> list[tuple[str, str]]:
    """The name and the definition of each."""
    query = "select lower(function_name), coalesce(macro_definition, '') from duckdb_functions() where not internal"
    return list(cursor.execute(query).fetchall())


def schemas_on_path(cursor: Cursor) -> set[str]:
    return {"main", *(schema for (schema,) in cursor.execute("select unnest(current_schemas(false))").fetchall())}
