import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DuckDBValue } from '@duckdb/node-api';
import { type Database, openDatabase } from '../../../../services/base/database.ts';
import { connectObjects } from '../../../../services/datasets/client.ts';
import { FuxiError } from '../../../../services/fuxi/contract.ts';
import type { QueryPlan } from '../../../../services/fuxi/query-contract.ts';
import { createSqlEngine, type Engine, type EngineOptions } from '../../../../services/odps/engine/engine.ts';
import type { SqlSession, SqlUser } from '../../../../services/odps/session-contract.ts';
import { createTableStore, type TableStore } from '../../../../services/odps/store/table-store.ts';
import { ossFilesService } from '../../../../services/oss/files-contract.ts';
import { type PanguCluster, type PanguClusterOptions, startPanguCluster } from '../../../helpers/pangu-cluster.ts';

export interface LargeQuery {
  sql: string;
  plan: QueryPlan;
}

export interface EngineUnderTest {
  engine: Engine;
  cluster: PanguCluster;
  pangu: PanguCluster['pangu'];
  db: Database;
  databaseUrl: string;
  store: TableStore;
  /** Asks as a user who may read everything, and closes the session. */
  ask(sql: string, ...values: DuckDBValue[]): Promise<{ columns: string[]; rows: DuckDBValue[][] }>;
  /** Queries that were too large for the engine. They end with the code `Killed`. */
  large: LargeQuery[];
  /** The next large queries fail with these messages instead. */
  failures: string[];
  /** What queries have on the local disk. */
  stored(): Promise<string[]>;
  stop(): Promise<void>;
}

export const ROOT: SqlUser = {
  name: 'user/root',
  capabilities: [
    { resource: 'pangu://test/', operations: ['read'] },
    { resource: 'oss://test/', operations: ['read'] },
    { resource: 'odps://test/', operations: ['read', 'write'] },
  ],
};

export async function askIn(session: SqlSession, sql: string, values: readonly DuckDBValue[] = [], signal = new AbortController().signal) {
  const prepared = await session.prepare(sql);
  const answer = await prepared.run(values, signal);
  const rows: DuckDBValue[][] = [];
  for await (const portion of answer.rows) rows.push(...portion);
  return { columns: answer.columns.map(({ name, type }) => `${name} ${type}`), rows };
}

/** An engine over a small Pangu cluster. */
export async function startEngine(
  options: Partial<EngineOptions> = {},
  sharedDirectories: string[] = [],
  clusterOptions: PanguClusterOptions = {},
): Promise<EngineUnderTest> {
  const cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }], ...clusterOptions });
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-odps-'));
  const scratchDirectory = join(directory, 'scratch');
  const { pangu } = cluster;
  const { kuafu } = cluster.cluster;
  const database = openDatabase(cluster.databaseUrl);
  const large: LargeQuery[] = [];
  const failures: string[] = [];
  const store = createTableStore(database.db, pangu);
  const engine = await createSqlEngine({
    cluster: 'test',
    storage: { pangu, objects: async () => connectObjects(kuafu, 'test') },
    files: { pangu, objects: kuafu.service(ossFilesService, 'nuwa://test/oss/'), sharedDirectories },
    store,
    scratchDirectory,
    memoryMiB: 256,
    threads: 2,
    inputBytesMax: 64 << 20,
    spillMiB: 256,
    limitOf: async () => undefined,
    workflows: async () => ({
      async startQuery(_id, { sql }) {
        const [file] = await pangu.glob('/.odps/queries/*/plan.json');
        large.push({ sql, plan: JSON.parse(String(await pangu.readFile(file!.path))) });
        const failure = failures.shift();
        return { result: () => Promise.reject(new FuxiError(failure ? 'ProgramFailed' : 'Killed', failure ?? 'this test has no nodes')) };
      },
    }),
    ...options,
  });
  return {
    engine,
    cluster,
    pangu,
    db: database.db,
    databaseUrl: cluster.databaseUrl,
    large,
    failures,
    store,
    async ask(sql, ...values) {
      const session = await engine.open(ROOT);
      try {
        return await askIn(session, sql, values);
      } finally {
        await session.close();
      }
    },
    stored: async () => (await readdir(scratchDirectory)).filter((name) => name.startsWith('query-')),
    async stop() {
      await engine.close();
      await database.close();
      await cluster.stop();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
