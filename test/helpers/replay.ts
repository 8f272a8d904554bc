import { fork } from 'node:child_process';
import proto from '@temporalio/proto';
import type { History } from '@temporalio/worker';
import { workflowBundle } from '../../infra/temporal/workflow-bundle.ts';
import { silentLogger } from '../../services/base/log.ts';

/**
 * Replays histories with today's workflows. That needs a process of its own: the SDK leaves a promise hook behind, which would slow down all later
 * tests. @returns for each history, why it does not replay, or null
 */
export async function replayErrors(...runs: { workflowId: string; history: History }[]): Promise<(string | null)[]> {
  const encoded = runs.map(({ workflowId, history }) => ({
    workflowId,
    bytes: proto.temporal.api.history.v1.History.encode(history).finish(),
  }));
  const request = { workflowBundle: await workflowBundle(silentLogger), encoded };
  const child = fork(new URL('replay-process.mjs', import.meta.url), { execArgv: [], serialization: 'advanced' });
  return await new Promise((resolve, reject) => {
    child.once('message', resolve).once('close', (code) => reject(new Error(`the replay ended with exit code ${code}`)));
    child.send(request);
  });
}
