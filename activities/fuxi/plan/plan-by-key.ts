/** Plans the stages of a task with `cache.by` (core/plan/key-stages.ts). Failures: those of `planTask`. */

import { posix } from 'node:path';
import { heartbeat } from '@temporalio/activity';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import { joinNotes } from '../../../services/base/notes.ts';
import { formatCount, quantity } from '../../../services/base/units.ts';
import { attemptPath, NO_WINNER, outputDirectory, taskDirectory } from '../../../services/fuxi/contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import {
  callsStage,
  changesStage,
  DIGEST_COLUMNS,
  findKeyColumns,
  joinStage,
  type KeyColumns,
  type KeyStepRequest,
  keysStage,
  knownStage,
  stageNameOf,
} from '../../../services/fuxi/core/plan/key-stages.ts';
import type { PlannedTask, TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import { sourceTypesOf } from '../../../services/fuxi/core/plan/source-types.ts';
import type { KeptTask, Skipping } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { DEFINITION } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { winningAttempt } from '../../../services/fuxi/core/task-master/winners.ts';
import { attachmentsIn, rejectedDirectory, savedDirectory } from '../../../services/fuxi/files-contract.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { checkAdmitted } from '../admit/check-submitter.ts';
import { asReadFailure, refuse } from '../failures.ts';
import { type ListedFile, LOCATE_CONCURRENCY, locateFiles } from '../inputs/find-input.ts';
import { type FoundTable, findRejectedTable, findTaskTable, tableInputOf } from '../inputs/find-tables.ts';
import { storeInputVersions } from '../inputs/input-versions.ts';
import { contentHashOf, FINAL_ATTEMPT, rejectedFiles, tableFiles } from '../inputs/output-files.ts';
import { hiddenFileNotes, type TaskInputs } from '../inputs/task-inputs.ts';
import {
  callsHashOf,
  columnsHashOf,
  digestsHashOf,
  digestsIn,
  type EarlierKeys,
  findEarlierKeys,
  withSameCalls,
} from '../reuse/earlier-keys.ts';
import type { TaskPrograms } from '../reuse/program-hashes.ts';
import { describeSavedWork, GOES_ON, takeSavedWork, type WorkRequest } from '../reuse/saved-work.ts';
import { type ExaminedTask, ownInputNames } from '../reuse/task-key.ts';
import type { FuxiServices } from '../services.ts';
import { NO_INPUT, openTables, planTask, type TaskToPlan } from './plan-task.ts';
import { readStored, writeUniqueFile } from './store-plan.ts';

/** What the first planning has found. All stages read these versions, whatever changes in between. */
interface FixedInputs extends Pick<ExaminedTask, 'found' | 'versions'> {
  tables: Record<string, FoundTable>;
  key: KeyColumns;
  earlier: EarlierKeys | undefined;
}

/** Plans the task itself. Undefined if its input has no columns, and so no keys. @param because why it is not skipped */
export async function beginByKey(
  services: FuxiServices,
  request: TaskToPlan & { examined: ExaminedTask },
  keptRuns: readonly KeptTask[],
  because: string | undefined,
): Promise<PlannedTask | undefined> {
  const [{ pangu }, { runId, task, examined }] = [services, request];
  const { found, versions } = examined;
  checkAdmitted(found, request.admitted);
  const opened = (await openTables(services, request, found)).tables;
  const input = opened.input!;
  if (input.reading.columns.length === 0) return undefined;
  const key = findKeyColumns(task.cacheKey!, input.reading.columns);
  if (typeof key === 'string') throw refuse('InvalidJob', `"cache.by" of task ${task.name}: ${key}`);

  const sameCalls = withSameCalls(keptRuns, task, examined);
  const sameColumns = sameCalls.filter((kept) => kept.key.byKey!.columns === columnsHashOf(input.reading));
  const earlier = await findEarlierKeys(pangu, sameColumns, examined);
  const loss = sameColumns.length > 0 ? 'its earlier output is gone' : 'the columns of its input have changed';
  const tables = Object.entries(opened).map(([name, { files, format, reading }]) => [name, { files, format, reading }]);
  const fixed: FixedInputs = { found: { ...found, tables: {}, stored: {} }, versions, tables: Object.fromEntries(tables), key, earlier };
  const [notes, sourceTypes] = [joinNotes(...Object.values(opened)), sourceTypesOf(found.task, opened, found.definitions)];
  return {
    ...NO_INPUT,
    instances: 1,
    fingerprints: found.fingerprints,
    inputs: await storeInputVersions(pangu, runId, found),
    sourceTypes,
    byKey: await writeUniqueFile(pangu, `${taskDirectory(runId, stageNameOf(task.name, 'keys'))}/inputs`, JSON.stringify(fixed)),
    skipping: {
      ...(because && { because: earlier || sameCalls.length === 0 ? because : `${because}, and ${loss}` }),
      ...(examined.unversioned.length === 0 && { key: { versions, sourceTypes } }),
      ...(request.isFresh && { isFresh: true }),
      ...notes,
    },
    ...joinNotes(notes, hiddenFileNotes(found)),
  };
}

interface StepToPlan extends TaskToPlan, KeyStepRequest {
  /** The task's own plan, from `beginByKey`. */
  planned: PlannedTask;
  /** It reads the project's manifest, which only the calls need. */
  programs(): Promise<TaskPrograms>;
  saving: WorkRequest['saving'];
}

/** @returns the stages of this step only. Idempotent. */
export async function planKeyStep(services: FuxiServices, request: StepToPlan): Promise<TaskPlan> {
  const [{ pangu }, { runId, task, planned, step, done }] = [services, request];
  const fixed = await readStored<FixedInputs>(pangu, planned.byKey!);
  const input = fixed.tables.input!;
  const keys = async (): Promise<FoundTable> => digestTable(pangu, await tableFiles(pangu, runId, done.keys!));
  switch (step) {
    case 'keys': {
      const earlier = await digestTable(pangu, fixed.earlier?.digests ?? []);
      return planStage(services, request, keysStage(task, fixed.key, input.reading.columns), { input, earlier });
    }
    case 'changes':
      return planStage(services, request, changesStage(task, fixed.key, input.reading.columns), { input, keys: await keys() });
    case 'calls':
      return planCalls(services, request, fixed);
    case 'known': {
      const rejected = await findRejectedTable(services, runId, done.calls!);
      return planStage(services, request, knownStage(task), { keys: await keys(), rejected });
    }
    case 'join':
      return planJoin(services, request, fixed);
  }
}

const digestTable = async (pangu: PanguClient, files: readonly ListedFile[]): Promise<FoundTable> => ({
  files: await locateFiles(pangu, files),
  format: 'parquet',
  reading: { columns: DIGEST_COLUMNS },
});

const NOTHING_FOUND = {
  files: [],
  sideInputs: {},
  fileInputs: {},
  tables: {},
  stored: {},
  definitions: {},
  fingerprints: {},
  unversioned: [],
};

async function planStage(
  services: FuxiServices,
  { runId, task: { name }, earlier }: TaskToPlan,
  task: Task,
  opened: Record<string, FoundTable>,
  found: Omit<TaskInputs, 'task'> = NOTHING_FOUND,
): Promise<Required<TaskPlan>> {
  const { tasks, stages } = await planTask(services, { runId, task, found: { ...found, task }, opened, ...(earlier && { earlier }) });
  return { tasks, stages: { [name]: stages?.[task.name] ?? [encodeTask(task)] } };
}

async function planCalls(services: FuxiServices, request: StepToPlan, { found, versions, tables, key }: FixedInputs): Promise<TaskPlan> {
  const [{ pangu }, { runId, task, planned, programs, saving, done }] = [services, request];
  const names = key.map(({ name }) => name);
  const stage = callsStage(task, names, done.keys!.rows);
  const { files, format, reading } = await findTaskTable(services, runId, done.changes!);
  const plan = await planStage(services, request, stage, { ...tables, input: { files, format, reading } }, found);
  const { bound, inputRights, skipping } = planned;
  const calls = Object.assign(plan.tasks[stage.name]!, bound && { bound }, inputRights && { inputRights });
  if (!skipping!.key) return plan;
  // A journal names rows by their positions.
  const rows = contentHashOf(await tableFiles(pangu, runId, done.changes!)) ?? runId;
  const others = Object.entries(versions).filter(([name]) => !ownInputNames(task).includes(name));
  const examined = {
    programs: await programs(),
    versions: { ...Object.fromEntries(others), [DEFINITION]: callsHashOf(task), 'its new and changed rows': rows },
  };
  const work = { runId, task: stage, examined, isFresh: skipping!.isFresh, saving };
  const saved = await takeSavedWork(pangu, work);
  const because = saved ? GOES_ON : work.isFresh ? undefined : await describeSavedWork(pangu, work);
  calls.skipping = { savedWork: saved ? 'found' : 'none', ...(because && { because }) };
  return plan;
}

async function planJoin(services: FuxiServices, request: StepToPlan, { tables, key, ...fixed }: FixedInputs): Promise<TaskPlan> {
  const [{ pangu, sql }, { runId, task, planned, done }] = [services, request];
  const [all, changed] = [done.keys!.rows, done.changes!.rows];
  const earlier = changed < all ? fixed.earlier : undefined;
  const earlierFiles = await locateFiles(pangu, earlier?.table ?? []);
  const newFiles = await locateFiles(pangu, done.calls ? await tableFiles(pangu, runId, done.calls) : []);
  const merged = await sql
    .readTaskTable(tableInputOf([...earlierFiles, ...newFiles], 'parquet'), () => heartbeat())
    .catch((error) => {
      throw asReadFailure(error, `the table of ${task.name}${earlier ? ', with the rows of its unchanged keys' : ''}: `);
    });
  const digests = await keepDigests(pangu, runId, task.name, done.known ?? done.keys!);
  if (done.known) await takeRejected(pangu, runId, task.name, done.calls!);

  const reading = { columns: merged.columns, ...(merged.isEmpty && { isEmpty: merged.isEmpty }) };
  const stage = joinStage(task, done.known ? 'known' : done.calls ? 'calls' : 'changes', key, reading.columns);
  const opened = Object.entries<FoundTable>({
    earlier: { files: earlierFiles, format: 'parquet', reading },
    calls: { files: newFiles, format: 'parquet', reading },
    keys: await digestTable(pangu, digests),
  });
  const plan = await planStage(services, request, stage, Object.fromEntries(opened.filter(([name]) => name in stage.inputs)));

  const { fingerprints, inputs, sourceTypes, programs, bound } = planned;
  const { because, key: taskKey } = planned.skipping!;
  const byKey = {
    calls: callsHashOf(task),
    inputNames: ownInputNames(task),
    columns: columnsHashOf(tables.input!.reading),
    digests: digestsHashOf(digests),
  };
  const skipping: Skipping = {
    ...planned.skipping,
    ...(because && {
      because: `${because}; ${formatCount(all - changed)} of ${quantity(all, 'key')} skipped${earlier ? ': unchanged' : ''}`,
    }),
    ...(taskKey && { key: { ...taskKey, byKey } }),
    ...(earlier && { calls: { files: 0, directories: [], used: earlier.used } }),
  };
  const last = plan.tasks[task.name]!;
  plan.tasks[task.name] = {
    ...last,
    ...joinNotes(planned, last),
    fingerprints,
    inputs,
    sourceTypes,
    programs,
    bound,
    skipping,
  } as PlannedTask;
  return plan;
}

/** Moves the digests to the task's attachments, which are kept with its table. */
async function keepDigests(pangu: PanguClient, runId: string, task: string, { task: stage, winners }: TaskTable): Promise<ListedFile[]> {
  const to = attachmentsIn(savedDirectory(runId, task), 'keys');
  await pangu.mkdir(to, { recursive: true });
  const written = [...Array(winners.instances).keys()].filter((instance) => winningAttempt(winners, instance) !== NO_WINNER);
  await inParallel(written, LOCATE_CONCURRENCY, (instance) => {
    const from = attemptPath(outputDirectory(runId, stage, 0), instance, winningAttempt(winners, instance));
    return pangu.rename(from, `${to}/${posix.basename(from)}`).catch(ignoreCodes('ENOENT'));
  });
  const digests = await digestsIn(pangu, savedDirectory(runId, task));
  if (digests.length !== written.length) throw refuse('StorageFailed', `${stage} has lost a part of its output; run the job again`);
  return digests;
}

/** The rejected keys of the calls become those of the task, because a retry knows no stages. */
async function takeRejected(pangu: PanguClient, runId: string, task: string, calls: TaskTable): Promise<void> {
  const to = rejectedDirectory(runId, task);
  await pangu.mkdir(to, { recursive: true });
  const moved = new Set((await entriesOf(pangu, to)).map(({ path }) => posix.basename(path)));
  for (const { path, instance } of await rejectedFiles(pangu, runId, calls)) {
    const target = attemptPath(to, instance, FINAL_ATTEMPT);
    if (!moved.has(posix.basename(target))) await pangu.rename(path, target);
  }
}
