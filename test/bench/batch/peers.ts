import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export type JobName = 'wordcount' | 'sort';

/** Programs that do the same on local files, each from the start of its process to its end. */
export interface Peer {
  name: string;
  jobs: readonly JobName[];
  command(job: JobName, input: string, output: string): string[];
}

const script = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

/** `directory`: a Python environment with the packages `duckdb` and `pyspark`. */
export async function findPeers(directory: string | undefined, threads: number): Promise<{ peers: Peer[]; missing: string[] }> {
  const gnuSort: Peer = {
    name: 'GNU sort',
    jobs: ['sort'],
    command: (_, input, output) => ['sort', `--parallel=${threads}`, '-S', '4G', '-T', join(output, '..'), '-o', output, input],
  };
  const inPython = (name: string, file: string): Peer => ({
    name,
    jobs: ['wordcount', 'sort'],
    command: (job, input, output) => [join(directory!, 'bin/python'), script(file), job, String(threads), input, output],
  });
  const wanted = [
    { peer: gnuSort, test: ['sort', '--parallel=1', '/dev/null'] },
    ...[
      { name: 'DuckDB', file: 'duckdb.py', module: 'duckdb' },
      { name: 'Spark', file: 'spark.py', module: 'pyspark' },
    ].map(({ name, file, module }) => ({
      peer: inPython(name, file),
      test: [join(directory ?? '', 'bin/python'), '-c', `import ${module}`],
    })),
  ];
  const peers: Peer[] = [];
  const missing: string[] = [];
  for (const { peer, test } of wanted) {
    const there = (!test[0]!.includes('/') || (directory !== undefined && existsSync(test[0]!))) && (await runs(test));
    if (there) peers.push(peer);
    else missing.push(peer.name);
  }
  return { peers, missing };
}

export const runs = (command: string[]): Promise<boolean> =>
  runProcess(command).then(
    () => true,
    () => false,
  );

/** In the locale C, so that text is compared by bytes. */
export async function runProcess([program, ...args]: string[]): Promise<void> {
  const child = spawn(program!, args, {
    env: { ...process.env, LC_ALL: 'C', SPARK_LOCAL_IP: '127.0.0.1' },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let told = '';
  child.stderr.on('data', (bytes: Buffer) => {
    told = (told + bytes).slice(-2_000);
  });
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`${program} ended with ${code}: ${told}`);
}
