import { sql } from 'drizzle-orm';
import { parsePath } from '../../core/path.ts';
import type { MasterContext } from '../context.ts';
import { requireWholePath, resolveLastInodes, statOf } from '../tree/inodes.ts';

/** Returns the metadata of a file or directory; `found` may be only an ancestor. With `batched`, concurrent calls share one SQL statement. */
export async function stat({ db, batched }: MasterContext, { path }: { path: string }) {
  const parsed = parsePath(path);
  const { names } = parsed;
  const found = batched ? await batched.stat.add(names) : (await resolveLastInodes(db, [names], sql``))[0]!;
  return statOf(requireWholePath(found, parsed, path));
}
