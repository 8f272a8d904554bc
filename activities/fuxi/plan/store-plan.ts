/** Keeps the long parts of a task's plan out of Temporal's payloads, by writing them to the task's private directory. */
import { newId } from '../../../services/base/ids.ts';
import type { InstanceInputs } from '../../../services/fuxi/core/plan/planned-job.ts';
import { INSTANCES_IN_JOB_MAX } from '../../../services/fuxi/core/plan/shards.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';

/** Longest JSON text that stays inline. Each batch of the task carries it. */
const INLINE_TEXT_MAX = 2_000;

/** Returns the value if it is small, and otherwise the path of a file that holds it and begins with `name`. */
export async function storeIfLarge<Value extends object>(pangu: PanguClient, name: string, value: Value): Promise<Value | string> {
  const text = JSON.stringify(value);
  return text.length <= INLINE_TEXT_MAX ? value : await writeUniqueFile(pangu, name, text);
}

/** The inverse of `storeIfLarge`. */
export async function readStored<Value extends object>(pangu: PanguClient, stored: Value | string): Promise<Value> {
  return typeof stored === 'string' ? JSON.parse((await pangu.readFile(stored)).toString()) : stored;
}

/** Moves the input sizes and preferred nodes of a large task's instances to the file `facts`, so that a plan of 100 tasks fits a payload. */
export async function storeInputsIfLarge(
  pangu: PanguClient,
  directory: string,
  inputs: InstanceInputs,
): Promise<InstanceInputs & { facts?: string }> {
  if (inputs.bytes.length <= INSTANCES_IN_JOB_MAX) return inputs;
  return { bytes: [], preferred: [], nodes: [], facts: await writeUniqueFile(pangu, `${directory}/facts`, JSON.stringify(inputs)) };
}

/** Writes `text` to a uniquely named file, because a timed-out activity attempt may still be writing while its retry runs. */
export async function writeUniqueFile(pangu: PanguClient, name: string, text: string): Promise<string> {
  const path = `${name}-${newId()}.json`;
  await pangu.writeFile(path, text, { parents: true });
  return path;
}
