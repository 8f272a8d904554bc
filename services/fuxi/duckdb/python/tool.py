"""Calls dbt in this process, with a profile for the private database."""

import json
import os
from pathlib import Path
from typing import Any
from unittest.mock import patch

from dbt.cli.main import dbtRunner, dbtRunnerResult

from .profile import Profile, read_yaml
from .protocol import OWN_DIRECTORY, REQUEST, Failure, shorten

# The manifest for `parse`, and lines for `ls`.
CommandResult = Any


class Dbt:
    """dbt for the project in the working directory."""

    def __init__(self) -> None:
        self.settings = read_yaml(Path("dbt_project.yml"))
        self.profile = Profile(self.settings)
        self.profile.write()
        self.runner = dbtRunner()
        self.selection = [part for name in ("select", "exclude") if name in REQUEST for part in (f"--{name}", REQUEST[name])]
        self.options = [
            *("--project-dir", ".", "--profiles-dir", str(OWN_DIRECTORY), "--profile", self.profile.name, "--target", REQUEST["target"]),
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
        # A proxy may have a password, which models must not find.
        downloads = REQUEST.pop("downloads", {})
        installed = Path(self.settings.get("packages-install-path", "dbt_packages"))
        packages = [each for name in ("packages.yml", "dependencies.yml") for each in read_yaml(Path(name)).get("packages") or []]
        local = {path: read_yaml(path / "dbt_project.yml").get("name") for path in (Path(each["local"]) for each in packages if "local" in each)}
        if packages and not (installed.is_dir() and any(installed.iterdir())):
            with patch.dict(os.environ, downloads):
                self.result_of("model", "deps")
        # dbt installs a local package as a link, and a link to a directory above it is not sent.
        for path, name in local.items():
            if not name:
                raise Failure("project", f'the job\'s files lack the local package {path}; set "project" to a directory that has it too')
            if not (installed / name).exists():
                (installed / name).symlink_to(path.resolve())
