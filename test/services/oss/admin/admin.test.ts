import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { migrateDatabase } from '../../../../infra/database.ts';
import { createFindKey, KEY_CACHE_TTL_MS } from '../../../../services/access-keys/find-key.ts';
import { temporaryKey } from '../../../../services/access-keys/temporary-key.ts';
import { openDatabase } from '../../../../services/base/database.ts';
import { silentLogger } from '../../../../services/base/log.ts';
import { createKuafuClient } from '../../../../services/kuafu/client.ts';
import type { KuafuClient, KuafuServer } from '../../../../services/kuafu/contract.ts';
import { implement, serve } from '../../../../services/kuafu/server.ts';
import { adminHandlers } from '../../../../services/oss/admin/handlers.ts';
import { ossService } from '../../../../services/oss/contract.ts';
import { openStore } from '../../../../services/oss/store/open-store.ts';
import { ManualClock } from '../../../helpers/manual-clock.ts';
import { type TestPostgres, withPostgres } from '../../../helpers/postgres.ts';
import { TestGuard, TestIdentity } from '../../kuafu/guard-under-test.ts';

const ADDRESS = 'mem://oss-admin';
const clusterKey = () => Buffer.alloc(32, 7);
const clock = new ManualClock();
const clients: KuafuClient[] = [];
let postgres: TestPostgres;
let database: ReturnType<typeof openDatabase>;
let store: ReturnType<typeof openStore>;
let server: KuafuServer;

beforeAll(async () => {
  postgres = await withPostgres();
  await migrateDatabase(postgres.url);
  database = openDatabase(postgres.url, { connectionsMax: 4 });
  const { db } = database;
  // No test writes objects.
  store = openStore({ db, pangu: undefined as never });
  const handlers = adminHandlers({ cluster: 'local', db, store, clusterKey, log: silentLogger });
  server = await serve({
    address: ADDRESS,
    guard: new TestGuard(),
    cluster: 'local',
    implementations: [implement(ossService, handlers)],
  });
});
afterAll(async () => {
  for (const client of clients) await client.close();
  await server.close();
  await store.close();
  await database.close();
  await postgres.stop();
});

/** Each right is `<operation> <resource>`; a resource that ends with `/` stands for all below it. */
function as(name: string, ...rights: string[]) {
  const client = createKuafuClient({ identity: new TestIdentity(name, ...rights) });
  clients.push(client);
  return client.service(ossService, ADDRESS);
}
const admin = as('user/admin', ...['read', 'write', 'admin'].map((operation) => `${operation} oss://local/`));
const findKey = (id: string) => createFindKey(database.db, clusterKey, clock)(id);
const photos = { resource: 'oss://local/photos', operations: ['read', 'write'] as ('read' | 'write')[] };

describe('an access key', () => {
  test('has a secret that S3 finds again, although it is not stored', async () => {
    const { accessKeyId, secretAccessKey } = await admin.createKey({ name: 'camera', capabilities: [photos] });
    expect([accessKeyId, secretAccessKey]).toEqual([expect.stringMatching(/^FT[A-Z2-7]{18}$/), expect.stringMatching(/^[0-9a-f]{40}$/)]);
    expect(await findKey(accessKeyId)).toEqual({ accessKeyId, name: 'camera', capabilities: [photos], secret: secretAccessKey });
    expect(await admin.checkKey({ accessKeyId, secretAccessKey })).toEqual({ works: true });
    expect(await admin.checkKey({ accessKeyId, secretAccessKey: `${secretAccessKey.slice(1)}x` })).toEqual({ works: false });
    expect(await findKey('FTNOBODYHASTHISKEYAA')).toBeUndefined();
  });

  test('is made only by who has these rights and manages these buckets', async () => {
    const alice = as('user/alice', 'read oss://local/photos', 'admin oss://local/photos');
    await expect(alice.createKey({ name: 'a', capabilities: [photos] })).rejects.toThrow(/PermissionDenied: .*may not write/);
    await expect(alice.createKey({ name: 'a', capabilities: [{ ...photos, resource: 'oss://local/books' }] })).rejects.toThrow(
      /Permission/,
    );
    const user = as('user/bob', 'read oss://local/photos', 'write oss://local/photos');
    await expect(user.createKey({ name: 'a', capabilities: [photos] })).rejects.toThrow(/PermissionDenied: .*may not admin/);
    const { accessKeyId } = await alice.createKey({ name: 'a', capabilities: [{ ...photos, operations: ['read'] }] });
    await expect(user.revokeKey({ accessKeyId })).rejects.toThrow(/PermissionDenied/);
    expect((await user.keys({})).keys).toEqual([]);
    expect((await alice.keys({})).keys[0]).toMatchObject({ accessKeyId, name: 'a' });
  });

  test.each([
    [{ name: 'a b', capabilities: [photos] }, 'InvalidName'],
    [{ name: 'a', capabilities: [{ ...photos, resource: 'oss://local/photos/' }] }, 'InvalidRights'],
    [{ name: 'a', capabilities: [{ ...photos, resource: 'oss://local/a/../photos' }] }, 'InvalidRights'],
  ])('must have a name and rights that make sense: %j', async (request, code) => {
    await expect(admin.createKey(request)).rejects.toMatchObject({ code });
  });

  test('can get fewer rights, never more, and none once it is revoked', async () => {
    const { accessKeyId } = await admin.createKey({ name: 'camera', capabilities: [photos] });
    await store.createBucket({ name: 'own', owner: accessKeyId, settings: {} });
    const fewer = [{ resource: 'oss://local/photos/2026', operations: ['read' as const] }];
    await admin.narrowKey({ accessKeyId, capabilities: fewer });
    await expect(admin.narrowKey({ accessKeyId, capabilities: [photos] })).rejects.toMatchObject({ code: 'InvalidRights' });
    expect((await findKey(accessKeyId))?.capabilities).toEqual(fewer);
    // As owner of a bucket, it could go on as before.
    expect((await store.bucket('own')).owner).toBe('user/admin');
    await store.removeBucket('own');

    await admin.revokeKey({ accessKeyId });
    expect(await findKey(accessKeyId)).toBeUndefined();
    for (const again of [admin.revokeKey({ accessKeyId }), admin.narrowKey({ accessKeyId, capabilities: fewer })])
      await expect(again).rejects.toMatchObject({ code: 'UnknownAccessKey' });
    expect((await admin.keys({})).keys.find((key) => key.accessKeyId === accessKeyId)?.revokedAtMs).toBeGreaterThan(0);
  });

  test('ends within a few seconds where it was in use', async () => {
    const { accessKeyId } = await admin.createKey({ name: 'camera', capabilities: [photos] });
    const find = createFindKey(database.db, clusterKey, clock);
    expect(await find(accessKeyId)).toBeDefined();
    await admin.revokeKey({ accessKeyId });
    expect(await find(accessKeyId)).toBeDefined();
    clock.advance(KEY_CACHE_TTL_MS);
    expect(await find(accessKeyId)).toBeUndefined();
  });

  test('ends the temporary keys that were made of it', async () => {
    const { accessKeyId, secretAccessKey } = await admin.createKey({ name: 'camera', capabilities: [photos] });
    const key = temporaryKey({ accessKeyId, secret: secretAccessKey }, 'oss', clock.nowMs() + KEY_CACHE_TTL_MS + 1);
    const find = createFindKey(database.db, clusterKey, clock);
    expect(await find(key.accessKeyId)).toMatchObject({ secret: key.secretAccessKey });
    await admin.revokeKey({ accessKeyId });
    clock.advance(KEY_CACHE_TTL_MS);
    expect(await find(key.accessKeyId)).toBeUndefined();
  });
});

test('buckets are made, limited and removed by who may, and shown to who may read them', async () => {
  await admin.createBucket({ bucket: 'photos' });
  await admin.createBucket({ bucket: 'books' });
  await expect(admin.createBucket({ bucket: 'photos' })).rejects.toThrow('BucketExists: there is a bucket photos already');
  await expect(admin.createBucket({ bucket: 'Photos' })).rejects.toMatchObject({ code: 'InvalidName' });
  await admin.setQuota({ bucket: 'photos', bytesMax: 1_000 });
  await admin.setQuota({ bucket: 'photos', objectsMax: 5 });
  const alice = as('user/alice', 'read oss://local/photos');
  const expected = { name: 'photos', owner: 'user/admin', objects: 0, bytes: 0, bytesMax: 1_000, objectsMax: 5, versioning: 'off' };
  expect((await alice.buckets({})).buckets).toEqual([expect.objectContaining(expected)]);
  await expect(alice.removeBucket({ bucket: 'photos' })).rejects.toThrow(/PermissionDenied/);
  await admin.setQuota({ bucket: 'photos', bytesMax: null });
  const upload = await store.startUpload({ bucket: 'books', key: 'large', owner: 'me', details: {} });
  await expect(admin.removeBucket({ bucket: 'books' })).rejects.toThrow('unfinished upload of large');
  await store.abortUpload(upload);
  await admin.removeBucket({ bucket: 'books' });
  expect((await admin.buckets({})).buckets).toMatchObject([{ name: 'photos', bytesMax: null, objectsMax: 5 }]);
  await expect(admin.removeBucket({ bucket: 'books' })).rejects.toThrow('NoSuchBucket: there is no bucket books');
});
