import { eq, sql } from 'drizzle-orm';
import { type Database, inTransaction, type Queryable, rows } from '../../base/database.ts';
import { ignoreCodes } from '../../base/errors.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Content } from '../store-contract.ts';
import { files } from '../tables.ts';

/** Pangu path of a data file, with 4,096 files per directory. It holds the bytes of one object or part, or is a *pack* of small objects. */
export const pathOfFile = (id: number): string => `/.oss/${Math.floor(id / 4_096)}/${id}`;

/** An unreferenced file is deleted after this idle time. It exceeds the time between storing a request's last byte and committing its reference. */
export const UNUSED_FILE_MS = 3_600_000;

export async function newFile(db: Queryable, isPack: boolean): Promise<number> {
  const [row] = await db.insert(files).values({ isPack }).returning({ id: files.id });
  return row!.id;
}

export async function touchFile(db: Queryable, id: number): Promise<void> {
  await db.update(files).set({ touchedAt: sql`now()` }).where(eq(files.id, id));
}

/** Collects changes to the reference counts and live bytes of data files. */
export class FileReferences {
  readonly #changes = new Map<number, { id: number; references: number; bytes: number }>();

  add({ extents }: Pick<Content, 'extents'>, sign: 1 | -1): void {
    for (const [id, , length] of extents) {
      const change = this.#changes.get(id) ?? { id, references: 0, bytes: 0 };
      change.references += sign;
      change.bytes += sign * length;
      this.#changes.set(id, change);
    }
  }

  /** Must run in the transaction that changes the referring rows. */
  async apply(tx: Queryable): Promise<void> {
    const changes = [...this.#changes.values()].filter(({ references, bytes }) => references !== 0 || bytes !== 0);
    if (changes.length === 0) return;
    const asked = sql`jsonb_to_recordset(${JSON.stringify(changes)}::jsonb) as asked (id bigint, "references" int, bytes bigint)`;
    // Lock in id order, to avoid deadlocks.
    if (changes.length > 1)
      await tx.execute(sql`select from oss.files where id in (select id from ${asked}) order by id for no key update`);
    const found = await rows(
      tx,
      sql`
        update oss.files f
        set reference_count = f.reference_count + asked."references", live_bytes = f.live_bytes + asked.bytes, touched_at = now()
        from ${asked} where f.id = asked.id returning f.id`,
    );
    // A file was garbage-collected, because it stayed unreferenced for too long after its bytes were stored.
    if (found.length !== changes.length) throw new Error('a file with bytes of this object was deleted');
  }
}

/** Deletes a batch of unreferenced files. @returns how many; 0 if there are none left */
export function deleteUnused(db: Database, pangu: Pick<PanguClient, 'unlink'>, unusedMs = UNUSED_FILE_MS): Promise<number> {
  return inTransaction(db, async (tx) => {
    const unused = await rows<{ id: number }>(
      tx,
      sql`
        select id from oss.files where reference_count = 0 and touched_at < now() - ${unusedMs} * interval '1 millisecond'
        order by touched_at limit 100 for update skip locked`,
    );
    // Delete the files before their rows, so that no file is leaked.
    await Promise.all(unused.map(({ id }) => pangu.unlink(pathOfFile(id), { skipTrash: true }).catch(ignoreCodes('ENOENT'))));
    for (const { id } of unused) await tx.delete(files).where(eq(files.id, id));
    return unused.length;
  });
}
