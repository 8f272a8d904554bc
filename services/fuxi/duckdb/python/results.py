"""Turns the results of dbt's nodes into the task's failure, warnings and models."""

import re
from typing import Any, Optional

from .database import tables_in_files
from .project import Project, Unnamed, key_of, kind_of
from .protocol import REQUEST, Failure, Json, shorten

# dbt's RunResult.
Result = Any

PROBLEMS_SHOWN_MAX = 10
MISSING_TABLE_ADVICE = "\nIf the cluster has that table and you may read it, name it with source()."
AMBIGUITY_ADVICE = '\nThe profile\'s database has the name of a schema. Put {{ target.database }} before that name, or set another "output.schema".'
# The statuses of a node with an error. The second is that of a microbatch model of which only some batches have failed.
ERRORS = ("error", "partial success")


def with_unfetched(unnamed: Unnamed, wanted: Unnamed, results: list[Result], exception: object) -> Unnamed:
    """Adds the `wanted` tables, and the views whose stubs have failed a read."""
    found = dict(unnamed)
    failures = [*((key_of(each.node), each.message) for each in results), ("", exception)]
    pattern = re.escape(REQUEST["unfetched"]) + "([0-9a-f]+)"
    views = [(key, [bytes.fromhex(name).decode() for name in re.findall(pattern, str(message))]) for key, message in failures]
    for key, names in [*wanted.items(), *views]:
        if names:
            found[key] = sorted({*found.get(key, []), *names})
    return found


def describe(result: Result) -> str:
    node = result.node
    is_counted = node.resource_type == "test" and result.status in ("fail", "warn")
    rows = f"{result.failures} {'row' if result.failures == 1 else 'rows'}"
    return f"{node.name} ({node.original_file_path}): {rows if is_counted else shorten(result.message)}"


def missing_sources_of(project: Project, results: list[Result]) -> Optional[Failure]:
    """A missing source is no mistake before a node fails, since a hook may create it, or a macro do without it."""
    parents = {name for each in results if each.status in ERRORS for name in project.parents_of(each.node)}
    sources = parents - set(project.own)
    missing = sorted(sources - tables_in_files()) if sources else []
    if not missing:
        return None
    shown = ", ".join(missing[:PROBLEMS_SHOWN_MAX])
    return Failure("project", f"the cluster lacks these sources of the project: {shown}; load or mirror them first, or correct their schema")


def list_problems(results: list[Result]) -> str:
    lines = sorted(map(describe, results))
    more = [f"and {len(lines) - PROBLEMS_SHOWN_MAX} more"] if len(lines) > PROBLEMS_SHOWN_MAX else []
    return "\n".join(lines[:PROBLEMS_SHOWN_MAX] + more)


def describe_errors(errors: list[Result]) -> str:
    message = list_problems(errors)
    if "Ambiguous reference to catalog or schema" in message:
        return f"dbt has failed in {message}{AMBIGUITY_ADVICE}"
    return f"dbt has failed in {message}{MISSING_TABLE_ADVICE if 'Catalog Error: Table' in message else ''}"


def failure_of(project: Project, results: list[Result], exception: object) -> Failure:
    errors = [each for each in results if each.status in ERRORS]
    tests = [each for each in results if each.status == "fail"]
    # A retry would lose the stored rows, and fail the same test.
    has_stored_rows = bool(project.by_name(each.node for each in tests))
    if errors and not has_stored_rows:
        message = describe_errors(errors)
        return Failure("memory" if "Out of Memory Error" in message else "model", message)
    if not tests:
        return Failure("model", shorten(exception))
    message = f"{len(tests)} {'test has' if len(tests) == 1 else 'tests have'} failed: {list_problems(tests)}"
    failure = Failure("test", f"{message}\n{describe_errors(errors)}" if errors else message)
    failure.stored_failures = sorted(project.by_name(each.node for each in results if each.status in ("fail", "warn")))
    return failure


def warnings_of(project: Project, results: list[Result]) -> list[str]:
    of_tests = sorted(f"a test warns: {describe(each)}" for each in results if each.status == "warn")
    return of_tests + [f"the project reads the attached database {name}, which lineage does not record" for name in project.attached]


def notes_of(unnamed: Unnamed) -> list[str]:
    return [f"{key.split(' ')[0] or 'a hook'} uses {', '.join(names)} without ref() or source()" for key, names in unnamed.items()]


def models_of(project: Project, results: list[Result], unnamed: Unnamed) -> dict[str, Json]:
    """`Model` of run-dbt.ts, by name."""
    models: dict[str, Json] = {}
    for name, node in project.by_name(each.node for each in results).items():
        sql = getattr(node, "compiled_code", None) or ""
        models[name] = {
            "columns": {column: info.description for column, info in node.columns.items() if info.description},
            "parents": sorted({*project.parents_of(node), *unnamed.get(key_of(node), [])} - {name}),
            **({"description": node.description} if node.description else {}),
            **({"sql": sql} if kind_of(node) == "view" or re.search(r"\border\b", sql, re.IGNORECASE) else {}),
        }
    return models
