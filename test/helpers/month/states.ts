/**
 * What lineage may say of a job's SQL table. The model has rows and no versions. So it knows when a table must be stale, must not be fresh, or must be
 * fresh, and allows any state in between, such as after a file was written again with the same bytes.
 */
import { isDeepStrictEqual } from 'node:util';
import { FRESHNESS, type Freshness } from '../../../services/lineage/contract.ts';
import { type Code, linesOf, type Row, type Table, totalsOf } from './model.ts';
import type { PlayedJob, Run } from './played-job.ts';

/** What a run has left in the SQL table. */
export interface Made {
  run: Run;
  table: Table;
  /** The upstream table, or the number of writes to the source's files, when it published. */
  read: Table | number | undefined;
  /** By id: the code that has last merged the row. Accepted rows, and those that a person may have written, have none. */
  makers: Map<Row[string], Code>;
  /** All that the program of a merge may depend on. */
  program: unknown;
  mayHaveLeftovers: boolean;
}

const lastMadeBy = ({ runs }: PlayedJob): Made | undefined => runs.findLast(({ made, isUndone }) => made && !isUndone)?.made;
const readBy = ({ upstream, source }: PlayedJob): Made['read'] => upstream?.target('inside')?.expected ?? source?.writes?.();
const haveSameRows = (a: Table, b: Table | undefined): boolean => isDeepStrictEqual(linesOf(a.rows), linesOf(b?.rows ?? []));

export function madeBy(job: PlayedJob, run: Run, before: Table | undefined, table: Table): Made {
  const earlier = lastMadeBy(job);
  const given = run.load!.rows;
  const isUntouched = earlier !== undefined && earlier.table === before;
  const makers = new Map(isUntouched && !run.keptRows ? earlier.makers : []);
  for (const { id } of given) makers.set(id!, run.code);
  const program = [run.code, run.input!.columns, job.upstream?.target('inside')?.expected?.columns];
  const isInDoubt = earlier !== undefined && (earlier.mayHaveLeftovers || !isDeepStrictEqual(earlier.program, program));
  // Behind a cursor, a merge keeps all unchanged rows.
  const keepsRows = job.shape.mode === 'key' && (table.rows.length > given.length || job.shape.reads === 'changes');
  return { run, table, read: readBy(job), makers, program, mayHaveLeftovers: isInDoubt && keepsRows && !run.keptRows };
}

/** Whether a row is from another query of the same writer. A pipeline's job sees only its own steps, and is named after them. */
function hasLeftovers({ shape }: PlayedJob, { run, makers }: Made): boolean {
  if (shape.mode !== 'key' || shape.pipeline === 'twoJobs') return false;
  const differsIn = (code: Code, ...edits: (keyof Code)[]): boolean => edits.some((edit) => !code[edit] !== !run.code[edit]);
  const isOtherWriter = (code: Code): boolean =>
    differsIn(code, 'jobName', 'parameter') || (!!shape.pipeline && differsIn(code, 'taskName'));
  return [...makers.values()].some((code) => !isOtherWriter(code) && differsIn(code, 'query', 'column', 'type', 'labels'));
}

async function hasOtherInput({ shape, upstream, source }: PlayedJob, { run }: Made): Promise<boolean> {
  if (!upstream) return shape.reads === 'files' && !haveSameRows(run.input!, await source!.read(run.date));
  const table = upstream.target('inside')!.expected;
  return !haveSameRows(run.input!, table && totalsOf(table, run.date));
}

export async function allowedStates(job: PlayedJob): Promise<readonly Freshness[]> {
  const { shape, upstream } = job;
  const made = lastMadeBy(job);
  if (!made) return FRESHNESS;
  const { expected } = job.target('inside')!;
  if (made.table.rows.length > 0 && !haveSameRows(made.table, expected)) return ['stale'];
  if (await hasOtherInput(job, made)) return ['stale'];

  // A reader inherits nothing from a table that a person has changed, and only from the partitions that it reads.
  const inherits = upstream && lastMadeBy(upstream)?.table === upstream.target('inside')!.expected;
  const hasOneRecord = (each: PlayedJob): boolean => ['replace', 'key'].includes(each.shape.mode);
  const inherited = inherits && hasOneRecord(upstream) ? await allowedStates(upstream) : FRESHNESS;
  const isUnchanged = made.table === expected && made.read === readBy(job);
  const worst = upstream ? inherited.at(-1)! : 'fresh';
  const least = inherited[0] === 'fresh' && hasLeftovers(job, made) ? 'unknown' : inherited[0]!;
  const mayBeStale = worst === 'stale' || !isUnchanged || !hasOneRecord(job) || shape.pipeline !== undefined;
  const mayBeUnknown = worst === 'unknown' || made.mayHaveLeftovers || shape.hasFunction || shape.hasDatabase;
  const most = mayBeStale ? 'stale' : mayBeUnknown ? 'unknown' : 'fresh';
  return FRESHNESS.slice(FRESHNESS.indexOf(least), FRESHNESS.indexOf(most) + 1);
}
