import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { isMountPoint, listDirectory } from '../../infra/directory/mount-point.ts';
import { removeTree } from '../../infra/directory/remove-tree.ts';
import {
  finishInterruptedMove,
  installData,
  RESTORED_DATABASE_DIR,
  replaceMountContents,
} from '../../infra/postgres/embedded/data-directory.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { lacksMounts } from '../helpers/requirements.ts';

describe.skipIf(lacksMounts())('a database on a disk of its own', () => {
  let cluster: string;
  let disk: string;
  const mount = (...args: string[]) => runProgram('mount', args, { timeoutMs: 10_000 });
  beforeEach(async () => {
    cluster = await mkdtemp(join(tmpdir(), 'feitian test mount-'));
    disk = join(cluster, 'postgres');
    await mkdir(disk);
    await mount('-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', disk);
    await mkdir(join(disk, 'lost+found'));
    return async () => {
      await runProgram('umount', [disk], { timeoutMs: 10_000 });
      await rm(cluster, { recursive: true });
    };
  });
  const data = async (path: string, version: string): Promise<void> => {
    await mkdir(join(path, 'base'), { recursive: true, mode: 0o700 });
    for (const name of ['PG_VERSION', 'base/1', 'postgresql.conf']) await writeFile(join(path, name), version);
  };
  const versionsIn = (path: string) =>
    Promise.all(['PG_VERSION', 'base/1', 'postgresql.conf'].map((name) => readFile(join(path, name), 'utf8')));

  it('is told from a directory, also if a directory of the same disk is mounted', async () => {
    const bound = join(cluster, 'bound here');
    await mkdir(bound);
    expect([await isMountPoint(disk), await isMountPoint(bound), await isMountPoint(join(cluster, 'none'))]).toEqual([true, false, false]);
    await mount('--bind', cluster, bound);
    expect(await isMountPoint(bound)).toBe(true);
    await runProgram('umount', [bound], { timeoutMs: 10_000 });
  });

  it('gets its first data, and loses it, but stays', async () => {
    await data(join(cluster, 'made'), 'new');
    await installData(join(cluster, 'made'), disk);
    expect(await versionsIn(disk)).toEqual(['new', 'new', 'new']);
    expect((await stat(disk)).mode & 0o777).toBe((await stat(join(cluster, 'made'))).mode & 0o777);
    expect((await readdir(disk)).sort()).toEqual(['PG_VERSION', 'base', 'lost+found', 'postgresql.conf']);
    await removeTree(disk);
    expect([await listDirectory(disk), await isMountPoint(disk)]).toEqual([[], true]);
  });

  it('is replaced by a restored one, and the old one stays beside it', async () => {
    await data(disk, 'old');
    await data(join(disk, RESTORED_DATABASE_DIR), 'new');
    expect(await replaceMountContents(disk, 'postgres.before-now')).toBe(join(disk, 'postgres.before-now'));
    expect(await versionsIn(disk)).toEqual(['new', 'new', 'new']);
    expect(await versionsIn(join(disk, 'postgres.before-now'))).toEqual(['old', 'old', 'old']);
    expect((await readdir(disk)).sort()).toEqual(['PG_VERSION', 'base', 'lost+found', 'postgres.before-now', 'postgresql.conf']);
  });

  it.each([
    ['while the old one leaves', 'postgres.leaving', RESTORED_DATABASE_DIR],
    ['while the new one enters', 'postgres.leaving', 'postgres.entering'],
  ])('is whole after a restore that was interrupted %s', async (_, leaving, other) => {
    await data(join(disk, leaving), 'old');
    await data(join(disk, other), 'new');
    // One entry is still, or already, at the top.
    const [from, name] = other === RESTORED_DATABASE_DIR ? [leaving, 'base'] : [other, 'PG_VERSION'];
    await rename(join(disk, from, name), join(disk, name));
    await finishInterruptedMove(cluster);
    expect(await versionsIn(disk)).toEqual(['new', 'new', 'new']);
    const before = (await readdir(disk)).find((each) => each.startsWith('postgres.before-'))!;
    expect(await versionsIn(join(disk, before))).toEqual(['old', 'old', 'old']);
    await finishInterruptedMove(cluster);
    expect(await versionsIn(disk)).toEqual(['new', 'new', 'new']);
  });
});
