/** Shuts a guest down, and moves its disk and snapshots to Pangu's trash. A guest has a `phase` only while it is being created or removed. */
import { CancellationScope } from '@temporalio/workflow';
import { shellWords } from '../../services/base/shell-words.ts';
import { type GuestResult, stopSchema } from '../../services/ecs/work-contract.ts';
import { type GuestSteps, withGuest } from './guest-steps.ts';
import { quickActivity } from './run.ts';

export function ecsRemove(document: unknown): Promise<GuestResult> {
  return withGuest(stopSchema, document, remove, { inAnyPhase: true });
}

async function remove(steps: GuestSteps, { force }: { force: boolean }): Promise<string> {
  const note = await steps.shutDown({ force: force || steps.guest.phase !== undefined });
  const trashed = await CancellationScope.nonCancellable(async () => {
    await steps.change({ phase: 'removing' });
    return await quickActivity.endMachine.executeWithOptions(steps.step('remove its disk, and free its name'), [
      { machine: steps.guest, keepsDisks: true },
    ]);
  });
  if (!trashed) return `${steps.name} is removed${note}`;
  const until = new Date(Date.now() + trashed.keptMs).toISOString().slice(0, 16).replace('T', ' ');
  return `${steps.name} is removed${note}. Until ${until} UTC, this makes an image of its disk: feitian ecs image add ${steps.name} ${shellWords([trashed.path])}`;
}
