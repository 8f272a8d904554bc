import { inspect } from 'node:util';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { RUN_SEED } from '../../../helpers/seeds.ts';
import { lacksPythonTables, python, TableTasks, type TaskRun, typescript, typesOf } from './table-tasks.ts';

let tasks: TableTasks;
beforeAll(async () => {
  tasks = await TableTasks.start();
});
afterAll(() => tasks.stop());

const linesOf = ({ published }: TaskRun): string[] => published.join('').split('\n').slice(0, -1);
const canonical = (value: unknown): string => inspect(value, { sorted: true, depth: null });
const number = fc.constantFrom(0, 4, -7, 0.5, 2.25);
const optional = <T extends Record<string, fc.Arbitrary<unknown>>>(keys: T) => fc.record(keys, { requiredKeys: [], noNullPrototype: true });
const item = fc.record({ always: fc.option(number), deep: optional({ a: number, "it's": fc.boolean() }) }, { noNullPrototype: true });
const DOCUMENT = optional({ size: number, email: fc.constantFrom('a"b', ''), items: fc.array(fc.option(item), { maxLength: 2 }) });

const LANGUAGES = {
  python: python('import json\ndef fit(text): return json.loads(text)'),
  typescript: typescript('export const fit = ({ text }) => JSON.parse(text);'),
};

describe.skipIf(lacksPythonTables()).each(Object.entries(LANGUAGES))('the objects of %s', (_, spec) => {
  const run = (instances: unknown[][]) => ({
    ...spec,
    values: instances.map((rows) => ({ text: JSON.stringify(rows) })),
    publish: 'json' as const,
  });

  test('become the JSON that they were, in published files and for a load', async () => {
    const documents = fc.sample(fc.array(fc.option(DOCUMENT), { minLength: 1, maxLength: 5 }), { seed: RUN_SEED, numRuns: 8 });
    const instances = [...documents, [{ size: 1 }, {}]].map((each) => each.map((patch) => ({ patch })));
    const done = await tasks.run(run(instances));
    const table = await done.table();
    const { sql } = table.splits.table!.columns[0]!.asJson as { sql: string };
    const loaded = await tasks.run({ program: { sql: `select ${sql} as patch from input` }, input: table, publish: 'json' });
    for (const lines of [linesOf(done), linesOf(loaded)]) {
      expect(lines.map((line) => canonical(JSON.parse(line))).sort()).toEqual(instances.flat().map(canonical).sort());
      expect(lines.join()).not.toMatch(/\.0\b/);
    }
  });

  test('are refused as JSON if a key is both null and missing', async () => {
    const { message } = await tasks.failure(run([[{ patch: { a: null } }, { patch: { b: 1 } }]]));
    expect(message).toMatch(/^the key "a" of the column "patch" is null in some objects and missing in others/);
  });
});

describe.skipIf(lacksPythonTables())('in Python', () => {
  const source = `import pyarrow as pa
def part(kind):
    floats = {'id': pa.array([None], 'float64'), 'ids': pa.array([[]], pa.list_(pa.float64()))}
    floats['point'] = pa.array([{'x': None, 'y': 1}], pa.struct({'x': pa.float64(), 'y': pa.int64()}))
    row = {'id': 4, 'ids': [5], 'point': {'x': 6, 'y': 7}}
    return {'empty': pa.table(floats).slice(0, 0), 'nulls': pa.table(floats), 'row': row, 'table': pa.Table.from_pylist([row])}[kind]
def fit(kinds): return map(part, kinds.split())`;

  test.each([[['empty table']], [['nulls row empty table nulls']], [['empty', 'nulls', 'table']]])(
    'a batch or instance without values decides no type: %j',
    async (instances) => {
      const table = await tasks.tableOf({ ...python(source), values: instances.map((kinds) => ({ kinds })) });
      expect(typesOf(table)).toEqual({ id: 'BIGINT', ids: 'BIGINT[]', point: 'STRUCT(x BIGINT, y BIGINT)' });
      expect(await tasks.rows(table, 'select distinct concat(id, point.x) as text from input where id > 0')).toEqual([{ text: '46' }]);
    },
  );

  test('declared types stay if no part has values', async () => {
    const table = await tasks.tableOf({ ...python(source), values: [{ kinds: 'nulls empty' }, { kinds: 'empty' }] });
    expect(typesOf(table)).toEqual({ id: 'DOUBLE', ids: 'DOUBLE[]', point: 'STRUCT(x DOUBLE, y BIGINT)' });
  });

  test('dataclasses, named tuples, enums and NumPy scalars are converted, and other objects refused', async () => {
    const records = `import collections, dataclasses, enum, numpy as np
Colour, Size = enum.Enum('Colour', {'RED': 'red'}), enum.Enum('Size', {'BIG': 'big'}, type=str)
Point = dataclasses.make_dataclass('Point', ['x'])
Row = dataclasses.make_dataclass('Row', ['a', 'b'])
def fit(): return [Row(Colour.RED, Point(np.int8(1))), collections.namedtuple('Pair', 'a b')(Size.BIG, {'x': 2})]`;
    expect(linesOf(await tasks.run({ ...python(records), publish: 'json' }))).toEqual([
      '{"a":"red","b":{"x":1}}',
      '{"a":"big","b":{"x":2}}',
    ]);
    expect((await tasks.failure(python("def fit(): return {'a': {1}}"))).message).toMatch(/^the column "a" has a value of the type set/);
  });
});

test('in TypeScript, toJSON converts a row or a value, and an instance without public fields is refused', async () => {
  const source = `class User { name = 'a'; password = 'b'; toJSON() { return { name: this.name, site: new URL('x:y') }; } }
    export const fit = () => [new User()];`;
  expect(linesOf(await tasks.run({ ...typescript(source), publish: 'json' }))).toEqual(['{"name":"a","site":"x:y"}']);
  const hidden = 'class Money { #cents = 1; get cents() { return this.#cents; } }\nexport const fit = () => ({ price: new Money() });';
  expect((await tasks.failure(typescript(hidden))).message).toMatch(/^the column "price" has an instance of Money/);
});
