/** Tells how many keys a function with `cache.by` would get in a run now. It changes nothing. */

import { vectorAt } from '../../../services/base/deletion-vectors.ts';
import { tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { waitsForInput } from '../../../services/fuxi/core/document/task-graph.ts';
import { countKeysSql, SEGMENT_COLUMNS } from '../../../services/fuxi/core/plan/cache-stages.ts';
import { findKeyColumns } from '../../../services/fuxi/core/plan/key-stages.ts';
import { type KeptScope, type KeptTask, recordsOfVersion } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { bytesOfFiles } from '../../../services/fuxi/files-contract.ts';
import type { KeyForecast } from '../../../services/fuxi/forecast-contract.ts';
import { heartbeat, withHeartbeats } from '../../heartbeats.ts';
import { plannedFileOf } from '../inputs/find-input.ts';
import { type FoundTable, findRejectedTable, findTaskTable, readTableFiles, tableInputOf } from '../inputs/find-tables.ts';
import { digestTable } from '../plan/key-step.ts';
import { wholeSplits } from '../plan/plan-tables.ts';
import type { TaskPrograms } from '../record/observe-program.ts';
import { type ExaminedTask, examineTask } from '../record/observe-task.ts';
import type { FuxiServices } from '../services.ts';
import { CallCache } from './call-cache.ts';
import { digestsIn, findEarlierKeys, withComparedInput, withSameCalls, withSameColumns } from './earlier-keys.ts';

/** The worker fetches these itself, since a forecast has no tasks. */
const COUNTED_BYTES_MAX = { input: 64 << 20, cache: 256 << 20 };

export interface KeyForecastRequest {
  runId: string;
  task: Task;
  programs: TaskPrograms;
  /** Absent if the task's main input is not known yet. */
  examined: ExaminedTask | undefined;
  keptRuns: readonly KeptTask[];
  scope: KeptScope;
}

export async function forecastKeys(services: FuxiServices, request: KeyForecastRequest): Promise<KeyForecast> {
  const { runId, task, keptRuns, scope } = request;
  const examined = request.examined ? withComparedInput(request.examined, runId) : await examineWithoutRows(services, request);
  if (!examined) return { runs: 'unknown' };
  const cache = examined.unversioned.length === 0 ? CallCache.open(services.pangu, runId, task, examined, scope) : undefined;
  const earlierRuns = cache && !cache.isFresh ? withSameCalls(keptRuns, task, examined) : [];
  const hasJournals = cache !== undefined && (await cache.journals()).length > 0;
  const hasResults = earlierRuns.length > 0 || hasJournals || (cache !== undefined && (await cache.segments()).length > 0);
  const runs = hasResults ? 'changed' : 'all';

  const input = request.examined && (await openInput(services, request, request.examined));
  const counts = input && (await countKeys(services, task, input, { examined, cache, earlierRuns }));
  if (counts) return { runs, counts: { ...counts, ...(hasJournals && { isUpperBound: true }) } };
  if (hasResults) return { runs };
  return { runs, rows: input && (await countRows(services, input)), lastKeys: keptRuns[0] && (await keysOfRun(services, keptRuns[0])) };
}

/** Undefined if the calls see something that an earlier task has yet to make. */
async function examineWithoutRows(
  services: FuxiServices,
  { runId, task, programs }: KeyForecastRequest,
): Promise<ExaminedTask | undefined> {
  const { input: _rows, ...inputs } = task.inputs;
  const { mirrors, afterChecks: _checks, ...others } = task;
  const withoutRows = { ...others, inputs, ...(mirrors && Object.keys(inputs).length > 0 && { mirrors }) };
  return waitsForInput(withoutRows) ? undefined : examineTask(services, runId, withoutRows, programs);
}

async function openInput(
  services: FuxiServices,
  { runId, task }: KeyForecastRequest,
  { found, predecessors }: ExaminedTask,
): Promise<FoundTable | undefined> {
  const source = tablesOf(task).input!;
  // A run first loads or mirrors such a table.
  if (source.kind === 'sql' && (task.mirrors || task.pendingLoads)) return undefined;
  if (source.kind !== 'task') return readTableFiles(services, found.task, 'input', found.tables.input!);
  return (source.isRejected ? findRejectedTable : findTaskTable)(services, runId, predecessors!.tables[source.task]!);
}

/** Undefined for a large input, and for one that a run would fail on. */
async function countKeys(
  { pangu, sql }: FuxiServices,
  task: Task,
  input: FoundTable,
  { examined, cache, earlierRuns }: { examined: ExaminedTask; cache: CallCache | undefined; earlierRuns: readonly KeptTask[] },
): Promise<KeyForecast['counts']> {
  const key = findKeyColumns(task.cacheKey!, input.reading.columns);
  if (typeof key === 'string' || bytesOfFiles(input.files) > COUNTED_BYTES_MAX.input) return undefined;
  const sameColumns = withSameColumns(earlierRuns, input);
  const earlier = await digestTable(pangu, (await findEarlierKeys(pangu, sameColumns, examined))?.digests ?? []);
  const segments = cache ? await cache.withFiles(await cache.segments()) : [];
  const files = segments.flatMap((segment) => segment.files.map((file) => plannedFileOf(file, [])));
  if (bytesOfFiles(files) > COUNTED_BYTES_MAX.cache) return undefined;
  const tables: Record<string, FoundTable> = { input, earlier, cache: { files, format: 'parquet', reading: { columns: SEGMENT_COLUMNS } } };
  const given = Object.entries(tables).map(([name, { files, format, reading }]) => ({
    name,
    format,
    splits: wholeSplits(files, reading),
  }));
  const [row] = (await withHeartbeats(() => sql.query(countKeysSql(key, input.reading.columns), given))) ?? [];
  return row && { all: Number(row.keys), called: Number(row.called) };
}

async function countRows({ sql }: FuxiServices, { files, format }: FoundTable): Promise<number | undefined> {
  if (format !== 'parquet' || files.some(({ path }) => vectorAt(path))) return undefined;
  const groups = await sql.rowGroups(tableInputOf(files, format), () => heartbeat());
  return groups.flat().reduce((sum, { rows }) => sum + rows, 0);
}

async function keysOfRun({ pangu }: FuxiServices, { files }: KeptTask): Promise<number | undefined> {
  const digests = await digestsIn(pangu, files.directories[0]!);
  return digests.length === 0 ? undefined : digests.reduce((sum, { version }) => sum + recordsOfVersion(version!), 0);
}
