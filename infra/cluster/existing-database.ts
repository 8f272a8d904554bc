import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import postgres from 'postgres';
import type { ClusterLayout } from '../directory/layout.ts';
import { ClusterError } from '../errors.ts';
import { findDisks, readAcceptedParts } from './check-parts.ts';
import { copiedFrom } from './home-file.ts';
import type { ClusterShape } from './options.ts';

/** The leading Pangu master rewrites the storage mark (id and generation) each minute. An older mark means that no cluster uses the database. */
const MARK_MS_MAX = 3 * 60_000;
/** How long to wait for the Postgres sessions of a command that has just ended, such as `feitian restore`, to disappear. */
const SESSIONS_MS_MAX = 1_000;
const OWN_SERVER_HINT = 'unset FEITIAN_DATABASE_URL to start a cluster with a Postgres of its own, or name an empty database';

/**
 * At a start with FEITIAN_DATABASE_URL, refuses the database of another cluster, before anything in it is changed. This usually happens when the
 * variable was exported for another command, or when a cluster's directory was copied. Errors: BadConfig.
 */
export async function checkExistingDatabase(url: string, layout: ClusterLayout, shape: ClusterShape): Promise<void> {
  const databaseUse = await readDatabaseUse(url);
  if (!databaseUse) return;
  const marks = (await findDisks(layout, shape)).flatMap(({ mark }) => mark ?? []);
  // The database is ours if a disk has its storage id. Disks get that within a minute of the first start; until then, any earlier start counts.
  const isOurs = marks.length > 0 ? marks.some(({ id }) => id === databaseUse.storage) : existsSync(layout.homeFile);
  const original = copiedFrom(layout);
  if (isOurs && original === undefined) return;

  const { host, pathname } = new URL(url);
  const database = `the database of FEITIAN_DATABASE_URL (${host}${pathname})`;
  if (databaseUse.isInUse) {
    const whose = original === undefined ? 'another cluster' : `the cluster in ${original}, of which ${layout.dir} is a copy,`;
    throw new ClusterError('BadConfig', `${whose} is using ${database}. Nothing was changed; ${OWN_SERVER_HINT}`);
  }
  // `feitian up --accept`, or a restore, has assigned the database to this directory.
  if (isOurs || (await readAcceptedParts(layout, shape)).parts.length > 0) return;
  throw new ClusterError(
    'BadConfig',
    `${database} belongs to a cluster that was not started in ${layout.dir}. Nothing was changed; ${OWN_SERVER_HINT}. If the directory of that cluster is lost for good, --accept nuwa disks takes its database over`,
  );
}

interface DatabaseUse {
  storage: string;
  isInUse: boolean;
}

/** Undefined if no cluster has used the database. */
async function readDatabaseUse(url: string): Promise<DatabaseUse | undefined> {
  const sql = postgres(url, { max: 1, connect_timeout: 10, onnotice: () => {}, fetch_types: false });
  const hasSessions = async (): Promise<boolean> => {
    const found = await sql`select from pg_stat_activity where datname = current_database() and pid <> pg_backend_pid() limit 1`;
    return found.length > 0;
  };
  try {
    const [table] = await sql`select to_regclass('pangu.parts') is not null as "isThere"`;
    if (!table?.isThere) return undefined;
    const [mark] = await sql<{ storage: string; ageMs: number }[]>`
      select storage, (extract(epoch from now() - at) * 1000)::float8 as "ageMs" from pangu.parts where name = 'database'`;
    if (!mark) return undefined;
    let isInUse = mark.ageMs < MARK_MS_MAX;
    for (const untilMs = performance.now() + SESSIONS_MS_MAX; isInUse && performance.now() < untilMs; await delay(50))
      isInUse = await hasSessions();
    return { storage: mark.storage, isInUse };
  } finally {
    await sql.end({ timeout: 1 });
  }
}
