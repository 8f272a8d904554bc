/**
 * Splits ("cuts") the SQL of a job's task into stages, which are tasks joined by shuffles, as ODPS does for a large query. This runs in the worker
 * that plans the job, so it needs no `odps` role.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { analyzeWithViews, bindQuery, LocalFiles, openPlanner, type Planner, type Storage } from '../../datasets/client.ts';
import { balancedRanges, declareFunctions, inputBytesFor, instancesFor, workBytes } from '../../fuxi/client.ts';
import type { CutTask, TaskQuery, TaskStages } from '../../fuxi/sql-contract.ts';
import { PARTITIONS_MAX } from '../core/query-size.ts';
import { bytesRead, pruneInput } from '../engine/fill-tables.ts';
import { openSource, type QueryTable, type SourceServices, separateEmpty } from '../engine/open-source.ts';
import { dependsOnOrder } from './depends-on-order.ts';
import { inlineViews } from './inline-views.ts';
import { chooseLayout, containerFor } from './query-resources.ts';
import { type StagedQuery, splitQuery } from './split-query.ts';

/** Lets a later stage have more instances than the scan, and helps to balance them. */
const PARTITIONS_PER_INSTANCE = 2;

export function createTaskCutter(storage: Storage, sharedDirectories: readonly string[]): CutTask {
  // `inputBytesMax` limits the input that a query streams when it runs. This query is only planned, so it needs no allowance.
  const services = { storage, files: { sharedDirectories }, inputBytesMax: 0 };
  return async (query) => {
    const planner = await openPlanner(await mkdtemp(join(tmpdir(), 'feitian-stages-')));
    try {
      return await cutTask(services, planner, query);
    } catch (error) {
      // Fall back to one instance, which needs no plan and will report any error in the query or its files.
      return singleInstance(`it can't be planned: ${messageOf(error)}`);
    } finally {
      planner.close();
      await rm(planner.directory, { recursive: true, force: true });
    }
  };
}

const singleInstance = (reason: string): TaskStages => ({ notes: [`one instance runs the whole query, because ${reason}`] });

async function cutTask(services: SourceServices, planner: Planner, request: TaskQuery): Promise<TaskStages> {
  const { connection, directory } = planner;
  const options = {
    analysis: await analyzeWithViews(connection, request),
    types: undefined,
    directory,
    fetching: { signal: new AbortController().signal },
    // Tracks the local copies of input files. They are deleted with the planner's directory, so the cache needs no size limit.
    used: new LocalFiles(directory, Number.POSITIVE_INFINITY).begin(),
  };
  const opened: QueryTable[] = [];
  for (const table of request.tables) opened.push(await openSource(services, connection, table, options));
  const { tables, empty } = separateEmpty(opened);
  const { functions = [] } = request;
  await declareFunctions(connection, functions);
  const { mismatch, ...bound } = await bindQuery(connection, request, { tables, empty });
  if (mismatch) return singleInstance("it can't be planned from its inputs alone");

  const query = { ...bound, tables, functions, planner: async () => planner };
  const { partBytes, capacity, allowsParts, wantsRowGroupPruning } = request;
  const reason = await dependsOnOrder(connection, inlineViews(request.sql, request.views ?? []));
  // Several threads would change the order too.
  if (reason)
    return { ...singleInstance(reason), size: capacity && containerFor(bytesRead(tables, new Map()), { ...capacity.largest, cpu: 1 }) };
  const needed = await pruneInput({ ...query, connection });
  const split = (partitions: number): Promise<StagedQuery> =>
    splitQuery({ ...query, needed: async () => needed }, partitions, allowsParts ? 'many' : 'one');
  const read = bytesRead(tables, needed);
  const bytes = capacity
    ? workBytes(
        read,
        [...needed.values()].reduce((sum, { rows }) => sum + rows, 0),
      )
    : read;
  const instances = Math.min(PARTITIONS_MAX, instancesFor(bytes, partBytes, capacity?.slots ?? 1));
  // One thread parses text and calls user-defined functions.
  const isThreaded =
    functions.length === 0 &&
    bytesRead(
      tables.filter(({ source }) => source.format === 'parquet'),
      needed,
    ) >
      read / 2;
  const size = capacity && containerFor(bytes, { ...capacity.largest, ...(functions.length > 0 && { cpu: 1 }) });
  const inOne = async (notes: string[] = []): Promise<TaskStages> => ({
    ...(wantsRowGroupPruning && { plan: (await split(1)).plan }),
    size,
    notes,
  });
  if (instances === 1) return inOne();

  const { plan, notes, canSpill } = await split(capacity ? Math.min(PARTITIONS_MAX, PARTITIONS_PER_INSTANCE * instances) : instances);
  if (plan.stages.every((stage) => stage.instances === 'one')) return inOne(notes);
  plan.partBytes = partBytes;
  if (!capacity || !size) return { plan, notes };
  const layout = chooseLayout({ plan, bytes, partBytes, instances, isThreaded, canSpill }, size, capacity);
  if (layout.kind === 'one') return inOne();
  if (layout.kind === 'unsplit') {
    const whole = (await split(1)).plan;
    whole.stages[0]!.unsplit = { threads: layout.threads };
    // A join that spills takes twice as long, so the memory of a large query is not rounded down.
    const memoryMiB = bytes > inputBytesFor(size) ? Math.floor(capacity.largest.memoryMiB) : size.memoryMiB;
    return { plan: whole, size: { ...size, memoryMiB }, notes: [] };
  }
  const shares = balancedRanges(Array(plan.partitions).fill(1), plan.partitions / instances);
  for (const stage of plan.stages) if (stage.instances === 'all' && stage.sends !== 'own') stage.shares = shares;
  return { plan, notes, size: containerFor(bytes / instances, { cpu: 1, memoryMiB: capacity.slotMiB }) };
}
