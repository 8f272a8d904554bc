import { randomUUID } from 'node:crypto';
import { quotedName } from '../../../datasets/client.ts';
import { SqlError } from '../../contract.ts';
import type { ChangeOf } from '../../core/change.ts';
import { ComposedSql } from '../../core/composed-sql.ts';
import { canPartition, findColumn, type TableColumn } from '../../core/table-columns.ts';
import { splitTableName } from '../../core/table-name.ts';
import { tableExists } from '../../store/create-table.ts';
import { markDatesOfQuery } from '../../store/text-dates.ts';
import { checkTableRight } from '../check-rights.ts';
import { storableColumns } from '../new-columns.ts';
import type { OpenQuery } from '../open-query.ts';
import { notesOf } from '../run-query.ts';
import { resultColumns, saveResult } from '../save-result.ts';
import { checkedDefault } from './column-default.ts';
import { type ChangeAnswer, type ChangeContext, countRows, KEYS_NOTE, type PreparedChange } from './context.ts';

type Create = ChangeOf<'create table' | 'create table as'>;

/** Prepares `create table`. `run` saves the query's rows locally, uploads them to Pangu, then creates the table. */
export async function prepareCreate(context: ChangeContext, change: Create): Promise<PreparedChange> {
  const { services, user } = context;
  const exists = async (): Promise<boolean> => {
    checkTableRight(user, 'write', change.table, services.cluster);
    const [existing] = await services.store.read([change.table]);
    if (change.replaces && existing?.query === null) return false;
    if (existing && !change.ifNotExists) throw tableExists(change.table);
    return existing !== undefined;
  };
  await exists();
  const prepared = await context.prepareQuery(queryOf(context.sql, change));
  return {
    parameters: prepared.first.parameters,
    close: prepared.close,
    async run(values, signal) {
      if (await exists()) return { command: 'CREATE TABLE' };
      const create = async (): Promise<ChangeAnswer> => {
        const query = await prepared.run(values, signal);
        return createFromResult(context, change, query, signal).finally(() => context.close(query));
      };
      return change.replaces ? context.atomically(create) : create();
    },
  };
}

async function createFromResult(context: ChangeContext, change: Create, query: OpenQuery, signal: AbortSignal): Promise<ChangeAnswer> {
  const { store } = context.services;
  const { table: name, spelling = null } = change;
  const found = (await resultColumns(query)).map((column, i): TableColumn => ({ id: i + 1, ...column }));
  const columns = await storableColumns(query, withConstraints(found, change, query));
  const defined = change.kind === 'create table' ? change.columns : [];
  for (const [i, { default: value }] of defined.entries())
    if (value) columns[i]!.default = await checkedDefault(context, value, columns[i]!, signal);
  const table = { id: randomUUID(), name, spelling, owner: context.user.name, columns, partitionedBy: partitionIds(columns, change) };
  const local = await saveResult(query, table);
  const read = query.tables.flatMap((source) => source.columns);
  const marked = await markDatesOfQuery(columns, local, read);
  const files = await store.store(table.id, local, signal);
  if (change.replaces) await store.drop(name);
  await store.create({ ...table, columns: marked, files });
  const notes = defined.some(({ isKey }) => isKey) ? [KEYS_NOTE] : notesOf(query);
  return { command: 'CREATE TABLE', changed: countRows(files), notes };
}

/** The query that gives the table's columns and rows. For a column list, it is a query without rows, which makes DuckDB parse the types. */
function queryOf(sql: string, change: Create): ComposedSql {
  const query = new ComposedSql(sql);
  if (change.kind === 'create table as') return query.add(change.query);
  if (change.like) return query.add(`from ${Object.values(splitTableName(change.like.table)).map(quotedName).join('.')} where false`);
  for (const [i, { name, type }] of change.columns.entries())
    query.add(i === 0 ? 'select ' : ', ', 'cast(null as ', type, `) as ${quotedName(name)}`);
  return query.add(' where false');
}

/** Adds `not null`, and what `like` copies. DuckDB renames duplicate result columns, so a changed name means a duplicate. */
function withConstraints(found: TableColumn[], change: Create, { stored }: OpenQuery): TableColumn[] {
  if (change.kind === 'create table as') return found;
  const { like } = change;
  if (like)
    return found.map((column) => {
      const model = findColumn(stored.find(({ name }) => name === like.table)?.columns ?? [], column.name);
      const { isRequired, default: value, comment } = model ?? {};
      return {
        ...column,
        ...(isRequired && { isRequired }),
        ...(like.hasDefaults && value && { default: value }),
        ...(like.hasComments && comment && { comment }),
      };
    });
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
    if (!canPartition(column.type)) throw new SqlError('InvalidSql', `a table can't be partitioned by ${name}, which is ${column.type}`);
    return column.id;
  });
