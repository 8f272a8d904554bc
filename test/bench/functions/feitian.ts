/** Runs the benchmark's function as a job, and measures its containers. It needs Linux. */
import { readFileSync } from 'node:fs';
import { resultOf, type TestCluster } from '../../helpers/cluster.ts';

const SOURCE = readFileSync(new URL('orders.py', import.meta.url), 'utf8');
const POLL_MS = 200;

/** Gets the libraries onto each node, with a gang that takes all cores. */
export async function installLibraries({ submit }: TestCluster, requirements: readonly string[], cores: number): Promise<void> {
  const tasks = { install: { run: { python: 'install.py#nothing' }, instances: cores, gang: true } };
  await resultOf(await submit({ name: 'install', files: { 'install.py': 'def nothing(): pass' }, requirements, tasks }));
}

/** @returns the job's duration, and the peak memory of its largest container */
export async function runJob(
  cluster: TestCluster,
  requirements: readonly string[],
  input: string,
  output: string,
): Promise<{ ms: number; containerMiB: number }> {
  const startedMs = performance.now();
  const handle = await cluster.submit({
    name: 'functions',
    files: { 'orders.py': SOURCE },
    requirements,
    tasks: {
      enrich: {
        run: { python: 'orders.py#enrich_table' },
        input,
        batches: true,
        // Without retries, no container gets more memory.
        resources: { memoryMiB: 1024 },
        retry: { maxAttempts: 1 },
        output,
      },
    },
  });
  let containerMiB = 0;
  const polling = setInterval(() => {
    containerMiB = Math.max(containerMiB, ...containerPeaksMiB(cluster));
  }, POLL_MS);
  await resultOf(handle).finally(() => clearInterval(polling));
  return { ms: performance.now() - startedMs, containerMiB };
}

/** A container is a child of a node's process, with all its descendants. Scanning all processes instead would slow the job. */
const runnersOf = ({ cluster }: TestCluster): string[] =>
  cluster.info.processes.filter(({ role }) => role === 'node').flatMap(({ pid }) => childrenOf(String(pid)));

export const containerPeaksMiB = (cluster: TestCluster): number[] => runnersOf(cluster).map(treePeakMiB);

export const containerDirectories = (cluster: TestCluster): string[] =>
  runnersOf(cluster).flatMap((pid) => /FEITIAN_CONTAINER_DIR=([^\0]+)/.exec(readProc(`${pid}/environ`))?.[1] ?? []);

/** Adds the peak resident memory of each process, even if the peaks came at different times. */
function treePeakMiB(pid: string): number {
  const ownKiB = Number(/^VmHWM:\s*(\d+)/m.exec(readProc(`${pid}/status`))?.[1] ?? 0);
  return childrenOf(pid).reduce((sum, child) => sum + treePeakMiB(child), ownKiB / 1_024);
}

const childrenOf = (pid: string): string[] => readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? [];

function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8');
  } catch {
    return ''; // The process has ended.
  }
}
