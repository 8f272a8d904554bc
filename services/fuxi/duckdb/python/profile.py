"""Writes the profile for the private database, with the settings of the project's own profile."""

import json
import os
from pathlib import Path
from typing import Optional

import yaml
from dbt.config.renderer import ProfileRenderer
from dbt_common.context import set_invocation_context
from dbt_common.exceptions import DbtRuntimeError

from .protocol import FILE, OTHER_FILES, OWN_DIRECTORY, REQUEST, Failure, Json, quoted_name

# These say where the tables are, or how much of the node dbt may use. The job decides both.
OWN_SETTINGS = ("path", "database", "schema", "threads", "keep_open", "remote", "is_ducklake", "motherduck_token")
# DuckDB has databases of these names already, or refuses them.
RESERVED_DATABASES = ("main", "memory", "system", "temp")


def read_yaml(path: Path) -> Json:
    try:
        return (yaml.safe_load(path.read_bytes()) if path.is_file() else None) or {}
    except yaml.YAMLError as error:
        raise Failure("project", f"{path} is not valid: {error}") from error


def rendered(value: object) -> Optional[str]:
    """Fills in env_var() and var(). None if there is no value, or a variable lacks one."""
    set_invocation_context(os.environ)
    try:
        return None if value is None else str(ProfileRenderer(REQUEST.get("vars", {})).render_value(value))
    except DbtRuntimeError:
        return None


def database_of(path: object) -> str:
    """DuckDB names a database after its file."""
    return Path((rendered(path) or "").split("?")[0].split(":")[-1]).name.lstrip(".").split(".")[0]


def alias_of(attachment: Json) -> str:
    return (rendered(attachment.get("alias")) or database_of(attachment["path"])).lower()


def is_missing_file(attachment: Json) -> bool:
    path = rendered(attachment["path"])
    is_duckdb = (attachment.get("type") or (attachment.get("options") or {}).get("type") or "duckdb").lower() == "duckdb"
    return is_duckdb and path is not None and ":" not in path and not Path(path).expanduser().exists()


def profile_in(file: Path, name: str) -> Json:
    """Empty for a file that is not dbt's, although it has that name."""
    try:
        return dict(read_yaml(file)[name])
    except (Failure, LookupError, TypeError, ValueError):
        return {}


def duckdb_outputs(profile: Json) -> dict[str, Json]:
    return {name: each for name, each in (profile.get("outputs") or {}).items() if rendered((each or {}).get("type")) == "duckdb"}


def applied_settings(output: Json) -> Json:
    return {key: value for key, value in output.items() if key not in OWN_SETTINGS}


class Profile:
    def __init__(self, project_settings: Json) -> None:
        self.name = os.environ.get("DBT_PROFILE") or rendered(project_settings.get("profile")) or "feitian"
        self.notes: list[str] = []
        self.file = Path(os.environ.get("DBT_PROFILES_DIR", "."), "profiles.yml")
        if "DBT_PROFILES_DIR" in os.environ and not self.file.is_file():
            raise Failure("project", f"the job's files lack {self.file}, which DBT_PROFILES_DIR names relative to the dbt project")
        if not self.file.is_file():
            self.refuse_other_files(str(project_settings.get("packages-install-path", "dbt_packages")))
        self.profiles = read_yaml(self.file)
        self.output = self.choose_output()
        # The name of the project's own database in plain dbt, and here.
        self.plain_database = rendered(self.output.get("database")) or database_of(self.output.get("path")) or "memory"
        is_usable = self.plain_database.lower() not in RESERVED_DATABASES and not set(self.plain_database) & set("./\\")
        self.database = self.plain_database if is_usable else REQUEST["defaultDatabase"]
        # A profile may keep its own tables in an attached database. The private database takes its place.
        others = [each for each in self.output.get("attach") or [] if alias_of(each) != self.plain_database.lower()]
        self.attachments = [each for each in others if not is_missing_file(each)]
        missing = [each for each in others if is_missing_file(each)]
        self.notes += [f"the job's files lack {each['path']}, so the database {alias_of(each)} has the cluster's tables" for each in missing]
        self.attached = [alias_of(each) for each in self.attachments]

    def refuse_other_files(self, packages: str) -> None:
        """People name such a file with --profiles-dir, which the job can't know."""
        root = Path(*[".."] * len(Path(REQUEST["project"]).parts))
        files = [Path(os.path.relpath(file)) for file in root.rglob(self.file.name) if Path(packages).name not in file.parts]
        for file in sorted(files):
            outputs = duckdb_outputs(profile_in(file, self.name))
            if any(applied_settings(each).keys() - {"type"} for each in outputs.values()):
                advice = f'to use them, add "env": {{ "DBT_PROFILES_DIR": "{file.parent}" }} to the task; to do without them, add an empty profiles.yml'
                raise Failure("project", f"the project's directory has no profiles.yml, but {file} has settings for it; {advice}")

    def choose_output(self) -> Json:
        profile = self.profiles.get(self.name) or {}
        outputs = duckdb_outputs(profile)
        for target in (REQUEST["target"], os.environ.get("DBT_TARGET"), rendered(profile.get("target", "default"))):
            if target in outputs:
                return dict(outputs[target])
        candidates = list(outputs.values())
        if any(applied_settings(each) != applied_settings(candidates[0]) for each in candidates):
            problem = f"the DuckDB outputs of {self.file} have different settings, and none is the profile's target"
            raise Failure("project", f'{problem}; choose one of {", ".join(outputs)} with "run.dbt.target"')
        if self.profiles and not outputs:
            self.notes.append(f"{self.file} has no DuckDB output for the profile {self.name}, so none of its settings apply")
        return dict(candidates[0]) if candidates else {}

    def write(self) -> None:
        limits = {"threads": REQUEST["threads"], "memory_limit": f"{REQUEST['memoryMiB']}MiB"}
        settings = self.output.get("settings") or {}
        options = self.output.get("config_options") or {}
        replaced = [*(key for key in self.output if key in OWN_SETTINGS), *(key for key in [*settings, *options] if key in limits)]
        if replaced:
            print(f"The job sets {', '.join(dict.fromkeys(replaced))} in place of {self.file}.")
        for attachment in self.attachments:
            (attachment.get("options") or {}).pop("read_only", None)
            attachment["read_only"] = True
        # An earlier run's database may be the project's own one now, or an attached one. Another attempt follows then.
        taken = [self.database.lower(), *self.attached]
        others = [{"path": str(file), "alias": quoted_name(name)} for name, file in OTHER_FILES.items() if name.lower() not in taken]
        output = {
            **applied_settings(self.output),
            "type": "duckdb",
            "path": str(FILE.with_name(f"{self.database}.duckdb")),
            "schema": REQUEST["schema"],
            "threads": REQUEST["threads"],
            "attach": self.attachments + others,
            "config_options": {**options, **limits},
            "settings": {key: value for key, value in settings.items() if key not in limits},
        }
        flags = {"config": self.profiles["config"]} if "config" in self.profiles else {}
        profiles = {**flags, self.name: {"target": REQUEST["target"], "outputs": {REQUEST["target"]: output}}}
        (OWN_DIRECTORY / "profiles.yml").write_text(json.dumps(profiles, default=str, ensure_ascii=False), encoding="utf-8")
