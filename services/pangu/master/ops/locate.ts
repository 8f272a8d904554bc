import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import { locateChunks } from '../chunks/chunks.ts';
import type { MasterContext, Request } from '../context.ts';
import { resolveLogLength } from '../logs/resolve-log-length.ts';

/**
 * Returns the current locations of a file's chunks, for a reader that has the file open. `settle` names a log's open chunk whose length the reader
 * could not get from its primary replica. `settled` in the reply says whether the master has determined that length.
 */
export async function locate(context: MasterContext, { file, near, settle }: Request<'locate'>) {
  const inodes = await rows(context.db, sql`select id from pangu.inodes where id = ${file}`);
  if (inodes.length === 0) throw new PanguError('ENOENT', 'the file was removed');
  const { settled = false, length } = settle === undefined ? {} : await resolveLogLength(context, file, settle);
  const chunks = await locateChunks(context, file, near);
  return { chunks: chunks.map((chunk) => (chunk.chunk === settle && length !== undefined ? { ...chunk, length } : chunk)), settled };
}
