/**
 * Releases up to 0.4 stored records with names in place of keys. Each store has one function here, and calls it where the store is opened, so that no
 * other code meets a name. A SQL migration would not do: most stores are files in Pangu, and an undo puts old rows back. Each function is idempotent.
 */
import type { CursorCode } from '../../cursors-contract.ts';
import type { TaskOrigin } from '../job-master/task-origins.ts';
import type { FinishedTasks, PlannedTask } from '../plan/planned-job.ts';
import type { IndexRequest, KeptIndex, TaskKey } from '../reuse/kept-outputs.ts';
import type { Versions } from './dependency.ts';
import { keyOfName, type Prefixes, versionsByKey } from './key-names.ts';

/** The parts of a trial's file that have records. */
interface TrialRecords {
  publish: { lineage: { tasks: Record<string, TaskOrigin> } };
  index: IndexRequest | undefined;
  cleanup: { finished?: FinishedTasks | undefined };
}

/** The record of a cursor spans several tasks, so it had other names. */
const CURSOR_PREFIXES: Prefixes = new Map([
  ['query', 'the query of '],
  ['run', 'the "run" of '],
  ['definition', 'the definition of '],
  ['forEach', 'the "forEach" of '],
  ['requirements', 'the "requirements" of '],
  ['package', 'the package of '],
  ['module', 'the module of '],
  ['archive', 'the programs of '],
  ['image', 'the image of '],
  ['imageDigest', 'the image digest of '],
  ['mergeKey', 'the "key" of '],
  ['mergePartition', 'the "partition" of '],
  ['view', 'the text of '],
]);

const mapValues = <Value>(object: Record<string, Value>, map: (value: Value) => Value): Record<string, Value> =>
  Object.fromEntries(Object.entries(object).map(([name, value]) => [name, map(value)]));

function upgradeTaskKey<Key extends Pick<TaskKey, 'versions' | 'byKey'>>(key: Key): Key {
  const upgraded = { ...key, versions: versionsByKey(key.versions) };
  if (key.byKey?.inputNames) upgraded.byKey = { ...key.byKey, inputNames: key.byKey.inputNames.map((name) => keyOfName(name)) };
  return upgraded;
}

function upgradePlannedTask(task: PlannedTask): PlannedTask {
  const upgraded = { ...task };
  if (task.programs) upgraded.programs = versionsByKey(task.programs);
  if (task.fingerprints) upgraded.fingerprints = versionsByKey(task.fingerprints);
  if (task.skipping?.key) upgraded.skipping = { ...task.skipping, key: upgradeTaskKey(task.skipping.key) };
  return upgraded;
}

const upgradeOrigin = (origin: TaskOrigin): TaskOrigin =>
  origin.programs ? { ...origin, programs: versionsByKey(origin.programs) } : origin;

export const upgradeKeptIndex = (index: KeptIndex): KeptIndex => mapValues(index, (task) => ({ ...task, key: upgradeTaskKey(task.key) }));

export const upgradeFinishedTasks = (finished: FinishedTasks): FinishedTasks => ({
  ...finished,
  planned: mapValues(finished.planned, upgradePlannedTask),
});

export const upgradeSavedWork = <Description extends { versions: Versions }>(description: Description): Description => ({
  ...description,
  versions: versionsByKey(description.versions),
});

export function upgradeTrial<Trial extends TrialRecords>(stored: Trial): Trial {
  const { publish, index, cleanup } = stored;
  const lineage = { ...publish.lineage, tasks: mapValues(publish.lineage.tasks, upgradeOrigin) };
  const trial = { ...stored, publish: { ...publish, lineage } };
  if (index) trial.index = { ...index, tasks: index.tasks.map((task) => ({ ...task, key: upgradeTaskKey(task.key) })) };
  if (cleanup.finished) trial.cleanup = { ...cleanup, finished: upgradeFinishedTasks(cleanup.finished) };
  return trial;
}

export const upgradeCursorCode = (code: CursorCode): CursorCode => ({ ...code, programs: versionsByKey(code.programs, CURSOR_PREFIXES) });

/** @param programs by task */
export const upgradeLineagePrograms = (programs: Record<string, Versions>): Record<string, Versions> =>
  mapValues(programs, (versions) => versionsByKey(versions));
