/** Decides whether a run goes on from its cursor, and tells the user why not. An append goes on despite changes, since a full read would add its rows twice. */

import { asWarnings, type Notes } from '../../../base/notes.ts';
import { KEPT_ROWS_ADVICE, type TaskCursor } from '../../connections-contract.ts';
import type { StoredCursor } from '../../cursors-contract.ts';
import type { Change } from '../record/compare.ts';
import { describeChanges } from '../record/describe-changes.ts';

/** @param changedCode what has changed, or undefined if that is not known @returns no `value` if the run reads everything */
export function resumeCursor(
  { isAppended, tables, isExported }: TaskCursor,
  { version, value, targetChange, hasEnded, predecessor }: StoredCursor,
  changedCode: Change[] | undefined,
): Notes & { value?: string } {
  if (predecessor === 'otherParameters')
    return asWarnings([
      `these parameters have no cursor yet, so all rows are appended, although ${tables[0]} has rows of this job with other parameters. If those are the same rows, undo this run`,
    ]);
  const readsAll = (reason: string): Notes => ({ notes: [`All rows are read, because ${reason}.`] });
  // If nothing has the rows, a full read would correct nothing.
  const isStored = tables.length > 0 || isExported;
  const codeChange = isStored && changedCode?.length ? describeChanges(changedCode) : undefined;
  // Other code may give other keys. A merge into a SQL table counts the rows with old keys, but an export does not.
  if (codeChange && !isAppended)
    return isExported ? asWarnings([`All rows are read, because ${codeChange}. ${KEPT_ROWS_ADVICE}`]) : readsAll(codeChange);
  if (value === undefined) return isExported && version !== undefined ? readsAll('the last full read has not been exported') : {};
  if (hasEnded) return readsAll(targetChange!);
  if (!isAppended)
    return isStored && !changedCode ? readsAll('an older version of Feitian has not recorded what the cursor relies on') : { value };
  const advice = `If all rows of ${tables[0]} come from cursors whose sources still have them, truncate that table and run its jobs again`;
  const caveats = [
    ...(codeChange ? [`${codeChange}, but the rows that were appended before stay as they are`] : []),
    ...(targetChange ? [`${targetChange}, but the append goes on from its cursor, so rows may be missing or repeated`] : []),
  ];
  return { value, ...asWarnings(caveats.map((caveat) => `${caveat}. ${advice}`)) };
}
