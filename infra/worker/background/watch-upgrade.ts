/**
 * Decides whether this worker may work on jobs. It may not beside a master or worker of an older release, which would misread what it stages and plans.
 * So the code of jobs needs no guards for these.
 */

import type { Info } from '@temporalio/activity';
import type { Client } from '@temporalio/client';
import { ApplicationFailure } from '@temporalio/common';
import type { ActivityInterceptorsFactory, PatchActivationCallback } from '@temporalio/worker';
import { systemClock } from '../../../services/base/clock.ts';
import type { Logger } from '../../../services/base/log.ts';
import { type Loop, startLoop } from '../../../services/base/loop.ts';
import { isUpgrading } from '../../../services/dayu/client.ts';
import { UPGRADE_WAIT_MARKER, unversionedName, versionedName } from '../../../services/fuxi/activities-contract.ts';
import { readUpgradeRecord } from '../../../services/hosts/client.ts';
import { JobGate } from '../../../services/hosts/core/job-gate.ts';
import { UPGRADE_ID, type UpgradeProgress } from '../../../services/hosts/upgrade-contract.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { VERSION_MARKER } from '../../last-release/release.ts';
import { registeredProcesses } from '../../roles/registered-processes.ts';
import { VERSION } from '../../version.ts';

/** Shorter than an upgrade takes to prepare its hosts, after which it replays the running jobs. */
const POLL_MS = 2_000;
/** The list of all processes is long in a large cluster, so it is read less often while nothing is upgraded. */
const IDLE_POLLS = 15;

export interface UpgradeWatch extends Loop {
  gate: JobGate;
  allowsPatch: PatchActivationCallback;
}

export async function startWatchingUpgrade({
  nuwa,
  client,
  log,
}: {
  nuwa: NuwaClient;
  client: Client;
  log: Logger;
}): Promise<UpgradeWatch> {
  const gate = new JobGate(VERSION);
  let polls = 0;
  // This worker may be the only one that can answer the query, so the answer is not waited for.
  let upgrade: { run: string; progress?: UpgradeProgress } | undefined;
  const round = async (): Promise<void> => {
    const { running } = await readUpgradeRecord(nuwa);
    if (upgrade?.run !== running) upgrade = running === undefined ? undefined : { run: running };
    if (upgrade) void askProgress(client, upgrade);
    const isIdle = !upgrade && gate.state === 'open' && !(await isUpgrading(nuwa));
    if (isIdle && polls++ % IDLE_POLLS !== 0) return;
    const before = gate.state;
    gate.observe({ processes: await registeredProcesses(nuwa), upgrade: upgrade && { ...upgrade.progress } }, Date.now());
    if (gate.state !== before) log.info({ state: gate.state }, 'jobs.gate_changed');
  };
  await round();
  return {
    ...startLoop({ name: 'upgrade.watch', intervalMs: POLL_MS, isTransient: () => true, clock: systemClock, log, round }),
    gate,
    allowsPatch({ patchId }) {
      if (patchId === VERSION_MARKER) return gate.state !== 'rolling-back';
      return patchId !== UPGRADE_WAIT_MARKER || gate.state === 'upgrading';
    },
  };
}

async function askProgress(client: Client, upgrade: { progress?: UpgradeProgress }): Promise<void> {
  const ask = (): Promise<UpgradeProgress> => client.workflow.getHandle(UPGRADE_ID).query('progress');
  upgrade.progress = await client.withDeadline(Date.now() + POLL_MS, ask).catch(() => upgrade.progress);
}

function isHeld(gate: JobGate, { activityType, workflowType }: Info): boolean {
  if (activityType === 'awaitUpgrade') return gate.state === 'upgrading';
  if (workflowType !== 'fuxiJob' && workflowType !== 'fuxiTask') return false;
  // A local activity has its plain name. If it is held, the job schedules it under the name of its release.
  return !gate.allowsActivity({ isOfThisRelease: activityType === versionedName(unversionedName(activityType)) });
}

/** Temporal tries the activity again, perhaps on a worker of the older release. */
export const holdJobActivities =
  (gate: JobGate): ActivityInterceptorsFactory =>
  ({ info }) => {
    if (!isHeld(gate, info)) return {};
    const failure = ApplicationFailure.retryable('it waits until all masters and workers run the same version', 'UpgradeRunning');
    return { inbound: { execute: () => Promise.reject(failure) } };
  };
