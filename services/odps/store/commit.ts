/**
 * Commits a SQL client's pending changes in one Postgres transaction. It locks the catalogue rows that the changes depend on, checks that these rows
 * are unchanged, and writes the net changes. So each table gets at most one new version, and no intermediate state is ever visible.
 */
import { isDeepStrictEqual } from 'node:util';
import { sql } from 'drizzle-orm';
import { type Queryable, rows } from '../../base/database.ts';
import { hasCode } from '../../base/errors.ts';
import { faultPoint } from '../../base/fault-points.ts';
import { SqlError } from '../contract.ts';
import type { TableRow } from '../core/stored-table.ts';
import { fitsColumns, type TableColumn } from '../core/table-columns.ts';
import { dropTable } from './drop-table.ts';
import { createFunction } from './function-store.ts';
import { NEXT_VERSION, type PendingChanges, type RowEdit } from './pending-changes.ts';
import { areFilesCurrent, isOverwrittenSince, publish } from './publish.ts';
import { dropSchema, lockSchemaOf } from './schema-store.ts';
import { readSnapshot, type Snapshot } from './snapshot.ts';

/** @param reads the read set: tables and views that must also be unchanged. Errors: TransactionConflict. */
export async function commit(tx: Queryable, pending: PendingChanges, reads: readonly TableRow[]): Promise<void> {
  const { tables, schemas, functions, files } = pending;
  const current = await readSnapshot(tx, {
    tables: [...tables.keys(), ...files.keys(), ...reads.map(({ id }) => id)],
    schemas: [...schemas.keys()],
    functions: [...functions.keys()],
  });
  const changed = firstConflict(pending, reads, current);
  if (changed !== undefined) throw transactionConflict(changed);

  for (const [name, { after }] of schemas)
    if (after)
      await tx.execute(
        sql`insert into odps.schemas values (${name}, ${after.owner}, ${after.spelling})
          on conflict (name) do update set owner = excluded.owner, spelling = excluded.spelling`,
      );
  // Release the old names first, so that two tables can swap names.
  for (const { before, after } of tables.values()) {
    if (before && !after) await dropTable(tx, before.name);
    else if (before && before.name !== after!.name) await tx.execute(sql`update odps.tables set name = id::text where id = ${before.id}`);
  }
  for (const [id, { after }] of tables) if (after) await writeDefinition(tx, after, current.tables.get(id)?.version ?? 0);
  for (const id of new Set([...tables.keys(), ...files.keys()])) await publishNextVersion(tx, id, pending);
  for (const [name, { after }] of schemas) if (!after) await dropSchema(tx, name).catch(asConflict('InvalidSql', `the schema ${name}`));
  for (const [name, { before, after }] of functions) {
    if (!after) await tx.execute(sql`delete from odps.functions where name = ${name}`);
    else if (!(await createFunction(tx, after, before !== undefined))) throw transactionConflict(`the function ${name}`);
  }
  faultPoint('odps.committing');
}

export const transactionConflict = (what: string): SqlError =>
  new SqlError('TransactionConflict', `could not serialize access: another transaction has changed ${what}`, {
    details: { hint: 'Nothing of this transaction is stored. Run it again from its beginning.' },
  });

const asConflict =
  (code: string, what: string) =>
  (error: unknown): never => {
    throw hasCode(error, code) ? transactionConflict(what) : error;
  };

/** Describes the first table, schema or function that this transaction depends on and another one has changed. */
function firstConflict(
  { tables, schemas, functions, files }: PendingChanges,
  reads: readonly TableRow[],
  current: Snapshot,
): string | undefined {
  for (const read of reads) if (!isDeepStrictEqual(read, current.tables.get(read.id))) return `${read.name}, which this one has read`;
  for (const [id, edit] of tables) if (edit.before && !isCompatible(edit, current.tables.get(id))) return edit.before.name;
  for (const [id, { name, requiredVersion, columns }] of files) {
    const table = current.tables.get(id);
    if (!tables.has(id) && !table) return name;
    if (table && requiredVersion !== undefined && table.version !== requiredVersion) return name;
    if (table && !(hasColumns(table, columns) && fitsColumns(columns, table.columns))) return name;
  }
  for (const [name, { before }] of schemas) if (!isDeepStrictEqual(before, current.schemas.get(name))) return `the schema ${name}`;
  for (const [name, { before }] of functions) if (!isDeepStrictEqual(before, current.functions.get(name))) return `the function ${name}`;
  return undefined;
}

const hasColumns = ({ columns }: TableRow, wanted: readonly TableColumn[]): boolean =>
  wanted.every(({ id }) => columns.some((column) => column.id === id));

/** A definition change tolerates concurrent inserts, unless it drops the table or a column, which would lose their values. */
function isCompatible({ before, after }: RowEdit<TableRow>, current: TableRow | undefined): boolean {
  const keepsValues = after && hasColumns(after, before!.columns);
  return isDeepStrictEqual(keepsValues ? { ...before, version: current?.version } : before, current);
}

async function writeDefinition(tx: Queryable, table: TableRow, version: number): Promise<void> {
  const { id, name, owner, columns, partitionedBy, comment, query, dependsOn, spelling } = table;
  await lockSchemaOf(tx, name).catch(asConflict('UnknownTable', `the schema of ${name}`));
  if ((await rows(tx, sql`select from odps.tables where name = ${name} and id <> ${id}`)).length > 0) throw transactionConflict(name);
  const pastColumns = table.pastColumns.map((past) => (past.until === NEXT_VERSION ? { ...past, until: version + 1 } : past));
  await tx.execute(
    sql`insert into odps.tables (id, name, owner, columns, partitioned_by, past_columns, comment, query, depends_on, spelling)
      values (${id}, ${name}, ${owner}, ${JSON.stringify(columns)}::jsonb, ${JSON.stringify(partitionedBy)}::jsonb, ${JSON.stringify(pastColumns)}::jsonb, ${comment}, ${query},
        ${JSON.stringify(dependsOn)}::jsonb, ${spelling})
      on conflict (id) do update set name = excluded.name, owner = excluded.owner, columns = excluded.columns, past_columns = excluded.past_columns,
        comment = excluded.comment, query = excluded.query, depends_on = excluded.depends_on, spelling = excluded.spelling`,
  );
}

/** Publishes a table's next version, if it needs one. Views have no versions, and a rename or a comment creates none. */
async function publishNextVersion(tx: Queryable, id: string, pending: PendingChanges): Promise<void> {
  const [edit, changes] = [pending.tables.get(id), pending.files.get(id)];
  if (changes?.changesNothing && !(await areFilesCurrent(tx, changes.remove))) throw transactionConflict(changes.name);
  const files = changes?.changesNothing ? undefined : changes;
  if (edit && edit.after?.query !== null) return;
  const isAltered = edit?.after?.pastColumns.at(-1)?.until === NEXT_VERSION;
  const change = edit && !edit.before ? 'create' : (files?.change ?? (isAltered ? 'alter' : undefined));
  if (change === undefined) return;
  const name = edit?.after?.name ?? files!.name;
  for (const replaced of files?.replaced ?? []) if (await isOverwrittenSince(tx, id, replaced)) throw transactionConflict(name);
  await publish(tx, id, { change, add: files?.add ?? [], remove: files?.remove ?? [] }).catch(asConflict('Conflict', name));
}
