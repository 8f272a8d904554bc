import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream, readFileSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import { availableParallelism, loadavg } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { openCluster, resultOf, type TestCluster } from '../helpers/cluster.ts';
import { findPeers, type JobName, runProcess } from './batch/peers.ts';
import { sortRecords } from './batch/records.ts';
import type { BenchOptions, Row } from './main.ts';
import { zipfText } from './text.ts';

/**
 * Jobs over 1 GiB beside single-host programs: `npm run bench -- batch --peers DIR`, where DIR is made by `python3 -m venv DIR` and
 * `DIR/bin/pip install duckdb pyspark`. All systems take turns, and all results are compared. Feitian reads and writes files with replicas in a running
 * cluster; the others read and write local files, which are not synced.
 *
 * To profile a job: NODE_OPTIONS=--perf-basic-prof perf record -a -- npm run bench -- batch --only sort --rounds 1; perf report --sort pid,dso
 */
const INPUTS: Record<JobName, string> = { wordcount: 'text', sort: 'records' };

/** Each way in which Feitian does a job: the tasks of a document, of which `first` reads the input and `last` writes the output. */
const WAYS: { name: string; job: JobName; tasks: Record<string, object>; first: string; last: string; format?: object }[] = [
  {
    name: 'Feitian, module',
    job: 'wordcount',
    tasks: { map: { run: { module: 'wordcount.ts#map' } }, reduce: { run: { module: 'wordcount.ts#reduce' } } },
    first: 'map',
    last: 'reduce',
  },
  {
    name: 'Feitian, SQL',
    job: 'wordcount',
    tasks: JSON.parse(readFileSync(new URL('../../infra/examples/wordcount-sql.json', import.meta.url), 'utf8')).tasks,
    first: 'map',
    last: 'reduce',
  },
  {
    name: 'Feitian, operator',
    job: 'sort',
    tasks: { sort: { run: { operator: 'sort', options: { keys: [{ start: 0, length: 10 }] } }, cache: false } },
    first: 'sort',
    last: 'sort',
    format: { fixedBytes: 100 },
  },
];

interface Contender {
  name: string;
  job: JobName;
  /** @returns what tells whether the result is right */
  run(): Promise<{ ms: number; result: string }>;
}

export async function run({ quick, say, rounds = quick ? 1 : 3, peers: directory, only }: BenchOptions): Promise<Row[]> {
  const bytes = quick ? 1 << 26 : 1 << 30;
  const threads = availableParallelism();
  const { peers, missing } = await findPeers(directory, threads);
  if (missing.length > 0) say(`left out, as they are not installed: ${missing.join(', ')}`);
  const cluster = await openCluster({ nodes: 2 });
  try {
    say(`making 2 × ${bytes >> 20} MiB of input …`);
    const input = (job: JobName): string => join(cluster.dir, INPUTS[job]);
    await pipeline(zipfText(bytes), createWriteStream(input('wordcount')));
    await pipeline(sortRecords(Math.floor(bytes / 100)), createWriteStream(input('sort')));
    for (const job of ['wordcount', 'sort'] as const)
      await pipeline(
        createReadStream(input(job), { highWaterMark: 1 << 20 }),
        cluster.pangu.createWriteStream(`/bench/${INPUTS[job]}`, { parents: true }),
      );
    const contenders: Contender[] = [
      ...WAYS.map((way) => ({ name: way.name, job: way.job, run: () => runJob(cluster, way) })),
      ...peers.flatMap(({ name, jobs, command }) =>
        jobs.map((job) => ({
          name,
          job,
          run: () => runPeer(job, join(cluster.dir, 'output'), (output) => command(job, input(job), output)),
        })),
      ),
    ].filter(({ job }) => only === undefined || only.split(',').includes(job));

    const measured = new Map<Contender, number[]>(contenders.map((contender) => [contender, []]));
    const results = new Map<JobName, string>();
    for (let round = 1; round <= rounds; round++) {
      for (const [contender, times] of measured) {
        const { name, job, run } = contender;
        const { ms, result } = await run();
        say(`round ${round}: ${job}, ${name}: ${(ms / 1_000).toFixed(1)} s, load ${loadavg()[0]!.toFixed(1)}`);
        times.push(ms);
        const expected = results.get(job) ?? result;
        if (result !== expected) throw new Error(`${job}: ${name} gives ${result}, and the first system gave ${expected}`);
        results.set(job, expected);
      }
    }
    return (['wordcount', 'sort'] as const).flatMap((job) => rowsOf(job, bytes, measured));
  } finally {
    await cluster.stop();
  }
}

function rowsOf(job: JobName, bytes: number, measured: Map<Contender, number[]>): Row[] {
  const systems = [...measured]
    .filter(([contender]) => contender.job === job)
    .map(([{ name }, times]) => ({ name, seconds: median(times) / 1_000 }));
  const ours = systems.filter(({ name }) => name.startsWith('Feitian'));
  if (ours.length === 0) return [];
  const figures = systems.flatMap((system): [string, number][] => [
    [`${system.name}, seconds`, system.seconds],
    ...(ours.includes(system) ? [] : ours).map((own): [string, number] => [`${own.name} / ${system.name}`, own.seconds / system.seconds]),
  ]);
  return [{ what: `${job} of ${bytes >> 20} MiB`, figures: Object.fromEntries(figures) }];
}

const median = (values: number[]): number => [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)]!;

async function runJob(
  { submit, pangu }: TestCluster,
  { job, tasks, first, last, format }: (typeof WAYS)[number],
): Promise<{ ms: number; result: string }> {
  const directory = `/bench/output-${job}`;
  const source = { filePattern: `pangu://local/bench/${INPUTS[job]}`, ...(format ? { format } : {}) };
  const startedMs = performance.now();
  await resultOf(
    await submit({
      name: job,
      tasks,
      pipes: [
        { source, destination: { accessPoint: `${first}:input` } },
        ...(first === last
          ? []
          : [{ source: { accessPoint: `${first}:output` }, destination: { accessPoint: `${last}:input` }, shuffle: 'hash' }]),
        { source: { accessPoint: `${last}:output` }, destination: { filePattern: `pangu://local${directory}` } },
      ],
    }),
  );
  const ms = performance.now() - startedMs;
  const parts: string[] = [];
  for await (const { path } of pangu.readdir(directory)) parts.push(path);
  const result = await resultIn(job, parts, (path) => pangu.createReadStream(path));
  await pangu.rm(directory, { recursive: true, skipTrash: true });
  return { ms, result };
}

async function runPeer(job: JobName, output: string, command: (output: string) => string[]): Promise<{ ms: number; result: string }> {
  const startedMs = performance.now();
  await runProcess(command(output));
  const ms = performance.now() - startedMs;
  const parts = (await stat(output)).isDirectory()
    ? (await readdir(output))
        .filter((name) => /^[^._]/.test(name))
        .sort()
        .map((name) => join(output, name))
    : [output];
  const result = await resultIn(job, parts, (path) => createReadStream(path));
  await rm(output, { recursive: true });
  return { ms, result };
}

/** Summarizes a result: total and distinct words for a word count, a hash of the output for a sort. */
async function resultIn(job: JobName, parts: string[], read: (path: string) => AsyncIterable<Buffer>): Promise<string> {
  const hash = createHash('sha256');
  let counts = '';
  for (const part of parts) {
    for await (const bytes of read(part)) {
      if (job === 'sort') hash.update(bytes);
      else counts += bytes.toString('latin1');
    }
  }
  if (job === 'sort') return hash.digest('hex');
  const lines = counts.split('\n').filter(Boolean);
  return `${lines.length} words, ${lines.reduce((sum, line) => sum + Number(line.split('\t')[1]), 0)} in all`;
}
