"""Builds a dbt project on the file $FEITIAN_DUCKDB, for run-dbt.ts. Tables have the names of the cluster's catalogue here."""

import atexit
import gc
import importlib
import os
import sys
from pathlib import Path

from .protocol import REQUEST, Failure, send


def main() -> None:
    # Importing dbt and parsing make little garbage, and looking for it would take a fifth of their time.
    gc.disable()
    try:
        enter_project()
        from .build import build_project

        send(end=build_project())
    except Failure as failure:
        send(failure={"kind": failure.kind, "message": str(failure), "storedFailures": failure.stored_failures})
    # Freeing each object of the manifest would take half a second. The file is closed or checkpointed by now.
    atexit._run_exitfuncs()
    sys.stdout.flush()
    os._exit(0)


def enter_project() -> None:
    """Explains a missing library or project, before another module imports dbt."""
    try:
        importlib.import_module("dbt.adapters.duckdb")
    except ImportError as error:
        raise Failure("project", f'the task lacks dbt-duckdb; add it to its libraries, or leave out "requirements": {error}') from error
    settings = Path(REQUEST["project"], "dbt_project.yml")
    if not settings.is_file():
        raise Failure("project", f"the job's files have no {settings}")
    os.chdir(settings.parent)
