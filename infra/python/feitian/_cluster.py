from __future__ import annotations

import datetime
import json
import os
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pyarrow as pa

from ._command import Command, find_program
from ._constants import constant_sql, table_sql
from ._job import Job
from ._tables import as_arrow, read_result, write_files


def connect(dir: str | os.PathLike[str] | None = None, *, command: Sequence[str] | None = None) -> Cluster:
    """Finds the cluster as the command does: `dir`, FEITIAN_DIR, `.feitian` here or above, or your login."""
    program = list(command) if command else find_program()
    answer, _ = _request(Command(program, None if dir is None else os.fspath(dir)), "select 1", {})
    # A later change of the working directory must not change the cluster.
    return Cluster(Command(program, answer["dir"]), answer["cluster"])


class Cluster:
    def __init__(self, command: Command, name: str) -> None:
        self.name = name
        self._command = command

    def __repr__(self) -> str:
        return f"<Cluster {self.name}>"

    def sql(self, statement: str, /, **values: object) -> pa.Table:
        """Runs one statement, with a value for each `$name`. A statement without a result gives a table without columns."""
        return _request(self._command, statement, {name: constant_sql(value) for name, value in values.items()})[1]

    def write(self, table: str, data: object, *, append: bool = False) -> None:
        """Makes or replaces a SQL table, all at once. `data` is a table of pandas, Polars or Arrow, a dict of columns, or a list of dicts."""
        with tempfile.TemporaryDirectory(prefix="feitian-") as directory:
            query = write_files(as_arrow(data), Path(directory))
            self.sql(f"insert into {table_sql(table)} by name {query}" if append else f"create or replace table {table_sql(table)} as {query}")

    def submit(
        self,
        document: str | os.PathLike[str] | Mapping[str, Any],
        *,
        trial: bool = False,
        date: str | datetime.date | None = None,
        parameters: Mapping[str, object] | None = None,
        select: str | Sequence[str] = (),
        fresh: bool = False,
    ) -> Job:
        """Starts a job as `feitian job submit` does. The programs of a dict are looked for in the working directory."""
        if isinstance(date, datetime.datetime) and date.tzinfo:
            raise ValueError("a date is a local time in the job's time zone, so it must have no tzinfo")
        day = date.isoformat(timespec="minutes") if isinstance(date, datetime.datetime) else date
        options = [
            *(["--trial"] if trial else []),
            *(["--fresh"] if fresh else []),
            *([f"--date={day}"] if day else []),
            *(f"--set={name}={value}" for name, value in (parameters or {}).items()),
            *(f"--select={task}" for task in ([select] if isinstance(select, str) else select)),
        ]
        source, text = ("-", json.dumps(document)) if isinstance(document, Mapping) else (os.path.abspath(document), "")
        return self.job(self._command.run("job", "submit", source, *options, stdin=text)["id"])

    def job(self, id: str) -> Job:
        return Job(self, self._command, id)


def _request(command: Command, sql: str, values: Mapping[str, str]) -> tuple[dict[str, Any], pa.Table]:
    with tempfile.TemporaryDirectory(prefix="feitian-") as directory:
        result = Path(directory, "result.parquet")
        answer = command.run("sql-request", stdin=json.dumps({"sql": sql, "values": values, "result": str(result)}))
        return answer, read_result(result, answer["columns"]) if answer["columns"] else pa.table({})
