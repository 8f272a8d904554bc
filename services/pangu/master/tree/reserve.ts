import { sql } from 'drizzle-orm';
import type { Queryable } from '../../../base/database.ts';
import { parsePath } from '../../core/path.ts';
import { nextReservedSize } from '../../core/reserve.ts';
import { type Inode, walkPaths } from './inodes.ts';
import { lockTightestQuota, overQuota } from './quotas.ts';

/**
 * The directory whose quotas apply to a file, and the size that they already count. A file written in mode `w` is hidden, without a parent, until it
 * is closed at its `target` path. So the size already counted is that of the file that it will replace.
 */
export async function quotaPositionOf(
  db: Queryable,
  { parent, target, size }: Pick<Inode, 'parent' | 'target' | 'size'>,
): Promise<{ directory: string; counted: number } | undefined> {
  if (parent) return { directory: parent, counted: size };
  if (!target) return undefined;
  const { names } = parsePath(target);
  const [inodes] = await walkPaths(db, [names]);
  const directory = inodes![names.length - 1];
  return directory && { directory: directory.id, counted: inodes![names.length]?.size ?? 0 };
}

/**
 * Bytes of a log or random-access file are acknowledged before masters know them, so the writer reserves quota in advance: for a size of at least
 * `wanted`, but never beyond `lengthMax`, the end of its current chunk. Call it in a transaction that has locked the file's row. Returns the size up
 * to which the file may grow without another call; undefined if no quota limits its bytes. Errors: EDQUOT.
 */
export async function reserveQuotaBytes(
  tx: Queryable,
  file: Inode,
  { wanted, lengthMax }: { wanted: number; lengthMax: number },
): Promise<number | undefined> {
  const position = await quotaPositionOf(tx, file);
  const quota = position && (await lockTightestQuota(tx, position.directory));
  if (!quota) return undefined;
  const counted = Math.max(position.counted, file.reserved ?? 0);
  const leftBytes = quota.max - quota.bytes;
  const refusal = () => overQuota({ path: quota.path, limit: 'bytes', max: quota.max, wanted: quota.bytes + wanted - counted });
  if (!file.parent) {
    // Nothing is reserved for a hidden file: the quota is checked again when it appears.
    const most = counted + Math.max(leftBytes, 0);
    if (wanted > most) throw refusal();
    return Math.max(wanted, Math.min(most, lengthMax));
  }
  const reserved = nextReservedSize({ counted, wanted, leftBytes, lengthMax });
  if (reserved === undefined) throw refusal();
  if (reserved !== file.reserved) await tx.execute(sql`update pangu.inodes set reserved = ${reserved} where id = ${file.id}`);
  return reserved;
}
