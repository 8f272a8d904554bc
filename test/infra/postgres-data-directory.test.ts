import { chmod, cp, lstat, mkdir, mkdtemp, readdir, readlink, rename, rm, stat, symlink, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import postgres from 'postgres';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { finishInterruptedMove, movePostgresDataBack, removeLinkedPostgresData } from '../../infra/postgres/embedded/data-directory.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { lacksRoot } from '../helpers/requirements.ts';
import { startPostgres } from './start-postgres.ts';

let base: string;

beforeEach(async () => {
  base = await mkdtemp(join(tmpdir(), 'feitian-postgres-'));
});
afterEach(async () => {
  await removeLinkedPostgresData(join(base, 'closed', 'postgres'));
  await rm(base, { recursive: true, force: true });
});

/** Starts, asks, stops, twice: what was written the first time is there the second time. */
async function useTwice(directory: string): Promise<void> {
  const first = await startPostgres(directory);
  const writer = postgres(first.url, { max: 1 });
  await writer`create table kept as select 42 as what`;
  await writer.end();
  await first.stop();
  const second = await startPostgres(directory);
  const reader = postgres(second.url, { max: 1 });
  expect(await reader`select what from kept`).toEqual([{ what: 42 }]);
  const settings =
    await reader`select pg_encoding_to_char(encoding) as encoding, datcollate as collation from pg_database where datname = current_database()`;
  expect(settings).toEqual([{ encoding: 'UTF8', collation: 'C' }]);
  await reader.end();
  await second.stop();
}

test('Postgres keeps its data in the directory it is given, closed to others', async () => {
  const directory = join(base, 'open');
  await useTwice(directory);
  expect((await stat(join(directory, 'postgres'))).mode & 0o077).toBe(0);
  expect((await stat(join(directory, 'keys', 'postgres-password'))).mode & 0o077).toBe(0);
});

test.skipIf(lacksRoot())('below a folder that only root can enter, the data lies elsewhere', async () => {
  await chmod(base, 0o700);
  const directory = join(base, 'closed');
  await mkdir(directory, { mode: 0o700 });
  await useTwice(directory);
  const elsewhere = await readlink(join(directory, 'postgres'));
  expect((await stat(elsewhere)).mode & 0o077).toBe(0);
  expect((await stat(base)).mode & 0o077).toBe(0);

  // Somebody moves the temporary directory, or removes it by hand. Its data goes once nobody has started it for a week.
  await rm(directory, { recursive: true });
  await mkdir(directory, { mode: 0o700 });
  await (await startPostgres(directory)).stop();
  expect((await stat(elsewhere)).isDirectory()).toBe(true);
  const weekAgo = new Date(Date.now() - 8 * 24 * 3600_000);
  await utimes(join(elsewhere, 'global', 'pg_control'), weekAgo, weekAgo);
  await removeLinkedPostgresData(join(directory, 'postgres'));
  await rm(directory, { recursive: true });
  await mkdir(directory, { mode: 0o700 });
  await (await startPostgres(directory)).stop();
  await expect(stat(elsewhere)).rejects.toThrow('ENOENT');
});

test.skipIf(lacksRoot())('a copied directory gets a copy of data that lies elsewhere, a moved one keeps it', async () => {
  await chmod(base, 0o700);
  const [original, copy, moved] = ['closed', 'copy', 'moved'].map((name) => join(base, name));
  await mkdir(original!, { mode: 0o700 });
  const linkOf = (directory: string | undefined) => readlink(join(directory!, 'postgres'));
  const note = async (directory: string | undefined, what: number): Promise<unknown> => {
    const { url, stop } = await startPostgres(directory!);
    const sql = postgres(url, { max: 1, onnotice: () => {} });
    await sql`create table if not exists notes (what int)`;
    await sql`insert into notes values (${what})`;
    const noted = await sql`select what from notes order by what`;
    await sql.end();
    await stop();
    return noted.map((row) => row.what);
  };
  try {
    expect(await note(original, 1)).toEqual([1]);
    const running = await startPostgres(original!);
    await cp(original!, copy!, { recursive: true, verbatimSymlinks: true });
    await expect(startPostgres(copy!)).rejects.toThrow(/is a copy of a cluster whose database is running .*closed/);
    await running.stop();
    expect(await note(copy, 2)).toEqual([1, 2]);
    expect(await note(original, 3)).toEqual([1, 3]);
    expect(await linkOf(copy)).not.toBe(await linkOf(original));

    const before = await linkOf(copy);
    await rename(copy!, moved!);
    expect(await note(moved, 4)).toEqual([1, 2, 4]);
    expect(await linkOf(moved)).toBe(before);
  } finally {
    await removeLinkedPostgresData(join(moved!, 'postgres'));
    await removeLinkedPostgresData(join(copy!, 'postgres'));
  }
});

test.skipIf(lacksRoot())(
  'data comes home when the cluster stops, so the directory can be copied, replaced and removed as a whole',
  async () => {
    await chmod(base, 0o700);
    const [original, copy, aside] = ['closed', 'copy', 'aside'].map((name) => join(base, name)) as [string, string, string];
    await mkdir(original, { mode: 0o700 });
    const home = (directory: string): string => join(directory, 'postgres');
    await (await startPostgres(original)).stop();
    const elsewhere = await readlink(home(original));
    await movePostgresDataBack(home(original));
    expect((await lstat(home(original))).isDirectory()).toBe(true);
    await expect(stat(elsewhere)).rejects.toThrow('ENOENT');

    // A copy takes the place of the original; its data is its own, also while it runs and after a crash.
    await runProgram('cp', ['-a', original, copy], { timeoutMs: 60_000 });
    await rename(original, aside);
    await rename(copy, original);
    await (await startPostgres(original)).stop();
    await (await startPostgres(aside)).stop();
    const links = await Promise.all([original, aside].map((directory) => readlink(home(directory))));
    expect(new Set(links).size).toBe(2);

    // Copied with its link, as after a crash: to remove the copy leaves the original's data alone.
    await runProgram('cp', ['-a', original, copy], { timeoutMs: 60_000 });
    await removeLinkedPostgresData(home(copy));
    expect((await stat(links[0]!)).isDirectory()).toBe(true);
    for (const directory of [original, aside]) await removeLinkedPostgresData(home(directory));
  },
);

test('data that was on its way home when the launcher was killed is found at the next start', async () => {
  const directory = join(base, 'open');
  await mkdir(join(directory, 'postgres.home'), { recursive: true });
  await writeFile(join(directory, 'postgres.home', 'PG_VERSION'), '18');
  await symlink(join(base, 'gone'), join(directory, 'postgres'));
  await finishInterruptedMove(directory);
  expect(await readdir(directory)).toEqual(['postgres']);
  expect(await readdir(join(directory, 'postgres'))).toEqual(['PG_VERSION']);
});
