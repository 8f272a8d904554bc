import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { Identities } from '../../infra/cluster/identities.ts';
import { adminGrants, roleGrants } from '../../infra/roles/role-grants.ts';
import { nuwaService } from '../../services/nuwa/contract.ts';
import { ADMIN, ensureIdentity, identityOf, keyDirectory, openIssuer, readKeyFile } from '../../services/zhongkui/client.ts';
import type { Capability } from '../../services/zhongkui/contract.ts';

test('during an upgrade, the administrator keeps the rights that the version before knows, until all processes have changed', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-identities-'));
  try {
    await Identities.open(dir, 'local', () => {});
    const keys = keyDirectory(dir);
    const before: Capability[] = [{ resource: 'pangu://local/', operations: ['read'] }];
    const wanted = { name: ADMIN, capabilities: before, ttlMs: 86_400_000 };
    await ensureIdentity(await openIssuer(keys), keys.fileOf(ADMIN), wanted, Date.now());
    const rights = async () => {
      const { keyPair, token } = await readKeyFile(keys.fileOf(ADMIN));
      return identityOf({ keyPair, token: token! }).grant.capabilities;
    };
    const identities = await Identities.open(dir, 'local', () => {}, { isUpgrade: true });
    await identities.ensureProcess('worker', ['worker']);
    await identities.renew();
    expect(await rights()).toEqual(before);
    await identities.ensureAdmin();
    expect(await rights()).toEqual(adminGrants('local'));
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
});

test('keys of a first start with the clock ahead are valid again after the next check, without a wait', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-identities-'));
  try {
    const atMs = Date.now();
    vi.useFakeTimers({ now: atMs + 2 * 3_600_000, toFake: ['Date'] });
    const identities = await Identities.open(dir, 'local', () => {});
    const { identityFile } = await identities.ensureProcess('worker', ['worker']);
    vi.setSystemTime(atMs);
    await identities.ensureAdmin();
    await identities.renew();
    for (const file of [identityFile, keyDirectory(dir).fileOf(ADMIN)]) {
      const { keyPair, token } = await readKeyFile(file);
      expect(identityOf({ keyPair, token: token! }).grant.notBeforeMs).toBeLessThanOrEqual(atMs);
    }
  } finally {
    vi.useRealTimers();
    await rm(dir, { recursive: true, force: true });
  }
});

test.each(['snapshot', 'readSnapshot'] as const)('a Nuwa server may call %s at another, to catch up', (method) => {
  const { operation } = nuwaService.methods[method].access as { operation: string };
  expect(roleGrants('nuwa', 'local')).toContainEqual({ resource: 'nuwa://local/', operations: expect.arrayContaining([operation]) });
});
