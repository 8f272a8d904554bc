/** Plans the stages of a function with `cache.by` that read and write the call cache (core/plan/cache-stages.ts). */

import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import type { GivenJournals } from '../../../services/fuxi/cache-contract.ts';
import {
  adoptStage,
  hitsStage,
  mergeStage,
  missesStage,
  recoverStage,
  restoreStage,
  SEGMENT_COLUMNS,
  segmentsStage,
  storeStage,
} from '../../../services/fuxi/core/plan/cache-stages.ts';
import { calledStep, type KeyStep, lastStep } from '../../../services/fuxi/core/plan/key-stages.ts';
import type { TaskPlan } from '../../../services/fuxi/core/plan/planned-job.ts';
import { type CacheEntry, segmentsToMerge } from '../../../services/fuxi/core/reuse/call-cache.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import { refuse } from '../failures.ts';
import { locateFiles } from '../inputs/find-input.ts';
import { type FoundTable, findRejectedTable } from '../inputs/find-tables.ts';
import { CallCache, type Segment } from '../reuse/call-cache.ts';
import type { EarlierKeys } from '../reuse/earlier-keys.ts';
import { readSmallTable } from '../run/read-rows.ts';
import type { FuxiServices } from '../services.ts';
import { describeSegment, segmentIdOf } from './add-segment.ts';
import {
  digestTable,
  type FixedInputs,
  filesOfStep,
  keyedTable,
  planFunctionStage,
  planStage,
  type StepToPlan,
  stepsDirectory,
  tableOfStep,
} from './key-step.ts';
import { writeUniqueFile } from './store-plan.ts';

interface CacheStep {
  services: FuxiServices;
  request: StepToPlan;
  fixed: FixedInputs;
  cache: CallCache;
}

const NO_STAGE: TaskPlan = { tasks: {} };

/** The steps that may have work. */
export async function beginCacheSteps(cache: CallCache, earlier: EarlierKeys | undefined): Promise<KeyStep[]> {
  await cache.markUsed();
  const hasJournals = (await cache.journals()).length > 0;
  const steps: Partial<Record<KeyStep, boolean>> = {
    recover: hasJournals,
    hits: hasJournals || (await cache.segments()).length > 0,
    store: true,
    // Each trial would do it again, because none replaces the earlier table.
    adopt: earlier !== undefined && !earlier.isCached && !cache.isOfTrial,
    merge: segmentsToMerge(await cache.ownSegments()).length > 0,
  };
  return (Object.keys(steps) as KeyStep[]).filter((step) => steps[step]);
}

/** Undefined if something that the calls see has no version. */
export async function cacheOfStep({ pangu }: FuxiServices, request: StepToPlan, fixed: FixedInputs): Promise<CallCache | undefined> {
  const { runId, task, planned, programs, kept } = request;
  if (!planned.skipping!.key) return undefined;
  return CallCache.open(pangu, runId, task, { versions: fixed.versions, programs: await programs() }, kept);
}

const PLANNERS = {
  recover: planRecover,
  hits: planHits,
  segments: planSegments,
  restore: planRestore,
  misses: planMisses,
  store: planStore,
  adopt: planAdopt,
  merge: planMerge,
} as const;

export async function planCacheStep(
  services: FuxiServices,
  request: StepToPlan & { step: keyof typeof PLANNERS },
  fixed: FixedInputs,
): Promise<TaskPlan> {
  return PLANNERS[request.step]({ services, request, fixed, cache: (await cacheOfStep(services, request, fixed))! });
}

/** The files that the calls of the restored results may have read. */
export async function readsOfHits(services: FuxiServices, request: StepToPlan, fixed: FixedInputs): Promise<UsedFiles | undefined> {
  const cache = (await cacheOfStep(services, request, fixed))!;
  return cache.usedBy(await cache.segments());
}

const pathsOf = (entries: readonly CacheEntry[]): string[] => entries.map(({ path }) => path);
const filesOf = (segments: readonly Segment[]): Segment['files'] => segments.flatMap(({ files }) => files);

async function planRecover({ services, request, fixed, cache }: CacheStep): Promise<TaskPlan> {
  const { pangu } = services;
  const journals = await cache.journals();
  const instances: GivenJournals['instances'] = [];
  for (const { path, journal } of journals)
    for (const entry of await entriesOf(pangu, path)) if (/\/\d+$/.test(entry.path)) instances.push({ directory: entry.path, ...journal! });
  if (instances.length === 0) return NO_STAGE;
  const tag = await describeSegment(pangu, request, cache, { ...cache.describe(cache.usedBy(journals)), replaces: pathsOf(journals) });
  const given: GivenJournals = { reads: pathsOf(journals), tag, instances };
  const path = await writeUniqueFile(pangu, `${stepsDirectory(request)}/journals`, JSON.stringify(given));
  return planFunctionStage(services, request, fixed, recoverStage(request.task, fixed.key, path, instances.length));
}

async function planHits({ services, request, cache }: CacheStep): Promise<TaskPlan> {
  const files = filesOf(await cache.withFiles(await cache.segments()));
  if (files.length === 0) return NO_STAGE;
  const known: FoundTable = { files: await locateFiles(services.pangu, files), format: 'parquet', reading: { columns: SEGMENT_COLUMNS } };
  return planStage(services, request, hitsStage(request.task), { changes: await tableOfStep(services, request, 'changes'), cache: known });
}

async function planSegments({ services, request }: CacheStep): Promise<TaskPlan> {
  return planStage(services, request, segmentsStage(request.task), { hits: await tableOfStep(services, request, 'hits') });
}

/** Failure: KeptOutputLost. */
async function planRestore({ services, request, cache }: CacheStep): Promise<TaskPlan> {
  const { task, done } = request;
  const count = done.segments!.rows;
  if (count === 0) return NO_STAGE;
  const rows = await readSmallTable(services, await tableOfStep(services, request, 'segments'), count);
  const ids = new Set(rows!.map(({ segment }) => segment));
  // Another run may have replaced one of them since the lookup.
  const segments = await cache.withFiles((await cache.all()).filter(({ path }) => ids.has(segmentIdOf(path))));
  if (segments.length < count) throw refuse('KeptOutputLost', `cached results of ${task.name} were removed while this run used them`);
  const tables = { cache: await keyedTable(services, task.name, filesOf(segments)), hits: await tableOfStep(services, request, 'hits') };
  return planStage(services, request, restoreStage(task), tables);
}

async function planMisses({ services, request }: CacheStep): Promise<TaskPlan> {
  const tables = { changes: await tableOfStep(services, request, 'changes'), hits: await tableOfStep(services, request, 'hits') };
  return planStage(services, request, missesStage(request.task, lastStep(request)), tables);
}

async function planStore({ services, request, fixed, cache }: CacheStep): Promise<TaskPlan> {
  const { runId, task, done } = request;
  const tag = await describeSegment(services.pangu, request, cache, {
    ...cache.describe(done.calls!.used),
    replaces: await cache.outdated(),
  });
  const called = await tableOfStep(services, request, calledStep(request));
  const calls = await keyedTable(services, task.name, await filesOfStep(services.pangu, request, 'calls'));
  const stage = storeStage(task, lastStep(request), tag, fixed.key, { called: called.reading.columns, calls: calls.reading.columns });
  const rejected = await findRejectedTable(services, runId, done.calls!);
  return planStage(services, request, stage, { called, rejected, ...('calls' in stage.inputs && { calls }) });
}

async function planAdopt({ services, request, fixed, cache }: CacheStep): Promise<TaskPlan> {
  const { pangu } = services;
  const { task } = request;
  const tag = await describeSegment(pangu, request, cache, cache.describe(fixed.earlier!.used));
  const input = fixed.tables.input!;
  const earlier = await keyedTable(services, task.name, fixed.earlier!.table);
  const stage = adoptStage(task, lastStep(request), tag, fixed.key, { input: input.reading.columns, earlier: earlier.reading.columns });
  const keys = await digestTable(pangu, await filesOfStep(pangu, request, 'keys'));
  return planStage(services, request, stage, { input, keys, ...('earlier' in stage.inputs && { earlier }) });
}

async function planMerge({ services, request, cache }: CacheStep): Promise<TaskPlan> {
  const chosen = segmentsToMerge(await cache.ownSegments());
  const segments = await cache.withFiles(chosen);
  if (filesOf(segments).length === 0) return NO_STAGE;
  const description = { ...cache.describe(cache.usedBy(segments)), replaces: pathsOf(chosen) };
  const tag = await describeSegment(services.pangu, request, cache, description);
  const tables = { cache: await keyedTable(services, request.task.name, filesOf(segments)) };
  return planStage(services, request, mergeStage(request.task, lastStep(request), tag), tables);
}
