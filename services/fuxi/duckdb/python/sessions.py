"""Keeps Python models from using stubs.

Such a model calls DuckDB directly, and its queries may read Python's variables, so they have no plan here. Their text is searched instead: the model's
code, what it passes to its session, and afterwards DuckDB's log of all queries.
"""

from collections.abc import Callable, Iterator, Set
from contextlib import contextmanager
from types import SimpleNamespace
from unittest.mock import patch

from dbt.adapters.duckdb.environments.local import LocalEnvironment

from .database import Cursor, dbt_cursor
from .plans import tables_in_text, tables_used_by
from .protocol import Json
from .stubs import Stubs

# The first argument of these methods is SQL, or the name of a table.
CHECKED_METHODS = ("execute", "executemany", "sql", "query", "from_query", "table", "view", "append")


class CheckedSession:
    def __init__(self, cursor: Cursor, check: Callable[[str], None]) -> None:
        self._cursor = cursor
        self._check = check

    def __getattr__(self, name: str) -> object:
        _method = getattr(self._cursor, name)
        if name not in CHECKED_METHODS:
            return _method

        # DuckDB looks for a query's variables in this frame too.
        def call(*_arguments: object, **_options: object) -> object:
            self._check(" ".join(each for each in (*_arguments[:1], *_options.values()) if isinstance(each, str)))
            return _method(*_arguments, **_options)

        return call


@contextmanager
def python_models_guarded(stubs: Stubs) -> Iterator[None]:
    submit_python_job = LocalEnvironment.submit_python_job

    def submit_checked(environment: LocalEnvironment, handle: Cursor, model: Json, code: str) -> object:
        if not stubs.names:
            return submit_python_job(environment, handle, model, code)
        node = stubs.current_node()
        cursor = handle.cursor()._cursor
        own = set(stubs.project.by_name([node]))
        with dbt_cursor() as other:

            def check(text: str, ignored: Set[str] = frozenset()) -> None:
                stubs.want(other, node, tables_in_text(other, text, stubs.names - ignored)[0])
                stubs.stop_if_wanting(node)

            check(model["raw_code"], own)
            cursor.execute("set python_scan_all_frames = true; call enable_logging('QueryLog')")
            try:
                response = submit_python_job(environment, SimpleNamespace(cursor=lambda: CheckedSession(cursor, check)), model, code)
            finally:
                logged = {sql for (sql,) in other.execute("select distinct message from duckdb_logs where type = 'QueryLog'").fetchall()}
                for sql in logged - stubs.checked:
                    stubs.checked.add(sql)
                    stubs.want(other, node, tables_used_by(other, sql, stubs.names) or set())
        stubs.stop_if_wanting(node)
        return response

    with patch.object(LocalEnvironment, "submit_python_job", submit_checked):
        yield
