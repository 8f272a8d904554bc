/** The catalogue's rows of the relations that tasks replace whole (relations-contract.ts). */
import { type SQL, sql } from 'drizzle-orm';
import { combined, combinedStatement } from '../../base/combined.ts';
import { type Queryable, rows } from '../../base/database.ts';
import { jsonHash } from '../../base/json-hash.ts';
import type { TableRow } from '../core/stored-table.ts';
import { DEFAULT_SCHEMA } from '../core/table-name.ts';
import { TABLE_ROW_SQL, withColumnIds } from './read-tables.ts';
import { textRowsSql } from './text-list.ts';

type RelationRow = TableRow & { etag: string; changedAtMs: number | null };

/** The change that `table_states` has for a version in which the relation is a view. */
export const VIEW_CHANGE = 'view';

/** `create or replace view` adds no version, so the query counts too. */
export const relationEtagOf = ({ id, version, query }: Pick<TableRow, 'id' | 'version' | 'query'>): string =>
  query === null ? `${id} ${version}` : `${id} ${version} ${jsonHash(query)}`;

async function readRows(db: Queryable, which: SQL): Promise<Map<string, RelationRow>> {
  const found = await rows<TableRow & { lastChange: number | null; changedAtMs: number | null }>(
    db,
    sql`select ${TABLE_ROW_SQL}, "lastChange", "changedAtMs" from odps.tables t,
      lateral (select max(s.version) as "lastChange", (extract(epoch from max(s.at)) * 1000)::float8 as "changedAtMs"
        from odps.table_states s where s.table_id = t.id and s.change <> 'compact') last
      where ${which} order by name`,
  );
  return new Map(
    found.map(({ lastChange, ...row }) => {
      const etag = relationEtagOf({ ...row, version: lastChange ?? row.version });
      return [row.name, { ...row, columns: withColumnIds(row.columns), etag }];
    }),
  );
}

const readRelations = (db: Queryable, names: readonly string[]): Promise<Map<string, RelationRow>> =>
  readRows(db, sql`name in (${textRowsSql(names)})`);

/** Undefined if there is no such relation. */
export const readRelationEtag = combined<string, string | undefined>(async (db, names) => {
  const found = await readRelations(db, names);
  return names.map((name) => found.get(name)?.etag);
});

export const readRelationsIn = (db: Queryable, schemas: readonly string[]): Promise<Map<string, RelationRow>> =>
  readRows(db, sql`case when strpos(name, '.') = 0 then ${DEFAULT_SCHEMA} else split_part(name, '.', 1) end in (${textRowsSql(schemas)})`);

/** Those of these tables whose files have the rows in the order of their inserts. Any other change moves rows, and so may one whose version has expired. */
export async function readTablesInOrder(db: Queryable, names: readonly string[]): Promise<Set<string>> {
  const found = await rows<{ name: string }>(
    db,
    sql`select name from odps.tables t where name in (${textRowsSql(names)}) and not exists (
      select from (select added, min(added) over () as first from odps.table_files where "table" = t.name) f
        left join odps.table_states s on s.table_id = t.id and s.version = f.added
      where not coalesce(s.change = 'insert' or (s.change in ('create', 'overwrite') and f.added = f.first), false))`,
  );
  return new Set(found.map(({ name }) => name));
}

const updateQuery = combinedStatement(
  'id uuid, query text, depends_on jsonb',
  (given) => sql`with updated as (
      update odps.tables t set query = given.query, depends_on = given.depends_on from ${given} where t.id = given.id returning t.id, t.version, t.query
    ) update odps.table_states s set change = ${VIEW_CHANGE} from updated
      where s.table_id = updated.id and s.version = updated.version and updated.query is not null`,
);

/** Makes the version that this transaction has just published a view, or with a null query a table. */
export async function setQuery(tx: Queryable, id: string, { query, dependsOn }: Pick<TableRow, 'query' | 'dependsOn'>): Promise<void> {
  await updateQuery(tx, { id, query, depends_on: dependsOn });
}

/** Records which of the relations that a view names exist. */
export const linkView = combinedStatement<{ name: string; reads: string[] }>(
  'name text, reads text[]',
  (given) => sql`update odps.tables t set depends_on = (
      select coalesce(jsonb_agg(r.id order by r.name), '[]') from odps.tables r where r.name = any(given.reads)
    ) from ${given} where t.name = given.name`,
);
