import { randomUUID } from 'node:crypto';
import { quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import type { ChangeOf } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import { findColumn, isOrdered, type TableColumn } from '../../core/table-columns.ts';
import { tableExists } from '../../store/create-table.ts';
import { checkTableRight } from '../check-rights.ts';
import { storableColumns } from '../new-columns.ts';
import { notesOf } from '../run-query.ts';
import { resultColumns, saveResult } from '../save-result.ts';
import { type ChangeContext, countRows, type PreparedChange } from './context.ts';

type Create = ChangeOf<'create table' | 'create table as'>;

/** Prepares `create table`. `run` saves the query's rows locally, uploads them to Pangu, then creates the table. */
export async function prepareCreate(context: ChangeContext, change: Create): Promise<PreparedChange> {
  const { services, user } = context;
  const exists = async (): Promise<boolean> => {
    checkTableRight(user, 'write', change.table, services.cluster);
    const [existing] = await services.store.read([change.table]);
    if (existing && !change.ifNotExists) throw tableExists(change.table);
    return existing !== undefined;
  };
  await exists();
  const prepared = await context.prepareQuery(queryOf(context.sql, change));
  return {
    parameters: prepared.first.parameters,
    close: prepared.close,
    async run(values, signal) {
      const command = 'CREATE TABLE';
      if (await exists()) return { command };
      const query = await prepared.run(values, signal);
      const found = (await resultColumns(query)).map((column, i): TableColumn => ({ id: i + 1, ...column }));
      const columns = await storableColumns(query, withConstraints(found, change));
      const table = { id: randomUUID(), name: change.table, owner: user.name, columns, partitionedBy: partitionIds(columns, change) };
      const files = await services.store.store(table.id, await saveResult(query, table), signal);
      await services.store.create({ ...table, files });
      await context.close(query);
      return { command, changed: countRows(files), notes: notesOf(query) };
    },
  };
}

/** The query that gives the table's columns and rows. For a column list, it is a query without rows, which makes DuckDB parse the types. */
function queryOf(sql: string, change: Create): ComposedSql {
  const query = new ComposedSql(sql);
  if (change.kind === 'create table as') return query.add(change.query);
  for (const [i, { name, type }] of change.columns.entries())
    query.add(i === 0 ? 'select ' : ', ', 'cast(null as ', type, `) as ${quotedName(name)}`);
  return query.add(' where false');
}

/** Adds the `not null` flags. DuckDB renames duplicate result columns, so a changed name means a duplicate. */
function withConstraints(found: TableColumn[], change: Create): TableColumn[] {
  if (change.kind === 'create table as') return found;
  return found.map((column, i) => {
    const { name, isRequired } = change.columns[i]!;
    if (column.name !== name) throw new SqlError('InvalidSql', `the table has two columns with the name ${name}`);
    return isRequired ? { ...column, isRequired } : column;
  });
}

const partitionIds = (columns: readonly TableColumn[], { partitionedBy }: Create): number[] =>
  partitionedBy.map((name) => {
    const column = findColumn(columns, name);
    if (!column) throw new SqlError('InvalidSql', `the table has no column ${name} by which it could be partitioned`);
    if (!isOrdered(column.type)) throw new SqlError('InvalidSql', `a table can't be partitioned by ${name}, which is ${column.type}`);
    return column.id;
  });
