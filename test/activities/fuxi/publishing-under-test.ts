import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { DuckDBInstance } from '@duckdb/node-api';
import { MockActivityEnvironment } from '@temporalio/testing';
import { loadTable } from '../../../activities/fuxi/publish/load-table.ts';
import { createPublishJob, type PublishRequest } from '../../../activities/fuxi/publish/publish-job.ts';
import type { FuxiServices } from '../../../activities/fuxi/services.ts';
import { newId } from '../../../services/base/ids.ts';
import { attemptPath, taskDirectory } from '../../../services/fuxi/contract.ts';
import type { TaskPublication } from '../../../services/fuxi/core/plan/planned-job.ts';
import { declareColumns, describeRows, writeTable } from '../../../services/fuxi/functions/write-table.ts';
import type { LoadedTable, TableDestination, TableRows } from '../../../services/fuxi/tables-contract.ts';
import { createSqlTables } from '../../../services/odps/client.ts';
import { filesHandlers } from '../../../services/oss/files/handlers.ts';
import { openStore } from '../../../services/oss/store/open-store.ts';
import type { PanguClusterOptions } from '../../helpers/pangu-cluster.ts';
import { startEngine } from '../../services/odps/engine/engine-under-test.ts';

export type PublishingUnderTest = Awaited<ReturnType<typeof startPublishing>>;

/** The activities that load tables and publish jobs, over a real Pangu, with an SQL engine and an object store to check the results. */
export async function startPublishing(options: PanguClusterOptions = {}) {
  const odps = await startEngine({}, [], options);
  const { db, pangu } = odps;
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-loads-'));
  const objects = openStore({ db, pangu });
  const sqlTables = createSqlTables({ db, pangu, dataDir: join(directory, 'worker') });
  const services = { pangu, sqlTables, ossFiles: filesHandlers({ store: objects }) as unknown as FuxiServices['ossFiles'] };
  const duckDb = await DuckDBInstance.create();

  /** Writes the result of each query as one file of a task. */
  async function rowsOf(runId: string, queries: readonly string[]): Promise<TableRows> {
    const connection = await duckDb.connect();
    const files: TableRows['files'] = [];
    for (const query of queries) {
      const name = newId();
      await connection.run(`copy (${query}) to '${join(directory, name)}' (format parquet)`);
      const [path, bytes] = [`${taskDirectory(runId, 'rows')}/${name}`, await readFile(join(directory, name))];
      await pangu.writeFile(path, bytes, { parents: true });
      files.push({ path, size: bytes.length });
    }
    const merged = queries.map((query) => `(${query})`).join(' union all by name ');
    const described = queries.length === 0 ? [] : (await connection.runAndReadAll(`describe from (${merged})`)).getRows();
    connection.closeSync();
    return { files, columns: described.map(([name, type]) => ({ name: String(name), type: String(type) })) };
  }

  /** Writes the result of a query as a task does, with its exact types. */
  async function taskRowsOf(runId: string, query: string): Promise<TableRows> {
    const connection = await duckDb.connect();
    const name = newId();
    const rows = `(${query})`;
    await writeTable(connection, rows, { columns: await declareColumns(connection, rows) }, join(directory, name));
    const columns = await describeRows(connection, rows);
    connection.closeSync();
    const path = `${taskDirectory(runId, 'rows')}/${name}`;
    const bytes = await readFile(join(directory, name));
    await pangu.writeFile(path, bytes, { parents: true });
    return { files: [{ path, size: bytes.length }], columns };
  }

  const loadRows = (runId: string, destination: TableDestination, rows: TableRows, activity = new MockActivityEnvironment()) =>
    activity.run(loadTable, services, { runId, task: 'rows', destination, rows, owner: 'ann' }) as Promise<LoadedTable>;
  const load = async (runId: string, destination: TableDestination, ...queries: string[]) =>
    loadRows(runId, destination, await rowsOf(runId, queries));
  const publish = (request: PublishRequest) => new MockActivityEnvironment().run(createPublishJob(services), request);

  return {
    ...odps,
    objects,
    sqlTables,
    rowsOf,
    taskRowsOf,
    loadRows,
    load,
    publish,
    /** Runs a job that only loads a table. */
    async runJob(destination: TableDestination, ...queries: string[]): Promise<void> {
      const runId = newId();
      await publish({ runId, publications: [], tables: [await load(runId, destination, ...queries)] });
    },
    /** Writes the output of a task with one instance for each text. An instance without a text has no file. */
    async output(runId: string, to: string, texts: (string | undefined)[], more: Partial<TaskPublication> = {}): Promise<TaskPublication> {
      const task = newId();
      const exceptions: Record<number, number> = {};
      for (const [i, content] of texts.entries()) {
        if (content === undefined) exceptions[i] = 0;
        else await pangu.writeFile(attemptPath(taskDirectory(runId, task), i, 1), content, { parents: true });
      }
      return { task, directory: to, overwrite: false, winners: { instances: texts.length, first: 1, exceptions }, ...more };
    },
    /** The rows of a query as sorted lines. */
    linesOf: async (query: string) => (await odps.ask(query)).rows.map((row) => row.map(String).join(' ')).sort(),
    filesIn: async (path: string) =>
      Promise.all(
        (await pangu.glob(`${path}/*`)).map(async (file) => `${file.path.split('/').at(-1)}: ${await pangu.readFile(file.path)}`),
      ),
    objectsIn: async (bucket: string) =>
      Promise.all(
        (await objects.list(bucket, { max: 100 })).objects.map(async ({ key, content }) => {
          const bytes = await objects.readBytes(content, 0, content.size);
          return `${key}: ${Buffer.isBuffer(bytes) ? bytes : await text(bytes)}`;
        }),
      ),
    async newBucket(): Promise<string> {
      const name = newId('bucket');
      await objects.createBucket({ name, owner: 'ann', settings: {}, versioning: 'off' });
      return name;
    },
    async stop(): Promise<void> {
      duckDb.closeSync();
      await objects.close();
      await odps.stop();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
