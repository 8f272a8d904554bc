/** How long a task waits for the first install of a Kedro project's libraries, beside uv with an empty cache. Both need `uv` on the PATH. */
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { succeeds } from '../../services/base/errors.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { HOUR_MS } from '../../services/base/units.ts';
import { TUBO_SERVICE } from '../../services/fuxi/contract.ts';
import { tuboService } from '../../services/fuxi/tubo-contract.ts';
import { openCluster } from '../helpers/cluster.ts';
import { shortJobs } from '../helpers/short-jobs.ts';
import { untilQuiet } from './host-load.ts';
import type { BenchOptions, Row } from './main.ts';
import { median } from './nuwa/rounds.ts';

const KEDRO = [
  'kedro[jupyter]',
  'kedro-datasets[pandas-csvdataset,pandas-exceldataset,pandas-parquetdataset,plotly]',
  'kedro-viz',
  'scikit-learn',
  'seaborn',
];
const PROBE_EVERY_MS = 200;

export async function run({ quick, rounds = quick ? 1 : 3, say }: BenchOptions): Promise<Row[]> {
  const requirements = quick ? ['pandas'] : KEDRO;
  const settle = quick ? async () => {} : untilQuiet;
  // This fills the caches on the way to the index.
  if (!quick) await secondsOfUv(requirements);
  const all: Record<string, number>[] = [];
  for (let round = 1; round <= rounds; round++) {
    say(`round ${round} …`);
    await settle();
    const uv = await secondsOfUv(requirements);
    const { started, ended, slowestAnswerMs } = await firstJob(requirements, settle);
    all.push({
      'seconds of uv': uv,
      'seconds until the task starts': started,
      ratio: started / uv,
      'seconds until the job ends': ended,
      "the node's slowest answer, ms": slowestAnswerMs,
    });
  }
  const figures = Object.keys(all[0]!).map((name) => [name, median(all.map((each) => each[name]!))]);
  return [{ what: 'a first install', figures: Object.fromEntries(figures) }];
}

async function secondsOfUv(requirements: readonly string[]): Promise<number> {
  const cwd = await mkdtemp(join(tmpdir(), 'feitian-bench-installs-'));
  const options = { cwd, timeoutMs: HOUR_MS };
  try {
    const startMs = performance.now();
    await runProgram(
      'uv',
      ['pip', 'install', '--python', 'python3', '--cache-dir', 'cache', '--target', 'packages', ...requirements],
      options,
    );
    return (performance.now() - startMs) / 1_000;
  } finally {
    await runProgram('rm', ['-rf', cwd], options);
  }
}

/** The seconds count from the submission. */
async function firstJob(requirements: readonly string[], settle: () => Promise<unknown>) {
  const test = await openCluster({ nodes: 1 });
  try {
    const jobs = shortJobs(() => test);
    const tubo = test.kuafu.service(tuboService, `nuwa://local/${TUBO_SERVICE}/`);
    await jobs.run({ warm: { run: { command: ['true'] } } });
    await settle();
    const submittedMs = Date.now();
    const command = ['python3', '-c', 'import time; print(time.time() * 1000); import pandas'];
    const job = jobs.run({ first: { run: { command }, output: '/started' } }, { requirements }).then(Date.now);
    const ended = succeeds(job).then(() => true);
    let slowestAnswerMs = 0;
    while (!(await Promise.race([ended, delay(PROBE_EVERY_MS)]))) {
      const askedMs = performance.now();
      await tubo.attempts({});
      slowestAnswerMs = Math.max(slowestAnswerMs, performance.now() - askedMs);
    }
    const endedMs = await job;
    const [part] = await test.pangu.glob('/started/part*');
    const startedMs = Number(await test.pangu.readFile(part!.path));
    return { started: (startedMs - submittedMs) / 1_000, ended: (endedMs - submittedMs) / 1_000, slowestAnswerMs };
  } finally {
    await test.stop();
  }
}
