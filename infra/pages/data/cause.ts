/** Says why an output is late or stale, with the button that cures the first cause. */
import { ignoreCodes } from '../../../services/base/errors.ts';
import { pageUrl } from '../../../services/base/page-links.ts';
import type { Output } from '../../../services/lineage/contract.ts';
import { isStale } from '../../../services/lineage/core/freshness.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import { button } from '../actions/button.ts';
import { repairButton } from '../calendar/controls.ts';
import { historyOf } from '../calendar/read-days.ts';
import type { Viewer } from '../contract.ts';
import { type Content, html } from '../html.ts';
import { badge, hint, inRow, link, shorten, textBlock } from '../widgets.ts';
import { chainsToJobs, type Made, staleChain } from './first-cause.ts';
import { type JobName, type ReadSchedule, type ScheduledJob, scheduleReader } from './lateness.ts';
import { dataLink, linkedReason } from './links.ts';
import { readLineage } from './read-lineage.ts';

const REASONS_SHOWN = 3;

const nameOf = ({ output }: Made): Content => dataLink(outputName(output));
const jobLink = ({ job, quotaGroup: group }: JobName, day?: string): Content => link(pageUrl('calendar', { job, group, day }), job);
const steps = (items: readonly Content[]): Content =>
  items.length === 1 ? html`<p>${items}</p>` : html`<ol>${items.map((item) => html`<li>${item}</li>`)}</ol>`;

export async function renderCause(viewer: Viewer, target: Output): Promise<Content> {
  const { lineage } = (await readLineage(viewer, target)) ?? {};
  if (!lineage) return undefined;
  const readSchedule = scheduleReader(viewer);
  const stale = staleChain(lineage);
  let late: Content;
  // The job furthest upstream is the first cause.
  for (const chain of chainsToJobs(lineage).reverse()) {
    const jobs = await lateJobs(readSchedule, chain.at(-1)!);
    if (jobs.length > 0) late ??= describeLate(chain, jobs);
  }
  return [late, stale.length > 0 && (await describeStale(viewer, readSchedule, stale))];
}

/** The job if it is late, then a late one that it waits for, and so on. */
async function lateJobs(readSchedule: ReadSchedule, name: JobName, before: readonly ScheduledJob[] = []): Promise<ScheduledJob[]> {
  const job = await readSchedule(name);
  if (!job?.late || before.includes(job)) return [];
  for (const earlier of job.after) {
    const found = await lateJobs(readSchedule, earlier, [...before, job]);
    if (found.length > 0) return [job, ...found];
  }
  return [job];
}

function describeLate(chain: readonly Made[], jobs: readonly ScheduledJob[]): Content {
  const first = jobs.at(-1)!;
  const { day, why, run, isRunning } = first.late!;
  return [
    inRow(badge('failed', chain.length > 1 ? 'its input is late' : 'late')),
    steps([
      ...chain.slice(1).map((input, i) => [nameOf(chain[i]!), ' is made from ', nameOf(input), '.']),
      [nameOf(chain.at(-1)!), ' is published by ', jobLink(jobs[0]!), '.'],
      ...jobs.slice(1).map((earlier, i) => [jobLink(jobs[i]!), ' waits for ', jobLink(earlier), '.']),
      html`<strong>${jobLink(first, day)} is late: ${why}.</strong>`,
    ]),
    run?.reason && textBlock(shorten(run.reason, 600), 'failed'),
    inRow(
      !isRunning && repairButton(`Repair ${first.job}…`, first.job, day, day),
      run && link(pageUrl('job', { id: run.workflowId, run: run.runId }), 'See the run'),
    ),
  ];
}

async function describeStale(viewer: Viewer, readSchedule: ReadSchedule, chain: readonly Made[]): Promise<Content> {
  const first = chain.at(-1)!;
  const { job, date, workflowId: id, runId: run, parentRunId } = first;
  const reasons = first.reasons.filter(isStale).slice(0, REASONS_SHOWN);
  const isScheduled = (await readSchedule(first)) !== undefined;
  const isInherited = reasons.every(({ kind }) => kind === 'inputStale');
  const day = date.slice(0, 10);
  const cure = isScheduled
    ? repairButton(`Repair ${job}…`, job, ...(first.isDated ? [day, day] : [day]))
    : [
        parentRunId === undefined && button('run', `Run ${job} again…`, { id, run }),
        hint(`${job} has no schedule${chain.length > 1 ? ', so run the jobs after it yourself' : ''}.`),
      ];
  return [
    inRow(badge('stale')),
    steps([
      ...chain.slice(1).map((input, i) => [nameOf(chain[i]!), ' is made from ', nameOf(input), ', which is stale.']),
      html`<strong>Since ${jobLink(first, day)} published ${nameOf(first)}: ${reasons.map((reason, i) => [i > 0 && '; ', linkedReason(reason)])}.</strong>`,
    ]),
    await describeLaterFailure(viewer, first),
    isInherited ? hint('The first cause is further upstream than this page can see.') : inRow(cure),
  ];
}

/** Another run may fail in the same way. */
async function describeLaterFailure(viewer: Viewer, { job, quotaGroup: group, publishedAtMs }: Made): Promise<Content> {
  const { runs = [] } = (await historyOf(viewer, { job, group }).catch(ignoreCodes('PermissionDenied'))) ?? {};
  const last = runs.toSorted((a, b) => a.atMs - b.atMs).at(-1);
  if (last?.outcome !== 'failed' || last.atMs < publishedAtMs) return undefined;
  return [
    html`<p>The ${link(pageUrl('job', { id: last.workflowId, run: last.runId }), 'last run')} of ${job} has failed since:</p>`,
    last.reason && textBlock(shorten(last.reason, 600), 'failed'),
  ];
}
