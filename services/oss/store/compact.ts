import { sql } from 'drizzle-orm';
import { type Database, inTransaction, rows } from '../../base/database.ts';
import type { Extent } from '../store-contract.ts';
import { FileReferences, UNUSED_FILE_MS } from './files.ts';
import { PACK_BYTES_MAX, type Packs } from './packs.ts';
import type { Reader } from './read.ts';
import { VERSION_COLUMNS, type VersionRow } from './version-row.ts';

/** A pack (a Pangu file shared by small objects) is compacted when less than this fraction of it is live. */
const LIVE_SHARE_MIN = 0.5;
const BATCH_OBJECTS = 100;

interface CompactContext {
  db: Database;
  packs: Pick<Packs, 'append' | 'touch'>;
  reader: Pick<Reader, 'read'>;
}

/**
 * One step of compaction: copies a batch of live objects out of the emptiest pack, which garbage collection deletes once it has no references.
 * @returns what was copied; undefined if no pack needs compaction
 */
export async function compact(context: CompactContext): Promise<{ objects: number; bytes: number } | undefined> {
  const { db, packs, reader } = context;
  const pack = await emptiestPack(context);
  if (!pack) return undefined;
  const found = await rows<VersionRow & { bucket: number }>(
    db,
    sql`select v.bucket, ${VERSION_COLUMNS} from oss.versions v where v.pack = ${pack.id} limit ${BATCH_OBJECTS}`,
  );
  const moved = await Promise.all(found.map(async (row) => ({ row, to: await packs.append((await reader.read(row)) as Buffer) })));
  await inTransaction(db, async (tx) => {
    const references = new FileReferences();
    for (const { row, to } of moved) {
      const extents: readonly Extent[] = [to];
      const changed = await rows(
        tx,
        sql`
          update oss.versions set extents = ${JSON.stringify(extents)}::jsonb, pack = ${to[0]}
          where bucket = ${row.bucket} and key = ${row.key} and sequence = ${row.sequence} and pack = ${pack.id} returning sequence`,
      );
      // The object was removed meanwhile.
      if (changed.length === 0) continue;
      references.add(row, -1);
      references.add({ extents }, 1);
    }
    await references.apply(tx);
  });
  return { objects: moved.length, bytes: moved.reduce((sum, { row }) => sum + row.size, 0) };
}

export async function emptiestPack({ db, packs }: Pick<CompactContext, 'db' | 'packs'>): Promise<{ id: number } | undefined> {
  await packs.touch();
  // A killed process never recorded the size of its pack, so assume the maximum.
  await db.execute(sql`
    update oss.files set bytes = ${PACK_BYTES_MAX}
    where is_pack and bytes is null and reference_count > 0 and touched_at < now() - ${UNUSED_FILE_MS} * interval '1 millisecond'`);
  const [pack] = await rows<{ id: number }>(
    db,
    sql`
      select id from oss.files where is_pack and reference_count > 0 and bytes is not null and live_bytes < bytes * ${LIVE_SHARE_MIN}::float8
      and exists (select from oss.versions where pack = files.id)
      order by live_bytes::float8 / bytes limit 1`,
  );
  return pack;
}
