/**
 * Layout of a Postgres archive in its backup store. A series is what one database wrote during a period of uninterrupted archiving.
 *
 *     archive/archive.json                                              created when archiving is enabled; identifies the archive
 *     archive/<series>/series.json                                      the series' cluster and database
 *     archive/<series>/log/<file>.<modification time>.gz                one WAL file
 *     archive/<series>/base/<start time>/{files.tar.gz,manifest.json}   one base backup
 *     archive/<series>/quiet.json                                       the period in which nothing was committed
 */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { gunzipped, gzipped, readJson, writeJson } from '../backup/client.ts';
import type { BackupStore } from '../backup/contract.ts';
import { digestOf } from '../base/digest.ts';
import { newId } from '../base/ids.ts';
import { baseManifestSchema, MANIFEST } from './base-backup.ts';
import type { BaseBackup, LogFile, Series } from './spans.ts';
import { type History, isHistory, parseHistory } from './timelines.ts';

const ARCHIVE = 'archive/';
export const MARKER = `${ARCHIVE}archive.json`;
export const markerSchema = z.object({
  /** Owner of this archive: the directory of a cluster, or the id of a database. */
  clusterDir: z.string(),
});

const seriesSchema = z.object({
  cluster: z.string(),
  /** Postgres's system identifier and WAL timeline. Each restore starts a new timeline. */
  system: z.string(),
  timeline: z.int(),
  segmentBytes: z.int(),
});
export type SeriesIdentity = z.output<typeof seriesSchema>;

/** A series that the archiver keeps in memory and adds to. */
export interface StoredSeries extends Series, SeriesIdentity {
  bases: readonly BaseBackup[];
  log: Map<string, LogFile>;
  quiet?: { segment: string; untilMs: number };
}

const IDENTITY_FILE = 'series.json';
export const QUIET_FILE = 'quiet.json';

const quietSchema = z.object({ segment: z.string(), untilMs: z.number() });

export const prefixOf = (series: string): string => `${ARCHIVE}${series}/`;

/** A sortable timestamp for file names: `20261221T103000123Z`. */
export const formatTimestamp = (ms: number): string => new Date(ms).toISOString().replaceAll(/[-:.]/g, '');

function parseTimestamp(timestamp: string): number {
  return Date.parse(timestamp.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)(\d{3})Z$/, '$1-$2-$3T$4:$5:$6.$7Z'));
}

export const newSeriesId = (nowMs: number): string => `${formatTimestamp(nowMs)}-${newId().slice(0, 6)}`;

export const writeSeries = (store: BackupStore, id: string, identity: SeriesIdentity): Promise<void> =>
  writeJson(store, `${prefixOf(id)}${IDENTITY_FILE}`, identity);

/** Removes the remaining files of a series that has neither base backups nor WAL. */
export async function removeSeries(store: BackupStore, id: string): Promise<void> {
  for (const file of [QUIET_FILE, IDENTITY_FILE]) await store.remove(`${prefixOf(id)}${file}`);
}

export async function readSeries(store: BackupStore): Promise<StoredSeries[]> {
  const names: string[] = [];
  for await (const { name } of store.list(ARCHIVE)) if (name !== MARKER) names.push(name);
  const ids = new Set(names.map((name) => name.split('/')[1]!));
  const found = await Promise.all(
    [...ids].map((id) =>
      readOneSeries(
        store,
        id,
        names.filter((name) => name.startsWith(prefixOf(id))),
      ),
    ),
  );
  return found.filter((series) => series !== undefined).sort((a, b) => (a.id < b.id ? -1 : 1));
}

async function readOneSeries(store: BackupStore, id: string, names: readonly string[]): Promise<StoredSeries | undefined> {
  const prefix = prefixOf(id);
  if (!names.includes(`${prefix}${IDENTITY_FILE}`)) return undefined; // creating this series was interrupted
  const identity = (await readJson(store, `${prefix}${IDENTITY_FILE}`, seriesSchema))!;
  const quietFile = `${prefix}${QUIET_FILE}`;
  const quiet = names.includes(quietFile) ? await readJson(store, quietFile, quietSchema) : undefined;
  const bases = await Promise.all(names.filter((name) => name.endsWith(`/${MANIFEST}`)).map((name) => readBase(store, name)));
  const log = names.map(parseLogName).filter((file) => file !== undefined);
  const series = { id, ...identity, bases, log: new Map(log.map((file) => [file.file, file])), ...(quiet ? { quiet } : {}) };
  const history = await readHistory(store, series);
  return { ...series, ...(history ? { history } : {}) };
}

export async function readHistory(store: BackupStore, { log, segmentBytes }: Series): Promise<History | undefined> {
  const newest = [...log.keys()].filter(isHistory).sort().at(-1);
  return newest === undefined ? undefined : parseHistory(newest, await text(openLogFile(store, log.get(newest)!)), segmentBytes);
}

async function readBase(store: BackupStore, name: string): Promise<BaseBackup> {
  const { endedMs, firstSegment, lastSegment } = (await readJson(store, name, baseManifestSchema))!;
  return { id: name.split('/').at(-2)!, endedMs, firstSegment, lastSegment };
}

export function parseLogName(name: string): LogFile | undefined {
  const [, file, timestamp] = /\/log\/(.+)\.(\d{8}T\d{9}Z)\.gz$/.exec(name) ?? [];
  return file === undefined ? undefined : { file, writtenMs: parseTimestamp(timestamp!), name };
}

/** Stores a WAL file, with its modification time in the name. */
export async function storeLogFile(store: BackupStore, series: string, file: string, path: string): Promise<LogFile> {
  const { mtimeMs } = await stat(path);
  const writtenMs = Math.floor(mtimeMs);
  const name = `${prefixOf(series)}log/${file}.${formatTimestamp(writtenMs)}.gz`;
  await store.put(name, gzipped(createReadStream(path, { highWaterMark: 1_048_576 })));
  return { file, writtenMs, name };
}

export const openLogFile = (store: BackupStore, { name }: LogFile): AsyncIterable<Uint8Array> => gunzipped(store.get(name));

/** Whether a stored WAL file has the same bytes as the file at `path`. False if the stored file cannot be read. */
export async function isSameLogFile(store: BackupStore, stored: LogFile, path: string): Promise<boolean> {
  const [ours, theirs] = await Promise.all([
    digestOf(createReadStream(path)),
    digestOf(openLogFile(store, stored)).catch(() => 'unreadable'),
  ]);
  return ours === theirs;
}
