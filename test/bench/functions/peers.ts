/** Ray Data and Spark. Each is one process for all rounds, which reads requests as JSON lines, and prints `ready` at its start and after each. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { PEERS_HOME } from '../peers/paths.ts';

export interface Peer {
  name: string;
  /** Runs the function from one local directory to another. */
  run(input: string, output: string): Promise<void>;
  close(): Promise<void>;
}

const PEERS = [
  { name: 'Ray Data', library: 'ray', script: 'on_ray.py' },
  { name: 'Spark', library: 'pyspark', script: 'on_spark.py' },
];
const SHARED_LIBRARIES = ['pandas', 'pyarrow', 'numpy'];
/** The same as Feitian's `batches: true`. Spark's default of 10,000 is slower. */
const BATCH_ROWS = 65_536;
const LIST_VERSIONS = 'import importlib.metadata as m, json; print(json.dumps({each.name: each.version for each in m.distributions()}))';

/** @param directory a Python environment. @returns the peers in it, and the requirements that give Feitian the same libraries */
export async function startPeers(directory: string | undefined): Promise<{ peers: Peer[]; missing: string[]; requirements: string[] }> {
  const python = join(directory ?? '', 'bin/python');
  const versions: Record<string, string> = directory ? JSON.parse((await promisify(execFile)(python, ['-c', LIST_VERSIONS])).stdout) : {};
  const installed = PEERS.filter(({ library }) => library in versions);
  const peers: Peer[] = [];
  for (const { name, script } of installed) peers.push(await startPeer(name, python, script));
  return {
    peers,
    missing: PEERS.filter((peer) => !installed.includes(peer)).map(({ name }) => name),
    requirements: SHARED_LIBRARIES.map((name) => (name in versions ? `${name}==${versions[name]}` : name)),
  };
}

async function startPeer(name: string, python: string, script: string): Promise<Peer> {
  // The path is short, because Ray has Unix sockets below it.
  const scratch = await mkdtemp(join(tmpdir(), 'peer-'));
  const child = spawn(python, [fileURLToPath(new URL(script, import.meta.url)), String(availableParallelism()), scratch], {
    env: { ...process.env, PYTHONPYCACHEPREFIX: join(PEERS_HOME, 'bytecode') },
  });
  const closed = once(child, 'close');
  let errors = '';
  child.stdin.on('error', () => {}); // The end of standard output reports a closed pipe.
  child.stderr.on('data', (bytes: Buffer) => {
    errors = (errors + bytes).slice(-4_000);
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const ready = async (): Promise<void> => {
    for (let line = await lines.next(); line.value !== 'ready'; line = await lines.next())
      if (line.done) throw new Error(`${name} ended: ${errors}`);
  };
  await ready();
  return {
    name,
    async run(input, output) {
      child.stdin.write(`${JSON.stringify({ input, output, batchRows: BATCH_ROWS })}\n`);
      await ready();
    },
    async close() {
      child.stdin.end();
      await closed;
      await rm(scratch, { recursive: true, force: true });
    },
  };
}
