import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  ADMIN,
  ensureIdentity,
  ensureIssuer,
  formatPublicKey,
  identityOf,
  type KeyDirectory,
  keyDirectory,
  openIssuer,
  readKeyFile,
  rotateIssuer,
} from '../../../services/zhongkui/client.ts';
import { renewAdmin, renewToken } from '../../../services/zhongkui/ops/renew-token.ts';

const DAY_MS = 86_400_000;
const NOW_MS = Date.UTC(2027, 0, 1);
const capabilities = [{ resource: 'nuwa://local/', operations: ['read' as const] }];

let keys: KeyDirectory;
beforeEach(async () => {
  keys = keyDirectory(await mkdtemp(join(tmpdir(), 'feitian-renew-')));
  await ensureIssuer(keys, 'local');
});
afterEach(() => rm(keys.path, { recursive: true }));

async function read(name: string) {
  const { keyPair, token } = await readKeyFile(keys.fileOf(name));
  const { grant } = identityOf({ keyPair, token: token! });
  return { keyPair, grant, request: { id: grant.id, publicKey: formatPublicKey(keyPair) }, caller: { name, key: keyPair.fingerprint } };
}

async function make(name: string) {
  await ensureIdentity(await openIssuer(keys), keys.fileOf(name), { name, capabilities, ttlMs: 90 * DAY_MS }, NOW_MS);
  return await read(name);
}

test('a process gets a token with the same key, rights and lifetime', async () => {
  const { keyPair, grant, request, caller } = await make('service/worker');
  const { token } = await renewToken(keys, request, caller, NOW_MS + 50 * DAY_MS);
  expect(identityOf({ keyPair, token }).grant).toMatchObject({ holder: grant.holder, capabilities, expiresAtMs: NOW_MS + 140 * DAY_MS });
});

test("nobody renews a person's token, another's, or one that has ended", async () => {
  const [worker, router, person] = [await make('service/worker'), await make('service/router'), await make('user/ann')];
  const refused = (request: typeof worker.request, caller: typeof worker.caller, days = 50) =>
    expect(renewToken(keys, request, caller, NOW_MS + days * DAY_MS)).rejects;
  await refused(person.request, person.caller).toThrow('only a process');
  await refused(worker.request, router.caller).toThrow('only a process');
  await refused({ ...worker.request, publicKey: router.request.publicKey }, worker.caller).toThrow('only a process');
  await refused(worker.request, worker.caller, 91).toThrow('only a process');
  await keys.store.put({ ...(await keys.store.get(router.grant.id))!, revoked: { fromMs: NOW_MS, reason: 'stolen' } });
  await refused(router.request, router.caller).toThrow('TokenRevoked');
  await rotateIssuer(keys, DAY_MS, NOW_MS);
  await refused(worker.request, worker.caller).toThrow("the issuer's key was replaced");
});

test("the administrator's token is renewed after half of its time", async () => {
  await make(ADMIN);
  const endAfter = async (days: number) => {
    await renewAdmin(keys, NOW_MS + days * DAY_MS);
    return ((await read(ADMIN)).grant.expiresAtMs - NOW_MS) / DAY_MS;
  };
  expect([await endAfter(44), await endAfter(46)]).toEqual([90, 136]);
});
