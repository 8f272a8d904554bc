/**
 * Prepares one run of a query: finds its files, infers how to read them, and creates a table named exactly like each path, so the statement runs as
 * written. Each run has its own connection and directory, so no other run sees its temporary tables, and an interrupt stops only this run.
 */

import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import {
  analyzeWithViews,
  bindQuery,
  createViews,
  type Database,
  type LocalFiles,
  type Planner,
  type Storage,
  type SuggestedTypes,
} from '../../datasets/client.ts';
import type { SqlView } from '../../datasets/contract.ts';
import type { QueryLimit } from '../../fuxi/client.ts';
import { SqlError } from '../contract.ts';
import { type QuerySize, sizeOf } from '../core/query-size.ts';
import type { StoredTable, TableFile } from '../core/stored-table.ts';
import { type OtsServices, requireOts } from '../ots/find-tables.ts';
import { readOtsTables } from '../ots/read-tables.ts';
import { cannotBeJob } from '../ots/refusals.ts';
import type { SqlUser } from '../session-contract.ts';
import type { StageRunner } from '../stages/run-stages.ts';
import type { StoredFunction } from '../store/function-store.ts';
import type { TableStore } from '../store/table-store.ts';
import { checkQuotaGroup } from './check-rights.ts';
import { describeQuery, type QueryDescription } from './describe-query.ts';
import { binderError, withCauses } from './errors.ts';
import { bytesRead, createEmptyTables, fillTables, limitProblem, type NeededByTable, pruneInput } from './fill-tables.ts';
import type { FileServices } from './find-files.ts';
import { findSources } from './find-sources.ts';
import { listingQueryFor } from './listings.ts';
import { type FetchSignal, isOtsTable, notesOfTable, openSource, type QueryTable, type Source, separateEmpty } from './open-source.ts';
import { openWithFunctions } from './open-with-functions.ts';
import type { ResultCache } from './result-cache.ts';
import { inMiB, tooLarge } from './too-large.ts';

export interface QueryServices extends OtsServices {
  database: Database;
  results: ResultCache;
  /** A second DuckDB, used only for planning. Opened on first use. */
  planner(): Promise<Planner>;
  /** Cache of parts of Parquet files. */
  local: LocalFiles;
  storage: Storage;
  files: FileServices;
  store: TableStore;
  /** The only directory that DuckDB may read. */
  scratchDirectory: string;
  /** Most input bytes for a query that runs in this process. */
  inputBytesMax: number;
  /** Returns a quota group's limit on the bytes that one query reads. */
  limitOf(group: string): Promise<QueryLimit | undefined>;
  /** Runs queries that are too large for this process. */
  stages: StageRunner;
}

export interface OpenQuery extends QueryDescription {
  connection: DuckDBConnection;
  /** The query to run after `fill`. `needed` computes which parts of the tables' Parquet files the query reads. */
  sql: string;
  tables: QueryTable[];
  needed(): Promise<NeededByTable>;
  /** Fetches the rows into the tables. */
  fill(): Promise<void>;
  /** Creates the tables without rows, only to plan the query. */
  plan(): Promise<void>;
  /** Views over the tables, in dependency order. */
  views: SqlView[];
  /** Definitions of the catalogue tables and views that the query reads. */
  stored: StoredTable[];
  /** User-defined functions that the query calls. They run only in containers, so a query with any runs as a job. */
  functions: StoredFunction[];
  planner(): Promise<Planner>;
  fetching: FetchSignal;
  /** Notices for the user about how the query ran. */
  notes: string[];
  quotaGroup: string;
  /** Returns an error if the query exceeds its quota group's read limit. */
  overLimit(): Promise<SqlError | undefined>;
  bytes(): Promise<number>;
  size(): Promise<QuerySize>;
  directory: string;
  /** Releases the connection and deletes the query's files. */
  close(): Promise<void>;
}

/** Options for a query that is part of a statement that changes tables. */
export interface QueryOptions {
  /** The table that an `update` or `delete` changes, which the query reads as TARGET_TABLE. */
  target?: string;
  /** For `returning`: the files that the query reads in place of the target's own. */
  changedRows?: TableFile[];
  /** Overrides how the query's files are read. */
  files?: Pick<Source, 'format' | 'options' | 'named'>;
  /** The query will run as a job, not in this process. */
  isJob?: boolean;
}

export async function openQuery(
  services: QueryServices,
  user: SqlUser,
  originalSql: string,
  suggestedTypes: SuggestedTypes,
  signal: AbortSignal,
  { target, changedRows, files, isJob }: QueryOptions = {},
): Promise<OpenQuery> {
  const quotaGroup = checkQuotaGroup(user, services.cluster);
  const notes: string[] = [];
  const sql = (await listingQueryFor(services, user, originalSql, (note) => notes.push(note))) ?? originalSql;
  const found = await findSources(services, user, sql, target, changedRows);
  const { statement, sources, otsSources, views, stored, functions } = found;
  notes.push(...found.notes);
  if (functions.length > 0 && target !== undefined) throw cannotChangeRows(functions);
  if (otsSources[0] && (isJob || functions.length > 0)) throw cannotBeJob(otsSources[0].name);
  const directory = await mkdtemp(join(services.scratchDirectory, 'query-'));
  const dedicated = functions.length > 0 ? await openWithFunctions(functions, services.scratchDirectory, directory) : undefined;
  const planner = dedicated ? async () => dedicated : services.planner;
  const connection = await (dedicated ?? services.database).connect();
  const used = services.local.begin();
  const close = async (): Promise<void> => {
    connection.closeSync();
    dedicated?.close();
    await Promise.all([used.end(), rm(directory, { recursive: true, force: true })]);
  };
  try {
    const analysis = await analyzeWithViews(connection, { sql: statement.edited.sql, views });
    const tables: QueryTable[] = [];
    const fetching = { signal };
    // The rows of a view may depend on all files.
    const readsFirstFiles = user.preview === 'first-files' && views.length === 0;
    for (const [i, source] of sources.entries()) {
      const dedicated = join(directory, `${i}`);
      await mkdir(dedicated);
      tables.push(
        await openSource(
          services,
          connection,
          { ...source, ...files, ...(readsFirstFiles && { files: firstFiles(source.files) }) },
          { analysis, types: suggestedTypes[source.name], directory: dedicated, fetching, used },
        ),
      );
    }
    if (otsSources.length > 0) {
      const options = {
        connection,
        analysis,
        directory,
        bytesMax: services.inputBytesMax,
        limit: await services.limitOf(quotaGroup),
        signal,
      };
      tables.push(...(await readOtsTables(await requireOts(services), otsSources, options)));
    }
    const otsNotes = tables.filter(isOtsTable).flatMap((table) => table.notes ?? []);
    if (statement.isDescription) notes.push(...otsNotes);
    const inputs = separateEmpty(tables);
    notes.push(...tables.filter((table) => !inputs.tables.includes(table)).flatMap(notesOfTable));
    const { mismatch, ...query } = await bindQuery(connection, { sql: statement.query, views }, inputs);
    if (mismatch) {
      // This throws if the mistake is in a view.
      await createViews(connection, query.views);
      const error = statement.edited.relocated(await binderError(connection, statement.edited.sql, mismatch.problem));
      throw withCauses(error, mismatch, otsNotes);
    }
    const described = await describeQuery(connection, query.sql);
    const opened = {
      ...described,
      connection,
      ...query,
      stored,
      functions: statement.isDescription ? [] : functions,
      planner,
      tables: statement.isDescription ? [] : inputs.tables,
    };
    let pruning: Promise<NeededByTable> | undefined;
    const needed = (): Promise<NeededByTable> => (pruning ??= pruneInput(opened));
    const bytes = async (): Promise<number> => bytesRead(opened.tables, await needed());
    // No job can read OTS tables, so a change of rows that joins them runs in this process at any size.
    const mustRunHere = target !== undefined && otsSources.length > 0;
    const size = async (): Promise<QuerySize> => (mustRunHere ? 'small' : sizeOf(await bytes(), services.inputBytesMax));
    const overLimit = async (): Promise<SqlError | undefined> => limitProblem(await bytes(), await services.limitOf(quotaGroup));
    const fill = async (): Promise<void> => {
      const problem = await overLimit();
      if (problem) throw problem;
      if ((await size()) !== 'small') throw tooLarge(`this query reads ${inMiB(await bytes())}`, services.inputBytesMax);
      await fillTables(opened, await needed());
    };
    const plan = async (): Promise<void> => createEmptyTables(opened, await needed(), directory);
    return { ...opened, quotaGroup, needed, bytes, size, overLimit, fill, plan, fetching, notes, directory, close };
  } catch (error) {
    await close();
    throw error;
  }
}

const cannotChangeRows = ([called]: readonly StoredFunction[]): SqlError =>
  new SqlError('InvalidSql', `update and delete can't call the function ${called!.name}`, {
    details: { hint: 'Functions run on other nodes. Make a table with the new rows, or use insert overwrite.' },
  });

const PREVIEW_BYTES = 2 ** 20;

function firstFiles(files: Source['files']): Source['files'] {
  let [count, bytes] = [0, 0];
  while (count < files.length && bytes < PREVIEW_BYTES) bytes += files[count++]!.size;
  return files.slice(0, count);
}
