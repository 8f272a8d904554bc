import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowHandle } from '@temporalio/client';
import type { UpgradePhase, UpgradeProgress } from '../../../services/hosts/upgrade-contract.ts';
import { queryProgress } from '../../temporal/follow-workflow.ts';
import { hasEnded } from '../../temporal/running-workflows.ts';
import { LineDisplay } from '../../terminal/progress-display.ts';
import type { LongWorkKind } from '../shared/long-work.ts';
import { createWaitAndReport } from '../shared/start-workflow.ts';

const POLL_MS = 1_000;
const CALL_MS = 5_000;

function upgradeLine({ phase, message }: UpgradeProgress): string {
  if (!message) return phase;
  // A rollback on request has this phase too. The step names the version.
  return phase === 'upgrading' ? message : `${phase}: ${message}`;
}

/** The exit code is 1 unless the upgrade ends in the `wanted` phase. */
export const followUpgrade = (wanted: UpgradePhase): LongWorkKind['waitAndReport'] =>
  createWaitAndReport<UpgradeProgress, UpgradeProgress>({
    watch,
    describe: ({ result, progress }) => result?.message ?? (progress?.phase === 'cancelled' ? progress.message : undefined),
    isSuccess: ({ phase }) => phase === wanted,
  });

export const UPGRADE_WORK: LongWorkKind = {
  describe: (progress) => upgradeLine(progress as UpgradeProgress),
  waitAndReport: followUpgrade('done'),
};

/** Ignores failed calls, because the upgrade restarts the servers that this command talks to. */
async function watch(handle: WorkflowHandle): Promise<void> {
  const display = new LineDisplay(process.stderr, upgradeLine);
  for (let notesShown = 0; ; await delay(POLL_MS)) {
    const described = await handle.client.withDeadline(Date.now() + CALL_MS, () => handle.describe()).catch(() => undefined);
    const progress = await queryProgress<UpgradeProgress>(handle);
    while (progress && notesShown < progress.notes.length) display.say(`note: ${progress.notes[notesShown++]}`);
    if (described && hasEnded(described.status.name)) return;
    if (progress && progress.finishedAtMs === undefined) display.show(progress);
  }
}
