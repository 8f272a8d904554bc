import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';
import { type GlobSource, glob } from '../../client/glob.ts';
import { childPath } from '../../core/path.ts';
import { findInode, INODE_COLUMNS, type Inode, statOf } from './inodes.ts';

type Entry = ReturnType<typeof statOf> & { path: string };

/** `stat` and `glob` as in Pangu's client, but inside a transaction. Paths have no `pangu://`. */
export function fileFinder(db: Queryable): { stat(path: string): Promise<Entry>; glob(pattern: string): Promise<Entry[]> } {
  const source: GlobSource<Entry> = {
    cluster: '',
    stat: async (path) => ({ ...statOf(await findInode(db, path)), path }),
    async *readdir(path) {
      const { id } = await findInode(db, path);
      for (const inode of await rows<Inode>(db, sql`select ${INODE_COLUMNS} from pangu.inodes i where i.parent = ${id}`))
        yield { ...statOf(inode), path: childPath(path, inode.name) };
    },
  };
  return { stat: source.stat, glob: (pattern) => glob(source, pattern) };
}
