import { newId } from '../../../services/base/ids.ts';
import { Guests, layoutOf } from '../../../services/ecs/client.ts';
import { diskPath, EcsError, type Guest, snapshotPath } from '../../../services/ecs/contract.ts';
import { snapshotSchema } from '../../../services/ecs/work-contract.ts';
import { type ClusterConnection, usePangu } from '../../connect/cluster.ts';
import { type ExportedDisk, exportDisk, refuseExisting } from '../../images/export-disk.ts';
import { say } from '../../terminal/action.ts';
import { parseDiskName, runGuestWorkflow, summaryOf } from './work.ts';

/** `feitian ecs export`: writes the disk `NAME[@SNAPSHOT]` to a file. A running guest gets a temporary snapshot. @returns undefined after Ctrl-C */
export async function exportGuest(
  connection: ClusterConnection,
  dir: string,
  disk: string,
  file: string,
): Promise<ExportedDisk | undefined> {
  const { machine: name, snapshot } = parseDiskName(disk);
  const guest = await new Guests(connection.nuwa).get(name);
  if (snapshot !== undefined) {
    if (!guest.snapshots.some((each) => each.name === snapshot))
      throw new EcsError('UnknownSnapshot', `${name} has no snapshot ${snapshot}; see: feitian ecs status ${name}`);
    return await saveDisk(connection, guest, snapshotPath(guest, snapshot), file);
  }
  if (guest.node === undefined && !guest.phase) return await saveDisk(connection, guest, diskPath(guest), file);
  await refuseExisting(file);
  const temporary = {
    machine: name,
    snapshot: `export-${newId()
      .toLowerCase()
      .replace(/[^a-z0-9]/g, '')
      .slice(-6)}`,
  };
  const made = await runGuestWorkflow(dir, 'ecsSnapshot', snapshotSchema, temporary);
  const cleanupAdvice = `the snapshot stays; remove it with: feitian ecs remove ${name}@${temporary.snapshot}`;
  if (!made) return void say(`no file is written, and ${cleanupAdvice}`);
  say(summaryOf(made));
  try {
    return await saveDisk(connection, guest, snapshotPath(guest, temporary.snapshot), file);
  } finally {
    await runGuestWorkflow(dir, 'ecsSnapshot', snapshotSchema, { ...temporary, remove: true }).catch(() => say(cleanupAdvice));
  }
}

/** Writes the disk to `file`. For a container, only the file system is written, without the partition table: it has outgrown its partition. */
function saveDisk(connection: ClusterConnection, guest: Guest, path: string, file: string): Promise<ExportedDisk> {
  return usePangu(connection, async (pangu) => {
    const offset = guest.engine === 'container' ? (await layoutOf(pangu, path)).root!.offset : 0;
    return await exportDisk(pangu, path, file, { offset });
  });
}
