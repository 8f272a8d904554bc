"""The request is a line of JSON on standard input, and a second line describes the files once they are there.

Events are lines of JSON on standard output, and all that dbt prints goes to standard error.
"""

import json
import os
import sys
import threading
from pathlib import Path
from typing import Any

Json = dict[str, Any]

REQUEST: Json = json.loads(sys.stdin.buffer.readline())
FILE = Path(os.environ["FEITIAN_DUCKDB"])
DATABASE = FILE.stem
# The files of the other databases that the project names, by their names.
OTHER_FILES: dict[str, Path] = {name: FILE.with_name(file) for name, file in REQUEST["otherFiles"].items()}
DATABASES = [DATABASE, *OTHER_FILES]
# For the profile, and for all that dbt writes besides the file.
OWN_DIRECTORY = Path(__file__).parent.parent
MESSAGE_LENGTH_MAX = 1500

_events = os.fdopen(os.dup(1), "w", encoding="utf-8")
_lock = threading.Lock()
os.dup2(2, 1)


class Failure(Exception):
    """`kind` is `project` for a mistake that no retry mends, or else `test`, `model` or `memory`."""

    def __init__(self, kind: str, message: str) -> None:
        super().__init__(message)
        self.kind = kind
        # The tables in which `store_failures` has left rows.
        self.stored_failures: list[str] = []


def send(**event: object) -> None:
    with _lock:
        print(json.dumps(event), file=_events, flush=True)


def await_files() -> Json:
    """Returns `CreatedFiles` of run-dbt.ts."""
    line = sys.stdin.buffer.readline()
    if not line:
        raise Failure("model", "the database has not been created")
    return dict(json.loads(line))


def shorten(message: object) -> str:
    return str(message).strip()[:MESSAGE_LENGTH_MAX]


def catalogue_name(schema: str, table: str) -> str:
    is_default = schema.lower() in ("main", "public", "default")
    return (table if is_default else f"{schema}.{table}").lower()


def schema_of(name: str) -> str:
    return name.split(".")[0] if "." in name else "public"


def quoted_name(*parts: str) -> str:
    return ".".join('"' + part.replace('"', '""') + '"' for part in parts)
