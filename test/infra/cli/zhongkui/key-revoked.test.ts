import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { register as registerStatus } from '../../../../infra/cli/cluster/status.ts';
import { register as registerKey } from '../../../../infra/cli/zhongkui/key.ts';
import { serveControl } from '../../../../infra/cluster/control.ts';
import { Identities } from '../../../../infra/cluster/identities.ts';
import { clusterLayoutOf } from '../../../../infra/directory/layout.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { startNuwa } from '../../../../services/nuwa/server.ts';
import { readKeyFile } from '../../../../services/zhongkui/client.ts';
import { TestGuard } from '../../../services/kuafu/guard-under-test.ts';
import { Harness } from '../../../services/nuwa/harness.ts';
import { type Ran, runVerbs } from '../../cli-stage.ts';

/** A cluster of which there are only Nuwa, a launcher that says that all is well, and the keys of the administrator and of one node. */
describe('a key that was revoked', () => {
  const harness = new Harness();
  let address: string;
  let dir: string;
  let control: Server;
  /** In place of Temporal. It answers each call as an unknown key is answered, so that no command waits for it. */
  const temporal = createServer().on('stream', (stream) =>
    stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '16', 'grpc-message': 'refused' }, { endStream: true }),
  );
  beforeAll(async () => {
    address = (await harness.server()).address;
    await new Promise<void>((done) => temporal.listen(0, '127.0.0.1', done));
  });
  afterAll(() => {
    temporal.close();
    return harness.close();
  });
  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'feitian-test-revoked-'));
    await up();
    await writeClusterFile(address);
    // It tells the launcher's cluster.json from one that a person wrote.
    await writeFile(clusterLayoutOf(dir).recordFile, '{}');
    const status = { state: 'ready', launcherPid: process.pid, processes: [] };
    control = await serveControl(clusterLayoutOf(dir).controlSocket, async () => status);
  });
  afterEach(async () => {
    vi.unstubAllEnvs();
    await new Promise((resolve) => control.close(resolve));
    await rm(dir, { recursive: true, force: true });
  });

  const keyFile = (name: string): string => join(dir, 'keys', `${name}.pem`);
  const fingerprintOf = async (name: string): Promise<string> => (await readKeyFile(keyFile(name))).keyPair.fingerprint;
  const writeClusterFile = (nuwa: string): Promise<void> =>
    writeFile(
      join(dir, 'cluster.json'),
      JSON.stringify({
        name: 'test',
        temporal: { address: `127.0.0.1:${(temporal.address() as AddressInfo).port}`, namespace: 'default' },
        postgres: { url: 'postgres://127.0.0.1:1/x' },
        nuwa: { kuafu: [nuwa], zookeeper: [] },
        nodes: [{ id: 'node-1', rack: 'rack-a' }],
        processes: [{ role: 'node', node: 'node-1', pid: 1, log: 'x' }],
        admin: { keyFile: keyFile('admin') },
      }),
    );
  /** What `feitian up` does with keys. @returns whose were made anew. */
  async function up(): Promise<string[]> {
    const replaced: string[] = [];
    const identities = await Identities.open(join(dir, 'keys'), 'test', (name, revoked) => replaced.push(`${name} ${revoked}`));
    await identities.ensureProcess('node/node-1', ['tubo', 'pangu-chunk']);
    return replaced;
  }
  const ran = (...args: string[]): Promise<Ran> => runVerbs([registerKey, registerStatus], [...args, '--dir', dir]);
  const key = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await ran('key', ...args);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    return stdout;
  };

  test('stays revoked if the schedules cannot be read, and the command says so', async () => {
    await key('create', 'alice');
    await key('grant', 'alice', 'pangu://test/a:read');
    expect(await key('revoke', 'alice')).toMatch(/^\S+ \(user\/alice\) is revoked\nIt is not known which schedules this stops: /);
    expect(await key('list')).toContain('revoked by an administrator');
  });

  test('of a process is told of by status, and made anew at the next start', async () => {
    expect(await ran('status')).toMatchObject({ code: 0, stderr: '' });
    const old = await fingerprintOf('services/node/node-1');
    await key('revoke', 'service/node/node-1', '--reason', 'stolen');
    // Whoever else is revoked was meant to be.
    await key('create', 'alice');
    await key('grant', 'alice', 'pangu://test/a:read');
    await key('revoke', 'alice');
    const { code, stderr } = await ran('status');
    expect(code).toBe(1);
    expect(stderr).toMatch(
      /service\/node\/node-1 is refused everywhere since .* was revoked \(stolen\)\. To get a new token: feitian down, feitian up/,
    );
    expect(stderr).not.toContain('alice');

    expect(await up()).toEqual([`service/node/node-1 ${old}`]);
    expect(await fingerprintOf('services/node/node-1')).not.toBe(old);
    expect(await ran('status')).toMatchObject({ code: 0, stderr: '' });
    expect(await up()).toEqual([]);
  });

  test('is not the one that the command itself speaks with, unless that is meant', async () => {
    const old = await fingerprintOf('admin');
    const refused = await ran('key', 'revoke', 'admin');
    expect(refused.code).toBe(1);
    expect(refused.stderr).toMatch(
      /runs as user\/admin, which would lose its rights[\s\S]* feitian key rotate admin --overlap 1m\n--force .*: feitian down, feitian up/,
    );
    // In good order, as it says.
    await key('rotate', 'admin', '--overlap', '1m');
    await key('revoke', old);

    await key('create', 'boss');
    await key('grant', 'boss', 'nuwa://test/:read,write', 'zhongkui://test/:write,admin');
    vi.stubEnv('FEITIAN_IDENTITY', keyFile('users/boss'));
    expect((await ran('key', 'revoke', 'boss')).stderr).toMatch(/runs as user\/boss[\s\S]*feitian key create boss, feitian key grant boss/);
    vi.unstubAllEnvs();
    await key('revoke', 'boss');

    const now = await fingerprintOf('admin');
    await key('revoke', 'admin', '--force');
    expect((await ran('status')).stderr).toMatch(/user\/admin is refused everywhere/);
    expect(await up()).toEqual([`user/admin ${now}`]);
  });

  test('is told of once if it is the issuer’s, and for each process that hangs on an issuer before', async () => {
    const old = await fingerprintOf('issuer');
    await key('revoke', 'issuer', '--force');
    const { stderr } = await ran('status');
    expect(stderr).toMatch(/^feitian: the issuer's key \S+ is revoked, .*feitian key rotate issuer, feitian down, feitian up\n$/);
    await key('rotate', 'issuer');
    const rotated = await ran('status');
    expect(rotated.code).toBe(1);
    for (const name of ['user/admin', 'service/node/node-1'])
      expect(rotated.stderr).toMatch(new RegExp(`${name} is refused everywhere since .*: ${old} was revoked .*: feitian down, feitian up`));
    expect(await up()).toEqual([]);
    expect(await ran('status')).toMatchObject({ code: 0, stderr: '' });
  });

  test('of a user gives way to a new one', async () => {
    await key('create', 'alice');
    expect((await ran('key', 'create', 'alice')).stderr).toMatch(/KeyExists/);
    const old = await fingerprintOf('users/alice');
    await key('revoke', 'alice');
    expect(await key('create', 'alice')).toContain(`replaces ${old}, which was revoked`);
    expect(await key('grant', 'alice', 'pangu://test/a:read')).toContain('user/alice may, until');
    expect((await ran('key', 'create', 'alice')).stderr).toMatch(/KeyExists/);
  });

  test('leaves status refused, which is not taken for a group that nobody leads', async () => {
    const listen = 'tcp://127.0.0.1:0';
    // It takes nobody for who he says he is.
    const guarded = await startNuwa(
      { cluster: 'test', dataDir: join(dir, 'guarded'), listen, guard: new TestGuard() },
      { log: silentLogger },
    );
    try {
      await writeClusterFile(guarded.address);
      const { code, stdout } = await ran('status');
      expect(code).toBe(1);
      expect(stdout).toMatch(/Nuwa .* this command is refused: Unauthenticated/);
      expect(stdout).not.toMatch(/no leader|no answer/);
    } finally {
      await guarded.stop();
    }
  });
});
