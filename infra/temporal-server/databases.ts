/**
 * Creates and updates Temporal's two databases. Temporal's schema tool uses no transactions, so a new database is built under a temporary name and
 * then renamed. In each, the table `feitian_versions` says which server version its schema is for, and the newest that has run on it.
 */
import { randomBytes } from 'node:crypto';
import { sqlState } from '../../services/base/database.ts';
import { compareVersions } from '../../services/hosts/core/compatibility.ts';
import { ClusterError } from '../errors.ts';
import type { ServerPrograms } from '../setup/temporal-server.ts';
import { versionProblem } from '../setup/temporal-versions.ts';
import { databaseNames, SQL_PLUGIN, sqlTarget, withDatabase } from './database-url.ts';
import { withSetupLock, withSql } from './setup-lock.ts';
import { startTied } from './tied-process.ts';

const NO_DATABASE = '3D000';
const NO_TABLE = '42P01';
const NO_PRIVILEGE = '42501';

export interface StoredVersions {
  schema: string;
  served: string;
}

/** `url` is that of Feitian's database, as everywhere in this file. @returns undefined if Temporal's database does not exist */
export async function readVersions(url: string, name: string = databaseNames(url).temporal): Promise<StoredVersions | undefined> {
  try {
    return await withSql(
      withDatabase(url, name),
      async (sql) => (await sql<StoredVersions[]>`select schema, served from feitian_versions`)[0],
    );
  } catch (error) {
    if (sqlState(error) === NO_DATABASE) return undefined;
    if (sqlState(error) !== NO_TABLE) throw error;
    throw new ClusterError(
      'BadConfig',
      `the database ${name} exists, but the role temporal did not create it. Drop it if it is empty. If it has its own Temporal server, set TEMPORAL_ADDRESS instead of running this role`,
    );
  }
}

/** Makes the databases ready for a version of the server. Servers of the previous minor version can keep running. Errors: BadConfig. */
export async function prepareDatabases(url: string, programs: ServerPrograms): Promise<void> {
  const { version } = programs;
  for (const [schema, name] of Object.entries(databaseNames(url))) {
    const nextStep = async (): Promise<typeof create | undefined> => {
      const stored = await readVersions(url, name);
      if (!stored) return create;
      const problem = schema === 'temporal' && versionProblem(stored.served, version);
      if (problem) throw new ClusterError('BadConfig', problem);
      return compareVersions(version, stored.schema) > 0 ? update : undefined;
    };
    if (await nextStep()) await withSetupLock(url, async (lost) => (await nextStep())?.({ url, name, schema, programs, lost }));
  }
}

export async function recordServed(url: string, version: string): Promise<void> {
  await withSql(
    withDatabase(url, databaseNames(url).temporal),
    (sql) =>
      sql`update feitian_versions set served = ${version} where string_to_array(served, '.')::int[] < string_to_array(${version}, '.')::int[]`,
  );
}

interface Setup {
  url: string;
  name: string;
  schema: string;
  programs: ServerPrograms;
  lost: AbortSignal;
}

async function create(setup: Setup): Promise<void> {
  const { url, name, programs } = setup;
  // The name is random, so that a server that has lost the lock can't write to its successor's database.
  const temporary = { ...setup, name: `${name}~${randomBytes(4).toString('hex')}` };
  await withSql(url, async (sql) => {
    for (const { datname } of await sql`select datname from pg_database where datname ~ '~[0-9a-f]{8}$' and left(datname, -9) = ${name}`)
      await sql.unsafe(`drop database if exists "${datname}" with (force)`);
    // On hosts, the default template has the login barrier (infra/postgres/login-barrier.ts).
    await sql.unsafe(`create database "${temporary.name}"`).catch((error) => {
      if (sqlState(error) !== NO_PRIVILEGE) throw error;
      throw new ClusterError(
        'BadConfig',
        `the user of FEITIAN_DATABASE_URL may not create the database ${name}. Give it CREATEDB for the first start`,
      );
    });
    await runTool(temporary, 'setup-schema', '--version', '0.0');
    await withSql(
      withDatabase(url, temporary.name),
      (created) => created`create table feitian_versions as select '0' as schema, ${programs.version}::text as served`,
    );
    await update(temporary);
    await withSql(withDatabase(url, temporary.name), (created) => created`update schema_version set db_name = ${name}`);
    await sql.unsafe(`alter database "${temporary.name}" rename to "${name}"`);
  });
}

/** After an interruption, the tool repeats its last step and skips the objects that exist. */
async function update(setup: Setup): Promise<void> {
  await runTool(setup, 'update-schema', '--schema-name', `postgresql/v12/${setup.schema}`);
  await withSql(withDatabase(setup.url, setup.name), async (sql) => {
    // An interrupted `create index concurrently` leaves an index that no query uses.
    for (const { name } of await sql`select indexrelid::regclass::text as name from pg_index where not indisvalid`)
      await sql.unsafe(`reindex index concurrently ${name}`);
    await sql`update feitian_versions set schema = ${setup.programs.version}`;
  });
}

async function runTool({ url, name, programs, lost }: Setup, ...args: string[]): Promise<void> {
  lost.throwIfAborted();
  const { host, port, user, password, attributes } = sqlTarget(url);
  const tool = startTied([programs.sqlTool, ...args], {
    SQL_PLUGIN,
    SQL_HOST: host.replaceAll(/[[\]]/g, ''),
    SQL_PORT: port,
    SQL_USER: user,
    SQL_PASSWORD: password,
    SQL_DATABASE: name,
    SQL_CONNECT_ATTRIBUTES: String(new URLSearchParams(attributes)),
  });
  lost.addEventListener('abort', () => void tool.stop(0));
  const { isSuccess, reason } = await tool.ended;
  if (!isSuccess) throw new ClusterError('StartFailed', `temporal-sql-tool ${args[0]} failed for the database ${name}: ${reason}`);
}
