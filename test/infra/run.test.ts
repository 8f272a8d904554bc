import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Identities } from '../../infra/cluster/identities.ts';
import { freePort } from '../../infra/setup/ports.ts';
import { silentLogger } from '../../services/base/log.ts';
import { connectNuwa } from '../../services/nuwa/client.ts';
import { startNuwa } from '../../services/nuwa/server.ts';
import { ADMIN, keyDirectory, openIdentity } from '../../services/zhongkui/client.ts';
import { eventually } from '../helpers/eventually.ts';
import { startFeitian } from './feitian.ts';

test('a role that cannot start says why and ends, though it is connected to others by then', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-run-'));
  const nuwa = await startNuwa({ cluster: 'local', dataDir: join(dir, 'nuwa'), listen: 'tcp://127.0.0.1:0' }, { log: silentLogger });
  try {
    const taken = nuwa.address!;
    const role = [
      'run',
      'pangu-chunk',
      '--insecure',
      '--node',
      'node-1',
      '--data',
      join(dir, 'chunks'),
      '--nuwa',
      taken,
      '--listen',
      taken,
    ];
    const { code, stderr } = await startFeitian(role).ended;
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringMatching(/^feitian: Unavailable: cannot listen at .*EADDRINUSE/) });
  } finally {
    await nuwa.stop();
    await rm(dir, { recursive: true });
  }
});

test('a Nuwa server ends its own session while it can still answer', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-run-'));
  const keys = join(dir, 'keys');
  const identities = await Identities.open(keys, 'local', () => {});
  const { identityFile, trustFile } = await identities.ensureProcess('nuwa', ['nuwa']);
  const address = `tcp://127.0.0.1:${await freePort()}`;
  const security = ['--identity', identityFile, '--trust', trustFile];
  const server = startFeitian(['run', 'nuwa', '--data', join(dir, 'nuwa'), '--listen', address, ...security]);
  const identity = await openIdentity(keyDirectory(keys).fileOf(ADMIN), { watch: false });
  const client = await connectNuwa({ addresses: [address], cluster: 'local', creator: 'test', identity });
  await eventually(async () => expect((await client.list('/services/metrics')).children).toHaveLength(1));
  await client.close();
  server.child.kill('SIGTERM');
  const { code, stdout } = await server.ended;
  expect({ code, stdout }).toEqual({ code: 0, stdout: expect.stringContaining('nuwa.stopped') });
  expect(stdout).not.toContain('nuwa.session.close-failed');
  await rm(dir, { recursive: true });
});
