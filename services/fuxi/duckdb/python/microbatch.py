"""Lets a microbatch model go on from its last published batch.

dbt builds only the latest batches, since it keeps those of a run that fails later. Such a run publishes nothing here, so the next one builds them again.
"""

from collections import defaultdict
from datetime import datetime, timedelta, timezone
from typing import Optional

import duckdb
from dbt.materializations.incremental.microbatch import MicrobatchBuilder

from .database import dbt_cursor
from .progress import Event
from .project import Node, Project
from .protocol import REQUEST
from .results import ERRORS, Result


class Microbatches:
    def __init__(self, project: Project) -> None:
        self.project = project
        # By table: the start of the batch up to which it has no gap, once this run has succeeded.
        self.last_batches: dict[str, datetime] = {}
        self.errors: dict[str, list[str]] = defaultdict(list)
        build_end_time = MicrobatchBuilder.build_end_time
        build_start_time = MicrobatchBuilder.build_start_time

        def build_end_for_date(builder: MicrobatchBuilder) -> datetime:
            if "dateMs" in REQUEST:
                # The batch that begins at the job's date belongs to the run.
                builder.default_end_time = datetime.fromtimestamp(REQUEST["dateMs"] / 1000, timezone.utc) + timedelta(microseconds=1)
            end: datetime = build_end_time(builder)
            return end

        def build_start_without_gap(builder: MicrobatchBuilder, end: datetime) -> datetime:
            return self.start_of(builder, build_start_time(builder, end), end)

        MicrobatchBuilder.build_end_time = build_end_for_date
        MicrobatchBuilder.build_start_time = build_start_without_gap

    def start_of(self, builder: MicrobatchBuilder, usual_start: datetime, end: datetime) -> datetime:
        model = builder.model
        name = self.project.name_of(model) or ""

        def batch_at(time: datetime, offset: int = 0) -> datetime:
            start: datetime = MicrobatchBuilder.offset_timestamp(time, model.config.batch_size, offset)
            return start

        # A batch of the future has no rows yet.
        newest = min(batch_at(end, -1), batch_at(datetime.now(timezone.utc)))
        if not builder.is_incremental:
            self.last_batches[name] = newest
            return usual_start
        published = batch_at(published_batch(name, model) or batch_at(model.config.begin, -1))
        # Here the first run after the published batch would have started.
        resumed = max(batch_at(published, 1 - model.config.lookback), batch_at(model.config.begin))
        start = usual_start if builder.event_time_start else min(usual_start, resumed)
        leaves_gap = start > batch_at(published, 1)
        self.last_batches[name] = published if leaves_gap else max(published, newest)
        return start

    def on_event(self, event: Event) -> None:
        """dbt reports the error of a batch only as an event."""
        if event.info.name in ("GenericExceptionOnRun", "CatchableExceptionOnRun"):
            self.errors[event.data.node_info.unique_id].append(event.data.exc.removeprefix("Exception on worker thread. "))

    def add_errors(self, results: list[Result]) -> None:
        for result in results:
            batches = getattr(result, "batch_results", None)
            if result.status in ERRORS and batches and batches.failed:
                errors = "\n".join(dict.fromkeys(self.errors[result.node.unique_id]))
                result.message = f"the batch of {batches.failed[0][0]:%Y-%m-%d %H:%M}: {errors}"


def published_batch(name: str, model: Node) -> Optional[datetime]:
    """A time in the last batch. The rows tell it for a table that no run has built. None if it has no rows."""
    if name in REQUEST["lastBatchesMs"]:
        return datetime.fromtimestamp(REQUEST["lastBatchesMs"][name] / 1000, timezone.utc)
    query = f"select max(epoch) from (select epoch({model.config.event_time}) as epoch from {model.relation_name}) where epoch <= epoch(now())"
    with dbt_cursor() as cursor:
        try:
            [(seconds,)] = cursor.execute(query).fetchall()
        except duckdb.BinderException:
            return None
    return None if seconds is None else datetime.fromtimestamp(seconds, timezone.utc)
