"""Parses the project, and builds it if the files have all that it needs."""

import gc

from dbt.graph import Graph

from .database import close_dbt_connection
from .microbatch import Microbatches
from .progress import Progress
from .project import Node, Project
from .protocol import REQUEST, Json, await_files
from .reads import Reads
from .results import Result, failure_of, missing_sources_of, models_of, notes_of, warnings_of, with_unfetched
from .sessions import python_models_guarded
from .stubs import Stubs
from .tool import Dbt
from .views import store_view_rows


def build_project() -> Json:
    """Returns the event `end` of run-dbt.ts."""
    dbt = Dbt()
    dbt.install_packages()
    project = Project(dbt)
    given = REQUEST["needs"]
    needs = project.needs(given["unnamed"])
    has_rows = all(set(needs[field]) <= set(given[field]) for field in ("sources", "own"))
    if not has_rows or needs["layout"] != given["layout"]:
        return lacking(needs)

    gc.freeze()
    gc.enable()
    created = await_files()
    project.refuse_replaced_sources(created["models"], created["relations"])
    stubs = Stubs(project, created["stubs"], set(created["unordered"]))
    reads = Reads(project)
    microbatches = Microbatches(project)
    dbt.runner.callbacks += [reads.on_event, microbatches.on_event]
    with stubs.guarded(), python_models_guarded(stubs):
        results, exception = run_nodes(dbt, project)
    microbatches.add_errors(results)
    if not exception:
        stubs.check_after_build([each.node for each in results])
    unnamed = with_unfetched(needs["unnamed"], stubs.wanted, results, exception)
    if stubs.wanted or unnamed != needs["unnamed"]:
        return lacking(project.needs(unnamed))
    if exception:
        failure = missing_sources_of(project, results) or failure_of(project, results, exception)
        close_dbt_connection()
        raise failure

    models = models_of(project, results, unnamed)
    for name, tables in reads.by_model((each.node for each in results), needs).items():
        models[name]["parents"] = sorted({*models[name]["parents"], *tables})
    for name, last_batch in microbatches.last_batches.items():
        models[name]["lastBatchMs"] = round(last_batch.timestamp() * 1000)
    left = {"models": models, "replacedStubs": stubs.replaced, "viewSettings": store_view_rows(stubs)}
    remarks = {"notes": notes_of(unnamed) + dbt.profile.notes, "warnings": warnings_of(project, results)}
    return {"needs": needs, "lacksInputs": False, "declared": list(project.own), **left, **remarks}


def lacking(needs: Json) -> Json:
    print("The project needs other tables than this attempt was given, so another one follows.")
    left: Json = {"models": {}, "replacedStubs": [], "viewSettings": {}}
    return {"needs": needs, "lacksInputs": True, "declared": [], **left, "notes": [], "warnings": []}


def run_nodes(dbt: Dbt, project: Project) -> tuple[list[Result], object]:
    """Returns the results of the nodes, and why the build has failed, if it has."""
    dbt.runner.callbacks.append(Progress(project).on_event)
    seeds = project.by_name(node for node in project.selected if node.resource_type == "seed")
    # dbt would load a seed into the columns of its last table, which may no longer fit.
    for seed in seeds.values():
        if seed.config.full_refresh is None:
            seed.config.full_refresh = True
    if seeds:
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
