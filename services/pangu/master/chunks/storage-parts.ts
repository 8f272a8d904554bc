/**
 * Access to `pangu.parts`. A part is the database, Nuwa, Temporal or a disk. Each has a mark (an id and a growing generation), which shows whether it
 * was restored from an older copy or belongs to another cluster (core/storage-mark.ts).
 */
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { newId } from '../../../base/ids.ts';
import type { StorageMark } from '../../core/storage-mark.ts';

const DATABASE = 'database';

const MARK = sql`storage as id, generation, (extract(epoch from at) * 1000)::float8 as "atMs"`;

/** The database's own mark; undefined until the first master has created one. */
export async function databaseMarkIfAny(db: Queryable): Promise<StorageMark | undefined> {
  const [found] = await rows<StorageMark>(db, sql`select ${MARK} from pangu.parts where name = ${DATABASE}`);
  return found;
}

/** The database's own mark; created if it does not exist. */
export async function databaseMark(db: Queryable): Promise<StorageMark> {
  const found = await databaseMarkIfAny(db);
  if (found) return found;
  await db.execute(
    sql`insert into pangu.parts (name, storage, generation) values (${DATABASE}, ${newId('storage')}, 1) on conflict do nothing`,
  );
  return databaseMark(db);
}

/** Increases the database's generation. After this is committed, send the mark to all other parts. */
export async function raiseGeneration(db: Queryable): Promise<StorageMark> {
  await databaseMark(db);
  const [raised] = await rows<StorageMark>(
    db,
    sql`update pangu.parts set generation = generation + 1, at = now() where name = ${DATABASE} returning ${MARK}`,
  );
  return raised!;
}

export interface ConfirmedPart {
  name: string;
  /** The node, if the part is a disk. `claimed`: an operator has declared that the part belongs to this cluster, whatever its mark. */
  node: string | null;
  generation: number;
  claimed: boolean;
}

/** The generation that each other part has confirmed, by name. */
export async function confirmedParts(db: Queryable): Promise<Map<string, ConfirmedPart>> {
  const found = await rows<ConfirmedPart>(db, sql`select name, node, generation, claimed from pangu.parts where name <> ${DATABASE}`);
  return new Map(found.map((part) => [part.name, part]));
}

export async function confirmPart(db: Queryable, part: { name: string; node?: string; generation: number }): Promise<void> {
  const { name, node = null, generation } = part;
  await db.execute(sql`
    insert into pangu.parts (name, node, generation) values (${name}, ${node}, ${generation})
    on conflict (name) do update set node = excluded.node, generation = excluded.generation, at = now(), claimed = false`);
}

export const diskPart = (disk: string): string => `disk/${disk}`;
