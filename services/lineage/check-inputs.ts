/** Compares the inputs of one record with the data. */

import { hasCode } from '../base/errors.ts';
import { type FileVersion, type InputSource, isStepTable } from '../fuxi/inputs-contract.ts';
import { compareFiles, hasChanged, inputKindOf } from './compare-data.ts';
import type { Output, Reason } from './contract.ts';
import { changedParts, deletedParts, expiredColumn } from './core/deletions.ts';
import { areOverlapping, belongsTo, isDatabasePath, isPath, outputName, sourceName } from './core/locations.ts';
import type { StoredInput, StoredRecord } from './read-records.ts';
import type { Snapshot } from './snapshot.ts';
import { isTableSelection } from './storage-contract.ts';

export async function inputReasons(snapshot: Snapshot, record: StoredRecord, input: StoredInput): Promise<Reason[]> {
  const { source, root, version, fileList, unversioned } = input;
  const subject = sourceName(source);
  if (isDatabasePath(root)) return [];
  if (root.startsWith('file:')) return [{ kind: 'unversioned', subject }];
  const present = await snapshot.currentInput(source).catch((error) => (hasCode(error, 'NotListed') ? error : Promise.reject(error)));
  if (present instanceof Error) return [{ kind: 'untracked', subject: present.reason }];
  const kind = inputKindOf(root);
  if (!hasChanged(kind, version, present.version)) return unversioned === null ? [] : [{ kind: 'unversioned', subject: unversioned }];
  if (present.files.length === 0 && isStepTable(root)) {
    const isLatest = (await snapshot.recordsReadBy(source)).some((step) => !hasChanged(kind, version, step.version));
    return isLatest ? [] : [{ kind: 'inputChanged', subject }];
  }
  if (present.files.length === 0) return [{ kind: 'inputGone', subject, deletion: 'certain' }];
  if (fileList === null) return [{ kind: 'inputChanged', subject, deletion: 'possible' }];

  // A job that replaces its own input would be stale after every run.
  const isOwn = belongsTo(record.publishedWith);
  const others = (files: FileVersion[]): FileVersion[] => files.filter(([name]) => !isOwn(name));
  const before = others(await snapshot.fileList(fileList));
  const now = others(present.files);
  const changes = compareFiles(kind, before, now);
  if (changes.length === 0) return [{ kind: 'untracked', subject: `the job writes to its own input ${subject}` }];
  const marked = (deletion: 'certain' | 'possible', ...kinds: Reason['kind'][]): Reason[] =>
    changes.map((reason) => (kinds.includes(reason.kind) ? { ...reason, deletion } : reason));
  if (await isAnyChangedByHand(snapshot, source, deletedParts(before, now, record.date))) return marked('certain', 'inputGone');

  const firstDays = input.firstDays && changes[0]!.kind === 'inputChanged' && (await snapshot.firstDays(root));
  const column = firstDays && isTableSelection(source) && expiredColumn(source, record.date, input.firstDays!, firstDays);
  if (column) return [{ kind: 'inputGone', subject: `${root} before ${firstDays[column]}`, deletion: 'certain' }, ...changes];
  const parts = changedParts(before, now).filter(isPath(root) ? isPath : belongsTo([{ location: root }]));
  return (await isAnyChangedByHand(snapshot, source, parts)) ? marked('possible', 'inputGone', 'inputChanged') : changes;
}

/** A partition or directory that a job has published, also without rows, is a correction and no deletion. */
async function isAnyChangedByHand(snapshot: Snapshot, source: InputSource, parts: readonly string[]): Promise<boolean> {
  const left = new Set(parts);
  for (const { output, version, publishedWith, inputs } of left.size > 0 ? await snapshot.recordsReadBy(source) : []) {
    if (!left.has(outputName(output)) || hasChanged('target', version, await snapshot.outputVersion(output))) continue;
    // A job that rewrites its own input may be the one that deletes old rows.
    const own = await ownInputsOf(snapshot, { publishedWith, inputs });
    if (!own.some(({ location }) => location === output.location)) left.delete(outputName(output));
  }
  return left.size > 0;
}

/** The outputs of a record's run that the record's inputs select. */
export async function ownInputsOf(
  snapshot: Snapshot,
  { publishedWith, inputs }: Pick<StoredRecord, 'publishedWith' | 'inputs'>,
): Promise<Output[]> {
  const own = new Set<Output>();
  for (const output of publishedWith)
    for (const { source } of inputs.filter(({ root }) => areOverlapping(root, output.location)))
      if ((await snapshot.outputSelector(output.location, [{ output }]))(source).length > 0) own.add(output);
  return [...own];
}
