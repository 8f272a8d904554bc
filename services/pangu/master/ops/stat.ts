import { sql } from 'drizzle-orm';
import { parsePath } from '../../core/path.ts';
import type { MasterContext } from '../context.ts';
import { requireWholePath, resolveLastInodes, statOf } from '../tree/inodes.ts';

/** Returns the metadata of a file or directory. Concurrent calls share one SQL statement if the master batches requests. */
export async function stat({ db, batched }: MasterContext, { path }: { path: string }) {
  const parsed = parsePath(path);
  const { names } = parsed;
  const found = batched ? await batched.stat.add(names) : (await resolveLastInodes(db, [names], sql``))[0]!;
  return statOf(requireWholePath(found, parsed, path));
}
