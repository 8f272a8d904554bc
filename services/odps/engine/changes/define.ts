/** Runs the statements that need no preparation: `drop`, `alter`, comments, schemas and `truncate`. */
import { hasCode } from '../../../base/errors.ts';
import { SqlError } from '../../contract.ts';
import { changeColumn, dropColumn, knownColumn, renameColumn } from '../../core/alter-columns.ts';
import type { Change, ChangeOf } from '../../core/change.ts';
import { OTS_SCHEMA } from '../../core/ots-name.ts';
import { NO_INDEXES } from '../../core/read-definition.ts';
import { DUPLICATE_SCHEMA } from '../../core/sql-states.ts';
import { findColumn } from '../../core/table-columns.ts';
import { refuseOtsChange } from '../../ots/refusals.ts';
import { checkSchemaRight, checkTableRight } from '../check-rights.ts';
import { addTableColumn, alterType, setDefault } from './alter-column.ts';
import { ALTERED, type ChangeAnswer, type ChangeContext, countRows, findWritableTable, KEYS_NOTE, type PreparedChange } from './context.ts';
import { dropFunction } from './create-function.ts';
import { dropSchema, dropTableOrView } from './drop.ts';

type Definition =
  | 'several'
  | 'truncate'
  | 'add column'
  | 'add key'
  | 'alter type'
  | 'set default'
  | 'drop not null'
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
type Work<Kind extends Definition> = (context: ChangeContext, change: ChangeOf<Kind>, signal: AbortSignal) => Promise<ChangeAnswer>;

const DEFINITIONS: { readonly [Kind in Definition]: Work<Kind> } = {
  truncate: (context, { table }) => truncate(context, table),
  several: (context, { changes }, signal) =>
    context.atomically(async () => {
      const answers: ChangeAnswer[] = [];
      for (const change of changes.filter(isDefinition)) {
        await refuseOtsChange(context.services.store, change);
        answers.push(await prepareDefinition(context, change).run([], signal));
      }
      return { command: answers[0]!.command, notes: answers.flatMap(({ notes = [] }) => notes) };
    }),
  'drop table': dropTableOrView,
  'drop view': dropTableOrView,
  'add column': addTableColumn,
  'alter type': alterType,
  'set default': setDefault,
  async 'drop not null'(context, { table, column }) {
    const { id } = await findWritableTable(context, table);
    await context.services.store.alter(
      id,
      changeColumn(column, ({ isRequired: _, ...rest }) => rest),
    );
    return ALTERED;
  },
  async 'add key'(context, change) {
    const { columns } = await findWritableTable(context, change.table);
    for (const name of change.columns) knownColumn(columns, name);
    return { ...ALTERED, notes: [KEYS_NOTE] };
  },
  async 'drop column'(context, { table: name, column, ifExists, cascades }) {
    const { id, columns, partitionedBy } = await findWritableTable(context, name);
    const dropped = findColumn(columns, column);
    if (dropped && partitionedBy.includes(dropped.id)) throw new SqlError('InvalidSql', `the table ${name} is partitioned by ${column}`);
    if (dropped || !ifExists) await context.services.store.alter(id, dropColumn(column));
    return { ...ALTERED, notes: cascades ? ['views that read this column are not dropped'] : [] };
  },
  async 'rename column'(context, { table, column, to }) {
    await context.services.store.alter((await findWritableTable(context, table)).id, renameColumn(column, to));
    return ALTERED;
  },
  async 'rename table'(context, { table, to, spelling = null }) {
    checkTableRight(context.user, 'write', to, context.services.cluster);
    await context.services.store.rename((await findWritableTable(context, table, true)).id, to, spelling);
    return ALTERED;
  },
  async comment(context, { table, column, text }) {
    const { id } = await findWritableTable(context, table, true);
    await context.services.store.comment(id, text, column === undefined ? undefined : (columns) => knownColumn(columns, column));
    return { command: 'COMMENT' };
  },
  'drop function': dropFunction,
  async 'create index'(context, { table, isUnique }) {
    await findWritableTable(context, table);
    return { command: 'CREATE INDEX', notes: [isUnique ? KEYS_NOTE : `nothing was made, because ${NO_INDEXES}`] };
  },
  async 'create schema'({ services, user }, { name, ifNotExists, spelling }) {
    checkSchemaRight(user, name, services.cluster);
    const isNew = await services.store.schemas.create(name, user.name, spelling);
    if (!isNew && !ifNotExists)
      throw new SqlError('TableExists', `there is a schema ${name} already`, { details: { sqlState: DUPLICATE_SCHEMA } });
    const notes = isNew && name === OTS_SCHEMA ? ['a table in this schema hides the table of OTS with the same name'] : [];
    return { command: 'CREATE SCHEMA', notes };
  },
  'drop schema': dropSchema,
};

export const isDefinition = (change: Change): change is ChangeOf<Definition> => Object.hasOwn(DEFINITIONS, change.kind);

export function prepareDefinition(context: ChangeContext, change: ChangeOf<Definition>): PreparedChange {
  const work = DEFINITIONS[change.kind] as Work<Definition>;
  return { parameters: [], run: (_, signal) => work(context, change, signal), close: () => {} };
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
