/**
 * A loop of each gate: pauses the schedules of revoked keys, and cancels their jobs and own workflows. Rollouts and changes of databases and guests
 * go on, because stopping them halfway would do harm. If no gate runs, the worker still refuses each new job of such a key.
 */
import type { Client } from '@temporalio/client';
import { systemClock } from '../../services/base/clock.ts';
import type { Logger } from '../../services/base/log.ts';
import { type Loop, startLoop } from '../../services/base/loop.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { type Run, RunFinder } from '../temporal/find-runs.ts';
import { HOW_TO_TAKE_OVER } from '../temporal/job-schedules.ts';
import { OPEN_WORKFLOWS_QUERY } from '../temporal/running-workflows.ts';
import { ignoreNotFound } from '../temporal/workflow-access.ts';
import { findAuthor, type KeySources, revokedKeyOf } from './authors.ts';

const INTERVAL_MS = 2_000;
/** A second search follows, for work that started while caches still had the key, or that lists did not have yet. */
const SECOND_SEARCH_MS = 15_000;
const ENDED_WORK = `${OPEN_WORKFLOWS_QUERY} AND (WorkflowType IN ('fuxiJob', 'fuxiBackfill', 'fuxiRepair') OR TaskQueue != '${FEITIAN_QUEUE}')`;

interface Options {
  keys: KeySources;
  client: Client;
  countRevokedKeys(): Promise<number>;
  log: Logger;
}

export function startEndingRevokedWork(options: Options): Loop {
  const { keys, countRevokedKeys, log } = options;
  let searchedVersion: string | undefined;
  let againAtMs = Number.POSITIVE_INFINITY;
  const round = async (): Promise<void> => {
    const version = `${keys.revocations?.version} ${await countRevokedKeys()}`;
    if (version === searchedVersion && performance.now() < againAtMs) return;
    await endRevokedWork(options);
    againAtMs = version === searchedVersion ? Number.POSITIVE_INFINITY : performance.now() + SECOND_SEARCH_MS;
    searchedVersion = version;
  };
  return startLoop({ name: 'gate.end-revoked-work', intervalMs: INTERVAL_MS, clock: systemClock, log, round });
}

async function endRevokedWork({ keys, client, log }: Options): Promise<void> {
  const runs = new RunFinder(client);
  const {
    workflowService,
    options: { namespace },
  } = client;
  const whyEnded = async (finding: Promise<Run>): Promise<string | undefined> => {
    const stamp = (await finding.catch(ignoreNotFound))?.stamp;
    return stamp && !(await findAuthor(keys, stamp)) ? revokedKeyOf(stamp) : undefined;
  };
  for await (const { workflowId, runId } of client.workflow.list({ query: ENDED_WORK })) {
    const workflowExecution = { workflowId, runId };
    const reason = await whyEnded(runs.find(workflowExecution));
    if (!reason) continue;
    await workflowService.requestCancelWorkflowExecution({ namespace, workflowExecution, reason, identity: 'gate' }).catch(ignoreNotFound);
    log.warn({ workflowId, reason }, 'gate.workflow-cancelled');
  }
  for await (const { scheduleId, state } of client.schedule.list()) {
    const reason = state.paused ? undefined : await whyEnded(runs.scheduled(scheduleId));
    if (!reason) continue;
    await client.schedule.getHandle(scheduleId).pause(`${reason}; ${HOW_TO_TAKE_OVER}`);
    log.warn({ scheduleId, reason }, 'gate.schedule-paused');
  }
}
