import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import type { Inode } from './inodes.ts';

export type Child = Pick<Inode, 'id' | 'parent' | 'name' | 'type' | 'kind' | 'state' | 'size' | 'epoch' | 'digest'>;

/** The entries of one directory with these names, in the same order. For many names this is faster than `walkPaths`, which also returns ancestors. */
export async function childrenOf(db: Queryable, directory: string, names: readonly string[]): Promise<(Child | undefined)[]> {
  const found = await rows<Child & { position: number }>(
    db,
    sql`
      select wanted.position::int, i.id, i.parent, i.name, i.type, i.kind, i.state, i.size, i.epoch, i.digest
      from jsonb_array_elements_text(${JSON.stringify(names)}::jsonb) with ordinality as wanted (name, position)
      cross join lateral (select * from pangu.inodes where inodes.parent = ${directory} and inodes.name = wanted.name limit 1) i`,
  );
  const children: (Child | undefined)[] = names.map(() => undefined);
  for (const { position, ...child } of found) children[position - 1] = child;
  return children;
}
