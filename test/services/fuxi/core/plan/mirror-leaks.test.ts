import { expect, it } from 'vitest';
import { applyExcept } from '../../../../../services/connections/core/choose-tables.ts';
import { possibleLeaks } from '../../../../../services/fuxi/core/plan/mirror-leaks.ts';
import type { Copy, SourceTable } from '../../../../../services/fuxi/mirror-contract.ts';

function tableOf(name: string, columns: string, except = '*.pin'): SourceTable {
  const listed = { schema: 's', name, columns: columns.split(' ').map((name) => ({ name })) };
  return applyExcept([listed], { tables: [], except: [except] }).chosen[0] as unknown as SourceTable;
}
const before = tableOf('users', 'id city pin');
const copy = { state: { excepted: before.excepted }, columns: before.columns } as unknown as Copy;
const columnsIn = (leaks: string[]) => leaks.map((leak) => leak.split(' ')[0]);

it.each([
  ['id city code', ['s.users.code']],
  ['id city old_pin pin', ['s.users.old_pin']],
  ['id city', []],
  ['id city pin age', []],
  ['id pin age', []],
  ['id age city pin', []],
])('after "id city pin", the columns "%s" may leak %j', (columns, leaks) => {
  expect(columnsIn(possibleLeaks(tableOf('users', columns), copy, []))).toEqual(leaks);
});

it.each([
  ['pin id city', 'users.pin', ['s.new.pin']],
  ['id city pin since', 'users.pin', ['s.new.pin']],
  ['id city pin', '*.pin', []],
  ['id pin', 'users.pin', []],
])('a new table with "%s", except %s, may leak %j', (columns, except, leaks) => {
  const table = tableOf('new', columns, except);
  expect(columnsIn(possibleLeaks(table, undefined, [before, table]))).toEqual(leaks);
});
