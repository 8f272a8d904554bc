/** Activities for the disk files of guests in Pangu. */
import { hasCode, ignoreCodes } from '../../services/base/errors.ts';
import { cloneDisk, Guests, layoutOf, listImages } from '../../services/ecs/client.ts';
import { EcsError, type Guest, imagePath, snapshotPath } from '../../services/ecs/contract.ts';
import type { DiskLayout } from '../../services/ecs/core/disk-layout.ts';
import type { Create } from '../../services/ecs/work-contract.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { EcsServices } from './services.ts';

/** Source of a disk clone: a closed Pangu file, or the disk of the guest with this name. */
export type DiskSource = { path: string } | { machine: string };

export interface Origin extends DiskLayout {
  name: string;
  source: DiskSource;
  bytes: number;
  /** The guest that owns the source disk or snapshot. */
  machine?: Guest;
}

/** Retries while the disk is busy: a crashed keeper leaves it open for some seconds. */
const BUSY_RETRY = { pauseMs: 500, triesMax: 60 };

export function createDiskActivities(services: EcsServices) {
  const { pangu } = services;
  const guests = new Guests(services.nuwa);

  const cloneOnce = async (source: DiskSource, to: string): Promise<string | undefined> =>
    'path' in source
      ? void (await pangu.clone(source.path, to, { parents: true }))
      : await cloneDisk(services, await guests.get(source.machine), to);

  return {
    /** Finds what a new guest's disk is cloned from. Failures: UnknownImage, UnknownMachine, UnknownSnapshot, BadImage, NotPossible. */
    async findMachineOrigin({ image, from }: Pick<Create, 'image' | 'from'>): Promise<Origin> {
      if (!from) {
        const path = imagePath(image!);
        const layout = await layoutOf(pangu, path).catch(ignoreCodes('ENOENT'));
        if (layout) return { ...layout, name: image!, source: { path } };
        const known = (await listImages(pangu)).map(({ name }) => name).join(', ');
        const advice = known ? `the images are ${known}` : 'make one with: feitian ecs image build debian';
        throw new EcsError('UnknownImage', `there is no image ${image}; ${advice}`);
      }
      const guest = await guests.get(from.machine);
      if (guest.phase) throw new EcsError('NotPossible', `${guest.name} is being made or removed`);
      const { snapshot } = from;
      // A clone has the same kind (VM or container) as its source, so there is no need to read the layout of a disk that is in use.
      const layout = guest.engine === 'container' ? { isBootable: false, root: { offset: 0, bytes: 0 } } : { isBootable: true };
      if (snapshot === undefined)
        return { ...layout, name: guest.name, source: { machine: guest.name }, bytes: guest.diskBytes, machine: guest };
      const found = guest.snapshots.find(({ name }) => name === snapshot);
      if (!found) throw new EcsError('UnknownSnapshot', `${guest.name} has no snapshot ${snapshot}; see: feitian ecs status ${guest.name}`);
      return {
        ...layout,
        name: `${guest.name}@${snapshot}`,
        source: { path: snapshotPath(guest, snapshot) },
        bytes: found.bytes,
        machine: guest,
      };
    },

    /** Clones a disk, unless `to` exists. @returns why a running guest could not sync before the clone, or null. Failures: NotPossible. */
    cloneMachineDisk: ({ source, to, bytesMax }: { source: DiskSource; to: string; bytesMax: number }): Promise<string | null> =>
      withHeartbeats(async ({ sleep }) => {
        for (let tries = 1; ; tries++) {
          try {
            const syncProblem = (await cloneOnce(source, to).catch(ignoreCodes('EEXIST'))) ?? null;
            if ((await pangu.stat(to)).size > bytesMax)
              throw new EcsError('NotPossible', 'the disk has grown while it was cloned; try again');
            return syncProblem;
          } catch (error) {
            if (hasCode(error, 'EBUSY') && tries < BUSY_RETRY.triesMax) await sleep(BUSY_RETRY.pauseMs);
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
