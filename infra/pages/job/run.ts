/** Reads the run of a job for the sections of its page. */

import type { WorkflowExecutionDescription } from '@temporalio/client';
import { GenerationCache } from '../../../services/base/generation-cache.ts';
import type { PageQuery } from '../../../services/base/page-links.ts';
import { pageUrl } from '../../../services/base/page-links.ts';
import type { JobOverview } from '../../../services/fuxi/progress-contract.ts';
import { tryQuery } from '../../temporal/follow-workflow.ts';
import { JOB_WORKFLOW_TYPE } from '../../temporal/job-schedules.ts';
import { ignoreNotFound } from '../../temporal/paused-work.ts';
import { hasEnded } from '../../temporal/running-workflows.ts';
import { storedOverview } from '../../temporal/stored-overview.ts';
import type { Query, Render, Viewer } from '../contract.ts';
import type { Content, Html } from '../html.ts';
import { badge, LIVE, type State } from '../widgets.ts';

export interface Run {
  described: WorkflowExecutionDescription;
  isOpen: boolean;
  /** Undefined if no worker answers. */
  overview(): Promise<JobOverview | undefined>;
  /** The address of this run's page. */
  url(query?: PageQuery, section?: string): string;
}

const QUERY_TIMEOUT_MS = 15_000;

/** The answer changes only with the history. */
const overviews = new GenerationCache<Promise<JobOverview | undefined> | undefined>(32);

/** Makes a section that follows its run until that ends. `whenMissing` is for the one section that says why there is no run. */
export function ofRun(render: (viewer: Viewer, run: Run, query: Query) => Promise<Content>, whenMissing?: Content): Render {
  return async (viewer, query) => {
    const { id = '', run } = query;
    const describing = viewer.client.workflow.getHandle(id, run).describe().catch(ignoreNotFound);
    const described = await (whenMissing ? describing : describing.catch(() => null));
    if (described === null) return LIVE;
    if (described?.type !== JOB_WORKFLOW_TYPE) return whenMissing;
    const isOpen = !hasEnded(described.status.name);
    const url: Run['url'] = (more, section) => pageUrl('job', { id, run: described.runId, ...more }) + (section ? `#${section}` : '');
    return [await render(viewer, { described, isOpen, url, overview: () => overviewOf(viewer, described) }, query), isOpen && LIVE];
  };
}

async function overviewOf(
  { client }: Viewer,
  { workflowId, runId, historyLength, status }: WorkflowExecutionDescription,
): Promise<JobOverview | undefined> {
  const key = `${runId} ${historyLength}`;
  const handle = client.workflow.getHandle(workflowId, runId);
  const ask = async (): Promise<JobOverview | undefined> =>
    (hasEnded(status.name) && (await storedOverview(handle, runId))) || tryQuery(handle, 'overview', QUERY_TIMEOUT_MS);
  const asking = overviews.get(key) ?? ask();
  overviews.set(key, asking);
  if (!(await asking)) overviews.set(key, undefined);
  return await asking;
}

const STATES: Readonly<Record<string, [State, string?]>> = {
  completed: ['done'],
  running: ['running'],
  failed: ['failed'],
  timed_out: ['failed', 'timed out'],
  paused: ['waiting', 'paused'],
  continued_as_new: ['skipped', 'started again'],
};

/** @param status that of a workflow, in lowercase */
export const statusBadge = (status: string): Html => badge(...(STATES[status] ?? ['stopped', status]));
