import type { NuwaClient } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import { parseVolumeSet } from './agent/volume-sets.ts';
import { copiesDirectory, removedSet, volumeSetsPath } from './core/volumes.ts';

/** Marks a volume set as removed, so that its node deletes it, and deletes its copies. Fails unless its record still has this version. */
export async function removeVolumeSet(
  { nuwa, pangu }: { nuwa: NuwaClient; pangu: PanguClient },
  { application, id, version }: { application: string; id: string; version: number },
): Promise<void> {
  const path = `${volumeSetsPath(application)}/${id}`;
  const set = parseVolumeSet((await nuwa.get(path)).value);
  await nuwa.set(path, Buffer.from(JSON.stringify(removedSet(set))), { version });
  await pangu.rm(copiesDirectory(application, id), { recursive: true, force: true, skipTrash: true });
}
