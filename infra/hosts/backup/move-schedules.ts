/**
 * Moves the schedules of a local cluster to the real Temporal server, through the API. The tables cannot move: they are laid out for one history
 * shard, and a database keeps that number for ever. A schedule keeps its headers, and so the author that the gate has stamped on it.
 */
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@temporalio/client';
import type { StoredFile } from '../../../services/backup/core/manifest.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { FUXI_TRIGGER } from '../../../services/fuxi/trigger-contract.ts';
import { isCatchUpRun, isHousekeeping, pausedDefinition, type ScheduleDefinition, untilListsAreCurrent } from '../../backup/pause-work.ts';
import type { RestoreContext } from '../../backup/restore-cluster.ts';
import { unpackTemporalFiles, withScratchTemporal } from '../../backup/scratch-temporal.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { OPEN_WORKFLOWS_QUERY } from '../../temporal/running-workflows.ts';

/** gRPC status code. */
const INVALID_ARGUMENT = 3;
/** A server rejects new search attributes until it has reloaded the namespace, which it does every 2 s. */
const ATTRIBUTES_MS_MAX = 15_000;

export interface LocalWork {
  namespace: string;
  /** The types of the custom search attributes. */
  attributes: Record<string, number>;
  schedules: ScheduleDefinition[];
  notMoved: string[];
}

export async function readLocalWork(
  { store, scratch, dir }: RestoreContext,
  files: readonly StoredFile[],
  startedAtMs: number,
): Promise<LocalWork> {
  const home = await mkdtemp(join(scratch, 'temporal-'));
  await unpackTemporalFiles(store, files, home);
  return await withScratchTemporal(home, clusterLayoutOf(dir).logOf('temporal'), async (client) => {
    const { namespace } = client.options;
    await untilListsAreCurrent(client);
    const schedules: ScheduleDefinition[] = [];
    for await (const { scheduleId } of client.schedule.list()) {
      const definition = await pausedDefinition(client, scheduleId);
      if (definition) schedules.push(definition);
    }
    return { namespace, attributes: await attributesOf(client), schedules, notMoved: await listWhatStays(client, startedAtMs) };
  });
}

const attributesOf = async ({ connection, options: { namespace } }: Client): Promise<LocalWork['attributes']> =>
  (await connection.operatorService.listSearchAttributes({ namespace })).customAttributes;

async function listWhatStays(client: Client, startedAtMs: number): Promise<string[]> {
  const found = ['the histories of workflows, which the Web UI shows'];
  for await (const workflow of client.workflow.list({ query: OPEN_WORKFLOWS_QUERY })) {
    const { workflowId, type, rootExecution } = workflow;
    if (isHousekeeping(type) || type === FUXI_TRIGGER || isCatchUpRun(workflow, startedAtMs)) continue;
    const root = rootExecution?.workflowId ?? workflowId;
    found.push(
      `the workflow ${workflowId} (${type}), which was running${root === workflowId ? '. Start it again if you need it' : ` as part of ${root}`}`,
    );
  }
  const { namespaces } = await client.workflowService.listNamespaces({ pageSize: 1_000 });
  for (const namespace of namespaces.map(({ namespaceInfo }) => namespaceInfo!.name!))
    if (![client.options.namespace, 'temporal-system'].includes(namespace))
      found.push(`whatever is in the Temporal namespace ${namespace}`);
  return found;
}

/** @returns all that has not moved */
export async function createSchedules(client: Client, local: LocalWork): Promise<string[]> {
  const { namespace } = client.options;
  const notMoved = [...local.notMoved];
  if (local.namespace !== namespace)
    notMoved.push(`the name of the Temporal namespace ${local.namespace}. Your clients now need "${namespace}"`);
  const known = await attributesOf(client);
  const missing = Object.entries(local.attributes).filter(([name]) => !(name in known));
  if (missing.length > 0)
    await client.connection.operatorService.addSearchAttributes({ namespace, searchAttributes: Object.fromEntries(missing) });
  const untilMs = performance.now() + ATTRIBUTES_MS_MAX;
  const create = async (definition: ScheduleDefinition): Promise<void> => {
    try {
      await client.workflowService.createSchedule({ ...definition, namespace });
    } catch (error) {
      if ((error as { code?: number }).code !== INVALID_ARGUMENT) throw error;
      if (performance.now() < untilMs) await delay(500).then(() => create(definition));
      else notMoved.push(`the schedule ${definition.scheduleId}, which the server refuses: ${messageOf(error)}`);
    }
  };
  for (const definition of local.schedules) await create(definition);
  return notMoved;
}
