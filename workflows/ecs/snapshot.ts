/** Creates or removes a snapshot of a guest's disk. A new one counts against the quota, which `steps.enlarge` checks as it updates the record. */
import { CancellationScope } from '@temporalio/workflow';
import { EcsError, snapshotPath } from '../../services/ecs/contract.ts';
import { type GuestResult, snapshotSchema } from '../../services/ecs/work-contract.ts';
import { withGuest } from './guest-steps.ts';
import { longActivity, quickActivity } from './run.ts';

const SNAPSHOTS_MAX = 200;

export function ecsSnapshot(document: unknown): Promise<GuestResult> {
  return withGuest(snapshotSchema, document, async (steps, { snapshot = utcTimestamp(), remove }) => {
    const { name, snapshots, diskBytes } = steps.guest;
    const path = snapshotPath(steps.guest, snapshot);
    const others = snapshots.filter((each) => each.name !== snapshot);
    const removeFile = (skipTrash: boolean) =>
      quickActivity.removeMachineFile.executeWithOptions(
        { summary: skipTrash ? 'remove any partial snapshot' : `remove the snapshot ${snapshot}` },
        [{ path, skipTrash }],
      );
    if (remove) {
      if (others.length === snapshots.length)
        throw new EcsError('UnknownSnapshot', `${name} has no snapshot ${snapshot}; see: feitian ecs status ${name}`);
      await CancellationScope.nonCancellable(() => steps.change({ snapshots: others }).then(() => removeFile(false)));
      return `${name}@${snapshot} is removed`;
    }
    if (others.length < snapshots.length)
      throw new EcsError('SnapshotExists', `there is a snapshot ${name}@${snapshot} already; choose another name`);
    if (snapshots.length >= SNAPSHOTS_MAX)
      throw new EcsError('NotPossible', `a guest can have ${SNAPSHOTS_MAX} snapshots; remove one first`);

    // A workflow that was terminated may have left a file of this name, with older data.
    await removeFile(true);
    try {
      const syncProblem = await longActivity.cloneMachineDisk.executeWithOptions(steps.step(`take the snapshot ${snapshot}`), [
        { source: { machine: name }, to: path, bytesMax: diskBytes },
      ]);
      await steps.enlarge({ snapshots: [...snapshots, { name: snapshot, bytes: diskBytes, atMs: Date.now() }] });
      const note = syncProblem ? `. The guest could not sync first (${syncProblem}), so it is as after a power cut` : '';
      return { snapshot, summary: `${name}@${snapshot} is made${note}` };
    } catch (error) {
      await CancellationScope.nonCancellable(() => removeFile(true));
      throw error;
    }
  });
}

const utcTimestamp = (): string => new Date().toISOString().replace(/[-:]/g, '').replace('T', '-').slice(0, 15);
