import { strictEqual } from 'node:assert';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { memoryOfProcess } from '../../../services/base/process.ts';
import type { JobProgress } from '../../../services/fuxi/progress-contract.ts';
import { openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { feitian } from '../../infra/feitian.ts';
import { untilQuiet } from '../host-load.ts';
import type { BenchOptions, Row } from '../main.ts';
import { median } from '../nuwa/rounds.ts';
import { startPythonPeers } from '../peers/python-peers.ts';
import { describeTasks, localFile, QUERIES, runJob, storeTables, withTables } from './work.ts';

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  await untilQuiet();
  const startedMs = performance.now();
  await work();
  return (performance.now() - startedMs) / 1_000;
}

/** Times the whole command of a job that writes the query's result to a directory. */
async function submit({ dir, pangu }: TestCluster, query: string, scale: number, say: BenchOptions['say']) {
  const [file, output] = [join(dir, 'job.json'), '/out/result'];
  const sql = withTables(QUERIES[query]!, (table) => `'/data/${table}-${scale}.parquet'`);
  await writeFile(file, JSON.stringify({ name: 'bench', tasks: { q: { run: { sql }, output } } }));
  await untilQuiet();
  const startedMs = performance.now();
  const { code, stdout, stderr } = await feitian(['job', 'submit', file, '--fresh', '--wait', '--json', '--dir', dir]);
  const seconds = (performance.now() - startedMs) / 1_000;
  strictEqual(code, 0, stderr);
  const { tasks } = JSON.parse(stdout).progress as JobProgress;
  const inTasksMs = tasks.q!.finishedAtMs! - Math.min(...Object.values(tasks).map((task) => task.startedAtMs!));
  say(
    `${query}: ${seconds.toFixed(1)} s, of which ${(seconds - inTasksMs / 1_000).toFixed(1)} s outside its tasks (${describeTasks(tasks)})`,
  );
  await pangu.rm(output, { recursive: true, skipTrash: true });
  return { seconds, rows: tasks.q!.recordsOut };
}

/** The cluster has the nodes and processes of a plain `feitian up`. The peers read and write local files. */
export async function besidePeers({ rounds, scale, say, peers: directory }: Required<BenchOptions>): Promise<Row[]> {
  const test = await openCluster({ nuwaServers: undefined, together: undefined });
  const duckdb = await (await DuckDBInstance.create()).connect();
  const { peers } = await startPythonPeers(
    directory,
    [{ name: 'Spark', library: 'pyspark', script: new URL('on-spark.py', import.meta.url) }],
    say,
  );
  try {
    await storeTables(test, scale);
    const medians: Record<string, Record<string, number>> = {};
    for (const [query, sql] of Object.entries(QUERIES)) {
      const times: Record<string, number[]> = { Feitian: [], DuckDB: [] };
      for (let round = 0; round < rounds; round++) {
        const { seconds, rows } = await submit(test, query, scale, say);
        const copy = `copy (${withTables(sql, (table) => `'${localFile(table, scale)}'`)}) to '${join(test.dir, 'result.parquet')}'`;
        times.Feitian!.push(seconds);
        times.DuckDB!.push(await secondsOf(async () => strictEqual((await duckdb.run(copy)).rowsChanged, rows)));
        for (const { name, run } of peers)
          (times[name] ??= []).push(
            await secondsOf(() => run({ sql: withTables(sql, (table) => `parquet.\`${localFile(table, scale)}\``) })),
          );
      }
      medians[query] = Object.fromEntries(Object.entries(times).map(([name, all]) => [name, median(all)]));
    }
    const { filter, ...six } = medians;
    medians['the six queries together'] = Object.fromEntries(
      Object.keys(filter!).map((name) => [name, Object.values(six).reduce((sum, each) => sum + each[name]!, 0)]),
    );
    return Object.entries(medians).map(([query, { Feitian, ...others }]) => ({
      what: `${query}, in seconds`,
      figures: {
        Feitian: Feitian!,
        ...others,
        ...Object.fromEntries(Object.entries(others).map(([name, seconds]) => [`Feitian / ${name}`, Feitian! / seconds])),
      },
    }));
  } finally {
    duckdb.closeSync();
    await Promise.all([test.stop(), ...peers.map(({ close }) => close())]);
  }
}

export async function tenTimesTheRows({ rounds, scale, say }: Required<BenchOptions>): Promise<Row[]> {
  const test = await openCluster({ nodes: 1, together: false });
  const { pid } = test.cluster.info.processes.find(({ role }) => role === 'worker')!;
  let peakKiB = 0;
  const watching = setInterval(async () => (peakKiB = Math.max(await memoryOfProcess(pid!), peakKiB)), 100);
  try {
    const sizes = [scale / 10, scale].map((each) => ({ each, seconds: [] as number[], mib: [] as number[] }));
    for (const { each } of sizes) await storeTables(test, each, ['events']);
    // The small size comes first, because a process keeps memory that it has had.
    for (const { each, seconds, mib } of sizes)
      for (let round = 0; round < rounds; round++) {
        peakKiB = 0;
        seconds.push((await runJob(test, 'filter', each, say)).seconds);
        mib.push(peakKiB / 1_024);
      }
    const [small, large] = sizes.map(({ seconds, mib }) => ({ seconds: median(seconds), mib: median(mib) }));
    return [
      {
        what: 'filter, with ten times the rows',
        figures: {
          'times the time': large!.seconds / small!.seconds,
          "the worker's MiB before": small!.mib,
          "the worker's MiB": large!.mib,
        },
      },
    ];
  } finally {
    clearInterval(watching);
    await test.stop();
  }
}
