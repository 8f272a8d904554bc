import { sql } from 'drizzle-orm';
import fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type OpenDatabase, openDatabase } from '../../../services/base/database.ts';
import { newId } from '../../../services/base/ids.ts';
import { BLOCK_BYTES, type PanguClient, type Publication } from '../../../services/pangu/contract.ts';
import { type PanguCluster, startPanguCluster } from '../../helpers/pangu-cluster.ts';

let cluster: PanguCluster;
let pangu: PanguClient;
let database: OpenDatabase;
beforeAll(async () => {
  cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }], trashRetentionMs: 3_600_000 });
  pangu = cluster.pangu;
  database = openDatabase(cluster.databaseUrl);
});
afterAll(async () => {
  await database?.close();
  await cluster?.stop();
});

async function write(path: string, text: string, digest?: string, mode: 'w' | 'wx' | 'a' = 'w') {
  const file = await pangu.open(path, mode, { parents: true, chunkBytes: BLOCK_BYTES, replicas: 1 });
  await file.write(Buffer.from(text));
  return file.close(digest === undefined ? {} : { digest });
}
const versionOf = async (path: string) => (await pangu.stat(path)).version;

test.each([
  ['w', 0],
  ['w', 1],
  ['wx', 1],
  ['w', BLOCK_BYTES + 1],
] as const)('the digest of a file of mode %s with %i bytes is its version until it is opened for writing', async (mode, bytes) => {
  const path = `/${newId()}`;
  expect((await write(path, 'x'.repeat(bytes), 'abc.1', mode)).version).toBe('abc.1');
  expect((await pangu.glob(`${path}*`))[0]!.version).toBe('abc.1');
  const file = await pangu.open(path, 'a');
  expect(await versionOf(path)).toBeUndefined();
  await file.close({ digest: 'abc.1' });
  expect(await versionOf(path)).toMatch(/:/);
});

test('equal versions mean equal bytes, whatever happens to a file', async () => {
  const steps = {
    replace: (path: string, text: string) => write(path, text),
    replaceWithDigest: (path: string, text: string) => write(path, text, `of-${text}`),
    append: (path: string, text: string) => write(path, text, undefined, 'a'),
    async overwriteInPlace(path: string, text: string) {
      const file = await pangu.open(path, 'r+').catch(() => pangu.open(path, 'w', { kind: 'random', replicas: 1 }));
      await file.pwrite(0, Buffer.from(text));
      await file.close();
    },
  };
  const bytesOf = new Map<string, string>();
  const step = fc.tuple(fc.constantFrom(...(Object.keys(steps) as (keyof typeof steps)[])), fc.constantFrom('a', 'b', 'ab'));
  const property = fc.asyncProperty(fc.array(step, { minLength: 4, maxLength: 10 }), async (history) => {
    const path = `/${newId()}`;
    for (const [name, text] of history) {
      await steps[name](path, text).catch((error) => expect(error.code).toBe('EBADF'));
      const [version, bytes] = [(await versionOf(path))!, String(await pangu.readFile(path))];
      expect(bytesOf.get(version) ?? bytes).toBe(bytes);
      bytesOf.set(version, bytes);
      await pangu.utimes(path, { modifiedAtMs: 1 });
      expect(await versionOf(path)).toBe(version);
    }
  });
  await fc.assert(property, { numRuns: 6 });
});

test('a publication keeps files of the directory that it replaces, unless their version has changed', async () => {
  await write('/team/out/a', 'aa', 'a');
  await write('/team/out/b', 'bbb', 'b');
  await write('/private/c', 'c');
  await pangu.mkdir('/.trash', { recursive: true });
  for (const directory of ['/team', '/.trash']) await pangu.setQuota(directory, { files: 2 });
  const publish = (...files: Publication['files']) =>
    pangu.publish(newId(), [{ directory: '/team/out', files, overwrite: true, useTrash: true }]);
  const trashed = async () => (await pangu.glob('/.trash/**', { directories: true })).map(({ path }) => path.split('/').at(-1));

  for (const from of ['/team/out/b', '/team/out/missing', '/missing/a'])
    await expect(publish({ from, name: 'x', version: 'a' })).rejects.toMatchObject({ code: 'ESTALE' });
  await publish({ from: '/team/out/a', name: 'b', version: 'a' }, { from: '/private/c', name: 'a' });
  expect([String(await pangu.readFile('/team/out/a')), await versionOf('/team/out/b'), await trashed()]).toEqual(['c', 'a', ['b']]);
  expect((await pangu.quotas('/team'))[0]).toMatchObject({ files: 2, bytes: 3 });
  expect((await pangu.checkQuotas()).drifted).toEqual([]);
  await pangu.setQuota('/.trash', null);
});

test('ten thousand files are kept, and the trash gets no empty directory', async () => {
  await pangu.mkdir('/many');
  const { id } = await pangu.stat('/many');
  await database.db.execute(sql`
    insert into pangu.inodes (id, parent, name, type, state, epoch, digest)
    select 'many' || i, ${id}, i, 'file', 'closed', 1, i from generate_series(0, 9999) i`);
  const files = Array.from({ length: 10_000 }, (_, i) => ({ from: `/many/${i}`, name: `part-${i}`, version: `${i}` }));
  await pangu.publish(newId(), [{ directory: '/many', files, overwrite: true, useTrash: true }]);
  expect(await versionOf('/many/part-9999')).toBe('9999');
  expect(await pangu.glob('/.trash/*/*/many', { directories: true })).toEqual([]);
});
