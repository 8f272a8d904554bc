/** Compares the collation and Unicode versions ("text rules") across pg_upgrade, whose new catalog has the new versions and so hides a change. */
import {
  type Collation,
  collationsInUse,
  invalidateCollations,
  rebuildForUnicode,
  reindexChangedCollations,
} from '../../archive/client.ts';
import { inDatabaseAt, inEachDatabase, type PostgresSocket, withSql } from './connect.ts';

export interface TextRules {
  collations: Map<string, Collation[]>;
  /** Unicode version of the provider `builtin`, which exists from Postgres 17 on. */
  unicode: string | undefined;
}

export async function readTextRules(socket: PostgresSocket): Promise<TextRules> {
  const collations = new Map(await inEachDatabase(socket, async (sql, database) => [database, await collationsInUse(sql)] as const));
  const unicode = await withSql(socket, async (sql) => {
    const hasBuiltin = (await sql`select where to_regproc('unicode_version') is not null`).length > 0;
    return hasBuiltin ? (await sql`select unicode_version()`)[0]!.unicode_version : undefined;
  });
  return { collations, unicode };
}

/** After pg_upgrade: rebuilds indexes whose collation's `actual` version, or Unicode's, is not the one `recorded` in `before`. @returns their number */
export async function adoptTextRules(socket: PostgresSocket, before: TextRules): Promise<number> {
  const now = await readTextRules(socket);
  const counts = await inEachDatabase(socket, async (sql, database) => {
    const isKept = ({ name, recorded }: Collation): boolean =>
      now.collations.get(database)!.some((each) => each.name === name && each.actual === recorded);
    await invalidateCollations(sql, before.collations.get(database)?.filter((each) => !isKept(each)) ?? []);
    return before.unicode === undefined || before.unicode === now.unicode ? 0 : await rebuildForUnicode(sql, database);
  });
  return counts.reduce((sum, count) => sum + count, await reindexChangedCollations(inDatabaseAt(socket)));
}
