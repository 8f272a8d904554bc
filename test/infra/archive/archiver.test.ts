import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { restoreToPointInTime } from '../../../infra/backup/archive/restore.ts';
import { writeArchiveSettings } from '../../../infra/postgres/archive/settings.ts';
import { readArchiveStatus } from '../../../infra/postgres/archive/status.ts';
import type { ArchiverOptions } from '../../../services/archive/archiver.ts';
import { Archiver } from '../../../services/archive/archiver.ts';
import { isSegment, nextSegment, SEGMENT_BYTES } from '../../../services/archive/log-names.ts';
import { formatTimestamp, prefixOf, readSeries } from '../../../services/archive/stored-series.ts';
import type { BackupStore } from '../../../services/backup/contract.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { eventually } from '../../helpers/eventually.ts';
import { ArchivedDatabase } from './archived-database.ts';

/** One database for all tests: what each of them writes must be there in the end. */
let database: ArchivedDatabase;
const notes: string[] = [];

beforeAll(async () => {
  database = await ArchivedDatabase.open();
});
afterEach(() => database.stopArchiver());
afterAll(() => database.remove());

async function write(text: string): Promise<number> {
  notes.push(text);
  return await database.write(text);
}

/** Calls `meanwhile` once, in the middle of the first file whose name matches. */
function interrupted(store: BackupStore, name: RegExp, meanwhile: () => Promise<void>): BackupStore {
  let isDone = false;
  async function* until(file: string, content: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const piece of content) {
      yield piece;
      if (isDone || !name.test(file)) continue;
      isDone = true;
      await meanwhile();
    }
  }
  return {
    location: store.location,
    put: (file, content) => store.put(file, until(file, content)),
    get: (file, start) => store.get(file, start),
    has: (file) => store.has(file),
    list: (prefix) => store.list(prefix),
    remove: (file) => store.remove(file),
    clearAbandoned: (nowMs) => store.clearAbandoned(nowMs),
  };
}

test.each([
  ['a base backup', /files\.tar\.gz$/],
  ['the log', /\/log\/[0-9A-F]{24}\./],
])('Postgres is killed while %s is stored, and the archive goes on', async (what, name) => {
  await write(`before ${what}`);
  let killed: Promise<void> | undefined;
  const store = interrupted(database.store, name, () => (killed = database.killServer()));
  await database.startArchiver({ store });
  await database.sql`select pg_switch_wal()`.catch(() => {}); // it may be dead by now
  await eventually(() => expect(killed).toBeDefined());
  await killed;
  await database.stopArchiver();
  await database.startAgain();
  await database.startArchiver();
  await database.archivedTo(await write(`after ${what}`));
});

test('a base backup may take longer than the driver keeps its connections', async () => {
  vi.stubEnv('PGMAX_LIFETIME', '0.01');
  let isMade = false;
  // The manifest is written last.
  const store = interrupted(database.store, /\/base\/.*manifest\.json$/, async () => {
    isMade = true;
  });
  try {
    await database.startArchiver({ store, baseEveryMs: 0 });
    await database.until(({ problem }) => isMade || problem !== undefined);
    expect(database.status.problem).toBeUndefined();
  } finally {
    vi.unstubAllEnvs();
  }
});

test('a base backup that fails is told, also while the log is stored', async () => {
  const store = interrupted(database.store, /files\.tar\.gz$/, async () => {
    throw new Error('there is no room for it');
  });
  await database.startArchiver({ store, baseEveryMs: 0, pollEveryMs: 600_000 });
  await database.until(({ problem }) => problem?.isBase === true);
  await database.archivedTo(await write('while there is no base backup'));
  expect(database.status.problem).toMatchObject({ message: 'there is no room for it', isBase: true });
});

test('the archiver is killed in the middle of a base backup: the next one removes the half one and makes another', async () => {
  const { clusterDir, backups, store } = database;
  writeArchiveSettings(clusterDir, { directory: backups, keepMs: 86_400_000 });
  const run = (): ChildProcess => {
    const main = fileURLToPath(new URL('../../../infra/bin/feitian.mjs', import.meta.url));
    const env = { ...process.env, FEITIAN_DIR: clusterDir, FEITIAN_CLUSTER: 'local', FEITIAN_DATABASE_URL: database.url };
    return spawn(process.execPath, [main, 'archive', 'run'], { env, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  };
  const killed = run();
  await once(killed, 'message'); // it has started
  await eventually(async () => expect(Math.max(...(await sizesIn(join(backups, 'tmp'))))).toBeGreaterThan(100_000));
  killed.kill('SIGKILL');
  await once(killed, 'exit');
  const note = await write('after the archiver');
  const next = run();
  await eventually(async () => expect(await basesOf(store)).toBeGreaterThan(0));
  await database.sql`select pg_switch_wal()`;
  await eventually(async () => expect((await readArchiveStatus(clusterDir))?.moments?.at(-1)?.toMs).toBeGreaterThanOrEqual(note));
  next.kill('SIGTERM');
  await once(next, 'exit');
  expect(await basesOf(store)).toBe(1);
});

const sizesIn = async (directory: string): Promise<number[]> =>
  Promise.all((await readdir(directory)).map(async (name) => (await stat(join(directory, name))).size));

/** Base backups of the newest series. */
const basesOf = async (store: BackupStore): Promise<number> => (await readSeries(store)).at(-1)!.bases.length;

/** As if its disk were unmounted, perhaps in the middle of a write. @returns what mounts it again, over whatever is there by then */
async function takeAway(options: Partial<ArchiverOptions> = {}): Promise<() => Promise<void>> {
  const { backups } = database;
  await database.startArchiver(options);
  await database.until(({ moments }) => moments !== undefined);
  await rename(backups, `${backups}.away`);
  return async () => {
    await rm(backups, { recursive: true, force: true });
    await rename(`${backups}.away`, backups);
  };
}

test('while the archive is away Postgres keeps its log, which is told, and hands it over afterwards', async () => {
  const bringBack = await takeAway();
  await write('while the archive was away');
  await database.sql`select pg_switch_wal()`;
  await database.until(
    ({ problem, waitingBytes }) => /the archive directory does not exist/.test(problem?.message ?? '') && waitingBytes! > 0,
  );
  const written = await readdir(database.backups, { recursive: true }).catch(() => []);
  expect(written.filter((name) => name.endsWith('.gz'))).toEqual([]);
  await bringBack();
  await database.archivedTo(await write('when it was back'));
  expect(database.status.problem).toBeUndefined();
});

test('a file of the archive is never replaced by one of the same name with other bytes', async () => {
  const { store } = database;
  const series = (await readSeries(store)).find(({ id }) => id === database.series)!;
  const last = [...series.log.keys()].filter(isSegment).sort().at(-1)!;
  const name = `${prefixOf(series.id)}log/${nextSegment(last, SEGMENT_BYTES)}.${formatTimestamp(Date.now())}.gz`;
  await store.put(name, Readable.from([gzipSync('of another server')]));
  await database.startArchiver();
  const writtenMs = await write('after the other file');
  await database.sql`select pg_switch_wal()`;
  await eventually(() => expect(database.series).not.toBe(series.id));
  await database.archivedTo(writtenMs);
  expect(await readFile(join(database.backups, name))).toEqual(gzipSync('of another server'));
});

test('with standbys, other bytes in a segment of an abandoned timeline begin no new series', async () => {
  const { store } = database;
  const dataDir: string = (await database.sql`show data_directory`)[0]!.data_directory;
  const before = await readSeries(store);
  const { cluster, log } = before.at(-1)!;
  const last = [...log.keys()].filter(isSegment).sort().at(-1)!;
  const [history, copy] = [join(dataDir, 'pg_wal/00000002.history'), join(database.backups, 'copy')];
  await writeFile(history, `1\t0/${last.slice(-2)}000100\tno recovery target specified\n`);
  await writeFile(copy, 'only its beginning');
  const options = { cluster, databaseUrl: database.url, dataDir, store, runAs: undefined, log: silentLogger };
  const promoted = new Archiver({ ...options, keepMs: () => 1e9, followsTimelines: true, onStatus: () => {} });
  expect(await promoted.archiveFile(last, copy)).toBe('ok');
  await Promise.all([promoted.stop(), rm(history), rm(copy)]);
  expect((await readSeries(store)).map(({ id }) => id)).toEqual(before.map(({ id }) => id));
});

test('log that cannot be stored is dropped when the disk of Postgres is nearly full, and a new series begins', async () => {
  const { series } = database;
  const bringBack = await takeAway({ freeBytesMin: Number.POSITIVE_INFINITY });
  await write('in no log');
  const [dropped] = await database.sql`select pg_walfile_name(pg_current_wal_lsn()) as segment from pg_current_snapshot()`;
  await database.sql`select pg_switch_wal()`;
  await eventually(async () => {
    const [archiver] = await database.sql`select last_archived_wal as segment from pg_stat_archiver`;
    expect(archiver).toEqual(dropped);
  });
  await bringBack();
  await database.archivedTo(await write('in the new series'));
  expect(database.series).not.toBe(series);
});

test('after all that the archive brings back everything', async () => {
  const { clusterDir, store } = database;
  await database.startArchiver();
  await database.stopAll();
  await restoreToPointInTime({ clusterDir, store, targetTime: 'latest' });
  await database.startServer({});
  expect(await database.notes()).toEqual(notes);
});
