/**
 * A backup copies chunks one at a time, so the disk of a running ECS guest would be inconsistent. Each disk is therefore cloned while the tables are
 * dumped, and a restore replaces the disk with its clone.
 */
import { sql } from 'drizzle-orm';
import { type Database, inTransaction, rows } from '../../services/base/database.ts';
import { ignoreCodes, messageOf } from '../../services/base/errors.ts';
import { inParallel } from '../../services/base/in-parallel.ts';
import type { Logger } from '../../services/base/log.ts';
import { cloneDisk, type DiskServices, Guests } from '../../services/ecs/client.ts';
import { DISKS_DIRECTORY, directoryOf } from '../../services/ecs/contract.ts';
import { discardChunks } from '../../services/pangu/master/chunks/chunks.ts';
import { findInode } from '../../services/pangu/master/tree/inodes.ts';

const cloneName = (backupId: string): string => `backup-${backupId}`;
const PARALLEL_MAX = 8;

/**
 * Runs `readTables` while the clones exist. The caller must have suspended chunk deletion. Guests that are being created or removed (those with a
 * `phase`) are skipped. A failed clone is logged, and the restore reports it.
 */
export async function withClonedDisks<T>(
  services: DiskServices & { log: Logger },
  backupId: string,
  readTables: () => Promise<T>,
): Promise<T> {
  const { nuwa, pangu, log } = services;
  const guests = await new Guests(nuwa).list();
  if (guests.length === 0) return await readTables();
  const removeClones = async (): Promise<void> => {
    for (const { path } of await pangu.glob(`${DISKS_DIRECTORY}/*/${cloneName('*')}`))
      await pangu.rm(path, { force: true, skipTrash: true });
  };
  await removeClones(); // left by a killed attempt
  try {
    await inParallel(
      guests.filter(({ phase }) => phase === undefined),
      PARALLEL_MAX,
      (guest) =>
        cloneDisk(services, guest, `${directoryOf(guest)}/${cloneName(backupId)}`).then(
          () => {},
          (error) => log.warn({ machine: guest.name, error: messageOf(error) }, 'backup.disk_not_cloned'),
        ),
    );
    return await readTables();
  } finally {
    await removeClones();
  }
}

/** Replaces each disk with its clone in freshly restored tables. Idempotent. @returns the guests whose disks have no clone in the backup */
export function replaceDisksWithClones(db: Database, backupId: string): Promise<string[]> {
  return inTransaction(db, async (tx) => {
    const root = await findInode(tx, DISKS_DIRECTORY).catch(ignoreCodes('ENOENT'));
    if (!root) return [];
    // The clone's name is also set as the new disk's owner, so that a second run recognises the disk as replaced.
    const nameOfClone = cloneName(backupId);
    const disks = await rows<{ directory: string; disk: string; owner: string; clone: string | null }>(
      tx,
      sql`select d.name as directory, f.id as disk, f.owner, c.id as clone
        from pangu.inodes d join pangu.inodes f on f.parent = d.id and f.name = 'disk'
        left join pangu.inodes c on c.parent = d.id and c.name = ${nameOfClone}
        where d.parent = ${root.id} order by d.name`,
    );
    for (const { disk, clone } of disks.filter((each) => each.clone !== null)) {
      const chunks = await rows<{ id: string }>(tx, sql`select id from pangu.chunks where file = ${disk}`);
      await discardChunks(
        tx,
        chunks.map(({ id }) => id),
      );
      await tx.execute(sql`update pangu.inodes set parent = null, deleted_at = to_timestamp(0), epoch = epoch + 1 where id = ${disk}`);
      await tx.execute(sql`update pangu.inodes set name = 'disk', owner = ${nameOfClone} where id = ${clone}`);
    }
    return disks.filter(({ clone, owner }) => clone === null && owner !== nameOfClone).map(({ directory }) => directory.split('.')[0]!);
  });
}
