import { DuckDBInstance } from '@duckdb/node-api';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { describeDiff } from '../../../../services/fuxi/core/diff/describe-diff.ts';
import { changedColumns, diffQuery, rowChanges } from '../../../../services/fuxi/core/diff/diff-query.ts';
import { seeds } from '../../../helpers/seeds.ts';

const database = await DuckDBInstance.create();
const connection = await database.connect();
afterAll(() => database.closeSync());

async function sideOf(query: string) {
  const described = (await connection.runAndReadAll(`describe ${query}`)).getRows();
  return { from: `(${query})`, columns: described.map(([name, type]) => ({ name: String(name), type: String(type) })) };
}

async function diff(before: string, after: string, key?: string[]) {
  const sides = [await sideOf(before), await sideOf(after)] as const;
  const rows = rowChanges((await connection.runAndReadAll(diffQuery(...sides, key))).getRowObjectsJson());
  return { name: 't', isNew: false, rows, columns: changedColumns(...sides) };
}

test('the counts equal those of "except all", with and without a key', async () => {
  const value = fc.constantFrom('null', "'null'", "''", `'","'`, "'a'");
  const table = fc
    .array(fc.tuple(fc.nat(5), value, value))
    .map((rows) => `from (values (-1, 'x', 'x')${rows.map((row) => `, (${row})`).join('')}) t(k, r, n)`);
  const keysOf = async (a: string, b: string) => (await connection.runAndReadAll(`(${a}) except all (${b})`)).getRows().map(([k]) => k);
  await fc.assert(
    fc.asyncProperty(table, table, fc.boolean(), async (before, after, hasKey) => {
      const [removed, came] = [await keysOf(before, after), await keysOf(after, before)];
      const changed = came.filter((k) => hasKey && removed.includes(k) && removed.splice(removed.indexOf(k), 1)).length;
      const { rows } = await diff(before, after, hasKey ? ['K'] : undefined);
      expect([rows.changed.count, rows.added.count, rows.removed.count]).toEqual([changed, came.length - changed, removed.length]);
    }),
    { numRuns: seeds(80) },
  );
});

test('it names columns, shows what has changed in a row, and takes 2 and 2.00 for one number', async () => {
  const found = await diff(
    `from (values ('a', 1, 20, 0), ('b', 2, 3, 0)) t("it's", id, total, old)`,
    `from (values ('a', 1, 20.00, 'EUR'), ('b', 2, 3.50, 'EUR'), (null, 3, 0, 'EUR')) t("it's", id, total, currency)`,
    ['id'],
  );
  expect(describeDiff({ outputs: [found], notes: [] }).split('\n')).toEqual([
    't: 1 row changed, 1 added; column "total" is DECIMAL(12,2) instead of INTEGER; new column "currency"; column "old" is gone',
    '  changed id = 2, total = 3 → 3.5',
    "  added   id = 3, it's = NULL, total = 0",
  ]);
});
