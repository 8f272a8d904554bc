import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Space } from '../../../infra/kept/space.ts';
import { openCluster, progressOf, resultOf } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { lacksMounts } from '../../helpers/requirements.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';
import { mountSmallDisk, unmountDisk } from '../../helpers/small-disks.ts';
import { feitian } from '../../infra/feitian.ts';

const MIB = 2 ** 20;
/** About 10 MiB, in a SQL table as in a file. A UBIGINT would be larger in the table. */
const rowsOf = (v: number): string => `select ${v} as v, (hash(range + ${v}) >> 1)::bigint as n from range(1300000)`;

it.skipIf(lacksMounts())('kept data gives way to a write, except what a running job reads', { timeout: 900_000 }, async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-'));
  const disk = join(dir, 'nodes/node-1/pangu-chunk');
  mountSmallDisk(disk, 300);
  const test = await openCluster({ dir, nodes: 1, cpuPerNode: 4, memoryMiBPerNode: 4096 });
  onTestFinished(async () => {
    await test.stop();
    unmountDisk(disk);
    await rm(dir, { recursive: true, force: true });
  });
  const { start, run, sql } = shortJobs(() => test);
  const df = async (): Promise<Required<Space>> => JSON.parse((await feitian(['fs', 'df', '--json', '--dir', dir])).stdout);
  await test.pangu.setChunkBytes('/', 4 * MIB);

  await sql(`create table read as ${rowsOf(1)}`);
  const hold = { run: sh(`until [ -e ${dir}/go-on ]; do sleep 0.2; done`) };
  const reader = await start({ hold, sum: query('select sum(v)::int as v from read at (version => 1)', { needs: 'hold', result: true }) });
  await eventually(async () => expect((await progressOf(reader)).tasks.hold!.running).toBe(1));
  await sql('truncate read');
  for (const v of [1, 2]) {
    const tasks = { a: query(rowsOf(v)), b: query('from a', { output: '/b' }), c: query('from a', { output: { table: 'c' } }) };
    await run(tasks, { name: 'writer' });
  }
  // A version's age counts from its first measurement, and the trial is to be younger.
  await eventually(async () => expect((await df()).keptBytes.versions).toBeGreaterThan(15 * MIB));
  await run({ t: query(rowsOf(3), { output: '/t' }) }, { name: 'tried', trial: true });
  const before = await eventually(async () => {
    const space = await df();
    const kept = Object.entries(space.keptBytes).map(([kind, bytes]) => [kind, Math.round(bytes / (10 * MIB))]);
    expect(Object.fromEntries(kept)).toEqual({ versions: 2, replaced: 1, outputs: 2, trials: 1 });
    return space;
  });

  await test.pangu.writeFile('/live', Buffer.alloc(before.freeBytes + 30 * MIB));
  expect((await feitian(['events', '--dir', dir])).stdout).toContain('KeptDataRemoved');
  await expect(sql('from c at (version => 1) limit 1')).rejects.toMatchObject({ code: 'UnknownState' });
  await test.pangu.unlink('/live', { skipTrash: true });
  await writeFile(join(dir, 'go-on'), '');
  expect((await resultOf(reader)).values).toEqual({ sum: [{ v: 1_300_000 }] });
  expect(await sql("select (select sum(v)::int from c), sum(v)::int from 'pangu://local/b'")).toEqual([[2_600_000, 2_600_000]]);
});
