from __future__ import annotations

import datetime
import json
import numbers
import os
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pyarrow as pa

from ._command import Command, FeitianError, find_program
from ._constants import constant_sql
from ._conversion import write_files
from ._job import Job, JobFailed
from ._tables import read_result


def connect(dir: str | os.PathLike[str] | None = None, *, command: Sequence[str] | None = None) -> Cluster:
    """Finds the cluster as the command does: `dir`, FEITIAN_DIR, `.feitian` here or above, or your login."""
    program = list(command) if command else find_program()
    answer, _ = _request(Command(program, None if dir is None else os.fspath(dir)), "select 1", {})
    # A later change of the working directory must not change the cluster.
    return Cluster(Command(program, answer["dir"]), answer["cluster"], answer.get("conversion"))


class Cluster:
    def __init__(self, command: Command, name: str, conversion: Mapping[str, Any] | None = None) -> None:
        self.name = name
        # The job of the latest successful `write`.
        self.last_write: Job | None = None
        self._command = command
        self._conversion = conversion

    def __repr__(self) -> str:
        return f"<Cluster {self.name}>"

    def sql(self, statement: str, /, **values: object) -> pa.Table:
        """Runs one statement, with a value for each `$name`. A statement without a result gives a table without columns."""
        return _request(self._command, statement, {name: constant_sql(value) for name, value in values.items()})[1]

    def write(
        self,
        table: str,
        data: object,
        *,
        append: bool = False,
        key: str | Sequence[str] | None = None,
        partition: Mapping[str, str | int | datetime.date] | None = None,
    ) -> None:
        """Loads a SQL table in a job, which `last_write.undo()` takes back. `data` is what a function may return, or a dict of columns."""
        if self._conversion is None:
            raise FeitianError("the command feitian is older than this package; install the package that came with it")
        target = {
            "table": table,
            "append": bool(append),
            "key": None if key is None else [key] if isinstance(key, str) else list(key),
            "partition": {name: _partition_value(name, value) for name, value in (partition or {}).items()},
        }
        with tempfile.TemporaryDirectory(prefix="feitian-") as directory:
            files = write_files(data, directory, self._conversion)
            status = self._command.run("write-request", stdin=json.dumps({**target, "files": files}), follows=True)
        job = self.job(status["id"])
        if status["status"] != "COMPLETED":
            raise JobFailed(job, status)
        self.last_write = job
        if _is_interactive() or (status.get("progress") or {}).get("warnings"):
            print(f"feitian: wrote {table}; to take that back: cluster.job({job.id!r}).undo()", file=sys.stderr)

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


def _is_interactive() -> bool:
    """Python's prompt and notebooks set `ps1`. A script that nobody watches prints only warnings."""
    return hasattr(sys, "ps1") or sys.stderr.isatty()


def _partition_value(name: str, value: object) -> str:
    if isinstance(value, (str, numbers.Integral, datetime.date)):
        return str(value)
    raise TypeError(f"the value of the partition column {name} must be a str, an int or a date, and not {value!r}")


def _request(command: Command, sql: str, values: Mapping[str, str]) -> tuple[dict[str, Any], pa.Table]:
    with tempfile.TemporaryDirectory(prefix="feitian-") as directory:
        result = Path(directory, "result.parquet")
        answer = command.run("sql-request", stdin=json.dumps({"sql": sql, "values": values, "result": str(result)}))
        return answer, read_result(result, answer["columns"]) if answer["columns"] else pa.table({})
