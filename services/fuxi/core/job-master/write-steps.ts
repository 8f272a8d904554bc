/**
 * The steps that stage one write to a table, from its prepared load to what the commit needs. Each step holds the write so far, and `nextWriteStep`
 * gives the one after it.
 *
 *     prepare → [writeFiles] → [beginComparison → compare]  → done
 *                            → [beginMerge → [removeRows]]  → [settleMerge → [prepare, as a rebuild]] → done
 */

import { assertInvariant } from '../../../base/assert.ts';
import { joinNotes, type Notes } from '../../../base/notes.ts';
import type { Replacement } from '../../differences-contract.ts';
import type { LoadedTable } from '../../tables-contract.ts';
import type { BegunLoad, ComparedLoad, FinishedComparison, HelperTask, PreparedLoad } from '../../writes-contract.ts';

export interface WriteRules {
  /** `changes`: the load has only the changed rows of a task with `cache.by`. */
  mode: 'merge' | 'changes' | 'other';
  /** The table may get only its difference. */
  mayCompare: boolean;
  /** The job has lost a commit against another writer. */
  hasLostCommit: boolean;
}

/** What has become of the rows that a merge keeps. */
export interface SettledMerge {
  /** For the record of the table. */
  record: Pick<ComparedLoad, 'mode' | 'key' | 'merges'>;
  notes: Notes;
  /** The rows must be loaded again, in place of the table's. */
  replacesTable?: true;
}

interface Write {
  rules: WriteRules;
  prepared: PreparedLoad;
  /** Set while a rebuild loads the rows of its merge again. */
  settled?: SettledMerge;
}

export type WriteStep = Write &
  (
    | { kind: 'writeFiles' | 'removeRows' | 'compare'; loaded: LoadedTable; helper: HelperTask }
    | { kind: 'beginMerge' | 'beginComparison'; loaded: LoadedTable }
    | { kind: 'settleMerge' | 'prepareRebuild' | 'done' }
  );

export type WriteResult =
  | { kind: 'prepared'; prepared: PreparedLoad }
  /** From the steps that write files, and from those that plan a helper task. */
  | { kind: 'loaded'; loaded: BegunLoad }
  | { kind: 'compared'; comparison: FinishedComparison }
  | { kind: 'settled'; settled: SettledMerge };

/** A whole load can't lose against a steady writer. */
const AFTER_LOST_COMMIT: Replacement = { way: 'whole', because: 'a table has changed while the job published' };

export const firstWriteStep = (rules: WriteRules, prepared: PreparedLoad): WriteStep => afterPreparing({ rules, prepared });

export function nextWriteStep({ kind, rules, prepared, settled }: WriteStep, result: WriteResult): WriteStep {
  const write: Write = { rules, prepared, ...(settled && { settled }) };
  switch (result.kind) {
    case 'prepared':
      return afterPreparing({ ...write, prepared: result.prepared });
    case 'compared':
      return finish(withComparison(write, result.comparison));
    case 'settled':
      return result.settled.replacesTable
        ? { ...write, settled: result.settled, kind: 'prepareRebuild' }
        : finish({ ...write, settled: result.settled });
    case 'loaded':
      return afterLoading(kind, write, result.loaded);
  }
}

function afterPreparing(write: Write): WriteStep {
  if (!write.prepared.loaded) return finish(write);
  const { writing: helper, ...loaded } = write.prepared.loaded;
  return helper ? { ...write, kind: 'writeFiles', loaded, helper } : afterWriting(write, loaded);
}

function afterLoading(kind: WriteStep['kind'], write: Write, { writing: helper, ...loaded }: BegunLoad): WriteStep {
  if (kind === 'writeFiles') return afterWriting(withLoaded(write, loaded), loaded);
  if (kind === 'beginComparison') {
    assertInvariant(helper !== undefined, 'a comparison has a task');
    return { ...write, kind: 'compare', loaded, helper };
  }
  return helper ? { ...write, kind: 'removeRows', loaded, helper } : finish(withLoaded(write, loaded));
}

function afterWriting(write: Write, loaded: LoadedTable): WriteStep {
  const { rules, prepared, settled } = write;
  if (rules.mayCompare && !prepared.isFirst && !prepared.replacement) {
    if (rules.hasLostCommit) return finish(withComparison(write, { replacement: AFTER_LOST_COMMIT }));
    return { ...write, kind: 'beginComparison', loaded };
  }
  const removesRows = loaded.isChange || (rules.mode !== 'other' && !settled);
  return removesRows ? { ...write, kind: 'beginMerge', loaded } : finish(write);
}

const withLoaded = (write: Write, loaded: LoadedTable): Write => ({ ...write, prepared: { ...write.prepared, loaded } });

function withComparison(write: Write, { replacement, difference, same }: FinishedComparison): Write {
  const { loaded: whole, compared } = write.prepared;
  const changed = same ? { loaded: undefined, compared: { ...compared, ...same } } : { loaded: difference ?? whole };
  return { ...write, prepared: { ...write.prepared, replacement, ...changed } };
}

function finish(write: Write): WriteStep {
  const { rules, prepared, settled } = write;
  if (rules.mode !== 'merge') return { ...write, kind: 'done' };
  if (!settled) return { ...write, kind: 'settleMerge' };
  const compared = { ...prepared.compared, ...settled.record };
  return { ...write, kind: 'done', prepared: { ...prepared, ...joinNotes(settled.notes, prepared), compared } };
}
