/** The activity after the attempts of a task with a private database. */

import { memoize } from '../../../services/base/memoize.ts';
import { asWarnings, joinNotes } from '../../../services/base/notes.ts';
import { ownValue } from '../../../services/base/own-value.ts';
import type { AttemptReport } from '../../../services/fuxi/batch-contract.ts';
import { type CursorFile, cursorPath } from '../../../services/fuxi/connections-contract.ts';
import { decodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { nameProblem, ownSchemaOf, schemaProblem } from '../../../services/fuxi/core/duckdb/names.ts';
import { abandonedModels, changedByOf, nextState } from '../../../services/fuxi/core/duckdb/next-state.ts';
import { areOwnFiles } from '../../../services/fuxi/core/duckdb/own-files.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { lastRunKeyOf } from '../../../services/fuxi/cursors-contract.ts';
import {
  attemptDirectory,
  type DatabaseResult,
  type DuckDbProgram,
  type FailedTests,
  type GivenDatabase,
  type ResultRelation,
  resultPath,
} from '../../../services/fuxi/duckdb-contract.ts';
import { type InputVersions, isTableSelection } from '../../../services/fuxi/inputs-contract.ts';
import type { BuiltTable } from '../../../services/fuxi/progress-contract.ts';
import { stagingDirectory } from '../../../services/fuxi/tables-contract.ts';
import { schemaOfTable } from '../../../services/odps/copies-contract.ts';
import { jobTableName, splitTableName } from '../../../services/odps/core/table-name.ts';
import type { RelationsToStage } from '../../../services/odps/relations-contract.ts';
import { withHeartbeats } from '../../heartbeats.ts';
import { asJobFailure, refuse } from '../failures.ts';
import { readStored } from '../plan/store-plan.ts';
import { limitedNotes } from '../publish/limited-notes.ts';
import { recordInputs } from '../record/observe-inputs.ts';
import type { FuxiServices } from '../services.ts';
import type { BegunDatabase, Provenance } from './begin-database.ts';
import { keepFailingRows } from './failing-rows.ts';
import { namesBehind, readerOf } from './fetch-tables.ts';
import { type DatabaseRequest, rightsOf } from './task-rights.ts';
import { abandonedWarnings, type OtherTask, trialWarnings, unseenWarnings } from './warnings.ts';

interface DatabaseToStage extends DatabaseRequest, BegunDatabase {
  attempt: number;
  others: OtherTask[];
  /** What the task reads by its document. */
  declared: { [Field in 'fingerprints' | 'inputs']: PlannedTask[Field] | undefined };
}

type StagedDatabase = Required<Pick<PlannedTask, 'fingerprints' | 'inputs' | 'foundInputs'>> & { report: AttemptReport };
type Given = GivenDatabase & Provenance;

/** Turns the attempt's result into the manifest that later tasks and the publication use. Idempotent. Failures: CheckFailed, Conflict, InvalidJob, PermissionDenied. */
export const createStageDatabase =
  (services: FuxiServices) =>
  (request: DatabaseToStage): Promise<StagedDatabase> =>
    withHeartbeats(() => stage(services, request)).catch((error) => Promise.reject(asJobFailure(error, 'listing the changes')));

async function stage(services: FuxiServices, request: DatabaseToStage): Promise<StagedDatabase> {
  const { pangu, sqlTables, runLog } = services;
  const { runId, attempt, foundInputs, declared } = request;
  const task = decodeTask(request.task) as Task & { program: DuckDbProgram };
  const given = await readStored<Given>(pangu, request.given);
  const result = await readStored<DatabaseResult | FailedTests>(pangu, resultPath(runId, task.name, attempt));
  if ('failure' in result) {
    for (const relation of result.failingRows) assertPublishable(request, task.program, given, relation);
    await assertMayWrite(services, request, task, result.failingRows);
    throw await keepFailingRows(services, request, result);
  }
  result.relations.sort((a, b) => (a.change.name < b.change.name ? -1 : 1));
  const names = result.relations.map(({ change }) => change.name);
  for (const relation of result.relations) assertPublishable(request, task.program, given, relation);
  await assertMayWrite(services, request, task, result.relations);

  await runLog?.addWrites(runId, names);
  const changes = await changesOf(services, { runId, task }, given, result);
  const staged = await sqlTables.relations.stage({ owner: request.job.user, changes }, stagingDirectory(runId, task.name));
  if ('outdated' in staged) throw outdatedFailure(task, given, staged.outdated);
  const key = lastRunKeyOf(request.job, task.name);
  const fetched = given.observed.reads.flatMap(({ source }) => (isTableSelection(source) ? jobTableName(source.sqlTable) : []));
  const outside = fetched.filter((name) => !given.pending.includes(name));
  const state = nextState(given, result, { published: staged.next, key, reads: outside });
  const cursor: CursorFile = { version: given.version, value: JSON.stringify(state), start: { isResumed: false } };
  await pangu.writeFile(cursorPath(runId, task.name, 'given'), JSON.stringify(cursor), { parents: true });

  // The rows that this job replaces are no input of its outputs, or these would be stale at once.
  const replaced = new Set([...names, ...given.pending]);
  const reads = given.observed.reads.filter(({ source }) => !(isTableSelection(source) && replaced.has(jobTableName(source.sqlTable))));
  const observed = {
    ...given.observed,
    versions: { ...declared.fingerprints, ...given.observed.versions },
    reads: [...(await readStored<InputVersions[]>(pangu, declared.inputs ?? [])), ...reads],
  };
  const warnings = [
    ...unseenWarnings(task.name, request.others, names),
    ...(request.job.trial && !task.program.duckdb.dbt?.fullRefresh ? trialWarnings(task.name, given, result) : []),
    ...abandonedWarnings(abandonedModels(given.state, result, key)),
  ];
  const notes = limitedNotes(joinNotes(result, asWarnings(warnings)));
  return { ...(await recordInputs(pangu, runId, { task, observed })), foundInputs, report: { ...notes, built: builtOf(result) } };
}

/** A parent that is a view stands for all that it reads, unless this run publishes it with parents of its own. */
async function changesOf(
  services: FuxiServices,
  { runId, task }: { runId: string; task: Task },
  given: Given,
  { relations }: DatabaseResult,
): Promise<RelationsToStage['changes']> {
  const published = new Set(relations.map(({ change }) => change.name));
  const expand = memoize(async (parent: string): Promise<string[]> => {
    const isView = Boolean(ownValue(given.stored, parent)?.query);
    return isView && !published.has(parent) ? namesBehind(services, task, parent) : [parent];
  });
  const changes: RelationsToStage['changes'] = [];
  for (const relation of relations) {
    const { origin } = relation.change;
    const expanded = origin.parents && (await Promise.all(origin.parents.map((parent) => expand(parent))));
    const parents = expanded && [...new Set(expanded.flat())];
    changes.push({ ...relation.change, origin: { ...origin, parents }, changedBy: changedByOf(given, relation, runId) });
  }
  return changes;
}

/** Whether the runner could have made this change: of a table that the task may have, from the given version, with the attempt's own files. */
function isValidChange(request: DatabaseToStage, { duckdb }: DuckDbProgram, given: Given, { change }: ResultRelation): boolean {
  const { name, base, content } = change;
  const { schema, table } = splitTableName(name);
  if (name !== jobTableName(name) || schemaProblem(schema) || nameProblem(table)) return false;
  if (!isSpellingOf(table, change.spelling) || !isSpellingOf(schema, change.schemaSpelling)) return false;
  if (!duckdb.dbt && schema !== ownSchemaOf(duckdb)) return false;
  const stored = ownValue(given.stored, name);
  if (base !== stored?.stamp) return false;
  if (content.kind === 'unchanged') return stored !== undefined;
  if (content.kind === 'view') return true;
  const directory = attemptDirectory(request.runId, request.task.name, request.attempt);
  const removed = stored?.files?.filter(({ path }) => content.remove?.includes(path)) ?? [];
  if (content.remove && (!stored?.files || removed.length !== content.remove.length)) return false;
  return areOwnFiles(pathsOf(content.files), directory, pathsOf(removed));
}

const isSpellingOf = (name: string, spelling: string | null | undefined): boolean => (spelling ?? name).toLowerCase() === name;

const pathsOf = (files: readonly { path: string }[]): string[] => files.map(({ path }) => path);

/** A container has written the result, so nothing in it is trusted. */
function assertPublishable(request: DatabaseToStage, program: DuckDbProgram, given: Given, relation: ResultRelation): void {
  const { name } = relation.change;
  if (!isValidChange(request, program, given, relation))
    throw refuse('PermissionDenied', `task ${request.task.name} has written outside its tables`);
  const writer = request.others.find(({ writes }) => writes.some((each) => jobTableName(each) === name))?.task;
  if (writer ?? given.pending.includes(name))
    throw refuse(
      'InvalidJob',
      `${name} is built by ${request.task.name}, and also written by ${writer ?? 'an earlier task'}; rename one of them`,
    );
  if (ownValue(given.stored, name)?.isPartitioned)
    throw refuse('InvalidJob', `task ${request.task.name} would replace ${name}, which has partitions; give its own table another name`);
}

async function assertMayWrite(services: FuxiServices, request: DatabaseRequest, task: Task, relations: ResultRelation[]): Promise<void> {
  const names = relations.map(({ change }) => change.name);
  const rights = await rightsOf(services, request);
  rights.check(readerOf(task, names));
  for (const loader of await loadersOf(services, task, names)) rights.check(loader);
}

/** Tasks that need the same rights as a write of these tables. */
async function loadersOf({ sqlTables }: FuxiServices, task: Task, names: readonly string[]): Promise<Task[]> {
  const missing = new Set<string>();
  for (const schema of new Set(names.map(schemaOfTable))) if (!(await sqlTables.hasSchema(schema))) missing.add(schema);
  return names.map((table) => ({
    ...readerOf(task, []),
    load: { table, ...(missing.has(schemaOfTable(table)) && { createsSchema: true }) },
  }));
}

function outdatedFailure({ name: task }: Task, { needs, stored }: Given, table: string): Error {
  if (Object.hasOwn(stored, table) || needs.schemas.includes(schemaOfTable(table)))
    return refuse('Conflict', `${table} changed after the job read it`, { details: [{ mayRestart: true }] });
  return refuse(
    'InvalidJob',
    `task ${task} has created ${table} outside its models, but the cluster has that table already; use another name`,
  );
}

/** The relations come first, in the order of the manifest. */
function builtOf({ relations, built }: DatabaseResult): BuiltTable[] {
  const reported = new Map(built.map((each) => [each.table, each]));
  const published = relations.map(({ change: { name, content }, rows }): BuiltTable => {
    const kind = rows === undefined ? 'view' : 'table';
    return { table: name, kind, ...reported.get(name), state: 'built', rows, isChanged: content.kind !== 'unchanged' };
  });
  for (const { table } of published) reported.delete(table);
  return [...published, ...[...reported.values()].map(({ isChanged: _, ...others }) => others)];
}
