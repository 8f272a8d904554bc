/** Runs the statements that embed no query: drops, renames, comments, schemas and `truncate`. */
import { hasCode } from '../../../base/errors.ts';
import { SqlError } from '../../contract.ts';
import { dropColumn, knownColumn, renameColumn } from '../../core/alter-columns.ts';
import type { Change, ChangeOf } from '../../core/change.ts';
import { OTS_SCHEMA } from '../../core/ots-name.ts';
import { NO_INDEXES } from '../../core/read-definition.ts';
import { findColumn } from '../../core/table-columns.ts';
import { noSchema } from '../../store/schema-store.ts';
import { checkSchemaRight, checkTableRight } from '../check-rights.ts';
import { type ChangeAnswer, type ChangeContext, countRows, findWritableTable, type PreparedChange } from './context.ts';
import { dropFunction } from './create-function.ts';

type Definition =
  | 'truncate'
  | 'drop table'
  | 'drop view'
  | 'drop column'
  | 'rename column'
  | 'rename table'
  | 'comment'
  | 'drop function'
  | 'create schema'
  | 'drop schema'
  | 'create index';
type Work<Kind extends Definition> = (context: ChangeContext, change: ChangeOf<Kind>) => Promise<ChangeAnswer>;

const DEFINITIONS: { readonly [Kind in Definition]: Work<Kind> } = {
  truncate: (context, { table }) => truncate(context, table),
  'drop table': drop,
  'drop view': drop,
  async 'drop column'(context, { table: name, column, ifExists }) {
    const { id, columns, partitionedBy } = await findWritableTable(context, name);
    const dropped = findColumn(columns, column);
    if (dropped && partitionedBy.includes(dropped.id)) throw new SqlError('InvalidSql', `the table ${name} is partitioned by ${column}`);
    if (dropped || !ifExists) await context.services.store.alter(id, dropColumn(column));
    return ALTERED;
  },
  async 'rename column'(context, { table, column, to }) {
    await context.services.store.alter((await findWritableTable(context, table)).id, renameColumn(column, to));
    return ALTERED;
  },
  async 'rename table'(context, { table, to }) {
    checkTableRight(context.user, 'write', to, context.services.cluster);
    await context.services.store.rename((await findWritableTable(context, table)).id, to);
    return ALTERED;
  },
  async comment(context, { table, column, text }) {
    const { id } = await findWritableTable(context, table, true);
    await context.services.store.comment(id, text, column === undefined ? undefined : (columns) => knownColumn(columns, column));
    return { command: 'COMMENT' };
  },
  'drop function': dropFunction,
  async 'create index'(context, { table }) {
    await findWritableTable(context, table);
    return { command: 'CREATE INDEX', notes: [`nothing was made, because ${NO_INDEXES}`] };
  },
  async 'create schema'({ services, user }, { name, ifNotExists }) {
    checkSchemaRight(user, name, services.cluster);
    const isNew = await services.store.schemas.create(name, user.name);
    if (!isNew && !ifNotExists) throw new SqlError('TableExists', `there is a schema ${name} already`);
    const notes = isNew && name === OTS_SCHEMA ? ['a table in this schema hides the table of OTS with the same name'] : [];
    return { command: 'CREATE SCHEMA', notes };
  },
  async 'drop schema'({ services, user }, { name, ifExists }) {
    checkSchemaRight(user, name, services.cluster);
    if (!(await services.store.schemas.drop(name)) && !ifExists) throw noSchema(name);
    return { command: 'DROP SCHEMA' };
  },
};
const ALTERED: ChangeAnswer = { command: 'ALTER TABLE' };

export const isDefinition = (change: Change): change is ChangeOf<Definition> => Object.hasOwn(DEFINITIONS, change.kind);

export function prepareDefinition(context: ChangeContext, change: ChangeOf<Definition>): PreparedChange {
  const work = DEFINITIONS[change.kind] as (context: ChangeContext, change: ChangeOf<Definition>) => Promise<ChangeAnswer>;
  return { parameters: [], run: () => work(context, change), close: () => {} };
}

async function drop(
  { services, user }: ChangeContext,
  { kind, table: name, ifExists }: ChangeOf<'drop table' | 'drop view'>,
): Promise<ChangeAnswer> {
  checkTableRight(user, 'write', name, services.cluster);
  const [found] = await services.store.read([name]);
  const [what, other] = kind === 'drop table' ? ['table', 'view'] : ['view', 'table'];
  if (found && (found.query === null) !== (what === 'table')) throw new SqlError('InvalidSql', `${name} is a ${other}: use drop ${other}`);
  const existed = found !== undefined && (await services.store.drop(name));
  if (!existed && !ifExists) throw new SqlError('UnknownTable', `there is no ${what} ${name}`);
  return { command: kind.toUpperCase() };
}

/** Removes all existing rows. Rows inserted concurrently stay. */
export async function truncate(context: ChangeContext, name: string): Promise<ChangeAnswer> {
  const { id, files } = await findWritableTable(context, name);
  try {
    await context.services.store.publish(id, { change: 'truncate', add: [], remove: files.map(({ path }) => path) });
  } catch (error) {
    // A concurrent statement rewrote some of the files, so retry.
    if (hasCode(error, 'Conflict')) return truncate(context, name);
    throw error;
  }
  return { command: 'TRUNCATE TABLE', changed: countRows(files) };
}
