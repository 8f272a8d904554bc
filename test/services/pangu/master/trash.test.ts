import { posix } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, describe, expect, it, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import { TRASH_BUCKET_MS } from '../../../../services/pangu/core/trash.ts';
import { openLog } from '../../../../services/pangu/master/ops/open-log.ts';
import { publish } from '../../../../services/pangu/master/ops/publish.ts';
import { checkQuotas, quotasOf, setQuota } from '../../../../services/pangu/master/ops/quotas.ts';
import { randomCreate } from '../../../../services/pangu/master/ops/random-create.ts';
import { readdir } from '../../../../services/pangu/master/ops/readdir.ts';
import { remove } from '../../../../services/pangu/master/ops/remove.ts';
import { rename } from '../../../../services/pangu/master/ops/rename.ts';
import { stat } from '../../../../services/pangu/master/ops/stat.ts';
import { setTrashRetentionMs, trashRetentionMs } from '../../../../services/pangu/master/settings.ts';
import { findInode } from '../../../../services/pangu/master/tree/inodes.ts';
import { emptyTrash } from '../../../../services/pangu/master/tree/trash.ts';
import { type TestMetadata, withMetadata } from '../../../helpers/pangu-metadata.ts';

let metadata: TestMetadata;
let root: string;
let tests = 0;

beforeAll(async () => {
  metadata = await withMetadata();
});
afterAll(() => metadata.stop());

async function ownDirectory(): Promise<string> {
  root = `/t${++tests}`;
  await metadata.directory(root);
  return root;
}
const at = (path: string): string => `${root}${path}`;
const doRemove = (path: string, what: 'file' | 'one' | 'tree' = 'file', skipTrash = false, owner = 'user/alice') =>
  remove(metadata.context, { requestId: newId(), path, what, force: false, skipTrash }, owner);
const restore = (from: string, to: string) => rename(metadata.context, { requestId: newId(), from, to });

/** Everything in a user's trash, without the times. */
async function trashOf(user: string): Promise<string[]> {
  const found: string[] = [];
  const visit = async (path: string, shown: string): Promise<void> => {
    for (const { name, type } of (await readdir(metadata.context, { path, limit: 5000 })).entries) {
      if (type === 'directory') await visit(`${path}/${name}`, `${shown}/${name}`);
      else found.push(`${shown}/${name}`);
    }
  };
  if (!(await metadata.exists(`/.trash/${user}`))) return [];
  for (const time of await metadata.names(`/.trash/${user}`)) await visit(`/.trash/${user}/${time}`, '');
  return found.filter((path) => path.startsWith(`${root}/`)).sort();
}
const bucketOf = async (user: string, path: string): Promise<string> => {
  for (const time of await metadata.names(`/.trash/${user}`))
    if (await metadata.exists(`/.trash/${user}/${time}${path}`)) return `/.trash/${user}/${time}`;
  throw new Error(`${path} is not in the trash`);
};

test('a directory that a publication replaces goes to the trash if it should', async () => {
  await ownDirectory();
  await metadata.directory(at('/team'));
  for (const name of ['/team/raw', '/team/other', '/new']) await metadata.file(at(name));
  const files = [{ from: at('/new'), name: 'part-00000' }];
  await publish(
    metadata.context,
    { publishId: newId(), publications: [{ directory: at('/team'), files, overwrite: true, useTrash: true }] },
    'user/gina',
  );
  expect(await metadata.names(at('/team'))).toEqual(['part-00000']);
  expect(await trashOf('user:gina')).toEqual([at('/team/other'), at('/team/raw')]);
});

describe('what is removed', () => {
  it('may be a log, whose last chunk is open as long as it can grow', async () => {
    await ownDirectory();
    const file = { file: newId('f'), path: at('/log'), chunkBytes: 65_536, replicas: 1, minReplicas: 1, parents: false };
    await openLog(metadata.context, file);
    expect((await stat(metadata.context, { path: at('/log') })).state).toBe('open');
    await doRemove(at('/log'));
    expect(await trashOf('user:alice')).toEqual([at('/log')]);
    await restore(`${await bucketOf('user:alice', at('/log'))}${at('/log')}`, at('/log'));
    expect(await metadata.exists(at('/log'))).toBe(true);
  });

  it('goes to the trash of who removed it, and a rename brings it back as it was', async () => {
    await ownDirectory();
    const id = await metadata.file(at('/f'), { length: 10 });
    await doRemove(at('/f'));
    expect(await metadata.names(root)).toEqual([]);
    expect(await trashOf('user:alice')).toEqual([at('/f')]);
    const bucket = await bucketOf('user:alice', at('/f'));
    expect((await stat(metadata.context, { path: bucket })).owner).toBe('user/alice');
    await restore(`${bucket}${at('/f')}`, at('/f'));
    expect(await metadata.count('inodes', `id = '${id}' and name = 'f' and size = 10 and deleted_at is null`)).toBe(1);
  });

  it('goes as a whole tree, beside what was removed from the same path before', async () => {
    await ownDirectory();
    for (let round = 0; round < 4; round++) {
      await metadata.directory(at('/d/e'));
      await metadata.file(at('/d/e/f'));
      await doRemove(at('/d'), 'tree');
    }
    await metadata.file(at('/d'));
    await doRemove(at('/d'));
    await metadata.directory(at('/d'));
    await metadata.file(at('/d/g'));
    await doRemove(at('/d/g'));
    expect(await trashOf('user:alice')).toEqual([at('/d'), ...Array(4).fill(at('/d/e/f')), at('/d/g')].sort());
  });

  it('goes for good where that is asked for, where there is no trash, and out of the trash', async () => {
    await ownDirectory();
    await metadata.file(at('/a'));
    await doRemove(at('/a'), 'file', true);
    expect(await trashOf('user:alice')).toEqual([]);
    await setTrashRetentionMs(metadata.context.db, 0);
    await metadata.file(at('/b'));
    await doRemove(at('/b'));
    expect(await trashOf('user:alice')).toEqual([]);
    await setTrashRetentionMs(metadata.context.db, 3_600_000);
    expect(await trashRetentionMs(metadata.context.db)).toBe(3_600_000);
    await metadata.file(at('/c'));
    await doRemove(at('/c'), 'file', false, '');
    expect(await trashOf('nobody')).toEqual([at('/c')]);
    const before = await metadata.count('inodes', 'deleted_at is not null');
    await doRemove(`${await bucketOf('nobody', at('/c'))}${at('/c')}`);
    expect(await trashOf('nobody')).toEqual([]);
    expect(await metadata.count('inodes', 'deleted_at is not null')).toBe(before + 1);
  });

  it('counts no more for the quota it leaves, and for that of the trash from then on', async () => {
    await ownDirectory();
    await metadata.directory(at('/d'));
    for (const name of ['a', 'b', 'c']) await metadata.file(at(`/d/${name}`), { length: 10 });
    await setQuota(metadata.context, { path: root, filesMax: 3, bytesMax: null });
    await metadata.directory('/.trash/user:bob');
    await setQuota(metadata.context, { path: '/.trash/user:bob', filesMax: null, bytesMax: 25 });
    await doRemove(at('/d/a'), 'file', false, 'user/bob');
    await expect(doRemove(at('/d'), 'tree', false, 'user/bob')).rejects.toMatchObject({ cause: { code: 'PQ001' } });
    expect(await metadata.names(at('/d'))).toEqual(['b', 'c']);
    const used = async (path: string) => (await quotasOf(metadata.context, { path })).quotas[0]!.files;
    expect([await used(root), await used('/.trash/user:bob')]).toEqual([2, 1]);
    expect((await checkQuotas(metadata.context, { repair: false })).drifted).toEqual([]);
  });

  it('is lost to nobody when many remove the same names at once', async () => {
    await ownDirectory();
    const ids = await Promise.all(
      Array.from({ length: 6 }, (_, i) => metadata.directory(at(`/d${i}`)).then(() => metadata.file(at(`/d${i}/f`)))),
    );
    await Promise.all(
      ids.map((_, i) => restore(at(`/d${i}/f`), at(`/d${i}/same`)).then(() => doRemove(at(`/d${i}`), 'tree', false, 'user/eve'))),
    );
    expect(await trashOf('user:eve')).toEqual(ids.map((_, i) => at(`/d${i}/same`)));
  });
});

describe('where the trash has directories', () => {
  const blocked = ['/.trash', '/.trash/user:frank'];

  it.each(blocked)('no file can be named %s', async (path) => {
    await ownDirectory();
    await metadata.file(at('/f'));
    const refused = { code: 'EINVAL', message: expect.stringContaining('reserved for a directory of the trash') };
    const file = { file: newId('f'), path, replicas: 1, minReplicas: 1, parents: true };
    await expect(metadata.file(path)).rejects.toMatchObject(refused);
    await expect(metadata.file(path, { mode: 'w' })).rejects.toMatchObject(refused);
    await expect(randomCreate(metadata.context, { ...file, mode: 'wx' })).rejects.toMatchObject(refused);
    await expect(openLog(metadata.context, file)).rejects.toMatchObject(refused);
    await expect(restore(at('/f'), path)).rejects.toMatchObject(refused);
    const publications = [{ directory: '/.trash', files: [{ from: at('/f'), name: 'user:frank' }], overwrite: false }];
    await expect(publish(metadata.context, { publishId: newId(), publications })).rejects.toMatchObject(refused);
  });

  it.each(blocked)('a file that is named %s already makes way, whole', async (path) => {
    await ownDirectory();
    const [directory, name] = [posix.dirname(path), posix.basename(path)];
    if (await metadata.exists(path)) await restore(path, at('/trash-before'));
    const id = await metadata.file(at('/there'));
    await metadata.file(at('/f'));
    const parent = (await findInode(metadata.context.db, directory)).id;
    await metadata.context.db.execute(sql`update pangu.inodes set parent = ${parent}, name = ${name} where id = ${id}`);
    await doRemove(at('/f'), 'file', false, 'user/frank');
    expect(await trashOf('user:frank')).toEqual([at('/f')]);
    expect(await metadata.count('inodes', `id = '${id}' and parent = '${parent}' and name like 'in-the-way-%'`)).toBe(1);
  });
});

describe('emptying the trash', () => {
  it('takes what has lain there long enough, of whom it is told, and nothing else', async () => {
    await ownDirectory();
    await metadata.file(at('/a'));
    await metadata.file(at('/b'));
    await doRemove(at('/a'), 'file', false, 'user/carol');
    await doRemove(at('/b'), 'file', false, 'user/dave');
    await metadata.directory('/.trash/user:carol/kept by hand');
    const nowMs = Date.now();
    expect(await emptyTrash(metadata.context, { user: 'user:carol', beforeMs: nowMs - 1 })).toBe(0);
    expect(await trashOf('user:carol')).toEqual([at('/a')]);
    const later = { beforeMs: nowMs + TRASH_BUCKET_MS };
    const taken = await Promise.all([1, 2, 3].map(() => emptyTrash(metadata.context, { user: 'user:carol', ...later })));
    expect(Math.max(...taken)).toBe(1);
    expect([await trashOf('user:carol'), await trashOf('user:dave')]).toEqual([[], [at('/b')]]);
    expect(await metadata.names('/.trash/user:carol')).toEqual(['kept by hand']);
    await emptyTrash(metadata.context, later);
    expect(await trashOf('user:dave')).toEqual([]);
  });
});
