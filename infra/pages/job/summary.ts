import { pageUrl } from '../../../services/base/page-links.ts';
import type { JobProgress } from '../../../services/fuxi/contract.ts';
import { waitLines } from '../../../services/fuxi/core/job-master/details.ts';
import { workflowRunUrl } from '../../connect/temporal.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { jobAttributesOf } from '../../operations/job-list.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { formatMs, formatTime } from '../../terminal/units.ts';
import type { Viewer } from '../contract.ts';
import { dataLink } from '../data/links.ts';
import type { Content } from '../html.ts';
import { badge, command, facts, inRow, lines, link, textBlock, warning } from '../widgets.ts';
import { type Run, statusBadge } from './run.ts';

export async function renderSummary({ client, cluster }: Viewer, { described, isOpen, overview, url }: Run): Promise<Content> {
  const { workflowId: id, runId, startTime, closeTime, searchAttributes } = described;
  const status = described.status.name.toLowerCase();
  const { name: job, user, group } = jobAttributesOf(searchAttributes);
  const hasFailed = ['failed', 'timed_out', 'terminated'].includes(status);
  const [{ progress } = {}, failure, latest, { partOf, pipeline }] = await Promise.all([
    overview(),
    hasFailed &&
      client.workflow
        .getHandle(id, runId, { followRuns: false })
        .result()
        .then(() => undefined, explainFailure),
    isOpen
      ? described
      : client.workflow
          .getHandle(id)
          .describe()
          .catch(() => undefined),
    jobDocumentOf(client, described),
  ]);
  const isRepeatable = job !== undefined && !partOf && !pipeline;
  const calendar = job && `${partOf ?? job}`;
  const phase = status === 'running' && progress && phaseOf(progress);
  const ui = workflowRunUrl(cluster, id, runId);
  const outputs = lines([...(progress?.outputs ?? []), ...(progress?.tables ?? [])].map((name) => dataLink(name)));
  // Commands act on the latest run of an id.
  const verbs =
    latest?.runId !== runId || !(isOpen || isRepeatable)
      ? []
      : isOpen
        ? [progress?.paused ? 'resume' : 'pause', 'cancel']
        : [status === 'failed' ? 'retry' : 'run-again'];
  return [
    inRow(
      phase ? badge(phase === 'paused' || phase === 'waiting' ? 'waiting' : 'running', phase) : statusBadge(status),
      link(url({}, 'logs'), 'Logs'),
      calendar && link(pageUrl('calendar', { job: calendar, group }), `Calendar of ${calendar}`),
      ui && link(ui, 'Temporal Web UI'),
      latest && latest.runId !== runId && link(pageUrl('job', { id, run: latest.runId }), 'A later run has this id'),
      verbs.map((verb) => command('job', verb, id)),
    ),
    facts({
      'For the date': progress?.date?.replace('T', ' '),
      Started: formatTime(startTime.getTime()),
      Time: formatMs((closeTime?.getTime() ?? Date.now()) - startTime.getTime()),
      User: user,
      Group: group,
      'Waits for': isOpen && lines(progress?.waitsFor ?? []),
      After: lines((progress?.after ?? []).map(({ workflowId: id, runId: run }) => link(pageUrl('job', { id, run }), id))),
      [status === 'completed' || progress?.isPublished ? 'Published' : isOpen ? 'Will publish' : 'Did not publish']: outputs,
    }),
    failure && textBlock(describeFailure(failure), 'failed'),
    isOpen && progress && waitLines(progress.tasks).map(warning),
  ];
}

/** A job in the phase `running` may only wait for a node that is large enough. */
function phaseOf({ paused, phase, tasks }: JobProgress): string {
  const isStuck = Object.values(tasks).some(({ waits }) => waits) && Object.values(tasks).every(({ running }) => running === 0);
  return paused ? 'paused' : isStuck ? 'waiting' : phase;
}
