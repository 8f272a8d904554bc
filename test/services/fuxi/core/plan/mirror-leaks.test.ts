import { expect, it } from 'vitest';
import { applyExcept } from '../../../../../services/connections/core/choose-tables.ts';
import { possibleLeaks } from '../../../../../services/fuxi/core/plan/mirror-leaks.ts';
import type { Copy, SourceTable } from '../../../../../services/fuxi/mirror-contract.ts';

/** Each table is its name and its columns, with spaces between. */
function tablesOf(tables: string[], except: string): SourceTable[] {
  const listed = tables
    .map((table) => table.split(' '))
    .map(([name, ...columns]) => ({ schema: 's', name: name!, columns: columns.map((name) => ({ name })) }));
  return applyExcept(listed, { tables: [], except: [except] }).chosen as unknown as SourceTable[];
}

it.each([
  [['users id city code'], '*.pin', ['users.code']],
  [['users id city old_pin pin'], 'users.pin', ['users.old_pin']],
  [['users id pin city'], 'users.pin', ['users.city']],
  [['people id city code'], '*.pin', ['people.code']],
  [['users id city pin', 'child id city pin since'], 'users.pin', ['child.pin']],
  [['users id town pin age', 'backup id city pin'], 'users.pin', ['backup.pin']],
  [['users id city pin', 'backup id city pin'], '*.pin', []],
  [['users id city pin', 'shops id city name', 'cards id pin'], 'users.pin', []],
  [['people id city pin age'], '*.pin', []],
  [['users id city'], '*.pin', []],
  [['users id town pin age'], '*.pin', []],
  [['users id pin age'], '*.pin', []],
  [['users id age city pin'], '*.pin', []],
])('after "users id city pin", %j except %s may leak %j', (now, except, leaks) => {
  const [before] = tablesOf(['users id city pin'], except);
  const copy = { state: { source: before, excepted: before!.excepted }, columns: before!.columns } as unknown as Copy;
  const tables = tablesOf(now, except);
  const found = possibleLeaks(tables, [copy], (index) => (tables[index]!.name === 'users' ? copy : undefined));
  expect(found).toEqual(leaks.map((column) => expect.stringContaining(`s.${column} may have the values of s.users.pin`)));
});
