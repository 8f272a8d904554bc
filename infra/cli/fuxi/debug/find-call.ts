/** Finds the failed call of a task on the nodes, or says why there is none to repeat. */

import type { Client } from '@temporalio/client';
import { hasCode, messageOf } from '../../../../services/base/errors.ts';
import { shellWord } from '../../../../services/base/shell-words.ts';
import { TUBO_SERVICE } from '../../../../services/fuxi/contract.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { ownerOf } from '../../../../services/fuxi/core/document/job.ts';
import { isOrCalls, stageNameOf } from '../../../../services/fuxi/core/plan/key-stages.ts';
import { type FailedCall, failedCallsService } from '../../../../services/fuxi/debug-contract.ts';
import type { ServiceClient } from '../../../../services/kuafu/contract.ts';
import type { ClusterConnection } from '../../../connect/cluster.ts';
import { warnUnreachable } from '../../../connect/dayu.ts';
import { registeredNodes } from '../../../operations/attempt-logs.ts';
import { jobDocumentOf, requireJob } from '../../../operations/existing-job.ts';
import { explainFailure } from '../../../temporal/failure.ts';
import { UsageError } from '../../../terminal/action.ts';
import type { JobSource, PreparedJob } from '../send-job.ts';

export interface DebuggedTask extends PreparedJob {
  id: string;
  runId: string;
  task: string;
  /** The task, or its stage that calls the function. */
  stage: string;
  instance: number | undefined;
}

export const adviseNewRun = (id: string): string => `debug a newer run, or start one with: feitian job run-again ${shellWord(id)}`;

export const failedCallsOf = ({ cluster, kuafu }: ClusterConnection, node: string): ServiceClient<typeof failedCallsService> =>
  kuafu.service(failedCallsService, `nuwa://${cluster.name}/${TUBO_SERVICE}/${node}`);

export async function findTask(client: Client, id: string, given: string, instance: number | undefined): Promise<DebuggedTask> {
  const run = await requireJob(client, id);
  const document = await jobDocumentOf(client, run);
  const parsed = parseJob(document);
  if (!parsed.ok) throw new Error(`the document of ${id} has mistakes; see them with: feitian job status ${shellWord(id)}`);
  const { tasks, order } = parsed.job;
  const task = isOrCalls(given, ownerOf(given)) ? ownerOf(given) : given;
  if (!Object.hasOwn(tasks, task)) throw new UsageError(`${id} has no task "${task}"; its tasks are ${order.join(', ')}`);
  const { program, gang, cacheKey } = tasks[task]!;
  const stage = cacheKey ? stageNameOf(task, 'calls') : task;
  const seeLogs = `see what it has printed with: feitian job logs ${shellWord(id)} --task ${shellWord(task)}`;
  if (program.kind !== 'function')
    throw new Error(
      `${task} is not a Python or TypeScript function; ${program.kind === 'sql' ? 'try its query with: feitian sql' : seeLogs}`,
    );
  if (gang) throw new Error(`${task} is a gang, whose instances can't run alone; ${seeLogs}`);
  const result = run.status.name === 'FAILED' ? client.workflow.getHandle(id, run.runId).result() : undefined;
  const { call } = (await result?.then(() => undefined, explainFailure)) ?? {};
  const source = run.memo?.source as JobSource | undefined;
  return { id, runId: run.runId, task, stage, instance: instance ?? (call?.task === stage ? call.instance : undefined), document, source };
}

export async function findCall(connection: ClusterConnection, { id, runId, task, stage, instance }: DebuggedTask): Promise<FailedCall> {
  const silent: string[] = [];
  const ask = async (node: string): Promise<FailedCall | undefined> => {
    try {
      return (await failedCallsOf(connection, node).find({ runId, task: stage, instance })).call;
    } catch (error) {
      if (hasCode(error, 'PermissionDenied')) throw error;
      silent.push(`${node} (${messageOf(error)})`);
    }
  };
  const calls = (await Promise.all((await registeredNodes(connection)).map(ask))).filter((call) => call !== undefined);
  if (silent.length > 0) warnUnreachable(silent);
  const call = calls.sort((a, b) => b.failedAtMs - a.failedAtMs).find(({ hasCheckpoint }) => !hasCheckpoint);
  if (call) return call;
  if (calls.length > 0) throw new Error(`the call began from a checkpoint, which is not kept; ${adviseNewRun(id)}`);
  throw new Error(
    `no node has a failed call of ${instance === undefined ? '' : `instance ${instance} of `}${task}; see what has failed with: feitian job status ${shellWord(id)}\n` +
      `If it failed more than a week ago, or its node is gone, ${adviseNewRun(id)}`,
  );
}
