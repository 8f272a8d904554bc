/** The activities between the stages of a query with `cache.by` (core/plan/keyed-query-stages.ts). All are idempotent. Failures: StorageFailed. */

import { joinNotes } from '../../../services/base/notes.ts';
import { quotedName } from '../../../services/base/sql-quote.ts';
import { decodeTask, type EncodedTask, encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import {
  CHANGED_KEYS,
  changedKeyColumns,
  keyTextSql,
  listingStage,
  newStage,
  nullsStage,
  ROW_STAGES,
  type RowStage,
  resultStage,
  wholeNameOf,
} from '../../../services/fuxi/core/plan/keyed-query-stages.ts';
import type { PlannedTask, TaskPlan, TaskTable } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { Reuse, StagedChanges } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { bytesOfFiles } from '../../../services/fuxi/files-contract.ts';
import type { ChangedKeys, QueryWay } from '../../../services/fuxi/keyed-query-contract.ts';
import type { LoadedTable } from '../../../services/fuxi/tables-contract.ts';
import type { BegunLoad } from '../../../services/fuxi/writes-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure } from '../failures.ts';
import { columnsHashOf } from '../hash.ts';
import { locateFiles } from '../inputs/find-input.ts';
import { type FoundTable, rowsToLoad } from '../inputs/find-tables.ts';
import { outputFiles, tableFiles } from '../inputs/output-files.ts';
import { withMaskedFailures } from '../mask-secrets.ts';
import { keyedTable, planStage } from '../plan/key-step.ts';
import { NO_INPUT } from '../plan/plan-task.ts';
import { readStored } from '../plan/store-plan.ts';
import { loadRows, type TaskLoad } from '../publish/load-task-table.ts';
import { storeReuse } from '../reuse/find-reusable.ts';
import type { FuxiServices } from '../services.ts';
import type { FixedQuery } from './begin-query.ts';
import { filesOf } from './input-files.ts';

export interface QueryStepRequest extends Pick<Task, 'isUnsized'> {
  madeBy: Reuse['madeBy'];
  task: EncodedTask;
  /** The task's own plan, from `beginKeyedQuery`. */
  planned: PlannedTask;
  /** The tables of the stages that have run. */
  done: { keys: TaskTable } & Partial<Record<RowStage, TaskTable>>;
}

/** The next stages. Without any, the query must run whole. */
export interface QueryStep extends TaskPlan {
  taken: QueryWay;
}

interface Step extends Omit<QueryStepRequest, 'task'>, FixedQuery {
  services: FuxiServices;
  runId: string;
  task: Task;
  keys: ChangedKeys;
}

type KeysStep = Step & { keys: Exclude<ChangedKeys, { whyWhole: string }> };

/** Only `planChangedRows` can find that the query must run whole. */
function withKeys({ keys, ...step }: Step): KeysStep {
  if ('whyWhole' in keys) throw new Error(`${step.task.name} has no changed keys: ${keys.whyWhole}`);
  return { ...step, keys };
}

const whole = (because: string): QueryStep => ({ tasks: {}, taken: { way: 'whole', because } });
const takenBy = ({ keys: { count, hasNulls } }: KeysStep): QueryWay => ({ way: 'keys', count, hasNulls });

export function createQuerySteps(services: FuxiServices) {
  const { pangu } = services;
  async function open({ task, isUnsized, ...request }: QueryStepRequest): Promise<Step> {
    const { runId } = request.madeBy;
    const [output] = await outputFiles(pangu, runId, request.done.keys);
    const keys = await readStored<ChangedKeys>(pangu, output!.path);
    const fixed = await readStored<FixedQuery>(pangu, request.planned.byKey!);
    return { ...request, ...fixed, services, runId, keys, task: { ...decodeTask(task), isUnsized } };
  }
  const take = <Result>(request: QueryStepRequest, plan: (step: Step) => Promise<Result>): Promise<Result> =>
    withHeartbeats(async () => plan(await open(request))).catch((error) =>
      Promise.reject(asJobFailure(error, `planning ${request.task.name}`)),
    );

  return {
    /** Plans the stages that compute the new rows, or the last stage if no key has changed. */
    planChangedRows: (request: QueryStepRequest): Promise<QueryStep> =>
      take(request, async (step) => ('whyWhole' in step.keys ? whole(step.keys.whyWhole) : planRows(withKeys(step)))),
    /** Begins a load with only the new rows. Undefined unless the task's SQL table has the earlier result, and can take the changes alone. */
    loadChangedRows: withMaskedFailures(
      services,
      ({ load, ...request }: QueryStepRequest & { load: TaskLoad }) => take(request, (step) => loadChanges(withKeys(step), load)),
      ({ load }) => load.table.secrets,
    ),
    /** Plans the last stage. @param loaded the finished load of the changes, if there is one */
    planKeyedResult: (request: QueryStepRequest, loaded?: LoadedTable): Promise<QueryStep> =>
      take(request, async (step) => (loaded && (await planListing(withKeys(step), loaded))) ?? planResult(withKeys(step))),
  };
}

async function keysTable({ services, keys, checked }: KeysStep): Promise<FoundTable> {
  return { files: await locateFiles(services.pangu, keys.files), format: 'parquet', reading: { columns: changedKeyColumns(checked.key) } };
}

/** Each of its stages gets the task's rights to its inputs. */
async function planQueryStage(
  { services, runId, task, planned: { inputRights } }: Step,
  stage: Task,
  opened: Record<string, FoundTable>,
): Promise<Required<TaskPlan>> {
  const plan = await planStage(services, { runId, task }, stage, opened);
  if (inputRights) for (const each of Object.values(plan.tasks)) each.inputRights = inputRights;
  return plan;
}

async function planRows(step: KeysStep): Promise<QueryStep> {
  const { task, keys, checked, program, tables } = step;
  if (keys.count === 0 && !keys.hasNulls) return planUnchanged(step);
  const plans: Required<TaskPlan>[] = [];
  if (keys.count > 0) {
    const columns = Object.entries(tables).map(([name, { reading }]) => [name, reading.columns]);
    const renamed = Object.entries(tables).map(([name, table]) => [wholeNameOf(checked, name), table]);
    const opened = { ...Object.fromEntries(renamed), [CHANGED_KEYS]: await keysTable(step) };
    plans.push(await planQueryStage(step, newStage(task, program, checked, Object.fromEntries(columns)), opened));
  }
  if (keys.hasNulls) plans.push(await planQueryStage(step, nullsStage(task, program, checked, Object.keys(tables)), tables));
  return {
    taken: takenBy(step),
    tasks: Object.assign({}, ...plans.map(({ tasks }) => tasks)),
    stages: { [task.name]: plans.flatMap(({ stages }) => stages[task.name]!) },
  };
}

const rowStagesOf = ({ done }: Step): RowStage[] => ROW_STAGES.filter((stage) => done[stage]);

/** Undefined if its columns are not those of the earlier result. */
async function addedTable(step: Step): Promise<FoundTable | undefined> {
  const { services, runId, task, done, earlier } = step;
  const files = await Promise.all(rowStagesOf(step).map((stage) => tableFiles(services.pangu, runId, done[stage]!)));
  const added = await keyedTable(services, task.name, files.flat());
  return columnsHashOf(added.reading) === columnsHashOf(earlier.table.reading) ? added : undefined;
}

async function loadChanges(step: KeysStep, load: TaskLoad): Promise<BegunLoad | undefined> {
  const { services, earlier, checked, keys } = step;
  const added = earlier.isStored && (await addedTable(step));
  if (!added) return undefined;
  const rows = rowsToLoad({ ...added, program: load.table.program });
  const key = checked.key.map(({ name }) => name);
  const stale = { key, keySql: keyTextSql(key.map((name) => `earlier.${quotedName(name)}`)), files: keys.files, hasValues: true } as const;
  const begun = await loadRows(services, load, rows, {
    changes: { paths: earlier.table.files.map(({ path }) => path), stale, added: filesOf(rows) },
  });
  return begun.isChange ? begun : undefined;
}

/** Undefined if the SQL table has changed meanwhile. */
async function planListing(step: KeysStep, { isChange: _, ...loaded }: LoadedTable): Promise<QueryStep | undefined> {
  const { services, runId, task, madeBy, earlier } = step;
  const after = await services.sqlTables.differences.rowsAfter(loaded);
  if (!after?.files.length) return undefined;
  const { rows, ...storedRows } = after;
  const removedRows = earlier.reuse.counts.recordsOut + loaded.rows - rows;
  if (loaded.rows + removedRows === 0) return { ...planUnchanged(step), taken: takenBy(step) };
  const load: StagedChanges = { loaded, replacement: { way: 'difference', isOfKeys: true, addedRows: loaded.rows, removedRows } };
  const counts = { instances: after.files.length, bytesOut: bytesOfFiles(after.files), recordsOut: rows };
  const files = { directories: [], outputs: [{ versions: [] }], storedRows };
  const reuse = await storeReuse(services.pangu, runId, task.name, files, { madeBy, counts, toRun: [], assembled: { load } });
  return { ...planReuse(step, reuse), taken: takenBy(step) };
}

const planUnchanged = (step: Step): QueryStep => ({ ...planReuse(step, step.earlier.reuse), taken: { way: 'unchanged' } });

function planReuse(step: Step, reuse: Reuse): TaskPlan {
  const { task } = step;
  const stage = listingStage(task, ['keys', ...rowStagesOf(step)]);
  const last = { ...NO_INPUT, instances: reuse.counts.instances, skipping: { reuse } };
  return { tasks: { [task.name]: withRecord(step, last) }, stages: { [task.name]: [encodeTask(stage)] } };
}

async function planResult(step: KeysStep): Promise<QueryStep> {
  const { task, checked, earlier } = step;
  const added = await addedTable(step);
  if (!added) return whole('its earlier result has other columns');
  const opened = { earlier: earlier.table, added, [CHANGED_KEYS]: await keysTable(step) };
  const plan = await planQueryStage(step, resultStage(task, checked, rowStagesOf(step)), opened);
  return { ...plan, tasks: { ...plan.tasks, [task.name]: withRecord(step, plan.tasks[task.name]!) }, taken: takenBy(step) };
}

/** The last stage has the task's name, so its plan says what the task was made from. */
function withRecord({ planned }: Step, last: PlannedTask): PlannedTask {
  const { fingerprints, inputs, sourceTypes, programs } = planned;
  const skipping = { ...planned.skipping, ...last.skipping };
  return { ...last, ...joinNotes(planned), fingerprints, inputs, sourceTypes, programs, skipping } as PlannedTask;
}
