/** The parts of a task that can change its output. Resources, retries and limits cannot, so editing them does not make it run again. */

import { withoutUndefined } from '../../../base/without-undefined.ts';
import { outputsOf } from '../../contract.ts';
import { encodeTask } from '../document/encoding.ts';
import type { OneDestination, Task } from '../document/job.ts';
import { runsUserCode } from '../document/task-options.ts';
import { isInRegistry } from '../images/reference.ts';
import { readsTables, writesTable } from '../kinds/program-facts.ts';
import { HOUR } from '../record/compare.ts';
import type { DependencyKey, Versions } from '../record/dependency.ts';
import { keyOf } from '../record/dependency.ts';

/** The fields without a kind of their own, such as `types`. */
export const DEFINITION = keyOf('definition');
/** The date and the parameters. */
export const VARIABLES = keyOf('variables');

const LIMITS = [
  'resources',
  'labels',
  'backup',
  'maxAttempts',
  'memoryMiBMax',
  'atOnce',
  'timeoutMs',
  'graceMs',
  'retryDelayMs',
  'callsMax',
] as const;

/** Leaves out what a retry may change. */
export const withoutLimits = <Fields extends object>(task: Fields): Omit<Fields, (typeof LIMITS)[number]> =>
  Object.fromEntries(Object.entries(task).filter(([field]) => !(LIMITS as readonly string[]).includes(field))) as never;

/**
 * @param readsHour whether FEITIAN_HOUR counts in any case. Otherwise a daily job can skip the task in a run at another hour.
 * @returns the values to hash, by the keys that they have in a record
 */
export function definitionOf(task: Task, readsHour: boolean): { [Key in DependencyKey]?: unknown } {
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
  // These follow from other fields, or are set for a single run. The hashes of earlier releases lack them.
  const derived = {
    ...(task.load && {
      load: { ...task.load, writer: undefined, supersedes: undefined, clearedAtMs: undefined, createsSchema: undefined },
    }),
    ...(task.cursor && { cursor: { ...task.cursor, targets: undefined } }),
  };
  const parts = {
    [keyOf(task.program.kind === 'sql' ? 'query' : 'run')]: program,
    [DEFINITION]: { ...others, ...derived, outputs },
    [keyOf('forEach')]: forEach,
    [keyOf('requirements')]: libraries,
    // Only a planned task has a digest.
    ...(isInRegistry(task.image) && { [keyOf('image')]: task.image, [keyOf('imageDigest')]: task.imageDigest }),
    // A query has no environment. Its text has the date and parameters that it uses.
    ...(variables && runsUserCode(task.program) && (readsHour ? { [VARIABLES]: variables } : { [VARIABLES]: daily, [HOUR]: variables })),
  };
  return withoutUndefined(parts);
}

/** Counts as an input of each task whose rows pass through DuckDB. Raise it when a correction changes results, so that no older output is reused. */
export const engineVersions = ({ program, queryKey }: Task): Versions => ({
  ...((readsTables(program) || writesTable(program)) && { [keyOf('engine')]: '2' }),
  // Release 0.5 took some queries with a total as keyed, and kept the old total.
  ...(queryKey && { [keyOf('engine', 'keys')]: '2' }),
});

/** The same for a task that reads a workbook or a zip file as a table. Release 0.4 got some of their cells wrong, and left out some files. */
export const READER_VERSIONS: Versions = { [keyOf('reader')]: '2' };

export const isPythonFunction = (program: Task['program']): boolean => program.kind === 'function' && program.language === 'python';

/** A Python function's table of version 0.3 lacks its original types. */
export const formatVersions = ({ program }: Task): Versions => (isPythonFunction(program) ? { [keyOf('format', 'python')]: '2' } : {});
