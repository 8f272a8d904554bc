import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { prepareMonitoringProgram, startMonitoring } from '../../infra/cluster/monitoring.ts';
import type { StartContext } from '../../infra/cluster/start-context.ts';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { type ProcessRun, type ProcessSpec, spawnProcessRun } from '../../infra/supervisor/process-run.ts';
import { clearTestDirectories, newTestDirectory } from '../helpers/cluster-directories.ts';

/**
 * Does with passwords what Grafana does (pkg/setting/expanders.go, pkg/api/user.go): the setting, in which `$__file{…}` stands for a file, counts when the
 * database is new. After that only a signed-in user can change the password.
 */
const GRAFANA = `
const { existsSync, mkdirSync, readFileSync, writeFileSync } = require('node:fs');
if (process.argv.includes('--version')) return console.log('grafana version 11.0.0');
const { GF_PATHS_DATA, GF_SECURITY_ADMIN_PASSWORD = 'admin', GF_SERVER_HTTP_PORT } = process.env;
const database = GF_PATHS_DATA + '/grafana.db';
mkdirSync(GF_PATHS_DATA, { recursive: true });
const setting = GF_SECURITY_ADMIN_PASSWORD.replace(/\\$__file{([^}]+)}/, (_, file) => readFileSync(file, 'utf8').trim());
if (!existsSync(database)) writeFileSync(database, setting);
require('node:http').createServer(async (request, response) => {
  const answer = (status) => response.writeHead(status).end();
  if (request.url === '/api/health') return answer(200);
  const login = 'Basic ' + Buffer.from('admin:' + readFileSync(database, 'utf8')).toString('base64');
  if (request.headers.authorization !== login) return answer(401);
  if (request.method === 'PUT') writeFileSync(database, JSON.parse(await require('node:stream/consumers').text(request)).newPassword);
  answer(200);
}).listen(GF_SERVER_HTTP_PORT, '127.0.0.1');`;

const PROMETHEUS = `
if (process.argv.includes('--version')) return console.log('prometheus, version 3.0.0 (test)');
const [, port] = /--web.listen-address=127.0.0.1:(\\d+)/.exec(process.argv.join(' '));
require('node:http').createServer((_, response) => response.end()).listen(port, '127.0.0.1');`;

let dir: string;
let notes: string[];
const runs: ProcessRun[] = [];

beforeEach(async () => {
  dir = await newTestDirectory();
  notes = [];
  for (const [name, script] of Object.entries({ grafana: GRAFANA, prometheus: PROMETHEUS })) {
    await mkdir(join(dir, 'programs', 'bin'), { recursive: true });
    const path = join(dir, 'programs', 'bin', name);
    await writeFile(path, `#!${process.execPath}\n(() => {${script}\n})();\n`);
    await chmod(path, 0o755);
  }
  await mkdir(join(dir, 'programs', 'conf'));
  await writeFile(join(dir, 'programs', 'conf', 'defaults.ini'), '');
  await mkdir(join(dir, 'programs', 'public/app/plugins/datasource/prometheus'), { recursive: true });
  await mkdir(join(dir, 'logs'));
});
afterEach(stop);
afterAll(clearTestDirectories);

async function stop(): Promise<void> {
  for (const run of runs) run.signal('SIGKILL');
  await Promise.all(runs.splice(0).map(({ ended }) => ended));
}

/** @returns the password that counts */
async function start(): Promise<string> {
  const context = {
    layout: clusterLayoutOf(dir),
    shape: { ports: {} },
    ports: new Set<number>(),
    step: (_name: string, work: () => Promise<unknown>) => work(),
    note: (name: string, detail: string) => void (name === 'grafana' && notes.push(detail)),
    start: async (spec: ProcessSpec) => {
      runs.push(await spawnProcessRun(spec));
      await runs.at(-1)!.ready;
    },
  } as unknown as StartContext;
  await startMonitoring(context, {
    shennong: '127.0.0.1:1',
    prometheus: (await prepareMonitoringProgram(context, 'prometheus')).url,
    temporal: { namespace: 'default' },
    env: { PATH: join(dir, 'programs', 'bin') },
  });
  return await readFile(join(dir, 'grafana', 'data', 'grafana.db'), 'utf8');
}
const stored = (): Promise<string> => readFile(join(dir, 'keys', 'grafana-password'), 'utf8');

test("a new Grafana has the password in the cluster's keys", async () => {
  expect(await start()).toBe(await stored());
  expect(notes).toEqual([]);
});

test('a Grafana that still has the password "admin" gets the one in the keys, and one that somebody chose stays', async () => {
  const database = join(dir, 'grafana', 'data', 'grafana.db');
  await mkdir(join(dir, 'grafana', 'data'), { recursive: true });
  await writeFile(database, 'admin');
  expect(await start()).toBe(await stored());
  expect(notes).toEqual([]);
  await stop();
  await writeFile(database, 'chosen');
  expect(await start()).toBe('chosen');
  expect(notes).toEqual([expect.stringContaining('was changed in Grafana')]);
});
