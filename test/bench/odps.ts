import { readFile } from 'node:fs/promises';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { renderTable } from '../../infra/terminal/table.ts';
import { openCluster } from '../helpers/cluster.ts';
import { runProcess, runs } from './batch/peers.ts';
import type { BenchOptions, Row } from './main.ts';
import { measureInserts } from './odps/inserts.ts';
import { measureLoad } from './odps/load.ts';
import { smallQuestions } from './odps/small-questions.ts';
import { type Answer, openDuckDb, openFeitian, openSpark, type System, storeTables } from './odps/systems.ts';

/**
 * The queries of TPC-H: `npm run bench -- odps --peers DIR`, where DIR is made by `python3 -m venv DIR` and
 * `DIR/bin/pip install duckdb==1.5.5 duckdb-extension-tpch==1.5.5 pyspark==3.5.8`. Feitian reads Parquet files in Pangu, and the others the same files on the local
 * disk. All systems take turns, and all answers are compared.
 */
const SCALE = 5;
/** Memory of the peers. Feitian has its default of 1 GiB. */
const MEMORY_MIB = 4096;

export async function run({ quick, say, rounds = quick ? 1 : 3, scale = quick ? 0.1 : SCALE, peers, only }: BenchOptions): Promise<Row[]> {
  if (only === 'load') return measureLoad(quick ? 100_000 : 10_000_000, rounds).then((rows) => [...rows, ...totals(rows)]);
  if (only === 'inserts') return measureInserts(quick ? 500 : 5_000);
  if (peers === undefined) throw new Error('--peers DIR is needed: a Python environment with duckdb, duckdb-extension-tpch and pyspark');
  const python = join(peers, 'bin/python');
  const limits = { threads: availableParallelism(), memoryMiB: MEMORY_MIB };
  const cluster = await openCluster({ nodes: 1, together: false });
  const systems: System[] = [];
  try {
    const data = join(cluster.dir, 'tpch');
    say(`making the tables of TPC-H with scale factor ${scale} …`);
    await runProcess([python, fileURLToPath(new URL('odps/make-data.py', import.meta.url)), 'tpch', String(scale), data]);
    const queries = JSON.parse(await readFile(join(data, 'queries.json'), 'utf8')) as Record<string, string>;
    const files = await storeTables(cluster, data);
    systems.push(await openFeitian(cluster.cluster.info, queries, files), await openDuckDb(data, queries, limits));
    if (await runs([python, '-c', 'import pyspark'])) systems.push(openSpark(python, data, limits));
    else say('Spark is left out, as it is not installed');
    const rows: Row[] = [];
    for (const query of only?.split(',') ?? Object.keys(queries)) {
      const times = await measure(systems, query, rounds);
      say(
        `${query}: ${Object.entries(times)
          .map(([name, ms]) => `${name} ${ms.toFixed(0)} ms`)
          .join(', ')}; load ${loadavg()[0]!.toFixed(1)}`,
      );
      rows.push({ what: query, figures: times });
    }
    return [...rows, ...totals(rows), ...(await smallQuestions(cluster.cluster.info))];
  } finally {
    for (const system of systems) await system.close();
    await cluster.stop();
  }
}

const FIRST = 'Feitian, first time';

/** Medians. The first answer of each system does not count, but that of Feitian is shown: it fetches what it reads from Pangu. */
async function measure(systems: readonly System[], query: string, rounds: number): Promise<Record<string, number>> {
  const times = new Map<System, number[]>(systems.map((system) => [system, []]));
  let first = 0;
  let expected: Answer['rows'] | undefined;
  for (let round = 0; round <= rounds; round++) {
    for (const [system, measured] of times) {
      const { ms, rows } = await system.ask(query, round);
      expected ??= rows;
      if (!isSame(rows, expected)) throw new Error(`query ${query}: ${system.name} gives ${text(rows)} and not ${text(expected)}`);
      if (round > 0) measured.push(ms);
      else if (system.name === 'Feitian') first = ms;
    }
  }
  const medians = [...times].map(([{ name }, measured]): [string, number] => [
    name,
    measured.sort((a, b) => a - b)[Math.floor(rounds / 2)]!,
  ]);
  return { [FIRST]: first, ...Object.fromEntries(medians) };
}

const text = (rows: Answer['rows']): string => JSON.stringify(rows).slice(0, 500);

/** Systems round numbers in different ways, and add them in different orders. */
function isSame(rows: Answer['rows'], expected: Answer['rows']): boolean {
  const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= 1e-4 * Math.abs(b);
  return (
    rows.length === expected.length &&
    rows.every((row, i) => row.every((value, j) => value === expected[i]![j] || isNear(Number(value), Number(expected[i]![j]))))
  );
}

function totals(rows: readonly Row[]): Row[] {
  const names = Object.keys(rows[0]?.figures ?? {});
  const sums = Object.fromEntries(names.map((name) => [name, rows.reduce((sum, { figures }) => sum + Number(figures[name]), 0)]));
  const ratios = Object.fromEntries(names.map((name) => [name, sums.Feitian! / sums[name]!]));
  return [
    { what: 'sum', figures: sums },
    { what: 'Feitian / this', figures: ratios },
  ];
}

export function render(rows: readonly Row[]): string {
  const names = Object.keys(rows[0]?.figures ?? {});
  const lines = rows.map(({ what, figures }) => [what, ...names.map((name) => (name in figures ? show(what, Number(figures[name])) : ''))]);
  return renderTable([{ title: 'query' }, ...names.map((title) => ({ title, align: 'right' as const }))], lines);
}

const show = (what: string, value: number): string =>
  what.startsWith('Feitian') ? value.toFixed(2) : `${(value / 1000).toFixed(value < 1000 ? 3 : 2)} s`;
