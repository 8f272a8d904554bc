import { readdir } from 'node:fs/promises';
import { relative } from 'node:path';
import { messageOf } from '../../../services/base/errors.ts';
import { lockHolder } from '../../../services/base/file-lock.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { type ClusterHandle, deleteClusterData, type Step, startCluster } from '../../cluster/launch.ts';
import { clusterLayoutOf } from '../../directory/layout.ts';
import { exists } from '../../exists.ts';
import { type DemoContext, runDemo, timed } from './demo.ts';
import type { DemoOptions } from './options.ts';
import { Screen } from './screen.ts';
import { manualTexts, namedTexts, type Texts } from './texts.ts';

const EXIT_INTERRUPTED = 130;

/** `npm run demo`: starts a cluster, runs the demo, and stops everything again, whatever happens. @returns the exit code */
export async function main(options: DemoOptions): Promise<number> {
  const screen = new Screen(options.color);
  const interrupted = new AbortController();
  const interrupt = (): void => {
    if (interrupted.signal.aborted) return;
    screen.line('\nStopping what was started …');
    interrupted.abort(new Error('interrupted'));
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, interrupt);
  try {
    const texts = options.files.length > 0 ? await namedTexts(options.files) : await manualTexts();
    await removeEarlierDemo(options.dir);
    await demo(options, screen, texts, interrupted.signal);
    return 0;
  } catch (error) {
    if (!interrupted.signal.aborted) {
      screen.fail(messageOf(error));
      return 1;
    }
    // The logs are not needed after an interruption.
    const removed = await removeEarlierDemo(options.dir).then(
      () => ' and removed',
      () => '',
    );
    screen.fail(`interrupted; everything was stopped${removed}`);
    return EXIT_INTERRUPTED;
  }
}

async function demo(options: DemoOptions, screen: Screen, texts: Texts, signal: AbortSignal): Promise<void> {
  const phases: DemoContext['phases'] = {};
  const installMs = Number(process.env.FEITIAN_INSTALL_MS ?? 0);
  screen.title('Starting a cluster: four nodes in two racks');
  if (installMs > 0) {
    phases.install = installMs;
    screen.done('packages', installMs);
  }
  const onStep = ({ step, ms, detail, leftOut }: Step) => (leftOut ? screen.leftOut(step, detail) : screen.done(step, ms, detail));
  const cluster = await timed(phases, 'start', () =>
    startCluster({ dir: options.dir, attached: !options.keep, monitoring: true, onStep, signal }),
  );
  let ok = false;
  try {
    screen.done('cluster is ready', phases.start!);
    await runDemo({ options, screen, texts, cluster, phases, signal });
    ok = true;
  } finally {
    if (options.keep && ok) showNextSteps(options, screen, cluster);
    else await takeDown(options, screen, cluster, ok || signal.aborted);
  }
}

async function takeDown({ dir }: DemoOptions, screen: Screen, cluster: ClusterHandle, ok: boolean): Promise<void> {
  const startedMs = performance.now();
  await cluster.stop();
  if (ok) {
    await deleteClusterData(dir);
    screen.done('all stopped', performance.now() - startedMs, 'to look around afterwards, keep it running with `npm run demo -- --keep`');
  } else {
    screen.line(`  all stopped; logs are in ${shortPath(clusterLayoutOf(dir).logs)}`);
  }
}

function showNextSteps({ dir }: DemoOptions, screen: Screen, cluster: ClusterHandle): void {
  screen.title('The cluster is still running');
  const { temporal, pages } = cluster.info;
  if (pages) screen.fact('pages', pages);
  if (temporal.ui) screen.fact('web UI', temporal.ui);
  const feitian = 'npx feitian';
  const at = `--dir ${shellWord(shortPath(dir))}`;
  screen.fact('jobs', `${feitian} job list ${at}`);
  screen.fact('files', `${feitian} fs ls -l /out/wordcount ${at}`);
  screen.fact('stop', `${feitian} down ${at}`);
}

/** Removes the cluster of an earlier demo. Refuses a directory with anything else in it. */
async function removeEarlierDemo(dir: string): Promise<void> {
  const found = await readdir(dir).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw new Error(`${dir} cannot be used: ${error.message}`, { cause: error });
  });
  if (found.length === 0) return;
  const layout = clusterLayoutOf(dir);
  if (await lockHolder(layout.lockFile))
    throw new Error(`a cluster is running in ${shortPath(dir)}; stop it first: npx feitian down --dir ${shellWord(shortPath(dir))}`);
  if (!(await exists(layout.logs))) throw new Error(`${dir} has other files than those of a cluster; choose another directory with --dir`);
  await deleteClusterData(dir);
}

function shortPath(path: string): string {
  const short = relative(process.cwd(), path) || '.';
  return short.startsWith('..') ? path : short;
}
