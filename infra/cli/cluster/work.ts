import type { Client, WorkflowHandle } from '@temporalio/client';
import type { Command } from 'commander';
import { shellWord } from '../../../services/base/shell-words.ts';
import { NODES_WORKFLOWS, type NodesProgress } from '../../../services/dayu/nodes-contract.ts';
import { PANGU_WORKFLOWS } from '../../../services/pangu/work-contract.ts';
import { onTemporal } from '../../connect/temporal.ts';
import { queryProgress, sendUpdate } from '../../temporal/follow-workflow.ts';
import { hasEnded, OPEN_WORKFLOWS_QUERY, quotedForQuery } from '../../temporal/running-workflows.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable } from '../../terminal/table.ts';
import { formatTime } from '../../terminal/units.ts';
import { positiveSize } from '../shared/arguments.ts';
import { LONG_WORK, type LongWorkKind } from '../shared/long-work.ts';
import { verb } from '../shared/verb.ts';

/** `feitian work …`: controls long-running maintenance workflows, such as a repair or backup. `LONG_WORK` says how to display each type. */
export function register(program: Command): void {
  const work = program
    .command('work')
    .description('long-running work: a balance, drain, repair, expand, shrink, upgrade or backup, or work on a bucket or table');
  verb(work, 'list', 'list the work that is running or paused', 'feitian work list').run(
    onTemporal,
    ({ client }) => listWithPhases(client),
    workTable,
  );
  registerWorkControl(work);
}

/** The verbs that take a workflow id. `feitian fs` has them too. */
export function registerWorkControl(parent: Command): void {
  verb(
    parent,
    'watch <id>',
    'show the progress of long-running work until it has ended',
    `feitian ${parent.name()} watch pangu-repair`,
  ).run(onTemporal, async ({ client, cluster }, id: string, options: VerbOptions) => {
    const { handle, kind } = await findWork(client, id);
    await kind.waitAndReport(handle, { id }, { ...options, watch: true }, { client, cluster });
  });
  verb(parent, 'pause <id>', 'pause long-running work', `feitian ${parent.name()} pause pangu-repair`).run(
    onTemporal,
    ({ client }, id: string) => update(client, id, 'pause'),
    describeUpdated,
  );
  verb(parent, 'resume <id>', 'continue paused work', `feitian ${parent.name()} resume pangu-repair`).run(
    onTemporal,
    ({ client }, id: string) => update(client, id, 'resume'),
    describeUpdated,
  );
  verb(
    parent,
    'rate',
    'limit the bytes per second of long-running work (objects for a bucket, items for a table); `default` is the rate of automatic healing, or no limit for a backup or bucket',
    `feitian ${parent.name()} rate pangu-repair 20MiB`,
  )
    .argument('<id>')
    .argument('<rate>', '', (rate) => (rate === 'default' ? null : positiveSize(rate)))
    .run(onTemporal, ({ client }, id: string, rate: number | null) => update(client, id, 'setRate', [rate]), describeUpdated);
  verb(
    parent,
    'cancel <id>',
    'cancel long-running work; what was done stays done, and draining nodes take new data again',
    `feitian ${parent.name()} cancel drain-node-4-1a2b3c`,
  ).run(
    onTemporal,
    async ({ client }, id: string) => {
      const { handle, type } = await findRunning(client, id);
      if (type === NODES_WORKFLOWS.shrink && (await isLeaving(handle)))
        throw new Error(`the nodes are already leaving, so ${id} can only be completed`);
      await handle.cancel();
      return { id, cancelled: true };
    },
    ({ id }) => `${id} is being cancelled`,
  );
}

interface FoundWork {
  handle: WorkflowHandle;
  type: string;
  kind: LongWorkKind;
  /** Final status, such as `completed`. Undefined while the workflow runs. */
  ended?: string;
}

async function findWork(client: Client, id: string): Promise<FoundWork> {
  const handle = client.workflow.getHandle(id);
  const found = await handle.describe().catch((error: Error) => {
    if (error.name !== 'WorkflowNotFoundError') throw error;
  });
  const kind = LONG_WORK.get(found?.type ?? '');
  if (!found || !kind) throw new Error(`there is no long work ${id}; ${describeRunning(await listWork(client))}`);
  const { type, status } = found;
  return { handle, type, kind, ...(hasEnded(status.name) ? { ended: status.name.toLowerCase() } : {}) };
}

interface ListedWork {
  id: string;
  type: string;
  startedAtMs: number;
}

async function listWork(client: Client): Promise<ListedWork[]> {
  const query = `${OPEN_WORKFLOWS_QUERY} AND WorkflowType IN (${[...LONG_WORK.keys()].map(quotedForQuery).join(', ')})`;
  const all: ListedWork[] = [];
  for await (const { workflowId: id, type, startTime } of client.workflow.list({ query }))
    all.push({ id, type, startedAtMs: startTime.getTime() });
  return all;
}

/** Adds each workflow's phase, such as `paused`. It is `unknown` if no worker answers the query. */
async function listWithPhases(client: Client): Promise<(ListedWork & { phase: string })[]> {
  const phaseOf = async (id: string) => (await queryProgress<{ phase: string }>(client.workflow.getHandle(id)))?.phase ?? 'unknown';
  return Promise.all((await listWork(client)).map(async (work) => ({ ...work, phase: await phaseOf(work.id) })));
}

function workTable(all: (ListedWork & { phase: string })[]): string {
  const rows = all.map(({ id, type, phase, startedAtMs }) => [id, type, phase, formatTime(startedAtMs)]);
  return rows.length > 0 ? renderTable(['id', 'type', 'phase', 'started'], rows) : 'no work is running';
}

const describeRunning = (all: ListedWork[]): string =>
  all.length > 0 ? `these run now: ${all.map(({ id }) => id).join(', ')}` : 'none runs now';

async function findRunning(client: Client, id: string): Promise<FoundWork> {
  const found = await findWork(client, id);
  const { type, ended } = found;
  if (ended === undefined) return found;
  const next =
    type === PANGU_WORKFLOWS.drain && ended === 'completed'
      ? 'to use the drained nodes again, run: feitian fs undrain <node…>'
      : `see its result with: feitian work watch ${shellWord(id)}`;
  throw new Error(`${id} has already ended (${ended}); ${next}`);
}

/** Whether a node has started to leave the cluster. From then on, the shrink (the workflow that removes nodes) cannot be cancelled. */
async function isLeaving(handle: WorkflowHandle): Promise<boolean> {
  const { nodes } = await handle.query<NodesProgress>('progress');
  return Object.values(nodes).some(({ state }) => state === 'leaving' || state === 'removing' || state === 'done');
}

interface Updated {
  id: string;
  type: string;
  progress: unknown;
}

async function update(client: Client, id: string, name: string, args: unknown[] = []): Promise<Updated> {
  const { handle, type } = await findRunning(client, id);
  await sendUpdate(handle, name, args);
  return { id, type, progress: await handle.query('progress') };
}

const describeUpdated = ({ type, progress }: Updated): string => LONG_WORK.get(type)!.describe(progress);
