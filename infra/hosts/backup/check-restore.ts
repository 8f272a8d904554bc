/** What `init --restore` checks before it copies anything. */

import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { bytesOf, isLeftOut, type Manifest } from '../../../services/backup/core/manifest.ts';
import { spaceForFiles } from '../../../services/base/disk-reserve.ts';
import { measureDisk } from '../../../services/base/measure-disk.ts';
import { assertLoadable } from '../../backup/load-database.ts';
import type { Host } from '../../directory/host-file.ts';
import { ClusterError } from '../../errors.ts';
import { ensureTemporalCli } from '../../setup/temporal.ts';
import { ensureServerPrograms } from '../../setup/temporal-server.ts';
import { TEMPORAL_VERSION, versionProblem } from '../../setup/temporal-versions.ts';
import { formatBytes } from '../../terminal/units.ts';

/** An estimate of the size of tables with their indexes, relative to their compressed dump. */
const TABLE_FACTOR = 10;
/** Chunk servers keep a part of each disk free. */
const CHUNK_FACTOR = 1.1;

export async function assertRestorable({ parts: { postgres, temporal } }: Manifest): Promise<void> {
  assertLoadable(postgres);
  if ('files' in temporal) await ensureTemporalCli();
  if (!('databases' in temporal)) return;
  if (versionProblem(temporal.version, TEMPORAL_VERSION))
    throw new ClusterError(
      'BadConfig',
      `Temporal ${TEMPORAL_VERSION} cannot read a backup of ${temporal.version}; restore it with the version of Feitian that made it, and upgrade then`,
    );
  await ensureServerPrograms(temporal.version);
}

export const disksOf = ({ variables }: Host): string[] | undefined => variables.FEITIAN_DISKS?.split(',');

export async function assertRoom(host: Host, { parts: { postgres, temporal, files } }: Manifest): Promise<void> {
  const { layout, member } = host;
  const tableBytes = TABLE_FACTOR * (bytesOf(postgres) + bytesOf(temporal));
  const [device, freeForTables] = await freeSpaceAt(layout.dataOf('postgres'));
  if (freeForTables < tableBytes)
    throw new ClusterError(
      'BadConfig',
      `the backup's tables need about ${formatBytes(tableBytes)}, and ${layout.dir} has ${formatBytes(freeForTables)} free; choose another --dir`,
    );
  const disks = new Map(await Promise.all((disksOf(host) ?? [layout.dataOf('pangu-chunk', member.name)]).map(freeSpaceAt)));
  const freeBytes = [...disks.values()].reduce((sum, bytes) => sum + bytes, disks.has(device) ? -tableBytes : 0);
  const fileBytes = isLeftOut(files) ? 0 : Math.ceil(CHUNK_FACTOR * files.bytes);
  if (freeBytes < fileBytes)
    throw new ClusterError(
      'BadConfig',
      `one replica of all files must fit on the first host. They need ${formatBytes(fileBytes)}, and it has ${formatBytes(freeBytes)} free; give it more with --disk`,
    );
}

async function freeSpaceAt(path: string): Promise<[device: number, bytes: number]> {
  const found = await stat(path).catch(() => undefined);
  if (!found) return await freeSpaceAt(dirname(path));
  return [found.dev, spaceForFiles(await measureDisk(path))];
}
