/** Resizes a guest. The disk grows online; a change of CPU or memory needs a restart. `steps.enlarge` updates its record and checks the quota. */
import { formatBytes } from '../../services/base/units.ts';
import { EcsError, MIB } from '../../services/ecs/contract.ts';
import { type GuestResult, resizeSchema } from '../../services/ecs/work-contract.ts';
import { withGuest } from './guest-steps.ts';
import { longActivity } from './run.ts';

export function ecsResize(document: unknown): Promise<GuestResult> {
  return withGuest(resizeSchema, document, async (steps, resize) => {
    const { name, guest: before } = steps;
    const { cpu = before.cpu, memoryMiB = before.memoryMiB, diskBytes = before.diskBytes } = resize;
    if (diskBytes < before.diskBytes)
      throw new EcsError('NotPossible', `a disk cannot shrink, and that of ${name} has ${formatBytes(before.diskBytes)}`);
    const size = { cpu, memoryMiB, diskBytes };
    const summary = `${name} has ${cpu} cpu, ${formatBytes(memoryMiB * MIB)} of memory and a disk of ${formatBytes(diskBytes)}`;
    const isRunning = before.wanted === 'running';

    if (isRunning && (cpu !== before.cpu || memoryMiB !== before.memoryMiB)) {
      if (!resize.restart)
        throw new EcsError('NotPossible', `${name} must restart to get other processors or memory; --restart allows that`);
      const placement = await steps.choosePlacement({ prefersCurrent: true, size });
      await steps.enlarge(size);
      const note = await steps.shutDown();
      return `${summary}, and runs on ${placement.node}${await steps.boot(placement)}${note}`;
    }

    await steps.enlarge(size);
    if (!isRunning || resize.diskBytes === undefined) return summary;
    const problem = await longActivity.growMachineDisk.executeWithOptions(steps.step('grow the disk and the root file system'), [
      steps.guest,
    ]);
    if (problem)
      throw new EcsError('GuestFailed', `${summary}, but its root file system has not grown (${problem}). It grows at the next boot`);
    return summary;
  });
}
