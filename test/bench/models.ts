/** Jobs of small SQL models beside `dbt build` on DuckDB. Whole commands are timed, on the cluster of a plain `feitian up`. */
import { deepStrictEqual } from 'node:assert';
import { execFile, execFileSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { newId } from '../../services/base/ids.ts';
import { openCluster, resultOf, type TestCluster } from '../helpers/cluster.ts';
import { startOutsideDatabase } from '../helpers/outside-databases.ts';
import { shortJobs } from '../helpers/short-jobs.ts';
import { COMMAND } from '../infra/feitian.ts';
import { untilQuiet } from './host-load.ts';
import type { BenchOptions, Row } from './main.ts';
import { modelName, modelsJob, ordersCsv, writeDbtProject } from './models/project.ts';
import { median } from './nuwa/rounds.ts';
import { figuresOf, msByPart } from './parts-of-cluster.ts';

type Figures = Record<string, number>;

/** `--only` takes numbers of models, and `readme`. */
export async function run({
  quick,
  rounds = quick ? 1 : 3,
  only = quick ? '6' : '30,readme,1000',
  peers,
  say,
}: BenchOptions): Promise<Row[]> {
  if (!peers) say('dbt is left out; name a Python environment with dbt-duckdb in --peers');
  const test = await openCluster({ together: false, nuwaServers: 3 });
  try {
    const rows: Row[] = [];
    for (const part of only.split(',')) {
      say(`${part} …`);
      rows.push(...(await (part === 'readme' ? changedOrders(test, rounds) : compareModels(test, Number(part), rounds, peers))));
    }
    return rows;
  } finally {
    await test.stop();
  }
}

async function compareModels(test: TestCluster, models: number, rounds: number, peers: string | undefined): Promise<Row[]> {
  const cwd = await mkdtemp(join(tmpdir(), 'feitian-bench-models-'));
  const execute = (program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { cwd, env: { ...process.env, DO_NOT_TRACK: '1' }, maxBuffer: 64 << 20 });
  const submit = () =>
    measure(test, (id) => execute(process.execPath, COMMAND, 'job', 'submit', 'job.json', '--wait', '--id', id, '--dir', test.dir));
  const jobs = shortJobs(() => test);
  const [changed, unchanged]: [Figures[], Figures[]] = [[], []];
  try {
    await writeFile(join(cwd, 'job.json'), JSON.stringify(modelsJob(models, '/orders.csv')));
    await writeDbtProject(cwd, models, availableParallelism());
    for (let round = 0; round <= rounds; round++) {
      await Promise.all([jobs.put('/orders.csv', ordersCsv(round)), writeFile(join(cwd, 'orders.csv'), ordersCsv(round))]);
      await untilQuiet();
      const dbt = peers && (await secondsOf(() => execute(resolve(peers, 'bin/dbt'), 'build')));
      const beside = (figures: Figures): Figures => ({ ...(dbt && { ratio: figures.seconds! / dbt, "dbt's seconds": dbt }), ...figures });
      const figures = beside(await submit());
      // The first round creates the tables, and dbt's cache of the parsed project.
      if (round === 0) continue;
      changed.push(figures);
      unchanged.push(beside(await submit()));
    }
    if (peers) {
      const total = `select sum(amount * id)::varchar from ${modelName(models, models - 1)}`;
      const script = `import duckdb; print(duckdb.connect('models.duckdb').sql('${total}').fetchall()[0][0])`;
      deepStrictEqual(await jobs.sql(total), [[(await execute(resolve(peers, 'bin/python'), '-c', script)).stdout.trim()]]);
    }
    return [rowOf(`${models} models, after their input has changed`, changed), rowOf(`${models} models, unchanged`, unchanged)];
  } finally {
    await rm(cwd, { recursive: true });
  }
}

async function changedOrders(test: TestCluster, rounds: number): Promise<Row[]> {
  const document = parse(await readFile(new URL('../../infra/examples/changed-orders.yaml', import.meta.url), 'utf8'));
  const source = await startOutsideDatabase('postgres');
  try {
    await source.query('create table orders (id serial primary key, city text, amount numeric(9, 2), updated_at timestamptz)');
    const insert = (rows: number, at: string) =>
      source.query(`insert into orders (city, amount, updated_at) select 'Lyon', n, ${at} from generate_series(1, ${rows}) n`);
    await insert(10_000, "now() - interval '2 days'");
    execFileSync(process.execPath, [COMMAND, 'connection', 'set', 'shop', '--no-check', '--dir', test.dir], { input: source.url });
    await resultOf(await test.submit(document));
    const all: Figures[] = [];
    while (all.length < rounds) {
      await insert(50, 'now()');
      all.push(await measure(test, async (id) => resultOf(await test.submit(document, id))));
    }
    return [rowOf('changed-orders.yaml with 50 new rows', all)];
  } finally {
    await source.stop();
  }
}

async function measure(test: TestCluster, runJob: (id: string) => Promise<unknown>): Promise<Figures> {
  await untilQuiet();
  const id = newId('models');
  let seconds = 0;
  const used = await msByPart(test, 1, async () => (seconds = await secondsOf(() => runJob(id))));
  const { historyLength: events } = await test.temporal.workflow.getHandle(id).describe();
  return { seconds, events, ...figuresOf("the cluster's processor ms", used) };
}

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}

export const rowOf = (what: string, rounds: Figures[]): Row => ({
  what,
  figures: Object.fromEntries(Object.keys(rounds[0]!).map((name) => [name, median(rounds.map((round) => round[name] ?? 0))])),
});
