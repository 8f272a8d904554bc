/** Peers in Python. Each is one process for all rounds, which reads requests as JSON lines, and prints `ready` at its start and after each. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { PEERS_HOME } from './paths.ts';

export interface PythonPeer {
  name: string;
  run(request: object): Promise<void>;
  close(): Promise<void>;
}

const LIST_VERSIONS = 'import importlib.metadata as m, json; print(json.dumps({each.name: each.version for each in m.distributions()}))';

/** @param directory a Python environment. @returns the wanted peers that it has, and the versions of its libraries */
export async function startPythonPeers(
  directory: string | undefined,
  wanted: readonly { name: string; library: string; script: URL }[],
  say: (line: string) => void,
): Promise<{ peers: PythonPeer[]; versions: Record<string, string> }> {
  const python = join(directory ?? '', 'bin/python');
  const versions: Record<string, string> = directory ? JSON.parse((await promisify(execFile)(python, ['-c', LIST_VERSIONS])).stdout) : {};
  const peers: PythonPeer[] = [];
  for (const { name, library, script } of wanted)
    if (library in versions) peers.push(await startPeer(`${name} ${versions[library]}`, python, script));
    else say(`${name} is left out, as it is not installed`);
  return { peers, versions };
}

async function startPeer(name: string, python: string, script: URL): Promise<PythonPeer> {
  // The path is short, because Ray has Unix sockets below it.
  const scratch = await mkdtemp(join(tmpdir(), 'peer-'));
  const child = spawn(python, [fileURLToPath(script), String(availableParallelism()), scratch], {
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
    async run(request) {
      child.stdin.write(`${JSON.stringify(request)}\n`);
      await ready();
    },
    async close() {
      child.stdin.end();
      await closed;
      await rm(scratch, { recursive: true, force: true });
    },
  };
}
