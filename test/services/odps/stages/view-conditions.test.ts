import fc from 'fast-check';
import { expect, test } from 'vitest';
import { nodesIn, openDatabase, parseSql } from '../../../../services/datasets/client.ts';
import { selectFiles } from '../../../../services/fuxi/core/plan/table-partitions.ts';
import { tableReferences } from '../../../../services/odps/engine/cte-references.ts';
import { viewConditions } from '../../../../services/odps/stages/view-conditions.ts';
import { seeds } from '../../../helpers/seeds.ts';

/** Each reads the columns `day` and `n` of `$`, and gives columns of these names. */
const LAYERS = [
  'from $',
  'select s.n, s.day from $ s where n < 3',
  'select n as day, day as n from $',
  'select day + 1 as day, n from $',
  'select * replace (day + 1 as day) from $',
  'select * rename (n as day, day as n) from $',
  'select columns(*) + 1 from $',
  'select day, sum(n) as n from $ group by all',
  'select day, sum(n) over (order by day) as n from $',
  'from $ order by day, n limit 6',
  'select distinct on (n) * from $ order by n, day',
  'from $ qualify rank() over (order by day) = 1',
  'from $ s(n, day)',
  'select s.* from $ s full join t using (day)',
  'select b.* from $ s join t b on b.day = s.day - 1',
  'select s.* from (select {day: n, n: day} as s, day from $)',
  'select day, (select count(*) from t) as n from $',
  'select a.day, b.n from $ a left join t b on b.day = a.day - 1',
  'select b.day, a.n from $ a full join t b on b.day = a.day - 1',
  'with NAME as (from $) from NAME',
  'with NAME(n, day) as (from $) from NAME',
  'with NAME as (from $) select day, (select max(day) from NAME) as n from NAME',
  'from $ union all select day + 1, n from t',
];

test('a query of one day of a view gives the same rows from only the selected partitions', async () => {
  const { connection, close } = await openDatabase({ threads: 1, memoryMiB: 128, directories: [], spillDirectory: '' });
  const files = [0, 1, 2, 3].map((day) => ({ path: String(day), size: 1, partition: [String(day)] }));
  async function daysRead(view: string): Promise<string[]> {
    const nodes = nodesIn((await parseSql(connection, view)).statements![0]!.node);
    const found = viewConditions(nodes, [{ column: 'day', operator: 'in', values: [{ kind: 'integer', text: '2' }] }]);
    const filters = tableReferences(nodes).map((node) => found.get(node) ?? []);
    return selectFiles({ files, columns: [{ name: 'day', type: 'BIGINT' }], partitionedBy: ['day'] }, { sqlTable: 't', filters }).map(
      ({ path }) => path,
    );
  }
  async function rowsOf(view: string, days: unknown[]) {
    await connection.run(`create or replace table t as from range(4) a(day), range(4) b(n) where day in (${[-1, ...days]})`);
    return (await connection.runAndReadAll(`from (${view}) where day = 2 order by all`)).getRows();
  }

  expect(await daysRead('with source as (select * from t), renamed as (select n, source.day from source) select * from renamed')).toEqual([
    '2',
  ]);
  const property = fc.asyncProperty(fc.array(fc.constantFrom(...LAYERS), { minLength: 1, maxLength: 3 }), async (layers) => {
    const view = layers.reduce((inner, layer, i) => `(${layer.replaceAll('NAME', `c${i}`).replace('$', inner)})`, 't');
    expect(await rowsOf(view, await daysRead(view))).toEqual(await rowsOf(view, [0, 1, 2, 3]));
  });
  await fc.assert(property, { numRuns: seeds(800) }).finally(close);
});
