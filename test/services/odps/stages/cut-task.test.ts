import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Capacity } from '../../../../services/fuxi/sql-contract.ts';
import { createTaskCutter } from '../../../../services/odps/client.ts';
import { type PanguCluster, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

let cluster: PanguCluster;
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
});
afterAll(() => cluster?.stop());

/** Over 1 GiB of lines. They are not read. */
async function cut(sql: string, capacity?: Capacity) {
  const cutTask = createTaskCutter({ pangu: cluster.pangu, objects: () => Promise.reject(new Error('no objects')) }, []);
  const reading = { columns: [{ name: 'line', type: 'VARCHAR' }] };
  const input = { name: 'input', format: 'lines' as const, files: [{ path: 'pangu://test/log', size: 1 << 30 }], reading };
  const { plan, notes } = await cutTask({ sql, tables: [input], partBytes: 256 << 20, capacity });
  return { stages: plan?.stages.map(({ instances }) => (instances === 'all' ? plan.partitions : 1)), notes };
}

test.each([
  'select count(*) from input',
  'select line, count(*) from input group by line',
  'select distinct line from input',
  'select string_agg(line, chr(10) order by line) from input group by length(line)',
  'select line, count(*) over (partition by line), rank() over (partition by line order by length(line)) from input',
  'from input order by line limit 3',
])('%s runs on four instances, and ends on one', async (sql) => {
  const { stages, notes } = await cut(sql);
  expect([stages?.[0], stages?.at(-1)], notes.join()).toEqual([4, 1]);
});

test.each([
  ['select row_number() over (), line from input', 'row_number without "order by"'],
  ['select sum(length(line)) over (rows unbounded preceding) from input', 'sum without "order by"'],
  ['select first(line) from input group by length(line)', 'first without "order by"'],
  ['select count(*) from (from input limit 10)', 'limit without "order by"'],
  ['select distinct on (length(line)) line from input', 'distinct on without "order by"'],
  ['pivot input on line', 'pivot'],
  ["select count(*) from input join 'cities.csv' on line = city", 'from its inputs alone'],
  ['select sum(random()) from input', 'random'],
])('%s stays one instance, and says why', async (sql, reason) => {
  expect(await cut(sql)).toEqual({ stages: undefined, notes: [expect.stringContaining(reason)] });
});

test.each([
  ['select line, count(*), avg(length(line)) from input group by line', 1],
  ['from input a join input b using (line)', 1],
  ['select rank() over (partition by line order by length(line)) from input', 1],
  ['select string_agg(line, chr(10) order by line) from input group by length(line)', 8],
  ['select max(line) from input group by hash(line)', 8],
  ['select median(length(line)) from input group by line', 8],
])('on four nodes with one core, %s has %i partitions, by its need for memory', async (sql, partitions) => {
  const { stages } = await cut(sql, { slots: 4, cores: 1, slotMiB: 2048, largest: { cpu: 1, memoryMiB: 2048 } });
  expect(stages![0]).toBe(partitions);
});
