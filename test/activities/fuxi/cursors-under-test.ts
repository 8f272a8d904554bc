import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { giveCursor } from '../../../activities/fuxi/cursors/give-cursor.ts';
import { readStored } from '../../../activities/fuxi/plan/store-plan.ts';
import { planCode, writeCode } from '../../../activities/fuxi/record/observe-cursor.ts';
import { jobPrograms } from '../../../activities/fuxi/record/observe-program.ts';
import { newId } from '../../../services/base/ids.ts';
import { DAY_MS } from '../../../services/base/units.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import { type CursorFile, cursorPath } from '../../../services/fuxi/connections-contract.ts';
import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import { linkQueries } from '../../../services/fuxi/sql/link-queries.ts';
import type { LoadedTable } from '../../../services/fuxi/tables-contract.ts';
import { nameJobTables } from '../../../services/odps/stages/name-job-tables.ts';
import { doTableWork } from '../../../services/odps/tasks/do-table-work.ts';
import type { TableWork } from '../../../services/odps/tasks/table-work.ts';
import { startLineage } from '../../services/lineage/lineage-under-test.ts';

export type CursorsUnderTest = Awaited<ReturnType<typeof startCursors>>;

/** The changes of a source, in their order. The cursor is the number of those that were read. */
export type SourceLog = [id: number, v: number][];

/** Jobs with a cursor, with the real code that plans, merges and publishes. The test takes the part of the workflow and of the source. */
export async function startCursors() {
  const jobs = await startLineage();
  const { pangu, sqlTables } = jobs;
  const duckDb = await DuckDBInstance.create();

  async function connect() {
    const connection = await duckDb.connect();
    return { connection, close: () => connection.closeSync() };
  }

  async function merge(load: LoadedTable): Promise<LoadedTable> {
    const { plan, ...begun } = await sqlTables.beginMerge(load, () => 1);
    if (!plan) return begun;
    const [{ connection, close }, directory] = [await connect(), await mkdtemp(join(tmpdir(), 'feitian-test-merge-'))];
    const { files, sizes } = plan.tables.files!;
    const { work } = plan.stages[0]!.writes as { work: TableWork };
    const sized = files.map((path, i) => ({ path, size: sizes[i]! }));
    const written = await doTableWork(pangu, { connection, directory }, work, sized, begun.directory).finally(close);
    await rm(directory, { recursive: true });
    await pangu.writeFile(`${begun.directory}/written`, JSON.stringify(written));
    return sqlTables.finishLoad(begun, [`${begun.directory}/written`]);
  }

  /** Runs a job up to its publication. */
  async function begin(document: object, log: SourceLog, used?: UsedFiles) {
    const parsed = parseJob(document);
    const linked = parsed.ok ? await linkQueries(parsed.job, nameJobTables, connect) : parsed;
    if (!linked.ok) throw new Error(JSON.stringify(linked.problems));
    const [{ job }, tasks] = [linked, Object.values(linked.job.tasks)];
    const request = await jobs.prepare(job.name, [], [], 0);
    const [{ runId }, lineage, task] = [request, request.lineage!, tasks.find(({ cursor }) => cursor)!];
    const cursor = { ...task.cursor!, task: task.name, attempt: 1 };
    const code = await planCode(jobs, job, task, await jobPrograms(pangu, job));
    await writeCode(pangu, runId, task.name, code);
    const start = await giveCursor(jobs, { runId, task }, await sqlTables.readCursor(cursor));
    const given = await readStored<CursorFile>(pangu, cursorPath(runId, task.name, 'given'));
    await pangu.writeFile(cursorPath(runId, task.name, 1), JSON.stringify({ ...given, value: String(log.length) }));
    const rows = [[0, 0], ...new Map(log.slice(Number(given.value ?? 0)))].map((row) => `(${row})`);
    lineage.undoable = { forMs: DAY_MS, cursors: [cursor.name] };
    for (const { name, load } of tasks) {
      lineage.tasks[name] = { predecessors: [], used };
      if (!load) continue;
      const loaded = await jobs.load(runId, load, `from (values ${rows}) t(id, v) where id > 0`);
      request.tables!.push(load.key ? await merge(loaded) : loaded);
      lineage.loads.push({ task: name });
    }
    return { ...start, runId, task, code, cursor, publish: () => jobs.publish({ ...request, cursors: [cursor] }) };
  }

  return {
    ...jobs,
    begin,
    async run(...args: Parameters<typeof begin>): ReturnType<typeof begin> {
      const begun = await begin(...args);
      await begun.publish();
      return begun;
    },
    undo: (...runIds: string[]) => pangu.publish(newId(), [], { undo: { runIds, isPreview: false } }),
    async stop(): Promise<void> {
      duckDb.closeSync();
      await jobs.stop();
    },
  };
}
