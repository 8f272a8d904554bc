import type { Client, WorkflowHandle } from '@temporalio/client';
import type { Command } from 'commander';
import { NODES_WORKFLOWS, type NodesProgress } from '../../../services/dayu/nodes-contract.ts';
import { PANGU_WORKFLOWS } from '../../../services/pangu/work-contract.ts';
import { onTemporal } from '../../connect/temporal.ts';
import { sendUpdate } from '../../temporal/follow-workflow.ts';
import { hasEnded, OPEN } from '../../temporal/running-workflows.ts';
import { positiveSize } from '../shared/arguments.ts';
import { LONG_WORK, type LongWorkKind } from '../shared/long-work.ts';
import { type VerbOptions, verb } from '../shared/verb.ts';

const WORK = 'a balance, drain, repair, expand, shrink, backup or work on a bucket or table';

/** `feitian fs watch`, `pause`, `resume`, `rate` and `cancel`: control any long-running maintenance workflow. */
export function registerControlVerbs(fs: Command): void {
  verb(fs, 'watch <id>', `show the progress of ${WORK} until it has ended`, 'feitian fs watch pangu-repair').run(
    onTemporal,
    async ({ client, cluster }, id: string, options: VerbOptions) => {
      const { handle, kind } = await findWork(client, id);
      await kind.untilEnd(handle, { id }, { ...options, watch: true }, { client, cluster });
    },
  );
  verb(fs, 'pause <id>', `pause ${WORK}`, 'feitian fs pause pangu-repair').run(
    onTemporal,
    ({ client }, id: string) => update(client, id, 'pause'),
    describeUpdated,
  );
  verb(fs, 'resume <id>', `continue ${WORK} after a pause`, 'feitian fs resume pangu-repair').run(
    onTemporal,
    ({ client }, id: string) => update(client, id, 'resume'),
    describeUpdated,
  );
  verb(
    fs,
    'rate',
    `limit the bytes per second of ${WORK}, which counts objects instead; \`default\` is the rate of automatic healing, or no limit for a backup or bucket`,
    'feitian fs rate pangu-repair 20MiB',
  )
    .argument('<id>')
    .argument('<rate>', '', (rate) => (rate === 'default' ? null : positiveSize(rate)))
    .run(onTemporal, ({ client }, id: string, rate: number | null) => update(client, id, 'setRate', [rate]), describeUpdated);
  verb(
    fs,
    'cancel <id>',
    `end ${WORK}; what was done stays done, and draining nodes take new data again`,
    'feitian fs cancel drain-node-4-1a2b3c',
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
  if (!found || !kind) throw new Error(`there is no long work ${id}; ${await describeRunningWork(client)}`);
  const { type, status } = found;
  return { handle, type, kind, ...(hasEnded(status.name) ? { ended: status.name.toLowerCase() } : {}) };
}

async function describeRunningWork(client: Client): Promise<string> {
  const types = [...LONG_WORK.keys()].map((type) => `'${type}'`).join(', ');
  const ids: string[] = [];
  for await (const { workflowId } of client.workflow.list({ query: `${OPEN} AND WorkflowType IN (${types})` })) ids.push(workflowId);
  return ids.length > 0 ? `these run now: ${ids.join(', ')}` : 'none runs now';
}

async function findRunning(client: Client, id: string): Promise<FoundWork> {
  const found = await findWork(client, id);
  const { type, ended } = found;
  if (ended === undefined) return found;
  const next =
    type === PANGU_WORKFLOWS.drain && ended === 'completed'
      ? 'to use the drained nodes again, run: feitian fs undrain <node…>'
      : `see its result with: feitian fs watch ${id}`;
  throw new Error(`${id} has already ended (${ended}); ${next}`);
}

/** Whether a node has started to leave the cluster. From then on, the shrink cannot be cancelled. */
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
