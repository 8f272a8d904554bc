import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { register } from '../../../../infra/cli/dayu/dayu.ts';
import { openDatabase } from '../../../../services/base/database.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { dayuAgentService } from '../../../../services/dayu/agent-contract.ts';
import { DAYU_AGENT_SERVICE, DAYU_MASTER_SERVICE } from '../../../../services/dayu/contract.ts';
import { masterHandlers } from '../../../../services/dayu/master/handlers.ts';
import { Routes } from '../../../../services/dayu/master/routes.ts';
import { dayuMasterService } from '../../../../services/dayu/master-contract.ts';
import { implement, serve } from '../../../../services/kuafu/server.ts';
import { joinCluster } from '../../../../services/nuwa/client.ts';
import type { NuwaClient } from '../../../../services/nuwa/contract.ts';
import { createPangu } from '../../../../services/pangu/client.ts';
import { ensureSecretKey } from '../../../../services/secrets/client.ts';
import { openStage, type Ran, runVerbs } from '../../cli-stage.ts';
import { COMMAND } from '../../feitian.ts';

const SECRET = 'correct horse\nbattery staple';

let dir: string;
let nuwa: NuwaClient;
const closing: (() => Promise<unknown>)[] = [];

beforeAll(async () => {
  const stage = await openStage();
  closing.push(() => stage.stop());
  dir = stage.dir;
  const info = JSON.parse(await readFile(join(dir, 'cluster.json'), 'utf8'));
  const nuwaAddresses = info.nuwa.kuafu.map((address: string) => `tcp://${address}`);
  const member = await joinCluster({ cluster: 'local', nuwa: nuwaAddresses, creator: 'test' });
  closing.push(member.leave);
  const { kuafu } = member;
  nuwa = member.nuwa;
  const pangu = createPangu({ cluster: 'local', kuafu, nuwa, log: silentLogger });
  closing.push(() => pangu.close());
  const database = openDatabase(info.postgres.url, { connectionsMax: 4 });
  closing.push(() => database.close());
  const context = {
    db: database.db,
    workflows: { isRunning: async () => false, startRollout: async () => {} },
    pangu,
    nodes: async () => [],
    instancesOn: async () => [],
    hasLogs: async () => true,
    isUpgrading: async () => false,
    routes: new Routes(nuwa),
    log: silentLogger,
    secretKey: () => ensureSecretKey(nuwa),
  };
  const implementations = [implement(dayuMasterService, masterHandlers(context))];
  const server = await serve({ guard: 'none', address: 'tcp://127.0.0.1:0', implementations });
  closing.push(() => server.close());
  await nuwa.register(DAYU_MASTER_SERVICE, 'master', { address: server.address });

  await mkdir(join(dir, 'package'));
  const descriptor = { name: 'hello', version: '1.0.0', roles: { web: { command: ['true'] } } };
  await writeFile(join(dir, 'package/dayu.json'), JSON.stringify(descriptor));
  expect(await dayu('pack', join(dir, 'package'))).toMatchObject({ code: 0 });
});
afterAll(async () => {
  for (const close of closing.reverse()) await close();
});

const dayu = (...args: string[]): Promise<Ran> => runVerbs([register], ['dayu', ...args, '--dir', dir]);

/** The command in a process of its own, with something on its standard input. */
async function dayuWith(input: string | Buffer, ...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const child = spawn(process.execPath, [COMMAND, 'dayu', ...args, '--dir', dir]);
  child.stdin.end(input);
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  return { code, stdout, stderr };
}

describe('feitian dayu secret', () => {
  test('set takes the value from standard input, and no command prints it', async () => {
    expect(await dayuWith(`${SECRET}\n`, 'secret', 'set', 'hello', 'PASSWORD')).toEqual({
      code: 0,
      stdout: 'configuration 1 of hello; the next rollout uses it, such as: feitian dayu restart hello\n',
      stderr: '',
    });
    // Without its last line break it is the same text, so there is no new version.
    expect((await dayuWith(SECRET, 'secret', 'set', 'hello', 'PASSWORD', '--json')).stdout).toBe(
      `${JSON.stringify({ version: 1, secrets: ['PASSWORD'] }, null, 2)}\n`,
    );
    expect((await dayu('secret', 'ls', 'hello')).stdout).toBe('PASSWORD\n');
    expect(JSON.parse((await dayu('secret', 'ls', 'hello', '--json')).stdout)).toEqual(['PASSWORD']);
    expect((await dayu('configure', 'hello', 'A=1')).stdout).toBe('configuration 2 of hello\nA=1\nPASSWORD=(encrypted)\n');
    expect((await dayu('status', 'hello')).stdout).toContain('configuration  2: A=1 PASSWORD=(encrypted)\n');
    const told = [await dayu('status', '--json'), await dayu('status', 'hello', '--json'), await dayu('history', 'hello')];
    expect(JSON.stringify(told)).not.toContain('battery');
  });

  test('set refuses a value that cannot be meant, and a name that no variable has', async () => {
    const refused = async (input: string | Buffer, name: string): Promise<string> => {
      const { code, stderr } = await dayuWith(input, 'secret', 'set', 'hello', name);
      return `${code} ${stderr}`;
    };
    expect(await refused('\n', 'EMPTY')).toBe('2 feitian: there is no value on standard input\n');
    expect(await refused(Buffer.from([0xff, 0xfe, 0xfd]), 'BYTES')).toContain('2 feitian: the value on standard input is not UTF-8');
    expect(await refused('x', 'A-B')).toBe('2 feitian: A-B is not the name of an environment variable\n');
    expect((await dayu('secret', 'ls', 'hello')).stdout).toBe('PASSWORD\n');
  });

  test('remove says if there is no such secret', async () => {
    expect(await dayu('secret', 'remove', 'hello', 'NONE')).toMatchObject({
      code: 1,
      stderr: 'feitian: hello has no secret NONE; see: feitian dayu secret ls hello\n',
    });
    expect(await dayu('secret', 'remove', 'hello', 'PASSWORD')).toMatchObject({ code: 0, stderr: '' });
    expect((await dayu('secret', 'ls', 'hello')).stdout).toBe('hello has no secrets\n');
  });
});

describe('feitian dayu volumes', () => {
  beforeAll(async () => {
    const copies = { data: { name: '1', atMs: 0, bytes: 2048, files: 3 } };
    const sets = {
      'web/1': { node: 'node-1', instance: 'web', inUse: true, generation: 1, copies },
      'web/2': { node: 'node-2', instance: 'web', inUse: false, generation: 4, copies },
      'web/3': {
        node: 'node-1',
        instance: 'web.2',
        inUse: true,
        generation: 1,
        copies: {},
        problems: { data: 'StorageFailed: too large' },
      },
    };
    for (const [id, set] of Object.entries(sets))
      await nuwa.create(`/dayu/volumes/hello/${id}`, Buffer.from(JSON.stringify(set)), { parents: true });
    const runs = {
      application: 'hello',
      role: 'web',
      node: 'node-1',
      version: '1.0.0',
      state: 'healthy' as const,
      ports: {},
      startedAtMs: 0,
      restarts: 0,
    };
    const agent = implement(dayuAgentService, {
      instances: async () => ({ instances: [runs] }),
      log: async () => ({ body: { totalBytes: 0 }, attachment: Buffer.alloc(0) }),
      logs: async () => ({ instances: [] }),
      exec: async () => ({ code: 0 }),
    });
    const server = await serve({ guard: 'none', address: 'tcp://127.0.0.1:0', implementations: [agent] });
    closing.push(() => server.close());
    await nuwa.register(DAYU_AGENT_SERVICE, 'node-1', { address: server.address });
  });

  test('lists where they are, how large, and what is not copied', async () => {
    const { stdout } = await dayu('volumes', 'hello');
    expect(stdout).toBe((await dayu('volumes', 'ls', 'hello')).stdout);
    expect(stdout.replace(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, '(time)')).toBe(
      [
        'volume  name  node    used by    size  files  last copy',
        'web/1   data  node-1  web       2 KiB      3  (time)',
        'web/2   data  node-2  (nobody)  2 KiB      3  (time)',
        'web/3   data  node-1  web.2                   (none yet)',
        'web/3 data is not copied now: StorageFailed: too large',
        '',
      ].join('\n'),
    );
    expect(JSON.parse((await dayu('volumes', 'hello', '--json')).stdout)[0]).toMatchObject({ id: 'web/1', node: 'node-1', inUse: true });
    expect((await dayu('volumes', 'other')).stdout).toBe('other has no volumes\n');
  });

  test('removes those that no instance uses', async () => {
    expect(await dayu('volumes', 'remove', 'hello', 'web/2', 'web/1')).toMatchObject({
      code: 1,
      stderr: 'feitian: web/1 is used by web on node-1; to stop the service: feitian dayu remove hello\n',
    });
    expect(await dayu('volumes', 'remove', 'hello', 'web/7')).toMatchObject({
      code: 2,
      stderr: 'feitian: hello has no volume web/7; its volumes are web/1, web/2, web/3\n',
    });
    expect(await dayu('volumes', 'remove', 'hello', 'web/2', 'web/3')).toMatchObject({ code: 0, stdout: 'removed web/2, web/3\n' });
    expect(JSON.parse((await dayu('volumes', 'hello', '--json')).stdout)).toMatchObject([{ id: 'web/1' }]);
  });
});
