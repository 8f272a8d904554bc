"""Turns the results of dbt's nodes into the task's failure, warnings and models."""

import re
from typing import Any, Optional

from .project import Project, Unnamed, key_of
from .protocol import REQUEST, Failure, Json, catalogue_name, shorten
from .database import tables_in_file

# dbt's RunResult.
Result = Any

PROBLEMS_SHOWN_MAX = 10
MISSING_SCHEMA = re.compile(r'Table with name "([^".]+)\.([^".]+)" does not exist because schema')
MISSING_TABLE_ADVICE = "\ndbt sees only the schemas of its models and sources. If the cluster has that table, name it with source()."


def with_unfetched(unnamed: Unnamed, results: list[Result], exception: object) -> Unnamed:
    """Adds the stubs that have been read, and the tables that were missed in other schemas. The next round shows whether these exist."""
    found = dict(unnamed)
    for key, message in [*((key_of(each.node), each.message) for each in results), ("", exception)]:
        stubs = [bytes.fromhex(name).decode() for name in re.findall(re.escape(REQUEST["unfetched"]) + "([0-9a-f]+)", str(message))]
        missed = [catalogue_name(schema, table) for schema, table in MISSING_SCHEMA.findall(str(message))]
        if stubs or missed:
            found[key] = sorted({*found.get(key, []), *stubs, *missed})
    return found


def describe(result: Result) -> str:
    node = result.node
    is_counted = node.resource_type == "test" and result.status in ("fail", "warn")
    rows = f"{result.failures} {'row' if result.failures == 1 else 'rows'}"
    return f"{node.name} ({node.original_file_path}): {rows if is_counted else shorten(result.message)}"


def missing_sources_of(project: Project, results: list[Result]) -> Optional[Failure]:
    """A missing source is no mistake before a node fails, since a hook may create it, or a macro do without it."""
    parents = {name for each in results if each.status == "error" for name in project.parents_of(each.node)}
    sources = parents - set(project.own)
    missing = sorted(sources - tables_in_file()) if sources else []
    if not missing:
        return None
    shown = ", ".join(missing[:PROBLEMS_SHOWN_MAX])
    return Failure("project", f"the cluster lacks these sources of the project: {shown}; load or mirror them first, or correct their schema")


def failure_of(results: list[Result], exception: object) -> Failure:
    errors = [each for each in results if each.status == "error"]
    failed = errors or [each for each in results if each.status == "fail"]
    if not failed:
        return Failure("model", shorten(exception))
    lines = sorted(map(describe, failed))
    more = [f"and {len(lines) - PROBLEMS_SHOWN_MAX} more"] if len(lines) > PROBLEMS_SHOWN_MAX else []
    message = "\n".join(lines[:PROBLEMS_SHOWN_MAX] + more)
    if not errors:
        return Failure("test", f"{len(lines)} {'test has' if len(lines) == 1 else 'tests have'} failed: {message}")
    advice = MISSING_TABLE_ADVICE if "Catalog Error: Table" in message else ""
    return Failure("memory" if "Out of Memory Error" in message else "model", f"dbt has failed in {message}{advice}")


def warnings_of(project: Project, results: list[Result]) -> list[str]:
    of_tests = sorted(f"a test warns: {describe(each)}" for each in results if each.status == "warn")
    return of_tests + [f"the project reads the attached database {name}, which lineage does not record" for name in project.attached]


def notes_of(unnamed: Unnamed) -> list[str]:
    return [f"{key.split(' ')[0] or 'a hook'} reads {', '.join(names)} without ref() or source()" for key, names in unnamed.items()]


def models_of(project: Project, results: list[Result], unnamed: Unnamed) -> dict[str, Json]:
    """`Model` of run-dbt.ts, by name."""
    models: dict[str, Json] = {}
    for name, node in project.by_name(each.node for each in results).items():
        sql = getattr(node, "compiled_code", None) or ""
        models[name] = {
            "columns": {column: info.description for column, info in node.columns.items() if info.description},
            "parents": sorted({*project.parents_of(node), *unnamed.get(key_of(node), [])}),
            **({"description": node.description} if node.description else {}),
            **({"sql": sql} if re.search(r"\border\b", sql, re.IGNORECASE) else {}),
        }
    return models
