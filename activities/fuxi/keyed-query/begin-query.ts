/** Plans a query with `cache.by` that is not skipped: as a whole, or up to the stage that finds its changed keys. */

import { joinNotes, withoutNotes } from '../../../services/base/notes.ts';
import { jobDirectory, taskDirectory } from '../../../services/fuxi/contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import { helperResources } from '../../../services/fuxi/core/document/helper-task.ts';
import { tablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import { tablePositionOf } from '../../../services/fuxi/core/document/job.ts';
import { keysStageOf } from '../../../services/fuxi/core/plan/keyed-query-stages.ts';
import type { PlannedTask, TaskPlan } from '../../../services/fuxi/core/plan/planned-job.ts';
import { sourceTypesOf } from '../../../services/fuxi/core/plan/source-types.ts';
import {
  type KeptTask,
  type Reuse,
  type Skipping,
  VERSION_LISTS_DIRECTORY,
  winnersOfReuse,
} from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import type { CheckedKey, InputFiles, KeyCheck, WholeQuery } from '../../../services/fuxi/keyed-query-contract.ts';
import type { SqlProgram } from '../../../services/fuxi/query-contract.ts';
import { planKeySearch } from '../../../services/odps/client.ts';
import { checkAdmitted } from '../admit/check-submitter.ts';
import { refuse } from '../failures.ts';
import { type FoundTable, findTaskTable } from '../inputs/find-tables.ts';
import { hiddenFileNotes } from '../inputs/find-task-inputs.ts';
import { findCapacity } from '../plan/find-capacity.ts';
import { NO_INPUT, openTables, planTask } from '../plan/plan-task.ts';
import { storeIfLarge, writeUniqueFile } from '../plan/store-plan.ts';
import { planWriter } from '../publish/load-task-table.ts';
import { recordInputs } from '../record/observe-inputs.ts';
import { reuseAll } from '../reuse/find-reusable.ts';
import type { SkippableTask } from '../reuse/plan-or-skip.ts';
import type { FuxiServices } from '../services.ts';
import { checkQuery } from './check-query.ts';
import { type FoundChanges, findChanges, type PresentQuery } from './find-changes.ts';
import { asLoaded, filesOf, recordFiles } from './input-files.ts';

/** What the first planning has found. All stages read these versions, whatever changes in between. */
export interface FixedQuery extends Pick<PresentQuery, 'checked' | 'tables'> {
  program: SqlProgram;
  /** The earlier result. `isStored`: these are the files of the task's SQL table. */
  earlier: { reuse: Reuse; table: FoundTable; isStored: boolean };
}

/** @param because why it is not skipped. Failures: those of `planTask`. */
export async function beginKeyedQuery(
  services: FuxiServices,
  request: SkippableTask,
  keptRuns: readonly KeptTask[],
  because: string | undefined,
): Promise<TaskPlan> {
  const { pangu } = services;
  const { runId, task, examined } = request;
  const { found, versions } = examined;
  checkAdmitted(found, request.admitted);
  const { tables: opened } = await openTables(services, request, found);
  const checked = await checkOpened(services, request, opened);
  if ('problem' in checked) throw refuse('InvalidJob', `"cache.by" of task ${task.name}: ${checked.problem}`);

  const { plan, inputFiles } =
    'whyWhole' in checked
      ? {
          plan: await planWhole(services, request, opened, { because: checked.whyWhole, isAlways: !hasEmptyInput(opened) }),
          inputFiles: {},
        }
      : await planChecked(services, request, { checked, opened, keptRuns });

  const planned = plan.tasks[task.name]!;
  const sourceTypes = sourceTypesOf(found.task, opened, found.definitions);
  const skipping: Skipping = {
    ...(because && { because }),
    ...(request.isFresh && { isFresh: true }),
    ...withoutNotes(planned, hiddenFileNotes(found)),
  };
  const path = `${jobDirectory(runId)}/${VERSION_LISTS_DIRECTORY}/${task.name}.files`;
  if (examined.unversioned.length === 0) skipping.key = { versions, sourceTypes, inputFiles: await storeIfLarge(pangu, path, inputFiles) };
  plan.tasks[task.name] = { ...planned, ...(await recordInputs(pangu, runId, found)), sourceTypes, skipping };
  return plan;
}

/** Such a table has never had a row that could show its types. */
const hasEmptyInput = (opened: Record<string, FoundTable>): boolean =>
  Object.values(opened).some(({ reading }) => reading.isEmpty || reading.columns.length === 0);

async function checkOpened(
  services: FuxiServices,
  { examined, keyed }: SkippableTask,
  opened: Record<string, FoundTable>,
): Promise<KeyCheck> {
  if (hasEmptyInput(opened)) return { whyWhole: 'one of its inputs has no rows' };
  const columns = Object.entries(opened).map(([name, { reading }]) => [name, reading.columns]);
  const checked = await checkQuery(services, examined.found.task, Object.fromEntries(columns));
  return 'inputs' in checked && keyed!.whyKeepsOrder ? { whyWhole: keyed!.whyKeepsOrder } : checked;
}

function whyNotByKey({ keyed, isFresh, examined }: SkippableTask): string | undefined {
  if (isFresh) return 'a fresh run was asked for';
  if (examined.unversioned.length > 0) return 'it is not known whether its other inputs have changed';
  return keyed!.whyWhole;
}

async function planChecked(
  services: FuxiServices,
  request: SkippableTask,
  { checked, opened, keptRuns }: { checked: CheckedKey; opened: Record<string, FoundTable>; keptRuns: readonly KeptTask[] },
): Promise<{ plan: TaskPlan; inputFiles: Record<string, InputFiles> }> {
  const { examined, kept } = request;
  const { sources } = request.keyed!;
  const tables = { ...opened };
  const inputFiles: Record<string, InputFiles> = {};
  for (const name of Object.keys(checked.inputs)) {
    const source = tablesOf(examined.found.task)[name]!;
    if (source.kind === 'task') tables[name] = await asLoaded(services, opened[name]!, sources[source.task]);
    inputFiles[name] = await recordFiles(services.pangu, tables[name]!);
  }
  const query = { examined, checked, tables, sources, keptDirectory: kept!.directory };
  const changes = whyNotByKey(request) ?? (await findChanges(services, query, keptRuns));
  if (typeof changes === 'string') return { plan: await planWhole(services, request, opened, { because: changes }), inputFiles };
  return { plan: await planKeys(services, request, query, changes), inputFiles };
}

async function planWhole(
  services: FuxiServices,
  request: SkippableTask,
  opened: Record<string, FoundTable>,
  why: Omit<WholeQuery, 'way'>,
): Promise<TaskPlan> {
  const plan = await planTask(services, { ...request, found: request.examined.found, opened });
  plan.tasks[request.task.name]!.queryWay = { way: 'whole', ...why };
  return plan;
}

async function planKeys(
  services: FuxiServices,
  { runId, task, examined, admitted }: SkippableTask,
  { checked, tables }: PresentQuery,
  { earlier: kept, inputs }: FoundChanges,
): Promise<TaskPlan> {
  const { pangu } = services;
  const reuse = await reuseAll(pangu, runId, task.name, kept, examined.programs);
  const winners = winnersOfReuse({ ...NO_INPUT, instances: kept.counts.instances, skipping: { reuse } });
  const table = await findTaskTable(services, runId, { task: task.name, position: tablePositionOf(task), winners, reused: reuse.files });
  const earlier = { files: filesOf(table), columns: keyColumnsIn(table, checked), rows: kept.counts.recordsOut };

  const stage = { ...keysStageOf(task), resources: helperResources(task) };
  const directory = `${taskDirectory(runId, stage.name)}/found`;
  const search = planKeySearch({ key: checked.key, inputs, earlier }, directory);
  const writer = { runId, loaded: { table: task.name, directory }, writer: encodeTask(stage) };
  const keys = await planWriter(pangu, writer, search, await findCapacity(services, stage.resources));

  const program = examined.found.task.program as SqlProgram;
  const fixed: FixedQuery = { checked, tables, program, earlier: { reuse, table, isStored: kept.files.storedRows !== undefined } };
  const planned: PlannedTask = {
    ...NO_INPUT,
    instances: 1,
    byKey: await writeUniqueFile(pangu, `${directory}/inputs`, JSON.stringify(fixed)),
    ...(admitted && { admitted }),
    ...joinNotes(...Object.values(tables), hiddenFileNotes(examined.found)),
  };
  // Until its last stage is planned, the task stands in for it.
  return { tasks: { [task.name]: planned, [stage.name]: keys.planned }, stages: { [task.name]: [keys.task, encodeTask(task)] } };
}

const keyColumnsIn = ({ reading }: FoundTable, { key }: CheckedKey): FoundTable['reading']['columns'] =>
  key.map(({ name }) => reading.columns.find((column) => column.name === name)!);
