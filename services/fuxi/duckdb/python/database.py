"""Looks at the file itself, before and after a build."""

import contextlib
from typing import Any

import duckdb
from dbt.adapters.duckdb import environments
from dbt.adapters.duckdb.connections import DuckDBConnectionManager

from .protocol import DATABASE, FILE, REQUEST, catalogue_name, name_in_file

AS_FEITIAN_OPENS_IT: dict[str, Any] = {"enable_external_access": False, "autoload_known_extensions": False}


def views_in(connection: duckdb.DuckDBPyConnection) -> list[tuple[str, str]]:
    query = "select schema_name, view_name from duckdb_views() where database_name = ? and not internal"
    return list(connection.execute(query, [DATABASE]).fetchall())


def select_after_build(query: str, *parameters: str) -> list[tuple[str, ...]]:
    """Runs on dbt's connection, with the settings of its profile."""
    cursor = DuckDBConnectionManager.env().handle().cursor()
    try:
        return list(cursor.execute(query, parameters).fetchall())
    finally:
        cursor.close()


def tables_in_file() -> set[str]:
    """With the views."""
    rows = select_after_build("select table_schema, table_name from information_schema.tables where table_catalog = ?", DATABASE)
    return {catalogue_name(schema, table) for schema, table in rows}


def macros_in_file() -> list[tuple[str, str]]:
    """The name and the definition of each."""
    query = "select lower(function_name), macro_definition from duckdb_functions() where database_name = ?"
    return [(name, definition or "") for name, definition in select_after_build(query, DATABASE)]


def schemas_on_path() -> list[str]:
    return [schema for (schema,) in select_after_build("select unnest(current_schemas(false))")]


def drop_views(names: set[str]) -> None:
    with duckdb.connect(str(FILE)) as connection:
        for schema, view in views_in(connection):
            if catalogue_name(schema, view) in names:
                connection.execute(f"drop view {name_in_file(schema, view)}")


def is_readable(connection: duckdb.DuckDBPyConnection, schema: str, view: str) -> bool:
    try:
        connection.execute(f"describe from {name_in_file(schema, view)}")
    except duckdb.Error:
        return False
    return True


def store_view_rows() -> None:
    """Feitian opens the file without external access and without extensions. So this stores the rows of the views that need either."""
    environment = DuckDBConnectionManager.env()
    environment.close()
    with duckdb.connect(str(FILE), read_only=True, config=AS_FEITIAN_OPENS_IT) as connection:
        unreadable = [view for view in views_in(connection) if not is_readable(connection, *view)]
    if not unreadable:
        return
    # An environment closes its connection when it is freed.
    reopened = environments.create(environment.creds)
    cursor = reopened.handle().cursor()
    cursor.execute(f"create schema if not exists {name_in_file(REQUEST['viewRowsSchema'])}")
    for schema, view in unreadable:
        rows = name_in_file(REQUEST["viewRowsSchema"], catalogue_name(schema, view))
        # If the view has lost a table or a column, Feitian finds that too.
        with contextlib.suppress(duckdb.CatalogException, duckdb.BinderException):
            cursor.execute(f"create table {rows} as from {name_in_file(schema, view)}")
    reopened.close()
