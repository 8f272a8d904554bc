import { pageUrl } from '../../../services/base/page-links.ts';
import { describeParameters } from '../../../services/fuxi/core/document/run-fields.ts';
import { waitLines } from '../../../services/fuxi/core/job-master/details.ts';
import { whyNotRerun } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { describeRevision, revisionIn } from '../../../services/fuxi/repository-contract.ts';
import { whyNoTrial } from '../../../services/fuxi/trials-contract.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { workflowRunUrl } from '../../connect/temporal.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { jobAttributesOf } from '../../operations/job-list.ts';
import { whyNoRetry } from '../../operations/rerun-job.ts';
import { type ReadExamples, withWarningExamples } from '../../temporal/check-examples.ts';
import { describeFailure, explainWithExamples } from '../../temporal/failure.ts';
import { formatMs, formatTime } from '../../terminal/units.ts';
import { button } from '../actions/button.ts';
import type { Viewer } from '../contract.ts';
import { dataLink } from '../data/links.ts';
import type { Content } from '../html.ts';
import { badge, command, facts, folded, inRow, lines, link, textBlock, warning } from '../widgets.ts';
import { type Run, statusBadge } from './run.ts';
import { undoneAtMs } from './undone.ts';

export async function renderSummary({ client, cluster, kuafu }: Viewer, { described, isOpen, overview, url }: Run): Promise<Content> {
  const { workflowId: id, runId, startTime, closeTime, searchAttributes } = described;
  const status = described.status.name.toLowerCase();
  const { name: job, user, group } = jobAttributesOf(searchAttributes);
  const hasFailed = ['failed', 'timed_out', 'terminated'].includes(status);
  const readExamples: ReadExamples = (request) => lineageClient(kuafu, cluster.name).checkExamples(request);
  const [{ progress } = {}, failure, latest, document] = await Promise.all([
    overview(),
    hasFailed &&
      client.workflow
        .getHandle(id, runId, { followRuns: false })
        .result()
        .then(
          () => undefined,
          (error) => explainWithExamples(error, readExamples),
        ),
    isOpen
      ? described
      : client.workflow
          .getHandle(id)
          .describe()
          .catch(() => undefined),
    jobDocumentOf(client, described),
  ]);
  const warnings = progress && (await withWarningExamples(progress, runId, readExamples)).warnings;
  const calendar = job && !document.trial && `${document.partOf ?? job}`;
  const phase = status === 'running' && progress && phaseOf(progress);
  const ui = workflowRunUrl(cluster, id, runId);
  const built = Object.values(progress?.built ?? {}).map((tables) => tables.filter(({ state }) => state !== 'tested'));
  const copies = [...Object.values(progress?.mirrors ?? {}), ...built].flatMap((tables) => tables.map(({ table }) => table));
  const outputs = [...(progress?.outputs ?? []), ...(progress?.tables ?? []), ...copies].map((name) => dataLink(name));
  const isRepeatable = !isOpen && job !== undefined && !whyNotRerun(id, document);
  const target = { id, run: runId };
  const isTrial = Boolean(document.trial ?? progress?.trial);
  const isPublished = !isTrial && (status === 'completed' || progress?.isPublished);
  const isPromotable = !isOpen && isTrial && !whyNoTrial(id, document, status === 'completed');
  // The earlier steps of a failed pipeline may have published.
  const isUndoable = !isOpen && !document.partOf && Boolean(document.pipeline ?? (isPublished && outputs.length > 0));
  const undoneMs = isUndoable && (await undoneAtMs(client, described));
  const later = latest?.runId !== runId && latest;
  const isPromoted = isTrial && later && later.status.name === 'COMPLETED' && (await jobDocumentOf(client, later)).promotes === runId;
  const tense = isPromoted ? 'Promoted to' : (isTrial && isOpen) || isPromotable ? 'A promotion would' : isOpen ? 'Will' : 'Did not';
  const [exports, revision] = [progress?.exports ?? [], revisionIn(described.memo)];
  return [
    inRow(
      phase ? badge(phase === 'paused' || phase === 'waiting' ? 'waiting' : 'running', phase) : statusBadge(status),
      isTrial && badge('skipped', isPromoted ? 'trial, promoted' : 'trial'),
      undoneMs && badge('stale', `undone at ${formatTime(undoneMs)}`),
      link(url({}, 'logs'), 'Logs'),
      calendar && link(pageUrl('calendar', { job: calendar, group }), `Calendar of ${calendar}`),
      typeof document.promotes === 'string' && link(url({ run: document.promotes }), 'Its trial'),
      ui && link(ui, 'Temporal Web UI'),
      later && link(pageUrl('job', { id, run: later.runId }), isPromoted ? 'Its promotion' : 'A later run has this id'),
    ),
    warnings?.map((text) => warning(`Warning: ${text}`)),
    !isOpen && !undoneMs && progress?.isPublished && warning(describePublished(progress, status)),
    facts({
      'For the date': progress?.date?.replace('T', ' '),
      Parameters: describeParameters(Object(document.parameters)),
      Started: formatTime(startTime.getTime()),
      Time: formatMs((closeTime?.getTime() ?? Date.now()) - startTime.getTime()),
      User: user,
      Group: group,
      Repository: revision && describeRevision(revision),
      'Waits for': isOpen && lines(progress?.waitsFor ?? []),
      After: lines((progress?.after ?? []).map(({ workflowId: id, runId: run }) => link(pageUrl('job', { id, run }), id))),
      [isPublished ? (undoneMs ? 'Had published' : 'Published') : `${tense} publish`]: folded(outputs, 'output'),
      Exported: lines(exports.flatMap(({ to, isDone }) => (isDone ? to : []))),
      [isPublished && !isOpen ? 'Export not confirmed' : `${tense} export`]: lines(exports.flatMap(({ to, isDone }) => (isDone ? [] : to))),
    }),
    failure && textBlock(describeFailure(failure), 'failed'),
    isOpen && progress && waitLines(progress.tasks).map(warning),
    inRow(
      // These operations act on the latest run of an id.
      latest?.runId === runId && [
        isOpen && [button('cancel', 'Cancel…', target), !document.pipeline && command('job', progress?.paused ? 'resume' : 'pause', id)],
        isPromotable && button('promote', 'Promote…', target),
        isRepeatable && [
          !isPromotable && !undoneMs && !whyNoRetry(described) && button('retry', 'Retry…', target),
          button('run', 'Run again…', target),
        ],
      ],
      isUndoable && !undoneMs && button('undo', 'Undo…', target),
    ),
  ];
}

/** A job in the phase `running` may only wait for a node that is large enough. */
function phaseOf({ paused, phase, tasks }: JobProgress): string {
  const isStuck = Object.values(tasks).some(({ waits }) => waits) && Object.values(tasks).every(({ running }) => running === 0);
  return paused ? 'paused' : isStuck ? 'waiting' : phase;
}

/** For a job that has ended between its publication and its last task. */
function describePublished({ exports = [] }: JobProgress, status: string): string {
  const left = exports.flatMap(({ to, isDone }) => (isDone ? [] : to)).join(', ');
  const what = left ? `its export to ${left}` : 'a task after the publication';
  return `The job is published, but ${what} ${status === 'failed' ? 'has failed. A retry repeats only what is left' : 'is not confirmed'}.`;
}
