import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { register } from '../../../../infra/cli/pangu/fs.ts';
import { openDatabase } from '../../../../services/base/database.ts';
import { openStage, type Ran, runVerbs, type Stage } from '../../cli-stage.ts';

describe('feitian fs adopt', () => {
  let stage: Stage;
  const feitian = (verb: string, ...rest: string[]): Promise<Ran> => runVerbs([register], ['fs', verb, '--dir', stage.dir, ...rest]);

  beforeAll(async () => {
    stage = await openStage();
    await writeFile(join(stage.dir, 'text'), 'x'.repeat(100_000));
    for (const path of ['/books/one', '/books/two\nlines', '/other']) await feitian('put', join(stage.dir, 'text'), path);
    // The database is lost, the disks are not.
    const { postgres } = JSON.parse(await readFile(join(stage.dir, 'cluster.json'), 'utf8'));
    const { db, close } = openDatabase(postgres.url, { connectionsMax: 1 });
    await db.execute(sql`delete from pangu.replicas`);
    await db.execute(sql`delete from pangu.chunks`);
    await db.execute(sql`delete from pangu.inodes where type = 'file'`);
    await close();
  });
  afterAll(() => stage?.stop());

  test('shows what is there, and changes nothing', async () => {
    const { code, stdout, stderr } = await feitian('adopt');
    expect([code, stderr]).toEqual([0, '']);
    expect(stdout).toMatch(/^ +size +there +made +quarantine +nodes +file\n/);
    expect(stdout).toMatch(/^97\.7 KiB +100 % +\S+ \S+ +node-1 node-2 +\/books\/two\\x0alines$/m);
    expect(stdout).toContain('3 files, 293 KiB');
    const entries = JSON.parse((await feitian('adopt', '/books', '--json')).stdout);
    expect(entries).toMatchObject([
      { path: '/books/one', size: 100_000, foundBytes: 100_000, nodes: ['node-1', 'node-2'] },
      { path: '/books/two\nlines' },
    ]);
  });

  test('brings back what matches, then the rest, then nothing', async () => {
    expect(await feitian('adopt', '/books/*', '--into', '/recovered')).toMatchObject({ code: 0, stderr: '' });
    expect((await feitian('cat', '/recovered/books/one')).stdout).toBe('x'.repeat(100_000));
    const rest = await feitian('adopt', '--into', '/recovered', '--json');
    expect(rest.code).toBe(0);
    expect(JSON.parse(rest.stdout)).toEqual([{ path: '/other', to: '/recovered/other', missing: [] }]);
    expect(await feitian('adopt', '--into', '/recovered')).toMatchObject({ code: 0, stdout: 'nothing to bring back\n' });
    expect(await feitian('adopt')).toMatchObject({ code: 0, stdout: 'nothing found: all files on the disks are in the database\n' });
    expect(await feitian('fsck')).toMatchObject({ code: 0 });
  });

  test('refuses what makes no sense', async () => {
    expect(await feitian('adopt', '--partial')).toMatchObject({ code: 2, stderr: expect.stringContaining('--into') });
    expect(await feitian('adopt', 'books')).toMatchObject({ code: 1, stderr: expect.stringContaining('does not start with /') });
    expect(await feitian('adopt', '--help')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('feitian fs adopt --into /recovered'),
    });
  });
});
