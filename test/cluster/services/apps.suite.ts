import { spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { AppStatus } from '../../../infra/cli/ace/app-view.ts';
import type { AppSchedule } from '../../../infra/cli/ace/schedules.ts';
import type { TestCluster } from '../../helpers/cluster.ts';
import { eventually } from '../../helpers/eventually.ts';
import { lacks } from '../../helpers/requirements.ts';
import { pause } from '../../helpers/steady-requests.ts';
import { feitian } from '../../infra/feitian.ts';
import { ask } from '../../services/router/ask.ts';

/** Apps in the form in which Express and Flask have them in their own guides. They install their packages, so each needs a registry. */
const EXPRESS = {
  'package.json': JSON.stringify({ name: 'shop', scripts: { start: 'node server.js' }, dependencies: { express: '^4' } }),
  'server.js': `const express = require('express');
const app = express();
app.get('/', (request, response) => response.send(\`\${process.env.FEITIAN_VERSION} \${process.env.GREETING || ''}\`));
app.listen(process.env.PORT, 'localhost');
`,
  Procfile: `release: test "$FEITIAN_VERSION" != v3
web: npm start
worker: node -e 'console.log("works in", process.env.FEITIAN_VERSION); setInterval(() => {}, 1000)'
`,
};
const FLASK = {
  // As PowerShell writes it.
  'requirements.txt': Buffer.from('\ufeffflask\r\n', 'utf16le'),
  '.env': 'SECRET=1',
  'app.py': `import os
import sys
import urllib.request

from flask import Flask

app = Flask(__name__)


@app.route('/')
def version():
    return os.environ['FEITIAN_VERSION']


@app.route('/shop')
def shop():
    return urllib.request.urlopen(os.environ['SHOP_URL']).read()


@app.cli.command('tidy')
def tidy():
    print('tidied', os.environ['SHOP_URL'], os.path.exists('.env'))
`,
};

/** Installing packages three times and a dozen changes of instances take minutes on a busy host. */
const SLOW = { timeout: 1_800_000 };

const succeeds = (command: string, ...args: string[]): boolean => spawnSync(command, args).status === 0;
const hasNpm = !lacks('npm with a registry', succeeds('npm', 'view', 'express', 'version'));
const hasPip = !lacks(
  'pip with a registry',
  succeeds('python3', '-m', 'pip', 'install', '--dry-run', '--quiet', '--target', join(tmpdir(), 'feitian-test-pip'), 'flask'),
);

let cluster: TestCluster;
let router: string;
let projects: string;

async function app(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await feitian(['app', ...args], { FEITIAN_DIR: cluster.dir });
  expect({ code, stderr }).toEqual({ code: 0, stderr });
  return stdout;
}

async function write(name: string, files: Record<string, string | Buffer>): Promise<string> {
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(projects, name, path)), { recursive: true });
    await writeFile(join(projects, name, path), content);
  }
  return join(projects, name);
}

const get = async (name: string, path = '/'): Promise<string> => {
  const { status, text } = await ask(router, { host: `${name}.localhost`, path });
  if (status !== 200) throw new Error(`${status} ${text}`);
  return text.trim();
};

/** Sends requests until `work` is done. @returns what was answered, and what failed */
async function underLoad(name: string, work: () => Promise<unknown>): Promise<{ answers: string[]; failures: string[] }> {
  const answers = new Set<string>();
  const failures: string[] = [];
  let working = true;
  const client = async (): Promise<void> => {
    for (; working; await pause())
      await get(name)
        .then((text) => answers.add(text))
        .catch((error) => failures.push(String(error)));
  };
  const clients = [client(), client()];
  await work().finally(() => (working = false));
  await Promise.all(clients);
  return { answers: [...answers].sort(), failures };
}

/** Push, two instances, and a new version under load. */
async function liveOn(name: string, directory: string): Promise<void> {
  expect(await app('push', directory)).toBe(`http://${name}.localhost:${router.split(':')[1]}\n`);
  expect(await get(name)).toBe('v1');
  await app('scale', name, '2', '--wait');
  expect(await underLoad(name, () => app('push', directory))).toEqual({ answers: ['v1', 'v2'], failures: [] });
  const shown = (JSON.parse(await app('ls', '--json')) as AppStatus[]).find((each) => each.app === name);
  expect(shown).toMatchObject({ version: 'v2', processes: { web: { healthy: 2, wanted: 2 } } });
}

export const appsSuite = (shared: () => TestCluster) =>
  describe('an app goes online, and changes without a lost request', () => {
    beforeAll(async () => {
      cluster = shared();
      router = cluster.cluster.info.router!.http;
      projects = await mkdtemp(join(tmpdir(), 'feitian-test-apps-'));
    });
    afterAll(() => rm(projects, { recursive: true, force: true }));

    test.skipIf(!hasNpm)('Express', SLOW, async () => {
      await liveOn('shop', await write('shop', EXPRESS));
      await app('rollback', 'shop', '--wait');
      expect(await get('shop')).toBe('v1');
      await app('env', 'shop', 'GREETING=hello; exit');
      expect(await get('shop')).toBe('v1 hello; exit');
      expect(await app('logs', 'shop', '-n', '5')).toContain('node server.js');
    });

    test.skipIf(!hasNpm)('the other processes of a Procfile go with it, and a release that fails stops the push', SLOW, async () => {
      const [shop] = JSON.parse(await app('ls', '--json')) as AppStatus[];
      expect(shop).toMatchObject({ app: 'shop', version: 'v1', processes: { worker: { healthy: 1, wanted: 1 } } });
      expect(await app('logs', 'shop', '--role', 'worker')).toContain('works in v1');
      const { code, stderr } = await feitian(['app', 'push', join(projects, 'shop'), '--dir', cluster.dir]);
      expect(code).toBe(1);
      expect(stderr).toMatch(/the release failed: .*exit code 1/);
      expect(await get('shop')).toBe('v1 hello; exit');
    });

    test.skipIf(!hasPip || !hasNpm)('Flask, which also calls another app and runs a command at certain times', SLOW, async () => {
      await liveOn('books', await write('books', FLASK));
      await app('bind', 'books', 'shop');
      expect(await get('books', '/shop')).toBe('v1 hello; exit');

      const id = (await app('cron', 'books', '0 3 1 1 *', '--', 'flask', 'tidy')).trim();
      await cluster.temporal.schedule.getHandle(id).trigger();
      let last: string | undefined;
      await eventually(async () => {
        [{ last } = { last: undefined }] = JSON.parse(await app('cron', 'ls', 'books', '--json')) as AppSchedule[];
        expect(last).toBeDefined();
      });
      await eventually(() => cluster.temporal.workflow.getHandle(last!).describe());
      await cluster.temporal.workflow.getHandle(last!).result();
      const { stdout } = await feitian(['job', 'logs', last!, '--dir', cluster.dir]);
      expect(stdout).toContain(`tidied http://shop.localhost:${router.split(':')[1]} False`);
    });

    test('removed apps are gone, with their schedules', async () => {
      for (const { app: name } of JSON.parse(await app('ls', '--json')) as AppStatus[]) await app('remove', name);
      expect(JSON.parse(await app('ls', '--json'))).toEqual([]);
      await eventually(async () => expect(JSON.parse(await app('cron', 'ls', '--json'))).toEqual([]));
    });

    test.skipIf(!hasNpm)('a build that fails says why, with the end of its log', async () => {
      const files = {
        'package.json': JSON.stringify({ name: 'bad', scripts: { build: 'echo no such colour >&2; exit 3', start: 'node x' } }),
      };
      const { code, stderr } = await feitian(['app', 'push', await write('bad', files), '--dir', cluster.dir]);
      expect(code).toBe(1);
      expect(stderr).toMatch(/no such colour\nfeitian: the build failed: .*exit code 3.*feitian job logs build-bad-v1/s);
    });
  });
