import { createReadStream } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { gzipSync } from 'node:zlib';
import { DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type EngineUnderTest, startEngine } from './engine-under-test.ts';

const INPUT_BYTES_MAX = 48 << 20;
const LINE = `${'a'.repeat(1000)}\n`;
let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine({ inputBytesMax: INPUT_BYTES_MAX });
  await odps.pangu.mkdir('/w');
});
afterAll(() => odps?.stop());

test('a value that the samples of a large file lack changes the type of its column', async () => {
  const line = `{"x": 1, "pad": "${'-'.repeat(1000)}"}\n`;
  const lines = new Array<string>(Math.ceil((40 << 20) / line.length)).fill(line);
  // Half of the sample is at the beginning of the file. This line is behind it, between two other parts.
  lines[Math.ceil((14.5 * 2 ** 20) / line.length)] = '{"x": "unknown"}\n';
  await odps.pangu.writeFile('/w/large.json', lines.join(''));
  const { rows } = await odps.ask("select x, count(*) from 'pangu://test/w/large.json' group by x order by x");
  expect(rows).toEqual([
    ['1', BigInt(lines.length - 1)],
    ['unknown', 1n],
  ]);
});

test('files beyond the limit are read by instances on other nodes', async () => {
  await odps.pangu.writeFile('/w/beyond.csv', Buffer.alloc(INPUT_BYTES_MAX + 1, LINE));
  await odps.pangu.writeFile('/w/packed.csv.gz', gzipSync(Buffer.alloc(INPUT_BYTES_MAX + 1, LINE)));
  for (const name of ['beyond.csv', 'packed.csv.gz']) {
    const sql = `from 'pangu://test/w/${name}'`;
    await expect(odps.ask(sql)).rejects.toMatchObject({ code: 'Killed' });
    const { size } = await odps.pangu.stat(`/w/${name}`);
    expect(odps.large.pop()).toMatchObject({
      sql,
      plan: { tables: { [`pangu://test/w/${name}`]: { format: 'csv', sizes: [size], table: { columns: [{ type: 'VARCHAR' }] } } } },
    });
  }
  expect(await odps.stored()).toEqual([]);
  expect(await odps.pangu.glob('/.odps/queries/**')).toEqual([]);
});

test('instances share the lines of one JSON file', async () => {
  await odps.pangu.writeFile('/w/lines.json', `{"pad": "${'-'.repeat(1012)}"}\n`.repeat(100 << 10));
  await expect(odps.ask("select count(*) from 'pangu://test/w/lines.json'")).rejects.toMatchObject({ code: 'Killed' });
  const { instances } = odps.large.pop()!.plan.tables['pangu://test/w/lines.json']!;
  expect(instances.flat().map((range) => range.map((bytes) => bytes / 2 ** 20))).toEqual([
    [0, 0, 24],
    [0, 24, 24],
    [0, 48, 28],
    [0, 76, 24],
  ]);
});

test('a query that needs more memory than there is fails with advice', async () => {
  const sql = 'select sum(length(x)) from (select list(range::varchar || repeat(chr(97), 1000)) as x from range(10000000))';
  await expect(odps.ask(sql)).rejects.toMatchObject({ code: 'TooLarge', details: { hint: expect.stringContaining('job') } });
});

test('Parquet files are one table, whatever columns each has', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-parquet-'));
  const connection = await (await DuckDBInstance.create()).connect();
  const queries = ["select range as id, 'a' || range as name, repeat('x', 50) as pad from range(1000)", 'select 5000 as id, 1.5 as price'];
  for (const [i, query] of queries.entries()) {
    const path = join(directory, `${i}.parquet`);
    await connection.run(`copy (${query}) to '${path}' (row_group_size 300)`);
    await odps.pangu.writeFile(`/w/parts/${i}.parquet`, await readFile(path), { parents: true });
  }
  connection.closeSync();
  await rm(directory, { recursive: true });
  const { rows } = await odps.ask("select id, name, price::double from 'pangu://test/w/parts/*.parquet' where id >= 998 order by id");
  expect(rows).toEqual([
    [998n, 'a998', null],
    [999n, 'a999', null],
    [5000n, null, 1.5],
  ]);
  // DuckDB describes no plan for these, so all columns are fetched.
  expect((await odps.ask("select * from 'pangu://test/w/parts' order by id desc limit 1")).rows).toHaveLength(1);
  expect((await odps.ask("summarize 'pangu://test/w/parts'")).rows.map(([name]) => name)).toEqual(['id', 'name', 'pad', 'price']);
});

test('of a large Parquet file, only the columns that a query reads are fetched', async () => {
  // Random bytes do not get smaller when they are packed, so `pad` alone is beyond the limit.
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-parquet-'));
  const connection = await (await DuckDBInstance.create()).connect();
  const path = join(directory, 'wide.parquet');
  const pad = Array.from({ length: 8 }, (_, i) => `hash(range, ${i})`).join(' || ');
  await connection.run(`copy (select range as id, {'x': range % 7, 'y': 'b' || range} as pair, ${pad} as pad, range * 2 as twice
    from range(450000)) to '${path}' (row_group_size 100000)`);
  connection.closeSync();
  await pipeline(createReadStream(path), odps.pangu.createWriteStream('/w/wide.parquet'));
  await rm(directory, { recursive: true });
  const wide = "'pangu://test/w/wide.parquet'";
  expect((await odps.pangu.stat('/w/wide.parquet')).size).toBeGreaterThan(INPUT_BYTES_MAX);
  expect((await odps.ask(`select sum(twice)::bigint, max(pair.y) from ${wide} where id < 400000`)).rows).toEqual([
    [159999600000n, 'b99999'],
  ]);
  expect((await odps.ask(`select count(*) from ${wide}`)).rows).toEqual([[450000n]]);
  expect((await odps.ask(`select id, twice from ${wide} where id = 449999`)).rows).toEqual([[449999n, 899998n]]);

  await expect(odps.ask(`select max(pad) from ${wide}`)).rejects.toMatchObject({ code: 'Killed' });
  expect(odps.large.pop()!.plan.stages.map(({ instances }) => instances)).toEqual(['one']);
  // One task that runs out of memory is followed by stages.
  odps.failures.push('Out of Memory Error: could not allocate');
  await expect(odps.ask(`select max(pad) from ${wide}`)).rejects.toMatchObject({ code: 'Killed' });
  const { plan } = odps.large.pop()!;
  // Four instances share five row groups, of which the last one is small.
  expect(plan.tables['pangu://test/w/wide.parquet']!.instances).toEqual([[[0, 0, 1]], [[0, 1, 1]], [[0, 2, 1]], [[0, 3, 2]]]);
  expect(plan.stages.map(({ instances }) => instances)).toEqual(['all', 'one']);
});
