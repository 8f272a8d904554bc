import { appendFile, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openDatabase } from '../../../../services/base/database.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { createLog } from '../../../../services/dayu/agent/ops/logs.ts';
import { applicationPaths } from '../../../../services/dayu/agent/paths.ts';
import type { Deployment } from '../../../../services/dayu/contract.ts';
import { application } from '../../../../services/dayu/master/ops/application.ts';
import { configure } from '../../../../services/dayu/master/ops/configure.ts';
import { registerRelease } from '../../../../services/dayu/master/ops/register-release.ts';
import { Routes } from '../../../../services/dayu/master/routes.ts';
import { deploymentsOf } from '../../../../services/dayu/master/store.ts';
import { seal, unseal } from '../../../../services/dayu/secrets/seal.ts';
import { decryptSecrets } from '../../../../services/dayu/secrets/secret-key.ts';
import { ensureSecretKey, SECRET_KEY_PATH } from '../../../../services/secrets/client.ts';
import { type AgentUnderTest, ask, startAgentUnderTest } from './agent-under-test.ts';

const SECRET = 'correct horse; battery "staple"\n飞天';

describe('an encrypted value', () => {
  const key = Buffer.alloc(32, 7);
  const place = { application: 'hello', name: 'PASSWORD' };

  test('can be read with the same key for the same application and name only', () => {
    const sealed = seal(key, place, SECRET);
    expect(unseal(key, place, sealed)).toBe(SECRET);
    expect(seal(key, place, SECRET)).not.toBe(sealed);
    expect(unseal(Buffer.alloc(32, 8), place, sealed)).toBeUndefined();
    expect(unseal(key, { ...place, application: 'other' }, sealed)).toBeUndefined();
    expect(unseal(key, { ...place, name: 'OTHER' }, sealed)).toBeUndefined();
    for (const damaged of ['', 'AAAA', `${sealed.slice(0, -2)}AA`]) expect(unseal(key, place, damaged)).toBeUndefined();
  });
});

describe('a secret of a service', () => {
  let node: AgentUnderTest;
  let database: ReturnType<typeof openDatabase>;
  let deployment: Deployment;
  const logged: unknown[] = [];

  const context = () => ({
    db: database.db,
    pangu: node.cluster.pangu,
    workflows: { isRunning: async () => false, startRollout: async () => {} },
    nodes: async () => [],
    instancesOn: async () => [],
    hasLogs: async () => true,
    isUpgrading: async () => false,
    routes: new Routes(node.cluster.cluster.nuwa),
    log: { ...silentLogger, info: (...line: unknown[]) => void logged.push(line) } as typeof silentLogger,
    secretKey: () => ensureSecretKey(node.cluster.cluster.nuwa),
  });
  const change = (secrets: Record<string, string | null>, values: Record<string, string | null> = {}) =>
    configure(context(), { application: 'hello', values, secrets, user: 'alice' });
  const deploymentWith = async (configuration: number): Promise<Deployment> =>
    (await deploymentsOf(database.db, 'hello', [{ version: '1.0.0', configuration }]))[0]!;
  const greeting = async (): Promise<string> => (await ask((await node.entry())!.address)).greeting;

  beforeAll(async () => {
    node = await startAgentUnderTest();
    database = openDatabase(node.cluster.databaseUrl, { connectionsMax: 4 });
    deployment = await node.version('1.0.0');
    const { descriptor, digest, bytes } = deployment.release;
    await registerRelease(context(), { descriptor, digest, bytes });
  });
  afterAll(async () => {
    await database?.close();
    await node?.stop();
  });

  test('makes a new configuration only if its text changes, and replaces a plain value of the same name', async () => {
    expect(await change({}, { GREETING: 'plain', OTHER: '1' })).toEqual({ version: 1, values: { GREETING: 'plain', OTHER: '1' } });
    const hidden = { version: 2, values: { OTHER: '1' }, secrets: { GREETING: '(encrypted)' } };
    expect(await change({ GREETING: SECRET })).toEqual(hidden);
    expect(await change({ GREETING: SECRET })).toEqual(hidden);
    expect((await application(context(), { application: 'hello' })).configuration).toEqual(hidden);
    expect(await change({ GREETING: 'newer' })).toMatchObject({ version: 3 });
    expect(await change({ GREETING: null })).toEqual({ version: 4, values: { OTHER: '1' } });
  });

  test('that no process could get is refused, without showing it', async () => {
    const refusal = await change({ GREETING: 'not\0this' }).catch((error) => error);
    expect(refusal).toMatchObject({ code: 'InvalidRequest', message: expect.stringContaining('GREETING has a NUL byte') });
    expect(refusal.message).not.toContain('this\0');
    await expect(change({ GREETING: 'x'.repeat(64 * 1024) })).rejects.toMatchObject({ code: 'InvalidRequest' });
  });

  test('is in the environment of the process, and nowhere else in plain text', async () => {
    const instances = await node.deploy(await deploymentWith(2));
    expect(await greeting()).toBe(SECRET);
    const { rows } = await database.db.execute(sql`select * from dayu.configurations`).then((found) => ({ rows: [...found] }));
    const stored = await readFile(join(node.config.dataDir, 'services/hello/state.json'), 'utf8');
    expect(stored).toContain('"secrets":{"GREETING":"');
    const everything = JSON.stringify([rows, JSON.parse(stored), instances, logged, await deploymentWith(2)]);
    expect(everything).not.toContain('battery');
    expect((await stat(join(node.config.dataDir, 'services/.keys/secrets'))).mode & 0o777).toBe(0o600);
  });

  test('changes with the next deployment, and comes back with the earlier configuration', async () => {
    await node.deploy(await deploymentWith(3));
    expect(await greeting()).toBe('newer');
    await node.deploy(await deploymentWith(2));
    expect(await greeting()).toBe(SECRET);
  });

  test('is there again when the process is killed while the key in Nuwa cannot be read', async () => {
    const { nuwa } = node.cluster.cluster;
    const key = await nuwa.get(SECRET_KEY_PATH);
    await nuwa.delete(SECRET_KEY_PATH);
    const { pid } = (await node.entry())!;
    process.kill(pid, 'SIGKILL');
    await expect.poll(async () => (await node.entry())?.pid ?? pid, { timeout: 60_000 }).not.toBe(pid);
    expect(await greeting()).toBe(SECRET);
    await nuwa.create(SECRET_KEY_PATH, key.value);
  });

  test('is masked in the log wherever a read begins, also after its value has changed', async () => {
    const paths = applicationPaths(join(node.config.dataDir, 'services'), 'hello');
    const offset = (await stat(paths.log('web'))).size;
    await appendFile(paths.log('web'), `was newer, is ${SECRET}!`);
    const expected = `was *****, is ${'*'.repeat(31)}\n${'*'.repeat(6)}!`;
    const log = createLog(join(node.config.dataDir, 'services'), { marksOf: async () => [] });
    for (const length of [1, 7, expected.length]) {
      let text = '';
      for (let at = 0; at < expected.length; at += length)
        text += Buffer.from(
          (await log({ application: 'hello', role: 'web', offset: offset + at, length }, {} as never)).attachment as Uint8Array,
        );
      expect(text).toBe(expected);
    }
    expect(await readFile(paths.logSecretsFile, 'utf8')).not.toMatch(/newer|battery/);
  });

  test('that another key encrypted is named in the failure', async () => {
    const foreign = { GREETING: seal(Buffer.alloc(32), { application: 'hello', name: 'GREETING' }, SECRET) };
    const other = { ...(await deploymentWith(2)), configuration: { version: 9, values: {}, secrets: foreign } };
    await expect(node.deploy(other)).rejects.toMatchObject({
      code: 'StartFailed',
      message: expect.stringContaining("the cluster's key cannot decrypt GREETING; set the values again"),
    });
    const keyFile = join(node.directory, 'none/key');
    await expect(decryptSecrets(other, { nuwa: node.cluster.cluster.nuwa, keyFile })).rejects.toMatchObject({ code: 'StartFailed' });
  });
});
