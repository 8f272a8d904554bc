/** What checks read before the loads are staged, against the table that the commit then gives. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DuckDBConnection, DuckDBInstance } from '@duckdb/node-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import type { PendingLoad, StoredRows, TableDestination } from '../../../../services/fuxi/tables-contract.ts';
import { type PublishingUnderTest, startPublishing } from '../../../activities/fuxi/publishing-under-test.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';

let jobs: PublishingUnderTest;
let duckDb: DuckDBConnection;
let directory: string;
beforeAll(async () => {
  jobs = await startPublishing();
  duckDb = await (await DuckDBInstance.create()).connect();
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-preview-'));
});
afterAll(async () => {
  duckDb?.closeSync();
  await jobs?.stop();
  await rm(directory, { recursive: true, force: true });
});

async function createView(name: string, paths: readonly string[]): Promise<void> {
  const local = paths.map(() => join(directory, newId()));
  for (const [i, path] of paths.entries()) await writeFile(local[i]!, await jobs.pangu.readFile(path));
  await duckDb.run(`create or replace view ${name} as from read_parquet([${local.map((path) => `'${path}'`)}])`);
}

async function previewOf(table: string, loads: readonly PendingLoad[]): Promise<string[]> {
  const { files } = (await jobs.sqlTables.read(table)) as StoredRows;
  const { keptPaths, query } = (await jobs.sqlTables.preview(loads, { name: 'stored', files }))!;
  if (keptPaths.length > 0) await createView('stored', keptPaths);
  for (const load of loads) await createView(load.name, [load.files[0]!.path]);
  return (await duckDb.runAndReadAll(query))
    .getRows()
    .map((row) => row.map(String).join(' '))
    .sort();
}

it.each(Array.from({ length: seeds(4, 1) }, (_, i) => RUN_SEED + i))(
  'has the rows that the commit gives, seed %i',
  { timeout: 300_000 },
  async (seed) => {
    const random = seededRandom(seed);
    const table = `previewed_${seed}`;
    await jobs.ask(`create table ${table} (n integer, note text default 'none', day integer) partitioned by (day)`);
    await jobs.ask(`insert into ${table} values (0, 'first', 1), (0, 'first', null)`);
    const partitionOf = (day: number): TableDestination => ({ table, partition: { day: String(day) } });
    // A table refuses the batches from before an overwrite.
    let overwrites = 0;
    const batchOf = (): string => `${2026 + overwrites}-01-0${1 + random.int(2)} job`;
    const ways: (() => TableDestination[])[] = [
      () => [{ table }],
      () => [partitionOf(random.int(3))],
      () => [partitionOf(0), partitionOf(1 + random.int(2))],
      () => [{ table, append: true }],
      () => [{ table, append: true, batch: batchOf() }],
      () => [{ ...partitionOf(random.int(3)), append: true, batch: batchOf() }],
    ];
    for (let round = 1; round <= 12; round++) {
      const runId = newId();
      const loads: PendingLoad[] = [];
      for (const [i, destination] of ways[random.int(ways.length)]!().entries()) {
        const day = destination.partition ? '' : `, ${random.int(3)} as day`;
        loads.push({ ...destination, ...(await jobs.rowsOf(runId, [`select ${round} as n${day}`])), name: `task_${i}` });
      }
      if (!loads[0]!.append) overwrites++;
      const preview = await previewOf(table, loads);
      const tables = await Promise.all(loads.map((load) => jobs.loadRows(runId, load, load)));
      await jobs.publish({ runId, publications: [], tables });
      expect(preview, `round ${round}`).toEqual(await jobs.linesOf(`from ${table}`));
    }
  },
);

it('replaces the rows of a merge that have its keys, in its partition', async () => {
  await jobs.ask('create table merged (id integer, v text, day integer) partitioned by (day)');
  await jobs.ask("insert into merged values (1, 'old', 1), (2, 'old', 1), (1, 'old', 2)");
  const load = { table: 'merged', key: ['ID'], name: 'task', ...(await jobs.rowsOf(newId(), ["select 1 as id, 'new' as v"])) };
  expect(await previewOf('merged', [{ ...load, partition: { day: '1' } }])).toEqual(['1 new 1', '1 old 2', '2 old 1']);
});
