"""Parses the project, and builds it if the file has all that it needs."""

import gc

from dbt.graph import Graph

from .progress import Progress
from .project import Node, Project
from .protocol import REQUEST, Json, await_file
from .reads import Reads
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
    reads = Reads(project)
    dbt.runner.callbacks.append(reads.on_event)
    results, exception = run_nodes(dbt, project)
    unnamed = with_unfetched(needs["unnamed"], results, exception)
    if unnamed != needs["unnamed"]:
        return lacking(project.needs(unnamed))
    if exception:
        raise missing_sources_of(project, results) or failure_of(results, exception)
    models = models_of(project, results, unnamed)
    for name, tables in reads.by_model((each.node for each in results), needs).items():
        models[name]["parents"] = sorted({*models[name]["parents"], *tables})
    store_view_rows()
    remarks = {"notes": notes_of(unnamed), "warnings": warnings_of(project, results)}
    return {"needs": needs, "lacksInputs": False, "models": models, "declared": list(project.own), **remarks}


def lacking(needs: Json) -> Json:
    print("The project needs other tables than this attempt was given, so another one follows.")
    return {"needs": needs, "lacksInputs": True, "models": {}, "declared": [], "notes": [], "warnings": []}


def run_nodes(dbt: Dbt, project: Project) -> tuple[list[Result], object]:
    """Returns the results of the nodes, and why the build has failed, if it has."""
    dbt.runner.callbacks.append(Progress(project).on_event)
    seeds = project.by_name(node for node in project.selected if node.resource_type == "seed")
    # dbt can't load a seed into the view that stands for its last table.
    if seeds:
        drop_views(set(seeds))
        order_seeds_before_sources(project, seeds)
    outcome = dbt.invoke("build", *dbt.selection, *(["--full-refresh"] if REQUEST.get("fullRefresh") else []))
    results: list[Result] = list(getattr(outcome.result, "results", []))
    if outcome.success:
        return results, None
    return results, outcome.exception or "dbt has failed; see the log"


def order_seeds_before_sources(project: Project, seeds: dict[str, Node]) -> None:
    """dbt does not know that a model must wait for the seed behind its source.

    The edges are added when dbt has selected its nodes, because they would change what `+` selects.
    """
    sources = [(project.name_of(source), source) for source in project.manifest.sources.values()]
    edges = [(seeds[name].unique_id, source.unique_id) for name, source in sources if name and name in seeds]
    get_subset_graph = Graph.get_subset_graph

    def get_ordered_subset(graph: Graph, selected: object) -> Graph:
        graph.graph.add_edges_from(edges)
        return get_subset_graph(graph, selected)

    Graph.get_subset_graph = get_ordered_subset
