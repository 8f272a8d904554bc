/** One dbt project as a job, beside `dbt build` on a lasting DuckDB file. Whole commands are timed, with default settings on both sides. */
import { deepStrictEqual } from 'node:assert';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';
import { shortJobs } from '../helpers/short-jobs.ts';
import { createPlainDbt, dbtProgramOf, submit, writeFiles } from './dbt/commands.ts';
import { compare, listRelations, withFile } from './dbt/compare.ts';
import { firstLoad, nightlyChanges, shopFiles } from './dbt/shop.ts';
import { untilQuiet } from './host-load.ts';
import type { BenchOptions, Row } from './main.ts';
import { rowOf, secondsOf } from './models.ts';

/** A job may take this many times as long as `dbt build`, plus these seconds. */
const AIM = { ratio: 1.3, seconds: 3 };

const UNUSED_COLUMNS = Array.from({ length: 12 }, (_, i) => `c${i} integer`).join(', ');

type Figures = Record<string, number>;

interface Bench {
  test: TestCluster;
  dbtProgram: string;
  directory: string;
  orders: number;
  nights: number;
  /** A project can list all tables of the cluster, so its file has these too. */
  unusedTables: number;
  settle(): Promise<unknown>;
  say(line: string): void;
}

/** `--scale` is in millions of orders. */
export async function run({ quick, rounds = 1, scale = quick ? 0.01 : 1, peers, say }: BenchOptions): Promise<Row[]> {
  const dbtProgram = dbtProgramOf(peers);
  const test = await openCluster({ together: false, nuwaServers: 3 });
  const directory = await mkdtemp(join(tmpdir(), 'feitian-bench-dbt-'));
  const orders = Math.ceil(scale * 1_000) * 1_000;
  const bench: Bench = {
    test,
    dbtProgram,
    directory,
    orders,
    nights: quick ? 2 : 3,
    unusedTables: quick ? 10 : 2_000,
    settle: quick ? async () => {} : untilQuiet,
    say,
  };
  try {
    const installation = await installLibraries(bench);
    const measured = new Map<string, Figures[]>();
    for (let round = 1; round <= rounds; round++)
      for await (const [what, figures] of runRound(bench, round)) measured.set(what, [...(measured.get(what) ?? []), figures]);
    return [installation, ...[...measured].map(([what, all]) => withAim(rowOf(`${orders} orders, ${what}`, all)))];
  } finally {
    await test.stop();
    await rm(directory, { recursive: true });
  }
}

/** Builds a project of one row twice. Only the first job installs dbt. */
async function installLibraries({ test, directory, settle, say }: Bench): Promise<Row> {
  say('installing the libraries …');
  const project = join(directory, 'tiny');
  await writeFiles(project, { 'dbt_project.yml': { name: 'tiny', profile: 'tiny' }, 'job.json': jobOf('tiny') });
  const build = async (value: number): Promise<number> => {
    await writeFiles(project, { 'models/one.sql': `select ${value} as n` });
    await settle();
    return (await submit(test, project)).seconds;
  };
  const first = await build(1);
  const second = await build(2);
  return { what: 'a project of one row', figures: { 'seconds with the installation': first, 'seconds without it': second } };
}

const jobOf = (name: string) => ({ name, tasks: { build: { run: { dbt: '.' } } } });

/** Each round has its own schemas and its own file. After the nights, it compares all tables and views. */
async function* runRound(bench: Bench, round: number): AsyncGenerator<[what: string, Figures]> {
  const { test, orders, nights, settle, say } = bench;
  const cluster = shortJobs(() => test).sql;
  const schema = `shop_${round}`;
  const raw = `raw_${round}`;
  const project = join(bench.directory, schema);
  await writeFiles(project, { ...shopFiles(raw), 'job.json': jobOf(schema) });
  const dbt = await createPlainDbt(bench.dbtProgram, `${project}-plain`, { schema });
  const otherNames = new Set((await listRelations(cluster)).keys());

  const buildAfter = async (what: string, statements: readonly string[]): Promise<[string, Figures]> => {
    say(`round ${round}: ${what} …`);
    await withFile(dbt.file, project, async (file) => {
      for (const statement of statements) await Promise.all([file(statement), cluster(statement)]);
    });
    await settle();
    const dbtSeconds = await secondsOf(() => dbt.run(project, 'build'));
    await settle();
    const { seconds, tables } = await submit(test, project);
    const changed = tables.filter(({ isChanged }) => isChanged).length;
    return [what, { seconds, "dbt's seconds": dbtSeconds, ratio: seconds / dbtSeconds, 'changed tables': changed }];
  };
  yield await buildAfter('the first run', firstLoad(raw, orders));
  for (let night = 1; night <= nights; night++) yield await buildAfter('a night with changes', nightlyChanges(raw, orders, night));
  yield await buildAfter('an unchanged night', []);

  const { differences } = await withFile(dbt.file, project, (file) => compare(file, cluster, otherNames));
  deepStrictEqual(differences, []);

  const unused = Array.from({ length: bench.unusedTables }, (_, i) => `create table unused.t${i} (${UNUSED_COLUMNS})`);
  yield await buildAfter(`beside ${unused.length} unused tables`, ['create schema unused', ...unused]);
  await cluster('drop schema unused cascade');
}

function withAim({ what, figures }: Row): Row {
  const secondsMax = AIM.ratio * Number(figures["dbt's seconds"]) + AIM.seconds;
  const holds = Number(figures.seconds) <= secondsMax;
  const aim = { [`the aim: ${AIM.ratio} times dbt's seconds, plus ${AIM.seconds}`]: secondsMax, 'the aim holds': holds ? 'yes' : 'no' };
  return { what, figures: { ...figures, ...aim } };
}
