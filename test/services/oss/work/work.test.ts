import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLogger } from '../../../../services/base/log.ts';
import { openStore } from '../../../../services/oss/store/open-store.ts';
import type { ObjectStore, Versioning } from '../../../../services/oss/store-contract.ts';
import { credentialsFor } from '../../../../services/oss/work/credentials.ts';
import { workHandlers } from '../../../../services/oss/work/handlers.ts';
import { type OssWorkDocument, type OssWorkKind, ossWorkSchema } from '../../../../services/oss/work-contract.ts';
import { S3Server } from '../../../helpers/s3-server.ts';
import { type StoreUnderTest, withStore } from '../store/store-under-test.ts';

const CLUSTER_KEY = () => Buffer.alloc(32, 7);
const DAY_MS = 86_400_000;
let under: StoreUnderTest;
let nowMs = Date.now();
beforeAll(async () => {
  under = await withStore();
}, 60_000);
afterAll(() => under.stop());

/** Steps of no time, so that each does as little as it can. @returns how many objects were done, and in how many steps */
async function work(
  kind: OssWorkKind,
  document: OssWorkDocument,
  stepMs = 1,
): Promise<{ objects: number; steps: number; message: string }> {
  const handlers = workHandlers({ store: under.store, log: silentLogger, nowMs: () => nowMs, ...credentialsFor(CLUSTER_KEY) });
  let [objects, steps, cursor] = [0, 0, undefined as string | undefined];
  for (;;) {
    const step = await handlers.step({ kind, work: ossWorkSchema.parse(document), cursor, stepMs });
    objects += step.objects;
    steps++;
    cursor = step.cursor;
    if (step.done) return { objects, steps, message: step.message };
  }
}

async function* once(text: string): AsyncGenerator<Buffer> {
  yield Buffer.from(text);
}

async function fill(
  bucket: string,
  keys: readonly string[],
  { versioning = 'off' as Versioning, settings = {} } = {},
  store: ObjectStore = under.store,
): Promise<void> {
  await store.createBucket({ name: bucket, owner: 'me', settings, versioning });
  for (const key of keys) await store.putObject({ bucket, key, content: await store.writeBytes(once(key)), etag: 'e', details: {} });
}

const keysOf = async (bucket: string): Promise<string[]> =>
  (await under.store.listVersions(bucket, { max: 1_000 })).versions.map(({ key, isDeleteMarker }) => (isDeleteMarker ? `-${key}` : key));

test('a bucket is emptied with all versions and uploads, but what is locked stays', async () => {
  await fill('full', ['a', 'a', 'b', 'c'], { versioning: 'enabled' });
  await under.store.startUpload({ bucket: 'full', key: 'u', owner: 'me', details: {} });
  await under.store.changeDetails('full', 'b', undefined, (version) => ({ ...version.details, legalHold: true }));
  const reason = '1 version is locked against deletion and stays';
  expect(await work('empty', { bucket: 'full' }, 1_000)).toMatchObject({ objects: 3, message: reason });
  await expect(work('empty', { bucket: 'full', removeBucket: true }, 1_000)).rejects.toMatchObject({
    code: 'WorkFailed',
    reason: `full is not removed: ${reason}`,
  });
  expect(await keysOf('full')).toEqual(['b']);
  await under.store.changeDetails('full', 'b', undefined, () => ({}));
  await work('empty', { bucket: 'full', removeBucket: true }, 1_000);
  await expect(under.store.bucket('full')).rejects.toMatchObject({ code: 'NoSuchBucket' });
});

test('rules remove objects and old versions of their bucket only', async () => {
  const lifecycle = [{ id: 'old', enabled: true, prefix: 'tmp/', expireDays: 2, noncurrentDays: 2 }];
  await fill('ruled', ['keep', 'tmp/a', 'tmp/b', 'tmp/b'], { versioning: 'enabled', settings: { lifecycle } });
  await fill('free', ['tmp/a']);
  expect((await work('lifecycle', {}, 1_000)).objects).toBe(0);
  nowMs += 4 * DAY_MS;
  expect((await work('lifecycle', {}, 1_000)).objects).toBe(3);
  nowMs -= 4 * DAY_MS;
  expect(await keysOf('ruled')).toEqual(['keep', '-tmp/a', 'tmp/a', '-tmp/b', 'tmp/b']);
  expect(await keysOf('free')).toEqual(['tmp/a']);
});

test('rules go on when a bucket or an upload is gone since it was listed', async () => {
  const lifecycle = [{ id: 'all', enabled: true, expireDays: 1, abortUploadDays: 1 }];
  await fill('lasting', ['a'], { settings: { lifecycle } });
  const upload = await under.store.startUpload({ bucket: 'lasting', key: 'u', owner: 'me', details: {} });
  const store = {
    ...under.store,
    buckets: async () => [{ ...(await under.store.bucket('lasting')), name: 'a-gone' }, ...(await under.store.buckets())],
    uploads: async (...all: Parameters<ObjectStore['uploads']>) => {
      const page = await under.store.uploads(...all);
      await under.store.abortUpload(upload).catch(() => {});
      return page;
    },
  };
  const handlers = workHandlers({ store, log: silentLogger, nowMs: () => nowMs + 4 * DAY_MS, ...credentialsFor(CLUSTER_KEY) });
  expect(await handlers.step({ kind: 'lifecycle', work: ossWorkSchema.parse({}), stepMs: 10_000 })).toMatchObject({ done: true });
  expect(await keysOf('lasting')).toEqual([]);
});

test('the space of deleted small objects is freed, and the others stay readable', async () => {
  const keys = Array.from({ length: 40 }, (_, i) => `key-${i}`);
  // Its pack is closed with the process that wrote it.
  const other = openStore({ db: under.db, pangu: under.cluster.pangu });
  await fill('packed', keys, {}, other);
  await other.close();
  for (const key of keys.slice(4)) await under.store.remove('packed', key);
  const packOf = async (key: string) => (await under.store.find('packed', key))!.content.extents[0]![0];
  const before = await packOf('key-0');
  expect((await work('compact', {}, 1_000)).objects).toBe(4);
  for (const key of keys.slice(0, 4)) {
    expect(`${await under.store.readBytes((await under.store.find('packed', key))!.content)}`).toBe(key);
    expect(await packOf(key)).not.toBe(before);
  }
  expect(await under.wrongCounts()).toEqual([]);
});

test('compaction also finds the space of a process that was killed', async () => {
  const killed = openStore({ db: under.db, pangu: under.cluster.pangu });
  await fill('left', ['a', 'b', 'c', 'd'], {}, killed);
  await killed.close();
  for (const key of ['a', 'b', 'c']) await under.store.remove('left', key);
  // A killed process has not stored the size of its pack.
  const [pack] = (await under.store.find('left', 'd'))!.content.extents[0]!;
  await under.db.execute(sql`update oss.files set bytes = null, touched_at = now() - interval '2 hours' where id = ${pack}`);
  expect(await under.store.needsCompaction()).toBe(true);
  expect((await work('compact', {}, 1_000)).objects).toBe(1);
});

test('objects are copied from another service, and those that are there are left out', async () => {
  const server = new S3Server();
  const endpoint = await server.start();
  for (const key of ['a/1', 'a/2', 'b']) server.buckets.get('backups')!.set(key, Buffer.from(`text of ${key}`));
  server.tags.set('a/2', { Key: 'kind', Value: 'text' });
  await under.store.createBucket({ name: 'copy', owner: 'me', settings: {} });
  const credentials = credentialsFor(CLUSTER_KEY).sealCredentials({ accessKeyId: 'id', secretAccessKey: 'secret' });
  const document = { bucket: 'copy', from: { endpoint, bucket: 'backups', prefix: 'a/', credentials } };
  try {
    expect((await work('import', document, 60_000)).objects).toBe(2);
    expect(await keysOf('copy')).toEqual(['a/1', 'a/2']);
    expect(`${await under.store.readBytes((await under.store.find('copy', 'a/2'))!.content)}`).toBe('text of a/2');
    expect((await under.store.find('copy', 'a/2'))!.details.tags).toEqual({ kind: 'text' });
    expect((await work('import', document, 60_000)).objects).toBe(0);
  } finally {
    await server.stop();
  }
});

test('an import says why the other service cannot be reached, and fails if a person must change something', async () => {
  const server = new S3Server();
  const endpoint = await server.start();
  server.buckets.get('backups')!.set('a', Buffer.from('a'));
  await under.store.createBucket({ name: 'waiting', owner: 'me', settings: {} });
  const credentials = credentialsFor(CLUSTER_KEY).sealCredentials({ accessKeyId: 'id', secretAccessKey: 'secret' });
  const { step } = workHandlers({ store: under.store, log: silentLogger, nowMs: () => nowMs, ...credentialsFor(CLUSTER_KEY) });
  const stepFrom = (address: string) => {
    const document = { bucket: 'waiting', from: { endpoint: address, bucket: 'backups', credentials } };
    return step({ kind: 'import', work: ossWorkSchema.parse(document), stepMs: 60_000 });
  };
  try {
    await expect(stepFrom(endpoint.replace('http:', 'https:'))).rejects.toMatchObject({
      code: 'WorkFailed',
      reason: expect.stringMatching(/^https:\S+ cannot be reached: ./),
    });
    server.disturb = (_, response) => {
      response.writeHead(503).end('<Error><Code>SlowDown</Code><Message>too fast</Message></Error>');
      return true;
    };
    expect(await stepFrom(endpoint)).toMatchObject({ done: false, obstacle: `${endpoint} answers with status 503: too fast` });
    server.disturb = ({ url }, response) => {
      const isObject = url!.startsWith('/backups/a');
      if (isObject) response.writeHead(200, { 'content-length': 1_000 }).write('a', () => response.destroy());
      return isObject;
    };
    expect(await stepFrom(endpoint)).toMatchObject({ done: false, obstacle: expect.stringMatching(/ cannot be reached: .*aborted/) });
    server.disturb = () => false;
    expect(await stepFrom(endpoint)).toMatchObject({ done: true, objects: 1 });
  } finally {
    await server.stop();
  }
  expect(await stepFrom(endpoint)).toMatchObject({
    done: false,
    obstacle: expect.stringMatching(/^http:\S+ cannot be reached: .*ECONNREFUSED/),
  });
});

test('an import goes on past objects that cannot be copied, and lists them at its end', async () => {
  const server = new S3Server();
  const endpoint = await server.start();
  for (const key of ['archived', 'changed', 'good', 'removed']) server.buckets.get('backups')!.set(key, Buffer.from(key));
  const refusals: Record<string, [number, string]> = {
    archived: [403, 'InvalidObjectState'],
    changed: [412, 'PreconditionFailed'],
    removed: [404, 'NoSuchKey'],
  };
  server.disturb = ({ method, url }, response) => {
    const [status, code] = refusals[/^\/backups\/(\w+)/.exec(url ?? '')?.[1] ?? ''] ?? [];
    if (method !== 'GET' || !status) return false;
    response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
    return true;
  };
  await under.store.createBucket({ name: 'partly', owner: 'me', settings: {} });
  const credentials = credentialsFor(CLUSTER_KEY).sealCredentials({ accessKeyId: 'id', secretAccessKey: 'secret' });
  const document = { bucket: 'partly', from: { endpoint, bucket: 'backups', credentials } };
  try {
    await expect(work('import', document, 60_000)).rejects.toMatchObject({
      code: 'WorkFailed',
      reason: [
        '3 objects were not copied, all others were. Start the import again to try only these:',
        'archived: it is archived; restore it there first',
        'changed: it was changed meanwhile',
        'removed: it was removed meanwhile',
      ].join('\n'),
    });
    expect(await keysOf('partly')).toEqual(['good']);
    // A key that is refused is not a fault of single objects.
    refusals.archived = [403, 'ExpiredToken'];
    await expect(work('import', document, 60_000)).rejects.toMatchObject({ reason: expect.stringContaining('refused') });
  } finally {
    await server.stop();
  }
});
