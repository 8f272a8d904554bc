/**
 * Prepares one run of a query: finds its files, decides how they are read, and makes a table of each path under exactly that name. So the statement runs as it is
 * written. Every run has a connection and a directory of its own, since tables of a connection are seen by no other, and an interruption ends only that run.
 */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { DuckDBConnection } from '@duckdb/node-api';
import {
  type AskedTypes,
  chooseTypes,
  type Database,
  type LocalFiles,
  type Planner,
  type QueryFacts,
  queryFacts,
  type Storage,
  sortedAsNumbers,
} from '../../datasets/client.ts';
import type { QueryLimit } from '../../fuxi/client.ts';
import { SqlError } from '../contract.ts';
import { type QuerySize, sizeOf } from '../core/query-size.ts';
import { type OtsServices, reachOts } from '../ots/find-tables.ts';
import { readOtsTables } from '../ots/read-tables.ts';
import { cannotBeJob } from '../ots/refusals.ts';
import type { SqlUser } from '../session-contract.ts';
import type { StageRunner } from '../stages/run-stages.ts';
import type { StoredFunction } from '../store/function-store.ts';
import type { StoredTable } from '../store/stored-table.ts';
import type { TableStore } from '../store/table-store.ts';
import { checkGroup } from './check-rights.ts';
import { describeQuery, type QueryDescription } from './describe-query.ts';
import { bindingMistake, withCauses } from './errors.ts';
import { bytesRead, chooseParts, fillTables, limitProblem, type NeededByTable, planTables } from './fill-tables.ts';
import type { FileServices } from './find-files.ts';
import { findSources, type View } from './find-sources.ts';
import type { KeptResults } from './kept-results.ts';
import { listingFor } from './listings.ts';
import { type Fetching, isOfOts, openSource, type QueryTable, type Source } from './open-source.ts';
import { openWithFunctions } from './open-with-functions.ts';
import { inMiB, tooLarge } from './too-large.ts';

export interface QueryServices extends OtsServices {
  database: Database;
  results: KeptResults;
  /** Opened for the first query. */
  planner(): Promise<Planner>;
  /** Parts of Parquet files. */
  local: LocalFiles;
  storage: Storage;
  files: FileServices;
  store: TableStore;
  /** DuckDB may read it. */
  scratchDirectory: string;
  /** How much the files of one query may have together. */
  inputBytesMax: number;
  /** How much a query of a quota group may read. */
  limitOf(group: string): Promise<QueryLimit | undefined>;
  /** Runs what is too large for this process. */
  stages: StageRunner;
}

export interface OpenQuery extends QueryDescription {
  connection: DuckDBConnection;
  /** The query to run, when the tables are filled. */
  sql: string;
  tables: QueryTable[];
  needed(): Promise<NeededByTable>;
  /** Stores the rows of the tables. */
  fill(): Promise<void>;
  /** Makes the tables without rows, only to plan the query. */
  plan(): Promise<void>;
  /** Over the tables, each after those that it reads. */
  views: View[];
  /** What it has of the catalogue. */
  stored: StoredTable[];
  /** Those of users that it calls. They only run in containers, and so does the query. */
  functions: StoredFunction[];
  planner(): Promise<Planner>;
  fetching: Fetching;
  /** What people should know about how it ran. */
  notes: string[];
  quotaGroup: string;
  /** Why its quota group may not run it. */
  overLimit(): Promise<SqlError | undefined>;
  /** How much it reads. */
  bytes(): Promise<number>;
  size(): Promise<QuerySize>;
  /** Only for this query. */
  directory: string;
  /** Removes all that was stored for it. */
  close(): Promise<void>;
}

/** What a statement that changes tables says about its query. */
export interface QueryOptions {
  /** A table whose rows the query has as the table TARGET, to change them. */
  target?: string;
  /** How the files that it names are read. */
  files?: Pick<Source, 'format' | 'options' | 'named'>;
  /** It will not run in this process. */
  isJob?: boolean;
}

export async function openQuery(
  services: QueryServices,
  user: SqlUser,
  asked: string,
  given: AskedTypes,
  signal: AbortSignal,
  { target, files, isJob }: QueryOptions = {},
): Promise<OpenQuery> {
  const quotaGroup = checkGroup(user, services.cluster);
  const notes: string[] = [];
  const sql = (await listingFor(services, user, asked, (note) => notes.push(note))) ?? asked;
  const found = await findSources(services, user, sql, target);
  const { statement, sources, ofOts, views, stored, functions } = found;
  notes.push(...found.notes);
  if (functions.length > 0 && target !== undefined) throw cannotChangeRows(functions);
  if (ofOts[0] && (isJob || functions.length > 0)) throw cannotBeJob(ofOts[0].name);
  const directory = await mkdtemp(join(services.scratchDirectory, 'query-'));
  const own = functions.length > 0 ? await openWithFunctions(functions, services.scratchDirectory, directory) : undefined;
  const planner = own ? async () => own : services.planner;
  const connection = await (own ?? services.database).connect();
  const used = services.local.begin();
  const close = async (): Promise<void> => {
    connection.closeSync();
    own?.close();
    await Promise.all([used.end(), rm(directory, { recursive: true, force: true })]);
  };
  try {
    const facts = joined(
      await Promise.all([statement.edited.sql, ...views.map(({ query }) => query)].map((each) => queryFacts(connection, each))),
    );
    const tables: QueryTable[] = [];
    const fetching = { signal };
    for (const [i, source] of sources.entries()) {
      const own = join(directory, `${i}`);
      await mkdir(own);
      tables.push(
        await openSource(
          services,
          connection,
          { ...source, ...files },
          { facts, types: given[source.name], directory: own, fetching, used },
        ),
      );
    }
    if (ofOts.length > 0) {
      const options = { connection, facts, directory, bytesMax: services.inputBytesMax, limit: await services.limitOf(quotaGroup), signal };
      tables.push(...(await readOtsTables(await reachOts(services), ofOts, options)));
    }
    const otsNotes = tables.filter(isOfOts).flatMap((table) => table.notes ?? []);
    if (statement.isDescription) notes.push(...otsNotes);
    const misfit = await chooseTypes(connection, statement.query, [...tables, ...views.map((view) => ({ ...view, columns: [] }))], false);
    if (misfit) {
      const mistake = statement.edited.relocated(await bindingMistake(connection, statement.edited.sql, misfit.problem));
      throw withCauses(mistake, misfit, otsNotes);
    }
    const query = await sortedAsNumbers(connection, statement.query, tables);
    const described = await describeQuery(connection, query);
    const opened = {
      ...described,
      connection,
      sql: query,
      stored,
      functions: statement.isDescription ? [] : functions,
      planner,
      views,
      tables: statement.isDescription ? [] : tables,
    };
    let choosing: Promise<NeededByTable> | undefined;
    const needed = (): Promise<NeededByTable> => (choosing ??= chooseParts(opened));
    const bytes = async (): Promise<number> => bytesRead(opened.tables, await needed());
    // Other nodes would count the files and rows of a change in other ways.
    const size = async (): Promise<QuerySize> => (target === undefined ? sizeOf(await bytes(), services.inputBytesMax) : 'small');
    const overLimit = async (): Promise<SqlError | undefined> => limitProblem(await bytes(), await services.limitOf(quotaGroup));
    const fill = async (): Promise<void> => {
      const problem = await overLimit();
      if (problem) throw problem;
      if ((await size()) !== 'small') throw tooLarge(`this query reads ${inMiB(await bytes())}`, services.inputBytesMax);
      await fillTables(opened, await needed());
    };
    const plan = async (): Promise<void> => planTables(opened, await needed(), directory);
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

const joined = (all: readonly QueryFacts[]): QueryFacts => ({
  columns: new Set(all.flatMap(({ columns }) => [...columns])),
  isRowByRow: all.every(({ isRowByRow }) => isRowByRow),
  isStar: all.some(({ isStar }) => isStar),
});
