/** What a trial would change. A comparison is a job, so a button starts it, and opening the page does not. */

import type { Client, WorkflowExecutionDescription } from '@temporalio/client';
import { summarizeOutput } from '../../../services/fuxi/core/diff/describe-diff.ts';
import { CHANGE_KINDS, type OutputDiff, type TrialDiff, whyNoTrial } from '../../../services/fuxi/trials-contract.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { lastDiffOf } from '../../operations/trials.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { ignoreNotFound } from '../../temporal/paused-work.ts';
import { formatCount, formatTime } from '../../terminal/units.ts';
import { button } from '../actions/button.ts';
import type { Viewer } from '../contract.ts';
import { dataLink } from '../data/links.ts';
import { type Content, html } from '../html.ts';
import { badge, heading, hint, inRow, LIVE, lines, prose, table, textBlock } from '../widgets.ts';
import type { Run } from './run.ts';

type Comparison = { kind: 'none' | 'running' } | { kind: 'failed'; reason: string } | { kind: 'done'; diff: TrialDiff; atMs: number };

export async function lastComparison(client: Client, trial: WorkflowExecutionDescription): Promise<Comparison> {
  const found = await (await lastDiffOf(client, trial)).describe().catch(ignoreNotFound);
  if (!found?.closeTime) return { kind: found ? 'running' : 'none' };
  try {
    return { kind: 'done', diff: await client.workflow.getHandle(found.workflowId, found.runId).result(), atMs: found.startTime.getTime() };
  } catch (error) {
    return { kind: 'failed', reason: describeFailure(explainFailure(error)) };
  }
}

export async function renderDiff({ client }: Viewer, { described, overview }: Run): Promise<Content> {
  const { workflowId: id, runId: run, status, closeTime } = described;
  if (!closeTime || whyNoTrial(id, await jobDocumentOf(client, described), status.name === 'COMPLETED')) return undefined;
  if ((await overview())?.progress.isPublished) return undefined;
  const last = await lastComparison(client, described);
  const title = heading('What this trial changes');
  if (last.kind === 'running') return [title, inRow(badge('running', 'comparing')), LIVE];
  const isLatest = (await client.workflow.getHandle(id).describe()).runId === run;
  const compare = isLatest && button('diff', last.kind === 'none' ? 'Compare…' : 'Compare again…', { id, run });
  if (last.kind !== 'done')
    return [
      title,
      last.kind === 'failed' ? textBlock(last.reason, 'failed') : hint('It has not been compared with the published data yet.'),
      compare,
    ];
  const { outputs, notes } = last.diff;
  return [
    title,
    outputs.length > 0 ? outputs.map(describeOutput) : hint('It has no output in the cluster.'),
    notes.map((note) => hint(note)),
    inRow(compare, hint(`Compared with the published data of ${formatTime(last.atMs)}.`)),
  ];
}

function describeOutput(output: OutputDiff): Content {
  const { name, isNew, key, rows, files } = output;
  const changes = CHANGE_KINDS.flatMap((kind) => {
    const { count, examples } = (rows ?? files)![kind];
    return count > 0 ? [[kind, formatCount(count), prose(lines(examples.map((example) => html`<code>${example}</code>`)))]] : [];
  });
  return [
    inRow(html`<strong>${isNew ? name : dataLink(name)}</strong>`, summarizeOutput(output), key && hint(`by the key ${key.join(', ')}`)),
    table(`Changes of ${name}`, ['Change', rows ? 'Rows' : 'Files', 'Examples'], changes),
  ];
}
