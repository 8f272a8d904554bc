/** A loop of Dayu's agent that deletes this node's directories of removed volumes. A removed volume keeps its record in Nuwa, without a `node`. */
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { systemClock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { volumeSetsPath } from '../core/volumes.ts';
import { applicationPaths } from './paths.ts';
import { VolumeDirectories } from './volume-directories.ts';
import { childrenOf, parseVolumeSet } from './volume-sets.ts';

const POLL_MS = 60_000;

type Nuwa = Pick<NuwaClient, 'list'>;

export function deleteRemovedVolumes(directory: string, nuwa: Nuwa, log: Logger): Loop {
  const round = (): Promise<void> => deleteRemovedOnce(directory, nuwa, log);
  return startLoop({ name: 'removed-volumes', intervalMs: POLL_MS, clock: systemClock, log, round });
}

export async function deleteRemovedOnce(directory: string, nuwa: Nuwa, log: Logger): Promise<void> {
  for (const application of await namesIn(directory))
    for (const role of await namesIn(applicationPaths(directory, application).volumes(''))) {
      const directories = new VolumeDirectories(applicationPaths(directory, application).volumes(role));
      for (const { path, value } of await childrenOf(nuwa, join(volumeSetsPath(application), role))) {
        const { node, generation } = parseVolumeSet(value);
        const number = Number(basename(path));
        if (node === undefined && (await directories.removeBefore(number, generation)))
          log.info({ application, role, number }, 'volume.deleted');
      }
    }
}

const namesIn = (directory: string): Promise<string[]> => readdir(directory).catch(() => []);
