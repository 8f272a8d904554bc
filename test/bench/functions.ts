import { createReadStream, createWriteStream } from 'node:fs';
import { link, mkdir, rm } from 'node:fs/promises';
import { availableParallelism, loadavg } from 'node:os';
import { basename, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';
import { mibIn, summaryOf, writeOrders } from './functions/data.ts';
import { installLibraries, runJob } from './functions/feitian.ts';
import type { BenchOptions, Row } from './main.ts';
import { median } from './nuwa/rounds.ts';
import { figuresOf, msByPart } from './parts-of-cluster.ts';
import { startPythonPeers } from './peers/python-peers.ts';

/**
 * A pandas function over 2 GiB of Parquet, beside Ray Data and Spark's `mapInPandas`: `npm run bench -- functions --peers DIR`, where DIR is made by
 * `python3 -m venv DIR` and `DIR/bin/pip install 'ray[data]' pyspark`. Each system first runs a tenth of the input, to start its workers and
 * compile its code. Then all take turns, and all results are compared.
 */
const FILES = 20;
/** A file has about 103 MiB. */
const FILE_ROWS = 1_740_000;
const QUICK_FILE_ROWS = 100_000;
const INPUT_FILES = { small: FILES / 10, large: FILES };
/** The same as Feitian's `batches: true`. Spark's default of 10,000 is slower. */
const BATCH_ROWS = 65_536;
const SHARED_LIBRARIES = ['pandas', 'pyarrow', 'numpy'];
const PEERS = [
  { name: 'Ray Data', library: 'ray', script: new URL('functions/on-ray.py', import.meta.url) },
  { name: 'Spark', library: 'pyspark', script: new URL('functions/on-spark.py', import.meta.url) },
];

interface System {
  name: string;
  /** Leaves the result in the local directory `output`. @returns the duration in ms */
  run(input: keyof typeof INPUT_FILES, output: string): Promise<number>;
}

export async function run({ quick, say, rounds = quick ? 1 : 3, peers: directory }: BenchOptions): Promise<Row[]> {
  const { peers, versions } = await startPythonPeers(directory, PEERS, say);
  const requirements = SHARED_LIBRARIES.map((name) => (name in versions ? `${name}==${versions[name]}` : name));
  const cores = availableParallelism();
  const cluster = await openCluster({ nodes: 2, cpuPerNode: Math.ceil(cores / 2) });
  try {
    say('installing libraries and making the input …');
    await installLibraries(cluster, requirements, cores);
    await storeInputs(cluster, quick ? QUICK_FILE_ROWS : FILE_ROWS);
    const jobs: Record<keyof typeof INPUT_FILES, Job[]> = { small: [], large: [] };
    const feitian: System = {
      name: 'Feitian',
      async run(input, output) {
        jobs[input].push(await measureJob(cluster, requirements, input));
        await moveOut(cluster, output);
        return jobs[input].at(-1)!.ms;
      },
    };
    const others = peers.map(
      ({ name, run }): System => ({
        name,
        async run(input, output) {
          const startedMs = performance.now();
          await run({ input: join(cluster.dir, input), output, batchRows: BATCH_ROWS });
          return performance.now() - startedMs;
        },
      }),
    );
    const systems = [feitian, ...others];
    const output = join(cluster.dir, 'output');
    await runRound(systems, 'small', output, (line) => say(`warm-up: ${line}`));
    const measured: Measurement[][] = [];
    for (let round = 1; round <= rounds; round++)
      measured.push(await runRound(systems, 'large', output, (line) => say(`round ${round}: ${line}`)));

    const sizeOf = async (input: string): Promise<string> => `${Math.round(await mibIn(join(cluster.dir, input)))} MiB`;
    const peakOf = (all: Job[]): number => Math.max(...all.map(({ containerMiB }) => containerMiB));
    const [small, large] = [await sizeOf('small'), await sizeOf('large')];
    return [
      { what: `a pandas function over ${large}, with ${requirements.join(', ')}`, figures: compare(systems, measured) },
      { what: 'peak memory of a container, MiB', figures: { [small]: peakOf(jobs.small), [large]: peakOf(jobs.large) } },
      { what: "Feitian's last round", figures: figuresOf('CPU seconds', jobs.large.at(-1)!.cpuSeconds) },
    ];
  } finally {
    await Promise.all([cluster.stop(), ...peers.map((peer) => peer.close())]);
  }
}

/** Writes each input to a directory of its name, on the local disk and in Pangu. */
async function storeInputs({ dir, pangu }: TestCluster, fileRows: number): Promise<void> {
  const files = Array.from({ length: FILES }, (_, index) => join(dir, `orders-${index}.parquet`));
  await writeOrders(files, fileRows);
  for (const [input, count] of Object.entries(INPUT_FILES)) {
    await mkdir(join(dir, input));
    for (const file of files.slice(0, count)) {
      const path = `/${input}/${basename(file)}`;
      await link(file, join(dir, path));
      await pipeline(createReadStream(file, { highWaterMark: 1 << 20 }), pangu.createWriteStream(path, { parents: true }));
    }
  }
}

type Job = Awaited<ReturnType<typeof runJob>> & { cpuSeconds: [string, number][] };

async function measureJob(cluster: TestCluster, requirements: readonly string[], input: string): Promise<Job> {
  let job: Awaited<ReturnType<typeof runJob>> | undefined;
  const cpuSeconds = await msByPart(cluster, 1_000, async () => {
    job = await runJob(cluster, requirements, `/${input}`, '/output');
  });
  return { ...job!, cpuSeconds };
}

/** Moves the job's output from Pangu to a local directory. */
async function moveOut({ pangu }: TestCluster, directory: string): Promise<void> {
  await mkdir(directory);
  for await (const { path } of pangu.readdir('/output'))
    await pipeline(pangu.createReadStream(path), createWriteStream(join(directory, basename(path))));
  await pangu.rm('/output', { recursive: true, skipTrash: true });
}

interface Measurement {
  seconds: number;
  outputMiB: number;
}

async function runRound(
  systems: readonly System[],
  input: keyof typeof INPUT_FILES,
  output: string,
  say: BenchOptions['say'],
): Promise<Measurement[]> {
  const measurements: Measurement[] = [];
  let expected: string | undefined;
  for (const { name, run } of systems) {
    const seconds = (await run(input, output)) / 1_000;
    say(`${name}: ${seconds.toFixed(1)} s, load ${loadavg()[0]!.toFixed(1)}`);
    const summary = await summaryOf(output);
    expected ??= summary;
    if (summary !== expected) throw new Error(`${name} gives ${summary}, and Feitian gave ${expected}`);
    measurements.push({ seconds, outputMiB: await mibIn(output) });
    await rm(output, { recursive: true });
  }
  return measurements;
}

function compare(systems: readonly System[], rounds: readonly Measurement[][]): Row['figures'] {
  const seconds = systems.map((_, i) => median(rounds.map((round) => round[i]!.seconds)));
  return Object.fromEntries(
    systems.flatMap(({ name }, i) => [
      [`${name}, seconds`, seconds[i]!],
      [`${name}, MiB written`, rounds[0]![i]!.outputMiB],
      ...(i === 0 ? [] : [[`Feitian / ${name}`, seconds[0]! / seconds[i]!]]),
    ]),
  );
}
