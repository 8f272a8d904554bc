import { pageUrl } from '../../../services/base/page-links.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { CheckedRecord } from '../../../services/lineage/contract.ts';
import { describeReason } from '../../../services/lineage/core/describe-reason.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import type { Period } from '../../../services/repair/core/periods.ts';
import { formatMs } from '../../terminal/units.ts';
import { button } from '../actions/button.ts';
import type { Query, Viewer } from '../contract.ts';
import { dataLink, linkedReason } from '../data/links.ts';
import type { Content } from '../html.ts';
import { heading, hint, inRow, LIVE, lines, link, prose, table } from '../widgets.ts';
import { openBackfill, repairButton } from './controls.ts';
import { periodBadge, tookMsOf } from './days.ts';
import { historyOf, otherFailures, readDays } from './read-days.ts';

/** The periods of one day, with their runs and outputs, and why they are not done. */
export async function renderDay(viewer: Viewer, query: Query): Promise<Content> {
  const day = query.day!;
  const backfill = await openBackfill(viewer, query.job!);
  const history = await historyOf(viewer, query);
  const { periods, recordsByPeriod } = await readDays(viewer, history, { from: day, to: day });
  const rows = periods.map((period) => rowOf(period, recordsByPeriod.get(period.period) ?? []));
  rows.push(...otherFailures(history, day).map((period) => rowOf(period, [])));
  const hasStaleInput = periods.some(({ period }) =>
    recordsByPeriod
      .get(period)
      ?.some(({ reasons }) => reasons.some(({ kind, subject = '' }) => kind === 'inputStale' && !isStepTable(subject))),
  );
  const isBroken = periods.some(({ state }) => ['failed', 'missing', 'stale'].includes(state));
  return [
    heading(day),
    table('Periods', ['Period', 'State', 'Why', 'Run', 'Time', 'Outputs'], rows) || hint('No run has been due for this day.'),
    hasStaleInput && hint('Repair the stale input first, from the calendar of its job. That also reruns this day.'),
    history.document &&
      periods.length > 0 &&
      inRow(
        isBroken && !hasStaleInput && repairButton('Repair this day…', history.name, day, day),
        button('run', 'Run for this day…', { job: history.name, date: periods[0]!.date }),
      ),
    (backfill || periods.some(({ state }) => state === 'running')) && LIVE,
  ];
}

function rowOf(period: Period, records: readonly CheckedRecord[]): Content[] {
  const { run, state } = period;
  const reasons = state === 'failed' && run?.reason ? [...period.reasons, run.reason] : period.reasons;
  const linked = new Map(records.flatMap((record) => record.reasons).map((reason) => [describeReason(reason), linkedReason(reason)]));
  const tookMs = tookMsOf(period);
  return [
    period.period.replace('T', ' '),
    periodBadge(state),
    reasons.length > 0 && prose(lines(reasons.map((reason) => linked.get(reason) ?? reason))),
    run && run.outcome !== 'queued' && link(pageUrl('job', { id: run.workflowId, run: run.runId }), run.workflowId),
    tookMs !== undefined && formatMs(tookMs),
    lines(records.filter(({ output }) => !isStepTable(output.location)).map(({ output }) => dataLink(outputName(output)))),
  ];
}
