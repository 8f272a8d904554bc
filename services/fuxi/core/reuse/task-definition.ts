/** The parts of a task that can change its output. Resources, retries and limits cannot, so editing them does not make it run again. */

import { withoutUndefined } from '../../../base/without-undefined.ts';
import { outputsOf } from '../../contract.ts';
import { encodeTask } from '../document/encoding.ts';
import { type OneDestination, readsTables, type Task, writesTable } from '../document/job.ts';
import { runsUserCode } from '../document/task-options.ts';
import { isInRegistry } from '../images/reference.ts';
import type { Fingerprints } from '../plan/planned-job.ts';

/** The name under which the fields without a name of their own are hashed, such as `types`. */
export const DEFINITION = 'its definition';

/** The name under which the values of `forEach` are hashed. Each instance depends only on its own. */
export const EACH_VALUES = 'its "forEach"';

/** The name under which the digest of an image from a registry is hashed. Only a planned task has one. */
export const IMAGE_DIGEST = 'its image digest';

export const VARIABLES = 'its date or parameters';

/** The name under which the variables are hashed with the hour, if that counts only for some of the task's files. */
export const HOUR = 'its hour';

const LIMITS = ['resources', 'labels', 'backup', 'maxAttempts', 'memoryMiBMax', 'atOnce', 'timeoutMs', 'graceMs', 'retryDelayMs'] as const;

/** Leaves out what a retry may change. */
export const withoutLimits = <Fields extends object>(task: Fields): Omit<Fields, (typeof LIMITS)[number]> =>
  Object.fromEntries(Object.entries(task).filter(([field]) => !(LIMITS as readonly string[]).includes(field))) as never;

/**
 * @param readsHour whether FEITIAN_HOUR counts in any case. Otherwise a daily job can skip the task in a run at another hour.
 * @returns values by the names that messages use, as in "its query changed"
 */
export function definitionOf(task: Task, readsHour: boolean): Record<string, unknown> {
  const {
    name: _name,
    programs: _programs,
    package: _package,
    image: _image,
    cache: _cache,
    isSelfContained: _self,
    ...named
  } = encodeTask(task);
  const {
    uses: _uses,
    callIntervalsMs: _intervals,
    mayFail: _mayFail,
    afterChecks: _checks,
    imageDigest: _digest,
    imageLogin: _login,
    ...fields
  } = withoutLimits(named);
  const { program, output, forEach, libraries, variables, ...others } = fields;
  const { FEITIAN_HOUR: _hour, ...daily } = variables ?? {};
  const outputs = outputsOf<OneDestination>(output).map((one) => ({ ...one, overwrite: undefined }));
  // These follow from other fields, and the hashes of earlier releases lack them. `supersedes` and `clearedAtMs` are set for a single run.
  const derived = {
    ...(task.load && { load: { ...task.load, writer: undefined, supersedes: undefined, clearedAtMs: undefined } }),
    ...(task.cursor && { cursor: { ...task.cursor, targets: undefined } }),
  };
  const parts = {
    [task.program.kind === 'sql' ? 'its query' : 'its "run"']: program,
    [DEFINITION]: { ...others, ...derived, outputs },
    [EACH_VALUES]: forEach,
    'its "requirements"': libraries,
    ...(isInRegistry(task.image) && { 'its image': task.image, [IMAGE_DIGEST]: task.imageDigest }),
    // A query has no environment. Its text has the date and parameters that it uses.
    ...(variables && runsUserCode(task.program) && (readsHour ? { [VARIABLES]: variables } : { [VARIABLES]: daily, [HOUR]: variables })),
  };
  return withoutUndefined(parts);
}

/** Counts as an input of each task whose rows pass through DuckDB. Raise it when a correction changes results, so that no older output is reused. */
export const engineFingerprint = ({ program }: Task): Fingerprints =>
  readsTables(program) || writesTable(program) ? { "Feitian's SQL engine": '2' } : {};

/** The same for a task that reads a workbook or a zip file as a table. Release 0.4 got some of their cells wrong, and left out some files. */
export const ARCHIVES_FINGERPRINT: Fingerprints = { "Feitian's reader of workbooks and zip files": '2' };

export const isPythonFunction = (program: Task['program']): boolean => program.kind === 'function' && program.language === 'python';

/** Outdates kept outputs, but no cursor, trial or retry. A Python function's table of version 0.3 lacks its original types. */
export const formatFingerprint = ({ program }: Task): Fingerprints =>
  isPythonFunction(program) ? { "Feitian's format of Python tables": '2' } : {};
