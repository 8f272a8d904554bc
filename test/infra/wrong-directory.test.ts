import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { register as archive } from '../../infra/cli/backup/archive.ts';
import { register as restore } from '../../infra/cli/backup/restore.ts';
import { register as down } from '../../infra/cli/cluster/down.ts';
import { register as status } from '../../infra/cli/cluster/status.ts';
import { register as up } from '../../infra/cli/cluster/up.ts';
import { main as demo } from '../../infra/cli/demo/main.ts';
import { register as nuwa } from '../../infra/cli/nuwa/nuwa.ts';
import { type Ran, runVerbs } from './cli-stage.ts';

/** A cluster of many hosts, as docs/roles-by-hand.md says to describe it. Nobody answers at its addresses. */
const ELSEWHERE = JSON.stringify({
  name: 'local',
  temporal: { address: '127.0.0.1:1', namespace: 'default' },
  postgres: { url: 'postgres://feitian@127.0.0.1:1/feitian' },
  nuwa: { kuafu: ['127.0.0.1:1'], zookeeper: [] },
  nodes: [{ id: 'm1', rack: 'rack-a' }],
  processes: [],
  admin: { keyFile: '/nowhere/admin.pem' },
});

/** What people have in a directory that they name by mistake. */
const SITUATIONS: Record<string, Record<string, string>> = {
  'a cluster.json for many machines': { 'cluster.json': ELSEWHERE },
  'a cluster.json for many machines, beside the keys of all of them': {
    'cluster.json': ELSEWHERE,
    'keys/issuer.pem': 'key',
    'out/trust.json': '{}',
  },
  'a cluster.json with a typing mistake': { 'cluster.json': `${ELSEWHERE},` },
  'the keys of many machines': { 'keys/issuer.pem': 'key', 'keys/admin.pem': 'key' },
  'the configuration of other servers': { 'prometheus/prometheus.yml': 'mine', 'grafana/grafana.ini': 'mine', 'postgres/dump.sql': 'mine' },
  'a project with a launcher and logs': { 'launcher.py': 'mine', 'logs/today.log': 'mine', 'nodes/a.json': 'mine' },
};

/** Every command that makes, changes or deletes the files of a cluster. */
const COMMANDS: Record<string, (dir: string) => Promise<Pick<Ran, 'code' | 'stderr'>>> = {
  up: () => runVerbs([up], ['up', '--nodes', '1', '--together', '--no-monitoring']),
  down: () => runVerbs([down], ['down']),
  'down --delete-data': () => runVerbs([down], ['down', '--delete-data']),
  status: () => runVerbs([status], ['status']),
  'archive start': (dir) => runVerbs([archive], ['archive', 'start', join(dirname(dir), 'archive')]),
  restore: (dir) => runVerbs([restore], ['restore', join(dirname(dir), 'backups')]),
  'restore --database': (dir) => runVerbs([restore], ['restore', join(dirname(dir), 'backups'), '--database']),
  'nuwa restore': (dir) =>
    runVerbs([nuwa], ['nuwa', 'restore', join(dirname(dir), 'snapshot'), '--data', dir, '--id', 'a', '--members', 'a=tcp://127.0.0.1:1']),
  demo: async (dir) => {
    const code = await demo({ dir, files: [import.meta.filename], keep: false, killNode: false, tour: false, color: false });
    return { code, stderr: '' };
  },
};

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
let listeners: (readonly [(typeof SIGNALS)[number], NodeJS.SignalsListener[]])[];

let dir: string;
beforeEach(async () => {
  listeners = SIGNALS.map((signal) => [signal, process.listeners(signal)]);
  dir = join(await mkdtemp(join(tmpdir(), 'feitian-test-wrong-')), 'here');
  vi.stubEnv('FEITIAN_DIR', dir);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  // Commands catch signals until their process ends, which is not that of the tests.
  for (const [signal, before] of listeners)
    for (const each of process.listeners(signal)) if (!before.includes(each)) process.off(signal, each);
  await rm(dirname(dir), { recursive: true, force: true });
});

async function put(files: Record<string, string>): Promise<void> {
  for (const [name, content] of Object.entries(files)) {
    await mkdir(dirname(join(dir, name)), { recursive: true });
    await writeFile(join(dir, name), content);
  }
}

async function filesOf(directory: string): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const name of await readdir(directory, { recursive: true }))
    if ((await stat(join(directory, name))).isFile()) found[name] = await readFile(join(directory, name), 'utf8');
  return found;
}

describe.each(Object.entries(SITUATIONS))('in a directory with %s', (_, files) => {
  test.each(Object.entries(COMMANDS))('`%s` changes nothing, and does not advise `up`', async (name, run) => {
    await put(files);
    const { code, stderr } = await run(dir);
    expect(await filesOf(dir)).toEqual(files);
    if (name !== 'down') expect(code).not.toBe(0);
    if ('cluster.json' in files)
      expect(stderr).not.toMatch(/(run|start one with|starts|rewrites).*feitian up|feitian up.*(starts|rewrites)/);
  });
});
