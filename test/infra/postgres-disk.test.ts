import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import postgres from 'postgres';
import { expect, test } from 'vitest';
import { lacksMounts } from '../helpers/requirements.ts';
import { mountSmallDisk, unmountDisk } from '../helpers/small-disks.ts';
import { startPostgres } from './start-postgres.ts';

test.skipIf(lacksMounts())('a new database can have a disk of its own, with the lost+found of its file system', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-postgres-disk-'));
  const disk = join(directory, 'postgres');
  mountSmallDisk(disk, 256);
  try {
    await mkdir(join(disk, 'lost+found'));
    const server = await startPostgres(directory);
    const sql = postgres(server.url, { max: 1 });
    expect(await sql`select 1 as one`).toEqual([{ one: 1 }]);
    await sql.end();
    await server.stop();
    expect(await readdir(disk)).toEqual(expect.arrayContaining(['PG_VERSION', 'base', 'lost+found']));
  } finally {
    unmountDisk(disk);
    await rm(directory, { recursive: true, force: true });
  }
});
