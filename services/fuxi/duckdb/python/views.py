"""Stores the rows of the views that only dbt's connection computes correctly.

Feitian opens the files without external access, extensions or the settings of the profile, and so does the cluster's SQL.
"""

import contextlib
import json
import re

import duckdb
from dbt.adapters.duckdb import environments
from dbt.adapters.duckdb.connections import DuckDBConnectionManager

from .database import Cursor, Relation, close_dbt_connection, connect_like_feitian, dbt_cursor, views_in
from .plans import objects_in, plan_of, tables_used_by
from .protocol import DATABASE, REQUEST, quoted_name
from .stubs import Stubs

# The settings of DuckDB 1.5 that can change the rows of a view.
TIME_SETTINGS = {"TimeZone": ("UTC", "Etc/UTC", "GMT"), "Calendar": ("gregorian",)}
OTHER_SETTINGS = [
    "default_collation",
    "default_null_order",
    "default_order",
    "ieee_floating_point_ops",
    "integer_division",
    "old_implicit_casting",
    "scalar_subquery_error_on_multiple_rows",
    "search_path",
]
OF_CONNECTION = re.compile(r"\bcurrent_(database|catalog|schemas?|setting)\b")
# A plan without these types and functions does not depend on the time zone.
ZONED = re.compile(r'TIME ZONE|_TZ"|"(current_date|current_local\w+|today|age)"|"error":\s*true')


def changed_settings(cursor: Cursor) -> list[str]:
    query = "select name, value from duckdb_settings()"
    with duckdb.connect() as fresh:
        defaults = dict(fresh.execute(query).fetchall())
    values = dict(cursor.execute(query).fetchall())
    others = [name for name in OTHER_SETTINGS if values.get(name) != defaults.get(name)]
    return others + [name for name, usual in TIME_SETTINGS.items() if values.get(name, usual[0]) not in usual]


def own_views(cursor: Cursor) -> list[Relation]:
    return [view for view in views_in(cursor) if not any(marker in view.view_sql for marker in REQUEST["givenViewMarkers"])]


def depends_on_time_zone(cursor: Cursor, view: Relation) -> bool:
    plan = json.loads(plan_of(cursor, f"from {view.quoted}"))
    for each in objects_in(plan):
        # A scan lists all columns of its table, also those that the view does not use.
        each.pop("returned_types", None)
    return ZONED.search(json.dumps(plan)) is not None


def settings_of_views() -> dict[str, str]:
    """What each view depends on in dbt's connection, for those that do."""
    with dbt_cursor() as cursor:
        changed = changed_settings(cursor)
        all_views = own_views(cursor)
        calls = {view.name: found[0] for view in all_views if (found := OF_CONNECTION.search(view.view_sql))}
        views = all_views if changed else []
        if set(changed) <= set(TIME_SETTINGS):
            views = [view for view in views if depends_on_time_zone(cursor, view)]
    return {**{view.name: f"the setting {changed[0]}" for view in views}, **calls}


def is_readable(connection: Cursor, view: Relation) -> bool:
    try:
        connection.execute(f"describe from {view.quoted}")
    except duckdb.Error:
        return False
    return True


def store_view_rows(stubs: Stubs) -> dict[str, str]:
    """Closes the files. Returns `settings_of_views`."""
    settings = settings_of_views()
    with dbt_cursor() as cursor:
        # A hook may have changed a setting or loaded an extension, which a new connection would lack.
        store_rows(cursor, [view for view in own_views(cursor) if view.name in settings], stubs)
    credentials = DuckDBConnectionManager.env().creds
    close_dbt_connection()
    with connect_like_feitian() as connection:
        unreadable = [view for view in own_views(connection) if view.name not in settings and not is_readable(connection, view)]
    if unreadable:
        # An environment closes its connection when it is freed.
        reopened = environments.create(credentials)
        store_rows(reopened.handle().cursor(), unreadable, stubs)
        reopened.close()
    return settings


def store_rows(cursor: Cursor, views: list[Relation], stubs: Stubs) -> None:
    for view in views:
        # If the view reads a stub, or has lost a table or a column, Feitian finds that too.
        if tables_used_by(cursor, f"from {view.quoted}", stubs.names) != set():
            continue
        cursor.execute(f"create schema if not exists {quoted_name(DATABASE, REQUEST['viewRowsSchema'])}")
        with contextlib.suppress(duckdb.CatalogException, duckdb.BinderException, duckdb.InvalidInputException):
            cursor.execute(f"create table {quoted_name(DATABASE, REQUEST['viewRowsSchema'], view.name)} as from {view.quoted}")
