/** The record of the calls of a function with `cache.by`: all that a call can see besides its rows. */

import { withoutUndefined } from '../../../services/base/without-undefined.ts';
import type { UsedFiles } from '../../../services/fuxi/batch-contract.ts';
import type { FunctionProgram } from '../../../services/fuxi/contract.ts';
import { encodeTask } from '../../../services/fuxi/core/document/encoding.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import { type Change, compareRecord, dependsOnReads, FILES } from '../../../services/fuxi/core/record/compare.ts';
import type { Dependency, DependencyKind, Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { filterVersions, isAmong, keyOf } from '../../../services/fuxi/core/record/dependency.ts';
import { ownInputKeys } from '../../../services/fuxi/core/record/input-keys.ts';
import { DEFINITION, VARIABLES } from '../../../services/fuxi/core/reuse/task-definition.ts';
import { hashOf } from '../hash.ts';
import type { ProgramFiles } from '../reuse/program-files.ts';
import { hashableEntries } from './digests.ts';
import type { ExaminedTask } from './observe-task.ts';

export type ObservedCalls = Pick<ExaminedTask, 'versions' | 'programs'>;

/** `cache.version` stands for these. */
const CODE_KINDS: readonly DependencyKind[] = [
  ...(['run', 'requirements', 'package', 'module', 'archive', 'image', 'imageDigest', 'files', 'fileTimes'] as const),
  ...(['lastRun', 'engine', 'format'] as const),
];

export function observeCalls(task: Task, { versions, programs }: ObservedCalls): ObservedCalls {
  const { name, cacheKey, cacheVersion, env, secrets, bind, network, variables = {}, types: { input: _rows, ...types } = {} } = task;
  const { input: _input, ...named } = task.inputs;
  const { tables, fileInputs } = encodeTask({ ...task, inputs: named });
  const key = cacheKey!.map((column) => column.toLowerCase()).sort();
  // Two tasks may have the same version.
  const version = cacheVersion === undefined ? undefined : [name, cacheVersion];
  const own: Versions = {
    [keyOf('run')]: hashOf((task.program as FunctionProgram).function),
    [DEFINITION]: hashOf(withoutUndefined({ key, version, env, secrets, bind, network, tables, fileInputs, types })),
    [VARIABLES]: hashOf(variables),
  };
  // The rows show what has changed in the main input, also if it has another reader.
  const ofReader = Object.keys(named).length === 0 ? [keyOf('reader')] : [];
  const isOfRows = isAmong([...ownInputKeys(task), ...ofReader]);
  const isOfCode = ({ kind }: Dependency): boolean => version !== undefined && CODE_KINDS.includes(kind);
  const counts = (dependency: Dependency): boolean => dependency.kind !== 'hour' && !isOfRows(dependency) && !isOfCode(dependency);
  return { versions: filterVersions({ ...versions, ...own }, counts), programs };
}

/** Equal for calls that differ at most in the files of their project. */
export const programHashOf = ({ versions }: ObservedCalls): string => hashOf(hashableEntries(versions).sort());

/** How the project's files differ from those that earlier calls with the same hash have read. */
export function changedFilesSince(recorded: Versions, { versions, programs }: ObservedCalls): Change[] {
  const ofFiles = filterVersions(recorded, ({ kind, id }) => dependsOnReads({ kind, id }) && keyOf(kind, id) in versions);
  const others = filterVersions(versions, (dependency) => !dependsOnReads(dependency));
  return compareRecord('savedWork', { ...others, ...ofFiles }, { versions, files: programs.files });
}

/** Narrows the record of calls to the files that they have read. */
export function withReadFiles(versions: Versions, files: ProgramFiles | undefined, used: UsedFiles | undefined): Versions {
  // An archive of the user may have been replaced since the task was planned.
  if (!used || !files || files.fingerprint() !== versions[FILES]) return versions;
  return { ...versions, [FILES]: files.fingerprintWithoutTests(used) };
}
