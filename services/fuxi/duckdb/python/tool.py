"""Calls dbt in this process, with a profile for the private database."""

import json
from pathlib import Path
from typing import Any

import yaml
from dbt.cli.main import dbtRunner, dbtRunnerResult

from .protocol import FILE, OWN_DIRECTORY, REQUEST, Failure, Json, shorten

# The manifest for `parse`, and lines for `ls`.
CommandResult = Any

# Feitian decides where the tables are, whatever the project's profile says.
OWN_SETTINGS = ("path", "database", "schema", "threads", "keep_open", "remote", "is_ducklake", "motherduck_token")


def read_yaml(path: Path) -> Json:
    try:
        return (yaml.safe_load(path.read_bytes()) if path.is_file() else None) or {}
    except yaml.YAMLError as error:
        raise Failure("project", f"{path} is not valid: {error}") from error


def own_output(profile_name: str) -> Json:
    """The project's own settings for DuckDB, if it has any."""
    profile = read_yaml(Path("profiles.yml")).get(profile_name) or {}
    outputs = {name: each for name, each in (profile.get("outputs") or {}).items() if (each or {}).get("type") == "duckdb"}
    return outputs.get(REQUEST["target"]) or outputs.get(profile.get("target")) or next(iter(outputs.values()), {})


def write_profile(profile_name: str) -> list[str]:
    """Returns the names of the databases that the project attaches."""
    output = {key: value for key, value in own_output(profile_name).items() if key not in OWN_SETTINGS}
    attachments = output.get("attach") or []
    for attachment in attachments:
        (attachment.get("options") or {}).pop("read_only", None)
        attachment["read_only"] = True
    limits = {"threads": REQUEST["threads"], "memory_limit": f"{REQUEST['memoryMiB']}MiB"}
    output["config_options"] = {**(output.get("config_options") or {}), **limits}
    output["settings"] = {key: value for key, value in (output.get("settings") or {}).items() if key not in limits}
    output.update(type="duckdb", path=str(FILE), schema=REQUEST["schema"], threads=REQUEST["threads"])
    profile = {"target": REQUEST["target"], "outputs": {REQUEST["target"]: output}}
    (OWN_DIRECTORY / "profiles.yml").write_text(json.dumps({profile_name: profile}, default=str, ensure_ascii=False), encoding="utf-8")
    return [(each.get("alias") or Path(each["path"]).stem).lower() for each in attachments]


class Dbt:
    """dbt for the project in the working directory."""

    def __init__(self) -> None:
        self.settings = read_yaml(Path("dbt_project.yml"))
        profile_name = str(self.settings.get("profile", "feitian"))
        self.attached = write_profile(profile_name)
        self.runner = dbtRunner()
        self.selection = [part for name in ("select", "exclude") if name in REQUEST for part in (f"--{name}", REQUEST[name])]
        self.options = [
            *("--project-dir", ".", "--profiles-dir", str(OWN_DIRECTORY), "--profile", profile_name, "--target", REQUEST["target"]),
            *("--vars", json.dumps(REQUEST.get("vars", {}), ensure_ascii=False)),
            *("--log-path", str(OWN_DIRECTORY / "logs"), "--log-level-file", "none", "--no-use-colors"),
            *("--no-send-anonymous-usage-stats", "--no-write-json", "--no-partial-parse"),
        ]

    def invoke(self, command: str, *arguments: str) -> dbtRunnerResult:
        paths = [] if command == "deps" else ["--target-path", str(OWN_DIRECTORY / "target")]
        return self.runner.invoke([command, *arguments, *self.options, *paths])

    def result_of(self, failure_kind: str, command: str, *arguments: str) -> CommandResult:
        outcome = self.invoke(command, *arguments)
        if not outcome.success:
            raise Failure(failure_kind, f"dbt {command} has failed: {shorten(outcome.exception or 'see the log')}")
        return outcome.result

    def install_packages(self) -> None:
        installed = Path(self.settings.get("packages-install-path", "dbt_packages"))
        packages = [each for name in ("packages.yml", "dependencies.yml") for each in read_yaml(Path(name)).get("packages") or []]
        local = {path: read_yaml(path / "dbt_project.yml").get("name") for path in (Path(each["local"]) for each in packages if "local" in each)}
        if packages and not (installed.is_dir() and any(installed.iterdir())):
            self.result_of("model", "deps")
        # dbt installs a local package as a link, and a link to a directory above it is not sent.
        for path, name in local.items():
            if not name:
                raise Failure("project", f'the job\'s files lack the local package {path}; set "project" to a directory that has it too')
            if not (installed / name).exists():
                (installed / name).symlink_to(path.resolve())
