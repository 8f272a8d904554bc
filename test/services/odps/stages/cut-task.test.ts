import { afterAll, beforeAll, expect, test } from 'vitest';
import type { TableReading } from '../../../../services/datasets/contract.ts';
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

async function planOf(sql: string, format: 'csv' | 'json', bytes: Buffer, reading: TableReading) {
  const path = `/large.${format}`;
  await cluster.pangu.writeFile(path, bytes);
  const cutTask = createTaskCutter({ pangu: cluster.pangu, objects: () => Promise.reject(new Error('no objects')) }, []);
  const input = { name: 'input', format, files: [{ path, size: bytes.length }], reading };
  const { plan } = await cutTask({ sql, tables: [input], partBytes: 1 << 20 });
  return Object.values(plan!.tables)[0]!;
}

test('a CSV file in another encoding is divided at the starts of its rows', async () => {
  const row = Buffer.from('1234567,Wa\xb3\xeacka\n', 'latin1');
  const columns = [
    { name: 'id', type: 'BIGINT' },
    { name: 'name', type: 'VARCHAR' },
  ];
  const reading = { columns, encoding: 'windows-1250', forms: [{ delimiter: ',', skip: 0, header: false, columns: [0, 1] }] };
  const { instances } = await planOf(
    'select name, sum(id) from input group by name',
    'csv',
    Buffer.alloc(300_007 * row.length, row),
    reading,
  );
  const offsets = instances.flat().map(([, offset]) => offset);
  expect(offsets.length).toBeGreaterThan(1);
  expect(offsets.filter((offset) => offset % row.length !== 0)).toEqual([]);
});

test('stages learn which columns of JSON to check for keys that no sample had', async () => {
  const columns = ['a', 'b'].map((name) => ({ name, type: 'STRUCT("n" BIGINT)' }));
  const row = '{"a":{"n":1},"b":{"n":2}}\n';
  const plan = await planOf('select a, count(*) from input group by a', 'json', Buffer.from(row.repeat(400_000)), {
    columns,
    sampled: true,
  });
  expect(plan.namedColumns).toEqual(['a']);
});
