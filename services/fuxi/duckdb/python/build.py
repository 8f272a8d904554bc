"""Parses the project, and builds it if the file has all that it needs."""

import gc

from .progress import Progress
from .project import Project
from .protocol import REQUEST, Json, await_file
from .results import Result, failure_of, missing_sources_of, models_of, notes_of, warnings_of, with_unfetched
from .tool import Dbt
from .database import drop_views, store_view_rows


def build_project() -> Json:
    """Returns the event `end` of run-dbt.ts."""
    dbt = Dbt()
    dbt.install_packages()
    project = Project(dbt)
    given = REQUEST["needs"]
    needs = project.needs(given["unnamed"])
    if not all(set(needs[field]) <= set(given[field]) for field in ("schemas", "sources", "own")):
        return lacking(needs)

    gc.freeze()
    gc.enable()
    await_file()
    results, exception = run_nodes(dbt, project)
    unnamed = with_unfetched(needs["unnamed"], results, exception)
    if unnamed != needs["unnamed"]:
        return lacking(project.needs(unnamed))
    if exception:
        raise missing_sources_of(project, results) or failure_of(results, exception)
    store_view_rows()
    remarks = {"notes": notes_of(unnamed), "warnings": warnings_of(project, results)}
    return {"needs": needs, "lacksInputs": False, "models": models_of(project, results, unnamed), "declared": list(project.own), **remarks}


def lacking(needs: Json) -> Json:
    print("The project needs other tables than this attempt was given, so another one follows.")
    return {"needs": needs, "lacksInputs": True, "models": {}, "declared": [], "notes": [], "warnings": []}


def run_nodes(dbt: Dbt, project: Project) -> tuple[list[Result], object]:
    """Returns the results of the nodes, and why the build has failed, if it has."""
    dbt.runner.callbacks.append(Progress(project).on_event)
    seeds = set(project.by_name(node for node in project.selected if node.resource_type == "seed"))
    # dbt can't load a seed into the view that stands for its last table.
    if seeds:
        drop_views(seeds)
    # dbt does not know that a model must wait for the seed behind its source.
    steps = [["seed"], ["build", "--exclude-resource-type", "seed"]] if seeds & set(project.sources) else [["build"]]
    results: list[Result] = []
    for step in steps:
        outcome = dbt.invoke(*step, *dbt.selection, *(["--full-refresh"] if REQUEST.get("fullRefresh") else []))
        results += getattr(outcome.result, "results", [])
        if not outcome.success:
            return results, outcome.exception or "dbt has failed; see the log"
    return results, None
