import { expect, test } from 'vitest';
import { suggestionOf } from '../../../../services/datasets/core/type-mismatch.ts';
import { inferTable } from '../../../../services/datasets/schema/infer-table.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { tableFiles } from '../../datasets/table-files.ts';
import { namedFiles, runSql } from './run-sql.ts';

const linesOf = (rows: readonly object[]): string => rows.map((row) => `${JSON.stringify(row)}\n`).join('');

/** Runs a query on `rows`, of which only the first was sampled. @returns its rows, without nulls */
async function run(sql: string, rows: readonly object[], types: Record<string, string> = {}): Promise<unknown[]> {
  const table = { ...(await inferTable(tableFiles([linesOf(rows.slice(0, 1))]), 'json', new Set(), { types })), sampled: true as const };
  const plan = { files: ['/in/0'], table, instances: [[[0, 0, 1] as [number, number, number]]] };
  const { bytes } = await runSql(sql, { input: namedFiles('json', [['/in/0', linesOf(rows)]]), plan, to: 'json' });
  const lines = String(bytes).trim().split('\n');
  return lines.map((line) => JSON.parse(line, (_, value) => value ?? undefined));
}

/** Starts again with the suggested types, as a job does. */
const runAsJob = (sql: string, rows: readonly object[], types = {}): Promise<unknown[]> =>
  run(sql, rows, types).catch((error) =>
    suggestionOf(error) ? run(sql, rows, { ...types, ...suggestionOf(error)!.types }) : Promise.reject(error),
  );

const USERS = [
  { id: 1, user: { name: 'a' } },
  { id: 2, user: { name: 'b', refund: 75 } },
];

test.each(['from input', 'select "user" from input', 'select t from input t'])('%s names a nested key that no sample had', async (sql) => {
  await expect(run(sql, USERS)).rejects.toThrow(/there is a key \/user\/refund, .*{"types":{"\/user\/refund":"json"}}/);
});

test('a query that does not read the column runs once', async () => {
  expect(await run('select id from input', USERS)).toEqual([{ id: 1 }, { id: 2 }]);
});

test('a nested key gets its type, and its neighbours keep theirs', async () => {
  const sql = `select "user".refund + 1 as n from input where "user".name = 'b'`;
  expect(await run(sql, USERS, { '/user/refund': 'bigint' })).toEqual([{ n: 76 }]);
});

test.each([
  ['u.n.lateKey', '/u/n/lateKey'],
  ["u['n']['lateKey']", '/u/n/lateKey'],
  ['u.lateKey', '/u/lateKey'],
  ['l[1].q', '/l/q'],
])('%s, which no sample had, is refused until it has the type that the message names', async (expression, path) => {
  const early = { u: { a: 1, m: { z: 1 }, n: { z: 1 } }, l: [{ p: 1 }] };
  const late = { u: { lateKey: 'x', n: { lateKey: 'x' } }, l: [{ q: 'x' }] };
  const rows = [early, late];
  const sql = `select max(${expression}) as v from input`;
  const files = tableFiles([linesOf(Array(50_000).fill(early))]);
  const table = await inferTable(files, 'json', new Set(), {}, 1);
  const plan = { files: ['/in/0'], table, instances: [[[0, 0, 1] as [number, number, number]]] };
  const refused = runSql(sql, { input: namedFiles('json', [['/in/0', linesOf(rows)]]), plan });
  await expect(refused).rejects.toThrow(`set "types": {"${path}":"text"} in the "options"`);
  expect(await runAsJob(sql, rows, { [path]: 'text' })).toEqual([{ v: 'x' }]);
});

const byNumber = (count: number, value: unknown): object => Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, value]));

test('the objects in a map keep their keys', async () => {
  const rows = [{ days: byNumber(300, { n: 1 }) }, { days: { other: { n: 2, late: true } } }];
  expect(await runAsJob('from input', rows)).toEqual(rows);
});

test('keys that are data are refused', async () => {
  await expect(runAsJob('from input', [{ days: { a: 1 } }, { days: byNumber(300, 1) }])).rejects.toThrow(/more than 200 keys.*type json/);
});

test('a copy of generated rows has every key that was added at any depth', async () => {
  const random = seededRandom(RUN_SEED);
  const KEYS = ['a', 'b c', 'x/y', '~1', "it's", '"q"', '飞', '0', '*', '$.a'];
  const ADDED = [75, 1.5, 'text', true, [1, 'a'], { deep: { er: 1 } }];
  const pick = <T>(items: readonly T[]): T => items[random.int(items.length)]!;
  const generate = (depth: number): unknown => {
    if (depth === 0) return random.int(100);
    if (random.next() < 0.3) return [generate(depth - 1)];
    return Object.fromEntries(Array.from({ length: 1 + random.int(3) }, () => [pick(KEYS), generate(random.int(depth))]));
  };
  const withAddedKeys = (value: unknown): unknown => {
    if (typeof value !== 'object') return value;
    if (Array.isArray(value)) return [...value, ...value].map(withAddedKeys);
    const fields = Object.entries(value!).map(([key, field]) => [key, withAddedKeys(field)]);
    return Object.fromEntries(random.next() < 0.4 ? [...fields, [`new ${pick(KEYS)}`, pick(ADDED)]] : fields);
  };
  for (let round = 0; round < seeds(120); round++) {
    const [first, second] = [generate(4), generate(2)];
    const rows = [{ first, second }, ...[1, 2].map(() => ({ first: withAddedKeys(first), second: withAddedKeys(second) })), {}];
    expect(await runAsJob('from input', rows), linesOf(rows)).toEqual(rows);
  }
});
