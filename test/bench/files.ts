/**
 * Thumbnails of 20,000 images, beside Ray Data: `npm run bench -- files --peers DIR`, where DIR has `ray[data]` and `pillow`. The host is one node.
 * Feitian reads and writes Pangu, and Ray a local directory without syncing. Both first run a tenth of the images. It needs Linux.
 */
import { deepStrictEqual, strictEqual } from 'node:assert';
import { readFile, rm } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inParallel } from '../../services/base/in-parallel.ts';
import { mibIn } from '../../services/base/measure-disk.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { openCluster, resultOf, type TestCluster } from '../helpers/cluster.ts';
import { containerDirectories, containerPeaksMiB, installLibraries } from './functions/feitian.ts';
import { untilQuiet } from './host-load.ts';
import type { BenchOptions, Row } from './main.ts';
import { median } from './nuwa/rounds.ts';
import { figuresOf, msByPart } from './parts-of-cluster.ts';
import { startPythonPeers } from './peers/python-peers.ts';

const PROGRAM = fileURLToPath(new URL('files/thumbnails.py', import.meta.url));
const RAY = { name: 'Ray Data', library: 'ray', script: new URL('files/on-ray.py', import.meta.url) };

const nameOf = (number: number): string => `${Math.floor(number / 1_000)}/${number}.jpg`;

export async function run({ quick, say, rounds = quick ? 1 : 3, scale = quick ? 0.1 : 1, peers: directory }: BenchOptions): Promise<Row[]> {
  const {
    peers: [ray],
    versions,
  } = await startPythonPeers(directory, [RAY], say);
  if (!ray) throw new Error('give --peers a Python environment with ray[data] and pillow');
  const [requirements, counts] = [[`pillow==${versions.pillow}`], { small: 2_000 * scale, large: 20_000 * scale }];
  const test = await openCluster({ nodes: 1, cpuPerNode: availableParallelism() });
  const upload = async (from: string, to: string) =>
    void (await test.pangu.writeFile(to, await readFile(join(test.dir, from)), { parents: true }));

  async function runBoth(input: keyof typeof counts) {
    const [job, target] = [await runJob(test, requirements, input, true), join(test.dir, 'thumbnails')];
    await untilQuiet();
    const startMs = performance.now();
    await ray!.run({ source: join(test.dir, input), target });
    const raySeconds = (performance.now() - startMs) / 1_000;
    say(`${counts[input]} images: Feitian ${job.seconds.toFixed(1)} s, ${ray!.name} ${raySeconds.toFixed(1)} s`);
    strictEqual(job.files, counts[input]);
    for (let i = 0; i < counts[input]; i += 37)
      deepStrictEqual(await test.pangu.readFile(`/thumbnails/${input}/${nameOf(i)}`), await readFile(join(target, nameOf(i))));
    await rm(target, { recursive: true });
    return { ...job, raySeconds };
  }

  try {
    await installLibraries(test, requirements, availableParallelism());
    for (const [input, count] of Object.entries(counts)) {
      await runProgram(join(directory!, 'bin/python'), [PROGRAM, join(test.dir, input), `${count}`], { timeoutMs: 600_000 });
      await inParallel(Array(count).keys(), 32, (i) => upload(`${input}/${nameOf(i)}`, `/${input}/${nameOf(i)}`));
    }
    const small = await runBoth('small');
    const [large, updates] = [[] as (typeof small)[], [] as number[]];
    while (large.length < rounds) large.push(await runBoth('large'));
    while (updates.length < 3) {
      for (let i = 0; i < 10; i++) await upload(`large/${nameOf(i)}`, `/large/new-${updates.length}/${i}.jpg`);
      const { seconds, files } = await runJob(test, requirements, 'large', false);
      say(`10 new images: ${seconds.toFixed(1)} s`);
      strictEqual(files, counts.large + 10 * updates.push(seconds));
    }
    const [ours, theirs] = [median(large.map(({ seconds }) => seconds)), median(large.map(({ raySeconds }) => raySeconds))];
    const peaks = (what: 'memoryMiB' | 'diskMiB') => ({
      'a tenth of the images': small[what],
      all: Math.max(...large.map((each) => each[what])),
    });
    return [
      {
        what: `thumbnails of ${counts.large} images, in seconds`,
        figures: { Feitian: ours, [ray.name]: theirs, [`Feitian / ${ray.name}`]: ours / theirs, 'after 10 new images': median(updates) },
      },
      { what: 'peak memory of a container, MiB', figures: peaks('memoryMiB') },
      { what: 'peak disk space of a container, MiB', figures: peaks('diskMiB') },
      { what: "Feitian's last round", figures: figuresOf('CPU seconds', large.at(-1)!.cpu) },
    ];
  } finally {
    await Promise.all([test.stop(), ray.close()]);
  }
}

async function runJob(test: TestCluster, requirements: string[], input: string, fresh: boolean) {
  const task = {
    run: { python: 'thumbnails.py#thumbnails' },
    input: { files: `/${input}/**/*.jpg` },
    batches: 64,
    cache: true,
    output: { files: `/thumbnails/${input}` },
  };
  const document = { name: input, files: { 'thumbnails.py': await readFile(PROGRAM, 'utf8') }, requirements, fresh, tasks: { task } };
  const measured = { seconds: 0, files: 0, memoryMiB: 0, diskMiB: 0 };
  await untilQuiet();
  const polling = setInterval(async () => {
    measured.memoryMiB = Math.max(measured.memoryMiB, ...containerPeaksMiB(test));
    measured.diskMiB = Math.max(...(await Promise.all(containerDirectories(test).map(mibIn))), measured.diskMiB);
  }, 2_000);
  const cpu = await msByPart(test, 1_000, async () => {
    const startMs = performance.now();
    measured.files = (await resultOf(await test.submit(document))).outputs[0]!.files;
    measured.seconds = (performance.now() - startMs) / 1_000;
  }).finally(() => clearInterval(polling));
  return { ...measured, cpu };
}
