import { pageUrl } from '../../../services/base/page-links.ts';
import { plainNotes } from '../../../services/fuxi/core/job-master/warnings.ts';
import type { JobPlan, JobProgress, TaskProgress } from '../../../services/fuxi/progress-contract.ts';
import { listJobs } from '../../operations/job-list.ts';
import { timeOfTask } from '../../operations/task-time.ts';
import { formatBytes, formatCount, formatMs, formatTime, quantity } from '../../terminal/units.ts';
import type { Query, Viewer } from '../contract.ts';
import { drawGraph, type GraphNode } from '../graph.ts';
import { type Content, html } from '../html.ts';
import { badge, heading, hint, LIVE, link, shorten, table, warning } from '../widgets.ts';
import { type Run, statusBadge } from './run.ts';
import { shownTasks } from './shown-tasks.ts';

const STEPS_MAX = 500;

/** The rows of a Parquet input are not counted. */
const inputOf = ({ recordsIn, bytesIn }: TaskProgress): string =>
  [recordsIn > 0 && quantity(recordsIn, 'row'), bytesIn > 0 && formatBytes(bytesIn)].filter(Boolean).join(', ');

function outputOf({ outputs }: JobPlan, { tasks }: JobProgress, name: string): string {
  const { recordsOut, bytesOut } = tasks[name]!;
  if (recordsOut + bytesOut === 0) return '';
  const writesFiles = outputs.some(({ task, isTree }) => task === name && isTree);
  return `${quantity(recordsOut, writesFiles ? 'file' : 'row')}, ${formatBytes(bytesOut)}`;
}

export async function renderGraph(viewer: Viewer, run: Run, query: Query): Promise<Content> {
  // An invalid document gives the job no name, and no queries.
  if (!run.isOpen && !run.described.searchAttributes.FeitianJobName) return undefined;
  const { progress, plan } = (await run.overview()) ?? {};
  if (!progress) return [warning('No worker answers, so the state of the tasks is unknown.'), LIVE];
  if (!plan) return [heading('Tasks'), hint(run.isOpen ? 'The job is not planned yet.' : 'The job ended before it was planned.')];
  if (plan.order.length === 0) return await renderSteps(viewer, run);
  const nodes = shownTasks(plan, progress, run.isOpen).map(({ name, after, state: own, checks, logs }): GraphNode => {
    const [state, text] = checks?.[0] === 'failed' || checks?.[0] === 'running' ? checks : own;
    const lines = [checks?.[0] === 'done' || checks?.[0] === 'stale' ? `${text} · ${checks[1]}` : text, outputOf(plan, progress, name)];
    return { name, after, state, lines, url: run.url({ task: logs }, 'logs'), isCurrent: logs === query.task };
  });
  return [heading('Tasks'), drawGraph('Graph of the tasks', nodes)];
}

export async function renderTasks(_: Viewer, { isOpen, url, described, overview }: Run): Promise<Content> {
  const { progress, plan, decisions = [] } = (await overview()) ?? {};
  if (!progress) return undefined;
  const rows = (plan ? shownTasks(plan, progress, isOpen) : []).map(({ name, state, checks, logs }) => {
    const [task, { program }] = [progress.tasks[name]!, plan!.tasks[name]!];
    return [
      link(url({ task: logs }, 'logs'), name),
      [badge(...state), ' ', checks && badge(...checks)],
      html`<code title="${shorten(program, 1_000)}">${shorten(program, 36)}</code>`,
      formatCount(task.instances),
      inputOf(task),
      outputOf(plan!, progress, name),
      task.startedAtMs !== undefined && timeOfTask(task, progress, described.closeTime?.getTime() ?? Date.now()),
    ];
  });
  const reasons = new Set(decisions.map(({ task, because }) => `${task}: ${because}`));
  const notes = plainNotes(progress)
    .filter((note) => !reasons.has(note))
    .map((note) => hint(note));
  const titles = ['Task', 'State', 'Program', 'Instances', 'Read', 'Wrote', 'Time'];
  return rows.length + notes.length > 0 && [heading('Details'), table('Tasks', titles, rows), notes];
}

/** A pipeline has no tasks. Its steps are jobs. */
async function renderSteps({ client }: Viewer, { described: { workflowId, runId, startTime, closeTime } }: Run): Promise<Content> {
  const { events } = await client.workflow.getHandle(workflowId, runId).fetchHistory();
  const children = (events ?? []).flatMap((event) => event.childWorkflowExecutionStartedEventAttributes ?? []);
  const parent = children.find(({ workflowType }) => workflowType?.name !== 'fuxiReport')?.workflowExecution?.workflowId;
  const found = parent ? await listJobs(client, { limit: STEPS_MAX, parent }) : [];
  const rows = found
    .filter(({ startedAtMs }) => startedAtMs >= startTime.getTime() && (!closeTime || startedAtMs <= closeTime.getTime()))
    .sort((a, b) => a.startedAtMs - b.startedAtMs)
    .map(({ id, runId: run, status, startedAtMs, tookMs }) => [
      link(pageUrl('job', { id, run }), id.replace(`${parent}.`, '')),
      statusBadge(status),
      formatTime(startedAtMs),
      formatMs(tookMs),
    ]);
  return [
    heading('Steps'),
    table('Steps', ['Step', 'State', 'Started', 'Time'], rows) || hint('The pipeline has started no step.'),
    found.length === STEPS_MAX && hint('These are the newest. The Web UI has the others.'),
  ];
}
