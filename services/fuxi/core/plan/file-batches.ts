/** Divides the files of a task with `batches` into units of one call each, and the units into instances. */

import type { FileRows, NamedFile, SavedCall } from '../../files-contract.ts';

/** A batch and the next one are on the local disk together. */
const BATCH_BYTES_MAX = 2 ** 30;
/** Each attempt holds the list of its instance. An instance still runs in many containers. */
const INSTANCE_FILES_MAX = 10_000;

/** `rows` are positions among the task's files. */
interface Unit {
  rows: number[];
  call?: SavedCall;
}

/**
 * A result belongs to all files of its call. So an earlier call is kept if all its files are unchanged, and the others form new batches.
 * @param earlier the calls of the last run, if this one keeps its own
 * @param claim takes the output files of an earlier call, if they still exist
 */
export function planFileBatches(
  files: readonly NamedFile[],
  batchFiles: number,
  earlier: readonly SavedCall[] | undefined,
  claim: (call: SavedCall) => boolean,
): FileRows[] {
  const open = new Map(files.map(({ name }, row) => [name, row]));
  const units: Unit[] = [];
  for (const call of earlier ?? []) {
    const inputs = call.inputs!;
    if (!inputs.every(([name, content]) => files[open.get(name) ?? -1]?.content === content) || !claim(call)) continue;
    units.push({ rows: inputs.map(([name]) => open.get(name)!), call });
    for (const [name] of inputs) open.delete(name);
  }
  let [rows, bytes]: [number[], number] = [[], 0];
  for (const row of open.values()) {
    if (rows.length >= batchFiles || bytes + files[row]!.size > BATCH_BYTES_MAX) [rows, bytes] = [[], 0];
    if (rows.push(row) === 1) units.push({ rows });
    bytes += files[row]!.size;
  }
  return pack(
    units.sort((a, b) => a.rows[0]! - b.rows[0]!),
    files,
    earlier !== undefined,
  );
}

function pack(units: readonly Unit[], files: readonly NamedFile[], isKept: boolean): FileRows[] {
  const empty = (): FileRows => ({ files: [], bounds: [0], kept: isKept ? [] : undefined });
  const instances = [empty()];
  for (const { rows, call } of units) {
    if (instances.at(-1)!.files.length >= INSTANCE_FILES_MAX) instances.push(empty());
    const instance = instances.at(-1)!;
    const from = instance.files.length;
    const to = instance.files.push(...rows.map((row) => files[row]!));
    instance.bounds.push(to);
    if (call) instance.kept!.push({ ...call, from, to, inputs: undefined });
  }
  return instances;
}
