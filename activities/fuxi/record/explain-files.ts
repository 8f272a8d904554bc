/** Tells the user more about a task's program files than a comparison needs to know. */

import { ignoreCodes } from '../../../services/base/errors.ts';
import type { Notes } from '../../../services/base/notes.ts';
import { asWarnings } from '../../../services/base/notes.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { Change } from '../../../services/fuxi/core/record/compare.ts';
import { FILE_TIMES, FILES, mayHaveComparedTimes } from '../../../services/fuxi/core/record/compare.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import { checkoutIdIn, isFreshClone, isSameCheckout } from '../../../services/fuxi/core/reuse/file-order.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { type ProgramFiles, uploadOf } from '../reuse/program-files.ts';
import { readProgramFiles } from '../reuse/read-program-files.ts';
import type { TaskPrograms } from './observe-program.ts';

export type ReadUpload = (programs: string) => Promise<ProgramFiles | undefined>;

export const uploadsIn =
  (pangu: PanguClient): ReadUpload =>
  (programs) =>
    readProgramFiles(pangu, { programs });

const isUnnamed = ({ kind, id }: Change): boolean => kind === 'fileList' || (kind === 'programFile' && id === '');

/** Names the files of the changes that a record can't name, while the upload of its run exists. */
export async function withFileNames(
  changes: readonly Change[],
  recorded: Versions,
  { files }: TaskPrograms,
  readUpload: ReadUpload,
): Promise<Change[]> {
  const fingerprint = changes.some(isUnnamed) ? recorded[FILES] : undefined;
  const upload = fingerprint && uploadOf(fingerprint);
  const former = upload ? await readUpload(upload).catch(ignoreCodes('PermissionDenied', 'EACCES')) : undefined;
  const named = former ? files.differencesTo(former, fingerprint!) : [];
  return changes.flatMap((change) => (isUnnamed(change) && named.length > 0 ? named : change));
}

/** Says what a skip assumes, if the recorded run had other modification times. */
export function notesOnTimes({ program }: Task, recorded: Versions, { versions, files }: TaskPrograms): Notes {
  const before = checkoutIdIn(recorded[FILE_TIMES]);
  const now = checkoutIdIn(versions[FILE_TIMES]);
  if (before === undefined || before === now) return {};
  if (mayHaveComparedTimes(recorded, files))
    return isFreshClone(before)
      ? {}
      : asWarnings([
          'a fresh clone keeps the result of the checkout that ran this task. If a committed target was out of date there, but touched, submit with --fresh',
        ]);
  if (program.kind !== 'command' || isSameCheckout(before, now) || files.usedBy(recorded[FILES])?.ranges.length === 0) return {};
  return { notes: ['it opens none of the files that have changed. If it compares their modification times, give it "cache: false"'] };
}
