/** The jobs that depend on a job: scheduled ones that wait for it, and those that have read its outputs. */
import { pageUrl } from '../../../services/base/page-links.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';
import { shennongOf } from '../../connect/shennong.ts';
import { jobDocumentOf } from '../../operations/existing-job.ts';
import { jobAttributesOf } from '../../operations/job-list.ts';
import { jobSchedules } from '../../temporal/job-schedules.ts';
import { quantity } from '../../terminal/units.ts';
import type { Query, Viewer } from '../contract.ts';
import { dataLink } from '../data/links.ts';
import type { Content } from '../html.ts';
import { heading, hint, link, table } from '../widgets.ts';

/** A failed run has published nothing, so the readers of this many successful dates stand for its own. */
const DATES_MAX = 3;

export async function renderDependents(viewer: Viewer, { id, run }: Query): Promise<Content> {
  // The page's first section reports a missing or forbidden job.
  const described = await viewer.client.workflow
    .getHandle(id!, run)
    .describe()
    .catch(() => undefined);
  const { name, group: quotaGroup } = jobAttributesOf(described?.searchAttributes);
  // The outputs of a step are recorded under the name of its pipeline.
  if (name === undefined || (await jobDocumentOf(viewer.client, described!)).partOf) return undefined;
  const rows = new Map<string, Content[]>();
  const add = (job: string, group: string, how: Content): void => {
    if (job !== name || group !== quotaGroup) rows.set(`${group} ${job}`, [link(pageUrl('calendar', { job, group }), job), how]);
  };
  const { runs } = await shennongOf(viewer).runsOfJob({ name, quotaGroup, datePrefix: '' });
  const [fromDate] = [...new Set(runs.flatMap(({ outcome, date }) => (outcome === 'done' ? date : [])))].sort().slice(-DATES_MAX);
  const lineage = lineageClient(viewer.kuafu, viewer.cluster.name);
  const outputs = (await lineage.recordsOfJob({ job: name, quotaGroup, fromDate })).records.map(({ output }) => output);
  const { readers, withheld } = await lineage.readersOf({ outputs });
  for (const [i, records] of readers.entries())
    for (const record of records)
      add(record.job, record.quotaGroup, [
        isStepTable(record.output.location) ? 'read ' : ['made ', dataLink(outputName(record.output)), ' from '],
        dataLink(outputName(outputs[i]!)),
      ]);
  for (const job of await waitingJobs(viewer, name, quotaGroup)) add(job.name, job.quotaGroup, `waits for ${name}`);
  return [
    heading('What depends directly on this job'),
    table('Dependent jobs', ['Job', 'How'], [...rows.values()]) ||
      hint('No scheduled job waits for it, and no job has read its latest outputs.'),
    withheld > 0 && hint(`Not shown: ${quantity(withheld, 'output')} that you may not read.`),
  ];
}

/** As in Shennong, a name without a group means the job of the waiting job's own group if it has one, and otherwise the scheduled job. */
async function waitingJobs(viewer: Viewer, name: string, quotaGroup: string | undefined): Promise<Job[]> {
  const [schedules, { jobs: recorded }] = await Promise.all([jobSchedules(viewer.client), shennongOf(viewer).jobNames({ datePrefix: '' })]);
  const jobs = schedules.flatMap(({ document }) => {
    const parsed = parseJob({ ...document, date: new Date().toISOString().slice(0, 16) });
    return parsed.ok ? parsed.job : [];
  });
  const scheduledIn = jobs.find((job) => job.name === name)?.quotaGroup;
  const meantBy = ({ quotaGroup: own }: Job): string =>
    recorded.some((job) => job.name === name && job.quotaGroup === own) ? own : (scheduledIn ?? own);
  return jobs.filter((job) => job.after?.jobs.some((each) => each.name === name && (each.group ?? meantBy(job)) === quotaGroup));
}
