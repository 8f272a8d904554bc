import { sql } from 'drizzle-orm';
import { parsePath } from '../../core/path.ts';
import type { MasterContext } from '../context.ts';
import { atEnd, statOf, walkToEnds } from '../tree/inodes.ts';

/** Returns the metadata of a file or directory. Concurrent calls share one SQL statement if the master batches requests. */
export async function stat({ db, batched: together }: MasterContext, { path }: { path: string }) {
  const parsed = parsePath(path);
  const { names } = parsed;
  const found = together ? await together.stat.add(names) : (await walkToEnds(db, [names], sql``))[0]!;
  return statOf(atEnd(found, parsed, path));
}
