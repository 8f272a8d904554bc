/**
 * A merge never deletes, so a corrected program leaves the rows that only its earlier version gave. Rows don't say which program has made them. But
 * each merge counts the rows that it keeps, and that gives a bound: after a change, all kept rows are *leftovers*, and no later merge can have more
 * leftovers than it keeps.
 */

import type { MergeHistory, MergeTemplate } from '../../merges-contract.ts';

/** Bounds the record of a table that gets the rows of many sets of parameters. A forgotten writer counts as new. */
const WRITERS_MAX = 50;

export interface Merge {
  writer: string;
  /** A hash of its program, with the files that this has read. */
  program: string;
  template: MergeTemplate;
  /** Its job has replaced the table, or appended to it, until now. */
  hadOtherMode: boolean;
  /** Undefined if the load was left out, because it repeats the last one. */
  keptRows: number | undefined;
  /** It has gone on from a cursor, which holds only while the program is unchanged. */
  isIncremental: boolean;
  /** Its document shows that it gives only some of the table's rows. */
  isPartial: boolean;
}

export function historyAfter(earlier: MergeHistory | undefined, merge: Merge): MergeHistory {
  const { writer, program, template, isIncremental, isPartial } = merge;
  const known = earlier?.programs ?? [];
  const own = { writer, hash: program, template };
  const keptRows = merge.keptRows ?? earlier?.keptRows;
  if (!keptRows) return { programs: [own], keptRows };

  const programs = [...known.filter((each) => each.writer !== writer), own].slice(-WRITERS_MAX);
  const isChanged = !isIncremental && hasOtherProgram(known, merge);
  const leftoverRows = isChanged ? keptRows : Math.min(keptRows, earlier?.leftoverRows ?? 0);
  const keepsOthers = !isIncremental && keptRows > leftoverRows;
  const hasOtherRows = earlier?.hasOtherRows || keepsOthers || isPartial || programs.length > 1;
  return { programs, keptRows, ...(leftoverRows > 0 && { leftoverRows }), ...(hasOtherRows && { hasOtherRows }) };
}

/** The first merge with a set of parameters is compared with its job's last merge with any. */
function hasOtherProgram(known: MergeHistory['programs'], { writer, program, template, hadOtherMode }: Merge): boolean {
  const own = known.find((each) => each.writer === writer);
  if (own) return own.hash !== program;
  const ofJob = known.findLast((each) => each.template?.writer === template.writer);
  return ofJob ? ofJob.template!.hash !== template.hash : hadOtherMode;
}

/** The user has said that the leftovers belong in the table. */
export const withAcceptedRows = ({ leftoverRows, ...history }: MergeHistory): MergeHistory =>
  leftoverRows ? { ...history, hasOtherRows: true } : history;

/** After a rebuild, the table has only the rows of its last writer. */
export const rebuiltHistory = ({ programs }: MergeHistory): MergeHistory => ({ programs: programs.slice(-1), keptRows: 0 });
