/** Formats the result of `feitian lineage` as text. */
import type { CheckedRecord, Lineage, RecordedInput } from '../../../services/lineage/contract.ts';
import { describeReason, ONLY_LAST_MERGE } from '../../../services/lineage/core/describe-reason.ts';
import { isDatabasePath, isPath, outputName } from '../../../services/lineage/core/locations.ts';
import { shownState } from '../../../services/repair/core/late-records.ts';
import type { LineageAnswer } from '../../../services/repair/question-contract.ts';
import { describeStatus } from '../../../services/shennong/core/status/describe.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime, quantity } from '../../terminal/units.ts';

const LABEL_WIDTH = 12;

export function lineageText({ records, upstream, downstream, withheld, omitted, status }: LineageAnswer): string {
  // The records have the present staleness.
  const isBehind = status && status.state !== 'onTime' && status.state !== 'stale';
  const own = records.length === 1 ? details(records[0]!) : recordTable('output', records) || 'no job has published this';
  const sections = [
    isBehind ? sanitizeLine(`${status.name} is ${describeStatus(status)}`) : '',
    own,
    recordTable('upstream', upstream),
    recordTable('downstream', downstream),
    withheld > 0 ? `not shown: ${quantity(withheld, 'output')} that you may not read` : '',
    omitted > 0 ? `not shown: ${quantity(omitted, 'more output')}; name one directory or partition` : '',
  ];
  return sections.filter(Boolean).join('\n\n');
}

function details(record: Lineage['records'][number]): string {
  const { output, reasons, job, task, workflowId, isDated, period, parameters, publishedAtMs, inputs } = record;
  const fields = {
    output: [outputName(output)],
    description: record.description?.trim().split('\n') ?? [],
    state: [shownState(record), ...(record.hasEarlierRows ? [ONLY_LAST_MERGE] : [])],
    because: reasons.map(describeReason),
    'made by': [`job ${job}, task ${task}${isDated ? `, for ${period}` : ''}`],
    run: [workflowId],
    parameters: Object.entries(parameters).map((pair) => pair.join('=')),
    published: [formatTime(publishedAtMs)],
    snapshot: record.mode === 'copy' ? [describeSnapshot(record)] : [],
    'made from': record.madeFrom?.map(outputName) ?? [],
    inputs: inputs.map(describeInput),
  };
  return Object.entries(fields)
    .flatMap(([label, lines]) => lines.map((line, i) => `${(i === 0 ? label : '').padEnd(LABEL_WIDTH)}${sanitizeLine(line)}`))
    .join('\n');
}

function describeSnapshot({ snapshotAtMs, reasons }: Lineage['records'][number]): string {
  if (snapshotAtMs !== undefined) return `equals its source as of ${formatTime(snapshotAtMs)}`;
  return reasons.some(({ kind }) => kind === 'outputChanged') ? 'none, because the copy was edited' : 'its time is unknown';
}

function describeInput({ source, files }: RecordedInput): string {
  if (source === undefined) return 'one that you may not read';
  // A view, a function and a database have no files.
  if (files === 0 && (!isPath(source) || isDatabasePath(source))) return source;
  return `${source}: ${quantity(files, isPath(source) ? 'file' : 'partition')}`;
}

function recordTable(title: string, records: readonly CheckedRecord[]): string {
  const rows = records.map((record) => {
    const [reason] = record.reasons;
    return [outputName(record.output), record.job, shownState(record), reason ? describeReason(reason) : ''];
  });
  return rows.length > 0 ? renderTable([title, 'job', 'state', 'because'], rows) : '';
}
