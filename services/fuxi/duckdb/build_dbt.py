"""Builds a dbt project on the file $FEITIAN_DUCKDB, for run-dbt.ts.

The request is JSON on standard input. Events are lines of JSON on standard output, and all that dbt prints goes to standard error.
Tables have the names of the cluster's catalogue here.
"""

import json
import os
import re
import sys
import threading
from pathlib import Path

REQUEST = json.load(sys.stdin)
EVENTS = os.fdopen(os.dup(1), "w", encoding="utf-8")
os.dup2(2, 1)
EVENTS_LOCK = threading.Lock()

FILE = Path(os.environ["FEITIAN_DUCKDB"])
DATABASE = FILE.stem
# Models of these kinds don't read their own earlier rows.
REBUILT = ("table", "view", "seed", "test")
# Feitian decides where the tables are, whatever the project's profile says.
OWN_SETTINGS = ("path", "database", "schema", "threads", "keep_open", "remote", "is_ducklake", "motherduck_token")
PROBLEMS_SHOWN_MAX = 10
MESSAGE_LENGTH_MAX = 1500


class Failure(Exception):
    def __init__(self, kind: str, message: str):
        super().__init__(message)
        self.kind = kind


def send(**event) -> None:
    with EVENTS_LOCK:
        print(json.dumps(event), file=EVENTS, flush=True)


def quote(*parts: str) -> str:
    return ".".join('"' + part.replace('"', '""') + '"' for part in parts)


def catalogue_name(schema: str, table: str) -> str:
    return (table if schema.lower() in ("main", "public", "default") else f"{schema}.{table}").lower()


def schema_of(name: str) -> str:
    return name.split(".")[0] if "." in name else "public"


def read_yaml(name: str) -> dict:
    import yaml

    try:
        return yaml.safe_load(Path(name).read_bytes()) or {} if Path(name).is_file() else {}
    except yaml.YAMLError as error:
        raise Failure("project", f"{name} is not valid: {error}") from error


def own_output(profile_name: str) -> dict:
    """The project's own settings for DuckDB, if it has any."""
    profile = read_yaml("profiles.yml").get(profile_name) or {}
    outputs = {name: each for name, each in (profile.get("outputs") or {}).items() if (each or {}).get("type") == "duckdb"}
    return outputs.get(REQUEST["target"]) or outputs.get(profile.get("target")) or next(iter(outputs.values()), {})


def write_profile(profile_name: str) -> list:
    """Returns the databases that the project attaches."""
    output = {key: value for key, value in own_output(profile_name).items() if key not in OWN_SETTINGS}
    for attached in output.get("attach") or []:
        (attached.get("options") or {}).pop("read_only", None)
        attached["read_only"] = True
    limits = {"threads": REQUEST["threads"], "memory_limit": f"{REQUEST['memoryMiB']}MiB"}
    output["config_options"] = {**(output.get("config_options") or {}), **limits}
    output["settings"] = {key: value for key, value in (output.get("settings") or {}).items() if key not in limits}
    output.update(type="duckdb", path=str(FILE), schema=REQUEST["schema"], threads=REQUEST["threads"])
    profile = {"target": REQUEST["target"], "outputs": {REQUEST["target"]: output}}
    (FILE.parent / "profiles.yml").write_text(json.dumps({"feitian": profile, profile_name: profile}, default=str))
    return [each.get("alias") or Path(each["path"]).stem for each in output.get("attach") or []]


class Dbt:
    def __init__(self, profile_name: str):
        from dbt.cli.main import dbtRunner

        self.runner = dbtRunner()
        self.options = ["--project-dir", ".", "--profiles-dir", str(FILE.parent), "--profile", profile_name, "--target", REQUEST["target"]]
        self.options += ["--vars", json.dumps(REQUEST.get("vars", {})), "--log-path", str(FILE.parent / "logs"), "--log-level-file", "none"]
        self.options += ["--no-use-colors", "--no-send-anonymous-usage-stats", "--no-write-json", "--no-partial-parse"]
        self.selection = [part for name in ("select", "exclude") if name in REQUEST for part in (f"--{name}", REQUEST[name])]

    def invoke(self, command: str, *arguments: str):
        paths = [] if command == "deps" else ["--target-path", str(FILE.parent / "target")]
        return self.runner.invoke([command, *arguments, *self.options, *paths])

    def result_of(self, kind: str, command: str, *arguments: str):
        outcome = self.invoke(command, *arguments)
        if not outcome.success:
            raise Failure(kind, f"dbt {command} has failed: {shorten(outcome.exception or 'see the log')}")
        return outcome.result


def shorten(message) -> str:
    return str(message).strip()[:MESSAGE_LENGTH_MAX]


def install_packages(dbt: Dbt, settings: dict) -> None:
    installed = Path(settings.get("packages-install-path", "dbt_packages"))
    has_packages = any(read_yaml(name).get("packages") for name in ("packages.yml", "dependencies.yml"))
    if has_packages and not (installed.is_dir() and any(installed.iterdir())):
        dbt.result_of("model", "deps")


class Project:
    """The parsed project, and the nodes that this run builds."""

    def __init__(self, dbt: Dbt, attached: list):
        self.manifest = dbt.runner.manifest = dbt.result_of("project", "parse")
        self.nodes = {**self.manifest.nodes, **self.manifest.sources, **getattr(self.manifest, "unit_tests", {})}
        self.attached = [name.lower() for name in attached]
        for node in [*self.manifest.nodes.values(), *self.manifest.sources.values()]:
            self.move_to_file(node)
        self.selected = self.select(dbt)
        self.own = {self.name_of(node): node for node in self.manifest.nodes.values() if self.name_of(node)}
        for node in self.selected:
            self.refuse_outside(node)

    def move_to_file(self, node) -> None:
        """The cluster has one database, whatever the project calls it."""
        if node.database and node.database.lower() not in [DATABASE, *self.attached]:
            node.database = DATABASE
            if node.relation_name and self.name_of(node):
                node.relation_name = quote(DATABASE, node.schema, node.identifier)

    def select(self, dbt: Dbt) -> list:
        ids = self.nodes
        if dbt.selection or self.manifest.selectors:
            lines = dbt.result_of("project", "ls", *dbt.selection, "--output", "json", "--output-keys", "unique_id", "--log-level", "none")
            ids = [json.loads(line)["unique_id"] for line in lines]
            if not ids:
                raise Failure("project", f"{' '.join(dbt.selection) or 'the default selector'} selects nothing in the project")
        runs = ("model", "seed", "snapshot", "test", "unit_test")
        return [self.nodes[each] for each in ids if each in self.nodes and self.nodes[each].resource_type in runs]

    def refuse_outside(self, node) -> None:
        if kind_of(node) == "external":
            raise Failure("project", f'the model {node.name} is "external", so it would write a file outside the job\'s transaction; make it a table, and export that with a later task')
        if getattr(node, "relation_name", None) and node.database.lower() in self.attached:
            raise Failure("project", f"{node.name} would be written to the attached database {node.database}, outside the job's transaction; remove its database")

    def name_of(self, node):
        """None unless the node is a relation in the file."""
        if not getattr(node, "relation_name", None) or node.database.lower() in self.attached:
            return None
        if node.resource_type == "source":
            from dbt.adapters.duckdb.utils import SourceConfig

            if any(key in SourceConfig.create_from_source(node) for key in ("external_location", "plugin")):
                return None
        return catalogue_name(node.schema, node.identifier)

    def parents_of(self, node, through=("ephemeral",)) -> list:
        """The relations that a node reads, directly or through models of these kinds."""
        found, waiting = {}, list(getattr(getattr(node, "depends_on", None), "nodes", []))
        while waiting:
            parent = self.nodes.get(waiting.pop())
            if parent is None or parent.unique_id in found:
                continue
            found[parent.unique_id] = parent
            if kind_of(parent) in through:
                waiting += parent.depends_on.nodes
        return [each for each in found.values() if self.name_of(each)]

    def needs(self, unnamed: dict) -> dict:
        hooks = [node for node in self.manifest.nodes.values() if node.resource_type == "operation"]
        keys = {"", *map(key_of, self.nodes.values())}
        unnamed = {key: names for key, names in unnamed.items() if key in keys}
        built = {self.name_of(node): node for node in self.selected if self.name_of(node)}
        read = {self.name_of(parent) for node in self.selected + hooks for parent in self.parents_of(node, ("ephemeral", "view"))}
        history = {name for name, node in built.items() if kind_of(node) not in REBUILT}
        declared = {self.name_of(source) for source in self.manifest.sources.values()} - {None}
        return {
            "schemas": sorted({schema_of(name) for name in [*self.own, *declared, *(name for names in unnamed.values() for name in names)]}),
            "sources": sorted(read - set(self.own)),
            "own": sorted(history | (read & set(self.own)) - set(built)),
            "unnamed": unnamed,
        }


def kind_of(node) -> str:
    if node.resource_type in ("source", "unit_test"):
        return str(node.resource_type)
    return node.config.materialized


def key_of(node) -> str:
    """A changed model may no longer read what it did."""
    return f"{node.unique_id} {getattr(getattr(node, 'checksum', None), 'checksum', '')[:16]}"


def is_provided(needs: dict) -> bool:
    given = REQUEST["needs"]
    return all(set(needs[field]) <= set(given[field]) for field in ("schemas", "sources", "own"))


class Progress:
    """The state of each table, and the results of its tests."""

    STATES = {"success": "built", "error": "failed", "skipped": "skipped"}
    RESULTS = {"pass": "passed", "warn": "warned", "fail": "failed", "error": "failed"}

    def __init__(self, project: Project):
        self.project = project
        self.lock = threading.Lock()
        self.tables = {}
        for node in project.selected:
            if project.name_of(node) and node.resource_type != "test":
                self.tables[project.name_of(node)] = {"table": project.name_of(node), "kind": kind_of(node), "state": "waiting"}
        if len(self.tables) > REQUEST["relationsMax"]:
            raise Failure("project", f"the run would build {len(self.tables)} tables and views; at most {REQUEST['relationsMax']} are allowed")
        send(tables=list(self.tables.values()))

    def on_event(self, event) -> None:
        if event.info.name not in ("NodeStart", "NodeFinished"):
            return
        node = self.project.nodes.get(event.data.node_info.unique_id)
        result = event.data.run_result if event.info.name == "NodeFinished" else None
        with self.lock:
            is_test = node is not None and node.resource_type in ("test", "unit_test")
            table = node and (self.count_test(node, result) if is_test else self.set_state(node, result))
            if table:
                send(tables=[table])

    def set_state(self, node, result):
        table = self.tables.get(self.project.name_of(node))
        if table and result is None:
            table["state"] = "running"
        elif table:
            table.update(state=self.STATES.get(result.status, "failed"), ms=round(result.execution_time * 1000))
        return table

    def count_test(self, test, result):
        subject = self.subject_of(test)
        if result is None or result.status not in self.RESULTS or subject is None:
            return None
        name = self.project.name_of(subject)
        table = self.tables.setdefault(name, {"table": name, "kind": kind_of(subject), "state": "tested"})
        table.setdefault("tests", {"passed": 0, "warned": 0, "failed": 0})[self.RESULTS[result.status]] += 1
        metadata = getattr(test, "test_metadata", None)
        is_key = metadata and metadata.name == "unique" and result.status == "pass" and not test.config.where
        if is_key and re.fullmatch(r"\w+", test.column_name or ""):
            table.setdefault("key", [test.column_name])
        return table

    def subject_of(self, test):
        attached = self.project.nodes.get(getattr(test, "attached_node", None))
        return attached if attached and self.project.name_of(attached) else next(iter(self.project.parents_of(test)), None)


def drop_seed_views(project: Project) -> None:
    """dbt can't load a seed into the view that stands for its last table."""
    import duckdb

    seeds = {project.name_of(node) for node in project.selected if node.resource_type == "seed"}
    if seeds:
        with duckdb.connect(str(FILE)) as connection:
            for schema, view, _ in views_in(connection):
                if catalogue_name(schema, view) in seeds:
                    connection.execute(f"drop view {quote(DATABASE, schema, view)}")


def views_in(connection) -> list:
    return connection.execute("select schema_name, view_name, sql from duckdb_views() where database_name = ? and not internal", [DATABASE]).fetchall()


def build(dbt: Dbt, project: Project) -> tuple:
    """Returns the results of the nodes, and the exception that has ended the build."""
    dbt.runner.callbacks.append(Progress(project).on_event)
    drop_seed_views(project)
    options = [*dbt.selection, *(["--full-refresh"] if REQUEST.get("fullRefresh") else [])]
    sources = {project.name_of(source) for source in project.manifest.sources.values()}
    # dbt does not know that a model must wait for the seed behind its source.
    has_source_seeds = any(node.resource_type == "seed" and project.name_of(node) in sources for node in project.selected)
    steps = [["seed"], ["build", "--exclude-resource-type", "seed"]] if has_source_seeds else [["build"]]
    results = []
    for step in steps:
        outcome = dbt.invoke(*step, *options)
        results += getattr(outcome.result, "results", [])
        if not outcome.success:
            return results, outcome.exception or "dbt has failed; see the log"
    return results, None


def unfetched_reads(results: list, exception) -> dict:
    """The stubs that have been read, by the key of the node. A hook has an empty key."""
    messages = [("" if each.node.resource_type == "operation" else key_of(each.node), each.message) for each in results]
    found = {}
    for key, message in [*messages, ("", exception)]:
        for name in re.findall(re.escape(REQUEST["unfetched"]) + "([0-9a-f]+)", str(message)):
            found.setdefault(key, set()).add(bytes.fromhex(name).decode())
    return found


def describe(result) -> str:
    node = result.node
    rows = f"{result.failures} {'row' if result.failures == 1 else 'rows'}"
    is_counted = node.resource_type == "test" and result.status in ("fail", "warn")
    return f"{node.name} ({node.original_file_path}): {rows if is_counted else shorten(result.message)}"


def failure_of(results: list, exception) -> Failure:
    errors = [each for each in results if each.status == "error"]
    failed = errors or [each for each in results if each.status == "fail"]
    if not failed:
        return Failure("model", shorten(exception))
    lines = sorted(map(describe, failed))
    more = [f"and {len(lines) - PROBLEMS_SHOWN_MAX} more"] if len(lines) > PROBLEMS_SHOWN_MAX else []
    message = "\n".join(lines[:PROBLEMS_SHOWN_MAX] + more)
    if not errors:
        return Failure("test", f"{len(lines)} {'test has' if len(lines) == 1 else 'tests have'} failed: {message}")
    return Failure("memory" if "Out of Memory Error" in message else "model", f"dbt has failed in {message}")


def store_view_rows() -> None:
    """Feitian opens the file without external access and without extensions. So this stores the rows of the views that need either."""
    import duckdb
    from dbt.adapters.duckdb import environments
    from dbt.adapters.duckdb.connections import DuckDBConnectionManager

    environment = DuckDBConnectionManager.env()
    environment.close()
    unreadable = []
    locked = {"enable_external_access": False, "autoload_known_extensions": False}
    with duckdb.connect(str(FILE), read_only=True, config=locked) as connection:
        for schema, view, _ in views_in(connection):
            try:
                connection.execute(f"describe from {quote(DATABASE, schema, view)}")
            except duckdb.Error:
                unreadable.append((schema, view))
    if not unreadable:
        return
    environment = environments.create(environment.creds)
    cursor = environment.handle().cursor()
    cursor.execute(f"create schema if not exists {quote(DATABASE, REQUEST['viewRowsSchema'])}")
    for schema, view in unreadable:
        rows = quote(DATABASE, REQUEST["viewRowsSchema"], catalogue_name(schema, view))
        try:
            cursor.execute(f"create table {rows} as from {quote(DATABASE, schema, view)}")
        except (duckdb.CatalogException, duckdb.BinderException):
            pass  # The view has lost a table or a column, which Feitian finds too.
    cursor.execute("checkpoint")


def models_of(project: Project, results: list, unnamed: dict) -> dict:
    models = {}
    for node in (each.node for each in results if project.name_of(each.node)):
        parents = [*map(project.name_of, project.parents_of(node)), *unnamed.get(key_of(node), [])]
        columns = {name: column.description for name, column in node.columns.items() if column.description}
        models[project.name_of(node)] = {"columns": columns, "parents": sorted(set(parents))}
        if node.description:
            models[project.name_of(node)]["description"] = node.description
    return models


def lacking(needs: dict) -> dict:
    return {"needs": needs, "lacksInputs": True, "models": {}, "notes": [], "warnings": []}


def run() -> dict:
    try:
        import dbt.adapters.duckdb  # noqa: F401
    except ImportError as error:
        raise Failure("project", f'the task lacks dbt-duckdb; add it to its libraries, or leave out "requirements": {error}') from error
    if not Path(REQUEST["project"], "dbt_project.yml").is_file():
        raise Failure("project", f"the job's files have no {Path(REQUEST['project'], 'dbt_project.yml')}")
    os.chdir(REQUEST["project"])
    settings = read_yaml("dbt_project.yml")
    profile_name = str(settings.get("profile", "feitian"))
    attached = write_profile(profile_name)
    dbt_tool = Dbt(profile_name)
    install_packages(dbt_tool, settings)
    project = Project(dbt_tool, attached)
    needs = project.needs(REQUEST["needs"]["unnamed"])
    if not is_provided(needs):
        return lacking(needs)

    results, exception = build(dbt_tool, project)
    unnamed = needs["unnamed"]
    new_reads = {key: sorted({*unnamed.get(key, []), *names}) for key, names in unfetched_reads(results, exception).items()}
    if {**unnamed, **new_reads} != unnamed:
        return lacking(project.needs({**unnamed, **new_reads}))
    if exception:
        raise failure_of(results, exception)
    store_view_rows()
    warnings = [f"the test {describe(each)}" for each in results if each.status == "warn"]
    warnings += [f"the project attaches {name} for reading, which is outside the job's transaction and its lineage" for name in attached]
    notes = [f"{key.split(' ')[0] or 'a hook'} reads {', '.join(names)} without ref() or source()" for key, names in unnamed.items()]
    return {"needs": needs, "lacksInputs": False, "models": models_of(project, results, unnamed), "notes": notes, "warnings": sorted(warnings)}


try:
    send(end=run())
except Failure as failure:
    send(failure={"kind": failure.kind, "message": str(failure)})
