import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { measureDisk } from '../../base/measure-disk.ts';
import { LocalFiles, openDatabase, openPlanner, type Storage } from '../../datasets/client.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import { compactTable } from '../compaction/compact-table.ts';
import type { QueryPort } from '../query-contract.ts';
import type { QueryPlanner, SqlEngine } from '../session-contract.ts';
import { createStageRunner, type StageServices } from '../stages/run-stages.ts';
import type { TableStore } from '../store/table-store.ts';
import { checkMayWrite } from './check-rights.ts';
import { sqlErrorOf } from './errors.ts';
import type { FileServices } from './find-files.ts';
import { lazyDatabase } from './lazy-database.ts';
import { openQuery, type QueryServices } from './open-query.ts';
import { ResultCache } from './result-cache.ts';
import { Session } from './session.ts';

export interface EngineOptions {
  cluster: string;
  storage: Storage;
  files: FileServices;
  store: TableStore;
  ots?: QueryServices['ots'];
  /** Emptied at startup. Inputs are copied here, and DuckDB may read nothing else. */
  scratchDirectory: string;
  /** Memory limit for all queries together. */
  memoryMiB: number;
  threads: number;
  inputBytesMax: number;
  /** Returns a quota group's limit on the bytes that one query reads. */
  limitOf: QueryServices['limitOf'];
  /** Disk space for spills of all queries together. Inputs don't count. */
  spillMiB: number;
  /** Runs queries that are too large for this process. */
  workflows(): Promise<QueryPort>;
  identity?: Pick<Identity, 'present'> | undefined;
  countCores?: StageServices['countCores'];
}

/** Share of the disk space free at startup that is used to cache parts of files. */
const FILE_CACHE_SHARE = 0.25;

export interface UsedSpace {
  memoryBytes: number;
  /** Bytes spilled to disk. */
  diskBytes: number;
}

export interface Engine extends SqlEngine, QueryPlanner {
  used(): Promise<UsedSpace>;
  /** @param rewrite data files to write again in any case. @returns the number of files that were replaced */
  compact(table: string, signal: AbortSignal, rewrite?: readonly string[]): Promise<number>;
  /** The age of the oldest running statement or open transaction. */
  busyMs(): number;
  /** Deletes the cached parts of files and the cached results. What an open cursor uses goes when that closes. */
  clearCaches(): Promise<void>;
}

/** Creates the engine, which runs queries in one in-process DuckDB. DuckDB is loaded on the first query. */
export async function createSqlEngine(options: EngineOptions): Promise<Engine> {
  const { memoryMiB, threads, spillMiB, workflows, identity, countCores, ...others } = options;
  await rm(options.scratchDirectory, { recursive: true, force: true });
  const directory = (name: string): string => join(options.scratchDirectory, name);
  for (const name of ['files', 'plans', 'results']) await mkdir(directory(name), { recursive: true, mode: 0o700 });
  const sessions = new Set<Session>();
  const database = lazyDatabase(() =>
    openDatabase({ threads, memoryMiB, spillMiB, directories: [options.scratchDirectory], spillDirectory: directory('spills') }),
  );
  const planner = lazyDatabase(() => openPlanner(directory('plans')));
  const stages = createStageRunner({ cluster: options.cluster, pangu: options.storage.pangu, workflows, identity, countCores });
  const { freeBytes } = await measureDisk(options.scratchDirectory);
  const local = new LocalFiles(directory('files'), FILE_CACHE_SHARE * freeBytes);
  const results = new ResultCache(directory('results'));
  const services = async (): Promise<QueryServices> => ({
    ...others,
    stages,
    database: await database.get(),
    planner: planner.get,
    local,
    results,
  });
  return {
    async open(user, onProgress) {
      const session = new Session(services, options, user, onProgress);
      sessions.add(session);
      return {
        begin: (isolation) => session.begin(isolation),
        prepare: (sql, signal, options) => session.prepare(sql, signal, options),
        dropTemporaryTables: () => session.dropTemporaryTables(),
        async close() {
          await session.close().finally(() => sessions.delete(session));
        },
      };
    },
    async plan(user, { id, query: wanted, types = {}, capabilities }) {
      if (capabilities) checkMayWrite(user, wanted.destination, (await services()).cluster);
      const { signal } = new AbortController();
      const query = await openQuery(await services(), user, wanted.sql, types, signal, { isJob: true }).catch((error) => {
        throw sqlErrorOf(error);
      });
      try {
        return await stages.plan(query, id, wanted);
      } finally {
        await query.close();
      }
    },
    compact: async (table, signal, rewrite) => compactTable(await services(), table, signal, new Set(rewrite)),
    busyMs: () => Math.max(0, ...[...sessions].map(({ busyMs }) => busyMs)),
    clearCaches: () => results.clear().then(() => local.clear()),
    async used() {
      const answer = await (await database.opened())?.connection.runAndReadAll(
        'select sum(memory_usage_bytes)::double, sum(temporary_storage_bytes)::double from duckdb_memory()',
      );
      const [memoryBytes, diskBytes] = (answer?.getRows()[0] ?? [0, 0]) as [number, number];
      return { memoryBytes, diskBytes };
    },
    async close() {
      await Promise.all([...sessions].map((session) => session.close()));
      await Promise.all([database.close(), planner.close()]);
      await rm(options.scratchDirectory, { recursive: true, force: true });
    },
  };
}
