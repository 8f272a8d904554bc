/** Shuts a machine down, and moves its disk and its snapshots to Pangu's trash. */
import { CancellationScope } from '@temporalio/workflow';
import { directoryOf } from '../../services/ecs/contract.ts';
import { type MachineResult, stopSchema } from '../../services/ecs/work-contract.ts';
import { type MachineSteps, withMachine } from './machine-steps.ts';
import { quick } from './run.ts';

export function ecsRemove(document: unknown): Promise<MachineResult> {
  return withMachine(stopSchema, document, remove, { inAnyPhase: true });
}

async function remove(steps: MachineSteps, { force }: { force: boolean }): Promise<string> {
  const note = await steps.shutDown({ force: force || steps.machine.phase !== undefined });
  const keptMs = await CancellationScope.nonCancellable(async () => {
    await steps.change({ phase: 'removing' });
    return await quick.endMachine.executeWithOptions(steps.step('remove its disk, and free its name'), [
      { machine: steps.machine, keepsDisks: true },
    ]);
  });
  const until = new Date(Date.now() + keptMs).toISOString().slice(0, 16).replace('T', ' ');
  const trash = keptMs > 0 ? `. Until ${until} UTC, the trash has its disk and snapshots, in ${directoryOf(steps.machine)}` : '';
  return `${steps.name} is removed${note}${trash}`;
}
