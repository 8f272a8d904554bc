import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../../base/database.ts';

/** Returns a function for the nodes that still have chunks of the files that were removed by this time. It gives undefined until these are known. */
export function watchDeletions(db: Queryable, time: string): () => Promise<string[] | undefined> {
  let left: { chunk: string; node: string }[] | undefined;
  return async () => {
    if (!left && (await rows(db, sql`select from pangu.inodes where deleted_at <= ${time}::timestamptz limit 1`)).length > 0)
      return undefined;
    const isKnown = left
      ? sql`chunk in (select jsonb_array_elements_text(${JSON.stringify(left.map(({ chunk }) => chunk))}::jsonb))`
      : sql`true`;
    left = await rows(
      db,
      sql`select chunk, node from pangu.garbage where not exists (select from pangu.chunks where id = chunk) and ${isKnown}`,
    );
    return [...new Set(left!.map(({ node }) => node))];
  };
}
