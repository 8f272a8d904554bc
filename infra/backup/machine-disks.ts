/**
 * A backup copies chunks one after the other, so it would have the disk of a running machine as it never was. Therefore each disk has a clone beside it while the
 * tables are read, and a restore puts that clone in its place.
 */
import { sql } from 'drizzle-orm';
import { type Database, inTransaction, rows } from '../../services/base/database.ts';
import { messageOf, unless } from '../../services/base/errors.ts';
import { inParallel } from '../../services/base/in-parallel.ts';
import type { Logger } from '../../services/base/log.ts';
import { cloneDisk, type DiskServices, Machines } from '../../services/ecs/client.ts';
import { DISKS_DIRECTORY, directoryOf } from '../../services/ecs/contract.ts';
import { discardChunks } from '../../services/pangu/master/chunks/chunks.ts';
import { find } from '../../services/pangu/master/tree/inodes.ts';

const cloneName = (set: string): string => `backup-${set}`;
const PARALLEL_MAX = 8;

/** Call it while deletions are held, so that the chunks of the clones stay. A disk that can't be cloned does not stop the backup; the restore names it. */
export async function withClonedDisks<T>(services: DiskServices & { log: Logger }, set: string, readTables: () => Promise<T>): Promise<T> {
  const { nuwa, pangu, log } = services;
  const machines = await new Machines(nuwa).list();
  if (machines.length === 0) return await readTables();
  const removeClones = async (): Promise<void> => {
    for (const { path } of await pangu.glob(`${DISKS_DIRECTORY}/*/${cloneName('*')}`))
      await pangu.rm(path, { force: true, skipTrash: true });
  };
  await removeClones(); // of an attempt that was killed
  try {
    await inParallel(
      machines.filter(({ phase }) => phase === undefined),
      PARALLEL_MAX,
      () => true,
      (machine) =>
        cloneDisk(services, machine, `${directoryOf(machine)}/${cloneName(set)}`).then(
          () => {},
          (error) => log.warn({ machine: machine.name, error: messageOf(error) }, 'backup.disk_not_cloned'),
        ),
    );
    return await readTables();
  } finally {
    await removeClones();
  }
}

/** In tables that were just loaded. It can run twice. @returns the machines whose disks the backup does not have as they were at one moment */
export function useClonedDisks(db: Database, set: string): Promise<string[]> {
  return inTransaction(db, async (tx) => {
    const root = await find(tx, DISKS_DIRECTORY).catch(unless('ENOENT'));
    if (!root) return [];
    // It also becomes the owner of the new disk, by which a second run knows it.
    const mark = cloneName(set);
    const disks = await rows<{ directory: string; disk: string; owner: string; clone: string | null }>(
      tx,
      sql`select d.name as directory, f.id as disk, f.owner, c.id as clone
        from pangu.inodes d join pangu.inodes f on f.parent = d.id and f.name = 'disk'
        left join pangu.inodes c on c.parent = d.id and c.name = ${mark}
        where d.parent = ${root.id} order by d.name`,
    );
    for (const { disk, clone } of disks.filter((each) => each.clone !== null)) {
      const chunks = await rows<{ id: string }>(tx, sql`select id from pangu.chunks where file = ${disk}`);
      await discardChunks(
        tx,
        chunks.map(({ id }) => id),
      );
      await tx.execute(sql`update pangu.inodes set parent = null, deleted_at = to_timestamp(0), epoch = epoch + 1 where id = ${disk}`);
      await tx.execute(sql`update pangu.inodes set name = 'disk', owner = ${mark} where id = ${clone}`);
    }
    return disks.filter(({ clone, owner }) => clone === null && owner !== mark).map(({ directory }) => directory.split('.')[0]!);
  });
}
