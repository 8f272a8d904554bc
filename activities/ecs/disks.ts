/** Activities for the disk files of guests in Pangu. */
import { hasCode, unless } from '../../services/base/errors.ts';
import { cloneDisk, layoutOf, listImages, Machines } from '../../services/ecs/client.ts';
import { EcsError, imagePath, type Machine, snapshotPath } from '../../services/ecs/contract.ts';
import type { DiskLayout } from '../../services/ecs/core/disk-layout.ts';
import type { Create } from '../../services/ecs/work-contract.ts';
import { beating } from '../beating.ts';
import type { EcsServices } from './services.ts';

/** Source of a disk clone: a closed file, or the disk of the guest with this name. */
export type DiskSource = { path: string } | { machine: string };

export interface Origin extends DiskLayout {
  /** Display name. */
  name: string;
  source: DiskSource;
  bytes: number;
  /** The guest that owns the source disk or snapshot. */
  machine?: Machine;
}

/** Retries while the disk is busy: a crashed keeper leaves it open for some seconds. */
const BUSY = { pauseMs: 500, triesMax: 60 };

export function createDiskActivities(services: EcsServices) {
  const { pangu } = services;
  const machines = new Machines(services.nuwa);

  const cloneOnce = async (source: DiskSource, to: string): Promise<string | undefined> =>
    'path' in source
      ? void (await pangu.clone(source.path, to, { parents: true }))
      : await cloneDisk(services, await machines.get(source.machine), to);

  return {
    /** Failures: UnknownImage, UnknownMachine, UnknownSnapshot, BadImage, NotPossible. */
    async findMachineOrigin({ image, from }: Pick<Create, 'image' | 'from'>): Promise<Origin> {
      if (!from) {
        const path = imagePath(image!);
        const layout = await layoutOf(pangu, path).catch(unless('ENOENT'));
        if (layout) return { ...layout, name: image!, source: { path } };
        const known = (await listImages(pangu)).map(({ name }) => name).join(', ');
        const advice = known ? `the images are ${known}` : 'make one with: feitian ecs image build debian';
        throw new EcsError('UnknownImage', `there is no image ${image}; ${advice}`);
      }
      const machine = await machines.get(from.machine);
      if (machine.phase) throw new EcsError('NotPossible', `${machine.name} is being made or removed`);
      const { snapshot } = from;
      // A clone has the same kind (VM or container) as its source, so there is no need to read the layout of a disk that is in use.
      const layout = machine.engine === 'container' ? { isBootable: false, root: { offset: 0, bytes: 0 } } : { isBootable: true };
      if (snapshot === undefined)
        return { ...layout, name: machine.name, source: { machine: machine.name }, bytes: machine.diskBytes, machine };
      const found = machine.snapshots.find(({ name }) => name === snapshot);
      if (!found)
        throw new EcsError('UnknownSnapshot', `${machine.name} has no snapshot ${snapshot}; see: feitian ecs status ${machine.name}`);
      return {
        ...layout,
        name: `${machine.name}@${snapshot}`,
        source: { path: snapshotPath(machine, snapshot) },
        bytes: found.bytes,
        machine,
      };
    },

    /** Does nothing if `to` exists. @returns why a running guest could not sync before the clone, or null. Failures: NotPossible. */
    cloneMachineDisk: ({ source, to, bytesMax }: { source: DiskSource; to: string; bytesMax: number }): Promise<string | null> =>
      beating(async ({ sleep }) => {
        for (let tries = 1; ; tries++) {
          try {
            const unsynced = (await cloneOnce(source, to).catch(unless('EEXIST'))) ?? null;
            if ((await pangu.stat(to)).size > bytesMax)
              throw new EcsError('NotPossible', 'the disk has grown while it was cloned; try again');
            return unsynced;
          } catch (error) {
            if (hasCode(error, 'EBUSY') && tries < BUSY.triesMax) await sleep(BUSY.pauseMs);
            else if (hasCode(error, 'EBUSY', 'ENOENT', 'EDQUOT', 'ENOSPC'))
              throw new EcsError('NotPossible', `the disk was not cloned: ${error.message}`);
            else throw error;
          }
        }
      }),

    removeMachineFile: ({ path, skipTrash }: { path: string; skipTrash: boolean }): Promise<void> =>
      pangu.rm(path, { force: true, skipTrash }),
  };
}
