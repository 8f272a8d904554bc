/** DynamoDB's calls that manage tables. `isCreating`: an import or a restore is still filling the table. */
import { randomUUID } from 'node:crypto';
import { inTransaction } from '../../base/database.ts';
import { OtsError } from '../contract.ts';
import { describeTable as describe } from '../core/describe.ts';
import { invalid } from '../core/errors.ts';
import { parseTableChange } from '../core/requests/change-table.ts';
import { tableNameOf } from '../core/requests/common.ts';
import { defineTable } from '../core/requests/define-table.ts';
import type { Table } from '../core/table.ts';
import { changeTable, insertTable, listTables as readTables, readUsage } from '../store/catalogue.ts';
import { ANY_RIGHT, type Call, may, type Operation, requireRight, tableFor } from './call.ts';

const NAMES_MAX = 100;

export const createTable: Operation = async (call, fields) => {
  const { name, definition } = defineTable(fields, { uuid: randomUUID(), nowMs: call.nowMs() });
  requireRight(call, ['admin'], name);
  const table = await inTransaction(call.store.db, (tx) => insertTable(tx, name, definition));
  call.log.info({ table: name, by: call.caller.name }, 'ots.table_created');
  // The table is usable at once, but DynamoDB answers `CREATING`.
  return { TableDescription: describe(table, new Map(), 'CREATING') };
};

export const describeTable: Operation = async (call, fields) => {
  const table = await tableFor(call, ANY_RIGHT, tableNameOf(fields));
  return { Table: describe(table, await readUsage(call.store.db, table.id)) };
};

export const listTables: Operation = async (call, fields) => {
  const [after, limit = NAMES_MAX] = [fields.name('ExclusiveStartTableName'), fields.integer('Limit', { min: 1, max: NAMES_MAX })];
  fields.throwIfInvalid();
  const names = (await readTables(call.store.db, after)).map(({ name }) => name).filter((name) => may(call, ANY_RIGHT, name));
  // This lookup throws if OTS's tables have moved to another database, in which case an empty list would be wrong.
  if (names.length === 0) await call.store.findTable('');
  return { TableNames: names.slice(0, limit), LastEvaluatedTableName: names.length > limit ? names[limit - 1] : undefined };
};

/** Changes a table's definition, which needs `admin`, and wakes the background work. If `change` returns undefined, the table is deleted. */
export async function changeTableAsAdmin<Changed extends Table | undefined>(
  call: Call,
  name: string,
  change: (table: Table) => Changed,
): Promise<Changed> {
  const changed = await changeTable(call.store.db, await tableFor(call, ['admin'], name), (table) => {
    if (table.isCreating)
      throw new OtsError('ResourceInUseException', `Attempt to change a resource which is still in use: Table is being created: ${name}`);
    return change(table);
  });
  call.log.info({ table: name, action: call.action, by: call.caller.name }, 'ots.table_changed');
  call.wakeWork();
  return changed;
}

export const updateTable: Operation = async (call, fields) => {
  const name = tableNameOf(fields);
  const table = await changeTableAsAdmin(call, name, parseTableChange(fields, call.nowMs()));
  return { TableDescription: describe(table, await readUsage(call.store.db, table.id)) };
};

export const deleteTable: Operation = async (call, fields) => {
  let deleted: Table | undefined;
  await changeTableAsAdmin(call, tableNameOf(fields), (table) => {
    if (table.isProtected)
      throw invalid('Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection first.');
    deleted = table;
    return undefined;
  });
  return { TableDescription: describe(deleted!, new Map(), 'DELETING') };
};
