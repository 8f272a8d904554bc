from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pyarrow as pa

from ._command import Command, FeitianError
from ._constants import constant_sql, table_sql

if TYPE_CHECKING:
    from ._cluster import Cluster


class JobFailed(FeitianError):
    """A job has failed or was cancelled. `type` is such as `CheckFailed` or `ProgramFailed`."""

    def __init__(self, job: Job, status: dict[str, Any]) -> None:
        failure = status.get("failure") or {"type": status["status"], "message": "it did not complete", "because": []}
        super().__init__("\n".join([f"{job.id}: {failure['type']}: {failure['message']}", *failure["because"]]))
        self.job = job
        self.type: str = failure["type"]


class Job:
    """The latest run of a job with this id."""

    def __init__(self, cluster: Cluster, command: Command, id: str) -> None:
        self.id = id
        self._cluster = cluster
        self._command = command
        self._ended: dict[str, Any] | None = None

    def __repr__(self) -> str:
        return f"<Job {self.id}>"

    def status(self) -> dict[str, Any]:
        """As `feitian job status --json` prints it."""
        return self._run("status")

    def wait(self) -> Job:
        """Shows the progress until the job has ended. An interrupt ends only the waiting. Raises JobFailed."""
        return self._follow("watch")

    def table(self, name: str) -> pa.Table:
        """A SQL table that the job writes: as the trial has left it, or else as it is now."""
        status = self._ended or self.status()
        if status["status"] != "COMPLETED":
            raise FeitianError(f"{self.id} has not completed, but is {status['status'].lower()}; call wait() first")
        progress = status.get("progress")
        if progress is None:
            raise FeitianError(f"no worker answers, so the tables of {self.id} are unknown")
        copies = [copy["table"] for each in progress.get("mirrors", {}).values() for copy in each]
        # A partition is named like `sales (day = 2026-01-31)`.
        tables = sorted({each.split(" (")[0].lower().removeprefix("public.") for each in [*progress.get("tables", []), *copies]})
        if name.lower().removeprefix("public.") not in tables:
            raise FeitianError(f"{self.id} writes no table {name}{', only ' + ', '.join(tables) if tables else ''}")
        version = f" at (version => {constant_sql(status['runId'])})" if progress.get("trial") else ""
        return self._cluster.sql(f"from {table_sql(name)}{version}")

    def diff(self) -> dict[str, Any]:
        """What a trial would change, as `feitian job diff --json` prints it."""
        return self._run("diff")

    def promote(self) -> Job:
        """Publishes the outputs of a trial. Raises JobFailed."""
        return self._follow("promote")

    def undo(self) -> dict[str, Any]:
        """Restores all that the job has replaced. Returns what `feitian job undo --json` prints."""
        return self._run("undo")

    def cancel(self) -> None:
        """Returns when the job has ended."""
        self._command.run("job", "cancel", self.id, "--wait")

    def _run(self, verb: str) -> dict[str, Any]:
        return self._command.run("job", verb, self.id)

    def _follow(self, verb: str) -> Job:
        self._ended = status = self._command.run("job", verb, self.id, follows=True)
        if status["status"] != "COMPLETED":
            raise JobFailed(self, status)
        return self
