import { quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import type { ChangeOf } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import { replacedPartitions } from '../../core/replaced-partitions.ts';
import type { StoredTable, TableFile } from '../../core/stored-table.ts';
import { findColumn, type TableColumn } from '../../core/table-columns.ts';
import { targetColumns } from '../../core/target-columns.ts';
import { columnsOfParameters, valuesQuery } from '../../core/values-query.ts';
import type { Publication } from '../../store/publish.ts';
import { checkValues } from '../check-values.ts';
import type { OpenQuery } from '../open-query.ts';
import { withColumnTypes } from '../parameter-types.ts';
import { notesOf, RESULT_TABLE } from '../run-query.ts';
import { resultColumns, saveResult } from '../save-result.ts';
import type { PreparedQuery } from '../session.ts';
import { type ChangeContext, countRows, findWritableTable, type PreparedChange } from './context.ts';
import { announceInsert } from './insert-values.ts';
import { describeReturning, publishReturning } from './returning.ts';

type Insert = ChangeOf<'insert'>;

/** Prepares `insert into` and `insert overwrite`. Each execution uploads new files, and then publishes them as the table's next version. */
export async function prepareInsert(context: ChangeContext, change: Insert): Promise<PreparedChange> {
  const returned = await describeReturning(context, change);
  const firstColumn = change.isDefaultRow && { columns: [(await findWritableTable(context, change.table)).columns[0]!.name] };
  return { ...(await prepareSource(context, { ...change, ...firstColumn })), columns: returned };
}

async function prepareSource(context: ChangeContext, change: Insert): Promise<PreparedChange> {
  const { sql, services } = context;
  const { rows } = change;
  if (!rows || change.isByName) return insertRows(context, change, await context.prepareQuery(new ComposedSql(sql).add(change.query)));
  const columns = targetColumns(
    await findWritableTable(context, change.table),
    change,
    rows[0]!.map(() => ''),
  );
  const prepared = await insertRows(context, change, await context.prepareQuery(valuesQuery(sql, rows, columns)));
  const wanted = columnsOfParameters(sql, rows, columns);
  return { ...prepared, parameters: await withColumnTypes(services.database.connection, prepared.parameters, wanted) };
}

/** Prepares an insert of the rows of `source`, a prepared query. Closes `source` if its columns don't match the table. */
export async function insertRows(
  context: ChangeContext,
  change: Omit<Insert, 'query' | 'kind'>,
  source: PreparedQuery,
): Promise<PreparedChange> {
  const { store } = context.services;
  // A later execution of the query may have other columns than the one at prepare time (`source.first`).
  const targetsOf = (table: StoredTable, { columns } = source.first) =>
    targetColumns(
      table,
      change,
      columns.map(({ name }) => name),
    );
  try {
    targetsOf(await findWritableTable(context, change.table));
  } catch (error) {
    source.close();
    throw error;
  }
  return {
    parameters: source.first.parameters,
    close: source.close,
    async run(values, signal) {
      const found = await findWritableTable(context, change.table);
      const fixed = await staticPartitionValues(context, found, change, signal);
      const query = await source.run(values, signal);
      try {
        // If the query reads the target table, the overwrite is based on the version that it read, not a later one.
        const table = query.stored.find(({ id }) => id === found.id) ?? found;
        const targets = targetsOf(table, query);
        refuseRegionalText(query, targets);
        const [local, buffer] = [await saveResult(query, table, targets, fixed), context.buffer()];
        if (buffer) {
          await announceInsert(store, table);
          await buffer.addFiles({ ...table, files: [] }, local);
          return { command: 'INSERT', changed: countRows(local), notes: notesOf(query) };
        }
        const add = await store.store(table.id, local, signal);
        const publication: Publication = change.overwrites
          ? overwritePublication(table, change, fixed, add)
          : { change: 'insert', add, remove: [] };
        const result = await publishReturning(context, change, add, signal, () =>
          store.publish(table.id, { ...publication, columns: table.columns }),
        );
        return { command: 'INSERT', changed: countRows(add), notes: notesOf(query), result };
      } finally {
        await context.close(query);
      }
    },
  };
}

/** Casting the locale-formatted text `1.000` would give 1. So a text column with such numbers is refused unless the query has parsed them. */
function refuseRegionalText({ columns, tables }: OpenQuery, targets: readonly TableColumn[]): void {
  const texts = tables.flatMap((table) => table.columns).filter(({ alsoWritten, isNeeded }) => alsoWritten && !isNeeded);
  for (const [i, { name }] of columns.entries()) {
    const text = texts.find((each) => each.name.toLowerCase() === name.toLowerCase());
    if (text && String(columns[i]!.type) === 'VARCHAR' && targets[i]!.type !== 'VARCHAR')
      throw new SqlError('InvalidSql', `${name} is text with regional numbers here, which the column ${targets[i]!.name} would misread`, {
        details: { hint: `Select ${quotedName(name)}::${text.also}, or use copy … from.` },
      });
  }
}

/** The values in `partition (day = '2026-01-01')`, by column id. */
async function staticPartitionValues(
  context: ChangeContext,
  table: StoredTable,
  { partition = [] }: Pick<Insert, 'partition'>,
  signal: AbortSignal,
): Promise<Map<number, string | null>> {
  const fixed = new Map<number, string | null>();
  for (const { column: name, value } of partition) {
    if (!value) continue;
    const to = findColumn(table.columns, name)!;
    const query = await (await context.prepareQuery(new ComposedSql(context.sql).add('select (', value, '\n)'))).run([], signal);
    const [column] = await resultColumns(query);
    await checkValues(query.connection, RESULT_TABLE, [{ ...column!, to }], table);
    const answer = await query.connection.runAndReadAll(
      `select cast(cast(${quotedName(column!.name)} as ${to.type}) as varchar) from ${RESULT_TABLE}`,
    );
    const [found] = answer.getRows()[0]!;
    fixed.set(to.id, found === null ? null : String(found));
    await context.close(query);
  }
  return fixed;
}

/** Without `partition`, all rows of the table are replaced, and otherwise only those of the partitions that the clause selects. */
function overwritePublication(
  { version, files, columns, partitionedBy }: StoredTable,
  { partition }: Pick<Insert, 'partition'>,
  fixed: ReadonlyMap<number, string | null>,
  add: readonly TableFile[],
): Publication {
  const named = partition?.map(({ column }) => findColumn(columns, column)!.id);
  const added = add.map((file) => file.partition);
  const replaced = named && replacedPartitions(partitionedBy, named, fixed, added);
  const remove = replaced ? files.filter((file) => replaced.includes(file.partition)) : files;
  return {
    change: 'overwrite',
    add,
    remove: remove.map(({ path }) => path),
    replaced: { version, partitions: replaced?.patterns ?? 'all' },
  };
}
