/**
 * Migrates a guest to another node: live, or with a restart if the workflow's input (`document`) asks for that. A live migration writes its target
 * into the guest's record (`moveTo`), has Dayu start a keeper there, and sends the VM's memory to it. Each path returns a summary for the user.
 */
import { CancellationScope } from '@temporalio/workflow';
import { EcsError } from '../../services/ecs/contract.ts';
import { type GuestResult, migrateSchema } from '../../services/ecs/work-contract.ts';
import { type GuestSteps, type ObservedGuest, withGuest } from './guest-steps.ts';
import { longActivity } from './run.ts';

export function ecsMigrate(document: unknown): Promise<GuestResult> {
  return withGuest(migrateSchema, document, async (steps, { to, restart }) => {
    const { name, node, wanted, engine } = steps.guest;
    if (wanted === 'stopped') throw new EcsError('NotPossible', `${name} is stopped, and so on no node`);
    if (to !== undefined && to === node) return `${name} is on ${to} already`;
    const observed = await steps.inspect();
    if (to !== undefined && !observed.up.includes(to)) throw new EcsError('NoRoom', `no node ${to} is up; see: feitian fuxi nodes`);
    const isEligible = (other: string): boolean => (to === undefined ? other !== node : other === to);
    if (restart) {
      const placement = await steps.choosePlacement({ isEligible });
      const note = await steps.shutDown();
      return `${name} has booted on ${placement.node}${await steps.boot(placement)}${note}`;
    }
    if (engine === 'container')
      throw new EcsError(
        'NotPossible',
        `${name} is a container, which cannot move while it runs; --restart shuts it down and boots it on the other node`,
      );
    return await migrateLive(steps, observed, isEligible);
  });
}

/** Live-migrates a running VM. @returns the summary */
export async function migrateLive(steps: GuestSteps, { status }: ObservedGuest, isEligible: (node: string) => boolean): Promise<string> {
  const { name, node: from } = steps.guest;
  if (status?.state !== 'running')
    throw new EcsError(
      'NotPossible',
      status ? `${name} is ${status.state}, and can move when it runs` : `the keeper of ${name} does not answer`,
    );
  const boot = status.boot!;
  const { node } = await steps.choosePlacement({ isEligible, boot });
  try {
    await steps.change({ moveTo: node });
    await steps.deploy(node);
    await longActivity.moveMachine.executeWithOptions(steps.step(`send the memory of ${name} from ${from} to ${node}`), [steps.guest]);
  } catch (error) {
    await finishMigration(steps);
    // The migration may have succeeded although its reply was lost.
    if (steps.guest.node !== node) throw error;
  }
  await finishMigration(steps);
  const after = await steps.untilRunning(`wait until ${name} goes on`);
  if (after.boot?.id !== boot.id)
    throw new EcsError(
      'GuestFailed',
      `${name} crashed while it moved, and has booted on ${steps.guest.node}; it has lost what it had not synced`,
    );
  return `${name} has moved to ${node} while it ran${after.problem ? `, but ${after.problem}` : ''}`;
}

/** Clears the migration's target and last failure from the record, after which its `node` is final. Then stops the keepers on other nodes. */
export function finishMigration(steps: GuestSteps): Promise<void> {
  return CancellationScope.nonCancellable(async () => {
    await steps.change({ moveTo: null, stuck: null });
    await steps.releaseOthers(await steps.inspect());
  });
}
