import { pageUrl } from '../../../services/base/page-links.ts';
import type { CheckedRecord } from '../../../services/lineage/contract.ts';
import { describeReason } from '../../../services/lineage/core/describe-reason.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import type { Period } from '../../repair/periods.ts';
import { formatMs } from '../../terminal/units.ts';
import type { Query, Viewer } from '../contract.ts';
import { dataLink, linkedReason } from '../data/links.ts';
import type { Content } from '../html.ts';
import { command, heading, hint, LIVE, lines, link, prose, table } from '../widgets.ts';
import { periodBadge, tookMsOf } from './days.ts';
import { historyOf, otherFailures, readDays } from './read-days.ts';

/** The periods of one day, with their runs and outputs, and why they are not done. */
export async function renderDay(viewer: Viewer, query: Query): Promise<Content> {
  const day = query.day!;
  const history = await historyOf(viewer, query);
  const { periods, records } = await readDays(viewer, history, { from: day, to: day });
  const rows = periods.map((period) => rowOf(period, records.byPeriod.get(period.period) ?? []));
  rows.push(...otherFailures(history, day).map((period) => rowOf(period, [])));
  const hasStaleInput = periods.some(({ period }) =>
    records.byPeriod.get(period)?.some(({ reasons }) => reasons.some(({ kind }) => kind === 'inputStale')),
  );
  const broken = ['failed', 'missing', 'stale'].filter((each) => periods.some(({ state }) => state === each));
  const repair = ['job', 'backfill', history.name, '--from', day, '--to', day, '--only', broken.join(), '--downstream'];
  return [
    heading(day),
    table('Periods', ['Period', 'State', 'Why', 'Run', 'Time', 'Outputs'], rows) || hint('No run has been due for this day.'),
    hasStaleInput
      ? hint('Repair the stale input first, from the calendar of its job. That also reruns this day.')
      : broken.length > 0 && history.document && hint('To repair this day and what depends on it: ', command(...repair)),
    periods.some(({ state }) => state === 'running') && LIVE,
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
    lines(records.map(({ output }) => dataLink(outputName(output)))),
  ];
}
