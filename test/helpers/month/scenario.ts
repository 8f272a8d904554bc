/** A few jobs that feed each other, and what happens to them. It is plain JSON, and stays valid when any of its events are removed. */
import type { Random } from '../../../services/base/random.ts';
import { seededRandom } from '../seeded-random.ts';

export type Side = 'inside' | 'outside';

export interface JobShape {
  /** A view in Postgres, that view with `since`, a CSV file for each day, or the SQL table of an earlier job. */
  reads: 'database' | 'changes' | 'files' | number;
  mode: 'replace' | 'partition' | 'key' | 'append';
  /** It writes a SQL table, a table in Postgres, or both. */
  sides: Side[];
  /** It also merges its ids into a second table in Postgres. */
  exportsIds?: boolean;
  /** A command with fixed paths reads the day's file. */
  hasScript?: boolean;
  /** The script writes files, which the query reads. */
  writesFiles?: boolean;
  /** The day's file passes through a function with `cache.by`. */
  hasCacheKey?: boolean;
  /** Its query reads SQL tables, and has `cache.by`. */
  hasQueryKey?: boolean;
  /** A command loads the day's file into its private database, and the job's query reads that table. */
  hasDatabase?: boolean;
  /** A function with a `cursor` finds the changes, in place of `since`. */
  hasFunction?: boolean;
  /** A mirror copies the view and its table, and the job's query reads the copies. */
  hasMirror?: boolean;
  /** Its source has long rows that never change, so a merge marks rows in a deletion vector, and a replaced table gets only its difference. */
  isLarge?: boolean;
  /** Its tasks are the steps of a pipeline, which may await them before it publishes. */
  pipeline?: 'oneJob' | 'twoJobs';
  /** Its query is a model, with a list of outputs if it writes both sides. */
  isModel?: boolean;
  /** It has `renamedFrom`, so its cursors and batches have another name than its runs. */
  isRenamed?: boolean;
  /** Its SQL table has `replaceColumns`. */
  replacesColumns?: boolean;
  /** Its rows have an enum, whose labels an edit changes. */
  hasEnum?: boolean;
  hasChecks?: boolean;
  /** One of its checks warns in every run. */
  hasWarning?: boolean;
  hasAfter?: boolean;
}

/** Each of these has two states, so a second edit brings the first one back. */
export const EDITS = ['query', 'parameter', 'column', 'type', 'labels', 'jobName', 'taskName'] as const;
export type Edit = (typeof EDITS)[number];

export const DAMAGES = ['delete', 'truncate', 'drop', 'rebuild', 'restore', 'restoreDatabase'] as const;
export type Damage = (typeof DAMAGES)[number];

/** `ago` counts days back from the present one. */
export type Action =
  | { kind: 'run'; ago?: number }
  /** Without `v`, the row is deleted. */
  | { kind: 'row'; id: number; v?: number | null; ago?: number }
  | { kind: 'edit' | 'overlap'; edit: Edit }
  | { kind: 'damage'; side: Side; how: Damage }
  /** `forces` follows the plan's advice for the days that it spares. */
  | { kind: 'repair'; downstream?: boolean; forces?: boolean }
  /** The source renames a column that the job's query reads, and the query is corrected. With `runsFirst`, a run fails in between. */
  | { kind: 'migration'; runsFirst?: boolean }
  /** A run with this field for its merge. */
  | { kind: 'rebuild' | 'acceptRows' }
  | { kind: 'sourceColumn' | 'sourceView' | 'failCheck' | 'failExport' | 'retry' | 'runAgain' | 'trial' | 'promote' | 'undo' };

export type MonthEvent = Action & { day: number; job: number };

export interface Scenario {
  jobs: JobShape[];
  events: MonthEvent[];
}

export const MONTH_DAYS = 30;
/** Events change only the rows with smaller ids. */
export const STEADY_ID = 8;

const pick = <T>(random: Random, all: readonly T[]): T => all[random.int(all.length)]!;

export function generateScenario(seed: number, days = MONTH_DAYS): Scenario {
  const random = seededRandom(seed);
  const jobs: JobShape[] = [];
  while (jobs.length < 3) jobs.push(generateJob(random, jobs));
  const events: MonthEvent[] = [];
  // Each job gets one story after another, whose steps are spread over the days.
  const stories = jobs.map((): Action[] => [{ kind: 'run' }]);
  for (let day = 0; day < days; day++)
    for (const [job, story] of stories.entries())
      for (let isOver = false; !isOver; ) {
        if (story.length === 0) story.push(...generateStory(random, jobs[job]!));
        const action = story.shift()!;
        events.push({ day, job, ...action });
        isOver = (action.kind === 'run' && !action.ago) || ['failCheck', 'failExport', 'overlap'].includes(action.kind);
      }
  return { jobs, events };
}

function generateJob(random: Random, earlier: readonly JobShape[]): JobShape {
  const tables = earlier.flatMap(({ sides }, index) => (sides.includes('inside') ? index : []));
  const isFed = tables.length > 0 && (earlier.length === 2 || random.int(4) === 0);
  const reads = isFed ? pick(random, tables) : pick(random, ['database', 'database', 'changes', 'changes', 'files', 'files'] as const);
  const mode = reads === 'changes' ? 'key' : pick(random, ['replace', 'partition', 'key', 'append'] as const);
  const pipeline = pick(random, [undefined, undefined, undefined, 'oneJob', reads === 'changes' ? 'oneJob' : 'twoJobs'] as const);
  const staysInside = mode === 'partition' || (pipeline && mode === 'append');
  const sides = pick<Side[]>(random, staysInside ? [['inside']] : [['inside'], ['outside'], ['inside', 'outside']]);
  const exportsIds = sides.includes('outside') && random.int(3) === 0;
  const hasScript = reads === 'files' && !pipeline && random.int(2) === 0;
  const hasFunction = reads === 'changes' && random.int(3) === 0;
  const mayBeLarge = reads === 'changes' ? !hasFunction : reads === 'database' && mode === 'replace';
  const isLarge = mayBeLarge && sides.includes('inside') && random.int(3) > 0;
  const [hasChecks, hasAfter] = [random.int(2) === 0, isFed && random.int(3) > 0];
  const hasMirror = reads === 'database' && !pipeline && random.int(3) > 0;
  const [isModel, isRenamed] = [!pipeline && sides.includes('inside') && random.int(2) === 0, !pipeline && random.int(3) === 0];
  const hasCacheKey = reads === 'files' && !pipeline && !hasScript && random.int(2) > 0;
  const hasDatabase = reads === 'files' && !pipeline && !hasScript && !hasCacheKey && ['replace', 'key'].includes(mode);
  const hasQueryKey = (hasMirror || hasDatabase || isFed) && random.int(2) > 0;
  const writesFiles = hasScript && random.int(2) === 0;
  const programs = { hasMirror, hasScript, writesFiles, hasFunction, hasCacheKey, hasDatabase, hasQueryKey };
  const replacesColumns = mode === 'replace' && sides.includes('inside') && random.int(2) === 0;
  const hasEnum = !sides.includes('outside') && random.int(3) > 0;
  const columns = { replacesColumns, hasEnum };
  const checks = { hasChecks, hasWarning: random.int(3) === 0 };
  return { reads, mode, isModel, isRenamed, sides, exportsIds, ...programs, ...columns, isLarge, pipeline, ...checks, hasAfter };
}

/** Independent events would seldom meet: a retry needs a failure, and a restore needs a change. */
function generateStory(random: Random, { reads, mode, sides, hasChecks, hasEnum, hasMirror, pipeline }: JobShape): Action[] {
  const run: Action = { kind: 'run' };
  const chance = () => random.int(2) === 0;
  const maybe = (...actions: Action[]) => (chance() ? actions : []);
  const row = (ago = 0): Action => ({ kind: 'row', id: random.int(STEADY_ID), ...(random.int(5) > 0 && { v: random.int(100) }), ago });
  const edits: Edit[] = [...EDITS, 'query', 'parameter', 'column'];
  const ownEdits: Edit[] = hasEnum ? [...edits, 'labels', 'labels'] : edits.filter((each) => each !== 'labels');
  const edit = (): Action => ({ kind: 'edit', edit: pick(random, ownEdits) });
  const damage = (): Action => ({ kind: 'damage', side: pick(random, sides), how: pick(random, DAMAGES) });
  const source = (): Action => ({ kind: pick(random, ['sourceColumn', 'sourceView']) });
  const change = () => pick(random, [row, row, edit, edit, damage, ...(reads === 'database' || reads === 'changes' ? [source] : [])])();
  const failures = [...(hasChecks ? ['failCheck' as const] : []), ...(sides.includes('outside') ? ['failExport' as const] : [])];
  const mergesInside = mode === 'key' && sides.includes('inside') && !pipeline;
  const [ago, twice] = [1 + random.int(2), edit()];
  return pick<Action[]>(random, [
    [change(), ...maybe(change()), run],
    [row(), run, ...maybe(run), damage(), ...maybe(row()), ...maybe({ kind: 'run', ago: 1 }), run],
    [twice, run, ...maybe(row()), twice, run],
    [...maybe(row(ago)), { kind: 'run', ago }, run],
    [row(), run, pick(random, [edit(), edit(), row(ago)]), { kind: 'repair', downstream: chance(), forces: chance() }, run],
    // A pipeline has no trials, but the names of its jobs change with its steps.
    pipeline
      ? [run, { kind: 'edit', edit: 'taskName' }, { kind: 'run', ago: 1 }, run]
      : [change(), { kind: 'trial' }, ...maybe(pick(random, [change(), run])), { kind: 'promote' }, ...maybe({ kind: 'undo' }), run],
    [change(), run, { kind: 'undo' }, ...maybe(change()), run],
    [row(), { kind: 'overlap', edit: pick(random, ['query', 'parameter', 'jobName']) }, run],
    ...(hasMirror ? [false, true] : []).map((runsFirst): Action[] => [
      ...maybe(change()),
      { kind: 'migration', runsFirst },
      ...maybe({ kind: 'retry' }),
      run,
    ]),
    ...(mergesInside ? (['rebuild', 'acceptRows'] as const) : []).map((kind): Action[] => [
      ...maybe(change()),
      edit(),
      ...maybe(run),
      { kind },
      ...maybe({ kind: 'undo' }),
      run,
    ]),
    ...failures.map((kind): Action[] => [
      row(),
      { kind },
      ...maybe(change()),
      ...maybe(edit(), run),
      ...maybe(...maybe({ kind: 'runAgain' })),
      { kind: 'retry' },
      run,
    ]),
  ]);
}
