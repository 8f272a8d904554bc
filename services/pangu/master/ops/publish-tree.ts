/** The part of `publish` for directories with subdirectories. */

import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { newId } from '../../../base/ids.ts';
import { TREE_VERSION_END } from '../../../base/part-names.ts';
import { PanguError } from '../../contract.ts';
import { CREATOR_EPOCH } from '../../core/file-version.ts';
import type { Inode } from '../tree/inodes.ts';
import type { InodeMove } from '../tree/move-files.ts';
/** Creates the subdirectories that the names have, with one statement. Their top directories must be new. */
export async function intoSubdirectories(tx: Queryable, moves: readonly InodeMove[], owner: string): Promise<InodeMove[]> {
  const made = new Map<string, { id: string; parent: string; name: string }>();
  const enter = (parent: string, name: string): string => {
    if (!made.has(`${parent}/${name}`)) made.set(`${parent}/${name}`, { id: newId('d'), parent, name });
    return made.get(`${parent}/${name}`)!.id;
  };
  const placed = moves.map(({ source, parent, name }) => {
    const names = name.split('/');
    return { source, name: names.pop()!, parent: names.reduce(enter, parent) };
  });
  if (made.size === 0) return placed;
  const both = placed.find(({ parent, name }) => made.has(`${parent}/${name}`));
  if (both) throw new PanguError('EINVAL', `${both.name} would be a file and a directory`);
  await tx.execute(sql`
    insert into pangu.inodes (id, parent, name, type, state, owner)
    select id, parent, name, 'directory', 'closed', ${owner} from jsonb_to_recordset(${JSON.stringify([...made.values()])}::jsonb) as d (id text, parent text, name text)`);
  return placed;
}

/** Errors: EEXIST unless `existing` is a directory in which a task has written every file. */
export async function checkOnlyTreeFiles(tx: Queryable, existing: Inode, { directory }: { directory: string }): Promise<void> {
  if (existing.type !== 'directory') throw new PanguError('EEXIST', `${directory} is a file`);
  for (let level = [existing.id]; level.length > 0; ) {
    const ids = sql`any(array(select jsonb_array_elements_text(${JSON.stringify(level)}::jsonb)))`;
    // The lock waits for transactions that are adding children, so the next statement sees these.
    await tx.execute(sql`select from pangu.inodes where id = ${ids} for update`);
    const others = await rows<Pick<Inode, 'id' | 'name' | 'type'>>(
      tx,
      sql`
      select id, name, type from pangu.inodes
      where parent = ${ids} and (epoch = ${CREATOR_EPOCH} and digest like ${`%${TREE_VERSION_END}`}) is not true`,
    );
    const file = others.find(({ type }) => type === 'file');
    if (file) throw new PanguError('EEXIST', `${directory} has ${file.name}, which is not the output of a job`);
    level = others.map(({ id }) => id);
  }
}
