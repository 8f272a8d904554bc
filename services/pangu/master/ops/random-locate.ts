import { sql } from 'drizzle-orm';
import { rows } from '../../../base/database.ts';
import { PanguError } from '../../contract.ts';
import type { MasterContext } from '../context.ts';
import { RANDOM_COLUMNS, type RandomChunkRow, toRandomLocation } from '../random/random-rows.ts';

/** Returns a random-access file's size and the locations of the chunks at `indexes`. One statement reads both, so that they are consistent. */
export async function randomLocate(context: MasterContext, { file, indexes }: { file: string; indexes: number[] }) {
  const found = await rows<{ size: number; state: string } & Partial<RandomChunkRow>>(
    context.db,
    sql`
      select i.size, i.state, located.* from pangu.inodes i left join lateral (
        select ${RANDOM_COLUMNS} from pangu.chunks c
        where c.file = i.id and c.length > 0 and c.index in (select jsonb_array_elements_text(${JSON.stringify(indexes)}::jsonb)::int)
      ) located on true
      where i.id = ${file}`,
  );
  const [first] = found;
  if (!first) throw new PanguError('ENOENT', 'the file was removed');
  const chunks = found.flatMap((row) => {
    if (!row.chunk) return [];
    const chunk = row as RandomChunkRow;
    return [{ ...toRandomLocation(context, chunk), offset: chunk.index * chunk.chunkBytes, length: chunk.chunkBytes }];
  });
  return { size: first.size, open: first.state === 'open', chunks };
}
